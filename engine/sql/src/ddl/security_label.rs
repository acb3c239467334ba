//! The SECURITY LABEL statement. The only provider is `anon`, whose labels are the masking rules of columns.

use sextant_catalog::stored_expr::{Renaming, rename};
use sextant_catalog::{ObjectAddress, TableInfo};
use sextant_parser::ast::{Comment, ObjectKind, SecurityLabel};
use sextant_parser::{MaskingRule, SyntaxError, parse_expression};
use sextant_query::bind::Binder;
use sextant_tables::txn::TableLock;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;

const PROVIDER: &str = "anon";

fn syntax_error(error: SyntaxError) -> SqlError {
    let converted = SqlError::new(error.code.sqlstate(), error.message);
    error.hint.into_iter().fold(converted, SqlError::hint)
}

/// Applies a rename to a label. One that it does not concern keeps its spelling.
fn renamed(label: &str, what: Renaming<'_>) -> SqlResult<String> {
    let mut rule = MaskingRule::parse(label).map_err(syntax_error)?;
    let Some(before) = rule.expression.as_ref().map(ToString::to_string) else { return Ok(label.to_owned()) };
    let after = rename(&before, what)?;
    if after == before {
        return Ok(label.to_owned());
    }
    rule.expression = Some(parse_expression(&after).map_err(syntax_error)?);
    Ok(rule.to_string())
}

impl Ddl<'_> {
    pub(super) async fn security_label(&mut self, statement: &SecurityLabel) -> SqlResult<()> {
        self.check_label_provider(statement.provider.as_deref())?;
        if statement.kind != ObjectKind::Column {
            return Err(SqlError::unsupported(format!("SECURITY LABEL ON {}", statement.kind.sql_keywords()))
                .hint("Only columns have labels, which masked branches follow. There is no dynamic masking or sampling."));
        }
        let (oid, _) = self.labelled_column(statement).await?;
        self.must_own(ObjectAddress::Relation(oid, 0))?;
        self.lock_oid(oid, TableLock::ShareUpdateExclusive).await?;
        let ((oid, n), view) = (self.labelled_column(statement).await?, self.view());
        if let Some((label, table)) = statement.label.as_ref().zip(view.table(oid)) {
            self.check_masking_rule(table, n, label).map_err(SqlError::without_position)?;
        }
        self.db.catalog.set_security_label(self.txn, (oid, n), statement.label.as_deref()).await
    }

    fn check_label_provider(&mut self, provider: Option<&str>) -> SqlResult<()> {
        let message = match provider {
            Some(PROVIDER) => return Ok(()),
            None if self.view().has_extension(PROVIDER) => return Ok(()),
            Some(other) => format!("security label provider \"{other}\" is not loaded"),
            None => "no security label providers have been loaded".to_owned(),
        };
        Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
    }

    /// Returns the table and the zero-based column that a statement names.
    pub(super) async fn labelled_column(&mut self, statement: &SecurityLabel) -> SqlResult<(u32, usize)> {
        let named = Comment { kind: statement.kind, object: statement.object.clone(), text: None };
        let (address, view) = (Box::pin(self.commented_object(&named)).await?, self.view());
        let stores_rows =
            |table: &TableInfo| table.materialized.is_none() && view.foreign_table(table.oid).is_none();
        match address {
            ObjectAddress::Relation(oid, number)
                if view.table(oid).is_some_and(|table| stores_rows(table)) =>
            {
                Ok((oid, number as usize - 1))
            }
            _ => Err(SqlError::new(
                sqlstate::WRONG_OBJECT_TYPE,
                "only a column of a table can have a masking rule",
            )
            .hint("A masked branch computes views and materialized views from its masked tables.")),
        }
    }

    fn check_masking_rule(&mut self, table: &TableInfo, n: usize, label: &str) -> SqlResult<()> {
        let Some(rule) = MaskingRule::parse(label).map_err(syntax_error)?.expression else { return Ok(()) };
        let column = &table.columns[n];
        if column.generated {
            let message = format!("generated column \"{}\" cannot be masked", column.name);
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                .hint("Mask the columns from which it is computed."));
        }
        let (view, mut ctx) = (self.view(), self.ctx.clone());
        ctx.use_system_search_path();
        let has_extension = view.has_extension(PROVIDER);
        Binder::new(self.db, &ctx, view, &[])?.check_masking_rule(table, column, &rule).map_err(|error| {
            match error.sqlstate {
                sqlstate::INVALID_SCHEMA if !has_extension => error.hint("Run CREATE EXTENSION anon first."),
                sqlstate::UNDEFINED_OBJECT => error.hint("A rule must name a type with its schema."),
                sqlstate::UNDEFINED_FUNCTION => error.hint(
                    "A rule may call the functions of the extension anon, with their schema, and immutable built-in functions. \
                     You might need to add explicit type casts.",
                ),
                _ => error,
            }
        })
    }

    /// Gives a table that is about to leave `parent` the labels that it has followed. Its numbers would otherwise lose their rules unnoticed.
    pub(super) async fn keep_inherited_labels(&mut self, table: &TableInfo, parent: u32) -> SqlResult<()> {
        let view = self.view();
        let mut ancestors: Vec<_> = view.table(parent).cloned().into_iter().collect();
        while let Some(ancestor) = ancestors.pop() {
            for (n, column) in table.live_columns() {
                let inherited = ancestor
                    .column_position(&column.name)
                    .and_then(|above| view.security_label(ancestor.oid, above));
                if let Some(label) = inherited.filter(|_| self.view().security_label(table.oid, n).is_none())
                {
                    let label = renamed(label, Renaming::Table { from: &ancestor.name, to: &table.name })?;
                    self.db.catalog.set_security_label(self.txn, (table.oid, n), Some(&label)).await?;
                }
            }
            ancestors.extend(view.parents_of(&ancestor).into_iter().rev());
        }
        Ok(())
    }

    /// Applies a rename to the rules of a table's columns.
    pub(super) async fn rename_in_masking_rules(&mut self, table: u32, what: Renaming<'_>) -> SqlResult<()> {
        let view = self.view();
        for n in 0..view.table(table).map_or(0, |table| table.columns.len()) {
            let Some(label) = view.security_label(table, n) else { continue };
            self.db.catalog.set_security_label(self.txn, (table, n), Some(&renamed(label, what)?)).await?;
        }
        Ok(())
    }
}
