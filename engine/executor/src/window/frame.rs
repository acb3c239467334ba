//! Finds the start and end of a window frame. Both only move forward with the current row, so each search resumes where it
//! stopped.

use std::borrow::Cow;

use sextant_expr::EvalCx;
use sextant_expr::rel::{Frame, FrameEdge, FrameOffset, RangeOffsetExprs};
use sextant_parser::ast::{FrameExclusion, FrameUnits};
use sextant_values::{Datum, SqlError, SqlResult, USECS_PER_DAY, sqlstate};

use super::partition::Partition;
use super::pause::Step;
use crate::ExecCx;

/// The evaluated offsets of a frame's start and end.
pub(super) struct Offsets([Datum; 2]);

impl Offsets {
    pub(super) async fn of(frame: &Frame, cx: &mut ExecCx<'_>) -> SqlResult<Offsets> {
        let start = Offsets::of_edge(&frame.start, "starting", cx).await?;
        Ok(Offsets([start, Offsets::of_edge(&frame.end, "ending", cx).await?]))
    }

    async fn of_edge(edge: &FrameEdge, which: &str, cx: &mut ExecCx<'_>) -> SqlResult<Datum> {
        let FrameEdge::Offset(offset) = edge else { return Ok(Datum::Null) };
        let value = cx.value(&offset.offset, &[]).await?;
        if value.is_null() {
            let message = format!("frame {which} offset must not be null");
            return Err(SqlError::new(sqlstate::NULL_NOT_ALLOWED, message));
        }
        let is_negative = match &offset.range_exprs {
            Some(distance) => {
                cx.is_true(&distance.negative_offset_test, std::slice::from_ref(&value)).await?
                    || is_nan(&value)
            }
            None => value.as_i64().is_some_and(|n| n < 0),
        };
        if is_negative {
            let message = match offset.range_exprs {
                Some(_) => "invalid preceding or following size in window function".to_owned(),
                None => format!("frame {which} offset must not be negative"),
            };
            return Err(SqlError::new("22013", message));
        }
        Ok(value)
    }
}

fn is_nan(value: &Datum) -> bool {
    match value {
        Datum::Float4(f) => f.is_nan(),
        Datum::Float8(f) => f.is_nan(),
        Datum::Numeric(n) => n.is_nan(),
        _ => false,
    }
}

/// The bounds of the current row's frame.
#[derive(Default)]
pub(super) struct FrameBounds {
    /// The position of the frame's first row.
    pub(super) start: usize,
    /// The position after the frame's last row.
    pub(super) end: usize,
    /// The row ranges that EXCLUDE removes from the frame.
    pub(super) excluded: [(usize, usize); 2],
    cursors: [Cursor; 2],
}

/// The position of a search for a frame bound: a row, and the number of its peer group.
#[derive(Default, Clone, Copy)]
struct Cursor {
    row: usize,
    group: usize,
}

impl FrameBounds {
    /// Returns the first row that a search for the frame bounds may still read.
    pub(super) fn oldest_wanted(&self, frame: &Frame) -> usize {
        let ends = [&frame.start, &frame.end].into_iter().zip(&self.cursors);
        let searched =
            ends.filter(|(edge, _)| matches!(edge, FrameEdge::Offset(_)) && frame.units != FrameUnits::Rows);
        searched.map(|(_, cursor)| cursor.row).min().unwrap_or(usize::MAX)
    }

    /// Whether the frame has an EXCLUDE clause.
    pub(super) fn has_exclusion(&self) -> bool {
        self.excluded[0].0 != usize::MAX
    }

    /// Returns the row ranges of the frame that remain after EXCLUDE, in order.
    pub(super) fn parts(&self) -> [(usize, usize); 3] {
        let [first, second] = self.excluded;
        let within = |from: usize, to: usize| (from.max(self.start), to.min(self.end));
        [within(0, first.0), within(first.1, second.0), within(second.1, usize::MAX)]
    }

    /// Finds the frame of the current row.
    pub(super) fn find(
        &mut self,
        frame: &Frame,
        offsets: &Offsets,
        rows: &mut Partition,
        eval: &EvalCx<'_>,
    ) -> Step<()> {
        self.start = self.edge(frame, false, &offsets.0[0], rows, eval)?;
        self.end = self.edge(frame, true, &offsets.0[1], rows, eval)?.max(self.start);
        let at = rows.at;
        self.excluded = match frame.exclude {
            FrameExclusion::NoOthers => [(usize::MAX, usize::MAX); 2],
            FrameExclusion::CurrentRow => [(at, at + 1), (usize::MAX, usize::MAX)],
            FrameExclusion::Group => [(rows.group_start, rows.group_end()?), (usize::MAX, usize::MAX)],
            FrameExclusion::Ties => [(rows.group_start, at), (at + 1, rows.group_end()?)],
        };
        Ok(())
    }

