//! Turns a follower into the primary, by switchover or forced promotion.
//!
//! During a switchover both volumes briefly follow each other, so neither accepts writes; the follower catches up and is promoted.
//! Until then, promoting the old primary again restores the previous state.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use serde::Serialize;
use serde_json::Value;
use sextant_history::archive::LocalFuture;
use sextant_history::timeline;
use sextant_meta::MetaClient;
use sextant_meta::region::{RegionChange, Upstream};
use tokio::time::sleep;

use super::{POLL_INTERVAL, RegionError, engine_of, follower};
use crate::Consent;
use crate::branch::{ArchiveLocation, BranchError};
use crate::notices::Notices;

/// How long each step may take.
const STEP: Duration = Duration::from_secs(30);
/// Maximum follower lag for a switchover, because clients would wait at least as long as the lag.
const LAG_MAX_MS: i64 = 10_000;

/// What a switchover needs to know about this region.
#[derive(Debug)]
pub struct SwitchoverRequest {
    /// The name of the follower volume.
    pub volume: String,
    /// This cluster's archive, which the other region reads from then on.
    pub archive: String,
    /// The addresses at which the other region reaches this cluster's metadata group.
    pub meta: Vec<SocketAddr>,
    /// The user that the other region's audit log names.
    pub operator: String,
    pub is_dry_run: bool,
}

/// The result of a promotion or a switchover.
#[derive(Debug, Serialize)]
pub struct Promoted {
    pub volume: String,
    /// Bytes of log not yet replicated, according to the other region's last report.
    pub missing_bytes: u64,
    /// Replication lag in milliseconds.
    pub lag_ms: Option<i64>,
    pub loss: String,
    pub is_done: bool,
    pub took_ms: u64,
}

/// Describes the possible data loss, from the lag that the engine reports.
fn loss(region: &Value) -> String {
    let behind = region["lag_bytes"].as_u64().unwrap_or(0);
    match region["lag_ms"].as_i64() {
        Some(ms) if behind == 0 => format!(
            "Promotion loses the commits that the other region acknowledged in the last {:.1} s, if it kept running",
            ms as f64 / 1000.0
        ),
        Some(ms) => format!(
            "Promotion loses the commits that the other region acknowledged in the last {:.1} s; it was {behind} bytes of log \
             ahead at the last contact",
            ms as f64 / 1000.0
        ),
        None => "The engine here does not report its lag: commits that have not arrived from the other region are lost".to_owned(),
    }
}

/// Makes a follower the primary even if the other region is down. Commits that have not arrived are lost.
pub fn promote(
    client: &MetaClient,
    name: String,
    consent: Consent,
) -> LocalFuture<'_, Result<Promoted, RegionError>> {
    Box::pin(async move {
        let is_dry_run = consent == Consent::DryRun;
        let (volume, follows) = follower(client, &name).await?;
        let region = engine_of(&volume).await["region"].clone();
        let vdl = region["vdl"].as_u64().unwrap_or(0);
        if !region.is_null() && follows.begins.is_some_and(|begins| vdl < begins.0) {
            let what =
                format!("volume \"{name}\" does not have all pages yet, so there is nothing to promote");
            return Err(RegionError::NotReady { what });
        }
        let loss = match region["problem"].as_str() {
            Some(problem) => format!("{}. Replication has stopped: {problem}", loss(&region)),
            None => loss(&region),
        };
        if consent == Consent::Missing {
            return Err(RegionError::NotConfirmed { name, loss });
        }
        let began = Instant::now();
        if !is_dry_run {
            client.change_region_state(volume.id, RegionChange::Promote).await?;
            until_written(client, &name).await?;
        }
        Ok(Promoted {
            volume: name,
            missing_bytes: region["lag_bytes"].as_u64().unwrap_or(0),
            lag_ms: region["lag_ms"].as_i64(),
            loss,
            is_done: !is_dry_run,
            took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
        })
    })
}

