//! Evaluation of immutable expressions outside any session.

use std::any::Any;

use sextant_catalog::query_layer::RowExpr;
use sextant_catalog::{CatalogSnapshot, FIRST_USER_OID, IndexExpr, IndexInfo};
use sextant_resources::Lazy;
use sextant_session::SessionContext;
use sextant_values::rule_versions::{KnownCall, LOWER, may_contain_citext, time_zone_version};
use sextant_values::{Datum, NoCatalog, SqlResult, SqlType, TypeCatalog, oids};

use crate::{EvalCx, Expr};

/// A placeholder session for evaluating expressions that do not depend on session state.
pub static DETACHED_SESSION: Lazy<SessionContext> = Lazy::new(|| SessionContext::new("", ""));

/// Folds an expression to a constant. Returns `None` if it is not immutable or its evaluation fails.
pub fn constant(expr: &Expr) -> Option<Datum> {
    match expr {
        Expr::Const(value) => Some(value.clone()),
        _ if !expr.is_immutable() || !expr.is_runtime_constant() => None,
        _ => eval_immutable(expr, &[]),
    }
}

/// Evaluates an immutable expression over a row. Returns `None` if evaluation fails.
pub fn eval_immutable(expr: &Expr, row: &[Datum]) -> Option<Datum> {
    expr.eval(row, &EvalCx::detached(&DETACHED_SESSION)).ok().map(std::borrow::Cow::into_owned)
}

/// Whether a row satisfies an immutable condition. Returns `None` if evaluation fails.
pub fn holds(condition: &Expr, row: &[Datum]) -> Option<bool> {
    condition.is_true(row, &EvalCx::detached(&DETACHED_SESSION)).ok()
}

impl RowExpr for Expr {
    fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        Ok(self.eval(row, &EvalCx::detached(&DETACHED_SESSION))?.into_owned())
    }

    fn rule_versions(&self) -> Vec<String> {
        rule_versions(self, &NoCatalog)
    }
}

/// An index expression with the text search objects that it may use, so that vacuum can evaluate it without a catalog.
#[derive(Debug)]
pub struct WithTextSearch {
    pub expr: Expr,
    /// The result of [`CatalogSnapshot::only_text_search`].
    pub objects: CatalogSnapshot,
}

impl RowExpr for WithTextSearch {
    fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        Ok(self.expr.eval(row, &EvalCx::detached(&DETACHED_SESSION).with_view(&self.objects))?.into_owned())
    }

    fn rule_versions(&self) -> Vec<String> {
        rule_versions(&self.expr, &EvalCx::detached(&DETACHED_SESSION).with_view(&self.objects).name_resolver)
    }
}

/// Returns the versions of the rules that a key uses, also in the bodies of its functions.
fn rule_versions(key: &Expr, catalog: &dyn TypeCatalog) -> Vec<String> {
    // The catalog may still be loading, so no routine must run.
    let is_routine = |part: &Expr| matches!(part, Expr::Routine(_));
    let known = |arg: &Expr| if arg.any_subexpr(&mut |part| is_routine(part)) { None } else { constant(arg) };
    let mut versions = Vec::new();
    crate::index_meaning::any_in_key(key, &mut |part| {
        match part {
            Expr::Call(call) => {
                let constants: Vec<Option<Datum>> = call.args.iter().map(known).collect();
                let (name, types) = (call.function.name, &call.arg_types[..]);
                versions.extend(KnownCall { name, types, constants: &constants, catalog }.rule_versions());
            }
            Expr::Routine(call) => {
                let clauses = call.callee.routine.set_clauses();
                let zones = clauses.filter(|(name, _)| name.eq_ignore_ascii_case("timezone"));
                versions.extend(zones.filter_map(|(_, zone)| time_zone_version(Some(zone))));
            }
            // The text may name any zone.
            Expr::Cast(cast) if cast.source_type.is_string() && cast.target_type.oid == oids::TIMESTAMPTZ => {
                versions.extend(time_zone_version(None));
            }
            Expr::Cast(cast) if may_contain_citext(cast.target_type) => versions.push(LOWER.to_owned()),
            _ => {}
        }
        false
    });
    versions.sort_unstable();
    versions.dedup();
    versions
}

/// Whether a call in `expr` may get a user-defined text search configuration or dictionary.
pub fn may_use_user_text_search(expr: &Expr) -> bool {
    let may_be_users = |(arg, ty): (&Expr, &SqlType)| {
        matches!(ty.oid, oids::REGCONFIG | oids::REGDICTIONARY)
            && !matches!(arg, Expr::Const(Datum::Oid(oid)) if *oid < FIRST_USER_OID)
    };
    expr.any_subexpr(&mut |part| match part {
        Expr::Call(call) => call.args.iter().zip(&call.arg_types).any(may_be_users),
        Expr::Routine(call) => call.callee.known_body().is_some_and(may_use_user_text_search),
        _ => false,
    })
}

static NULL: Expr = Expr::Const(Datum::Null);

/// Whether each row of an index has the same key whenever that is computed. If not, a scan would skip rows.
pub fn has_repeatable_keys(index: &IndexInfo) -> bool {
    let mut expressions =
        index.columns.iter().filter_map(|column| column.expression()).chain(&index.predicate);
    expressions
        .all(|expr| expr.routines().is_empty() || crate::index_meaning::is_repeatable(index_expr_tree(expr)))
}

/// Returns the tree of an index expression. An expression that could not be bound counts as NULL.
pub fn index_expr_tree(index_expr: &IndexExpr) -> &Expr {
    index_expr.bound_expr().map_or(&NULL, row_expr_tree)
}

/// Returns the tree of an expression that the binder gave to the catalog.
pub fn row_expr_tree(bound: &dyn RowExpr) -> &Expr {
    let bound: &dyn Any = bound;
    let inner = || bound.downcast_ref::<WithTextSearch>().map(|outer| &outer.expr);
    bound.downcast_ref().or_else(inner).unwrap_or(&NULL)
}
