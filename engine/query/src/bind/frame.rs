//! Binds window frame clauses (ROWS, RANGE and GROUPS).

use sextant_expr::rel::{Frame, FrameEdge, FrameOffset, RangeOffsetExprs};
use sextant_expr::{Expr, SortKey};
use sextant_parser::ast;
use sextant_parser::ast::{FrameBound, FrameUnits};
use sextant_values::cast::Context;
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, cast, oids, sqlstate};

use super::window::WINDOWING_ERROR;
use super::{Binder, Scope, TypedExpr};

impl Binder<'_> {
    pub(super) fn frame(&mut self, frame: &ast::Frame, order: &[SortKey]) -> SqlResult<Frame> {
        if frame.units == FrameUnits::Groups && order.is_empty() {
            return Err(SqlError::new(WINDOWING_ERROR, "GROUPS mode requires an ORDER BY clause"));
        }
        let start = self.edge(&frame.start, frame.units, order, false)?;
        let end = self.edge(&frame.end, frame.units, order, true)?;
        Ok(Frame { units: frame.units, start, end, exclude: frame.exclude })
    }

    fn edge(
        &mut self,
        bound: &FrameBound,
        units: FrameUnits,
        order: &[SortKey],
        is_end: bool,
    ) -> SqlResult<FrameEdge> {
        let (offset, preceding) = match bound {
            FrameBound::UnboundedPreceding | FrameBound::UnboundedFollowing => {
                return Ok(FrameEdge::Unbounded);
            }
            FrameBound::CurrentRow => return Ok(FrameEdge::CurrentRow),
            FrameBound::Preceding(offset) => (offset, true),
            FrameBound::Following(offset) => (offset, false),
        };
        let words = match units {
            FrameUnits::Rows => "ROWS",
            FrameUnits::Range => "RANGE",
            FrameUnits::Groups => "GROUPS",
        };
        if units == FrameUnits::Range && order.len() != 1 {
            let message = "RANGE with offset PRECEDING/FOLLOWING requires exactly one ORDER BY column";
            return Err(SqlError::new(WINDOWING_ERROR, message));
        }
        let typed = self.expr(offset, &Scope::default()).map_err(|error| match error.sqlstate {
            sqlstate::UNDEFINED_COLUMN | sqlstate::UNDEFINED_TABLE => {
                let message = format!("argument of {words} must not contain variables");
                self.with_position(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message), offset.at)
            }
            _ => error,
        })?;
        let at = typed.at;
        let offset = match (units, order) {
            (FrameUnits::Range, [by]) => self.distance(typed, by, preceding, is_end),
            _ => {
                let shown = self.type_display_name(typed.ty);
                self.coerce(typed, SqlType::INT8, Context::Assignment)
                    .map(|typed| FrameOffset {
                        is_preceding: preceding,
                        offset: typed.expr,
                        range_exprs: None,
                    })
                    .map_err(|error| match error.sqlstate {
                        sqlstate::CANNOT_COERCE => {
                            let message =
                                format!("argument of {words} must be type bigint, not type {shown}");
                            SqlError::new(sqlstate::DATATYPE_MISMATCH, message)
                        }
                        _ => error,
                    })
            }
        };
        offset
            .map(|offset| FrameEdge::Offset(Box::new(offset)))
            .map_err(|error| self.with_position(error, at))
    }

    /// Binds a RANGE offset. The frame ends where the ORDER BY value is farther than the offset from that of the current row.
    fn distance(
        &mut self,
        offset: TypedExpr,
        by: &SortKey,
        preceding: bool,
        is_end: bool,
    ) -> SqlResult<FrameOffset> {
        let ty = self.offset_type(by.ty, offset.ty)?;
        let offset = self.coerce(offset, ty, Context::Implicit)?;
        let side = |n, ty: SqlType| TypedExpr::new(Expr::Column(n), ty.without_modifier());
        let descending = by.order.descending;
        let symbol = if preceding != descending { "-" } else { "+" };
        let limit = self.binary(symbol, side(0, by.ty), side(1, ty))?;
        let op = if is_end != descending { Comparison::Le } else { Comparison::Ge };
        let within = self.compare(op, side(0, by.ty), side(1, limit.ty))?.expr;
        let zero = TypedExpr::new(Expr::Const(Datum::text("0")), SqlType::UNKNOWN);
        let negative = self.compare(Comparison::Lt, side(0, ty), zero)?.expr;
        let distance = Some(RangeOffsetExprs {
            boundary: limit.expr,
            in_range_test: within,
            negative_offset_test: negative,
        });
        Ok(FrameOffset { is_preceding: preceding, offset: offset.expr, range_exprs: distance })
    }

    /// Chooses the type of a RANGE offset, like PostgreSQL's `transformFrameOffset`.
    fn offset_type(&self, column: SqlType, given: SqlType) -> SqlResult<SqlType> {
        let known = offset_types(column);
        let refuse = |more: String| {
            let message = format!(
                "RANGE with offset PRECEDING/FOLLOWING is not supported for column type {}{more}",
                self.type_display_name(column)
            );
            SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
        };
        let preferred = if given.oid == oids::UNKNOWN { column } else { given };
        match known.iter().find(|ty| ty.oid == preferred.oid) {
            _ if known.is_empty() => Err(refuse(String::new())),
            Some(ty) => Ok(*ty),
            None => {
                let fits = |ty: &&SqlType| cast::context(given, **ty) == Some(Context::Implicit);
                known.iter().find(fits).copied().ok_or_else(|| {
                    refuse(format!(" and offset type {}", self.type_display_name(given)))
                        .hint("Cast the offset value to an appropriate type.")
                })
            }
        }
    }
}

/// Returns the offset types allowed for a sort column's type (the `in_range` functions of its B-tree operator class).
fn offset_types(column: SqlType) -> Vec<SqlType> {
    const INTERVAL: u32 = 1186;
    const TIMES: [u32; 3] = [1083, 1266, INTERVAL];
    match column.oid {
        oids::INT2 | oids::INT4 => vec![SqlType::INT2, SqlType::INT4, SqlType::INT8],
        oids::INT8 => vec![SqlType::INT8],
        oids::FLOAT4 | oids::FLOAT8 => vec![SqlType::FLOAT8],
        oids::NUMERIC => vec![SqlType::NUMERIC],
        oids::DATE | oids::TIMESTAMP | oids::TIMESTAMPTZ => SqlType::from_oid(INTERVAL).into_iter().collect(),
        oid if TIMES.contains(&oid) => SqlType::from_oid(INTERVAL).into_iter().collect(),
        _ => Vec::new(),
    }
}
