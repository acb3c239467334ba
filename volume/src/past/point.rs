//! Which point of which volume a name and a time mean, through rewinds, clones and restores. Commands and `sextant.as_of` both ask here.
//!
//! What must hold: a point has every commit that was acknowledged before [`Located::time`], and none that began after it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_history::archive::{self, Archive, ArchiveError};
use sextant_history::catalog::{Catalog, Entry, Unresolved, read_entry};
use sextant_history::list::{About, DocumentError};
use sextant_history::time::Position;
use sextant_history::volume::VolumeHistory;
pub use sextant_history::volume::VolumeHistoryError;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_redo::{ClusterId, Lsn, Origin, VolumeId};

use super::catch_up::{Live, catch_up};

/// A time that lies so little in the future is waited for: two clocks differ.
const SKEW: Duration = Duration::from_secs(2);
/// Origins that are followed at most, so that damaged descriptions cannot make a loop.
const ORIGINS_MAX: usize = 10_000;

type Of = (ClusterId, VolumeId);

/// Why there is no such point. Nothing was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PointError {
    /// The archive does not have it, or does not answer.
    #[error(transparent)]
    History(#[from] VolumeHistoryError),
    /// The metadata service does not answer.
    #[error(transparent)]
    Meta(#[from] MetaError),
    /// The time has not come yet.
    #[error("that time is {} s in the future. Commands take a time without an offset as UTC", .ahead.as_secs())]
    Future {
        /// By how much.
        ahead: Duration,
    },
    /// Several volumes may be meant.
    #[error("\"{name}\" may mean several volumes of the archive. Name one by its ID, with --cluster if they are of several clusters: {}", .candidates.join("; "))]
    Ambiguous {
        /// As it was given.
        name: String,
        /// A description of each.
        candidates: Vec<String>,
    },
    /// The volume has no log and no origin.
    #[error("volume \"{name}\" has no history: no engine has written to it")]
    Unwritten {
        /// The volume.
        name: String,
    },
    /// It cannot be known what the volume has.
    #[error(
        "too few copies of volume \"{name}\" answer to know its newest commits: see `sextant health`. `sextant restore` takes what the archive has"
    )]
    NoQuorum {
        /// The volume.
        name: String,
    },
    /// The archive stands still.
    #[error(
        "the storage nodes do not archive the newest log of volume \"{name}\": the archive stands at LSN {archived}. Is it the \
         `archive` of their configuration? `sextant health` says what keeps them. An earlier time can still be had"
    )]
    Behind {
        /// The volume.
        name: String,
        /// How far it is.
        archived: Lsn,
    },
}

impl From<ArchiveError> for PointError {
    fn from(error: ArchiveError) -> PointError {
        PointError::History(error.into())
    }
}

impl From<DocumentError> for PointError {
    fn from(error: DocumentError) -> PointError {
        PointError::History(error.into())
    }
}

impl PointError {
    /// The error for a name that may mean each of these volumes.
    #[must_use]
    pub fn ambiguous(name: &str, candidates: &[&Entry]) -> PointError {
        let describe = |entry: &&Entry| {
            let origin = entry.about.origin.as_ref();
            let origin =
                origin.map(|origin| format!(", begun from volume {} at LSN {}", origin.volume, origin.lsn));
            format!(
                "ID {} of cluster {} (last named \"{}\"{})",
                entry.of.1,
                entry.of.0,
                entry.name(),
                origin.unwrap_or_default()
            )
        };
        PointError::Ambiguous { name: name.to_owned(), candidates: candidates.iter().map(describe).collect() }
    }
}

/// A point in a volume's history.
#[derive(Debug, Clone)]
pub struct Located {
    /// The archive that has it.
    pub archive: String,
    /// The volume whose log it is in. That may be an origin of the one that was asked for.
    pub of: Of,
    /// The description of that volume.
    pub about: About,
    /// The point.
    pub lsn: Lsn,
    /// A time (Unix time in microseconds) at which the data was so. It is the one asked for, unless the archive ends earlier or the volume
    /// did not exist yet. `None` for the present, and if the archive has no times.
    pub time: Option<u64>,
}

