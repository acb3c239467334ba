//! The evaluator. It evaluates operands from left to right, each at most once; `suspend` explains how it waits.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::mem::MaybeUninit;

use sextant_values::operators::{Binary, CONCAT};
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, oids, sqlstate};

use crate::arguments::{Arguments, FEW_ARGUMENTS};
use crate::guards::is_guarded;
use crate::operators::{self, SHORT_OPERAND_BYTES, arithmetic, try_compare};
use crate::suspend::{Entry, Interrupt, Resume, Start, Step, Suspended};
use crate::{Cast, EvalCx, Expr, sequence, subscripts};

pub(crate) type Value<'a> = Cow<'a, Datum>;

#[inline(always)]
pub(crate) fn owned<'a>(datum: Datum) -> Step<Value<'a>> {
    Ok(Cow::Owned(datum))
}

#[inline(always)]
fn boolean<'a>(value: Option<bool>) -> Step<Value<'a>> {
    match value {
        Some(value) => owned(Datum::Bool(value)),
        None => owned(Datum::Null),
    }
}

/// Whether a value can be forgotten, which saves the call of its destructor.
#[inline(always)]
fn needs_no_drop(value: &Step<Value<'_>>) -> bool {
    match value {
        Ok(Cow::Borrowed(_)) => true,
        Ok(Cow::Owned(value)) => value.is_plain(),
        Err(_) => false,
    }
}

/// Drops a result. It is a macro because passing the result to a function would copy it.
macro_rules! discard {
    ($value:ident) => {
        if needs_no_drop(&$value) {
            std::mem::forget($value);
        }
    };
}

