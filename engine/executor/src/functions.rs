//! Executes set-returning functions in FROM and in a select list, where they run once for each input row. Several functions run in
//! lockstep: when one ends, its columns are NULL until all have ended.

use std::ops::RangeInclusive;
use std::sync::Arc;

use sextant_catalog::RowBatch;
use sextant_expr::{ColumnMapping, EvalCx, Expr, FunctionScanItem, RowsSource, SetReturningCall};
use sextant_resources::Lazy;
use sextant_resources::sync::Mutex;
use sextant_session::routine_body::{BodyKind, parsed_body};
use sextant_tables::yielding;
use sextant_tables::yielding::YieldCheck;
use sextant_values::functions::{Rows, SetReturningFunction, Volatility};
use sextant_values::{Array, Datum, SqlResult, SqlType};

use super::ExecCx;
use super::node::{BATCH, BATCH_BYTES, Node};
use crate::eval::evaluate;
use crate::routines::PartialSet;
use crate::spill::heap_size;

/// The number of rows for which a function's batch has room at first.
const FIRST_CAPACITY: usize = 8;
/// Built-in functions return this many rows before the clock is read, which takes longer than a row.
const UNTIMED_ROWS: usize = 16;

/// The function `unnest(anyarray)`, which also scans the small transition tables of triggers.
static UNNEST: Lazy<Option<&'static SetReturningFunction>> = Lazy::new(|| {
    Some(sextant_functions::find_set_returning("unnest", &[SqlType::INT4_ARRAY]).ok()?.function.run)
});

/// Set-returning functions that run in lockstep. An entry is `None` once its function has ended.
struct Running(Vec<Option<Source>>);

/// The empty lists of an earlier run, which save the next run two allocations.
#[derive(Default)]
struct SpareLists {
    sources: Vec<Option<Source>>,
    args: Vec<Datum>,
}

impl SpareLists {
    /// Ends a run, if there is one, and keeps its list.
    fn reclaim(&mut self, running: &mut Option<Running>) {
        if let Some(Running(mut sources)) = running.take() {
            sources.clear();
            self.sources = sources;
        }
    }
}

/// The source of the rows of one set-returning function.
enum Source {
    /// A built-in function. The mutex is never locked; it only makes the node `Sync`, since one thread uses it at a time.
    BuiltIn(Mutex<Rows>),
    /// A user-defined function: its next row, and the remaining rows.
    UserDefined(Option<Vec<Datum>>, PartialSet),
    /// The remaining values of `generate_series` over `integer` with a step of one, which need no allocation.
    Integers(RangeInclusive<i32>),
    /// The same over `bigint`.
    BigIntegers(RangeInclusive<i64>),
    /// An array that is read in place, and the position of its next element.
    Elements(Arc<Array>, usize),
}

impl Source {
    /// Starts a built-in function.
    fn of_call(
        call: &SetReturningCall,
        form: &ColumnMapping,
        args: &[Datum],
        cx: &EvalCx<'_>,
    ) -> SqlResult<Source> {
        Ok(match args {
            [Datum::Int4(first), Datum::Int4(last)] if call.function.is_integer_series() => {
                Source::Integers(*first..=*last)
            }
            [Datum::Int8(first), Datum::Int8(last)] if call.function.is_bigint_series() => {
                Source::BigIntegers(*first..=*last)
            }
            [Datum::Array(array)]
                if matches!(form, ColumnMapping::Values(1) | ColumnMapping::Fields(_))
                    && UNNEST.is_some_and(|unnest| std::ptr::eq(unnest, call.function)) =>
            {
                Source::Elements(array.clone(), 0)
            }
            _ => Source::BuiltIn(Mutex::new(call.begin(args, cx)?)),
        })
    }

    fn of_row(values: Vec<Datum>) -> Source {
        let rows: Rows = Box::new(std::iter::once(Ok(values)));
        Source::BuiltIn(Mutex::new(rows))
    }

    /// Whether the source is known to have no more rows.
    fn is_drained(&mut self) -> bool {
        match self {
            Source::BuiltIn(rows) => rows.get_mut().size_hint().1 == Some(0),
            Source::UserDefined(..) => false,
            Source::Integers(range) => RangeInclusive::is_empty(range),
            Source::BigIntegers(range) => RangeInclusive::is_empty(range),
            Source::Elements(array, position) => *position == array.items.len(),
        }
    }
}

