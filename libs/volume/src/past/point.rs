//! Resolves a volume name and a time to a volume and an LSN, across rewinds, clones and restores. The CLI
//! commands and the `sextant.as_of` setting both use this module.
//!
//! Invariant: the resulting point includes every commit that was acknowledged before [`RecoveryTarget::unix_micros`], and none that began after
//! it.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_history::archive::{self, Archive, ArchiveError};
use sextant_history::catalog::{Catalog, Entry, ResolveError, read_entry};
use sextant_history::list::{DocumentError, VolumeDescription};
use sextant_history::run::MICROS_PER_SECOND;
use sextant_history::time::{TimePosition, UndatedPeriod};
use sextant_history::timeline::{self, Timeline, is_same_cluster};
use sextant_history::volume::VolumeHistory;
pub use sextant_history::volume::VolumeHistoryError;
use sextant_meta::clock::ClusterTime;
use sextant_meta::{MetaClient, MetaError, VolumeInfo};
use sextant_redo::{BranchCopyMode, ClusterId, Geometry, Lsn, Origin, VolumeId};

use super::catch_up::{LiveCluster, catch_up};
use super::nodes::Nodes;
use super::settle::last_lsns;

/// The tolerated clock skew: a time up to this far in the future is waited for instead of rejected.
const SKEW: Duration = Duration::from_secs(2);
/// The maximum number of origins to follow, so that corrupt descriptions cannot cause an endless loop.
const ORIGINS_MAX: usize = 10_000;
/// For a volume with at most this many protection groups, reading all run lists is faster than asking storage
/// which groups have changed.
const GROUPS_FEW: usize = 64;

pub(super) type VolumeKey = (ClusterId, VolumeId);

/// The reason why a point in time cannot be resolved. Nothing was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum PointError {
    /// The archive does not cover the requested time or LSN, or does not respond.
    #[error(transparent)]
    History(#[from] VolumeHistoryError),
    /// The metadata service does not respond.
    #[error(transparent)]
    Meta(#[from] MetaError),
    /// The requested time is in the future.
    #[error("that time is {} s in the future. A time without a UTC offset is interpreted as UTC", .ahead.as_secs())]
    Future {
        /// How far in the future the time is.
        ahead: Duration,
    },
    /// It is unknown which commits preceded the requested time.
    #[error("{}", explain_undated(.period))]
    Undated {
        /// The period around that time.
        period: UndatedPeriod,
    },
    /// The name matches several volumes.
    #[error("\"{name}\" matches several volumes in the archive. `sextant history status` shows their times. \
             Specify one by its ID, with --cluster if they belong to different clusters: {}", .candidates.join("; "))]
    Ambiguous {
        /// The requested name.
        name: String,
        /// A description of each matching volume.
        candidates: Vec<String>,
    },
    /// The volume has no log and no origin.
    #[error("volume \"{name}\" has no history: no engine has written to it")]
    Unwritten {
        /// The volume's name.
        name: String,
    },
    /// Too few copies respond to determine the volume's latest commits.
    #[error(
        "too few copies of volume \"{name}\" answer to determine its latest commits: see `sextant health`. `sextant salvage` saves what is left"
    )]
    NoQuorum {
        /// The volume's name.
        name: String,
    },
    /// Storage went back to an earlier state, and its new timeline has not begun.
    #[error(
        "volume \"{name}\" went back to an earlier state than its archive has, and its present is not archived yet. \
         Start or restart its writer, which begins a new timeline; `sextant restore --timeline` restores \
         an archived one"
    )]
    Diverged {
        /// The volume's name.
        name: String,
    },
    /// Archiving is not making progress.
    #[error(
        "the storage nodes are not archiving the newest log of volume \"{name}\": the archive ends at LSN {archived}. Check that it is the \
         `archive` in their configuration; `sextant health` shows what blocks archiving. Earlier times are still available"
    )]
    Behind {
        /// The volume's name.
        name: String,
        /// The last archived LSN.
        archived: Lsn,
    },
}

