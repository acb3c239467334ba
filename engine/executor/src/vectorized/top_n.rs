//! ORDER BY with LIMIT. Over a large table, workers read only the sort keys and find the ids of the first rows. The scan is then
//! restricted to those rows, which the row executor decodes and sorts.

use std::cmp::Ordering;
use std::collections::BinaryHeap;
use std::sync::Arc;

use sextant_expr::{EvalCx, Expr, SortKey};
use sextant_planner::Work;
use sextant_tables::table::RowId;
use sextant_values::key::KeyOrder;
use sextant_values::{Datum, SqlResult, SqlType, compare, key};

use super::code::{Typed, VectorExpr};
use super::compare::order_at;
use super::datums::vector_of;
use super::drive::{Driven, Sink, drive};
use super::eval::Chunk;
use super::parallel::Parallelism;
use super::vector::{Vector, VectorRef};
use super::{Pipeline, VectorResult, tree};
use crate::ExecCx;
use crate::node::Node;
use crate::spill::{budget, row_size};

/// The table must have this many rows for each wanted one, because those are read again one by one.
const ROWS_PER_KEPT: u64 = 200;

/// Orders two values by a sort key. `of_values` compares them if neither is NULL.
#[inline]
fn sort_order(by: KeyOrder, nulls: (bool, bool), of_values: impl FnOnce() -> Ordering) -> Ordering {
    match nulls {
        (false, false) if by.descending => of_values().reverse(),
        (false, false) => of_values(),
        (a, b) if by.nulls_first => b.cmp(&a),
        (a, b) => a.cmp(&b),
    }
}

/// The last row that a sort under a LIMIT still keeps: the column, value, type and order of each sort key.
#[derive(Default)]
pub(crate) struct Cutoff(Vec<(usize, Datum, SqlType, KeyOrder)>);

impl Cutoff {
    pub(crate) fn new(keys: &[SortKey], values: impl Iterator<Item = (usize, Datum)>) -> Cutoff {
        Cutoff(
            keys.iter()
                .zip(values)
                .map(|(key, (column, value))| (column, value, key.ty, key.order))
                .collect(),
        )
    }

    /// Whether a row sorts after the cutoff. `value_of` computes only those of its columns that decide this.
    pub(crate) fn excludes(&self, value_of: impl Fn(usize) -> SqlResult<Datum>) -> SqlResult<bool> {
        for (column, last, ty, by) in &self.0 {
            let value = value_of(*column)?;
            let order = sort_order(*by, (value.is_null(), last.is_null()), || {
                compare(&value, last, *ty).unwrap_or(Ordering::Equal)
            });
            if order.is_ne() {
                return Ok(order.is_gt());
            }
        }
        Ok(false)
    }
}

/// Restricts the scan below `input` to rows that include the first `keep` by `keys`, if that is possible and worthwhile.
pub(crate) async fn preselect_top_rows(
    input: &mut Node,
    keys: &[SortKey],
    keep: usize,
    cx: &mut ExecCx<'_>,
) -> SqlResult<()> {
    let Some(table) = input.scanner().map(|scanner| scanner.scan().table.clone()) else { return Ok(()) };
    let rows = table.store.max_stored_rows().await?;
    let parallelism = Parallelism::of(rows, cx);
    // A serial plan returns ties in PostgreSQL's order, for which its sort must see the rows that it later discards.
    if parallelism == Parallelism::NONE || !(1..=rows / ROWS_PER_KEPT).contains(&(keep as u64)) {
        return Ok(());
    }
    super::run_needed_subqueries(input, None, cx).await?;
    let Some((pipeline, given)) =
        tree::pipeline(input, cx).filter(|(pipeline, _)| pipeline.join_count() == 0)
    else {
        return Ok(());
    };
    let Some(program) = Program::new(&pipeline, &given, keys, &cx.eval_context()).map(Arc::new) else {
        return Ok(());
    };
    let (nodes, workers) = (tree::statistics(input), parallelism.reserve());
    let room = budget(cx).limit() / workers.count();
    let new_sink = || TopRows { program: program.clone(), keep, heap: BinaryHeap::new(), held: 0, room };
    let (driven, work) = Work::of(drive(pipeline, (&workers, None), new_sink, cx)).await;
    let Driven { sinks, mut gaps, stage_rows, .. } = driven?;
    let mut stage_rows = stage_rows.before(None);
    let mut found: Vec<Candidate> = sinks.into_iter().flat_map(|sink| sink.heap).collect();
    found.sort_unstable();
    found.truncate(keep);
    // The row executor counts the rows that it reads again.
    stage_rows.iter_mut().skip(1).step_by(2).for_each(|rows| *rows -= found.len() as u64);
    tree::record(nodes, work, &stage_rows, workers.count());
    gaps.extend(found.iter().map(|row| (row.id, RowId(row.id.0 + 1))));
    gaps.sort_unstable();
    if let Some(scanner) = input.scanner() {
        scanner.read_parts(gaps, cx);
    }
    Ok(())
}