impl Running {
    /// Starts the functions for one input row. With `is_on_demand`, SQL functions may stop early. With
    /// `columns`, a routine runs to its end and may omit its other columns.
    async fn begin(
        items: &[FunctionScanItem],
        row: &[Datum],
        is_on_demand: bool,
        columns: Option<&Arc<[usize]>>,
        spare: &mut SpareLists,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Running> {
        let mut sources = std::mem::take(&mut spare.sources);
        sources.reserve_exact(items.len());
        for item in items {
            yielding::yield_if_due_amortized().await;
            let mut args = std::mem::take(&mut spare.args);
            {
                let (eval, exprs) = (cx.eval_context(), item.source.exprs());
                args.reserve_exact(exprs.len());
                for expr in exprs {
                    args.push(evaluate!(cx, &eval, expr, row).into_owned());
                }
            }
            let source = match &item.source {
                RowsSource::Call(call) => {
                    let source = Source::of_call(call, &item.form, &args, &cx.eval_context())?;
                    args.clear();
                    spare.args = args;
                    Some(source)
                }
                RowsSource::Value(_) => Some(Source::of_row(args)),
                RowsSource::Foreign(scan) => {
                    Some(Source::UserDefined(None, cx.routines.foreign_rows(scan, args, cx).await?))
                }
                // A function that does not return a set returns one row of NULLs.
                RowsSource::Routine(call, _)
                    if call.callee.routine.strict && args.iter().any(Datum::is_null) =>
                {
                    (!call.callee.routine.gives_rows).then(|| Source::of_row(vec![Datum::Null; item.width()]))
                }
                RowsSource::Routine(call, declared) => {
                    let (callee, declared) = (&call.callee, declared.as_ref());
                    let whole = |rows| PartialSet { rows, rest: None };
                    let rows = match columns {
                        Some(used) => {
                            whole(cx.routines.rows_for_columns((callee, used), args, declared, cx).await?)
                        }
                        None if is_on_demand => cx.routines.first_rows(callee, args, declared, cx).await?,
                        None => whole(cx.routines.rows(callee, args, declared, cx).await?),
                    };
                    Some(Source::UserDefined(None, rows))
                }
            };
            sources.push(source);
        }
        Ok(Running(sources))
    }

    /// Ends the functions that are known to have no more rows, and returns whether all have ended. This saves building a
    /// row only to discard it.
    #[inline]
    fn end_drained(&mut self) -> bool {
        let mut have_ended = true;
        for source in &mut self.0 {
            if source.as_mut().is_some_and(Source::is_drained) {
                *source = None;
            }
            have_ended &= source.is_none();
        }
        have_ended
    }

    fn has_routine(&self) -> bool {
        self.0.iter().any(|source| matches!(source, Some(Source::UserDefined(..))))
    }

    /// Fetches the next row of each user-defined function. Returns false if a function would have to run
    /// before the consumer has seen the rows in `out`.
    async fn fetch(&mut self, out: &RowBatch, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        for source in self.0.iter_mut().flatten() {
            let Source::UserDefined(at_hand, set) = source else { continue };
            while at_hand.is_none() {
                *at_hand = set.rows.next_row().await?;
                if at_hand.is_some() || set.rest.is_none() {
                    break;
                }
                let Some(rest) = set.rest.take_if(|_| out.is_empty()) else { return Ok(false) };
                *set = rest.resume(cx).await?;
            }
        }
        Ok(true)
    }

    /// Appends the next values of every function. Returns false and appends nothing when all functions have ended.
    fn put_next(&mut self, items: &[FunctionScanItem], out: &mut Vec<Datum>) -> SqlResult<bool> {
        let (start, mut has_row) = (out.len(), false);
        for (running, item) in self.0.iter_mut().zip(items) {
            let next = match running.as_mut() {
                Some(Source::BuiltIn(rows)) => rows.get_mut().next().transpose()?,
                Some(Source::UserDefined(at_hand, _)) => at_hand.take(),
                Some(Source::Integers(range)) => {
                    if let Some(n) = range.next() {
                        has_row = true;
                        out.push(Datum::Int4(n));
                        continue;
                    }
                    None
                }
                Some(Source::BigIntegers(range)) => {
                    if let Some(n) = range.next() {
                        has_row = true;
                        out.push(Datum::Int8(n));
                        continue;
                    }
                    None
                }
                Some(Source::Elements(array, position)) => {
                    if let Some(element) = array.items.get(*position) {
                        (has_row, *position) = (true, *position + 1);
                        append_element(element, &item.form, out);
                        continue;
                    }
                    None
                }
                None => None,
            };
            match next {
                Some(values) => {
                    has_row = true;
                    item.append_output_columns(values, out)?;
                }
                None => {
                    *running = None;
                    out.extend(std::iter::repeat_n(Datum::Null, item.width()));
                }
            }
        }
        if !has_row {
            out.truncate(start);
        }
        Ok(has_row)
    }
}

/// Appends an element of an array, or its fields.
fn append_element(element: &Datum, form: &ColumnMapping, out: &mut Vec<Datum>) {
    let ColumnMapping::Fields(width) = form else { return out.push(element.clone()) };
    let end = out.len() + width;
    if let Some(record) = element.as_record() {
        out.extend_from_slice(&record.values);
    }
    out.resize_with(end, Datum::default);
}

/// Tracks the row, byte and time limits of an output batch.
struct BatchLimits {
    pace: YieldCheck,
    bytes: usize,
}

impl BatchLimits {
    fn new() -> BatchLimits {
        BatchLimits { pace: YieldCheck::default(), bytes: 0 }
    }

