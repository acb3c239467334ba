//! Selectivity estimation from the column statistics of ANALYZE. Without statistics, it uses defaults modeled on PostgreSQL's.

use std::cmp::Ordering;

use sextant_catalog::{ColumnStatistics, TableInfo};
use sextant_expr::{Expr, has_leakproof_comparisons, immutable};
use sextant_values::{Comparison, Datum, SqlType, compare};

use super::access::Bound;
use super::box_search;
use super::element_selectivity::{self, default_selectivity};
use super::plan_time::{assumed_value, is_point_in_time};
use super::term::{TermKind, term};

/// The default selectivity of an equality.
const EQUAL: f64 = 0.005;
/// The default selectivity of a range with one bound. PostgreSQL uses one third, but a parameterized range is
/// rarely that wide, and adaptive joins cope better with an underestimate than with an overestimate.
const BEYOND: f64 = 0.05;
/// The default selectivity of a range with both bounds.
const BETWEEN: f64 = 0.005;
/// The default selectivity of an unrecognized condition.
const OTHER: f64 = 1.0 / 3.0;
/// The highest selectivity of `IN (subquery)`, whose values are known only at run time.
const LISTED: f64 = 0.02;
/// The assumed number of values in an array or subquery that is known only at run time.
pub(super) const LISTED_VALUES: f64 = 10.0;
/// The default number of distinct values in a column.
const VALUES: f64 = 200.0;

/// The least fraction of the rows that are assumed to be newer than the statistics, because a plan lasts until the next ANALYZE.
const RECENT_MIN: f64 = 0.002;
/// The least fraction of those rows that are assumed to lie above any lower bound.
const RECENT_ABOVE_MIN: f64 = 0.1;
/// The values of a column grow with time if they correlate this much with the order of the rows.
const ASCENDING: f64 = 0.9;

/// A table column whose statistics can be looked up.
#[derive(Clone, Copy)]
pub(super) struct TableColumn<'a> {
    pub(super) table: &'a TableInfo,
    pub(super) column: usize,
}

/// Maps an input column to the table column that it comes from.
pub(super) type Columns<'c, 'a> = &'c dyn Fn(usize) -> Option<TableColumn<'a>>;

impl<'a> TableColumn<'a> {
    fn statistics(self) -> Option<&'a ColumnStatistics> {
        self.table.column_statistics(self.column)
    }

    /// Returns the statistics if `value` may be compared with their values. As in PostgreSQL, only leakproof comparisons may see
    /// values from hidden rows.
    fn statistics_for(self, value: &Value) -> Option<&'a ColumnStatistics> {
        let is_leakproof = || value.cast.is_none() && has_leakproof_comparisons(value.ty);
        self.statistics().filter(|_| !self.table.has_hidden_rows() || is_leakproof())
    }

    /// Returns the fraction of the rows that were written after ANALYZE, and so may have values that it has not seen.
    fn recent_share(self) -> f64 {
        (self.table.changes_since_analyze() as f64 / super::estimate::rows_of(self.table)).min(0.5)
    }

    /// Estimates the fraction of rows whose value is less than the bound of a range.
    fn below_bound(self, value: &Value, is_lower: bool) -> Option<f64> {
        let known = self.statistics_for(value)?;
        let share = below(known, value)?;
        let ([first, .., last], true) =
            (&known.histogram[..], known.correlation >= ASCENDING || is_point_in_time(known.ty))
        else {
            return Some(share);
        };
        // Recent rows are assumed to continue the histogram at its average density.
        let recent = self.recent_share().max(RECENT_MIN);
        let passed = match [first, last, &value.value].map(scalar) {
            [Some(first), Some(last), Some(bound)] if last > first => {
                (bound - last) / (last - first) * (1.0 - recent) / recent
            }
            _ if value.order(last)?.is_lt() => 0.5,
            _ => 0.0,
        };
        let passed = passed.clamp(0.0, if is_lower { 1.0 - RECENT_ABOVE_MIN } else { 1.0 });
        Some(share * (1.0 - recent) + (1.0 - known.nulls) * recent * passed)
    }

    /// Estimates the number of distinct values in the column.
    pub(super) fn distinct(self) -> f64 {
        let rows = super::estimate::rows_of(self.table);
        let is_unique = self.table.indexes.iter().any(|index| {
            let is_whole = index.is_always_unique() && index.predicate.is_none();
            is_whole && index.columns.len() == 1 && index.columns[0].column() == Some(self.column)
        });
        match self.statistics() {
            _ if is_unique => rows,
            Some(known) if known.distinct != 0.0 => known.estimated_distinct_count(rows),
            _ => VALUES.min(rows),
        }
    }
}

