//! Detects purge that makes no progress. It watches from outside, so the cause does not matter: a table's oldest task is due and
//! stays unfinished, or the pass over the undo log does not complete.

use std::collections::HashMap;
use std::sync::Weak;
use std::time::{Duration, Instant};

use sextant_redo::{Lsn, PageId};
use sextant_volume_interface::tick;

use super::{Readers, TransactionSystem, TreeOwner};

const INTERVAL: Duration = Duration::from_secs(1);

/// Work of purge that is due and has not been done.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct PurgeStall {
    /// The OIDs of the database and the table, where 0 is unknown. `None` stands for the pass over the undo log.
    pub table: Option<(u32, u32)>,
    pub age: Duration,
}

/// A due task, identified by its horizon and a number.
type Task = (Lsn, u64);

#[derive(Debug, Default)]
pub(super) struct Stalls {
    /// A due task of each table, and since when it has been watched.
    due: HashMap<PageId, (Task, Instant)>,
    /// When the first pass over the undo log since the last complete one began.
    pass_began: Option<Instant>,
}

impl Stalls {
    pub(super) fn begin_pass(&mut self) {
        self.pass_began.get_or_insert_with(Instant::now);
    }

    pub(super) fn complete_pass(&mut self) {
        self.pass_began = None;
    }

    fn is_known(&self, root: PageId, task: Task) -> bool {
        self.due.get(&root).is_some_and(|(known, _)| *known == task)
    }

    fn observe(&mut self, now: Instant, due: Vec<(PageId, Task)>) {
        let since = |root, task| if self.is_known(root, task) { self.due[&root].1 } else { now };
        self.due = due.into_iter().map(|(root, task)| (root, (task, since(root, task)))).collect();
    }

    /// Returns the longest stall, with the root of its table.
    fn longest(&self) -> Option<(Instant, Option<PageId>)> {
        let tables = self.due.iter().map(|(root, (_, since))| (*since, Some(*root)));
        tables.chain(self.pass_began.map(|since| (since, None))).min()
    }
}

/// Runs until the transaction system is dropped.
pub(super) async fn run(system: Weak<TransactionSystem>) {
    loop {
        tick::next(INTERVAL).await;
        let Some(system) = system.upgrade() else { return };
        system.observe_stalls().await;
    }
}

impl TransactionSystem {
    async fn observe_stalls(&self) {
        if self.replica_registry().awaits_replicas() {
            return;
        }
        let (mut horizons, mut due) = (HashMap::new(), Vec::new());
        for queue in self.backlog.queues() {
            let watched = self.stalls.lock().due.get(&queue.root).map(|(task, _)| *task);
            let Some(task) = queue.next_to_watch(watched) else { continue };
            let readers = self.tree_owner(queue.root).map_or(Readers::Volume, TreeOwner::readers);
            if task.0 > *horizons.entry(readers).or_insert_with(|| self.horizon_for(readers)) {
                continue;
            }
            // A dropped table is not purged. Its tasks stay until its tree is freed.
            if !(watched == Some(task) && self.is_on_drop_list(queue.root).await.unwrap_or(false)) {
                due.push((queue.root, task));
            }
        }
        self.stalls.lock().observe(Instant::now(), due);
    }

    /// Returns the work of purge that has been due for longest. Its age is below a few seconds while purge keeps up.
    #[must_use]
    pub fn purge_stall(&self) -> Option<PurgeStall> {
        let (since, root) = self.stalls.lock().longest()?;
        let oids = |root| {
            let owner = self.tree_owner(root).unwrap_or_default();
            (self.databases.lock().get(&owner.database).copied().unwrap_or_default(), owner.oid)
        };
        Some(PurgeStall { table: root.map(oids), age: since.elapsed() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stall_lasts_while_the_same_task_stays_the_oldest() {
        let (start, mut stalls) = (Instant::now(), Stalls::default());
        let (at, busy, stuck) = (|s| start + Duration::from_secs(s), PageId(1), PageId(2));
        for s in 0..5 {
            stalls.observe(at(s), vec![(busy, (Lsn(s), s)), (stuck, (Lsn(3), 1))]);
        }
        assert_eq!(stalls.longest(), Some((at(0), Some(stuck))));
        stalls.observe(at(5), vec![(busy, (Lsn(5), 5))]);
        assert_eq!(stalls.longest(), Some((at(5), Some(busy))));
        stalls.observe(at(6), Vec::new());
        assert_eq!(stalls.longest(), None);
    }

    #[test]
    fn failed_passes_count_from_the_first() {
        let mut stalls = Stalls::default();
        stalls.begin_pass();
        let first = stalls.longest();
        stalls.begin_pass();
        assert!(first.is_some() && stalls.longest() == first);
        stalls.complete_pass();
        assert_eq!(stalls.longest(), None);
    }
}
