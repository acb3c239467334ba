//! Completes the registry of what holds purge back with sessions, slots and the command that ends each holder. The view
//! `sextant_purge_holders`, `/health` and the metrics all read this list.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Instant;

use sextant_logical::SlotInfo;
use sextant_node::printable::printable;
use sextant_parser::quote_literal;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_sql::Database;
use sextant_tables::txn::{HolderKind, PurgeHolder};
use sextant_values::lsn::format_lsn;

use super::load_sampler::SampledSession;
use super::registry::Registry;

/// How long the command that drops a slot waits for its consumer's session to end.
const TERMINATION_WAIT_MS: u64 = 10_000;

pub(super) struct Holders {
    database: Weak<Database>,
    /// The position of each slot, and since when this engine has seen it there.
    slot_positions: Mutex<HashMap<String, (Lsn, Instant)>>,
}

impl Holders {
    pub(super) fn new(database: &Arc<Database>) -> Holders {
        Holders { database: Arc::downgrade(database), slot_positions: Mutex::default() }
    }

    /// Lists the holders, oldest first.
    pub(super) fn list(&self, registry: &Registry) -> Vec<PurgeHolder> {
        let Some(database) = self.database.upgrade() else { return Vec::new() };
        let mut all = database.txns.purge_holders();
        let sessions = registry.sessions_of(&all.iter().filter_map(|one| one.session).collect());
        for one in &mut all {
            match one.session.map(|owner| sessions.get(&owner)) {
                Some(Some(session)) => attribute(one, session),
                Some(None) => (one.kind, one.name) = (HolderKind::Maintenance, None),
                None => one.command = command_without_session(one),
            }
        }
        for session in registry.sessions_in_the_past() {
            let Some((time, since)) = session.activity.as_of() else { continue };
            let mut one = PurgeHolder::new(HolderKind::AsOf, Some(time), since.elapsed());
            one.database = session.activity.database_oid();
            attribute(&mut one, &session);
            all.push(one);
        }
        all.extend(self.slots(database.changes.log.slots()));
        all.sort_by_key(|one| std::cmp::Reverse(one.age));
        all
    }

    /// Describes the slots. A slot's age is the time since its position last advanced.
    fn slots(&self, slots: Vec<SlotInfo>) -> Vec<PurgeHolder> {
        let (mut positions, now) = (self.slot_positions.lock(), Instant::now());
        positions
            .retain(|name, (at, _)| slots.iter().any(|slot| slot.name == *name && slot.confirmed == *at));
        let describe = |slot: SlotInfo| {
            let (_, since) = *positions.entry(slot.name.clone()).or_insert((slot.confirmed, now));
            let mut one = PurgeHolder::new(HolderKind::Slot, Some(slot.name.as_str().into()), now - since);
            (one.database, one.pid) = (Some(slot.database), slot.active_pid);
            one.slot_bytes = Some((slot.retained_bytes, slot.limit_bytes));
            one.state = Some(match (slot.is_lost, slot.active_pid) {
                (true, _) => "lost",
                (false, Some(_)) => "active",
                (false, None) => "inactive",
            });
            let drop = format!("SELECT pg_drop_replication_slot({})", literal(&slot.name));
            one.command = Some(match slot.active_pid {
                Some(pid) if slot.is_temporary => terminate(pid),
                Some(pid) => format!("SELECT pg_terminate_backend({pid}, {TERMINATION_WAIT_MS}); {drop}"),
                None => drop,
            });
            one
        };
        slots.into_iter().map(describe).collect()
    }
}

fn attribute(one: &mut PurgeHolder, session: &SampledSession) {
    (one.pid, one.role) = (Some(session.pid), Some(session.role));
    (one.state, one.command) = (Some(session.activity.state().name()), Some(terminate(session.pid)));
}

fn terminate(pid: i32) -> String {
    format!("SELECT pg_terminate_backend({pid})")
}

fn command_without_session(one: &PurgeHolder) -> Option<String> {
    match one.kind {
        HolderKind::PreparedTransaction => {
            Some(format!("ROLLBACK PREPARED {}", literal(one.name.as_deref()?)))
        }
        // This one must run on the replica.
        HolderKind::Replica | HolderKind::Region => Some(format!(
            "SELECT pg_terminate_backend(pid) FROM sextant_purge_holders \
             WHERE snapshot_lsn <= '{}' AND pid <> pg_backend_pid()",
            format_lsn(one.snapshot?.0)
        )),
        _ => None,
    }
}

/// Returns a literal that means the same with any `standard_conforming_strings`, and that a terminal can show unchanged.
fn literal(text: &str) -> String {
    if printable(text) == text && !text.contains('\\') {
        return quote_literal(text);
    }
    let escape = |c: char| match c {
        ' '..='~' if !matches!(c, '\\' | '\'') => c.to_string(),
        c => format!("\\U{:08X}", u32::from(c)),
    };
    format!("E'{}'", text.chars().map(escape).collect::<String>())
}
