//! Binds the statements of a SQL-standard function body (RETURN or BEGIN ATOMIC) when the function is created.

use std::sync::Arc;

use sextant_catalog::stored_expr::body_statement_text;
use sextant_parser::ast::Statement;
use sextant_session::Variables;
use sextant_values::SqlResult;

use super::Binder;

impl Binder<'_> {
    /// Binds one statement of a function body. Returns the text to store, which records the object that each
    /// name resolved to.
    pub fn bind_body_statement(
        mut self,
        statement: &Statement,
        arguments: Arc<Variables>,
    ) -> SqlResult<String> {
        self.variables = Some(arguments);
        self.describe_only = true;
        let ((), references) = self.recording_dependencies(|binder| binder.action(statement))?;
        let statement = self.resolutions.unwrap_or_default().normalized_statement(statement);
        Ok(body_statement_text(&statement, &references))
    }
}