    #[inline(always)]
    fn edge(
        &mut self,
        frame: &Frame,
        is_end: bool,
        offset: &Datum,
        rows: &mut Partition,
        eval: &EvalCx<'_>,
    ) -> Step<usize> {
        let edge = if is_end { &frame.end } else { &frame.start };
        let (behind, by_rows) = (usize::from(is_end), frame.units == FrameUnits::Rows);
        let of = match edge {
            FrameEdge::Unbounded if is_end => return rows.count(),
            FrameEdge::Unbounded => return Ok(0),
            FrameEdge::CurrentRow if by_rows => return Ok(rows.at + behind),
            FrameEdge::CurrentRow if is_end => return rows.group_end(),
            FrameEdge::CurrentRow => return Ok(rows.group_start),
            FrameEdge::Offset(of) => of,
        };
        if let Some(distance) = &of.range_exprs {
            return self.by_distance((of, distance), is_end, offset, rows, eval);
        }
        let count = offset.as_i64().and_then(|n| usize::try_from(n).ok()).unwrap_or(usize::MAX);
        let moved = |from: usize| match of.is_preceding {
            // The frame's end is exclusive, so one is added to it. Do that before subtracting, because the subtraction saturates
            // at the partition's start.
            true => (from + behind).saturating_sub(count),
            false => from.saturating_add(count).saturating_add(behind),
        };
        if by_rows {
            let row = moved(rows.at);
            return match row.checked_sub(1) {
                Some(last) if !rows.reaches(last)? => rows.count(),
                _ => Ok(row),
            };
        }
        let wanted = moved(rows.group);
        let cursor = &mut self.cursors[behind];
        while cursor.group < wanted && rows.reaches(cursor.row)? {
            cursor.group += usize::from(!rows.is_peer_of_previous(cursor.row + 1)?);
            cursor.row += 1;
        }
        Ok(cursor.row)
    }

    /// Finds a RANGE bound with an offset: the first row within the distance or, for the frame's end, the first row beyond it.
    fn by_distance(
        &mut self,
        (of, distance): (&FrameOffset, &RangeOffsetExprs),
        is_end: bool,
        offset: &Datum,
        rows: &mut Partition,
        eval: &EvalCx<'_>,
    ) -> Step<usize> {
        let Some((column, order)) = rows.distance_column() else { return Ok(0) };
        // NaN sorts after all other values, so it is never within a RANGE offset of them.
        let is_nan_within = is_end == order.descending;
        let value = rows.row(rows.at)?[column].clone();
        let limit = {
            let pair = [value, offset.clone()];
            let limit = match distance.boundary.eval(&pair, eval).map(Cow::into_owned) {
                Ok(limit) => Limit::At(limit),
                // Infinity minus infinity has no value, so every value counts as within the bound.
                Err(_)
                    if matches!(offset, Datum::Interval(offset) if offset.infinite_sign().is_some())
                        && !matches!(pair[0], Datum::Time(_) | Datum::TimeTz(_)) =>
                {
                    Limit::Beyond(true)
                }
                // The bound overflowed, so it lies beyond all values of the type.
                Err(error)
                    if matches!(
                        error.sqlstate,
                        sqlstate::NUMERIC_OUT_OF_RANGE | sqlstate::DATETIME_OVERFLOW
                    ) =>
                {
                    Limit::Beyond(is_end != of.is_preceding)
                }
                Err(error) => return Err(error.into()),
            };
            match limit {
                _ if pair[0].is_null() => Limit::Null,
                // A time of day must not wrap around midnight.
                Limit::At(_) if leaves_day(&pair, of.is_preceding != order.descending) => {
                    Limit::Beyond(is_end != of.is_preceding)
                }
                // Infinity minus infinity gave NaN, so every value counts as within the bound.
                Limit::At(limit) if is_nan(&limit) && !is_nan(&pair[0]) => Limit::Beyond(true),
                other => other,
            }
        };
        let cursor = &mut self.cursors[usize::from(is_end)];
        while rows.reaches(cursor.row)? {
            let value = rows.row(cursor.row)?[column].clone();
            let (is_null, current_is_null) = (value.is_null(), matches!(limit, Limit::Null));
            let is_within = match &limit {
                // A NULL is within range only of other NULLs. The sort order determines whether NULLs lie before or after the
                // other values.
                _ if is_null || current_is_null => match (is_end, order.nulls_first) {
                    (false, true) => !is_null || current_is_null,
                    (false, false) => is_null || !current_is_null,
                    (true, true) => is_null || !current_is_null,
                    (true, false) => !is_null || current_is_null,
                },
                Limit::At(limit) => distance.in_range_test.is_true(&[value, limit.clone()], eval)?,
                Limit::Beyond(_) if is_nan(&value) => is_nan_within,
                Limit::Beyond(within) => *within,
                Limit::Null => false,
            };
            // The frame starts at the first row within the bound, and ends at the first row that is not.
            if is_within != is_end {
                break;
            }
            cursor.row += 1;
        }
        Ok(cursor.row)
    }
}

/// Whether adding an interval to a time of day, or subtracting it, crosses midnight.
fn leaves_day([time, offset]: &[Datum; 2], subtracted: bool) -> bool {
    let time = match time {
        Datum::Time(time) => *time,
        Datum::TimeTz(time) => time.time,
        _ => return false,
    };
    let Datum::Interval(offset) = offset else { return false };
    let moved =
        if subtracted { time.saturating_sub(offset.micros) } else { time.saturating_add(offset.micros) };
    !(0..=USECS_PER_DAY).contains(&moved)
}

/// The boundary value of a RANGE frame with an offset.
enum Limit {
    At(Datum),
    /// The boundary is outside the type's range. The flag is true if all values are within it.
    Beyond(bool),
    /// The current row's value is NULL.
    Null,
}
