//! Preparation of the query that supplies the rows of COPY TO.

use sextant_catalog::Relation;
use sextant_parser::{Node, ast, walk_statement};
use sextant_query::bind::Binder;
use sextant_session::parse::select_from_table;
use sextant_session::{ParsedStatement, StatementKind};
use sextant_values::{SqlError, SqlResult, sqlstate};

/// Returns the query for COPY of a table. It omits generated columns, which COPY FROM recomputes, and reads partitions but not
/// child tables. Returns `None` if the original query can be used.
pub(super) fn table_query(
    binder: &Binder<'_>,
    statement: &ParsedStatement,
) -> SqlResult<Option<ast::Statement>> {
    let StatementKind::CopyTo(spec) = &statement.kind else { return Ok(None) };
    let Some(tree) = statement.tree.as_deref().filter(|_| spec.table.is_some()) else { return Ok(None) };
    // Unlike the options, the original query has the name with its database.
    let mut parts = Vec::new();
    walk_statement(&mut tree.clone(), &mut |node| {
        if let Node::Relation(name) = node {
            parts = std::mem::take(&mut name.parts);
        }
    });
    let name = ast::ObjectName { parts, at: ast::SourcePosition(0) };
    let Some(Relation::Table(table)) = binder.find_relation(&name)? else { return Ok(None) };
    let generated =
        |wanted: &&String| table.column_position(wanted).is_some_and(|n| table.columns[n].generated);
    if let Some(column) = spec.columns.iter().find(generated) {
        let message = format!("column \"{column}\" is a generated column");
        return Err(SqlError::new(sqlstate::INVALID_COLUMN_REFERENCE, message)
            .detail("Generated columns cannot be used in COPY."));
    }
    let only = table.partitioning.is_none();
    let mut columns = spec.columns.clone();
    if columns.is_empty() && table.live_columns().any(|(_, column)| column.generated) {
        let stored = table.live_columns().filter(|(_, column)| !column.generated);
        columns.extend(stored.map(|(_, column)| column.name.clone()));
    } else if only {
        return Ok(None);
    }
    Ok(Some(select_from_table(ast::RelationName { name, only }, columns)))
}

/// Checks that a data-modifying statement inside COPY TO has a RETURNING clause.
pub(super) fn check_copied(statement: &ParsedStatement, tree: &ast::Statement) -> SqlResult<()> {
    let returning = match tree {
        ast::Statement::Insert(insert) => &insert.returning,
        ast::Statement::Update(update) => &update.returning,
        ast::Statement::Delete(delete) => &delete.returning,
        ast::Statement::Merge(merge) => &merge.returning,
        _ => return Ok(()),
    };
    if matches!(statement.kind, StatementKind::CopyTo(_)) && returning.is_empty() {
        let message = "COPY query must have a RETURNING clause";
        return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
    }
    Ok(())
}
