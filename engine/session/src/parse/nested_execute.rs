//! EXECUTE nested in another statement: CREATE TABLE AS EXECUTE and EXPLAIN EXECUTE. Only the session knows the prepared
//! statement, so it substitutes that statement before planning.

use std::sync::Arc;

use sextant_parser::ast::{CreateTableSource, Execute, SourceText, Statement};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::explain::ExplainOptions;
use super::statement;
use crate::statement::{Column, NestedExecute, ParsedStatement};

/// Returns the EXECUTE that a statement is or contains.
pub(super) fn named(tree: &Statement) -> Option<Execute> {
    match tree {
        Statement::Execute(execute) => Some(Execute::clone(execute)),
        Statement::Explain(explain) => match &explain.statement {
            Statement::Execute(execute) => Some(Execute::clone(execute)),
            _ => None,
        },
        Statement::CreateTableAs(create) => match &create.source {
            CreateTableSource::Execute(execute) => Some(execute.clone()),
            CreateTableSource::Query(..) => None,
        },
        _ => None,
    }
}

impl NestedExecute {
    pub(super) fn of(tree: Statement) -> Option<NestedExecute> {
        (!matches!(tree, Statement::Execute(_))).then(|| NestedExecute(Arc::new(tree)))
    }

    /// Returns the enclosing statement with the EXECUTE replaced by `prepared`.
    ///
    /// # Errors
    /// 42809 if CREATE TABLE AS is given a statement that is not a query, and any error of the resulting statement.
    pub fn substitute_prepared(&self, prepared: &ParsedStatement) -> SqlResult<ParsedStatement> {
        let inner =
            prepared.tree.as_deref().ok_or_else(|| SqlError::unsupported("EXECUTE of this statement"))?;
        let mut tree = Statement::clone(&self.0);
        match (&mut tree, inner) {
            (Statement::Explain(explain), inner) => explain.statement = inner.clone(),
            (Statement::CreateTableAs(create), Statement::Query(query)) => {
                create.source = CreateTableSource::Query(query.clone(), SourceText("EXECUTE".to_owned()));
            }
            _ => {
                let message = "prepared statement is not a SELECT";
                return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
            }
        }
        statement(&prepared.source, prepared.text.clone(), tree)
    }

    /// Returns the result column for EXPLAIN, or `None` for CREATE TABLE AS.
    #[must_use]
    pub fn columns(&self) -> Option<Vec<Column>> {
        let Statement::Explain(explain) = &*self.0 else { return None };
        ExplainOptions::parse(&explain.options).ok().map(|options| vec![options.result_column()])
    }
}
