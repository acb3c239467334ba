//! Which point of a volume's past is asked for, and whether its archive has it.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use sextant_history::archive::{self, ArchiveError, EncryptedArchive};
use sextant_history::list::{About, DocumentError, newest};
use sextant_history::survey::volumes;
use sextant_history::volume::{VolumeHistory, VolumeHistoryError};
use sextant_meta::promotion::TIER_MAX;
use sextant_meta::{ClusterView, MetaClient, VolumeInfo};
use sextant_redo::wire::SegmentState;
use sextant_redo::{ClusterId, Lsn, SegmentId, VolumeEpoch, VolumeId};
use sextant_segment_store::admin::AdminClient;
use sextant_volume::{Candidacy, OpenOptions, Volume, VolumeError};
use tokio::task::JoinSet;
use tokio::time::sleep;

use super::moment::Moment;
use super::{Begin, BranchError};

/// How long the archive may stand still although it lacks something.
const PATIENCE: Duration = Duration::from_secs(20);
/// A writer tells storage nodes several times a second what is durable. After this long there is none.
const SETTLED: Duration = Duration::from_secs(1);
/// Where nobody speaks SQL.
const NOWHERE: &str = "-";
/// Between two looks at the archive: a quarter of the time that has passed, within these.
const LOOK: (Duration, Duration) = (Duration::from_millis(2), Duration::from_millis(500));
/// Between two lines that say how far the archive is.
const REPORT: Duration = Duration::from_secs(5);

/// Seconds of Unix time.
pub(crate) fn now() -> u32 {
    let time = SystemTime::now().duration_since(UNIX_EPOCH);
    time.map_or(0, |time| u32::try_from(time.as_secs()).unwrap_or(u32::MAX))
}

/// An archive, and the name under which engines find it.
pub(crate) struct Place {
    pub(crate) archive: EncryptedArchive,
    pub(crate) address: String,
}

impl Place {
    pub(crate) fn open(address: &str) -> Result<Place, ArchiveError> {
        let archive = archive::open(address)?;
        // Others have other working folders.
        let folder = Path::new(address).canonicalize().ok().filter(|_| !address.contains("://"));
        let address = folder.as_deref().and_then(Path::to_str).unwrap_or(address).to_owned();
        Ok(Place { archive, address })
    }

    /// The volume of that name. Of several in one cluster, the one that was made last.
    pub(crate) async fn named(
        &self,
        name: &str,
        cluster: Option<ClusterId>,
    ) -> Result<(ClusterId, VolumeId), BranchError> {
        let (mut names, mut found, mut locked) = (BTreeSet::new(), Vec::new(), None);
        let volumes = volumes(&self.archive).await?;
        for of in volumes.into_iter().filter(|of| cluster.is_none_or(|cluster| cluster == of.0)) {
            let about = match newest::<About>(&self.archive, &of).await {
                // It may be another volume that is wanted.
                Err(DocumentError::Archive(error)) if error.is_locked() => {
                    locked.get_or_insert(error);
                    continue;
                }
                about => about?,
            };
            let Some(about) = about else { continue };
            if about.document.name == name {
                found.push(of);
            }
            names.insert(about.document.name);
        }
        let clusters: BTreeSet<_> = found.iter().map(|of| of.0.to_string()).collect();
        if clusters.len() > 1 {
            let clusters = clusters.into_iter().collect::<Vec<_>>().join(", ");
            return Err(BranchError::Several { name: name.to_owned(), clusters });
        }
        if let Some(error) = locked.filter(|_| found.is_empty()) {
            return Err(error.into());
        }
        found.pop().ok_or_else(|| {
            let names = names.into_iter().collect::<Vec<_>>().join(", ");
            BranchError::NotArchived { name: name.to_owned(), names }
        })
    }