impl Expr {
    /// Evaluates the expression for a row, up to the first call that must wait.
    #[inline]
    pub fn start<'a>(&'a self, row: &'a [Datum], cx: &EvalCx<'a>) -> Step<Cow<'a, Datum>> {
        match self {
            Expr::Column(n) => Ok(Cow::Borrowed(&row[*n])),
            Expr::Const(value) => Ok(Cow::Borrowed(value)),
            _ => self.start_tree(row, cx),
        }
    }

    /// Keeps the generic evaluator from being compiled again in the crates of callers.
    #[inline(never)]
    fn start_tree<'a>(&'a self, row: &'a [Datum], cx: &EvalCx<'a>) -> Step<Value<'a>> {
        self.run(row, cx, &mut Start)
    }

    /// Like [`Expr::start`], for the question whether a condition is TRUE. As in PostgreSQL, an AND then stops
    /// at the first operand that is FALSE or NULL.
    pub fn start_test(&self, row: &[Datum], cx: &EvalCx<'_>) -> Step<bool> {
        self.test(row, cx, &mut Start).map_err(as_test)
    }

    /// Continues a suspended evaluation of this expression over the same row, with the result of its call.
    pub fn resume<'a>(
        &'a self,
        row: &'a [Datum],
        cx: &EvalCx<'a>,
        suspended: Suspended,
        result: Datum,
    ) -> Step<Cow<'a, Datum>> {
        let entry = &mut Resume { frames: suspended.frames, result: Some(result) };
        match suspended.is_test {
            true => owned(Datum::Bool(self.test(row, cx, entry).map_err(as_test)?)),
            false => self.run(row, cx, entry),
        }
    }

    /// Evaluates the expression where no statement is running. Fails with 0A000 if it would have to wait.
    pub fn eval<'a>(&'a self, row: &'a [Datum], cx: &'a EvalCx<'_>) -> SqlResult<Cow<'a, Datum>> {
        self.start(row, cx).map_err(Interrupt::into_error)
    }

    /// Tests a condition like [`Expr::start_test`]. Fails with 0A000 if it would have to wait.
    pub fn is_true(&self, row: &[Datum], cx: &EvalCx<'_>) -> SqlResult<bool> {
        self.start_test(row, cx).map_err(Interrupt::into_error)
    }

    fn test(&self, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<bool> {
        let Expr::And(parts) = self else { return Ok(self.truth(row, cx, entry)? == Some(true)) };
        for (n, part) in parts.iter().enumerate().skip(entry.position()) {
            match part.test(row, cx, entry) {
                Ok(true) => {}
                Err(stop) if !is_guarded(&stop, part, &parts[n + 1..], row, cx) => return Err(stop.at(n)),
                _ => return Ok(false),
            }
        }
        Ok(true)
    }

    /// Evaluates a boolean expression. `None` stands for NULL.
    #[inline]
    pub(crate) fn truth(&self, row: &[Datum], cx: &EvalCx<'_>, entry: &mut impl Entry) -> Step<Option<bool>> {
        match self {
            Expr::Compare(op, ty, pair) => return comparison(*op, ty, pair, row, cx, entry),
            Expr::And(parts) => return connective(false, parts, row, cx, entry),
            Expr::Or(parts) => return connective(true, parts, row, cx, entry),
            _ => {}
        }
        let value = self.run(row, cx, entry);
        let truth = match value {
            Ok(ref value) => {
                if let Datum::Bool(truth) = **value {
                    Some(truth)
                } else {
                    None
                }
            }
            Err(stop) => return Err(stop),
        };
        discard!(value);
        Ok(truth)
    }

    #[inline(always)]
    pub(crate) fn run<'a>(
        &'a self,
        row: &'a [Datum],
        cx: &EvalCx<'a>,
        entry: &mut impl Entry,
    ) -> Step<Value<'a>> {
        match self {
            Expr::Column(n) => Ok(Cow::Borrowed(&row[*n])),
            Expr::Const(value) => Ok(Cow::Borrowed(value)),
            Expr::Binary(operator, pair) if !std::ptr::eq(*operator, &CONCAT) => {
                binary(operator, pair, row, cx, entry)
            }
            Expr::Field(of, n)
                if let Expr::Column(column) = **of
                    && let Datum::Record(record) = &row[column]
                    && let Some(value) = record.values.get(*n) =>
            {
                Ok(Cow::Borrowed(value))
            }
            _ => self.run_node(row, cx, entry),
        }
    }

    /// Dispatches on the common kinds of node. Their code is elsewhere, to keep this function's frame small.
    #[inline(never)]
    fn run_node<'a>(&'a self, row: &'a [Datum], cx: &EvalCx<'a>, entry: &mut impl Entry) -> Step<Value<'a>> {
        match self {
            Expr::Param(n) if *n < cx.params.len() => Ok(Cow::Borrowed(&cx.params[*n])),
            Expr::Outer(n) if *n < cx.outer_values.len() => Ok(Cow::Borrowed(&cx.outer_values[*n])),
            Expr::Compare(op, ty, pair) => boolean(comparison(*op, ty, pair, row, cx, entry)?),
            Expr::And(parts) => boolean(connective(false, parts, row, cx, entry)?),
            Expr::Or(parts) => boolean(connective(true, parts, row, cx, entry)?),
            Expr::Cast(of) => cast(of, row, cx, entry),
            Expr::Binary(_, pair) => concatenation(pair, row, cx, entry),
            Expr::Call(call) if call.function.variadic => subscripts::run_variadic(call, row, cx, entry),
            Expr::Call(call) => call.run(row, cx, entry),
            Expr::Routine(call) => call.run(row, cx, entry),
            Expr::Field(of, n) => field(of, *n, row, cx, entry),
            Expr::Case(whens, otherwise) => case(whens, otherwise, row, cx, entry),
            Expr::MinMax(greatest, ty, args) => extreme(*greatest, *ty, args, row, cx, entry),
            _ => self.run_rare(row, cx, entry),
        }
    }

    #[inline(never)]
    fn run_rare<'a>(&'a self, row: &'a [Datum], cx: &EvalCx<'a>, entry: &mut impl Entry) -> Step<Value<'a>> {
        match self {
            Expr::Unary(operator, arg) => match &*arg.run(row, cx, entry)? {
                Datum::Null => owned(Datum::Null),
                value => owned((operator.run)(value)?),
            },
            Expr::Not(arg) => boolean(arg.truth(row, cx, entry)?.map(|truth| !truth)),
            Expr::IsNull(not, arg) => owned(Datum::Bool(match &*arg.run(row, cx, entry)? {
                // A row is NULL when all of its fields are, and not NULL when none is.
                Datum::Record(record) => record.values.iter().all(|value| value.is_null() != *not),
                value => value.is_null() != *not,
            })),
            Expr::IsBool(wanted, not, arg) => {
                owned(Datum::Bool((arg.truth(row, cx, entry)? == Some(*wanted)) != *not))
            }
            Expr::Distinct(not, ty, pair) => with_pair((&pair.0, &pair.1), row, cx, entry, |a, b| {
                let distinct = try_compare(a, b, *ty)?.map_or(a.is_null() != b.is_null(), Ordering::is_ne);
                owned(Datum::Bool(distinct != *not))
            }),
            Expr::In(needle, list, ty, not) => {
                boolean(list.find(needle, *ty, row, cx, entry)?.map(|found| found != *not))
            }
            Expr::Subquery(n) => Ok(Cow::Borrowed(cx.subquery(*n, entry)?.value()?)),
            Expr::InSubquery(needle, n, ty, not) => {
                // As in PostgreSQL, the subquery runs before the operand is evaluated.
                if entry.position() == 0 {
                    cx.subquery(*n, entry).map_err(|stop| stop.at(0))?;
                }
                let values = cx.subquery_values(*n)?;
                if values.has_no_rows() && needle.is_volatile() {
                    return boolean(Some(*not));
                }
                let needle = needle.run(row, cx, entry).map_err(|stop| stop.at(1))?;
                boolean(values.contains(&needle, *ty)?.map(|found| found != *not))
            }
            Expr::SubPlan(plan) => owned(plan.run(None, row, cx, entry)?),
            Expr::Switch(switch) => switch.run(row, cx, entry),
            Expr::Coalesce(args) => {
                for (n, arg) in args.iter().enumerate().skip(entry.position()) {
                    let value = arg.run(row, cx, entry).map_err(|stop| stop.at(n))?;
                    if !value.is_null() {
                        return Ok(value);
                    }
                }
                owned(Datum::Null)
            }
            Expr::Domain(arg, rules) => {
                let (_, value) = first_operand(arg, row, cx, entry)?;
                rules.run(&value, cx, entry).map_err(|stop| stop.holding(0, &value))?;
                Ok(value)
            }
            Expr::Quantified(of) => boolean(of.run(row, cx, entry)?),
            Expr::Row(shape, fields) => {
                let values = entry.restore().map(|frame| frame.values).unwrap_or_default();
                owned(Datum::record(shape.clone(), collect(fields, values, row, cx, entry)?).checked_size()?)
            }
            Expr::NextVal(of) => {
                owned(entry.result().map_or_else(|| sequence::checked_next_value(cx, of), Ok)?)
            }
            Expr::Param(n) => {
                let message = format!("there is no parameter ${}", n + 1);
                Err(SqlError::new(sqlstate::UNDEFINED_PARAMETER, message).into())
            }
            _ => Err(SqlError::internal("cannot evaluate this kind of expression in this context").into()),
        }
    }
}

