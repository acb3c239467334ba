//! Computes a window call for the current row.

use sextant_expr::Expr;
use sextant_expr::aggregates::WindowFunction;
use sextant_expr::rel::{Frame, FrameEdge, WindowCall};
use sextant_parser::ast::FrameExclusion;
use sextant_values::{Datum, SqlError};

use super::aggregate::FrameAggregate;
use super::frame::FrameBounds;
use super::pause::{CallInput, Pause, Step};

/// The state of one window call within the current partition.
#[derive(Default)]
pub(super) struct WindowCallState {
    pub(super) aggregate: FrameAggregate,
    /// The argument of `ntile`, which is evaluated once per partition.
    buckets: Option<i64>,
}

impl WindowCallState {
    /// Returns the first row of the partition that this call may still read.
    pub(super) fn oldest_wanted(
        &self,
        call: &WindowCall,
        frame: &Frame,
        edges: &FrameBounds,
        at: usize,
    ) -> usize {
        match call {
            WindowCall::Aggregate(_) => {
                let only_grows =
                    frame.start == FrameEdge::Unbounded && frame.exclude == FrameExclusion::NoOthers;
                self.aggregate.next_row().filter(|_| only_grows).unwrap_or(edges.start)
            }
            WindowCall::Function(WindowFunction::Lag, args) => match args.get(1) {
                None => at.saturating_sub(1),
                Some(Expr::Const(offset)) => {
                    let offset = offset.as_i64().and_then(|n| usize::try_from(n).ok()).unwrap_or(0);
                    at.saturating_sub(offset)
                }
                Some(_) => 0,
            },
            // `lead` with a negative offset reads earlier rows, so keep them unless the offset is a constant
            // >= 0.
            WindowCall::Function(WindowFunction::Lead, args) if args.len() > 1 => match &args[1] {
                Expr::Const(offset) if offset.as_i64().is_some_and(|n| n >= 0) => at,
                _ => 0,
            },
            WindowCall::Function(function, _) if function.uses_frame() => edges.start,
            WindowCall::Function(..) => at,
        }
    }

    /// Returns the value of a call whose frame has the bounds `edges`.
    #[inline]
    pub(super) fn value(
        &mut self,
        call: &WindowCall,
        (frame, edges): (&Frame, &FrameBounds),
        input: &mut CallInput<'_, '_>,
    ) -> Step<Datum> {
        let value = match call {
            WindowCall::Aggregate(call) => {
                let is_moving = !matches!(frame.start, FrameEdge::Unbounded);
                self.aggregate.value(call, (edges, is_moving), input)?
            }
            WindowCall::Function(function, args) => self.function(*function, args, edges, input)?,
        };
        input.values.clear();
        Ok(value)
    }

    #[inline]
    fn function(
        &mut self,
        function: WindowFunction,
        args: &[Expr],
        edges: &FrameBounds,
        input: &mut CallInput<'_, '_>,
    ) -> Step<Datum> {
        use WindowFunction as W;
        Ok(match function {
            W::RowNumber => Datum::Int8(input.rows.at as i64 + 1),
            W::Rank => Datum::Int8(input.rows.group_start as i64 + 1),
            W::DenseRank => Datum::Int8(input.rows.group as i64 + 1),
            W::PercentRank => match input.rows.count()? {
                0 | 1 => Datum::Float8(0.0),
                count => Datum::Float8(input.rows.group_start as f64 / (count - 1) as f64),
            },
            W::CumeDist => {
                let end = input.rows.group_end()?;
                Datum::Float8(end as f64 / input.rows.count()? as f64)
            }
            W::Ntile => self.bucket(args, input)?,
            W::Lag | W::Lead => neighbor(function == W::Lag, args, input)?,
            W::FirstValue | W::LastValue | W::NthValue => {
                let count = match second_argument(args, input)? {
                    Some(n) if n > 0 => n as usize,
                    Some(_) => return Err(not_positive("nth_value", "22016")),
                    None => return Ok(Datum::Null),
                };
                let chosen = if function == W::LastValue { last(edges) } else { nth(edges, count) };
                match (chosen, args) {
                    (Some(n), [arg, rest @ ..]) => input.result(rest.len(), (0, arg), n)?,
                    _ => Datum::Null,
                }
            }
        })
    }

    /// Computes `ntile`: returns the current row's bucket number. If the rows do not divide evenly, the first
    /// buckets get one extra row.
    fn bucket(&mut self, args: &[Expr], input: &mut CallInput<'_, '_>) -> Step<Datum> {
        let at = input.rows.at;
        if let (None, Some(arg)) = (self.buckets, args.first()) {
            self.buckets = input.value(0, (0, arg), at)?.as_i64();
        }
        let buckets = match self.buckets {
            Some(n) if n > 0 => n as usize,
            Some(_) => return Err(not_positive("ntile", "22014")),
            None => return Ok(Datum::Null),
        };
        let count = input.rows.count()?;
        let (size, larger) = (count / buckets, count % buckets);
        let in_larger = larger * (size + 1);
        let bucket = if at < in_larger { at / (size + 1) } else { larger + (at - in_larger) / size.max(1) };
        Ok(Datum::Int4(bucket as i32 + 1))
    }
}

fn not_positive(function: &str, code: &'static str) -> Pause {
    SqlError::new(code, format!("argument of {function} must be greater than zero")).into()
}

/// Evaluates the offset of a call for the current row. It is 1 if the call has none.
#[inline]
fn second_argument(args: &[Expr], input: &mut CallInput<'_, '_>) -> Step<Option<i64>> {
    let (Some(offset), at) = (args.get(1), input.rows.at) else { return Ok(Some(1)) };
    Ok(input.value(0, (1, offset), at)?.as_i64())
}

/// Computes `lag` or `lead`.
fn neighbor(is_lag: bool, args: &[Expr], input: &mut CallInput<'_, '_>) -> Step<Datum> {
    let Some(offset) = second_argument(args, input)? else { return Ok(Datum::Null) };
    let (at, turn) = (input.rows.at, usize::from(args.len() > 1));
    let target = if is_lag { at as i64 - offset } else { at as i64 + offset };
    if let (Ok(target), Some(arg)) = (usize::try_from(target), args.first())
        && input.rows.reaches(target)?
    {
        return input.result(turn, (0, arg), target);
    }
    match args.get(2) {
        Some(otherwise) => input.result(turn, (2, otherwise), at),
        None => Ok(Datum::Null),
    }
}

/// Returns the position of the frame's `n`-th row, counting from 1.
fn nth(edges: &FrameBounds, n: usize) -> Option<usize> {
    let mut left = n;
    for (start, end) in edges.parts() {
        let count = end.saturating_sub(start);
        if left <= count {
            return Some(start + left - 1);
        }
        left -= count;
    }
    None
}

fn last(edges: &FrameBounds) -> Option<usize> {
    edges.parts().into_iter().rev().find(|(start, end)| start < end).map(|(_, end)| end - 1)
}
