//! Left rows looking for the right rows of their key in memory. Where the right rows were divided, left rows of partitions
//! that are on disk go there too.

use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_query::bind::JoinKind;
use sextant_query::plan::Join;
use sextant_tables::turn;
use sextant_tables::turn::Pace;
use sextant_values::SqlResult;

use super::build::Divided;
use super::rows::JoinRows;
use super::table::Table;
use super::{Pair, Side};
use crate::Cx;
use crate::node::{BATCH, Node};
use crate::spill::{Partitions, Source, hash_of, partition};

/// See the module.
pub(super) struct Probe {
    join: Arc<Join>,
    left: Source,
    table: Table,
    divided: Option<Divided>,
    partitions: Option<Partitions>,
    /// The left rows at hand, and which of them is looking.
    batch: RowBatch,
    row: usize,
    looking: Option<Looking>,
    key: Vec<u8>,
    /// Of a full join: which right rows in memory were found, and how many of these rows were looked at behind the last left row.
    found: Vec<bool>,
    done: usize,
    scratch: RowBatch,
}

/// How far a row is.
#[derive(Clone, Copy)]
struct Looking {
    candidate: Option<usize>,
    matched: bool,
}

/// Why it stopped.
enum Stop {
    /// There are no more left rows at hand.
    Used,
    /// The batch is full, or the turn is over.
    Full,
    /// A partition has to be flushed.
    Flush(usize),
}

impl Probe {
    pub(super) fn new(join: Arc<Join>, left: Source, table: Table, divided: Option<Divided>) -> Probe {
        let found = if join.kind == JoinKind::Full { vec![false; table.len()] } else { Vec::new() };
        Probe {
            scratch: join.scratch(),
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
            key: Vec::new(),
        }
    }

    pub(super) async fn next(&mut self, cx: &mut Cx<'_>) -> SqlResult<Option<RowBatch>> {
        let mut out = RowBatch::new(self.join.width());
        loop {
            match self.fill(cx, &mut out)? {
                Stop::Full if out.len() >= BATCH => return Ok(Some(out)),
                Stop::Full => turn::give_way().await,
                Stop::Flush(n) => {
                    if let Some(partitions) = &mut self.partitions {
                        partitions.flush(n).await?;
                    }
                }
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

    /// Appends right rows that no left row found.
    fn rest(&mut self, out: &mut RowBatch) {
        while self.done < self.found.len() && out.len() < BATCH {
            if !self.found[self.done] {
                self.join.right_alone(self.table.row(self.done), out);
            }
            self.done += 1;
        }
    }

    fn fill(&mut self, cx: &Cx<'_>, out: &mut RowBatch) -> SqlResult<Stop> {
        let (eval, mut pace) = (cx.eval(), Pace::default());
        while self.row < self.batch.len() {
            if pace.is_over() {
                return Ok(Stop::Full);
            }
            let left = self.batch.row(self.row);
            let mut looking = match self.looking.take() {
                Some(looking) => looking,
                None => {
                    self.key.clear();
                    let has_key = self.join.left_key(left, &eval, &mut self.key)?;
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
                let pair = (left, self.table.row(n));
                let found = self.join.meet(pair, &eval, &mut self.scratch, out)?;
                looking.matched |= found;
                if found && let Some(mark) = self.found.get_mut(n) {
                    *mark = true;
                }
                // One is enough where the right row does not come out.
                let is_enough = found && self.join.kind.gives_left();
                looking.candidate = if is_enough { None } else { self.table.after(n) };
                if out.len() >= BATCH || pace.is_over() {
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

    /// No left rows are left: what is still to be joined.
    pub(super) async fn finish(self) -> SqlResult<Vec<Pair>> {
        let Some(divided) = self.divided else { return Ok(Vec::new()) };
        // The table is let go of before the next one is made.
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

impl Divided {
    /// The partition of a key, if it is on disk and may have right rows of that key.
    fn on_disk(&self, key: &[u8]) -> Option<usize> {
        let hash = hash_of(self.level, key);
        let n = partition(hash);
        (n >= self.resident && self.keys.may_have(hash)).then_some(n)
    }
}