struct Program {
    keys: Vec<(Typed, KeyOrder)>,
    /// The other computed columns. They are evaluated for all rows, because any row may raise an error.
    others: Vec<VectorExpr>,
}

impl Program {
    fn new(pipeline: &Pipeline, given: &[Expr], keys: &[SortKey], eval: &EvalCx<'_>) -> Option<Program> {
        let compiler = pipeline.compiler(eval);
        let mut exprs: Vec<Expr> = keys.iter().map(|key| key.expr.clone()).collect();
        exprs.iter_mut().for_each(|expr| expr.substitute_columns(given));
        let keys =
            keys.iter().zip(&exprs).map(|(key, expr)| Some((compiler.typed(expr, key.ty)?, key.order)));
        let others = given
            .iter()
            .filter(|expr| !matches!(expr, Expr::Column(_) | Expr::Const(_)) && !exprs.contains(expr));
        let others = others.map(|expr| compiler.presence(expr, Some(SqlType::UNKNOWN)));
        Some(Program { keys: keys.collect::<Option<_>>()?, others: others.collect::<Option<_>>()? })
    }

    /// Compares row `m` of the key vectors `a` with row `n` of `b`.
    #[inline]
    fn order(
        &self,
        (a, m): (&[VectorRef<'_, '_>], usize),
        (b, n): (&[VectorRef<'_, '_>], usize),
    ) -> Ordering {
        let mut orders = self.keys.iter().zip(a).zip(b).map(|(((key, by), a), b)| {
            let (a, b): (&Vector<'_>, &Vector<'_>) = (a, b);
            sort_order(*by, (a.is_null(m), b.is_null(n)), || order_at((a, m), (b, n), key.ty))
        });
        orders.find(|order| order.is_ne()).unwrap_or(Ordering::Equal)
    }

    fn candidate(&self, vectors: &[VectorRef<'_, '_>], n: usize, id: RowId) -> VectorResult<Candidate> {
        let mut row = Candidate { key: Vec::new(), id, values: Vec::with_capacity(vectors.len()) };
        for ((key, by), vector) in self.keys.iter().zip(vectors) {
            let value = vector.datum(n, key.ty)?;
            key::encode_for_sort(&value, key.ty, *by, &mut row.key);
            row.values.push(value);
        }
        Ok(row)
    }
}

/// A row that may be among the first. Rows are ordered by their encoded sort key and then by id.
#[derive(PartialEq)]
struct Candidate {
    key: Vec<u8>,
    id: RowId,
    values: Vec<Datum>,
}

impl Candidate {
    fn held(&self) -> usize {
        size_of::<Candidate>() + self.key.len() + row_size(&self.values)
    }
}

impl Eq for Candidate {}

impl Ord for Candidate {
    fn cmp(&self, other: &Candidate) -> Ordering {
        (&self.key, self.id).cmp(&(&other.key, other.id))
    }
}

impl PartialOrd for Candidate {
    fn partial_cmp(&self, other: &Candidate) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The first `keep` of one worker's rows.
struct TopRows {
    program: Arc<Program>,
    keep: usize,
    heap: BinaryHeap<Candidate>,
    /// The memory in use and its limit, in bytes.
    held: usize,
    room: usize,
}

impl Sink for TopRows {
    fn take(&mut self, chunk: Chunk<'_>) -> VectorResult<()> {
        let (program, mut chunk) = (&*self.program, chunk);
        for code in program.keys.iter().map(|(key, _)| &key.code).chain(&program.others) {
            chunk.load(code)?;
        }
        program.others.iter().try_for_each(|code| code.eval(&chunk).map(drop))?;
        let keys =
            program.keys.iter().map(|(key, _)| key.code.eval(&chunk)).collect::<VectorResult<Vec<_>>>()?;
        let mut rows: Vec<usize> = (0..chunk.len()).collect();
        if let Some(last) = self.heap.peek().filter(|_| self.heap.len() == self.keep) {
            let last = program.keys.iter().zip(&last.values).map(|((key, _), value)| {
                vector_of(vec![value.clone()], key.ty, key.kind, chunk.rows.texts).map(VectorRef::Owned)
            });
            let last = last.collect::<VectorResult<Vec<_>>>()?;
            rows.retain(|n| program.order((&keys, *n), (&last, 0)).is_lt());
        }
        if rows.len() > self.keep {
            rows.select_nth_unstable_by(self.keep, |m, n| {
                program.order((&keys, *m), (&keys, *n)).then(m.cmp(n))
            });
            rows.truncate(self.keep);
        }
        let found = rows.into_iter().map(|n| program.candidate(&keys, n, chunk.row_id(n)));
        for row in found.collect::<VectorResult<Vec<_>>>()? {
            self.held += row.held();
            self.heap.push(row);
            if self.heap.len() > self.keep {
                self.held -= self.heap.pop().map_or(0, |row| row.held());
            }
        }
        Ok(())
    }

    async fn make_room(&mut self, _: bool) -> SqlResult<bool> {
        Ok(self.held <= self.room)
    }
}