fn explain_undated(period: &UndatedPeriod) -> String {
    let text = |micros| format!("'{}+00'", sextant_node::utc::text(micros));
    format!(
        "the cluster's clocks had gone back at that time, so it is unknown which commits preceded it. \
         Nothing is lost: ask for {} to get none of the commits in doubt, or for {} to get all",
        text(period.from),
        period.to.map_or_else(|| "the newest point".to_owned(), text)
    )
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
    /// Returns the error for a name that matches all of `candidates`.
    #[must_use]
    pub fn ambiguous(name: &str, candidates: &[&Entry]) -> PointError {
        let describe = |entry: &&Entry| {
            let origin = entry.description.origin.as_ref();
            let origin =
                origin.map(|origin| format!(", branch of volume {} at LSN {}", origin.volume, origin.lsn));
            format!(
                "ID {} of cluster {} (last named \"{}\"{})",
                entry.volume_key.1,
                entry.volume_key.0,
                entry.name(),
                origin.unwrap_or_default()
            )
        };
        PointError::Ambiguous { name: name.to_owned(), candidates: candidates.iter().map(describe).collect() }
    }
}

/// A recovery target: an LSN in the archived log of a volume, and the corresponding time.
#[derive(Debug, Clone)]
pub struct RecoveryTarget {
    /// The archive that contains the point.
    pub archive_location: String,
    /// The cluster and volume whose log contains the point. This may be an origin of the requested volume.
    pub volume_key: VolumeKey,
    /// The archived description of `volume_key`.
    pub description: VolumeDescription,
    /// The point's LSN.
    pub lsn: Lsn,
    /// A Unix time in microseconds at which the data had this state. It is the requested time, unless the archive ends earlier or
    /// the volume did not exist yet. It is `None` for the present, or if the archive has no timestamps.
    pub unix_micros: Option<u64>,
}

/// Returns the current Unix time in microseconds.
#[must_use]
pub fn now_micros() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |time| time.as_micros() as u64)
}

/// Waits until the Unix time `micros` has passed.
///
/// # Errors
/// [`PointError::Future`] if that would take more than two seconds.
pub async fn wait_until(micros: u64) -> Result<(), PointError> {
    wait_until_by(ClusterTime::local(), micros).await
}

/// Like [`wait_until`], by the cluster's agreed time.
///
/// # Errors
/// As for [`wait_until`].
pub async fn wait_until_by(time: ClusterTime, micros: u64) -> Result<(), PointError> {
    match Duration::from_micros(micros.saturating_sub(time.now_micros())) {
        ahead if ahead > SKEW => return Err(PointError::Future { ahead }),
        ahead if !ahead.is_zero() => tokio::time::sleep(ahead).await,
        _ => {}
    }
    Ok(())
}

/// Finds the archived position of a running volume: its latest state or, with `at`, the state of whichever
/// volume had its name at that time.
///
/// # Errors
/// See [`PointError`].
pub async fn restore_point_of_live_volume(
    address: &str,
    live: LiveCluster<'_>,
    volume: &VolumeInfo,
    at: Option<u64>,
) -> Result<RecoveryTarget, PointError> {
    let mut of = (live.view.cluster, volume.id);
    if let Some(at) = at {
        let archive = archive::open(address)?;
        let mut catalog = live.read_catalog(&archive, Some(of.0), &volume.name).await?;
        live.add_undescribed_branches(&mut catalog);
        of = timeline_at(&archive, &mut catalog, (of, &volume.name), at).await?;
        match catalog.resolve_across_rewinds(of, &volume.name, at) {
            // Older versions did not record a volume's past names, so the name can be ambiguous. In that
            // case, use this volume or one of its origins, if its archive covers exactly that time.
            Err(ResolveError::Ambiguous(all)) => {
                let own = restore_point_at_time(address, of, Some(at), Some(live)).await?;
                return if own.unix_micros == Some(at) {
                    Ok(own)
                } else {
                    Err(PointError::ambiguous(&volume.name, &all))
                };
            }
            found => of = found.ok().flatten().map_or(of, |entry| entry.volume_key),
        }
    }
    restore_point_at_time(address, of, at, Some(live)).await
}

