//! Maintains volumes that no engine has open. Runs in the metadata leader's process.
//!
//! Only a volume's writer brings a new segment up to date and reports it as complete, and only the writer
//! reports the durable LSN to storage nodes. For a volume without an engine the caretaker does both, so that
//! the volume is repaired, drained and archived like any other.
//!
//! Invariants: the caretaker writes no log. It opens a volume only while a copy is missing or being replaced
//! and no engine is waiting for the volume, and closes it as soon as an engine asks for it.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::promotion::TIER_MAX;
use sextant_meta::{ClusterView, Member, MetaClient, PgInfo, VolumeInfo, WriterInfo};
use sextant_node::{BoxFuture, http_get};
use sextant_redo::{VolumeEpoch, VolumeId};
use sextant_volume::past::send_vdl_without_writer;
use sextant_volume::{Candidacy, IfMissing, OpenOptions, Volume, VolumeError};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Placeholder address: the caretaker serves neither SQL nor HTTP.
const NOWHERE: &str = "-";
/// The interval between polls of the cluster while this member is the metadata leader.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between polls of the cluster while this member is not the metadata leader.
const FOLLOWER_POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Polling interval while the caretaker has a volume open.
const WATCH: Duration = Duration::from_millis(200);
/// Timeout for opening a volume, and the delay after a failed attempt.
const OPENING: Duration = Duration::from_secs(5);
/// An unresponsive engine that has not renewed its lease for this long is considered dead. A failover to a
/// replica takes a tenth of this time.
const ABANDONED_MS: u64 = 10_000;

/// Opens an existing volume without serving it. Any engine waiting for the volume takes priority.
pub(crate) async fn open(
    client: &MetaClient,
    name: &str,
    instance: &str,
    deadline: Duration,
) -> Result<Arc<Volume>, VolumeError> {
    let options = OpenOptions {
        advertise: NOWHERE.to_owned(),
        http: NOWHERE.to_owned(),
        standing: Candidacy::without_writer(TIER_MAX, 0),
        deadline,
        ..OpenOptions::new(client.clone(), name, instance)
    };
    Ok(Volume::open_writer_with_create_policy(options, IfMissing::Fail).await?.0)
}

/// Runs the caretaker whenever metadata member `member` is the leader.
pub fn run(client: MetaClient, member: u64) -> BoxFuture<'static, Infallible> {
    Box::pin(async move {
        let instance = format!("caretaker-{member}");
        let (mut tasks, mut repairing) = (JoinSet::new(), BTreeMap::new());
        let mut settled = BTreeMap::<VolumeId, VolumeEpoch>::new();
        loop {
            sleep(POLL_INTERVAL).await;
            let Some(view) = client.cluster().await.ok().filter(|view| view.leader == Some(member)) else {
                sleep(FOLLOWER_POLL_INTERVAL - POLL_INTERVAL).await;
                continue;
            };
            while tasks.try_join_next().is_some() {}
            repairing.retain(|_, task: &mut tokio::task::AbortHandle| !task.is_finished());
            settled.retain(|id, _| {
                view.volumes.iter().any(|volume| volume.id == *id && is_unattended(&view, volume))
            });
            for volume in view.volumes.iter().filter(|volume| is_unattended(&view, volume)) {
                if needs_repair(&view, volume) {
                    let repair = || tasks.spawn(repair(client.clone(), volume.clone(), instance.clone()));
                    repairing.entry(volume.id).or_insert_with(repair);
                } else if settled.get(&volume.id) != Some(&volume.epoch)
                    && (is_unopened(volume) || send_vdl_without_writer(&view, volume).await)
                {
                    settled.insert(volume.id, volume.epoch);
                }
            }
        }
    })
}

fn is_wanted(view: &ClusterView, volume: VolumeId, by_other_than: &str) -> bool {
    view.standbys.iter().any(|standby| standby.volume == volume && standby.instance != by_other_than)
}

fn is_unattended(view: &ClusterView, volume: &VolumeInfo) -> bool {
    let is_abandoned = view.writers_silent_ms.get(&volume.id).is_some_and(|ms| *ms >= ABANDONED_MS);
    (volume.writer.is_none() || is_abandoned) && !is_wanted(view, volume.id, "")
}

fn is_unopened(volume: &VolumeInfo) -> bool {
    volume.pgs.iter().flat_map(|pg| &pg.members).all(|member| !member.created)
}

/// Whether a segment of the volume is being replaced, or still has to be created on a live node that was down
/// when the volume was last opened.
fn needs_repair(view: &ClusterView, volume: &VolumeInfo) -> bool {
    let can_create = |member: &Member| {
        !member.created && view.nodes.iter().any(|node| node.id == member.node && node.alive)
    };
    let is_incomplete =
        |pg: &PgInfo| pg.members.iter().any(|member| member.created) && pg.members.iter().any(can_create);
    volume.pgs.iter().any(|pg| !pg.replacements.is_empty() || is_incomplete(pg))
}

/// Opens a volume, and retries until an engine takes over or the volume is gone. A failed attempt leaves the
/// caretaker on record as the writer, so giving up would lose the record of a paused engine.
async fn open_for_repair(client: &MetaClient, info: &VolumeInfo, instance: &str) -> Option<Arc<Volume>> {
    loop {
        match open(client, &info.name, instance, OPENING).await {
            Ok(volume) => return Some(volume),
            Err(error) => {
                tracing::warn!(target: "sextant::caretaker", volume = info.name, %error, "cannot open an idle volume (one with no engine) to replace its copies; retrying");
            }
        }
        sleep(OPENING).await;
        let view = client.cluster().await.ok()?;
        let now = view.volumes.iter().find(|now| now.id == info.id && now.name == info.name)?;
        if now.writer.as_ref()?.instance != instance || is_wanted(&view, info.id, instance) {
            return None;
        }
    }
}

/// Holds a volume open until its copies are replaced or an engine wants the volume.
async fn repair(client: MetaClient, info: VolumeInfo, instance: String) {
    // An engine that is alive but cannot reach the metadata group keeps its volume.
    if let Some(writer) = &info.writer
        && http_get::health(&writer.http, OPENING).await.is_ok()
    {
        return sleep(OPENING).await;
    }
    // Check the volume's state again, because it may have changed during the writer's health check.
    let is_still_so =
        |view: ClusterView| view.volumes.iter().any(|now| now.id == info.id && is_unattended(&view, now));
    if !client.cluster().await.is_ok_and(is_still_so) {
        return;
    }
    let Some(volume) = open_for_repair(&client, &info, &instance).await else { return };
    tracing::info!(target: "sextant::caretaker", volume = info.name, "opened a volume that has no engine in order to replace its copies");
    // A drain replaces copies one at a time, so wait briefly for the next replacement.
    let mut needed = Instant::now();
    while needed.elapsed() < POLL_INTERVAL && volume.status().lost.is_none() {
        sleep(WATCH).await;
        let Ok(view) = client.cluster().await else { break };
        if is_wanted(&view, info.id, &instance) {
            break;
        }
        if view.volumes.iter().any(|now| now.id == info.id && needs_repair(&view, now)) {
            needed = Instant::now();
        }
    }
    volume.close().await;
    // Opening the volume cleared the record that routers use to wake a paused engine. Restore it.
    if let Some(paused) = info.paused
        && let Err(error) =
            client.mark_volume_paused(info.id, WriterInfo { epoch: volume.epoch(), ..paused }).await
    {
        tracing::debug!(target: "sextant::caretaker", volume = info.name, %error, "cannot restore the metadata record of the paused engine, which routers need to wake it");
    }
}