/// Unix time in microseconds.
#[must_use]
pub fn now_micros() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as u64)
}

/// Returns once a time has passed.
///
/// # Errors
/// [`PointError::Future`] if that would take more than two seconds.
pub async fn wait_for(micros: u64) -> Result<(), PointError> {
    match Duration::from_micros(micros.saturating_sub(now_micros())) {
        ahead if ahead > SKEW => return Err(PointError::Future { ahead }),
        ahead if !ahead.is_zero() => tokio::time::sleep(ahead).await,
        _ => {}
    }
    Ok(())
}

/// The point of a live volume now, or of the volume that had its name at a time.
///
/// # Errors
/// See [`PointError`].
pub async fn locate_live(
    address: &str,
    live: Live<'_>,
    volume: &VolumeInfo,
    at: Option<u64>,
) -> Result<Located, PointError> {
    let mut of = (live.view.cluster, volume.id);
    if let Some(at) = at {
        let catalog = Catalog::read(&archive::open(address)?, Some(of.0)).await?;
        match catalog.predecessor(of, &volume.name, at) {
            // Older builds did not record names. The volume's own line is meant if it has that very time.
            Err(Unresolved::Ambiguous(all)) => {
                let own = locate(address, of, Some(at), Some(live)).await?;
                return if own.time == Some(at) {
                    Ok(own)
                } else {
                    Err(PointError::ambiguous(&volume.name, &all))
                };
            }
            found => of = found.ok().flatten().map_or(of, |entry| entry.of),
        }
    }
    locate(address, of, at, Some(live)).await
}

/// The point of a volume at a time; without one, its newest point. If the volume is in a `live` cluster, what the archive lacks of that
/// time is archived first.
///
/// # Errors
/// See [`PointError`].
pub async fn locate(
    address: &str,
    of: Of,
    at: Option<u64>,
    live: Option<Live<'_>>,
) -> Result<Located, PointError> {
    let archive = archive::open(address)?;
    let running = live.filter(|live| live.view.cluster == of.0);
    let running =
        running.and_then(|live| Some((live, live.view.volumes.iter().find(|known| known.id == of.1)?)));
    let mut history = match (at, running) {
        (None, Some(_)) => None,
        _ => open_history(&archive, of).await?,
    };
    let mut position = position_in(history.as_ref(), at).await?;
    let mut is_complete = matches!(position, Some(Position::At(_) | Position::BeforeFirst));
    if let Some((live, volume)) = running.filter(|_| !is_complete) {
        history = catch_up(&archive, live, volume).await?;
        (position, is_complete) = (position_in(history.as_ref(), at).await?, true);
    }
    let entry = read_entry(&archive, of).await?;
    let origin = entry.as_ref().and_then(|entry| entry.about.origin.clone());
    let origin = origin.or_else(|| running.and_then(|(_, volume)| volume.origin.clone()));
    let begins = origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
    if let Some(Position::At(lsn) | Position::AfterLast(lsn)) =
        position.filter(|at| *at != Position::AfterLast(begins))
        && let Some(history) = &history
    {
        return checked(history, address, (of, lsn), is_complete.then_some(at)).await;
    }
    let Some(origin) = origin else {
        return Err(match (VolumeHistory::open(&archive, of).await, running) {
            (Ok(history), _) => history.no_such_time().into(),
            (Err(VolumeHistoryError::Unknown { .. }), Some((_, volume))) => {
                PointError::Unwritten { name: volume.name.clone() }
            }
            (Err(error), _) => error.into(),
        });
    };
    let created = entry.and_then(|entry| entry.names.first().and_then(|first| first.seen));
    let existed = at.is_none_or(|at| created.is_some_and(|created| created <= at));
    in_origin(address, origin, at.filter(|_| !existed), (existed && is_complete).then_some(at)).await
}