/// Reduces a cluster's catalog to the timelines of time `at`, and returns that of the live volume `name`.
async fn timeline_at(
    archive: &dyn Archive,
    catalog: &mut Catalog,
    (of, name): (VolumeKey, &str),
    at: u64,
) -> Result<VolumeKey, ArchiveError> {
    catalog.keep_timelines_at(archive, Some(at)).await?;
    let had_name = |entry: &Entry| entry.name_history.iter().any(|naming| naming.name == name);
    match catalog.volumes.iter().find(|entry| entry.volume_key.1 == of.1 && had_name(entry)) {
        Some(entry) => Ok(entry.volume_key),
        None => timeline::current(archive, of).await,
    }
}

/// Returns a volume's point at time `at`, or its newest point if `at` is `None`. If the volume is in the `live` cluster, any
/// missing log up to that time is archived first, and a later timeline than `of` is used if it had begun.
///
/// # Errors
/// See [`PointError`].
pub async fn restore_point_at_time(
    address: &str,
    mut of: VolumeKey,
    at: Option<u64>,
    live: Option<LiveCluster<'_>>,
) -> Result<RecoveryTarget, PointError> {
    let archive = archive::open(address)?;
    let running = live.filter(|live| is_same_cluster(live.view.cluster, of.0));
    let mut running =
        running.and_then(|live| Some((live, live.view.volumes.iter().find(|known| known.id == of.1)?)));
    if running.is_some() && at.is_some() {
        let timelines = Timeline::all_from(&archive, of).await?;
        let begun = timelines.iter().rposition(|timeline| Some(timeline.since_micros) <= at).unwrap_or(0);
        (of, running) = (timelines[begun].key, running.filter(|_| begun + 1 == timelines.len()));
    }
    let mut history = match (at, running) {
        (None, Some(_)) => None,
        (_, Some((live, volume))) if volume.pgs.len() > GROUPS_FEW => {
            let states = Nodes::of(live.view, volume).states().await;
            open_history(&archive, of, &last_lsns(volume, &states)).await?
        }
        _ => open_history(&archive, of, &[]).await?,
    };
    let mut position = position_in(history.as_ref(), at).await?;
    let mut is_complete = matches!(position, Some(TimePosition::At(_) | TimePosition::BeforeFirst));
    if let Some((live, volume)) = running.filter(|_| !is_complete) {
        let (present, found) = catch_up(&archive, live, volume).await?;
        if present != of && Timeline::at(&archive, of, at).await?.key != present {
            return Box::pin(restore_point_at_time(address, of, at, None)).await;
        }
        (of, history) = (present, found);
        (position, is_complete) = (position_in(history.as_ref(), at).await?, true);
    }
    let entry = read_entry(&archive, of).await?;
    let origin = entry.as_ref().and_then(|entry| entry.description.origin.clone());
    let origin = origin.or_else(|| running.and_then(|(_, volume)| volume.origin.clone()));
    let begins = origin.as_ref().map_or(Lsn::ZERO, |origin| origin.lsn);
    if let Some(TimePosition::At(lsn) | TimePosition::AfterLast(lsn)) =
        position.filter(|at| *at != TimePosition::AfterLast(begins))
        && let Some(history) = &history
    {
        check_dated(history, at).await?;
        let is_exact = is_complete && !is_next_commit_misdated(history, lsn, at).await?;
        return checked(history, address, (of, lsn), is_exact.then_some(at)).await;
    }
    let Some(origin) = origin else {
        return Err(match (VolumeHistory::open(&archive, of).await, running) {
            (Ok(history), _) => history.time_not_covered_error().into(),
            (Err(VolumeHistoryError::Unknown { .. }), Some((_, volume))) => {
                PointError::Unwritten { name: volume.name.clone() }
            }
            (Err(error), _) => error.into(),
        });
    };
    let created =
        entry.and_then(|entry| entry.name_history.first().and_then(|first| first.observed_at_micros));
    let existed = at.is_none_or(|at| created.is_some_and(|created| created <= at));
    let has_left_origin = origin.copying == BranchCopyMode::Done;
    let found =
        in_origin(address, origin, at.filter(|_| !existed), (existed && is_complete).then_some(at)).await;
    match (found, history) {
        // A finished copy allows the deletion of its origin's backups, so their absence is not damage.
        (Err(PointError::History(VolumeHistoryError::Unknown { .. })), Some(history)) if has_left_origin => {
            Err(history.time_not_covered_error().into())
        }
        (found, _) => found,
    }
}