#[cold]
fn as_test(mut interrupt: Interrupt) -> Interrupt {
    if let Interrupt::Waiting(suspended) = &mut interrupt {
        suspended.is_test = true;
    }
    interrupt
}

/// Evaluates a node's first operand, or restores it. Also returns the position at which the node continues.
/// The node must save the operand with [`Interrupt::holding`].
#[inline(always)]
pub(crate) fn first_operand<'a>(
    expr: &'a Expr,
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<(usize, Value<'a>)> {
    if let Some(mut frame) = entry.restore()
        && let Some(value) = frame.values.pop()
    {
        return Ok((frame.position, Cow::Owned(value)));
    }
    match expr.run(row, cx, entry) {
        Ok(value) => Ok((0, value)),
        Err(stop) => Err(stop.at(0)),
    }
}

/// Evaluates two operands, and binds each one's result and a reference to its value.
///
/// The values stay in the results that hold them. Copying a value that has just been written stalls the processor.
macro_rules! operands {
    (
        ($first:ident, $a:ident) = $left:expr,
        ($second:ident, $b:ident) = $right:expr,
        $row:ident, $cx:ident, $entry:ident
    ) => {
        let $first = match $entry.restore().and_then(|mut frame| frame.values.pop()) {
            Some(value) => owned(value),
            None => $left.run($row, $cx, $entry),
        };
        let $a: &Datum = match $first {
            Ok(ref value) => value,
            Err(stop) => return Err(stop.at(0)),
        };
        let $second = $right.run($row, $cx, $entry);
        let $b: &Datum = match $second {
            Ok(ref value) => value,
            Err(stop) => return Err(stop.holding(0, $a)),
        };
    };
}

