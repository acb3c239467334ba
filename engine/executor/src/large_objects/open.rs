//! A transaction's open large objects, indexed by the descriptors that `lo_open` returns.

use sextant_redo::Lsn;
use sextant_tables::txn::{Snapshot, Transaction, TransactionAttachment};
use sextant_values::{SqlError, SqlResult, sqlstate};

/// An open large object and its current offset.
pub(super) struct Open {
    pub(super) object: u32,
    pub(super) at: i64,
    /// For a read-only descriptor, the snapshot taken when it was opened. `None` for a writable descriptor.
    pub(super) snapshot: Option<Snapshot>,
    /// The number of descriptors that the transaction opened before this one. A rollback to a savepoint uses it to close later
    /// descriptors.
    serial: usize,
}

/// The large object descriptors of a transaction.
#[derive(Default)]
struct Descriptors {
    open: Vec<Option<Open>>,
    opened: usize,
}

impl TransactionAttachment for Descriptors {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.opened
    }

    fn rollback_to(&mut self, mark: usize) {
        let is_gone = |open: &Open| open.serial >= mark;
        self.open.iter_mut().filter(|open| open.as_ref().is_some_and(is_gone)).for_each(|open| *open = None);
    }
}

pub(super) fn open(txn: &mut Transaction, object: u32, snapshot: Option<Snapshot>) -> i32 {
    if txn.attached::<Descriptors>().is_none() {
        txn.attach(Box::new(Descriptors::default()));
    }
    let Some(all) = txn.attached_mut::<Descriptors>() else { return -1 };
    let open = Open { object, at: 0, snapshot, serial: all.opened };
    all.opened += 1;
    let free = all.open.iter().position(Option::is_none).unwrap_or(all.open.len());
    match all.open.get_mut(free) {
        Some(place) => *place = Some(open),
        None => all.open.push(Some(open)),
    }
    free as i32
}

/// Returns the open large object for a descriptor. Fails with 42704 if the descriptor is invalid.
pub(super) fn get(txn: &mut Transaction, descriptor: i32) -> SqlResult<&mut Open> {
    place(txn, descriptor)?.as_mut().ok_or_else(|| invalid(descriptor))
}

pub(super) fn close(txn: &mut Transaction, descriptor: i32) -> SqlResult<()> {
    place(txn, descriptor)?.take().map(|_| ()).ok_or_else(|| invalid(descriptor))
}

/// Closes every descriptor of a large object.
pub(super) fn close_all(txn: &mut Transaction, object: u32) {
    let all = txn.attached_mut::<Descriptors>().into_iter().flat_map(|all| &mut all.open);
    all.filter(|open| open.as_ref().is_some_and(|open| open.object == object)).for_each(|open| *open = None);
}

fn place(txn: &mut Transaction, descriptor: i32) -> SqlResult<&mut Option<Open>> {
    let all = txn.attached_mut::<Descriptors>().map(|all| &mut all.open);
    let found = all.and_then(|all| all.get_mut(usize::try_from(descriptor).ok()?));
    found.ok_or_else(|| invalid(descriptor))
}

fn invalid(descriptor: i32) -> SqlError {
    let message = format!("invalid large-object descriptor: {descriptor}");
    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
}
