//! Exported snapshots, which let several sessions see the same rows, as `pg_dump --jobs` requires.

use std::sync::{Arc, Weak};

use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;

use super::snapshot::Pin;
use super::{Isolation, Transaction};

/// An exported snapshot. It exists as long as the exporting transaction.
#[derive(Debug)]
struct Exported {
    name: String,
    pin: Weak<Pin>,
    /// The exporting transaction's `visible_lsn`. The snapshot sees commits up to this LSN or that of `pin`,
    /// whichever is higher.
    behind: Lsn,
}

/// The exported snapshots of one database.
#[derive(Debug, Default)]
pub(super) struct Exports(Mutex<Vec<Exported>>);

impl Transaction {
    /// Exports the transaction's current snapshot until the transaction ends, and returns its identifier.
    pub fn export_snapshot(&mut self) -> String {
        let pin = Arc::clone(self.pinned());
        let mut exports = self.system.exports.0.lock();
        exports.retain(|other| other.pin.strong_count() > 0);
        // The identifier uses the same characters as PostgreSQL's.
        let name = format!("{:016X}-{:X}", self.visible_lsn.max(pin.lsn).0, self.owner.0);
        pin.share(&name);
        exports.push(Exported { name: name.clone(), pin: Arc::downgrade(&pin), behind: self.visible_lsn });
        drop(exports);
        self.exported.push(pin);
        name
    }

    /// Imports a snapshot that another transaction exported. Must be called before the first statement, at REPEATABLE READ.
    /// Returns false if the snapshot no longer exists.
    pub fn import_snapshot(&mut self, name: &str) -> bool {
        debug_assert_eq!(self.isolation(), Isolation::RepeatableRead);
        let found = {
            let exports = self.system.exports.0.lock();
            let exported = exports.iter().rev().find(|exported| exported.name == name);
            exported.and_then(|exported| Some((exported.pin.upgrade()?, exported.behind)))
        };
        let Some((pin, behind)) = found else { return false };
        let own = pin.copy_for(self.system.number, self.snapshot_holder());
        (self.pin, self.visible_lsn) = (Some(own), behind);
        self.record_read_dependency(behind);
        true
    }
}
