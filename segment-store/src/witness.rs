//! Keeps a backup of the metadata in the data folder, and judges each metadata leader's state by it
//! ([`sextant_meta::witness`]).
//!
//! Invariants: a state that the node objects to never replaces its backup. No verdict waits for the disk.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_history::metadata::BackupVersion;
use sextant_meta::backup::MetadataBackup;
use sextant_meta::rebuild::NodeInventory;
use sextant_meta::state::NodeRecord;
use sextant_meta::witness::{HeldSegment, LeaderId, Verdict, WitnessPoll, WitnessReply, contradiction};
use sextant_node::conditions::{self, Kind};
use tokio::sync::watch;

use crate::core::Store;
use crate::membership::Registration;
use crate::node::Node;

const FILE: &str = "metadata-backup";
/// How long a poll waits for one member. A new leader grants nothing until nodes have found it.
const ATTEMPT: Duration = Duration::from_secs(1);
const RETRY: Duration = Duration::from_millis(250);
const SAVE_RETRY: Duration = Duration::from_secs(5);
/// The pause between two backups. It grows with their cost, within these bounds.
const PAUSE: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(30));

/// A backup that the node has confirmed, in its stored form.
#[derive(Clone)]
pub(crate) struct ConfirmedBackup {
    pub(crate) version: BackupVersion,
    pub(crate) bytes: Bytes,
    pub(crate) has_volumes: bool,
    pub(crate) has_encrypted_volumes: bool,
}

/// The backup as the node's tasks share it.
#[derive(Default)]
pub(crate) struct SharedBackup {
    pub(crate) newest: watch::Sender<Option<ConfirmedBackup>>,
    /// When the leader that supplied it last answered.
    pub(crate) confirmed_at: Cell<Duration>,
    /// The version that was last found in the archive or stored there, and when.
    pub(crate) archived: Cell<Option<(BackupVersion, Duration)>>,
}

/// Returns what the node knows about its segments, in the order of their IDs.
#[must_use]
pub fn held_segments(store: &Store) -> Vec<HeldSegment> {
    let segments = store.segments().iter().map(|(id, slot)| HeldSegment {
        id: *id,
        kind: slot.segment.kind(),
        epoch: slot.segment.epochs().volume,
        membership: slot.segment.epochs().membership,
        scl: slot.segment.scl(),
    });
    segments.collect()
}

struct Witness {
    node: Rc<Node>,
    held: Option<MetadataBackup>,
    verdict: Option<Verdict>,
    /// Segments that were ahead of the last backup. They may only have changed while it was under way.
    suspects: Option<Vec<HeldSegment>>,
    next_backup: Duration,
}

/// Polls the metadata leader until dropped.
pub(crate) async fn run(node: Rc<Node>, registration: Registration) {
    let (host, meta) = (node.context.host.clone(), registration.meta.with_attempt_timeout(ATTEMPT));
    let (identity, held) = (node.identity, load(&node));
    host.spawn(Box::pin(keep_saved(node.clone())));
    let mut witness = Witness { node, held, verdict: None, suspects: None, next_backup: Duration::ZERO };
    loop {
        let (verdict, wants_changes) = (witness.verdict.clone(), host.now() >= witness.next_backup);
        let poll = WitnessPoll { cluster: identity.cluster, node: identity.node, verdict, wants_changes };
        match meta.poll_as_witness(poll).await {
            Ok(WitnessReply::Unchanged) => witness.node.metadata.confirmed_at.set(host.now()),
            Ok(WitnessReply::Backup(leader, offered)) => witness.judge(leader, *offered),
            Ok(WitnessReply::SendInventory) => {
                if let Err(error) = registration.meta.send_inventory(&witness.inventory(&registration)).await
                {
                    tracing::debug!(%error, "cannot report to the rebuild of the metadata group");
                    host.sleep(RETRY).await;
                }
            }
            Err(error) => {
                tracing::debug!(%error, "cannot poll the metadata");
                host.sleep(RETRY).await;
            }
        }
    }
}

impl Witness {
    fn judge(&mut self, leader: LeaderId, offered: MetadataBackup) {
        let is_second_look = self.suspects.is_some();
        let segments = self.suspects.take().unwrap_or_else(|| held_segments(&self.node.store()));
        let objection = contradiction(&offered, self.held.as_ref(), &segments);
        if objection.is_some() && !is_second_look {
            (self.suspects, self.verdict) = (Some(segments), None);
            return;
        }
        let symptom = objection.as_ref().map(|why| format!("the metadata went backwards: {why}"));
        conditions::set(Kind::OldMetadata, "", symptom.clone());
        self.verdict = Some(Verdict { leader, index: offered.position.index, objection });
        match symptom {
            Some(symptom) => tracing::error!("{symptom}. This node keeps its data; see `sextant health`"),
            None => self.adopt(leader, offered),
        }
    }

    fn adopt(&mut self, leader: LeaderId, backup: MetadataBackup) {
        let bytes = match backup.encode() {
            Ok(bytes) => Bytes::from(bytes),
            Err(error) => return tracing::error!(%error, "cannot encode the backup of the metadata"),
        };
        let (now, groups) = (self.node.context.host.now(), backup.group_count());
        let pause = Duration::from_micros((5 * bytes.len() + 100 * groups) as u64);
        self.next_backup = now + pause.clamp(PAUSE.0, PAUSE.1);
        self.node.metadata.confirmed_at.set(now);
        self.node.metadata.newest.send_replace(Some(ConfirmedBackup {
            version: BackupVersion { leader: leader.process, change: backup.changed },
            bytes,
            has_volumes: groups > 0,
            has_encrypted_volumes: backup.has_encrypted_volumes(),
        }));
        self.held = Some(backup);
    }

    fn inventory(&self, registration: &Registration) -> NodeInventory {
        let Registration { az, addr, http, encrypts, .. } = *registration;
        NodeInventory {
            cluster: self.node.identity.cluster,
            node: self.node.identity.node,
            record: NodeRecord { uuid: registration.uuid.clone(), az, addr, http },
            encrypts,
            backup: self.held.clone(),
            segments: held_segments(&self.node.store()),
        }
    }
}

fn load(node: &Node) -> Option<MetadataBackup> {
    let stored = node.context.disk.load(FILE).transpose()?.map_err(|error| error.to_string());
    let backup = stored.and_then(|bytes| MetadataBackup::decode(&bytes).map_err(|error| error.to_string()));
    backup.inspect_err(|error| tracing::warn!(%error, "cannot read {FILE}; it will be replaced")).ok()
}

/// Writes each confirmed backup to the data folder.
async fn keep_saved(node: Rc<Node>) {
    let mut newest = node.metadata.newest.subscribe();
    newest.mark_changed();
    while newest.changed().await.is_ok() && !node.context.has_failed() {
        let Some(backup) = newest.borrow_and_update().clone() else { continue };
        match node.context.disk.replace(FILE, backup.bytes.to_vec()).await {
            Ok(()) => conditions::clear(Kind::MetadataBackup, "folder"),
            Err(error) => {
                let what = format!("the metadata cannot be backed up to the data folder: {error}");
                conditions::raise(Kind::MetadataBackup, "folder", what);
                node.context.host.sleep(SAVE_RETRY).await;
                newest.mark_changed();
            }
        }
    }
}
