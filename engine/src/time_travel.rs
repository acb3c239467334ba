//! Time travel (`sextant.as_of`): opens the database at a past point, with pages from the archive. Sessions that use the same
//! point share one instance, which is dropped with the last of them.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use sextant_meta::MetaClient;
use sextant_pages::buffer::BufferPool;
use sextant_redo::{BranchCopyMode, ClusterId, Lsn, Origin, VolumeId};
use sextant_sql::Database;
use sextant_tables::txn::TxnError;
use sextant_values::{
    Datum, EPOCH_UNIX_SECONDS, FormatContext, SqlError, SqlResult, SqlType, sqlstate, to_text,
};
use sextant_volume::past::{
    PointError, PointInTimeReader, RecoveryTarget, VolumeHistoryError, point_in_time_store,
    restore_point_for_engine,
};
use tokio::sync::Mutex;

use crate::config::EngineConfig;

/// Each open past version of the database gets its own cache, of `1 / CACHE_SHARE` of the engine's page cache size.
const CACHE_SHARE: usize = 8;
/// The maximum number of past versions of the database that can be open at once.
const POINTS_MAX: usize = 16;
/// The number of those that only superusers can open.
const POINTS_RESERVED: usize = 4;
/// The number of those that any other role can open.
const POINTS_PER_ROLE_MAX: usize = 4;

const INSUFFICIENT_RESOURCES: &str = "53000";

/// A log position in this volume or in a volume from which it was cloned or restored, with that volume's identity.
type Point = ((ClusterId, VolumeId), Lsn);

/// The past versions of one volume's database that are currently open.
pub(crate) struct TimeTravel {
    archive: Option<String>,
    meta: MetaClient,
    of: (ClusterId, VolumeId),
    name: String,
    temp_dir: PathBuf,
    cache_bytes: usize,
    open: Mutex<BTreeMap<Point, OpenPoint>>,
}

/// A past version of the database that sessions use.
struct OpenPoint {
    database: Weak<Database>,
    /// The role that opened it, or `None` for a superuser.
    role: Option<u32>,
}

/// Fails with 53000 if `role` may not open another point.
fn check_room(open: &BTreeMap<Point, OpenPoint>, role: Option<u32>) -> SqlResult<()> {
    let of_roles = || open.values().filter(|point| point.role.is_some());
    let (whose, most) = match role {
        _ if open.len() >= POINTS_MAX => ("", POINTS_MAX),
        Some(_) if of_roles().filter(|point| point.role == role).count() >= POINTS_PER_ROLE_MAX => {
            (" by this role", POINTS_PER_ROLE_MAX)
        }
        Some(_) if of_roles().count() >= POINTS_MAX - POINTS_RESERVED => {
            (" by roles that are not superusers", POINTS_MAX - POINTS_RESERVED)
        }
        _ => return Ok(()),
    };
    let message = format!("too many different sextant.as_of times in use{whose} (the maximum is {most})");
    Err(SqlError::new(INSUFFICIENT_RESOURCES, message)
        .hint("End some of those sessions, or use the same time as one of them."))
}

impl TimeTravel {
    /// Creates the time travel state for the volume `of`, with no past version open.
    pub(crate) fn new(config: &EngineConfig, of: (ClusterId, VolumeId)) -> Arc<TimeTravel> {
        Arc::new(TimeTravel {
            archive: config.archive.clone(),
            meta: MetaClient::new(config.meta.clone()),
            of,
            name: config.volume.clone(),
            temp_dir: config.temp_dir.clone(),
            cache_bytes: config.cache_bytes / CACHE_SHARE,
            open: Mutex::default(),
        })
    }

    /// Returns the database as of `micros` (Unix time in microseconds), and a warning if only an earlier state is known. `role` is
    /// the session's login role, or `None` for a superuser.
    pub(crate) async fn at(
        &self,
        micros: u64,
        role: Option<u32>,
    ) -> SqlResult<(Arc<Database>, Option<SqlError>)> {
        let Some(archive) = &self.archive else {
            return Err(SqlError::unsupported("sextant.as_of on this engine").hint(
                "Set `archive` in the engine's configuration to the archive that the storage nodes use.",
            ));
        };
        let found = restore_point_for_engine(
            archive.clone(),
            self.meta.clone(),
            (self.of, self.name.clone()),
            micros,
        )
        .await;
        let RecoveryTarget {
            archive_location: archive,
            volume_key: of,
            description: about,
            lsn,
            unix_micros: time,
        } = found.map_err(point_error)?;
        let warning = (time != Some(micros)).then(|| earlier_state_warning(time));
        let mut open = self.open.lock().await;
        open.retain(|_, point| point.database.strong_count() > 0);
        if let Some(known) = open.get(&(of, lsn)).and_then(|point| point.database.upgrade()) {
            return Ok((known, warning));
        }
        check_room(&open, role)?;
        let (cluster, volume) = of;
        let origin = Origin { archive, cluster, volume, lsn, copying: BranchCopyMode::OnWrite };
        let store = point_in_time_store(PointInTimeReader::new(origin, about.geometry));
        let pool = BufferPool::new(store, self.cache_bytes).map_err(TxnError::from)?;
        let database = Database::open_replica(pool, self.temp_dir.clone(), lsn).await?;
        open.insert((of, lsn), OpenPoint { database: Arc::downgrade(&database), role });
        Ok((database, warning))
    }
}

/// Returns the warning that the session sees the data as of `micros` instead of the requested time.
fn earlier_state_warning(micros: Option<u64>) -> SqlError {
    let shown = micros.map_or_else(|| "an earlier time".to_owned(), timestamp_text);
    SqlError::new(
        sqlstate::WARNING,
        format!("the session sees the data as of {shown}, without any later commits"),
    )
    .detail(
        "The volume did not exist yet at the requested time, that time is after the last archived commit of \
         a dropped volume or an abandoned timeline, or the next commit is dated in the future.",
    )
}

fn point_error(error: PointError) -> SqlError {
    let message = "cannot read the database as of the requested time";
    let time = |second: u32| timestamp_text(u64::from(second) * 1_000_000);
    match error {
        PointError::Future { .. } => {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message).detail("That time is in the future.")
        }
        PointError::History(VolumeHistoryError::NoSuchTime { first, last }) => SqlError::new(
            sqlstate::INVALID_PARAMETER_VALUE,
            message,
        )
        .detail(format!("The archive has {} to {}.", time(first), time(last))),
        error @ PointError::Undated { .. } => {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("{message}: {error}"))
        }
        error => SqlError::new(sqlstate::IO_ERROR, format!("{message}: {error}")),
    }
}

/// Formats a Unix time in microseconds as a UTC timestamp.
fn timestamp_text(micros: u64) -> String {
    let at = Datum::TimestampTz(micros as i64 - EPOCH_UNIX_SECONDS * 1_000_000);
    to_text(&at, SqlType::TIMESTAMPTZ, &FormatContext::default())
}
