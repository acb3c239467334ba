//! How much of a volume's past is kept, and what the archive says of the volume itself: its name and shape, without which nothing
//! could be restored once the cluster is gone.
//!
//! The keeper of group 0 describes the volume. Every keeper drops the runs of its group that nobody needs, by what the archive says:
//! the window of the description, the seconds of group 0, and the marks of points that are kept.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use sextant_history::archive::{Archive, LocalFuture};
use sextant_history::list::{ABOUT_FORMAT, About, DocumentError, List, newest};
use sextant_history::name::{Group, volume_folder};
use sextant_history::retention::{Needs, expire_holds, marks};
use sextant_history::volume::VolumeHistory;
use sextant_meta::{MetaClient, MetaError, VolumeInfo, renamed_at_ms};
use sextant_redo::{Feature, Lsn, PgId, SegmentId, VolumeEpoch, VolumeId};

/// Points are given up so many seconds after their window: who was told just before that one can be had has time to mark it.
const GRACE_S: u64 = 3600;

/// Says whether a volume is encrypted.
pub(crate) type IsEncrypted = Box<dyn Fn(VolumeId) -> LocalFuture<'static, Result<bool, MetaError>>>;

/// Asks the metadata service.
pub(crate) fn asker(meta: MetaClient) -> IsEncrypted {
    Box::new(move |volume| {
        let meta = meta.clone();
        Box::pin(async move { Ok(meta.cluster().await?.encryption.volumes.contains(&volume)) })
    })
}

/// What a volume is now.
#[derive(Debug, Clone)]
pub(crate) struct Described {
    pub(crate) about: About,
    pub(crate) epoch: VolumeEpoch,
    /// When it got its name from another volume (Unix time in microseconds), if it did and that is known.
    pub(crate) renamed_at: Option<u64>,
}

impl From<About> for Described {
    fn from(about: About) -> Described {
        Described { about, epoch: VolumeEpoch(0), renamed_at: None }
    }
}

/// Tells what a volume is; `None` where nobody can say.
pub(crate) type Describer = Box<dyn Fn(VolumeId) -> LocalFuture<'static, Option<Described>>>;

/// Asks the metadata service, and keeps so many hours of each volume's past.
pub(crate) fn describer(meta: MetaClient, window_h: u32) -> Describer {
    // An exchange of names raises the epoch, so the events are read once for each epoch.
    let renamed = Rc::new(RefCell::new(BTreeMap::<VolumeId, (VolumeEpoch, Option<u64>)>::new()));
    Box::new(move |volume| {
        let (meta, renamed) = (meta.clone(), renamed.clone());
        Box::pin(async move {
            let volumes = meta.cluster().await.ok()?.volumes;
            renamed.borrow_mut().retain(|id, _| volumes.iter().any(|info| info.id == *id));
            let VolumeInfo { name, geometry, segments, origin, epoch, .. } =
                volumes.into_iter().find(|info| info.id == volume)?;
            let known = renamed.borrow().get(&volume).copied().filter(|(of, _)| *of == epoch);
            let renamed_at = match known {
                Some((_, at)) => at,
                None => {
                    renamed_at_ms(&meta.events().await.unwrap_or_default(), volume, &name).map(|ms| ms * 1000)
                }
            };
            renamed.borrow_mut().insert(volume, (epoch, renamed_at));
            let about = About { format: ABOUT_FORMAT, name, geometry, segments, window_h, origin };
            Some(Described { about, epoch, renamed_at })
        })
    })
}

/// Has the cluster use branches as soon as every process knows them. That takes an answer from each, so the first clone or restore would
/// be refused if it had to do this while a zone is down.
pub(crate) async fn adopt_branches(meta: MetaClient, encrypts: bool) {
    let feature = if encrypts { Feature::EncryptedBranches } else { Feature::Branches };
    let mut pause = Duration::from_millis(100);
    while meta.adopt(feature).await.is_err() {
        tokio::time::sleep(pause).await;
        pause = (pause * 3 / 2).min(Duration::from_secs(60));
    }
}

/// What is needed of the volume that `group` belongs to, whose newest list is `list`. `None` as long as the archive does not say how
/// much is kept. `now` is Unix time in seconds.
pub(crate) async fn needs(
    archive: &dyn Archive,
    group: Group,
    list: &List,
    now: u64,
) -> Result<Option<Needs>, DocumentError> {
    let Group { cluster, segment: SegmentId { volume, pg } } = group;
    let Some(about) = newest::<About>(archive, &(cluster, volume)).await? else { return Ok(None) };
    let oldest = now.saturating_sub(u64::from(about.document.window_h) * 3600 + GRACE_S);
    let floor = if pg == PgId(0) {
        floor(list, oldest)
    } else {
        let first = Group { cluster, segment: SegmentId { volume, pg: PgId(0) } };
        let Some(first) = newest::<List>(archive, &first).await? else { return Ok(None) };
        floor(&first.document, oldest)
    };
    let folder = archive.list(&volume_folder(cluster, volume)).await?.objects;
    if pg == PgId(0) {
        expire_holds(archive, (cluster, volume), &folder, now).await?;
    }
    Ok(Some(Needs { floor, points: marks(&folder) }))
}

/// The point up to which a group that has lost the log up to `lost` is known to have no record behind those in `list`, its newest one.
///
/// A group that is seldom written was archived long ago, and serves all points since. They would be gone with a gap that began there,
/// those of branches among them.
pub(crate) async fn idle_until(
    archive: &dyn Archive,
    group: Group,
    (list, lost): (&List, Lsn),
    now: u64,
) -> Result<Option<Lsn>, DocumentError> {
    let Some(Needs { floor, mut points }) = needs(archive, group, list, now).await? else { return Ok(None) };
    // All groups were archived up to a point when it was marked. The volume's chain shows more, unless it was taken up behind a gap.
    let followed = async {
        let history = VolumeHistory::open(archive, (group.cluster, group.segment.volume)).await?;
        let is_unbroken = history.joined_from() <= floor.max(list.archived);
        if is_unbroken { history.newest_point().await.map(Some) } else { Ok(None) }
    };
    match followed.await {
        Ok(newest) => points.extend(newest),
        // What is wrong with another group is not to keep this one from being archived.
        Err(error) => tracing::warn!(%group, %error, "it is not known how far the whole volume is archived"),
    }
    Ok(points.into_iter().filter(|point| list.archived < *point && *point < lost).max())
}

/// The lowest point that a second from `oldest` on may mean. Where nothing was written since, the newest one.
fn floor(first_group: &List, oldest: u64) -> Lsn {
    let is_of_window = |seconds: [u32; 2]| u64::from(seconds[1]) >= oldest;
    let run = first_group.runs.iter().find(|run| run.seconds.is_some_and(is_of_window));
    run.map_or(first_group.archived, |run| run.from)
}

#[cfg(test)]
mod tests {
    use sextant_history::list::RunInfo;
    use sextant_redo::NodeId;

    use super::*;

    #[test]
    fn the_floor_is_where_the_window_begins() {
        let mut list = List::empty(NodeId(1), Lsn::ZERO);
        for (from, seconds) in [(0, [100, 160]), (10, [160, 220]), (20, [230, 290])] {
            let (from, to) = (Lsn(from), Lsn(from + 10));
            list.push(RunInfo {
                object: String::new(),
                from,
                to,
                seconds: Some(seconds),
                bytes: 1,
                folds: 0,
            });
        }
        let floors = [50, 160, 161, 221, 290, 291].map(|oldest| floor(&list, oldest).0);
        assert_eq!(floors, [0, 0, 10, 20, 20, 30]);
    }
}
