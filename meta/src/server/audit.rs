//! The leader's side of the audit trail: starting the trail, storing records from other processes, and recording administrative
//! requests.

use std::time::{SystemTime, UNIX_EPOCH};

use sextant_redo::{Feature, VolumeId};

use super::history::DowngradeWindow;
use super::{Caller, Member};
use crate::api::{Reply, Request};
use crate::raft::Group;
use crate::region::{RegionChange, Upstream};
use crate::state::{AuditClass, AuditRecord, Command};
use crate::{MemberChange, MetaError, Result, process};

/// An administrative action for the audit trail: a short name and a full description.
pub(super) type AdminAction = (&'static str, String);

fn of_region(follows: &Upstream) -> String {
    format!("{} of cluster {}", follows.name, follows.cluster)
}

impl Member {
    /// Writes the first audit record once a rollback to an older build is no longer expected. Other records
    /// are accepted only after this first one.
    pub(super) async fn begin_audit(&self, group: &Group, settled: &mut DowngradeWindow) {
        if self.store.read(|state| !state.audit.is_empty())
            || !settled.may_use(Feature::Audit, group, self.now())
        {
            return;
        }
        let first = self.new_audit_record(("audit trail started", String::new()), "done".to_owned());
        if let Err(error) = group.propose(Command::Audit { records: vec![first] }).await {
            tracing::debug!(%error, "could not start the audit trail yet");
        }
    }

    /// Stores audit records sent by another process.
    pub(super) async fn store_audit_records(
        &self,
        group: &Group,
        records: Vec<AuditRecord>,
    ) -> Result<Reply> {
        group.read_barrier().await?;
        if self.store.read(|state| state.audit.is_empty()) {
            let who =
                "the metadata group starts its audit trail only an hour after its last member was upgraded";
            return Err(MetaError::NotKnownYet { level: Feature::Audit.level(), who: who.to_owned() });
        }
        let records = records.into_iter().map(AuditRecord::truncate_fields).collect();
        group.propose(Command::Audit { records }).await.map(|_| Reply::Done)
    }

    /// Describes a request for the audit trail, or returns `None` if it is not an audited action.
    pub(super) fn audited_action(&self, request: &Request) -> Option<AdminAction> {
        let name = |id: &VolumeId| {
            let name = self.volume_state(*id, |volume| volume.name.clone());
            name.unwrap_or_else(|_| format!("number {id}"))
        };
        Some(match request {
            Request::SwitchOver { volume, to, force, dry_run: false } => {
                let to = to.as_deref().unwrap_or("the best engine");
                let what = if *force { "promote" } else { "switchover" };
                (what, format!("volume {} to {to}", name(volume)))
            }
            Request::ManageVolume { name, change } => return super::managed::audited_change(name, change),
            Request::LimitVolume { name, changes } => {
                let changes: Vec<String> = changes.iter().map(ToString::to_string).collect();
                ("limit volume", format!("volume {name}: {}", changes.join(" and ")))
            }
            Request::DropVolume { volume } => ("drop volume", format!("volume {}", name(volume))),
            Request::EncryptVolume { volume } => ("encrypt volume", format!("volume {}", name(volume))),
            Request::CreateBranch { name: new, origin, .. } => {
                let from = match self.store.read(|state| state.cluster) == Some(origin.cluster) {
                    true => name(&origin.volume),
                    false => format!("number {} of cluster {}", origin.volume, origin.cluster),
                };
                ("create branch", format!("volume {new} from volume {from} at LSN {}", origin.lsn))
            }
            Request::CreateFollower { name: new, follows, .. } => {
                ("follow region", format!("volume {new} follows volume {}", of_region(follows)))
            }
            Request::Region { volume, change } => match change {
                RegionChange::Follow(follows) => (
                    "follow region",
                    format!("volume {} follows volume {}", name(volume), of_region(follows)),
                ),
                RegionChange::Promote => ("promote region", format!("volume {}", name(volume))),
                RegionChange::Bound { rpo_ms } => {
                    let bound = rpo_ms.map_or_else(|| "none".to_owned(), |ms| format!("{ms} ms"));
                    ("bound loss", format!("volume {}: {bound}", name(volume)))
                }
                // Engines send these changes as progress reports; they are not operator actions.
                RegionChange::Begins { .. } | RegionChange::Leave { .. } => return None,
            },
            Request::Followed { volume, is_followed: false } => {
                ("forget follower", format!("volume {}", name(volume)))
            }
            Request::ExchangeNames { a, b } => {
                ("exchange names", format!("volumes {} and {}", name(&a.0), name(&b.0)))
            }
            Request::DrainNode { node, drains } => {
                (if *drains { "drain node" } else { "resume node" }, format!("storage node {node}"))
            }
            Request::ChangeMembers { change: MemberChange::Add { id, addr, replaces }, dry_run: false } => {
                match replaces {
                    Some(old) => {
                        ("replace metadata member", format!("member {old} by member {id} at {addr}"))
                    }
                    None => ("add metadata member", format!("member {id} at {addr}")),
                }
            }
            Request::ChangeMembers { change: MemberChange::Remove { id }, dry_run: false } => {
                ("remove metadata member", format!("member {id}"))
            }
            Request::RequireZones { zones } => {
                ("require zones", format!("new protection groups span at least {zones} zones"))
            }
            Request::Maintain { node, for_s: Some(for_s) } => {
                ("begin maintenance", format!("storage node {node} for {} min", for_s.div_ceil(60)))
            }
            Request::Maintain { node, for_s: None } => ("end maintenance", format!("storage node {node}")),
            Request::AcceptRollback { node, dry_run: false } => {
                ("accept rollback", format!("storage node {node}"))
            }
            Request::RemoveNode { node } => ("remove node", format!("storage node {node}")),
            Request::BeginReplacement { volume, pg, old, .. } => {
                ("replace segment", format!("volume {}, group {pg}, storage node {old}", name(volume)))
            }
            Request::RevertReplacement { volume, pg, old, new, .. } => (
                "revert replacement",
                format!("volume {}, group {pg}, storage node {old} by {new}", name(volume)),
            ),
            _ => return None,
        })
    }

    /// Records the outcome of an administrative action. If the client must retry, the retry is recorded instead.
    pub(super) async fn record_admin_action(
        &self,
        verb: AdminAction,
        (who, caller): (Option<String>, Caller),
        answer: &Result<Reply>,
    ) {
        let outcome = match answer {
            Ok(_) => "done".to_owned(),
            Err(MetaError::NotLeader { .. } | MetaError::Unavailable { .. }) => return,
            Err(error) => error.to_string(),
        };
        let address = Some(caller.addr.ip().to_canonical());
        let record =
            AuditRecord { user: who, address, ..self.new_audit_record(verb, outcome) }.truncate_fields();
        record.write_to_log();
        let Ok(group) = self.group() else { return };
        if self.store.read(|state| state.audit.is_empty()) {
            return;
        }
        if let Err(error) = group.propose(Command::Audit { records: vec![record] }).await {
            tracing::warn!(%error, "could not add an operator action to the audit trail; it is recorded only in this log");
        }
    }

    fn new_audit_record(&self, (what, text): AdminAction, outcome: String) -> AuditRecord {
        let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        AuditRecord {
            number: 0,
            id: process::random_process_id(),
            at_ms: u64::try_from(at.as_millis()).unwrap_or(u64::MAX),
            class: AuditClass::Admin,
            by: format!("metadata member {}", self.config.id),
            user: None,
            role: None,
            database: None,
            address: None,
            what: what.to_owned(),
            text,
            outcome,
            times: 1,
        }
    }
}
