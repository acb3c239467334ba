//! Spills rows to local disk for operators whose state exceeds `work_mem`.
//!
//! A sort writes sorted runs. A hash operator writes the rows that do not fit into **partitions** by the hash of their key. Equal
//! keys share a partition, so each is processed later as an independent input, and partitioned again with a different hash if
//! necessary.

use std::hash::BuildHasher;
use std::sync::Arc;

use foldhash::quality::FixedState;
use sextant_catalog::RowBatch;
use sextant_expr::row_codec::{decode_row, decode_row_into, encode_row};
use sextant_session::SessionContext;
use sextant_session::session::debug_switches::ExecutionPathSwitch;
use sextant_tables::spill::{Budget, Payload, Run, RunReader, RunWriter, Spill, SpillFile};
use sextant_values::{Datum, SqlResult};

use super::ExecCx;
use super::node::{BATCH, Node};

/// The number of partitions per level. Their write buffers take half of an operator's memory budget.
pub(super) const PARTITIONS: usize = 8;
/// The maximum depth of recursive partitioning. Repartitioning cannot split the rows of a single key that exceed memory.
pub(super) const LEVELS: u32 = 8;
/// The memory limit when spilling is disabled: larger than any machine's memory, but small enough that arithmetic on it does not
/// overflow.
const UNLIMITED: usize = usize::MAX >> 16;

/// Returns a memory budget of `work_mem` for one operator of this statement.
pub(super) fn budget(cx: &ExecCx<'_>) -> Budget {
    budget_of(cx.spill, cx.ctx)
}

/// Returns a memory budget of the session's `work_mem`.
pub(super) fn budget_of(spill: &Arc<Spill>, ctx: &SessionContext) -> Budget {
    switched(spill, ctx, ctx.work_memory(), 0)
}

/// Returns the memory budget of a hash operator: `work_mem` times `hash_mem_multiplier`.
pub(crate) fn hash_budget(cx: &ExecCx<'_>) -> Budget {
    hash_budget_at(cx, 0)
}

/// Returns the hash budget for a pass over rows that have been partitioned `level` times.
pub(super) fn hash_budget_at(cx: &ExecCx<'_>, level: u32) -> Budget {
    switched(cx.spill, cx.ctx, cx.ctx.hash_memory(), level)
}

/// Creates a memory budget that honors `sextant.debug_spill`. Spilling is forced only at the first and the last partitioning
/// level, because forcing it at every level would give each key its own file.
fn switched(spill: &Arc<Spill>, ctx: &SessionContext, limit: usize, level: u32) -> Budget {
    match ctx.execution_paths().spill {
        ExecutionPathSwitch::Force if level == 0 || level == LEVELS => {
            Budget::new(spill, limit).with_forced_spilling()
        }
        ExecutionPathSwitch::Auto | ExecutionPathSwitch::Force => Budget::new(spill, limit),
        ExecutionPathSwitch::Off => Budget::new(spill, UNLIMITED),
    }
}

/// Whether a queue of events, checks or transition rows that holds `bytes` must spill. Queues are only read in order, so more
/// memory would gain little, and a statement can have several at each level of triggers.
#[inline]
pub(crate) fn is_queue_full(bytes: usize, ctx: &SessionContext) -> bool {
    match ctx.execution_paths().spill {
        ExecutionPathSwitch::Auto => bytes > 1 << 20,
        ExecutionPathSwitch::Force => bytes > 1 << 10,
        ExecutionPathSwitch::Off => false,
    }
}

/// A row as the payload of the external sorter.
pub(super) struct Row(pub(super) Vec<Datum>);

/// Returns the approximate memory size of a row, in bytes.
#[inline]
pub(super) fn row_size(row: &[Datum]) -> usize {
    size_of::<Vec<Datum>>() + size_of_val(row) + heap_size(row)
}

