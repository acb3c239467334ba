//! Rows on the local disk: how operators that have to remember rows go on when these do not fit `work_mem`.
//!
//! A sort writes sorted runs. Whatever hashes writes rows that it has no room for into **partitions** by the hash of their key:
//! equal keys share one, and each is worked on later as if it were all there is, with another hash if need be.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use sextant_catalog::RowBatch;
use sextant_query::SessionContext;
use sextant_query::expr::row_codec::{put_row, take_into, take_row};
use sextant_query::session::debug_switches::Switch;
use sextant_tables::spill::{Budget, Payload, Run, RunReader, RunWriter, Spill, SpillFile};
use sextant_values::{Datum, SqlResult};

use super::Cx;
use super::node::{BATCH, Node};

/// Partitions at a time: their blocks take half of what an operator may hold.
pub(super) const PARTITIONS: usize = 8;
/// So often rows are partitioned anew; a key of which there is more than fits is not made less by that.
pub(super) const LEVELS: u32 = 8;
/// PostgreSQL's defaults, for sessions that say nothing.
const WORK_MEM: usize = 4 << 20;
const HASH_MEM_MULTIPLIER: f64 = 2.0;
/// The limit when spilling is off: more than any machine has, and small enough to calculate with.
const UNLIMITED: usize = usize::MAX >> 16;

fn work_mem(ctx: &SessionContext) -> usize {
    ctx.session().memory("work_mem").map_or(WORK_MEM, |kb| kb << 10)
}

/// What an operator of this statement may hold.
pub(super) fn budget(cx: &Cx<'_>) -> Budget {
    budget_of(cx.spill, cx.ctx)
}

/// What something may hold in this session.
pub(super) fn budget_of(spill: &Arc<Spill>, ctx: &SessionContext) -> Budget {
    switched(spill, ctx, work_mem(ctx), 0)
}

/// What one may hold that hashes: `hash_mem_multiplier` times as much.
pub(crate) fn hash_budget(cx: &Cx<'_>) -> Budget {
    hash_budget_at(cx, 0)
}

/// The budget of a pass over rows that have been partitioned `level` times.
pub(super) fn hash_budget_at(cx: &Cx<'_>, level: u32) -> Budget {
    let multiplier = cx.ctx.session().number("hash_mem_multiplier").unwrap_or(HASH_MEM_MULTIPLIER);
    switched(cx.spill, cx.ctx, (work_mem(cx.ctx) as f64 * multiplier) as usize, level)
}

/// A budget that follows `sextant.debug_spill`. Forced spilling leaves the middle levels alone, or each key would get a file of its own.
fn switched(spill: &Arc<Spill>, ctx: &SessionContext, limit: usize, level: u32) -> Budget {
    match ctx.paths().spill {
        Switch::Force if level == 0 || level == LEVELS => Budget::new(spill, limit).eager(),
        Switch::Auto | Switch::Force => Budget::new(spill, limit),
        Switch::Off => Budget::new(spill, UNLIMITED),
    }
}

/// A row on its way through a sort.
pub(super) struct Row(pub(super) Vec<Datum>);

/// Bytes that a row takes in memory, about.
pub(super) fn held(row: &[Datum]) -> usize {
    size_of::<Vec<Datum>>() + size_of_val(row) + row.iter().map(|datum| datum.string_bytes()).sum::<usize>()
}

impl Payload for Row {
    fn held(&self) -> usize {
        held(&self.0)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        put_row(&self.0, out);
    }

    fn decode(bytes: &[u8]) -> SqlResult<Row> {
        take_row(bytes).map(Row)
    }
}

/// A key's hash at a level, of which the lowest bits say the partition.
pub(super) fn hash_of(level: u32, key: &[u8]) -> u64 {
    FixedState::with_seed(level.into()).hash_one(key)
}

/// The partition of such a hash.
pub(super) fn partition(hash: u64) -> usize {
    (hash % PARTITIONS as u64) as usize
}

/// A key's partition among those of a level.
pub(super) fn partition_of(level: u32, key: &[u8]) -> usize {
    partition(hash_of(level, key))
}

/// Rows by the hash of their keys.
pub(super) struct Partitions {
    file: SpillFile,
    level: u32,
    writers: Vec<RunWriter>,
}