/// Evaluates two operands for `apply`, which must not wait.
#[inline(always)]
fn with_pair<T>(
    (left, right): (&Expr, &Expr),
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
    apply: impl FnOnce(&Datum, &Datum) -> Step<T>,
) -> Step<T> {
    operands!((first, a) = left, (second, b) = right, row, cx, entry);
    let result = apply(a, b);
    discard!(first);
    discard!(second);
    result
}

/// Evaluates the arguments of a call for `apply`, which may wait.
#[inline(always)]
pub(crate) fn with_operands<E: Entry, T>(
    exprs: &[Expr],
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut E,
    apply: impl FnOnce(&[Datum], &mut E) -> Step<T>,
) -> Step<T> {
    with_values(exprs, row, cx, entry, |values, entry| {
        // The result is changed in place, because `map_err` would copy a value too.
        let mut result = apply(values, entry);
        if let Err(Interrupt::Waiting(suspended)) = &mut result {
            suspended.save(0, values.to_vec());
        }
        result
    })
}

/// Like [`with_operands`], but saves no frame if `apply` waits. Its result is therefore not copied.
#[inline(always)]
pub(crate) fn with_values<E: Entry, T>(
    exprs: &[Expr],
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut E,
    apply: impl FnOnce(&[Datum], &mut E) -> Step<T>,
) -> Step<T> {
    let mut space = [const { MaybeUninit::uninit() }; FEW_ARGUMENTS];
    let mut few = Arguments::new(&mut space);
    let many;
    let values: &[Datum] = match entry.restore() {
        None if exprs.len() <= FEW_ARGUMENTS => {
            for expr in exprs {
                match expr.run(row, cx, entry) {
                    Ok(value) => few.push(value),
                    Err(stop) => return Err(stop.saving(0, few.as_slice().to_vec())),
                }
            }
            few.as_slice()
        }
        frame => {
            many = collect(exprs, frame.map(|frame| frame.values).unwrap_or_default(), row, cx, entry)?;
            &many
        }
    };
    apply(values, entry)
}

/// Completes `values`, which holds the values of the first expressions. An interrupt saves them as a frame.
fn collect(
    exprs: &[Expr],
    mut values: Vec<Datum>,
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<Vec<Datum>> {
    let rest = &exprs[values.len()..];
    values.reserve_exact(rest.len());
    for expr in rest {
        match expr.run(row, cx, entry) {
            Ok(value) => values.push(value.into_owned()),
            Err(stop) => return Err(stop.saving(0, values)),
        }
    }
    Ok(values)
}

#[inline(never)]
fn binary<'a>(
    operator: &'static Binary,
    pair: &(Expr, Expr),
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    operands!((first, a) = pair.0, (second, b) = pair.1, row, cx, entry);
    if let (Datum::Int4(a), Datum::Int4(b)) = (a, b)
        && let Some(Ok(result)) = arithmetic(operator, i64::from(*a), i64::from(*b)).map(i32::try_from)
    {
        std::mem::forget((first, second));
        return owned(Datum::Int4(result));
    }
    if let (Datum::Int8(a), Datum::Int8(b)) = (a, b)
        && let Some(result) = arithmetic(operator, *a, *b)
    {
        std::mem::forget((first, second));
        return owned(Datum::Int8(result));
    }
    operators::apply(operator, a, b, cx)
}

/// Evaluates `||`. A chain of short strings grows in the first one that was computed.
#[inline(never)]
fn concatenation<'a>(
    pair: &'a (Expr, Expr),
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let (_, mut left) = first_operand(&pair.0, row, cx, entry)?;
    let right = pair.1.run(row, cx, entry).map_err(|stop| stop.holding(0, &left))?;
    if let (Cow::Owned(Datum::Text(text)), Datum::Text(tail)) = (&mut left, &*right)
        && text.len() + tail.len() < SHORT_OPERAND_BYTES
    {
        text.append(tail)?;
        return Ok(left);
    }
    operators::apply(&CONCAT, &left, &right, cx)
}

