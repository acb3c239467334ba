//! Auto-pause: an idle engine releases its volume, memory and connections, keeps listening on its port, and resumes when a client
//! connects. No data is lost, because every acknowledged commit is already on storage.
//!
//! | engine | extra condition for pausing after `pause_after_s` without clients |
//! | --- | --- |
//! | the writer | no replica follows it, no subscription is enabled, no scheduled job is active, and no pages are being copied from an archive |
//! | a replica of tier 0 or 1 (a failover target) | the writer has no clients either |
//! | any other replica | none |
//!
//! Replicas therefore pause first. The metadata group records the paused writer, and a process that needs a writer wakes that
//! engine. If it does not resume, a normal failover follows. Failover targets resume when the writer has clients again.

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use prometheus::{Gauge, IntCounter, IntGauge, register_gauge, register_int_counter, register_int_gauge};
use sextant_meta::{MetaClient, MetaError, WriterInfo};
use sextant_node::{http_get, sql_port, usage};
use sextant_redo::VolumeId;
use tokio::time::{sleep, timeout};

use crate::config::EngineConfig;
use crate::front::EngineStatus;
use crate::port::Port;
use crate::server::Server;

/// The interval between checks for connected clients.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The interval at which a paused failover target checks whether the writer is in use.
const WRITER_POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The timeout for requests to the metadata group.
const TOLD: Duration = Duration::from_secs(2);
/// How long to wait for the paused writer to resume before continuing without it.
const WAKES: Duration = Duration::from_secs(3);
/// Replicas up to this promotion tier must be able to replace the writer within a second. They match the
/// writer's cache size and CPU allowance, and pause only when the writer is idle.
pub(crate) const HOT_STANDBY_TIER_MAX: u8 = 1;

static RESTS: LazyLock<IntGauge> = LazyLock::new(|| {
    register_int_gauge!("sextant_engine_paused", "1 while this engine is paused").expect("registered once")
});

static WOKEN: LazyLock<IntCounter> = LazyLock::new(|| {
    register_int_counter!("sextant_engine_resumes_total", "Times that the engine resumed from a pause")
        .expect("registered once")
});

static TOOK: LazyLock<Gauge> = LazyLock::new(|| {
    register_gauge!(
        "sextant_engine_resume_seconds",
        "Duration of the last resume, from the client's arrival until it was served"
    )
    .expect("registered once")
});

/// Registers the metrics, so that they are exported from startup.
pub(crate) fn register_metrics() {
    RESTS.set(0);
    LazyLock::force(&WOKEN);
    TOOK.set(0.0);
}

/// Returns once the engine has had no clients for `pause_after_s` and `is_needed` was false for that whole time.
pub(crate) async fn wait_until_idle(config: &EngineConfig, server: &Server, is_needed: impl Fn() -> bool) {
    let Some(after) = config.pause_after_s.map(Duration::from_secs) else {
        return std::future::pending().await;
    };
    let mut since = Instant::now();
    loop {
        sleep(POLL_INTERVAL).await;
        if is_needed() {
            since = Instant::now();
        }
        if server.idle_time() >= after && since.elapsed() >= after {
            return;
        }
    }
}

/// Records that the engine has resumed for a client that connected at `woken`.
pub(crate) fn record_resume(woken: Instant) {
    TOOK.set(woken.elapsed().as_secs_f64());
    tracing::info!(ms = woken.elapsed().as_millis() as u64, "engine resumed; accepting connections");
}

/// Pauses until a client connects. If this engine was the writer, `wrote` holds the volume that it released
/// and this engine's writer details, to be recorded in the metadata group.
///
/// # Errors
/// The port cannot be kept open.
pub(crate) async fn pause_until_client(
    (config, meta): (&EngineConfig, &MetaClient),
    probe: &EngineStatus,
    port: &Port,
    wrote: Option<(VolumeId, WriterInfo)>,
) -> std::io::Result<()> {
    let was_writer = wrote.is_some();
    let mut recording = std::pin::pin!(record_pause(meta, wrote));
    let is_recorded = timeout(TOLD, &mut recording).await.is_ok();
    // Report the pause in `/health` only now, so that a process that sees it there can rely on the engine
    // having already tried to record it in the metadata group.
    let _shown = probe.mark_paused(was_writer);
    RESTS.set(1);
    let _over = Over;
    usage::release_unused_memory();
    let seconds = config.pause_after_s.unwrap_or_default();
    tracing::info!(seconds, "engine is idle; pausing until a client connects");
    let is_needed = async {
        if was_writer || config.tier > HOT_STANDBY_TIER_MAX {
            return std::future::pending().await;
        }
        while writer_idle_seconds(config, meta).await.is_none_or(|idle| idle >= seconds) {
            sleep(WRITER_POLL_INTERVAL).await;
        }
    };
    let mut client = std::pin::pin!(port.wait_for_client(is_needed));
    tokio::select! {
        arrived = &mut client => arrived?,
        () = recording, if !is_recorded => client.await?,
    }
    WOKEN.inc();
    if !was_writer {
        wake_writer(config, meta).await;
    }
    Ok(())
}

/// Returns how long the writer has had no clients, or `None` if no writer says so.
async fn writer_idle_seconds(config: &EngineConfig, meta: &MetaClient) -> Option<u64> {
    let writer = timeout(TOLD, meta.volume(&config.volume)).await.ok()?.ok()?.writer?;
    http_get::health(&writer.http, TOLD).await.ok()?["detail"]["idle_s"].as_u64()
}

/// Records the writer's pause, without which routers cannot wake it. Retries while the metadata group is unavailable.
async fn record_pause(meta: &MetaClient, wrote: Option<(VolumeId, WriterInfo)>) {
    let Some((volume, writer)) = wrote else { return };
    loop {
        match meta.mark_volume_paused(volume, writer.clone()).await {
            Ok(()) => return,
            Err(MetaError::Unavailable { .. }) => sleep(POLL_INTERVAL).await,
            Err(error) => {
                return tracing::info!(%error, "could not record the pause in the metadata group; routers cannot wake this engine, so clients must connect directly");
            }
        }
    }
}

struct Over;

impl Drop for Over {
    fn drop(&mut self) {
        RESTS.set(0);
    }
}

/// Wakes the paused writer, so that this engine follows it instead of replacing it.
async fn wake_writer(config: &EngineConfig, meta: &MetaClient) {
    let Ok(Ok(info)) = timeout(TOLD, meta.volume(&config.volume)).await else { return };
    let Some(writer) = info.paused.filter(|writer| writer.instance != config.instance) else { return };
    if let Err(error) = sql_port::probe(&writer.advertise, WAKES).await {
        tracing::warn!(%error, writer = writer.instance, "could not wake the paused writer");
    }
}
