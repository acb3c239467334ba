//! Looks after volumes that no engine has open. It runs in the process of the metadata leader.
//!
//! Only a volume's writer fills a new copy and reports it, and only the writer tells storage nodes what is durable. For a volume without
//! an engine the caretaker does both, so that it is repaired, drained and archived like any other.
//!
//! What must hold: the caretaker writes no log. It opens a volume only while a copy is being replaced and no engine wants the volume, and
//! gives it back as soon as one does.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use sextant_meta::promotion::TIER_MAX;
use sextant_meta::{ClusterView, MetaClient, VolumeInfo, WriterInfo};
use sextant_node::http_get;
use sextant_redo::{VolumeEpoch, VolumeId};
use sextant_volume::past::settle_unwritten;
use sextant_volume::{Candidacy, OpenOptions, Volume, VolumeError};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// Where nobody speaks SQL or HTTP.
const NOWHERE: &str = "-";
/// Between two looks at the cluster, on the leader and on other members.
const LOOK: Duration = Duration::from_secs(1);
const LOOK_ELSEWHERE: Duration = Duration::from_secs(5);
/// Between two looks at a volume that is open here.
const WATCH: Duration = Duration::from_millis(200);
/// How long an opening may take, and the pause after one that failed.
const OPENING: Duration = Duration::from_secs(5);
/// An engine that has not renewed its lease for so long and does not answer is gone. A replica would have replaced it ten times sooner.
const ABANDONED_MS: u64 = 10_000;

/// Opens a volume that exists, without serving it. Any engine that waits for the volume comes first.
pub(crate) async fn open(
    client: &MetaClient,
    name: &str,
    instance: &str,
    deadline: Duration,
) -> Result<Arc<Volume>, VolumeError> {
    let options = OpenOptions {
        advertise: NOWHERE.to_owned(),
        http: NOWHERE.to_owned(),
        standing: Candidacy::waiting(TIER_MAX, 0),
        must_exist: true,
        deadline,
        ..OpenOptions::new(client.clone(), name, instance)
    };
    Ok(Volume::open_writer(options).await?.0)
}

/// Does the caretaker's work whenever metadata member `member` leads.
pub(crate) async fn run(client: MetaClient, member: u64) -> Infallible {
    let instance = format!("caretaker-{member}");
    let (mut tasks, mut repairing) = (JoinSet::new(), BTreeMap::new());
    let mut settled = BTreeMap::<VolumeId, VolumeEpoch>::new();
    loop {
        sleep(LOOK).await;
        let Some(view) = client.cluster().await.ok().filter(|view| view.leader == Some(member)) else {
            sleep(LOOK_ELSEWHERE - LOOK).await;
            continue;
        };
        while tasks.try_join_next().is_some() {}
        repairing.retain(|_, task: &mut tokio::task::AbortHandle| !task.is_finished());
        settled.retain(|id, _| {
            view.volumes.iter().any(|volume| volume.id == *id && is_unattended(&view, volume))
        });
        for volume in view.volumes.iter().filter(|volume| is_unattended(&view, volume)) {
            if needs_repair(volume) {
                let repair = || tasks.spawn(repair(client.clone(), volume.clone(), instance.clone()));
                repairing.entry(volume.id).or_insert_with(repair);
            } else if settled.get(&volume.id) != Some(&volume.epoch)
                && (is_unopened(volume) || settle_unwritten(&view, volume).await)
            {
                settled.insert(volume.id, volume.epoch);
            }
        }
    }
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

fn needs_repair(volume: &VolumeInfo) -> bool {
    volume.pgs.iter().any(|pg| !pg.replacements.is_empty())
}

/// Keeps a volume open until its replacements are through, or an engine wants it.
async fn repair(client: MetaClient, info: VolumeInfo, instance: String) {
    // An engine that only cannot reach the metadata group keeps its volume.
    if let Some(writer) = &info.writer
        && http_get::health(&writer.http, OPENING).await.is_ok()
    {
        return sleep(OPENING).await;
    }
    // The cluster may have changed while the engine was asked.
    let is_still_so =
        |view: ClusterView| view.volumes.iter().any(|now| now.id == info.id && is_unattended(&view, now));
    if !client.cluster().await.is_ok_and(is_still_so) {
        return;
    }
    let volume = match open(&client, &info.name, &instance, OPENING).await {
        Ok(volume) => volume,
        Err(error) => {
            tracing::warn!(volume = info.name, %error, "a volume without an engine cannot be opened to replace its copies yet");
            return sleep(OPENING).await;
        }
    };
    tracing::info!(volume = info.name, "a volume without an engine is opened to replace its copies");
    // A drain replaces one copy after the other: the next one is waited for.
    let mut needed = Instant::now();
    while needed.elapsed() < LOOK && volume.status().lost.is_none() {
        sleep(WATCH).await;
        let Ok(view) = client.cluster().await else { break };
        if is_wanted(&view, info.id, &instance) {
            break;
        }
        if view.volumes.iter().any(|now| now.id == info.id && needs_repair(now)) {
            needed = Instant::now();
        }
    }
    volume.close().await;
    // Routers wake an engine that rests by this record, which the opening has cleared.
    if let Some(paused) = info.paused
        && let Err(error) =
            client.volume_paused(info.id, WriterInfo { epoch: volume.epoch(), ..paused }).await
    {
        tracing::debug!(volume = info.name, %error, "the engine that rested is not recorded again");
    }
}
