//! Binds ON CONFLICT: infers the arbiter indexes and binds the DO UPDATE action.

use std::sync::Arc;

use sextant_catalog::{IndexClauses, IndexInfo, KeySource, LocalName, OperatorClass, PrivilegeSet};
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::{Expr, implies};
use sextant_parser::ast;
use sextant_parser::ast::ConflictTarget;
use sextant_values::collation::DEFAULT_COLLATION;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Binder;
use super::assign::{DmlScope, NewValues};
use super::view::DmlTarget;

/// A bound ON CONFLICT clause.
#[derive(Debug)]
pub struct OnConflict {
    /// The OIDs of the arbiter indexes.
    pub arbiter_index_oids: Vec<u32>,
    /// False if the statement has no conflict target, in which case every index of a partition is considered.
    pub has_target: bool,
    /// The SET list and WHERE condition of DO UPDATE, as expressions over the existing row followed by the `excluded` row.
    pub do_update: Option<(NewValues, Option<Expr>)>,
}

/// Returns the error (55000) for a deferrable arbiter. Such an index may temporarily hold duplicates, so it cannot decide a
/// conflict.
pub fn deferrable_arbiter_error() -> SqlError {
    let message =
        "ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters";
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
}

/// Returns the error (42P10) for a conflict target that matches no index.
pub fn no_arbiter_error() -> SqlError {
    let message = "there is no unique or exclusion constraint matching the ON CONFLICT specification";
    SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
}

/// A column or expression of a conflict target, with the collation and operator class that its index must have.
struct InferenceElement<'a> {
    expr: Expr,
    collation: Option<u32>,
    class: Option<&'a str>,
}

impl InferenceElement<'_> {
    /// Whether the zero-based column `n` of an index is what this element describes.
    fn matches(&self, index: &IndexInfo, clauses: &IndexClauses, n: usize) -> bool {
        let (part, key) = (&index.columns[n], clauses.for_key_column(n));
        let is_same = match &part.source {
            KeySource::Column(n) => self.expr == Expr::Column(*n),
            KeySource::Expr(formula) => *index_expr_tree(formula) == self.expr,
        };
        let collation = key.explicit_collation(part).unwrap_or(part.ty.collation.oid).max(DEFAULT_COLLATION);
        let class = || key.opclass.or_else(|| OperatorClass::default_for(index.method, part.ty));
        // The varchar operator classes are aliases of the text ones.
        let is_class = |name: &str| {
            class()
                .is_some_and(|class| class.name.replace("varchar", "text") == name.replace("varchar", "text"))
        };
        is_same && self.collation.is_none_or(|wanted| wanted == collation) && self.class.is_none_or(is_class)
    }
}