    /// Counts the last row of `out`, and returns whether the batch may take another.
    fn has_room(&mut self, out: &RowBatch) -> bool {
        if let Some(last) = out.len().checked_sub(1) {
            self.bytes += heap_size(out.row(last));
        }
        out.len() < BATCH && self.bytes < BATCH_BYTES
    }

    fn has_time(&mut self) -> bool {
        !self.pace.should_yield()
    }
}

/// Whether PostgreSQL would make the query of a function in FROM a part of the calling query.
fn is_inlinable(item: &FunctionScanItem) -> bool {
    let RowsSource::Routine(call, _) = &item.source else { return false };
    let routine = &call.callee.routine;
    routine.volatility != Volatility::Volatile
        && !(routine.strict || routine.definer)
        && routine.settings.is_empty()
        && parsed_body(routine).is_ok_and(|body| matches!(&body.kind, BodyKind::Sql(all) if all.len() == 1))
}

/// The executor node for set-returning functions in FROM.
pub struct FunctionScanNode {
    items: Arc<Vec<FunctionScanItem>>,
    ordinality: bool,
    width: usize,
    running: Option<Running>,
    spare: SpareLists,
    count: i64,
    /// The columns that the consumer reads, in order, if a routine may omit the others.
    used_columns: Option<Arc<[usize]>>,
    /// Whether SQL functions compute their rows only as the consumer asks for them.
    is_on_demand: bool,
}

impl FunctionScanNode {
    pub(super) fn new(items: Arc<Vec<FunctionScanItem>>, ordinality: bool) -> FunctionScanNode {
        let width = items.iter().map(FunctionScanItem::width).sum::<usize>() + usize::from(ordinality);
        FunctionScanNode {
            items,
            ordinality,
            width,
            running: None,
            spare: SpareLists::default(),
            count: 0,
            used_columns: None,
            is_on_demand: false,
        }
    }

    /// Returns to the start, if this is the node for `items`.
    pub(super) fn rescan(&mut self, items: &Arc<Vec<FunctionScanItem>>) -> bool {
        self.spare.reclaim(&mut self.running);
        self.count = 0;
        Arc::ptr_eq(&self.items, items)
    }

    /// Hints that the consumer will stop early. As in PostgreSQL, most functions in FROM still run to their end.
    pub(super) fn hint_early_stop(&mut self) {
        self.is_on_demand = !self.ordinality && matches!(&self.items[..], [only] if is_inlinable(only));
    }

    /// Whether the node returns just the rows of one routine, with several columns.
    pub(super) fn can_omit_columns(&self) -> bool {
        let [FunctionScanItem { source, form }] = &self.items[..] else { return false };
        !self.ordinality && matches!((source, form), (RowsSource::Routine(..), ColumnMapping::Values(2..)))
    }

