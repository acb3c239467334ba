//! Records an unambiguous form for the nodes of a new definition whose syntax has several meanings.
//!
//! `t.f` is a column or the call `f(t)`, `f(row)` is a call or the field `(row).f`, and `t.*` is whatever columns `t` has. A later
//! column, function or rename could therefore change what the text means.

use std::collections::HashSet;

use sextant_expr::Expr;
use sextant_parser::ast::{self, ExprKind, ObjectName};

use super::operands::UNNOTED;
use super::operator::placeholder_call;
use super::{Binder, TypedExpr};

/// The meaning that the binder has chosen for a node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Notation {
    /// `row.f` is a call, with the OID of its routine unless that is built in.
    Call(Option<u32>),
    /// `(row).a` or `a(row)` selects a field. The flag is set if `row` may name a relation, so that the field
    /// can be written as `row.a`.
    Field(bool),
    /// `r.a` selects a field of the routine's argument with this number.
    ArgumentField(u32),
}

fn node(kind: ExprKind) -> ast::Expr {
    ast::Expr { kind, at: UNNOTED }
}

/// Returns the selection of a field, as a qualified column name if `row` names a relation.
fn selection(row: &ast::Expr, is_relation: bool, field: &str) -> ExprKind {
    match &row.kind {
        ExprKind::Column(names) | ExprKind::Star(names) if is_relation => {
            ExprKind::Column(names.iter().cloned().chain([field.to_owned()]).collect())
        }
        _ => ExprKind::Field { arg: Box::new(row.clone()), field: field.to_owned() },
    }
}

impl Binder<'_> {
    /// Records the form to store for `written`, which has just been bound.
    pub(super) fn record_notation(&mut self, written: &ast::Expr) {
        let (Some(notation), Some(spellings), Some(_)) =
            (self.notation.take(), &self.resolutions, self.source)
        else {
            return;
        };
        let call = |row: ast::Expr, name: &String, routine: Option<u32>| {
            let mut call = placeholder_call(ObjectName { parts: vec![name.clone()], at: written.at }, 1);
            call.args[0].value = row;
            routine.into_iter().for_each(|oid| spellings.record_call(&call.name, oid));
            ExprKind::Call(Box::new(call))
        };
        let stored = match (notation, &written.kind) {
            (Notation::Call(routine), ExprKind::Column(names)) if let [.., table, name] = &names[..] => {
                call(node(ExprKind::Star(vec![table.clone()])), name, routine)
            }
            (Notation::Call(routine), ExprKind::Field { arg, field }) => {
                call((**arg).clone(), field, routine)
            }
            (Notation::Field(true), ExprKind::Field { arg, field }) => selection(arg, true, field),
            (Notation::Field(is_relation), ExprKind::Call(call)) if let [arg] = &call.args[..] => {
                selection(&arg.value, is_relation, call.name.name())
            }
            (Notation::ArgumentField(number), ExprKind::Column(names)) if let Some(field) = names.last() => {
                selection(&node(ExprKind::Parameter(number)), false, field)
            }
            _ => return,
        };
        spellings.record_unambiguous_form(written, stored);
    }

    /// Records that `r.*` in a select list stands for the fields of the routine's argument `r`.
    pub(super) fn record_argument_star(&self, written: &ast::Expr, names: &[String]) {
        if let (Some(variables), Some(spellings), Some(_)) = (&self.variables, &self.resolutions, self.source)
            && let Some((place, [])) = variables.find(names)
            && let Some(n) = variables.argument_indexes.iter().position(|argument| *argument == place)
        {
            spellings.record_unambiguous_form(
                written,
                ExprKind::AllFields(Box::new(node(ExprKind::Parameter(n as u32 + 1)))),
            );
        }
    }

    /// Whether `row`, the result of binding `name` or `name.*`, is the row of a FROM item, or OLD or NEW in a
    /// rule.
    pub(super) fn is_relation_row(&self, row: &TypedExpr) -> bool {
        match row.expr {
            Expr::Row(..) | Expr::Case(..) => true,
            Expr::Param(n) => {
                self.variables.as_ref().is_some_and(|variables| variables.argument_indexes.is_empty())
                    && self.shape_of_parameter(n).is_some()
            }
            _ => false,
        }
    }

    /// Records the fields that a whole row, `t.*` or `(row).*` expands to, unless two of them have the same
    /// name.
    pub(super) fn record_fields(&self, written: &ast::Expr, row: &TypedExpr, names: &[&String]) {
        let spellings = self.resolutions.as_ref().filter(|_| self.source.is_some());
        if spellings.is_none() && self.notes.is_none()
            || names.iter().collect::<HashSet<_>>().len() < names.len()
        {
            return;
        }
        let (of, is_relation) = match &written.kind {
            ExprKind::AllFields(arg) => (&**arg, self.is_relation_row(row)),
            _ => (written, self.is_relation_row(row) || matches!(row.expr, Expr::Outer(_))),
        };
        let fields: Vec<ast::Expr> =
            names.iter().map(|name| node(selection(of, is_relation, name))).collect();
        self.note_in(|notes| notes.row_fields.insert(written, fields.clone()));
        if let Some(spellings) = spellings {
            spellings.record_star(written, fields);
        }
    }
}