/// Estimates the combined selectivity of `filters`.
pub(super) fn combined_selectivity(filters: &[Expr], columns: Columns<'_, '_>) -> f64 {
    super::correlated::selectivity(filters, columns)
        .unwrap_or_else(|| independent_selectivity(filters, columns))
}

/// Estimates the combined selectivity of `filters` as if their columns were independent.
pub(super) fn independent_selectivity(filters: &[Expr], columns: Columns<'_, '_>) -> f64 {
    // The lower and upper bounds on a column are estimated together as one range.
    let mut ranges: Vec<(usize, Option<f64>, Option<f64>, f64)> = Vec::new();
    let mut share = 1.0;
    for filter in filters {
        let Some((n, op, value)) = against_value(filter).filter(|(_, op, _)| op_of_range(*op)) else {
            share *= of(filter, columns);
            continue;
        };
        let known = columns(n).and_then(TableColumn::statistics);
        let is_lower = matches!(op, Comparison::Gt | Comparison::Ge);
        let below = columns(n).zip(value).and_then(|(column, value)| column.below_bound(&value, is_lower));
        let at = match ranges.iter().position(|(column, ..)| *column == n) {
            Some(at) => at,
            None => {
                ranges.push((n, None, None, 1.0 - known.map_or(0.0, |known| known.nulls)));
                ranges.len() - 1
            }
        };
        // A negative value means that the bound's position is unknown.
        let end = below.unwrap_or(-1.0);
        match op {
            Comparison::Gt | Comparison::Ge => {
                ranges[at].1 = Some(ranges[at].1.map_or(end, |old| old.max(end)))
            }
            _ => {
                ranges[at].2 =
                    Some(ranges[at].2.map_or(end, |old| if old < 0.0 { end } else { old.min(end) }))
            }
        }
    }
    for (_, from, to, all) in ranges {
        share *= match (from, to) {
            (Some(from), Some(to)) if from >= 0.0 && to >= 0.0 => (to - from).max(0.0001),
            (Some(_), Some(_)) => BETWEEN,
            (Some(from), None) if from >= 0.0 => all - from,
            (None, Some(to)) if to >= 0.0 => to,
            _ => BEYOND,
        };
    }
    share.clamp(1e-9, 1.0)
}

fn op_of_range(op: Comparison) -> bool {
    !matches!(op, Comparison::Eq | Comparison::Ne)
}

/// A constant that a column is compared with.
struct Value {
    value: Datum,
    ty: SqlType,
    /// The cast applied to the column (as column 0) before comparing, if the types differ, as in `day < timestamp '...'`.
    cast: Option<Expr>,
}

impl Value {
    /// Compares the column value `other` with this constant.
    fn order(&self, other: &Datum) -> Option<Ordering> {
        match &self.cast {
            None => compare(other, &self.value, self.ty),
            Some(cast) => {
                compare(&immutable::eval_immutable(cast, std::slice::from_ref(other))?, &self.value, self.ty)
            }
        }
    }
}

/// Matches a comparison of a column with a row-independent expression. Returns the column, the operator and the constant, if it is
/// known at plan time.
fn against_value(filter: &Expr) -> Option<(usize, Comparison, Option<Value>)> {
    let Expr::Compare(op, ty, pair) = filter else { return None };
    let (n, op, of, value) = match (column_of(&pair.0), column_of(&pair.1)) {
        (Some(n), None) if pair.1.is_runtime_constant() => (n, *op, &pair.0, &pair.1),
        (None, Some(n)) if pair.0.is_runtime_constant() => (n, op.commutator(), &pair.1, &pair.0),
        _ => return None,
    };
    Some((n, op, assumed_value(value).map(|value| Value { value, ty: *ty, cast: cast_of(of) })))
}