    /// See [`Node::hint_used_columns`].
    pub(super) fn hint_used_columns(&mut self, mut used: Vec<usize>) {
        used.sort_unstable();
        used.dedup();
        if self.can_omit_columns() && used.len() < self.width {
            self.used_columns = Some(used.into());
        }
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.running.as_ref().is_some_and(|running| running.0.iter().all(Option::is_none))
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        self.start(cx).await?;
        let (items, used) = (&self.items, self.used_columns.as_ref().filter(|_| !self.is_on_demand));
        let Some(running) = &mut self.running else { return Ok(None) };
        let mut out = RowBatch::new(self.width);
        // The rows of a single function need no lockstep.
        if !self.ordinality && matches!(items[..], [FunctionScanItem { form: ColumnMapping::Values(_), .. }])
        {
            match &mut running.0[0] {
                Some(Source::Integers(range)) => {
                    out.reserve(range.size_hint().0.min(BATCH));
                    range.by_ref().take(BATCH).for_each(|n| out.push([Datum::Int4(n)]));
                    if out.len() < BATCH {
                        running.0[0] = None;
                    }
                    return Ok((!out.is_empty()).then_some(out));
                }
                Some(Source::BigIntegers(range)) => {
                    out.reserve(range.size_hint().0.min(BATCH));
                    range.by_ref().take(BATCH).for_each(|n| out.push([Datum::Int8(n)]));
                    if out.len() < BATCH {
                        running.0[0] = None;
                    }
                    return Ok((!out.is_empty()).then_some(out));
                }
                Some(Source::UserDefined(None, PartialSet { rows, rest: None })) => {
                    let batch = rows.next_batch().await?;
                    if batch.is_none() || rows.is_exhausted() {
                        running.0[0] = None;
                    }
                    return Ok(batch.map(|batch| match used {
                        Some(used) if batch.width() < self.width => batch.into_width(self.width, used),
                        _ => batch,
                    }));
                }
                _ => {}
            }
        }
        out.reserve(match running.0.first() {
            Some(Some(Source::Elements(array, position))) => (array.items.len() - position).min(BATCH),
            _ => FIRST_CAPACITY,
        });
        self.append_rows(&[], &mut out, cx).await?;
        Ok((!out.is_empty()).then_some(out))
    }

    pub(super) fn are_built_in(&self) -> bool {
        self.items.iter().all(|item| matches!(item.source, RowsSource::Call(_)))
    }

    /// Like [`FunctionScanNode::next`] for built-in functions, but appends the rows to the batch of a LATERAL join, each after
    /// the values of `left`. Returns whether there were any.
    pub(super) async fn join_rows(
        &mut self,
        left: &[Datum],
        out: &mut RowBatch,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<bool> {
        self.start(cx).await?;
        let before = out.len();
        let appended = self.append_rows(left, out, cx).await;
        appended.inspect_err(|_| out.truncate(before))?;
        Ok(out.len() > before)
    }

    /// Starts the functions, unless they are running.
    async fn start(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        if self.running.is_none() {
            let used = self.used_columns.as_ref().filter(|_| !self.is_on_demand);
            let running =
                Running::begin(&self.items, &[], self.is_on_demand, used, &mut self.spare, cx).await?;
            self.running = Some(running);
        }
        Ok(())
    }

    /// Appends the next rows of the running functions, each after the values of `prefix`, until `out` is full.
    async fn append_rows(
        &mut self,
        prefix: &[Datum],
        out: &mut RowBatch,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let Some(running) = &mut self.running else { return Ok(()) };
        let (has_routine, mut room) = (running.has_routine(), BatchLimits::new());
        let timed_from = if has_routine { 0 } else { out.len() + UNTIMED_ROWS };
        while !running.end_drained() {
            if has_routine && !running.fetch(out, cx).await? {
                break;
            }
            let has_row = out.push_with(|data| {
                data.extend_from_slice(prefix);
                let has_row = running.put_next(&self.items, data)?;
                if has_row && self.ordinality {
                    self.count += 1;
                    data.push(Datum::Int8(self.count));
                }
                SqlResult::Ok(has_row)
            })?;
            if !has_row || !room.has_room(out) || (out.len() >= timed_from && !room.has_time()) {
                break;
            }
        }
        Ok(())
    }
}

/// Whether a set is part of a larger expression of a select list. The sets follow `width` input columns.
fn has_inner_set(list: &[Expr], width: usize) -> bool {
    list.iter().any(|expr| {
        !matches!(expr, Expr::Column(_))
            && expr.any_subexpr(&mut |part| matches!(part, Expr::Column(n) if *n >= width))
    })
}

/// The executor node that runs the set-returning functions of a select list for each input row.
pub struct ProjectSetNode {
    input: Node,
    sets: Arc<Vec<FunctionScanItem>>,
    /// The current input batch.
    batch: RowBatch,
    /// The index in `batch` of the row for which the functions are running.
    row: usize,
    running: Option<Running>,
    spare: SpareLists,
    /// Whether the rows of one input row are returned before the functions run for the next.
    is_stepwise: bool,
    /// Whether SQL functions compute their rows only as the consumer asks for them.
    is_on_demand: bool,
    /// The select list above, if it has side effects and, once the input's width is known, no inner set.
    select_list: Option<Arc<Vec<Expr>>>,
    /// Whether `select_list` must still be evaluated for the previous input row.
    has_ended_row: bool,
}

impl ProjectSetNode {
    pub(super) fn new(input: Node, sets: Arc<Vec<FunctionScanItem>>) -> ProjectSetNode {
        let is_stepwise = sets.iter().any(|set| set.source.is_volatile());
        // The effects of functions in lockstep alternate.
        let is_on_demand = is_stepwise && sets.len() > 1;
        ProjectSetNode {
            input,
            sets,
            batch: RowBatch::new(0),
            row: 0,
            running: None,
            spare: SpareLists::default(),
            is_stepwise,
            is_on_demand,
            select_list: None,
            has_ended_row: false,
        }
    }