impl Binder<'_> {
    pub(super) fn on_conflict(
        &mut self,
        conflict: &ast::OnConflict,
        target: &DmlTarget,
    ) -> SqlResult<OnConflict> {
        if conflict.update.is_some() && conflict.target.is_none() {
            let message = "ON CONFLICT DO UPDATE requires inference specification or constraint name";
            let error = SqlError::syntax(message).hint("For example, ON CONFLICT (column_name).");
            return Err(self.with_position(error, conflict.at));
        }
        let is_definition = self.recorder.is_some() || self.notes.is_some();
        let arbiters = match self.arbiters(conflict.target.as_ref(), target) {
            // A stored definition may lack its arbiter index for now, because a dump restores functions
            // before indexes.
            Err(error) if is_definition && error.sqlstate == sqlstate::INVALID_COLUMN_REFERENCE => Vec::new(),
            found => found?,
        };
        if let (Some(ConflictTarget::Constraint(_)), [index]) = (&conflict.target, &arbiters[..]) {
            self.note_in(|notes| _ = notes.arbiters.insert(conflict.at.0, index.oid));
        }
        if arbiters.iter().any(|index| index.timing.is_deferrable()) {
            return Err(deferrable_arbiter_error());
        }
        if conflict.update.is_some() && arbiters.iter().any(|index| index.exclusion.is_some()) {
            let message = "ON CONFLICT DO UPDATE not supported with exclusion constraints";
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        let update = match &conflict.update {
            None => None,
            Some(update) => {
                self.require_on_target(&target.write_path, PrivilegeSet::UPDATE);
                let dml_scope = target.with_excluded();
                let sets = self.assignments(&update.assignments, target, &dml_scope)?;
                let filter = self.filter(update.filter.as_ref(), &dml_scope.scope)?;
                Some((sets, filter.map(|filter| dml_scope.to_runtime_row(target, filter))))
            }
        };
        Ok(OnConflict {
            arbiter_index_oids: arbiters.iter().map(|index| index.oid).collect(),
            has_target: conflict.target.is_some(),
            do_update: update,
        })
    }

    fn arbiters(
        &mut self,
        wanted: Option<&ConflictTarget>,
        target: &DmlTarget,
    ) -> SqlResult<Vec<Arc<IndexInfo>>> {
        let table = target.table.clone();
        let unique = table.indexes.iter().filter(|index| index.unique && index.valid);
        let (parts, predicate) = match wanted {
            None => {
                let all = table.indexes.iter().filter(|index| index.valid);
                return Ok(all.filter(|index| index.unique || index.exclusion.is_some()).cloned().collect());
            }
            Some(ConflictTarget::Constraint(name)) => {
                // A view has no constraints. One of its table could lead to rows that the view hides.
                let index = table
                    .indexes
                    .iter()
                    .find(|index| index.constraint && index.name == *name && !target.is_view());
                return match index {
                    Some(index) if !index.valid => Err(no_arbiter_error()),
                    Some(index) => {
                        let own =
                            index.columns.iter().filter_map(|part| target.scope.columns.get(part.column()?));
                        own.for_each(|column| self.note_column(column));
                        self.note(sextant_catalog::ViewReference::CONSTRAINT.to_owned(), index.oid);
                        Ok(vec![index.clone()])
                    }
                    None => {
                        let message =
                            format!("constraint \"{name}\" for table \"{}\" does not exist", target.name);
                        Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
                    }
                };
            }
            Some(ConflictTarget::Columns(parts, predicate)) => (parts, predicate),
        };
        let mut wanted = Vec::with_capacity(parts.len());
        for part in parts {
            let typed = self.expr(&part.value, &target.scope)?;
            let collation = part.collation.as_ref().map(|name| self.collation_named(name)).transpose()?;
            if let Some((name, collation)) = part.collation.as_ref().zip(collation) {
                self.note_in(|notes| _ = notes.collations.insert(name.at.0, collation.oid));
            }
            let class = part.operator_class.as_ref().map(|name| self.local_name(name)).transpose()?;
            wanted.push(InferenceElement {
                expr: target.over_table(typed.expr),
                collation: collation.map(|collation| collation.oid),
                class: class.map(LocalName::name),
            });
        }
        let mut given = Vec::new();
        if let Some(condition) = self.filter(predicate.as_ref(), &target.scope)? {
            target.over_table(condition).collect_conjuncts(&mut given);
        }
        let fits = |index: &&Arc<IndexInfo>| {
            let columns = || 0..index.columns.len();
            let is_part = |element: &InferenceElement<'_>, n| {
                element.matches(index, self.catalog_snapshot.index_definition_clauses(index.oid), n)
            };
            columns().all(|n| wanted.iter().any(|element| is_part(element, n)))
                && wanted.iter().all(|element| columns().any(|n| is_part(element, n)))
                && index
                    .predicate
                    .as_ref()
                    .is_none_or(|predicate| implies(&given, index_expr_tree(predicate)))
        };
        let found: Vec<Arc<IndexInfo>> = unique.filter(fits).cloned().collect();
        if found.is_empty() {
            return Err(no_arbiter_error());
        }
        Ok(found)
    }
}

impl DmlTarget {
    /// Returns the scope of DO UPDATE: the existing row and `excluded`, the row proposed for insertion.
    fn with_excluded(&self) -> DmlScope {
        let mut scope = self.scope.clone();
        scope.lacks_table_oid = self.parts.is_some() && !self.is_view();
        let first = self.table.columns.len();
        let mut excluded = self.scope.columns.clone();
        excluded.iter_mut().for_each(|column| "excluded".clone_into(&mut column.table_alias));
        let behind = (0..excluded.len()).map(|n| {
            let mut expr = self.over_table(Expr::Column(n));
            expr.shift_columns(&|n| n + first);
            expr
        });
        let behind = behind.collect();
        scope.columns.extend(excluded);
        DmlScope { scope, extra_columns: behind }
    }
}