#[inline(never)]
fn comparison(
    op: Comparison,
    ty: &SqlType,
    pair: &(Expr, Expr),
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<Option<bool>> {
    with_pair((&pair.0, &pair.1), row, cx, entry, |a, b| {
        if let (Datum::Text(a), Datum::Text(b), Comparison::Eq | Comparison::Ne) = (a, b, op)
            && matches!(ty.oid, oids::TEXT | oids::VARCHAR)
            && ty.text_order().is_byte_order()
            && a.len() < SHORT_OPERAND_BYTES
        {
            let (a, b) = (a.as_bytes(), b.as_bytes());
            // Most strings that differ do so in their length or their first byte, which saves a call.
            let is_equal = a.len() == b.len() && a.first() == b.first() && (a.len() <= 1 || a == b);
            return Ok(Some(is_equal == (op == Comparison::Eq)));
        }
        Ok(operators::order(a, b, ty, cx)?.map(|order| op.is_satisfied_by(order)))
    })
}

#[inline(never)]
fn cast<'a>(of: &'a Cast, row: &'a [Datum], cx: &EvalCx<'a>, entry: &mut impl Entry) -> Step<Value<'a>> {
    match of.expr.run(row, cx, entry) {
        Ok(ref value) => of.apply(value, cx),
        Err(stop) => Err(stop),
    }
}

/// Evaluates OR if `decisive` is true, and otherwise AND. The decisive value takes precedence over NULL.
#[inline(never)]
fn connective(
    decisive: bool,
    parts: &[Expr],
    row: &[Datum],
    cx: &EvalCx<'_>,
    entry: &mut impl Entry,
) -> Step<Option<bool>> {
    let position = entry.position();
    let mut has_null = position % 2 == 1;
    for (n, part) in parts.iter().enumerate().skip(position / 2) {
        match part.truth(row, cx, entry).map_err(|stop| stop.at(2 * n + usize::from(has_null)))? {
            Some(truth) if truth == decisive => return Ok(Some(decisive)),
            truth => has_null |= truth.is_none(),
        }
    }
    Ok((!has_null).then_some(!decisive))
}

/// Evaluates CASE. Position `2n` is the condition of branch `n`, and `2n + 1` is its result.
#[inline(never)]
fn case<'a>(
    whens: &'a [(Expr, Expr)],
    otherwise: &'a Expr,
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let position = entry.position();
    for (n, (when, then)) in whens.iter().enumerate().skip(position / 2) {
        if position == 2 * n + 1 || when.truth(row, cx, entry).map_err(|stop| stop.at(2 * n))? == Some(true) {
            return then.run(row, cx, entry).map_err(|stop| stop.at(2 * n + 1));
        }
    }
    otherwise.run(row, cx, entry).map_err(|stop| stop.at(2 * whens.len()))
}

#[inline(never)]
fn field<'a>(
    of: &'a Expr,
    n: usize,
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let whole = match of {
        Expr::SubPlan(plan) => Cow::Owned(plan.run(Some(n), row, cx, entry)?),
        _ => of.run(row, cx, entry)?,
    };
    match whole {
        Cow::Borrowed(Datum::Record(record)) if n < record.values.len() => {
            Ok(Cow::Borrowed(&record.values[n]))
        }
        _ => owned(whole.as_record().and_then(|record| record.values.get(n)).cloned().unwrap_or_default()),
    }
}

#[inline(never)]
fn extreme<'a>(
    greatest: bool,
    ty: SqlType,
    args: &'a [Expr],
    row: &'a [Datum],
    cx: &EvalCx<'a>,
    entry: &mut impl Entry,
) -> Step<Value<'a>> {
    let (position, saved) = entry.progress();
    let mut best: Value<'a> = Cow::Owned(saved.unwrap_or_default());
    let better = if greatest { Ordering::Greater } else { Ordering::Less };
    for (n, arg) in args.iter().enumerate().skip(position) {
        let value = arg.run(row, cx, entry).map_err(|stop| stop.holding(n, &best))?;
        if best.is_null()
            || !value.is_null()
                && operators::order(&value, &best, &ty, cx)?.is_none_or(|order| order == better)
        {
            best = value;
        }
    }
    Ok(best)
}