/// Fails if the position of `at` rests on commits whose times are unknown.
async fn check_dated(history: &VolumeHistory<'_>, at: Option<u64>) -> Result<(), PointError> {
    let Some(at) = at else { return Ok(()) };
    history.undated_period_at(at).await?.map_or(Ok(()), |period| Err(PointError::Undated { period }))
}

/// Whether the commit after `lsn` is stamped in the future, so that it may really have preceded `at`.
async fn is_next_commit_misdated(
    history: &VolumeHistory<'_>,
    lsn: Lsn,
    at: Option<u64>,
) -> Result<bool, VolumeHistoryError> {
    let now = now_micros() + SKEW.as_micros() as u64;
    let ends_in_future =
        history.time_range_seconds().is_some_and(|[_, last]| u64::from(last) * MICROS_PER_SECOND > now);
    Ok(at.is_some_and(|at| at <= now)
        && ends_in_future
        && history.time_at_lsn(lsn.advance(1)).await? > Some(now))
}

/// Returns the point at `lsn` in a volume's archived log. The LSN must be a consistency point, such as that of a retention mark.
///
/// # Errors
/// See [`PointError`].
pub async fn restore_point_at_lsn(
    address: &str,
    of: VolumeKey,
    lsn: Lsn,
) -> Result<RecoveryTarget, PointError> {
    let archive = archive::open(address)?;
    checked(&VolumeHistory::open(&archive, of).await?, address, (of, lsn), None).await
}

/// Opens a volume's history, or returns `None` if the archive has no log for it. `last` has each group's last LSN in storage, as far
/// as it is known.
pub(super) async fn open_history<'a>(
    archive: &'a dyn Archive,
    of: VolumeKey,
    last: &[Option<Lsn>],
) -> Result<Option<VolumeHistory<'a>>, VolumeHistoryError> {
    match VolumeHistory::open_with_changed_groups(archive, of, |pg| *last.get(pg.0 as usize)?).await {
        Err(VolumeHistoryError::Unknown { .. }) => Ok(None),
        history => history.map(Some),
    }
}

async fn position_in(
    history: Option<&VolumeHistory<'_>>,
    at: Option<u64>,
) -> Result<Option<TimePosition>, VolumeHistoryError> {
    match (history, at) {
        (None, _) => Ok(None),
        (Some(history), Some(at)) => history.position_at_time(at).await.map(Some),
        (Some(history), None) => Ok(Some(TimePosition::AfterLast(history.newest_point().await?))),
    }
}

/// Returns the point at which a branch started or, with `at`, an earlier point in its chain of origins.
async fn in_origin(
    address: &str,
    mut origin: Origin,
    at: Option<u64>,
    time: Option<Option<u64>>,
) -> Result<RecoveryTarget, PointError> {
    let mut address = address.to_owned();
    for _ in 0..ORIGINS_MAX {
        let of = (origin.cluster, origin.volume);
        // The archive may have moved since the branch was created.
        if read_entry(&archive::open(&address)?, of).await?.is_none() {
            address = origin.archive;
        }
        let archive = archive::open(&address)?;
        let history = VolumeHistory::open(&archive, of).await?;
        let Some(micros) = at else { return checked(&history, &address, (of, origin.lsn), time).await };
        let position = history.position_at_time(micros).await?;
        // Undated commits after the branch began are not part of it.
        if let Some(period) = history.undated_period_at(micros).await?
            && history.time_at_lsn(origin.lsn).await? > Some(period.from)
        {
            return Err(PointError::Undated { period });
        }
        match (position, &history.description().origin) {
            (TimePosition::At(lsn), _) if lsn <= origin.lsn => {
                return checked(&history, &address, (of, lsn), Some(at)).await;
            }
            (TimePosition::BeforeFirst, Some(earlier)) => origin = earlier.clone(),
            (TimePosition::BeforeFirst, None) => return Err(history.time_not_covered_error().into()),
            _ => return checked(&history, &address, (of, origin.lsn), None).await,
        }
    }
    Err(ArchiveError::Damaged { object: address, why: "the origins of its volumes form a loop".to_owned() }
        .into())
}