/// Returns the memory that some values own, in bytes.
#[inline]
pub(super) fn heap_size(values: &[Datum]) -> usize {
    values.iter().filter(|value| !value.is_plain()).map(Datum::heap_bytes).sum()
}

impl Payload for Row {
    fn held(&self) -> usize {
        row_size(&self.0)
    }

    fn encode(&self, out: &mut Vec<u8>) {
        encode_row(&self.0, out);
    }

    fn decode(bytes: &[u8]) -> SqlResult<Row> {
        decode_row(bytes).map(Row)
    }
}

/// Hashes a key with the seed for a partitioning level. The lowest bits select the partition.
pub(super) fn hash_of(level: u32, key: &[u8]) -> u64 {
    FixedState::with_seed(level.into()).hash_one(key)
}

/// Returns the partition for a hash from `hash_of`.
pub(super) fn partition(hash: u64) -> usize {
    (hash % PARTITIONS as u64) as usize
}

/// Returns a key's partition at the given level.
pub(super) fn partition_of(level: u32, key: &[u8]) -> usize {
    partition(hash_of(level, key))
}

/// A writer that spills rows to partitions by the hash of their keys.
pub(super) struct Partitions {
    file: SpillFile,
    level: u32,
    writers: Vec<RunWriter>,
}

impl Partitions {
    /// Creates empty partitions. `level` is the number of times the rows have been partitioned before, and selects the hash.
    pub(super) fn new(budget: &Budget, level: u32) -> SqlResult<Partitions> {
        let file = budget.create_file()?;
        let writers = (0..PARTITIONS).map(|_| file.writer()).collect();
        Ok(Partitions { file, level, writers })
    }

    /// Returns the partitions in `place`, which are created at the first call.
    pub(super) fn started<'p>(
        place: &'p mut Option<Partitions>,
        budget: &Budget,
        level: u32,
    ) -> SqlResult<&'p mut Partitions> {
        match place {
            Some(partitions) => Ok(partitions),
            None => Ok(place.insert(Partitions::new(budget, level)?)),
        }
    }

    /// Adds a row to the partition for its key. Returns the partition's number if it must now be flushed.
    pub(super) fn push(&mut self, key: &[u8], row: &[Datum]) -> Option<usize> {
        let n = partition_of(self.level, key);
        self.put(n, row).then_some(n)
    }

    /// Adds a row to partition `n`. Returns true if that partition must now be flushed.
    pub(super) fn put(&mut self, n: usize, row: &[Datum]) -> bool {
        self.writers[n].push(|out| encode_row(row, out))
    }

    /// Writes a partition's buffered block to disk.
    pub(super) async fn flush(&mut self, n: usize) -> SqlResult<()> {
        self.writers[n].flush().await
    }

    /// Flushes all partitions and returns them for reading.
    pub(super) async fn finish(self) -> SqlResult<Vec<SpilledRun>> {
        let mut stored = Vec::with_capacity(PARTITIONS);
        for writer in self.writers {
            let run = writer.finish().await?;
            stored.push(SpilledRun { file: self.file.clone(), run, level: self.level + 1 });
        }
        Ok(stored)
    }
}

/// A writer that spills rows to a temporary file in arrival order.
pub(super) struct Spool {
    file: SpillFile,
    writer: RunWriter,
}

impl Spool {
    pub(super) fn new(budget: &Budget) -> SqlResult<Spool> {
        let file = budget.create_file()?;
        Ok(Spool { writer: file.writer(), file })
    }

    pub(super) async fn push(&mut self, row: &[Datum]) -> SqlResult<()> {
        if self.writer.push(|out| encode_row(row, out)) {
            self.writer.flush().await?;
        }
        Ok(())
    }

    pub(super) async fn push_all(&mut self, rows: &RowBatch) -> SqlResult<()> {
        for n in 0..rows.len() {
            if self.writer.push(|out| encode_row(rows.row(n), out)) {
                self.writer.flush().await?;
            }
        }
        Ok(())
    }