/// Returns the casts around the column in an expression accepted by [`column_of`], rewritten to read column 0.
fn cast_of(expr: &Expr) -> Option<Expr> {
    // The time zone moves such a value by less than a day.
    let is_between_times = matches!(expr, Expr::Cast(cast)
        if is_point_in_time(cast.source_type) && is_point_in_time(cast.target_type) && cast.expr.is_immutable());
    if matches!(expr, Expr::Column(_)) || !(expr.is_immutable() || is_between_times) {
        return None;
    }
    let mut cast = expr.clone();
    cast.shift_columns(&|_| 0);
    Some(cast)
}

/// Returns the column that `expr` refers to, looking through casts.
pub(super) fn column_of(expr: &Expr) -> Option<usize> {
    match expr {
        Expr::Column(n) => Some(*n),
        Expr::Cast(cast) => column_of(&cast.expr),
        _ => None,
    }
}

/// Estimates the selectivity of one condition.
fn of(filter: &Expr, columns: Columns<'_, '_>) -> f64 {
    let share = match filter {
        _ if let Some(share) =
            box_search::asserted_call(filter).and_then(|call| box_search::selectivity(call, columns)) =>
        {
            share
        }
        Expr::Const(value) => f64::from(u8::from(*value == Datum::Bool(true))),
        Expr::And(parts) => combined_selectivity(parts, columns),
        Expr::Or(parts) => 1.0 - parts.iter().map(|part| 1.0 - of(part, columns)).product::<f64>(),
        Expr::Not(part) => 1.0 - of(part, columns),
        Expr::Compare(op, _, pair) => compared(*op, filter, pair, columns),
        Expr::IsNull(not, part) => {
            let known = column_of(part).and_then(columns).and_then(TableColumn::statistics);
            let nulls = known.map_or(EQUAL, |known| known.nulls);
            if *not { 1.0 - nulls } else { nulls }
        }
        Expr::In(needle, list, ty, not) => {
            let known = column_of(needle).and_then(columns);
            let cast = cast_of(needle);
            let each = |value: &Expr| {
                let value = immutable::constant(value);
                equal(known, value.map(|value| Value { value, ty: *ty, cast: cast.clone() }).as_ref())
            };
            let share = list.iter().map(each).sum::<f64>().min(1.0);
            if *not { 1.0 - share } else { share }
        }
        Expr::InSubquery(needle, _, _, not) => {
            let share = LISTED.min(LISTED_VALUES * equal(column_of(needle).and_then(columns), None));
            if *not { 1.0 - share } else { share }
        }
        Expr::Column(n) => equal_to_boolean(columns(*n), true),
        Expr::IsBool(value, is_negated, part) => {
            let share = equal_to_boolean(column_of(part).and_then(columns), *value);
            if *is_negated { 1.0 - share } else { share }
        }
        Expr::Quantified(of) if !of.requires_all && of.membership_test_type().is_some() => {
            let count = immutable::constant(&of.array).and_then(|array| Some(array.as_array()?.items.len()));
            count.map_or(LISTED_VALUES, |count| count as f64)
                * equal(column_of(&of.left_operand).and_then(columns), None)
        }
        Expr::Quantified(_) => LISTED_VALUES * EQUAL,
        Expr::SubPlan(_) => 0.5,
        _ => {
            let sampled = box_search::selectivity(filter, columns)
                .or_else(|| element_selectivity::selectivity(filter, columns))
                .or_else(|| sampled_selectivity(filter, columns))
                .or_else(|| default_selectivity(filter))
                .unwrap_or(OTHER);
            prefix_selectivity(filter, columns).map_or(sampled, |of_prefix| of_prefix.min(sampled))
        }
    };
    share.clamp(1e-9, 1.0)
}