    /// What the volume is, and its point at that time; without one, the newest that is archived.
    pub(crate) async fn point(
        &self,
        of: (ClusterId, VolumeId),
        at: Option<Moment>,
    ) -> Result<Begin<'_>, BranchError> {
        let at = at.map(|at| at.second(now()));
        let history = VolumeHistory::open(&self.archive, of).await?;
        let point = match at {
            // What was written in that second came later.
            Some(at) => history.point_at(at.saturating_sub(1)).await?,
            None => history.newest_point().await?,
        };
        history.check(point)?;
        let is_encrypted = self.archive.protects(of).await?;
        Ok(Begin { place: self, of, about: history.about().clone(), point, at, is_encrypted })
    }

    /// The last second (Unix time) of which the archive has anything.
    pub(crate) async fn newest_second(&self, of: (ClusterId, VolumeId)) -> Result<Option<u32>, BranchError> {
        Ok(VolumeHistory::open(&self.archive, of).await?.seconds().map(|[_, last]| last))
    }

    /// Has the storage nodes archive all that the volume has now, and waits for it.
    pub(crate) async fn catch_up(
        &self,
        client: &MetaClient,
        view: &ClusterView,
        volume: &VolumeInfo,
    ) -> Result<(), BranchError> {
        if volume.epoch == VolumeEpoch(0) {
            return Err(BranchError::Unopened { name: volume.name.clone() });
        }
        let (began, mut goal, mut opened) = (Instant::now(), None, None);
        let (mut moved, mut reported) = ((began, Lsn::ZERO), began);
        let outcome = loop {
            let states = ask_to_archive(view, volume).await;
            let goal =
                *goal.get_or_insert_with(|| states.iter().map(|state| state.scl).max().unwrap_or(Lsn::ZERO));
            let archived = match VolumeHistory::open(&self.archive, (view.cluster, volume.id)).await {
                Ok(history) => history.newest_point().await?,
                Err(VolumeHistoryError::Unknown { .. }) => Lsn::ZERO,
                Err(error) => break Err(error.into()),
            };
            let durable = opened.as_ref().map_or(goal, |(_, durable)| *durable);
            if archived > Lsn::ZERO && archived >= durable {
                break Ok(());
            }
            if archived > moved.1 {
                moved = (Instant::now(), archived);
            }
            if reported.elapsed() > REPORT {
                reported = Instant::now();
                let left = durable.0.saturating_sub(archived.0) >> 20;
                eprintln!("sextant: waiting for the archive, which lacks {left} MiB of the newest log");
            }
            if moved.0.elapsed() > PATIENCE {
                let (name, archive) = (volume.name.clone(), self.address.clone());
                break Err(BranchError::Behind { name, archive, archived });
            }
            if began.elapsed() > SETTLED && opened.is_none() {
                opened = open(client, &volume.name, SETTLED).await.ok();
            }
            sleep((began.elapsed() / 4).clamp(LOOK.0, LOOK.1)).await;
        };
        if let Some((opened, _)) = opened {
            opened.close().await;
        }
        outcome
    }
}

/// Opens a volume that nobody writes: what its last writer had made durable is known then, and told to the storage nodes. An error where
/// an engine still has it at the deadline.
async fn open(
    client: &MetaClient,
    name: &str,
    deadline: Duration,
) -> Result<(Arc<Volume>, Lsn), VolumeError> {
    let options = OpenOptions {
        advertise: NOWHERE.to_owned(),
        http: NOWHERE.to_owned(),
        // Any engine that waits for the volume comes first.
        standing: Candidacy::waiting(TIER_MAX, 0),
        deadline,
        ..OpenOptions::new(client.clone(), name, "sextant clone")
    };
    let (volume, found) = Volume::open_writer(options).await?;
    Ok((volume, found.vdl))
}

/// Has storage refuse the writer of a volume that a rewind has left behind. One that is cut off from the metadata group would go on.
pub(super) async fn fence(client: &MetaClient, left: &str) {
    match open(client, left, PATIENCE).await {
        Ok((volume, _)) => volume.close().await,
        Err(error) => eprintln!(
            "sextant: the names are exchanged, but storage has not fenced the writer of \"{left}\": {error}. An engine that cannot reach \
             the metadata group may go on committing there; stop it"
        ),
    }
}

/// Asks every copy that answers, and gives their states. Those that do not answer are not the ones that archive.
async fn ask_to_archive(view: &ClusterView, volume: &VolumeInfo) -> Vec<SegmentState> {
    let mut asking = JoinSet::new();
    for pg in &volume.pgs {
        let segment = SegmentId { volume: volume.id, pg: pg.pg };
        for member in &pg.members {
            let (cluster, node, addr) = (view.cluster, member.node, member.addr);
            asking.spawn(async move {
                let mut client = AdminClient::connect(addr, cluster, node, SETTLED).await.ok()?;
                client.archive(segment).await.ok()
            });
        }
    }
    asking.join_all().await.into_iter().flatten().collect()
}
