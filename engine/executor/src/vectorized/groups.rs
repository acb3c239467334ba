//! A table of groups with their accumulators. A full table writes all its groups to hash partitions and starts again empty. The
//! partial groups in a partition are later merged in another table, which partitions them again if it fills up too.

use std::sync::Arc;

use sextant_tables::spill::{Budget, Run, SpillFile};
use sextant_tables::yielding;
use sextant_values::{SqlError, SqlResult};

use super::ROWS;
use super::calls::Call;
use super::codec::Codec;
use super::key_table::{KeyTable, hashes};
use super::keys::Keys;
use super::totals::Accumulator;

/// The number of bits of a hash that select the partition at each level.
const PARTITION_BITS: u32 = 5;
const PARTITIONS: usize = 1 << PARTITION_BITS;
/// The number of levels for which the high half of a hash has bits.
const LEVELS: u32 = 32 / PARTITION_BITS;
/// Tables spill at this size whatever their budget, because they have 32-bit offsets and do not yield while they grow.
const BYTES_MAX: usize = 256 << 20;

pub(super) fn damaged() -> SqlError {
    SqlError::corrupt("a value in a table or temporary file could not be decoded during aggregation")
}

/// Records that `held` bytes are in use, and returns whether that fills the budget.
pub(super) fn is_full(budget: &mut Budget, held: usize) -> SqlResult<bool> {
    sextant_resources::check_memory(0)?;
    budget.release(usize::MAX);
    budget.charge(held);
    Ok(budget.is_full() || held >= BYTES_MAX)
}

/// The spilled partial groups whose hashes share a prefix.
pub(super) struct Partition {
    calls: Arc<[Call]>,
    runs: Vec<(SpillFile, Run)>,
    /// The number of times that these groups have been partitioned.
    level: u32,
}

/// The result of merging partial groups.
pub(super) enum Merged {
    Complete(Groups),
    Partitioned(Vec<Partition>),
}

/// A table of groups. Without calls, it is a set of keys.
pub(super) struct Groups {
    calls: Arc<[Call]>,
    table: KeyTable,
    pub(super) totals: Vec<Accumulator>,
    level: u32,
    file: Option<SpillFile>,
    /// The runs in `file`, each with the number of its partition.
    runs: Vec<(usize, Run)>,
}

impl Groups {
    pub(super) fn new(calls: &Arc<[Call]>) -> Groups {
        let totals = calls.iter().map(Accumulator::new).collect();
        Groups {
            calls: calls.clone(),
            table: KeyTable::default(),
            totals,
            level: 0,
            file: None,
            runs: Vec::new(),
        }
    }

    pub(super) fn keys(&self) -> &Keys {
        self.table.keys()
    }

    /// Returns the memory in use, in bytes.
    pub(super) fn held(&self) -> usize {
        self.table.held() + self.totals.iter().map(Accumulator::held).sum::<usize>()
    }

    pub(super) fn has_spilled(&self) -> bool {
        self.file.is_some()
    }

    /// Whether partitioning could split the groups.
    pub(super) fn can_spill(&self) -> bool {
        self.keys().len() > 1 && self.level < LEVELS
    }

    /// Returns the group of each key, and creates the groups that are missing.
    pub(super) fn find(&mut self, keys: &Keys) -> Vec<u32> {
        let groups = self.table.insert_all(keys);
        self.totals.iter_mut().for_each(|total| total.grow(self.table.keys().len()));
        groups
    }

    /// Encodes some groups as a block: their number, their keys, and the states of one call after another.
    fn write_block(&self, groups: &[u32], out: &mut Vec<u8>) {
        (groups.len() as u32).write(out);
        for group in groups {
            let key = self.keys().get(*group as usize).as_flattened();
            (key.len() as u32).write(out);
            out.extend_from_slice(key);
        }
        self.totals.iter().for_each(|total| total.write(groups, out));
    }

    fn merge_block(&mut self, mut block: &[u8]) -> Option<()> {
        let mut keys = Keys::default();
        for _ in 0..u32::read(&mut block)? {
            let len = u32::read(&mut block)? as usize;
            keys.push(block.split_off(..len)?.as_chunks().0);
        }
        let groups = self.find(&keys);
        self.totals
            .iter_mut()
            .zip(&*self.calls)
            .try_for_each(|(total, call)| total.merge(call, &mut block, &groups))
    }

    /// Moves all groups from memory to their partitions.
    pub(super) async fn spill(&mut self, budget: &Budget) -> SqlResult<()> {
        let file = match &self.file {
            Some(file) => file.clone(),
            // Only one run is written at a time, so its blocks can be large.
            None => self.file.insert(budget.create_file_with_block_size(4 * budget.block_size())?).clone(),
        };
        let (mut members, shift) = (vec![Vec::new(); PARTITIONS], 64 - PARTITION_BITS * (self.level + 1));
        for (group, hash) in hashes(self.keys()).into_iter().enumerate() {
            members[(hash >> shift) as usize % PARTITIONS].push(group as u32);
        }
        for (partition, members) in members.iter().enumerate() {
            let mut writer = file.writer();
            for groups in members.chunks(ROWS) {
                if writer.push(|out| self.write_block(groups, out)) {
                    writer.flush().await?;
                }
            }
            if !members.is_empty() {
                self.runs.push((partition, writer.finish().await?));
            }
        }
        self.table.clear();
        self.totals.iter_mut().for_each(Accumulator::clear);
        Ok(())
    }

    /// Frees the memory that a spill leaves for the next groups.
    pub(super) fn free_empty_table(&mut self) {
        debug_assert_eq!(self.keys().len(), 0);
        self.table = KeyTable::default();
    }

    /// Merges tables of the same calls and level: in memory if none has spilled, and otherwise by uniting their partitions.
    pub(super) async fn merge_all(mut tables: Vec<Groups>, budget: &Budget) -> SqlResult<Merged> {
        if tables.iter().any(Groups::has_spilled) {
            let empty = |_| Partition {
                calls: tables[0].calls.clone(),
                runs: Vec::new(),
                level: tables[0].level + 1,
            };
            let mut partitions: Vec<Partition> = (0..PARTITIONS).map(empty).collect();
            for mut table in tables {
                table.spill(budget).await?;
                for (n, run) in table.runs {
                    partitions[n].runs.extend(table.file.clone().map(|file| (file, run)));
                }
            }
            partitions.retain(|partition| !partition.runs.is_empty());
            return Ok(Merged::Partitioned(partitions));
        }
        let (mut first, mut block) = (tables.remove(0), Vec::new());
        for other in tables {
            let all: Vec<u32> = (0..other.keys().len() as u32).collect();
            for groups in all.chunks(ROWS) {
                block.clear();
                other.write_block(groups, &mut block);
                first.merge_block(&block).ok_or_else(damaged)?;
                yielding::yield_if_due().await;
            }
        }
        Ok(Merged::Complete(first))
    }
}

impl Partition {
    /// Reads and merges the partial groups.
    pub(super) async fn merge(self, mut budget: Budget) -> SqlResult<Merged> {
        let mut groups = Groups { level: self.level, ..Groups::new(&self.calls) };
        for (file, run) in self.runs {
            let mut reader = file.reader(run);
            while let Some(block) = reader.next().await? {
                if is_full(&mut budget, groups.held())? && groups.can_spill() {
                    groups.spill(&budget).await?;
                }
                groups.merge_block(block).ok_or_else(damaged)?;
            }
        }
        Groups::merge_all(vec![groups], &budget).await
    }
}
