//! Notices that the data folder was restored from an old copy. The folder stores a generation, which the node
//! raises at each start and while its log grows, and then reports to the metadata group. A folder whose
//! generation is below the recorded one has gone backwards.
//!
//! Invariants:
//! - The generation is raised only after the stored one has been compared with the record, so an old folder
//!   cannot outgrow the record unnoticed.
//! - The generation and the list of stale copies are stored together, so a restart forgets neither.
//! - A generation counts only while the folder has the log that preceded it.

use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use sextant_meta::state::{FolderRecord, FolderReport};
use sextant_meta::{MetaError, PgInfo, VolumeInfo};
use sextant_redo::{PgId, SegmentId, VolumeId};
use tokio::sync::oneshot;

use super::{Health, stale_copies};
use crate::core::LogAddress;
use crate::core::trust::{FolderCheck, Staleness};
use crate::disk::LocalFuture;
use crate::host::timeout;

/// The file in the data folder that stores the generation.
pub const GENERATION_FILE: &str = "generation.json";

/// How long a starting node waits for the metadata group before it serves reads.
const CHECK_TIMEOUT: Duration = Duration::from_secs(2);

/// The interval between looks at the log's position, and the pause after a failed request.
const POLL: Duration = Duration::from_millis(100);

/// The average time between two generations while the log grows. Each costs a metadata command.
const INTERVAL: Duration = Duration::from_secs(1);

/// The interval at which an idle node repeats its report, because a rebuilt metadata group may lack it.
const REPEAT: Duration = Duration::from_secs(2);

/// The number of generations that may follow one another without that interval after a quiet time.
const BURST: u32 = 5;

/// The metadata group as the witness of one node's folder, either real or simulated.
pub trait FolderWitness {
    /// Sends a report and returns the resulting record; see [`sextant_meta::MetaClient::report_folder`].
    fn report(&self, report: FolderReport) -> LocalFuture<'_, Result<FolderRecord, MetaError>>;

    /// Returns the cluster's current volumes.
    fn volumes(&self) -> LocalFuture<'_, Result<Vec<VolumeInfo>, MetaError>>;
}

/// The contents of [`GENERATION_FILE`].
#[derive(Debug, Default, Serialize, Deserialize)]
struct Stored {
    generation: u64,
    stale: Vec<(VolumeId, PgId)>,
    /// The write groups below this sequence number were durable when the generation was stored.
    #[serde(default)]
    log_sequence: u64,
}

struct Folder {
    health: Rc<Health>,
    witness: Rc<dyn FolderWitness>,
    /// The generation on disk.
    stored: u64,
    /// The highest generation that is accounted for. It exceeds `stored` until a rollback is noted on disk.
    known: u64,
    /// The node's [`Folder::progress`] when this process last raised the generation.
    covered: Option<(LogAddress, usize)>,
    /// The time up to which earlier generations have used up the rate limit.
    paced_until: Duration,
}

/// Starts to watch the folder. The receiver resolves when the node begins to admit requests.
pub(super) fn start(health: Rc<Health>, witness: Rc<dyn FolderWitness>) -> oneshot::Receiver<()> {
    // A missing or damaged file counts as generation 0, so the copies are compared with their peers.
    let bytes = health.context.disk.load(GENERATION_FILE).ok().flatten().unwrap_or_default();
    let Stored { mut generation, stale, log_sequence } = serde_json::from_slice(&bytes).unwrap_or_default();
    let found = health.log.hot.borrow().position().sequence;
    if found < log_sequence {
        tracing::error!(
            found,
            expected = log_sequence,
            "the newest log files are missing or old, so the data folder counts as an old copy"
        );
        generation = 0;
    }
    health.segments.borrow_mut().trust_mut().check = FolderCheck::Pending;
    isolate(&health, stale.into_iter().map(|(volume, pg)| SegmentId { volume, pg }));
    let (host, (admit, admits)) = (health.context.host.clone(), oneshot::channel());
    host.spawn(Box::pin(stale_copies::run(health.clone(), witness.clone())));
    let folder = Folder {
        health,
        witness,
        stored: generation,
        known: generation,
        covered: None,
        paced_until: Duration::ZERO,
    };
    host.spawn(Box::pin(folder.run(admit)));
    admits
}

fn isolate(health: &Health, segments: impl IntoIterator<Item = SegmentId>) {
    let stale = segments.into_iter().map(|segment| (segment, Staleness::Isolated));
    health.segments.borrow_mut().trust_mut().stale.extend(stale);
}

/// Returns the groups of which this node is a member. Retries until the metadata group answers.
pub(super) async fn own_groups(health: &Health, witness: &dyn FolderWitness) -> BTreeMap<SegmentId, PgInfo> {
    let me = health.context.identity.node;
    let of_volume = |VolumeInfo { id, pgs, .. }: VolumeInfo| {
        let own = pgs.into_iter().filter(move |group| group.members.iter().any(|member| member.node == me));
        own.map(move |group| (SegmentId { volume: id, pg: group.pg }, group))
    };
    volumes(health, witness).await.into_iter().flat_map(of_volume).collect()
}