/// Checks that all pages can be read as of a point, and returns that point. If `time` is `None`, its time is looked up in the
/// archive.
async fn checked(
    history: &VolumeHistory<'_>,
    address: &str,
    (of, lsn): (VolumeKey, Lsn),
    time: Option<Option<u64>>,
) -> Result<RecoveryTarget, PointError> {
    history.check_complete(lsn).await?;
    let time = match time {
        Some(time) => time,
        None => history.time_at_lsn(lsn).await?,
    };
    Ok(RecoveryTarget {
        archive_location: address.to_owned(),
        volume_key: of,
        description: history.description().clone(),
        lsn,
        unix_micros: time,
    })
}

/// Runs [`restore_point_of_live_volume`] for an engine, on a blocking thread. If the metadata service does not respond, it uses only the archive.
///
/// # Errors
/// See [`PointError`].
pub async fn restore_point_for_engine(
    archive: String,
    meta: MetaClient,
    (of, name): (VolumeKey, String),
    micros: u64,
) -> Result<RecoveryTarget, PointError> {
    wait_until_by(meta.cluster_time().await, micros).await?;
    let (address, (view, events)) =
        (archive.clone(), tokio::join!(meta.cluster(), meta.events_if_recorded()));
    let find = async move || match view.and_then(|view| Ok((view, events?))) {
        Ok((view, events)) => {
            let volume = view.volumes.iter().find(|volume| volume.id == of.1);
            let volume = volume.ok_or(MetaError::UnknownVolume { name })?;
            restore_point_of_live_volume(
                &archive,
                LiveCluster { view: &view, events: &events, on_progress: &|_, _| () },
                volume,
                Some(micros),
            )
            .await
        }
        Err(error) => {
            let opened = archive::open(&archive)?;
            let mut catalog = Catalog::read(&opened, Some(of.0), &name).await?;
            let of = timeline_at(&opened, &mut catalog, (of, &name), micros).await?;
            let Ok(entry) = catalog.resolve_across_rewinds(of, &name, micros) else {
                return Err(error.into());
            };
            let found = restore_point_at_time(
                &archive,
                entry.map_or(of, |entry| entry.volume_key),
                Some(micros),
                None,
            )
            .await?;
            if found.unix_micros == Some(micros) { Ok(found) } else { Err(error.into()) }
        }
    };
    on_blocking_thread(address, find).await?
}

/// Runs `read` on a blocking thread, because the futures that read the archive at `address` cannot move between threads.
pub(super) async fn on_blocking_thread<T: Send + 'static>(
    address: String,
    read: impl AsyncFnOnce() -> T + Send + 'static,
) -> Result<T, ArchiveError> {
    let run = move || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.map(|runtime| runtime.block_on(read()))
    };
    let not_started = |why: String| ArchiveError::Unclear { object: address.clone(), why };
    let result = tokio::task::spawn_blocking(run).await.map_err(|error| not_started(error.to_string()))?;
    result.map_err(|error| not_started(error.to_string()))
}

/// Returns the archived LSN at which `second` (Unix time) began, and the volume's geometry.
///
/// # Errors
/// [`VolumeHistoryError::NoSuchTime`] if the archive does not cover that time.
#[deprecated(
    since = "0.3.0",
    note = "use `restore_point_for_engine`, which follows rewinds and waits for the archive"
)]
pub async fn point_at(
    archive: String,
    of: VolumeKey,
    second: u32,
) -> Result<(Lsn, Geometry), VolumeHistoryError> {
    on_blocking_thread(archive.clone(), async move || {
        let archive = archive::open(&archive)?;
        let history = VolumeHistory::open(&archive, of).await?;
        let point = history.lsn_at_second(second.saturating_sub(1)).await?;
        history.check_restorable(point)?;
        Ok((point, history.description().geometry))
    })
    .await?
}