/// `None` if the archive has no log of the volume.
pub(super) async fn open_history(
    archive: &dyn Archive,
    of: Of,
) -> Result<Option<VolumeHistory<'_>>, VolumeHistoryError> {
    match VolumeHistory::open(archive, of).await {
        Err(VolumeHistoryError::Unknown { .. }) => Ok(None),
        history => history.map(Some),
    }
}

async fn position_in(
    history: Option<&VolumeHistory<'_>>,
    at: Option<u64>,
) -> Result<Option<Position>, VolumeHistoryError> {
    match (history, at) {
        (None, _) => Ok(None),
        (Some(history), Some(at)) => history.position(at).await.map(Some),
        (Some(history), None) => Ok(Some(Position::AfterLast(history.newest_point().await?))),
    }
}

/// The point at which a branch began, or with `at` an earlier one in the line of its origins.
async fn in_origin(
    address: &str,
    mut origin: Origin,
    at: Option<u64>,
    time: Option<Option<u64>>,
) -> Result<Located, PointError> {
    let mut address = address.to_owned();
    for _ in 0..ORIGINS_MAX {
        let of = (origin.cluster, origin.volume);
        // An archive may have moved since the branch was made.
        if read_entry(&archive::open(&address)?, of).await?.is_none() {
            address = origin.archive;
        }
        let archive = archive::open(&address)?;
        let history = VolumeHistory::open(&archive, of).await?;
        let Some(micros) = at else { return checked(&history, &address, (of, origin.lsn), time).await };
        match (history.position(micros).await?, &history.about().origin) {
            (Position::At(lsn), _) if lsn <= origin.lsn => {
                return checked(&history, &address, (of, lsn), Some(at)).await;
            }
            (Position::BeforeFirst, Some(earlier)) => origin = earlier.clone(),
            (Position::BeforeFirst, None) => return Err(history.no_such_time().into()),
            _ => return checked(&history, &address, (of, origin.lsn), None).await,
        }
    }
    Err(ArchiveError::Damaged { object: address, why: "the origins of its volumes form a loop".to_owned() }
        .into())
}

/// Makes sure that all pages can be had as of a point. Without a `time` that is known to be true, the archive says it.
async fn checked(
    history: &VolumeHistory<'_>,
    address: &str,
    (of, lsn): (Of, Lsn),
    time: Option<Option<u64>>,
) -> Result<Located, PointError> {
    history.check(lsn)?;
    let time = match time {
        Some(time) => time,
        None => history.time_of(lsn).await?,
    };
    Ok(Located { archive: address.to_owned(), of, about: history.about().clone(), lsn, time })
}

/// [`locate_live`] for an engine, on a thread that may wait. If the metadata service does not answer, the archive alone is asked.
///
/// # Errors
/// See [`PointError`].
pub async fn point_at(
    archive: String,
    meta: MetaClient,
    (of, name): (Of, String),
    micros: u64,
) -> Result<Located, PointError> {
    wait_for(micros).await?;
    let (view, address) = (meta.cluster().await, archive.clone());
    let find = async move || match view {
        Ok(view) => {
            let volume = view.volumes.iter().find(|volume| volume.id == of.1);
            let volume = volume.ok_or(MetaError::UnknownVolume { name })?;
            locate_live(&archive, Live { view: &view, progress: &|_, _| () }, volume, Some(micros)).await
        }
        Err(error) => {
            let catalog = Catalog::read(&archive::open(&archive)?, Some(of.0)).await?;
            let Ok(entry) = catalog.predecessor(of, &name, micros) else { return Err(error.into()) };
            let found = locate(&archive, entry.map_or(of, |entry| entry.of), Some(micros), None).await?;
            if found.time == Some(micros) { Ok(found) } else { Err(error.into()) }
        }
    };
    let look = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map(|runtime| runtime.block_on(find()))
    };
    // Without a thread or a runtime to read it with.
    let unread = |why: String| ArchiveError::Unclear { object: address.clone(), why };
    let looked = tokio::task::spawn_blocking(look).await.map_err(|error| unread(error.to_string()))?;
    looked.map_err(|error| unread(error.to_string()))?
}
