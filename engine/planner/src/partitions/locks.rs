//! Tells which partitions a statement must lock: those that its finished plans can read.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::marker::PhantomData;
use std::sync::Arc;

use sextant_catalog::CatalogSnapshot;
use sextant_expr::rel::Rel;
use sextant_tables::txn::TableLock;
use sextant_values::Datum;

use super::PartitionPruning;
use super::reachable::{PartitionScan, ReachableScans};
use super::template::table_node;

/// The strongest lock of each partitioned table that a statement scans.
type Modes = BTreeMap<u32, TableLock>;

thread_local! {
    static RECORDED: RefCell<Option<Modes>> = const { RefCell::new(None) };
}

/// Records the partitioned tables whose scans the current thread binds. Like a `LookupRecorder`, it cannot be held across an `await`.
pub struct PartitionRecorder {
    outer: Option<Modes>,
    thread: PhantomData<*const ()>,
}

impl PartitionRecorder {
    #[must_use]
    pub fn start() -> PartitionRecorder {
        PartitionRecorder { outer: RECORDED.replace(Some(Modes::new())), thread: PhantomData }
    }

    /// Notes a bound scan of a partitioned table. Returns false if nothing records it, so that all partitions must be locked.
    pub fn note_table(oid: u32, lock: TableLock) -> bool {
        RECORDED.with_borrow_mut(|modes| {
            let Some(modes) = modes else { return false };
            let mode = modes.entry(oid).or_insert(lock);
            *mode = lock.max(*mode);
            true
        })
    }

    pub(super) fn has_partitioned_table() -> bool {
        RECORDED.with_borrow(|modes| modes.as_ref().is_some_and(|modes| !modes.is_empty()))
    }

    /// Returns the locks that the statement needs besides those in `named`, or `None` if it scans no partitioned table.
    #[must_use]
    pub fn finish<'p>(
        self,
        view: &CatalogSnapshot,
        named: &[(u32, TableLock)],
        scans: impl FnOnce() -> ReachableScans<'p>,
    ) -> Option<PartitionLocks> {
        let modes = RECORDED.take().filter(|modes| !modes.is_empty())?;
        let (mut known, mut steps) = (BTreeSet::from_iter(named.iter().copied()), Vec::new());
        for scan in scans().finish() {
            let (table, only_reads) = match &scan {
                PartitionScan::Leaf(scan) => (scan.table.oid, scan.locking.is_none() && !scan.outputs_row_id),
                PartitionScan::Pruned(pruning) => (
                    pruning.of.parent_table.oid,
                    matches!(
                        table_node(&pruning.scan.inputs[0]),
                        Rel::Table { locking: None, with_id: false, .. }
                    ),
                ),
            };
            let path = view.partition_ancestors(table);
            let strongest = path.iter().filter_map(|oid| modes.get(oid).copied()).max();
            let mode = strongest.filter(|_| !only_reads).unwrap_or(TableLock::AccessShare);
            if !known.contains(&(table, mode)) {
                let below_root = path.iter().rposition(|oid| modes.contains_key(oid)).unwrap_or(0);
                let new = path[..below_root].iter().rev().filter(|oid| known.insert((**oid, mode)));
                steps.extend(new.map(|oid| (Locked::Table(*oid), mode)));
            }
            if let PartitionScan::Pruned(pruning) = scan {
                steps.push((Locked::Selected(pruning), mode));
            }
        }
        Some(PartitionLocks(steps))
    }
}

impl Drop for PartitionRecorder {
    fn drop(&mut self) {
        RECORDED.set(self.outer.take());
    }
}

#[derive(Debug)]
enum Locked {
    Table(u32),
    /// The partitions that the parameters select.
    Selected(Arc<PartitionPruning>),
}

/// The locks of a statement on partitions.
#[derive(Debug)]
pub struct PartitionLocks(Vec<(Locked, TableLock)>);

impl PartitionLocks {
    /// Returns the partitions that an execution with these parameters may read, each after its parent.
    pub fn for_parameters(&self, params: &[Datum]) -> Vec<(u32, TableLock)> {
        let mut locks = Vec::new();
        for (locked, mode) in &self.0 {
            match locked {
                Locked::Table(oid) => locks.push((*oid, *mode)),
                Locked::Selected(pruning) => {
                    pruning.for_each_locked(params, &mut |oid| locks.push((oid, *mode)))
                }
            }
        }
        locks
    }
}
