//! The probe phase of a hash join, in which left rows look up their keys in the hash table. A left row spills if its partition of
//! right rows is on disk.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::Expr;
use sextant_expr::rel::JoinKind;
use sextant_planner::Join;
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::{SqlError, SqlResult};

use super::build::SpilledBuild;
use super::rows::{InputRow, JoinRows, join_key, meet};
use super::table::Table;
use super::{Pair, Side};
use crate::ExecCx;
use crate::node::{BATCH, Node};
use crate::postponed_error::BatchStart;
use crate::spill::{Partitions, Source, hash_of, partition};

/// The state of the probe phase of a hash join.
pub(super) struct Probe {
    join: Arc<Join>,
    left: Source,
    table: Table,
    divided: Option<SpilledBuild>,
    partitions: Option<Partitions>,
    /// Whether `table` holds the whole right input.
    pub(super) has_all_right_rows: bool,
    /// The current batch of left rows.
    batch: RowBatch,
    /// The index in `batch` of the row that is probing.
    row: usize,
    looking: Option<Looking>,
    key: Vec<u8>,
    /// For a full join, marks the matched right rows in the hash table.
    found: Vec<bool>,
    /// The number of right rows that a full join's final scan for unmatched rows has checked.
    done: usize,
    scratch: RowBatch,
    /// The error that follows the last batch.
    postponed: Option<SqlError>,
}

/// The progress of one left row through its candidate matches.
#[derive(Clone, Copy)]
struct Looking {
    candidate: Option<usize>,
    matched: bool,
}

/// The reason why probing paused.
enum Stop {
    /// The current batch of left rows is used up.
    Used,
    /// The output batch is full, or the time slice has ended.
    Full,
    /// The buffer of this partition must be written to disk.
    Flush(usize),
}

impl Probe {
    pub(super) fn new(join: Arc<Join>, left: Source, table: Table, divided: Option<SpilledBuild>) -> Probe {
        let found = if join.kind == JoinKind::Full { vec![false; table.len()] } else { Vec::new() };
        Probe {
            scratch: join.scratch(),
            has_all_right_rows: false,
            found,
            done: 0,
            join,
            left,
            table,
            divided,
            partitions: None,
            batch: RowBatch::default(),
            row: 0,
            looking: None,
            postponed: None,
            key: Vec::new(),
        }
    }

    pub(super) fn into_parts(self) -> (Source, Table) {
        (self.left, self.table)
    }

    /// Returns the next batch of joined rows. With `is_on_demand`, it returns a partial batch instead of
    /// reading more left rows.
    pub(super) async fn next(
        &mut self,
        cx: &mut ExecCx<'_>,
        is_on_demand: bool,
    ) -> SqlResult<Option<RowBatch>> {
        if let Some(error) = &self.postponed {
            return Err(error.clone());
        }
        let is_stepwise = is_on_demand && self.join.filter.as_ref().is_some_and(Expr::has_side_effects);
        let (mut out, most) = (RowBatch::new(self.join.width()), if is_stepwise { 1 } else { BATCH });
        loop {
            let start = BatchStart::now(cx);
            let filled = self.fill(cx, &mut out, most).await;
            let stop = match filled {
                Ok(stop) => stop,
                Err(error) => {
                    self.postponed = Some(start.postpone(error, &out, cx)?);
                    return Ok(Some(out));
                }
            };
            match stop {
                Stop::Full if out.len() >= most => return Ok(Some(out)),
                Stop::Full => yielding::yield_if_due().await,
                Stop::Flush(n) => {
                    if let Some(partitions) = &mut self.partitions {
                        partitions.flush(n).await?;
                    }
                }
                Stop::Used if is_on_demand && !out.is_empty() => return Ok(Some(out)),
                Stop::Used => match self.left.next(cx).await? {
                    Some(batch) => {
                        self.batch = batch;
                        self.row = 0;
                    }
                    None => {
                        self.rest(&mut out);
                        return Ok((!out.is_empty()).then_some(out));
                    }
                },
            }
        }
    }

