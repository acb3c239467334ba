//! Builds the stored text of index expressions, index predicates and partition keys.
//!
//! Stored keys must never change, so their text is always bound by the rules of release 0.2.0, without a
//! database. Where ordinary statements now resolve a cast or collation differently, a new key's text states it
//! explicitly, so that every release computes the same keys.

use std::collections::HashMap;

use sextant_catalog::TableInfo;
use sextant_catalog::stored_expr::{
    derived_collation_name, is_derived_collation, parse_stored_expression, routine_oid_in_name,
};
use sextant_parser::ast::{Expr, ExprKind};
use sextant_parser::{Node, walk_expression};
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::{Collation, SqlError, SqlResult, oids};

use super::operands::{NodeKey, stored_type, wrap_operands};
use super::{Binder, Scope};

/// Removes the COLLATE clauses that were added when the expression was last stored as an index or partition
/// key.
fn without_derived_collations(expr: &Expr) -> Expr {
    let mut expr = expr.clone();
    walk_expression(&mut expr, &mut |node| {
        if let Node::Expr(part) = node
            && let ExprKind::Collate { arg, collation } = &part.kind
            && is_derived_collation(collation)
        {
            *part = (**arg).clone();
        }
    });
    expr
}

fn derived_collate_clause(collation: Collation) -> String {
    format!(
        "COLLATE {}",
        derived_collation_name(if collation.is_default() { DEFAULT_COLLATION } else { collation.oid })
    )
}

impl Binder<'_> {
    /// Returns the text to store for a key expression of `table` that has been bound.
    pub(super) fn key_text(&self, table: &TableInfo, expr: &Expr) -> SqlResult<String> {
        self.spelled_out_key(table, &self.stored_expr_text(&without_derived_collations(expr))?)
    }

    /// Rewrites a key's stored text to make three things explicit: the collations of function arguments and results, the
    /// types of literals under COLLATE, and the casts of `||` operands.
    pub(super) fn spelled_out_key(&self, table: &TableInfo, text: &str) -> SqlResult<String> {
        let mut expr = without_derived_collations(&parse_stored_expression(text)?);
        let notes = self.fresh_binder()?.notes_of_expression(&expr, &Scope::for_table(table, &table.name))?;
        if notes.open_casts.iter().any(|cast| {
            cast.of_elements
                && self
                    .catalog_snapshot
                    .cast(cast.from.oid, cast.to.oid)
                    .and_then(|one| one.cast())
                    .is_some_and(|of| of.coercion_context() <= cast.context)
        }) {
            return Err(SqlError::unsupported(
                "a user-defined cast of array elements in an index or partition key",
            )
            .hint("Index a generated column instead."));
        }
        let mut wrappers: HashMap<NodeKey, String> =
            notes.cast_operands.iter().map(|operand| (*operand, "$1::text".to_owned())).collect();
        walk_expression(&mut expr, &mut |node| match node {
            Node::Expr(Expr { kind: ExprKind::Call(call), at })
                if let Some(routine) = routine_oid_in_name(&call.name) =>
            {
                let collation = notes.types.get(&(at.0, 0)).map_or(Collation::NONE, |ty| ty.collation);
                let has_own = self
                    .catalog_snapshot
                    .routine(routine)
                    .is_some_and(|one| one.result.ty.collation.oid != 0);
                if (collation.oid != 0 || has_own) && collation != Collation::INDETERMINATE {
                    wrappers.insert(NodeKey::at(*at), format!("$1 {}", derived_collate_clause(collation)));
                }
            }
            Node::Expr(Expr { kind: ExprKind::Collate { arg, .. }, .. })
                if matches!(arg.kind, ExprKind::Literal(_)) =>
            {
                if let Some((_, ty)) =
                    notes.literals.get(&arg.at.0).filter(|(_, ty)| ty.oid != oids::TEXT && ty.is_collatable())
                {
                    wrappers.insert(
                        NodeKey::of(arg),
                        format!("$1::{}", stored_type(&self.catalog_snapshot, *ty)),
                    );
                }
            }
            _ => {}
        });
        for (argument, cast, collation) in &notes.collated_arguments {
            let cast =
                cast.map(|ty| format!("::{}", stored_type(&self.catalog_snapshot, ty))).unwrap_or_default();
            wrappers.insert(*argument, format!("$1{cast} {}", derived_collate_clause(*collation)));
        }
        wrap_operands(&mut expr, &|operand| wrappers.get(&operand).cloned());
        Ok(expr.to_string())
    }

    /// Binds a stored index or partition key expression without a database, as the catalog does when it loads
    /// the key.
    pub fn bind_stored_key_expr(&mut self, expr: &Expr, scope: &Scope) -> SqlResult<()> {
        let db = self.db.take();
        let bound = self.bind_row_expression(expr, scope);
        self.db = db;
        bound.map(drop)
    }
}
