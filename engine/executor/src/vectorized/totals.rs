//! The accumulators of vectorized aggregates, with one entry per group. At the end, each group's partial result is merged into the
//! row executor's aggregate state.

use std::cmp::Ordering;

use sextant_query::aggregates::PartialAggregate;
use sextant_query::bind::AggregateCall;
use sextant_values::{Datum, SqlType, oids};

use super::code::VectorExpr;
use super::compare::order_of;
use super::compile::Compiler;
use super::eval::Chunk;
use super::semantics::for_order;
use super::sums::DecimalSums;
use super::vector::{Values, VectorKind, VectorRef, int_datum, place};
use super::{RowFallback, VectorResult};

/// Floats below this magnitude are summed without overflow checks, because no table has enough rows to overflow the sum.
const SUMMED_MAX: f64 = 1e290;

/// A compiled aggregate call.
pub(super) struct Call {
    filter: Option<VectorExpr>,
    arg: Option<VectorExpr>,
    ty: SqlType,
}

/// The accumulators of one aggregate call, indexed by group.
#[derive(Clone)]
pub(super) enum Accumulator {
    /// The row count.
    Count(Vec<i64>),
    /// The integer sum and the row count.
    Ints(Vec<(i128, i64)>),
    Decimals(DecimalSums),
    /// The sum in input order and the row count. The flag is true for `avg`.
    Floats(bool, Vec<(f64, i64)>),
    /// The minimum, or the maximum if the flag is true.
    BestInt(bool, Vec<Option<i64>>),
    BestFloat(bool, Vec<Option<f64>>),
}

/// An aggregate's argument for the current chunk, and the rows that its FILTER rejects.
pub(super) struct CallInput<'v, 'a> {
    arg: Option<VectorRef<'v, 'a>>,
    skipped: Vec<bool>,
}

impl Call {
    /// Compiles an aggregate call and creates its accumulator. Returns `None` if the call cannot be vectorized.
    pub(super) fn new(call: &AggregateCall, compiler: &Compiler<'_>) -> Option<(Call, Accumulator)> {
        if call.user_defined.is_some()
            || call.distinct
            || !call.sort_keys.is_empty()
            || !call.direct_args.is_empty()
        {
            return None;
        }
        let filter = match &call.filter {
            Some(filter) => Some(compiler.condition(filter)?),
            None => None,
        };
        let ty = call.arg_types.first().copied().unwrap_or(SqlType::INT8);
        let (arg, total) = match (call.aggregate.name, &call.args[..]) {
            ("count", []) => (None, Accumulator::Count(Vec::new())),
            ("count", [arg]) => (Some(compiler.presence(arg)?), Accumulator::Count(Vec::new())),
            (name @ ("sum" | "avg" | "min" | "max"), [arg]) => {
                let (code, of) = compiler.compile(arg)?;
                let is_int = matches!(of.oid, oids::INT2 | oids::INT4 | oids::INT8);
                let total = match (name, for_order(of)?) {
                    ("sum" | "avg", VectorKind::Int) if is_int => Accumulator::Ints(Vec::new()),
                    ("sum" | "avg", VectorKind::Decimal) => Accumulator::Decimals(DecimalSums::default()),
                    ("sum" | "avg", VectorKind::Float) => Accumulator::Floats(name == "avg", Vec::new()),
                    ("min" | "max", VectorKind::Int) => Accumulator::BestInt(name == "max", Vec::new()),
                    ("min" | "max", VectorKind::Float) => Accumulator::BestFloat(name == "max", Vec::new()),
                    _ => return None,
                };
                (of.oid == ty.oid).then_some((Some(code), total))?
            }
            _ => return None,
        };
        Some((Call { filter, arg, ty }, total))
    }

    /// Returns the call's FILTER and argument expressions.
    pub(super) fn codes(&self) -> impl Iterator<Item = &VectorExpr> {
        self.filter.iter().chain(&self.arg)
    }

    /// Evaluates the call's FILTER and argument for a chunk.
    pub(super) fn given<'v, 'a>(&'a self, chunk: &'v Chunk<'a>) -> VectorResult<CallInput<'v, 'a>> {
        let mut skipped = Vec::new();
        if let Some(filter) = &self.filter {
            let filter = filter.eval(chunk)?;
            let Values::Bools(values) = &filter.values else { return Err(RowFallback) };
            skipped.extend((0..chunk.len()).map(|n| filter.is_null(n) || !values[place(values.len(), n)]));
        }
        let arg = self.arg.as_ref().map(|arg| arg.eval(chunk)).transpose()?;
        Ok(CallInput { arg, skipped })
    }
}

impl CallInput<'_, '_> {
    /// Whether every row is aggregated, because none is filtered out or NULL.
    fn has_all(&self) -> bool {
        self.skipped.is_empty() && self.arg.as_ref().is_none_or(|arg| arg.nulls.is_empty())
    }

    fn counts(&self, n: usize) -> bool {
        (self.skipped.is_empty() || !self.skipped[n]) && self.arg.as_ref().is_none_or(|arg| !arg.is_null(n))
    }
}

/// The group index of each row of a chunk. If `groups` is empty, all rows belong to group 0.
#[derive(Clone, Copy)]
pub(super) struct Grouped<'g> {
    pub(super) groups: &'g [u32],
    /// The total number of groups.
    pub(super) count: usize,
    /// The number of rows in the chunk.
    pub(super) len: usize,
}