/// Estimates a prefix test such as `LIKE 'abc%'` as a range. The histogram has too few values to try the pattern on them.
fn prefix_selectivity(filter: &Expr, columns: Columns<'_, '_>) -> Option<f64> {
    let Expr::Call(call) = filter else { return None };
    let TermKind::Ranges(ranges) = term(filter)?.kind else { return None };
    let (column, range) = (call.args.first()?, ranges.first()?);
    let known = columns(column_of(column)?)?.statistics().filter(|known| known.ty.is_string())?;
    let bound =
        |op, end: &Bound| Some(Expr::Compare(op, known.ty, Box::new((column.clone(), end.clone()?.0))));
    let of_prefix = independent_selectivity(&[bound(Comparison::Eq, &range.lower)?], columns);
    if range.lower == range.upper {
        return Some(of_prefix);
    }
    let ends = [bound(Comparison::Ge, &range.lower)?, bound(Comparison::Lt, &range.upper)?];
    Some(independent_selectivity(&ends, columns).max(of_prefix))
}

fn compared(op: Comparison, filter: &Expr, pair: &(Expr, Expr), columns: Columns<'_, '_>) -> f64 {
    if let Some((n, op, value)) = against_value(filter) {
        let known = columns(n);
        return match op {
            Comparison::Eq => equal(known, value.as_ref()),
            Comparison::Ne => 1.0 - equal(known, value.as_ref()),
            _ => independent_selectivity(std::slice::from_ref(filter), columns),
        };
    }
    let distinct = |expr: &Expr| column_of(expr).and_then(columns).map(TableColumn::distinct);
    let equal = match (distinct(&pair.0), distinct(&pair.1)) {
        (Some(a), Some(b)) => 1.0 / a.max(b),
        (Some(n), None) | (None, Some(n)) => 1.0 / n,
        (None, None) => EQUAL,
    };
    match op {
        Comparison::Eq => equal,
        Comparison::Ne => 1.0 - equal,
        _ if are_of_one_table(pair, columns) => OTHER,
        _ => sampled_selectivity(filter, columns).unwrap_or(BEYOND),
    }
}

/// Whether both operands are columns of the same table, as in `shipped > ordered`.
fn are_of_one_table(pair: &(Expr, Expr), columns: Columns<'_, '_>) -> bool {
    let [a, b] = [&pair.0, &pair.1].map(|operand| column_of(operand).and_then(columns));
    a.zip(b).is_some_and(|(a, b)| a.table.oid == b.table.oid && a.column != b.column)
}

fn equal_to_boolean(known: Option<TableColumn<'_>>, value: bool) -> f64 {
    match known.filter(|known| known.statistics().is_some()) {
        None => 0.5,
        known => equal(known, Some(&Value { value: Datum::Bool(value), ty: SqlType::BOOL, cast: None })),
    }
}

/// Estimates the selectivity of `column = value`, where the value may be unknown.
fn equal(known: Option<TableColumn<'_>>, value: Option<&Value>) -> f64 {
    let Some(known) = known else { return EQUAL };
    let any = 1.0 / known.distinct();
    let Some((statistics, value)) = value.and_then(|value| known.statistics_for(value)).zip(value) else {
        return any * (1.0 - known.statistics().map_or(0.0, |known| known.nulls));
    };
    let is = |other: &Datum| value.order(other) == Some(Ordering::Equal);
    if let Some((_, share)) = statistics.common.iter().find(|(other, _)| is(other)) {
        return *share;
    }
    let common: f64 = statistics.common.iter().map(|(_, share)| share).sum();
    let others = known.distinct() - statistics.common.len() as f64;
    let rest = (1.0 - statistics.nulls - common).max(0.0);
    // A value that ANALYZE has not seen may be frequent among the rows that were written since.
    if others < 1.0 { rest.max(known.recent_share() * any).min(any) } else { rest / others }
}

/// Estimates the fraction of rows whose value is less than `value`.
fn below(known: &ColumnStatistics, value: &Value) -> Option<f64> {
    let order = |other: &Datum| value.order(other);
    let mut share = 0.0;
    let mut common = 0.0;
    for (other, rows) in &known.common {
        common += rows;
        match order(other)? {
            Ordering::Less => share += rows,
            // Count half of the rows that equal the bound, because it hardly matters whether the bound is inclusive.
            Ordering::Equal => share += rows / 2.0,
            Ordering::Greater => {}
        }
    }
    let ends = &known.histogram;
    if ends.len() < 2 {
        return (!known.common.is_empty()).then_some(share);
    }
    let behind = ends.partition_point(|end| order(end) == Some(Ordering::Less));
    let parts = (ends.len() - 1) as f64;
    let place = match behind {
        0 => 0.0,
        n if n == ends.len() => parts,
        n => (n - 1) as f64 + between(&ends[n - 1], &ends[n], &value.value),
    };
    Some(share + (1.0 - known.nulls - common).max(0.0) * place / parts)
}