    pub(super) fn set_select_list(&mut self, list: &Arc<Vec<Expr>>) {
        if list.iter().any(Expr::has_side_effects) {
            self.select_list = Some(list.clone());
        }
    }

    /// Evaluates the other columns once more and discards them, as PostgreSQL does in the attempt that finds
    /// the sets exhausted.
    async fn end_row(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let Some(list) = self.select_list.clone() else { return Ok(()) };
        for expr in list.iter() {
            if expr.has_side_effects() {
                cx.value(expr, self.batch.row(self.row - 1)).await?;
            }
        }
        Ok(())
    }

    pub(super) fn is_exhausted(&self) -> bool {
        self.row == self.batch.len() && !self.has_ended_row && self.input.is_exhausted()
    }

    /// Hints that the consumer will stop early; see [`Node::hint_early_stop`].
    pub(super) fn hint_early_stop(&mut self) {
        (self.is_stepwise, self.is_on_demand) = (true, true);
        self.input.hint_early_stop(false);
    }

    pub(super) async fn next(&mut self, cx: &mut ExecCx<'_>) -> SqlResult<Option<RowBatch>> {
        loop {
            if std::mem::take(&mut self.has_ended_row) {
                Box::pin(self.end_row(cx)).await?;
            }
            if self.row == self.batch.len() {
                let Some(batch) = self.input.next_boxed(cx).await? else { return Ok(None) };
                if self.batch.is_empty()
                    && self.select_list.take_if(|list| has_inner_set(list, batch.width())).is_some()
                {
                    self.is_stepwise = true;
                }
                (self.batch, self.row) = (batch, 0);
            }
            let mut out = RowBatch::new(self.batch.width() + self.sets.len());
            self.fill(cx, &mut out).await?;
            if !out.is_empty() {
                return Ok(Some(out));
            }
            yielding::yield_if_due().await;
        }
    }

    /// Appends output rows until `out` is full or the current input batch is used up.
    async fn fill(&mut self, cx: &mut ExecCx<'_>, out: &mut RowBatch) -> SqlResult<()> {
        let mut room = BatchLimits::new();
        while self.row < self.batch.len() && room.has_room(out) && room.has_time() {
            let row = self.batch.row(self.row);
            let running = match &mut self.running {
                Some(running) => running,
                None => {
                    let begun =
                        Running::begin(&self.sets, row, self.is_on_demand, None, &mut self.spare, cx).await?;
                    self.running.insert(begun)
                }
            };
            if running.has_routine() && !running.fetch(out, cx).await? {
                break;
            }
            let has_row = !running.end_drained()
                && out.push_with(|data| {
                    data.extend(row.iter().cloned());
                    running.put_next(&self.sets, data)
                })?;
            if !has_row {
                self.spare.reclaim(&mut self.running);
                self.row += 1;
                self.has_ended_row = self.select_list.is_some();
                if self.has_ended_row || self.is_stepwise && !out.is_empty() {
                    break;
                }
            }
        }
        Ok(())
    }
}