/// Makes a follower the primary and the other region its follower, without losing a commit.
pub fn switchover<'a>(
    client: &'a MetaClient,
    request: SwitchoverRequest,
    notices: &'a Notices,
) -> LocalFuture<'a, Result<Promoted, RegionError>> {
    Box::pin(async move {
        let SwitchoverRequest { volume: name, archive, meta, operator, is_dry_run } = request;
        let place = ArchiveLocation::open(&archive, notices).map_err(BranchError::from)?;
        let (volume, follows) = follower(client, &name).await?;
        let region = engine_of(&volume).await["region"].clone();
        let lag_ms = region["lag_ms"].as_i64().filter(|_| region["state"] == "follows");
        if lag_ms.is_none_or(|ms| ms > LAG_MAX_MS) {
            let why = region["problem"]
                .as_str()
                .or(region["state"].as_str())
                .unwrap_or("its engine does not answer");
            let what =
                format!("volume \"{name}\" lags too far behind the other region to take its place: {why}");
            return Err(RegionError::NotReady { what });
        }
        let other = MetaClient::new(follows.meta.clone()).with_operator(&operator);
        let there = other.volume(&follows.name).await.map_err(RegionError::Other)?;
        let began = Instant::now();
        if !is_dry_run {
            let own = timeline::current(&place.archive, (client.cluster().await?.cluster, volume.id)).await;
            let us = Upstream {
                cluster: own.map_err(BranchError::from)?.0,
                volume: volume.id,
                name: name.clone(),
                meta,
                archive: place.address,
                begins: None,
                ends: false,
            };
            other
                .change_region_state(there.id, RegionChange::Follow(us))
                .await
                .map_err(RegionError::Other)?;
            if let Err(error) = until_equal(client, &name, &other, &follows.name).await {
                // The switchover failed before anything was written in this region, so restore the other region as the primary.
                other
                    .change_region_state(there.id, RegionChange::Promote)
                    .await
                    .map_err(RegionError::Other)?;
                return Err(error);
            }
            client.change_region_state(volume.id, RegionChange::Promote).await?;
            until_written(client, &name).await?;
        }
        Ok(Promoted {
            volume: name,
            missing_bytes: 0,
            lag_ms,
            loss: "Nothing is lost; the other region is now the follower".to_owned(),
            is_done: !is_dry_run,
            took_ms: u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX),
        })
    })
}

/// Waits until the other region has stopped writing and this region has all its log.
async fn until_equal(
    client: &MetaClient,
    name: &str,
    other: &MetaClient,
    theirs: &str,
) -> Result<(), RegionError> {
    let began = Instant::now();
    loop {
        let there = other.volume(theirs).await.map_err(RegionError::Other)?;
        let end = engine_of(&there).await["region"]["vdl"].as_u64().filter(|end| *end > 0);
        let have = engine_of(&client.volume(name).await?).await["region"]["vdl"].as_u64();
        if end.is_some() && have >= end {
            return Ok(());
        }
        if began.elapsed() > STEP {
            let now = match end {
                None => "The other region's engine did not hand the volume over; it has resumed writing"
                    .to_owned(),
                Some(end) => format!(
                    "This region has the log only up to LSN {}, but the log ends at {end}; the other region has resumed writing",
                    have.unwrap_or(0)
                ),
            };
            let what = format!("volume \"{name}\" did not receive all of the other region's log");
            return Err(RegionError::NotDone { what, seconds: STEP.as_secs(), now });
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Waits until an engine in this region accepts writes to the volume.
async fn until_written(client: &MetaClient, name: &str) -> Result<(), RegionError> {
    let began = Instant::now();
    loop {
        let volume = client.volume(name).await?;
        if volume.region.follows.is_none() && engine_of(&volume).await["role"] == "writer" {
            return Ok(());
        }
        if began.elapsed() > STEP {
            let now = "It becomes writable once an engine runs for it in this region: see `sextant status`"
                .to_owned();
            let what = format!("volume \"{name}\" is promoted, but has no writer engine yet");
            return Err(RegionError::NotDone { what, seconds: STEP.as_secs(), now });
        }
        sleep(POLL_INTERVAL).await;
    }
}
