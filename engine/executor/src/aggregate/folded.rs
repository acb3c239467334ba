//! Aggregations whose rows come from a scan, perhaps by way of joins, take them by columns as far as that goes
//! ([`columns`](crate::vectorized)). What cannot be taken so comes by rows, into the same groups.

use sextant_query::aggregates::Part;
use sextant_query::expr::EvalCx;
use sextant_query::session::debug_switches::Switch;
use sextant_tables::spill::Budget;
use sextant_tables::turn;
use sextant_tables::turn::Pace;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, key};

use super::Pass;
use super::slot::state_cx;
use crate::Cx;
use crate::node::Node;
use crate::spill::hash_budget;
use crate::vectorized::parallel::Outcome;
use crate::vectorized::{Folded, Folding, Next, Program, parallel, tree};

/// Leaves the input to the way by rows, with what a program held of it. Once all rows were taken nothing has to be joined again.
fn end(program: Program, is_done: bool, input: &mut Node) {
    if is_done {
        *input = Node::One(true);
    } else {
        tree::restore(program.into_pipeline(), input);
    }
}

/// With less memory a batch may have more groups than there is room for.
const MEMORY_MIN: usize = 1 << 20;

impl Pass {
    /// Takes rows of the input by columns, until there are no more or they have to be taken otherwise. The width of rows that came by
    /// rows.
    pub(super) async fn fold(&mut self, input: &mut Node, cx: &mut Cx<'_>) -> SqlResult<Option<usize>> {
        let paths = cx.ctx.paths();
        let is_wanted = match paths.vectorized {
            Switch::Auto if paths.spill == Switch::Force => false,
            Switch::Auto => hash_budget(cx).limit() >= MEMORY_MIN && tree::is_large(input).await?,
            Switch::Force => true,
            Switch::Off => false,
        };
        if !is_wanted {
            return Ok(None);
        }
        let Some(mut program) = self.program(input, cx) else { return Ok(None) };
        if !tree::fill(program.pipeline(), input, cx).await? {
            tree::restore(program.into_pipeline(), input);
            return Ok(None);
        }
        let Some(scanner) = input.scanner() else { return Ok(None) };
        let budget = hash_budget(cx);
        match parallel::fold(program, (scanner.scan(), cx), &budget).await? {
            Ok(Outcome { program, foldings, left }) => {
                let is_done = left.is_empty();
                scanner.read_parts(left, cx);
                for folding in foldings {
                    self.join_all(program.folded(folding), cx).await?;
                }
                end(program, is_done, input);
                Ok(None)
            }
            Err(program) => self.fold_alone(program, budget, input, cx).await,
        }
    }

    async fn fold_alone(
        &mut self,
        program: Program,
        budget: Budget,
        input: &mut Node,
        cx: &mut Cx<'_>,
    ) -> SqlResult<Option<usize>> {
        let (mut folding, mut width, mut is_done) = (Folding::new(&program, budget), None, false);
        while let Some(scanner) = input.scanner() {
            if !scanner.fill(cx).await? {
                is_done = true;
                break;
            }
            match scanner.with_rows(|batch, taken| folding.take(&program, batch, taken)) {
                Some(Next::Taken) => {}
                Some(Next::ByRows) => {
                    // The folding may have the group of such a row, which would come out twice if the row went to a partition.
                    self.may_partition = false;
                    while !input.is_between()
                        && let Some(batch) = input.next_boxed(cx).await?
                    {
                        width = Some(batch.width());
                        self.take(&batch, cx).await?;
                    }
                    self.may_partition = true;
                    if self.budget.is_full() {
                        break;
                    }
                }
                Some(Next::End) | None => break,
            }
        }
        self.join_all(program.folded(folding), cx).await?;
        end(program, is_done, input);
        Ok(width)
    }

    fn program(&self, input: &Node, cx: &Cx<'_>) -> Option<Program> {
        let (pipeline, given) = tree::pipeline(input, cx)?;
        Program::new(pipeline, &given, &self.plan, &cx.eval())
    }

    async fn join_all(&mut self, mut groups: impl Iterator<Item = Folded>, cx: &Cx<'_>) -> SqlResult<()> {
        while self.join_some(&mut groups, cx)? {
            turn::give_way().await;
        }
        Ok(())
    }

    /// Takes over groups as long as the turn lasts: false when there are no more.
    fn join_some(&mut self, groups: &mut impl Iterator<Item = Folded>, cx: &Cx<'_>) -> SqlResult<bool> {
        let (eval, mut pace) = (cx.eval(), Pace::default());
        while !pace.is_over() {
            let Some((keys, parts)) = groups.next() else { return Ok(false) };
            self.join(keys, parts, &eval)?;
        }
        Ok(true)
    }

    fn join(&mut self, keys: Vec<Datum>, parts: Vec<Option<Part>>, eval: &EvalCx<'_>) -> SqlResult<()> {
        let group = self.group_with(keys);
        for ((slot, call), part) in self.groups[group].slots.iter_mut().zip(&self.plan.calls).zip(parts) {
            if let Some(part) = part {
                slot.state.join(part, &state_cx(call, eval))?;
            }
        }
        Ok(())
    }

    /// The group with these keys, which is made where there is none: they were in memory already.
    fn group_with(&mut self, keys: Vec<Datum>) -> usize {
        if keys.is_empty() {
            return 0;
        }
        let mut bytes = Vec::with_capacity(16);
        for (value, (_, ty)) in keys.iter().zip(&self.plan.keys) {
            key::encode(value, *ty, KeyOrder::default(), &mut bytes);
        }
        if let Some(n) = self.by_key.get(&bytes) {
            return *n;
        }
        self.add_group(bytes, keys)
    }
}