    /// Appends the unmatched right rows of a full join.
    fn rest(&mut self, out: &mut RowBatch) {
        while self.done < self.found.len() && out.len() < BATCH {
            if !self.found[self.done] {
                self.join.right_alone(self.table.row(self.done), out);
            }
            self.done += 1;
        }
    }

    async fn fill(&mut self, cx: &mut ExecCx<'_>, out: &mut RowBatch, most: usize) -> SqlResult<Stop> {
        let (eval, mut pace) = (cx.eval_context(), YieldCheck::default());
        while self.row < self.batch.len() {
            if out.len() >= most || pace.should_yield() {
                return Ok(Stop::Full);
            }
            let left = self.batch.row(self.row);
            let mut looking = match self.looking.take() {
                Some(looking) => looking,
                None => {
                    self.key.clear();
                    let has_key =
                        join_key(&self.join, InputRow::Left(left), &eval, cx, &mut self.key).await?;
                    if has_key
                        && let Some(divided) = &self.divided
                        && let Some(n) = divided.on_disk(&self.key)
                    {
                        let partitions = match &mut self.partitions {
                            Some(partitions) => partitions,
                            None => {
                                self.partitions.insert(Partitions::new(&self.table.budget, divided.level)?)
                            }
                        };
                        self.row += 1;
                        match partitions.put(n, left) {
                            true => return Ok(Stop::Flush(n)),
                            false => continue,
                        }
                    }
                    let candidate = if has_key { self.table.first(&self.key) } else { None };
                    Looking { candidate, matched: false }
                }
            };
            while let Some(n) = looking.candidate {
                let (pair, joined) = ((left, self.table.row(n)), out.len());
                let found = meet(&self.join, pair, &eval, cx, (&mut self.scratch, &mut *out)).await;
                let found = found.inspect_err(|_| out.truncate(joined))?;
                looking.matched |= found;
                if found && let Some(mark) = self.found.get_mut(n) {
                    *mark = true;
                }
                // Semi and anti joins return no right columns, so they stop after the first match.
                let is_enough = found && self.join.kind.outputs_left_only();
                looking.candidate = if is_enough { None } else { self.table.after(n) };
                if out.len() >= most || pace.should_yield() {
                    self.looking = Some(looking);
                    return Ok(Stop::Full);
                }
            }
            if self.join.gives_alone(looking.matched) {
                self.join.alone(left, out);
            }
            self.row += 1;
        }
        Ok(Stop::Used)
    }

    /// Ends the probe phase and returns the pairs of spilled partitions that remain to be joined.
    pub(super) async fn finish(self) -> SqlResult<Vec<Pair>> {
        let Some(divided) = self.divided else { return Ok(Vec::new()) };
        // Free this hash table before the next one is built.
        drop(self.table);
        let mut left = match self.partitions {
            Some(partitions) => partitions.finish().await?,
            None => Vec::new(),
        }
        .into_iter();
        let gives_right = self.join.kind == JoinKind::Full;
        let mut pairs = Vec::new();
        for right in divided.right {
            let left = left.next().filter(|left| left.rows() > 0);
            if left.is_some() || (gives_right && right.rows() > 0) {
                let left = left.map_or_else(|| Side::Node(Box::new(Node::One(true))), Side::Stored);
                pairs.push(Pair { level: right.level, left, right: Side::Stored(right) });
            }
        }
        Ok(pairs)
    }
}

impl SpilledBuild {
    /// Returns the partition of a key if that partition has spilled and may contain right rows with the key.
    fn on_disk(&self, key: &[u8]) -> Option<usize> {
        let hash = hash_of(self.level, key);
        let n = partition(hash);
        (n >= self.resident && self.keys.may_have(hash)).then_some(n)
    }
}