    /// Flushes the remaining rows and returns the spilled rows for reading.
    pub(super) async fn finish(self) -> SqlResult<SpilledRun> {
        Ok(SpilledRun { run: self.writer.finish().await?, file: self.file, level: LEVELS })
    }
}

/// A sequence of rows in a temporary file.
#[derive(Clone)]
pub(super) struct SpilledRun {
    file: SpillFile,
    run: Run,
    /// The number of times that these rows have been partitioned.
    pub(super) level: u32,
}

impl SpilledRun {
    pub(super) fn rows(&self) -> u64 {
        self.run.record_count()
    }

    pub(super) fn read(&self, width: usize, batch: usize) -> SpilledRowReader {
        SpilledRowReader { reader: self.file.reader(self.run.clone()), width, batch }
    }

    /// Reads all rows into one batch.
    pub(super) async fn read_all(&self, width: usize) -> SqlResult<RowBatch> {
        let (mut out, mut reader) = (RowBatch::new(width), self.file.reader(self.run.clone()));
        out.reserve(self.rows() as usize);
        while let Some(record) = reader.next().await? {
            out.push_with(|row| decode_row_into(record, row).map(|()| true))?;
        }
        Ok(out)
    }
}

/// Writes a batch of rows to a temporary file.
pub(super) async fn store(file: &SpillFile, rows: &RowBatch) -> SqlResult<SpilledRun> {
    let mut writer = file.writer();
    for row in rows.rows() {
        if writer.push(|out| encode_row(row, out)) {
            writer.flush().await?;
        }
    }
    Ok(SpilledRun { run: writer.finish().await?, file: file.clone(), level: LEVELS })
}

/// A reader of spilled rows.
pub(super) struct SpilledRowReader {
    reader: RunReader,
    width: usize,
    batch: usize,
}

impl SpilledRowReader {
    /// Returns the next row, which may have any number of columns.
    pub(super) async fn next_row(&mut self) -> SqlResult<Option<Vec<Datum>>> {
        self.reader.next().await?.map(decode_row).transpose()
    }

    /// Returns the next non-empty batch, or `None` at the end.
    pub(super) async fn next(&mut self) -> SqlResult<Option<RowBatch>> {
        let (mut out, mut bytes) = (RowBatch::new(self.width), 0);
        while out.len() < BATCH && bytes < self.batch {
            let Some(record) = self.reader.next().await? else { break };
            bytes += record.len();
            out.push_with(|row| decode_row_into(record, row).map(|()| true))?;
        }
        Ok((!out.is_empty()).then_some(out))
    }
}

/// The input of one pass of a spilling operator: a plan node or spilled rows.
pub(super) enum Source {
    Node(Box<Node>),
    /// A node that is kept for a rescan after its last row, and whether it has returned that row.
    Kept(Box<Node>, bool),
    Stored(SpilledRowReader),
    Nothing,
}

impl Source {
    /// Returns the next non-empty batch, or `None` at the end and on every later call.
    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        let batch = match self {
            Source::Node(node) => node.next_boxed(cx).await?,
            Source::Kept(node, false) if !node.is_exhausted() => node.next_boxed(cx).await?,
            Source::Stored(rows) => rows.next().await?,
            Source::Kept(..) | Source::Nothing => None,
        };
        if batch.is_none() {
            self.close();
        }
        Ok(batch)
    }

    /// Ends the input. Unless it is kept, that frees its memory.
    pub(super) fn close(&mut self) {
        match self {
            Source::Kept(_, is_over) => *is_over = true,
            _ => *self = Source::Nothing,
        }
    }

    /// Makes a node outlive its last row.
    pub(super) fn kept(self) -> Source {
        match self {
            Source::Node(node) => Source::Kept(node, false),
            other => other,
        }
    }

    pub(super) fn node_mut(&mut self) -> Option<&mut Node> {
        match self {
            Source::Node(node) | Source::Kept(node, _) => Some(node),
            Source::Stored(_) | Source::Nothing => None,
        }
    }
}
