//! Merges the partial groups of all workers. Spilled partitions are merged in parallel, one for each worker at a time, when the
//! consumer asks for more groups.

use std::sync::Arc;

use sextant_expr::aggregates::PartialAggregate;
use sextant_resources::sync::Mutex;
use sextant_tables::spill::Budget;
use sextant_values::{Datum, SqlResult};

use super::aggregate::{PartialAggregation, VectorAggregation};
use super::groups::{Groups, Merged, Partition, damaged};
use super::keys::decode;
use super::parallel::{Parallelism, Workers};

/// A cursor over the groups of a vectorized aggregation.
pub(crate) struct MergedGroups {
    program: VectorAggregation,
    current: Groups,
    /// The number of groups of `current` that have been returned.
    taken: usize,
    complete: Vec<Groups>,
    partitions: Vec<Partition>,
    parallelism: Parallelism,
    /// The budget of one worker.
    budget: Budget,
}

impl MergedGroups {
    pub(super) async fn new(
        program: VectorAggregation,
        mut partials: Vec<PartialAggregation>,
        workers: &Workers,
        budget: Budget,
    ) -> SqlResult<MergedGroups> {
        while let Some(&(call, _)) = partials[0].sets.last() {
            let sets = partials.iter_mut().filter_map(|partial| Some(partial.sets.pop()?.1)).collect();
            match merge_tables(sets, workers, &budget).await? {
                Merged::Complete(set) => partials[0].count_distinct(call, set.keys()).await?,
                Merged::Partitioned(partitions) => {
                    let queue = Arc::new(Mutex::new(partitions));
                    let jobs = partials
                        .into_iter()
                        .map(|partial| count_partitions(partial, call, queue.clone()))
                        .collect();
                    partials = workers.run(jobs).await?;
                }
            }
        }
        let tables = partials.into_iter().map(|partial| partial.groups).collect();
        let (current, partitions) = match merge_tables(tables, workers, &budget).await? {
            Merged::Complete(groups) => (groups, Vec::new()),
            Merged::Partitioned(partitions) => (Groups::new(&program.calls), partitions),
        };
        let parallelism = Parallelism::UpTo(workers.count() - 1);
        Ok(MergedGroups { program, current, taken: 0, complete: Vec::new(), partitions, parallelism, budget })
    }

    /// Ensures that [`MergedGroups::next_group`] has a group. Returns false after the last one.
    pub(crate) async fn fill(&mut self) -> SqlResult<bool> {
        while self.taken == self.current.keys().len() {
            (self.current, self.taken) = (Groups::new(&self.program.calls), 0);
            if let Some(groups) = self.complete.pop() {
                self.current = groups;
                continue;
            }
            if self.partitions.is_empty() {
                return Ok(false);
            }
            // The workers are reserved anew each time, so that an idle cursor holds none.
            let workers = self.parallelism.reserve();
            let next = self.partitions.split_off(self.partitions.len().saturating_sub(workers.count()));
            let jobs = next
                .into_iter()
                .map(|partition| partition.merge(self.budget.empty_with_same_limit()))
                .collect();
            for merged in workers.run(jobs).await? {
                match merged {
                    Merged::Complete(groups) => self.complete.push(groups),
                    Merged::Partitioned(partitions) => self.partitions.extend(partitions),
                }
            }
        }
        Ok(true)
    }

    /// Returns the number of the next group in memory. It is valid until the next [`MergedGroups::fill`].
    pub(crate) fn next_group(&mut self) -> Option<usize> {
        let group = (self.taken < self.current.keys().len()).then_some(self.taken)?;
        self.taken += 1;
        Some(group)
    }

    /// Returns a group's value of key `n`.
    pub(crate) fn key(&self, group: usize, n: usize) -> SqlResult<Datum> {
        decode(self.current.keys().get(group), &self.program.keys, n).ok_or_else(damaged)
    }

    /// Returns a group's partial result of call `n`, or `None` if that has aggregated no rows.
    #[inline]
    pub(crate) fn partial(&self, group: usize, n: usize) -> SqlResult<Option<PartialAggregate>> {
        self.current.totals[n].partial(&self.program.calls[n], group).map_err(|_| damaged())
    }
}

/// Merges one table of each worker. If any has spilled, the workers first spill the remaining groups.
async fn merge_tables(mut tables: Vec<Groups>, workers: &Workers, budget: &Budget) -> SqlResult<Merged> {
    if tables.iter().any(Groups::has_spilled) {
        let spill = |mut table: Groups| {
            let budget = budget.empty_with_same_limit();
            async move { table.spill(&budget).await.map(|()| table) }
        };
        let jobs = tables.into_iter().map(spill).collect();
        tables = workers.run(jobs).await?;
    }
    Groups::merge_all(tables, budget).await
}

/// Merges partitions of a DISTINCT count's set until none is left, and counts their pairs.
async fn count_partitions(
    mut partial: PartialAggregation,
    call: usize,
    queue: Arc<Mutex<Vec<Partition>>>,
) -> SqlResult<PartialAggregation> {
    loop {
        let Some(partition) = queue.lock().pop() else { return Ok(partial) };
        match partition.merge(partial.budget.empty_with_same_limit()).await? {
            Merged::Complete(set) => partial.count_distinct(call, set.keys()).await?,
            Merged::Partitioned(partitions) => queue.lock().extend(partitions),
        }
    }
}
