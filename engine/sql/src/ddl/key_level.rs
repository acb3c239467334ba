//! Raises the cluster's level before a key calls a function that release 0.3.0 cannot evaluate there. An
//! engine of that release would reject writes to the table.

use sextant_catalog::{CatalogSnapshot, IndexColumn, IndexInfo, Language, Relation, RoutineInfo};
use sextant_parser::ast;
use sextant_parser::plpgsql::{Statement, StatementKind};
use sextant_redo::FeatureLevel;
use sextant_session::routine_body::{BodyKind, parsed_body};
use sextant_values::SqlResult;

use super::Ddl;

impl Ddl<'_> {
    /// Raises the level if the transaction's catalog changes from index `first` on need it.
    pub(super) async fn adopt_key_functions(
        &mut self,
        first: usize,
        before: &CatalogSnapshot,
    ) -> SqlResult<()> {
        let view = self.view();
        let changed = self.db.catalog.changed_oids(self.txn, first, before);
        let is_needed = changed.into_iter().any(|oid| needs_level(&view, oid) && !needs_level(before, oid));
        match self.db.catalog.replication.get().filter(|_| is_needed) {
            Some(others) => {
                others
                    .adopt_level(FeatureLevel::DISASTER_RECOVERY, "have keys that call such a function")
                    .await
            }
            None => Ok(()),
        }
    }
}

fn needs_level(view: &CatalogSnapshot, oid: u32) -> bool {
    let in_keys = |keys: &[IndexColumn]| {
        keys.iter()
            .filter_map(IndexColumn::expression)
            .flat_map(|key| key.routines())
            .any(|one| is_procedural(one))
    };
    let in_index = |index: &IndexInfo| {
        in_keys(&index.columns)
            || index.predicate.iter().flat_map(|key| key.routines()).any(|one| is_procedural(one))
    };
    match view.relation(oid) {
        Some(Relation::Index(index)) => in_index(index),
        Some(Relation::Table(table)) => {
            table.indexes.iter().any(|index| in_index(index))
                || table.partitioning.iter().any(|by| in_keys(&by.keys))
        }
        _ => view.routine(oid).is_some_and(|routine| view.is_called_by_key(oid) && is_procedural(routine)),
    }
}

/// Whether the form of a body shows that it is more than one expression.
fn is_procedural(routine: &RoutineInfo) -> bool {
    if routine.is_builtin() || !matches!(routine.language, Language::Sql | Language::PlPgSql) {
        return false;
    }
    parsed_body(routine).is_ok_and(|body| match &body.kind {
        BodyKind::Block(function) => {
            let block = &function.block;
            block.label.is_some()
                || !block.declarations.is_empty()
                || !block.handlers.is_empty()
                || returns_by_branches(&block.body).is_none()
        }
        BodyKind::Sql(statements) => statements.len() > 1
            || statements.iter().any(
                |one| matches!(one.tree.as_deref(), Some(ast::Statement::Query(query)) if reads_rows(query)),
            ),
    })
}

/// Whether every path reaches RETURN, or `None` if one reaches another statement than IF or RETURN.
fn returns_by_branches(statements: &[Statement]) -> Option<bool> {
    for statement in statements {
        let returns = match &statement.kind {
            StatementKind::Return(_) => true,
            StatementKind::If { branches, otherwise } => {
                branches.iter().try_fold(returns_by_branches(otherwise)?, |all, (_, body)| {
                    Some(returns_by_branches(body)? && all)
                })?
            }
            _ => return None,
        };
        if returns {
            return Some(true);
        }
    }
    Some(false)
}

fn reads_rows(query: &ast::Query) -> bool {
    query.with.is_some()
        || matches!(&query.body, ast::QueryBody::Select(select) if **select != ast::Select { targets: select.targets.clone(), ..ast::Select::default() })
}
