//! Infers the types of a query's columns, and compares operands with the types that their operators expect. The tree does not
//! record every type, and a value may be relabeled without a cast, so only broad families are told apart.

use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_values::{SqlType, TypeCategory};

use super::each_row_expr;

/// A group of types whose values are never used as those of another group.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Family {
    Boolean,
    Number,
    Text,
    DateTime,
    Interval,
    Array,
}

fn family(ty: SqlType) -> Option<Family> {
    Some(match ty.category() {
        TypeCategory::Boolean => Family::Boolean,
        TypeCategory::Number => Family::Number,
        TypeCategory::String => Family::Text,
        TypeCategory::DateTime => Family::DateTime,
        TypeCategory::Timespan => Family::Interval,
        TypeCategory::Array => Family::Array,
        _ => return None,
    })
}

/// Returns the family of an expression over a row with these `columns`, if it is known.
fn of_expr(expr: &Expr, columns: &[Option<Family>]) -> Option<Family> {
    match expr {
        Expr::Column(n) => columns.get(*n).copied().flatten(),
        Expr::Compare(..) | Expr::Distinct(..) | Expr::And(_) | Expr::Or(_) | Expr::Not(_) => {
            Some(Family::Boolean)
        }
        Expr::IsNull(..) | Expr::IsBool(..) | Expr::In(..) | Expr::InSubquery(..) => Some(Family::Boolean),
        Expr::Cast(cast) => family(cast.target_type),
        Expr::Call(call) => family(call.result_type),
        Expr::Routine(call) => family(call.callee.result_type),
        _ => None,
    }
}

#[derive(Default)]
pub(super) struct TypeCheck {
    /// The description of the first operand with a wrong type.
    pub(super) fault: Option<String>,
}

impl TypeCheck {
    /// Checks a tree, and returns the families of its columns.
    pub(super) fn of_rel(&mut self, rel: &Rel) -> Vec<Option<Family>> {
        let mut columns = Vec::new();
        rel.each_input(&mut |input| columns.extend(self.of_rel(input)));
        each_row_expr(rel, &mut |expr| self.check_operands(expr, &columns));
        match rel {
            Rel::Filter(_, condition) | Rel::Join { on: Some(condition), .. } => {
                self.expect(condition, SqlType::BOOL, &columns);
            }
            Rel::Sort(_, keys) => keys.iter().for_each(|key| self.expect(&key.expr, key.ty, &columns)),
            _ => {}
        }
        let mut own: Vec<Option<Family>> = match rel {
            Rel::Table { table, .. } => table.columns.iter().map(|column| family(column.ty)).collect(),
            Rel::Project(_, exprs) => exprs.iter().map(|expr| of_expr(expr, &columns)).collect(),
            Rel::Aggregate { keys, calls, .. } => {
                let types = keys.iter().map(|(_, ty)| *ty).chain(calls.iter().map(|call| call.result_type));
                types.map(family).collect()
            }
            // The columns of any other node begin with those of its inputs.
            _ => columns,
        };
        own.resize(rel.width(), None);
        own
    }

    fn check_operands(&mut self, expr: &Expr, columns: &[Option<Family>]) {
        match expr {
            Expr::Compare(_, ty, pair) | Expr::Distinct(_, ty, pair) => {
                self.expect(&pair.0, *ty, columns);
                self.expect(&pair.1, *ty, columns);
            }
            Expr::In(needle, _, ty, _) => self.expect(needle, *ty, columns),
            Expr::Cast(cast) => self.expect(&cast.expr, cast.source_type, columns),
            _ => {}
        }
        expr.for_each_child(&mut |part| self.check_operands(part, columns));
    }

    fn expect(&mut self, operand: &Expr, ty: SqlType, columns: &[Option<Family>]) {
        if let (Some(own), Some(expected)) = (of_expr(operand, columns), family(ty))
            && own != expected
        {
            self.fault.get_or_insert_with(|| format!("a value of type {own:?} is used as {expected:?}"));
        }
    }
}