async fn volumes(health: &Health, witness: &dyn FolderWitness) -> Vec<VolumeInfo> {
    loop {
        match witness.volumes().await {
            Ok(volumes) => return volumes,
            Err(_) => health.context.host.sleep(POLL).await,
        }
    }
}

impl Folder {
    async fn run(mut self, admit: oneshot::Sender<()>) {
        let health = self.health.clone();
        let host = &*health.context.host;
        let mut is_recorded = {
            let mut check = Box::pin(self.check());
            let in_time = timeout(host, CHECK_TIMEOUT, &mut check).await;
            // Sending fails only if nobody waits.
            let _ = admit.send(());
            match in_time {
                Some(is_recorded) => is_recorded,
                None => {
                    tracing::info!("no writer is accepted until the metadata group has checked the folder");
                    health.segments.borrow_mut().trust_mut().check = FolderCheck::Overdue;
                    check.await
                }
            }
        };
        health.segments.borrow_mut().trust_mut().check = FolderCheck::Done;
        let mut reported = host.now();
        while !health.context.has_failed() {
            let is_stale = self.stale_copies() > 0;
            let paced = self.paced_until.saturating_sub(host.now() + INTERVAL * BURST).max(POLL);
            match is_recorded && !is_stale {
                true if paced == POLL => health.context.idle.sleep(host, POLL).await,
                true => host.sleep(paced).await,
                false => host.sleep(INTERVAL).await,
            }
            let has_moved = self.covered != Some(self.progress());
            if is_recorded && has_moved {
                self.raise().await;
            }
            if has_moved || is_stale || host.now() >= reported + REPEAT {
                is_recorded = self.compare().await;
                reported = host.now();
            }
        }
    }

    /// Compares the folder with its record, and outdates every copy that was made of it before this start.
    async fn check(&mut self) -> bool {
        if !self.compare().await {
            return false;
        }
        self.doubt_last_writes().await;
        self.raise().await;
        self.compare().await
    }

    /// Allows for a snapshot that is too recent to have an older generation. It may lack an epoch, the end of
    /// a log, or a new copy.
    async fn doubt_last_writes(&self) {
        let (health, me) = (&*self.health, self.health.context.identity.node);
        let is_own = |group: &&PgInfo| group.members.iter().any(|member| member.node == me && member.created);
        for volume in volumes(health, &*self.witness).await {
            let mut store = health.segments.borrow_mut();
            store.trust_mut().epoch_floors.insert(volume.id, volume.epoch);
            for group in volume.pgs.iter().filter(is_own) {
                let segment = SegmentId { volume: volume.id, pg: group.pg };
                store.trust_mut().unvouched.insert(volume.id);
                if !store.segments().contains_key(&segment) {
                    store.trust_mut().stale.insert(segment, Staleness::Isolated);
                }
            }
        }
    }

    fn stale_copies(&self) -> u64 {
        self.health.segments.borrow().trust().stale_copies() as u64
    }

    /// Returns values that change whenever the node acknowledges or repairs something.
    fn progress(&self) -> (LogAddress, usize) {
        (self.health.log.hot.borrow().position().address(), self.health.segments.borrow().trust().stale.len())
    }

    /// Reports the stored generation until the metadata group answers, and acts on its record. Returns false
    /// if the cluster keeps no records yet.
    async fn compare(&mut self) -> bool {
        let record = loop {
            let report = FolderReport { generation: self.stored, stale_copies: self.stale_copies() };
            match self.witness.report(report).await {
                Ok(record) => break record,
                Err(MetaError::NotKnownYet { .. }) => return false,
                Err(error) => tracing::debug!(%error, "cannot report the folder's generation; retrying"),
            }
            self.health.context.host.sleep(POLL).await;
        };
        let health = &*self.health;
        if record.generation > self.known {
            tracing::error!(
                generation = self.stored,
                recorded = record.generation,
                "the data folder was restored from an old copy; its copies count in no quorum until they \
                 have caught up with three intact ones"
            );
            isolate(health, health.segments());
            isolate(health, own_groups(health, &*self.witness).await.into_keys());
            (self.known, self.covered) = (record.generation, None);
        } else if record.accepted {
            stale_copies::accept(health, &own_groups(health, &*self.witness).await).await;
        }
        true
    }

    /// Stores the next generation. After a failure the node continues, so that a full disk can still be read.
    async fn raise(&mut self) {
        let (context, progress) = (&self.health.context, self.progress());
        self.paced_until = self.paced_until.max(context.host.now()) + INTERVAL;
        let stale = self.health.segments.borrow().trust().stale.keys().map(|id| (id.volume, id.pg)).collect();
        let generation = self.known.saturating_add(1);
        let log_sequence = self.health.log.hot.borrow().position().sequence;
        let stored = Stored { generation, stale, log_sequence };
        let bytes = serde_json::to_vec(&stored).expect("numbers can be serialized");
        match context.disk.replace(GENERATION_FILE, bytes).await {
            Ok(()) => (self.stored, self.known, self.covered) = (generation, generation, Some(progress)),
            Err(error) => tracing::debug!(%error, "cannot store the folder's generation; retrying"),
        }
    }
}