/// Returns the relative position of `value` between `from` and `to`, from 0 to 1.
fn between(from: &Datum, to: &Datum, value: &Datum) -> f64 {
    let numbers = match (from, to, value) {
        (Datum::Text(from), Datum::Text(to), Datum::Text(value)) => text_scalars([from, to, value]).map(Some),
        _ => [from, to, value].map(scalar),
    };
    match numbers {
        [Some(from), Some(to), Some(value)] if to > from => ((value - from) / (to - from)).clamp(0.0, 1.0),
        _ => 0.5,
    }
}

/// Converts strings to fractions for histogram interpolation. The digits are the first bytes after their common prefix.
fn text_scalars(texts: [&str; 3]) -> [f64; 3] {
    let [a, b, c] = texts.map(str::as_bytes);
    let common = a.iter().zip(b).zip(c).take_while(|((a, b), c)| a == b && b == c).count();
    let digits = [a, b, c].map(|text| &text[common..text.len().min(common + 6)]);
    let all = digits.concat();
    let classes = [b'0'..=b'9', b'A'..=b'Z', b'a'..=b'z'];
    let class = |byte: &u8| {
        classes
            .iter()
            .find(|class| class.contains(byte))
            .map_or((*byte, *byte), |class| (*class.start(), *class.end()))
    };
    let (low, high) =
        all.iter().map(class).fold((u8::MAX, 0), |all, one| (all.0.min(one.0), all.1.max(one.1)));
    let base = f64::from(high.saturating_sub(low)) + 1.0;
    digits.map(|text| text.iter().rev().fold(0.0, |rest, byte| (f64::from(byte - low) + rest) / base))
}

/// Converts a value to a number for histogram interpolation.
fn scalar(value: &Datum) -> Option<f64> {
    const DAY: f64 = 86_400e6;
    Some(match value {
        Datum::Int2(n) => f64::from(*n),
        Datum::Int4(n) => f64::from(*n),
        Datum::Int8(n) | Datum::Money(n) => *n as f64,
        Datum::Float4(n) => f64::from(*n),
        Datum::Float8(n) => *n,
        Datum::Oid(n) => f64::from(*n),
        Datum::Numeric(n) => n.to_f64(),
        Datum::Date(days) => f64::from(*days) * DAY,
        Datum::Timestamp(at) | Datum::TimestampTz(at) | Datum::Time(at) => *at as f64,
        _ => return None,
    })
}

/// Estimates the selectivity of a single-column condition, such as a substring match, by evaluating it on the most common values
/// and histogram bounds.
fn sampled_selectivity(filter: &Expr, columns: Columns<'_, '_>) -> Option<f64> {
    let mut asked = Vec::new();
    filter.collect_columns(&mut asked);
    asked.sort_unstable();
    asked.dedup();
    let [n] = asked[..] else { return None };
    let known = columns(n).filter(|column| !column.table.has_hidden_rows())?.statistics()?;
    // The statistics of shapes have only their outlines.
    if !filter.is_immutable()
        || known.ty.named_modifiers().is_some()
        || known.common.len() + known.histogram.len() < 10
    {
        return None;
    }
    let mut row = vec![Datum::Null; n + 1];
    let mut passes = |value: &Datum| {
        row[n] = value.clone();
        immutable::holds(filter, &row)
    };
    let mut share = 0.0;
    let mut rest = 1.0 - known.nulls;
    for (value, rows) in &known.common {
        rest -= rows;
        share += if passes(value)? { *rows } else { 0.0 };
    }
    let others = known.histogram.len() as f64;
    if others > 0.0 {
        let mut passing = 0.0;
        for value in &known.histogram {
            passing += f64::from(u8::from(passes(value)?));
        }
        // No match in such a small sample does not rule out rare matches, so apply a floor.
        let floor = default_selectivity(filter).unwrap_or(1.0).min(0.25 / others);
        share += rest.max(0.0) * (passing / others).max(floor);
    }
    Some(share)
}