impl Partitions {
    /// Empty ones; `level` says which hash, and how often the rows have been partitioned before.
    pub(super) fn new(budget: &Budget, level: u32) -> SqlResult<Partitions> {
        let file = budget.file()?;
        let writers = (0..PARTITIONS).map(|_| file.writer()).collect();
        Ok(Partitions { file, level, writers })
    }

    /// Puts a row to those with its key's hash. Answers which partition has to be flushed, if one has.
    pub(super) fn push(&mut self, key: &[u8], row: &[Datum]) -> Option<usize> {
        let n = partition_of(self.level, key);
        self.put(n, row).then_some(n)
    }

    /// Puts a row to those of a partition. True when that has to be flushed.
    pub(super) fn put(&mut self, n: usize, row: &[Datum]) -> bool {
        self.writers[n].push(|out| put_row(row, out))
    }

    /// Writes a partition's block.
    pub(super) async fn flush(&mut self, n: usize) -> SqlResult<()> {
        self.writers[n].flush().await
    }

    /// All rows are there.
    pub(super) async fn finish(self) -> SqlResult<Vec<Stored>> {
        let mut stored = Vec::with_capacity(PARTITIONS);
        for writer in self.writers {
            let run = writer.finish().await?;
            stored.push(Stored { file: self.file.clone(), run, level: self.level + 1 });
        }
        Ok(stored)
    }
}

/// Rows being written as they come.
pub(super) struct Spool {
    file: SpillFile,
    writer: RunWriter,
}

impl Spool {
    pub(super) fn new(budget: &Budget) -> SqlResult<Spool> {
        let file = budget.file()?;
        Ok(Spool { writer: file.writer(), file })
    }

    pub(super) async fn push(&mut self, row: &[Datum]) -> SqlResult<()> {
        if self.writer.push(|out| put_row(row, out)) {
            self.writer.flush().await?;
        }
        Ok(())
    }

    /// All rows are there.
    pub(super) async fn finish(self) -> SqlResult<Stored> {
        Ok(Stored { run: self.writer.finish().await?, file: self.file, level: LEVELS })
    }
}

/// Rows that were written.
#[derive(Clone)]
pub(super) struct Stored {
    file: SpillFile,
    run: Run,
    /// How often they have been partitioned.
    pub(super) level: u32,
}

impl Stored {
    pub(super) fn rows(&self) -> u64 {
        self.run.records()
    }

    pub(super) fn read(&self, width: usize, batch: usize) -> StoredRows {
        StoredRows { reader: self.file.reader(self.run.clone()), width, batch }
    }
}

/// Writes some rows to a file.
pub(super) async fn store(file: &SpillFile, rows: &RowBatch) -> SqlResult<Stored> {
    let mut writer = file.writer();
    for row in rows.rows() {
        if writer.push(|out| put_row(row, out)) {
            writer.flush().await?;
        }
    }
    Ok(Stored { run: writer.finish().await?, file: file.clone(), level: LEVELS })
}

/// Rows being read again.
pub struct StoredRows {
    reader: RunReader,
    width: usize,
    batch: usize,
}

impl StoredRows {
    /// The next one alone, however wide it is.
    pub(super) async fn next_row(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        self.reader.next().await?.map(take_row).transpose()
    }

    /// The next rows, never an empty batch; `None` at the end.
    pub(super) async fn next(&mut self) -> SqlResult<Option<RowBatch>> {
        let (mut out, mut bytes) = (RowBatch::new(self.width), 0);
        while out.len() < BATCH && bytes < self.batch {
            let Some(record) = self.reader.next().await? else { break };
            bytes += record.len();
            out.push_with(|row| take_into(record, row).map(|()| true))?;
        }
        Ok((!out.is_empty()).then_some(out))
    }
}

/// Where the rows of a pass come from.
pub(super) enum Source {
    Node(Box<Node>),
    Stored(StoredRows),
    Nothing,
}

impl Source {
    /// The next rows, never an empty batch; `None` at the end, and from then on.
    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let batch = match self {
            Source::Node(node) => node.next_boxed(cx).await?,
            Source::Stored(rows) => rows.next().await?,
            Source::Nothing => None,
        };
        if batch.is_none() {
            // What the node still holds goes.
            *self = Source::Nothing;
        }
        Ok(batch)
    }
}