impl Accumulator {
    /// Whether the result depends on the order of the input rows.
    pub(super) fn is_ordered(&self) -> bool {
        matches!(self, Accumulator::Floats(..))
    }

    /// Returns the memory used per group, in bytes.
    pub(super) fn held(&self) -> usize {
        match self {
            Accumulator::Decimals(..) => DecimalSums::HELD,
            _ => size_of::<(i128, i64)>(),
        }
    }

    /// Ensures that `rows` values can be added, so that the following `add` cannot fail.
    pub(super) fn prepare(&mut self, given: &mut CallInput<'_, '_>, rows: usize) -> VectorResult<()> {
        let Some(arg) = &mut given.arg else { return Ok(()) };
        match (self, &arg.values) {
            (Accumulator::Floats(..), Values::Floats(values)) => {
                values.iter().all(|f| f.abs() < SUMMED_MAX).then_some(()).ok_or(RowFallback)
            }
            (Accumulator::Decimals(sums), Values::Decimals(values)) => {
                if let Some(aligned) = sums.make_room(values, rows)?
                    && let Values::Decimals(values) = &mut arg.to_mut().values
                {
                    values.values = aligned;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Adds each row's value to the accumulator of its group.
    pub(super) fn add(&mut self, given: &CallInput<'_, '_>, to: Grouped<'_>) {
        let (is_one, has_all, len) = (to.groups.is_empty(), given.has_all(), to.len);
        let rows = || {
            let counting = (0..len).filter(move |n| has_all || given.counts(*n));
            counting.map(move |n| (n, if is_one { 0 } else { to.groups[n] as usize }))
        };
        match (self, given.arg.as_ref().map(|arg| &arg.values)) {
            (Accumulator::Count(counts), _) => {
                counts.resize(to.count, 0);
                if is_one && has_all {
                    counts[0] += len as i64;
                } else {
                    rows().for_each(|(_, group)| counts[group] += 1);
                }
            }
            (Accumulator::Ints(sums), Some(Values::Ints(values))) => {
                sums.resize(to.count, (0, 0));
                if is_one && has_all && values.len() == len {
                    sums[0].0 += values.iter().map(|n| i128::from(*n)).sum::<i128>();
                    sums[0].1 += len as i64;
                } else {
                    for (n, group) in rows() {
                        sums[group].0 += i128::from(values[place(values.len(), n)]);
                        sums[group].1 += 1;
                    }
                }
            }
            (Accumulator::Decimals(sums), Some(Values::Decimals(values))) => {
                sums.grow(to.count);
                if is_one && has_all {
                    sums.add_all(values, len);
                } else {
                    sums.add(values, rows());
                }
            }
            (Accumulator::Floats(_, sums), Some(Values::Floats(values))) => {
                // Start from -0.0, which is the identity of floating-point addition.
                sums.resize(to.count, (-0.0, 0));
                for (n, group) in rows() {
                    sums[group].0 += values[place(values.len(), n)];
                    sums[group].1 += 1;
                }
            }
            (Accumulator::BestInt(greatest, best), Some(Values::Ints(values))) => {
                best.resize(to.count, None);
                for (n, group) in rows() {
                    let value = values[place(values.len(), n)];
                    let of = best[group].get_or_insert(value);
                    *of = if *greatest { value.max(*of) } else { value.min(*of) };
                }
            }
            (Accumulator::BestFloat(greatest, best), Some(Values::Floats(values))) => {
                best.resize(to.count, None);
                let worse = if *greatest { Ordering::Less } else { Ordering::Greater };
                for (n, group) in rows() {
                    let value = values[place(values.len(), n)];
                    let of = best[group].get_or_insert(value);
                    // Among equal values, the last one wins.
                    if order_of(value, *of) != worse {
                        *of = value;
                    }
                }
            }
            // The argument always has the kind for which the accumulator was created.
            _ => debug_assert!(false, "the argument's type does not match the accumulator"),
        }
    }

    /// Returns a group's partial result, or `None` if it has aggregated no rows.
    pub(super) fn part(&self, call: &Call, group: usize) -> Option<PartialAggregate> {
        match self {
            Accumulator::Count(counts) => counts.get(group).map(|rows| PartialAggregate::Rows(*rows)),
            Accumulator::Ints(sums) => {
                let (sum, rows) = sums.get(group).filter(|(_, rows)| *rows > 0)?;
                Some(PartialAggregate::Integers(*sum, *rows))
            }
            Accumulator::Decimals(sums) => {
                sums.total(group).map(|(sum, rows)| PartialAggregate::Numerics(sum, rows))
            }
            Accumulator::Floats(average, sums) => {
                let (sum, rows) = sums.get(group).filter(|(_, rows)| *rows > 0)?;
                Some(if *average {
                    PartialAggregate::Floats(*sum, *rows)
                } else {
                    PartialAggregate::Value(Datum::Float8(*sum))
                })
            }
            Accumulator::BestInt(_, best) => {
                let value = best.get(group).copied().flatten()?;
                int_datum(value, call.ty).ok().map(PartialAggregate::Value)
            }
            Accumulator::BestFloat(_, best) => {
                best.get(group).copied().flatten().map(|value| PartialAggregate::Value(Datum::Float8(value)))
            }
        }
    }
}
