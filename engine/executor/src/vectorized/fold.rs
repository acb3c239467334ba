//! An aggregation over a pipeline: rows go from their pages into vectors, and from there into the totals of their groups.

use sextant_query::aggregates::Part;
use sextant_query::expr::{EvalCx, Expr};
use sextant_query::plan::Aggregation;
use sextant_tables::spill::Budget;
use sextant_tables::table::RowBatch;
use sextant_values::{Datum, SqlType};

use super::code::Code;
use super::compile::Compiler;
use super::groups::Groups;
use super::pipeline::Pipeline;
use super::semantics::for_equality;
use super::totals::{Call, Grouped, Total};
use super::{ROWS, Usual};

/// So many batches may be odd before rows are taken one by one for good, and one in so many later.
const ODD_MAX: u32 = 4;
const ODD_SHARE: u32 = 8;
/// Bytes of the state by rows to which a call's part of a group is handed in the end.
const STATE: usize = 128;

/// What is done with rows.
pub(crate) struct Program {
    pub(super) pipeline: Pipeline,
    keys: Vec<(Code, SqlType)>,
    calls: Vec<Call>,
    /// What calls keep before they have seen a row.
    totals: Vec<Total>,
}

/// What came of the rows that one worker took.
pub(crate) struct Folding {
    groups: Groups,
    totals: Vec<Total>,
    budget: Budget,
    batches: u32,
    odd: u32,
}

/// How a fold goes on.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Next {
    /// All rows of the batch were taken.
    Taken,
    /// Those that are left have to be taken one by one.
    ByRows,
    /// There is no room for more groups, or no use in this: all that comes has to be taken one by one.
    End,
}

/// The keys of a group, and what each call's state takes over.
pub(crate) type Folded = (Vec<Datum>, Vec<Option<Part>>);

impl Program {
    /// For an aggregation of what a pipeline gives: expressions over its columns. `None` where rows have to be taken one by one.
    pub(crate) fn new(
        pipeline: Pipeline,
        given: &[Expr],
        plan: &Aggregation,
        eval: &EvalCx<'_>,
    ) -> Option<Program> {
        let compiler = Compiler { columns: pipeline.columns(), eval };
        let keys = plan.keys.iter().map(|(key, ty)| {
            let mut key = key.clone();
            key.substitute(given);
            let (code, of) = compiler.compile(&key)?;
            // The code's own type has the length to which char(n) is padded.
            (of.oid == ty.oid && for_equality(*ty).is_some()).then_some((code, of))
        });
        let keys = keys.collect::<Option<_>>()?;
        let calls = plan.calls.iter().map(|call| {
            let mut call = call.clone();
            call.args.iter_mut().chain(&mut call.filter).for_each(|expr| expr.substitute(given));
            Call::new(&call, &compiler)
        });
        let (calls, totals) = calls.collect::<Option<Vec<_>>>()?.into_iter().unzip();
        Some(Program { pipeline, keys, calls, totals })
    }

    /// Where its rows come from.
    pub(crate) fn pipeline(&mut self) -> &mut Pipeline {
        &mut self.pipeline
    }

    /// The same, once nothing else is of use.
    pub(crate) fn into_pipeline(self) -> Pipeline {
        self.pipeline
    }

    /// Whether the order in which rows come makes a difference.
    pub(crate) fn is_ordered(&self) -> bool {
        self.totals.iter().any(Total::is_ordered)
    }

    /// The groups that came of rows. There may be some of which no row counted.
    pub(crate) fn folded(&self, folding: Folding) -> impl Iterator<Item = Folded> {
        let Folding { groups, totals, .. } = folding;
        groups.into_values().into_iter().enumerate().map(move |(n, keys)| {
            (keys, self.calls.iter().zip(&totals).map(|(call, total)| total.part(call, n)).collect())
        })
    }
}

impl Folding {
    /// Nothing yet.
    pub(crate) fn new(program: &Program, budget: Budget) -> Folding {
        let groups = Groups::new(!program.keys.is_empty());
        Folding { groups, totals: program.totals.clone(), budget, batches: 0, odd: 0 }
    }

    /// Takes the next rows of a batch, from `taken` on.
    pub(crate) fn take(&mut self, program: &Program, batch: &RowBatch, taken: &mut usize) -> Next {
        while *taken < batch.len() {
            self.batches += 1;
            let end = batch.len().min(*taken + ROWS);
            if self.take_some(program, batch, *taken).is_err() {
                self.odd += 1;
                // Most batches would be worked on twice; or what follows would be added before these rows; or the right rows of joins,
                // which are here, are needed there.
                let is_vain = self.odd > ODD_MAX && self.odd > self.batches / ODD_SHARE;
                let is_whole = is_vain || program.is_ordered() || program.pipeline.has_right_rows();
                return if is_whole { Next::End } else { Next::ByRows };
            }
            *taken = end;
            if self.is_full() {
                return Next::End;
            }
        }
        Next::Taken
    }

    fn is_full(&mut self) -> bool {
        let of_each: usize = self.totals.iter().map(|total| total.held() + STATE).sum();
        self.budget.give(usize::MAX);
        self.budget.take(self.groups.held() + self.groups.len() * of_each);
        self.budget.is_full()
    }

    /// Takes rows all together, or not at all.
    fn take_some(&mut self, program: &Program, batch: &RowBatch, from: usize) -> Usual<()> {
        #[cfg(feature = "testing")]
        super::counters::VECTORIZED.set(super::counters::VECTORIZED.get() + 1);
        let mut chunk = program.pipeline.chunk(batch, from)?;
        if chunk.len() == 0 {
            return Ok(());
        }
        let keys = program.keys.iter().map(|(code, _)| code);
        for code in keys.chain(program.calls.iter().flat_map(Call::codes)) {
            chunk.load(code)?;
        }
        let mut given = program.calls.iter().map(|call| call.given(&chunk)).collect::<Usual<Vec<_>>>()?;
        for (total, given) in self.totals.iter_mut().zip(&mut given) {
            total.prepare(given, chunk.len())?;
        }
        let groups = self.groups.find(&program.keys, &chunk)?;
        let to = Grouped { groups: &groups, count: self.groups.len(), len: chunk.len() };
        self.totals.iter_mut().zip(&given).for_each(|(total, given)| total.add(given, to));
        Ok(())
    }
}
