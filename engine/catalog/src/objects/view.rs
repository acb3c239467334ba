//! Views: the text of their queries, and what each name in it meant when they were made.
//!
//! What must hold: a name of the text is never looked up again along a search path, and a column is known by the name that it had
//! then; so tables, views and their columns may be renamed, and columns added, without a view noticing.

use std::sync::Arc;

use sextant_parser::{ast, truncate_identifier};
use sextant_values::{SqlError, SqlResult};

use crate::model::{ColumnInfo, TableInfo};
use crate::{identifiers, quoted, stored_expr};

/// A view.
#[derive(Debug, Clone)]
pub struct ViewInfo {
    /// Its OID.
    pub oid: u32,
    /// Its schema.
    pub namespace: u32,
    /// Its schema's name.
    pub schema: String,
    /// Its name.
    pub name: String,
    /// Its columns; column n has attnum n + 1.
    pub columns: Vec<ColumnInfo>,
    /// What it shows.
    pub definition: Arc<ViewDefinition>,
    /// As WITH has them: `security_barrier=true`, `check_option=local`.
    pub options: Vec<String>,
}

/// What makes a table a materialized view.
#[derive(Debug, Clone)]
pub struct Materialized {
    /// What its rows are made of.
    pub definition: Arc<ViewDefinition>,
    /// False until they are: nobody may read it.
    pub populated: bool,
}

impl TableInfo {
    /// A materialized view as the plain view that has its query.
    pub fn as_view(&self) -> Option<Arc<ViewInfo>> {
        Some(Arc::new(ViewInfo {
            oid: self.oid,
            namespace: self.namespace,
            schema: self.schema.clone(),
            name: self.name.clone(),
            columns: self.columns.clone(),
            definition: self.materialized.as_ref()?.definition.clone(),
            options: Vec::new(),
        }))
    }
}

impl ViewInfo {
    /// WITH CHECK OPTION: `local` or `cascaded`.
    #[must_use]
    pub fn check_option(&self) -> Option<&str> {
        self.options.iter().find_map(|option| option.strip_prefix("check_option="))
    }

    /// `security_invoker`: what it shows is read with the rights of who reads it, not of its owner.
    #[must_use]
    pub fn is_invoker(&self) -> bool {
        self.is_on("security_invoker=")
    }

    /// `security_barrier`: nothing that could tell of a row is asked of those that it does not show.
    #[must_use]
    pub fn is_barrier(&self) -> bool {
        self.is_on("security_barrier=")
    }

    fn is_on(&self, option: &str) -> bool {
        let value = self.options.iter().find_map(|given| given.strip_prefix(option));
        value.is_some_and(|value| matches!(value.to_ascii_lowercase().as_str(), "true" | "on" | "yes" | "1"))
    }

    /// Whether it looks at a relation or at a column of it (from 0), or uses a type.
    #[must_use]
    pub fn depends_on(&self, oid: u32, column: Option<usize>) -> bool {
        self.definition.looks_at(oid, column) || self.columns.iter().any(|c| c.ty.oid == oid)
    }
}

/// What a name in a view's text means.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Meant {
    /// As it is written there, with its schema if that is written too.
    pub written: String,
    /// The relation, or the type.
    pub oid: u32,
    /// The names that its columns had, by number from 0; empty for one that is not there any more.
    pub columns: Vec<String>,
    /// The columns that the view looks at, from 0.
    pub used: Vec<usize>,
}

/// A view's query.
#[derive(Debug, Clone, PartialEq)]
pub struct ViewDefinition {
    text: String,
    /// Or why it cannot be read: then only those who use the view get an error.
    query: SqlResult<ast::Query>,
    meant: Vec<Meant>,
}

/// A [`Meant`] as the catalog keeps it.
type Stored = (String, u32, Vec<String>, Vec<usize>);

impl ViewDefinition {
    /// Of a query, without its places.
    pub fn new(query: &ast::Query, meant: Vec<Meant>) -> SqlResult<ViewDefinition> {
        let text = query.to_string();
        let again = stored_expr::query(&text)?;
        if again != *query {
            return Err(SqlError::internal("a view's query would be read as another one"));
        }
        Ok(ViewDefinition { text, query: Ok(again), meant })
    }

    /// As `pg_rewrite.ev_action` has it.
    pub fn stored(&self) -> String {
        let one = |m: &Meant| (m.written.clone(), m.oid, m.columns.clone(), m.used.clone());
        let meant: Vec<Stored> = self.meant.iter().map(one).collect();
        // What cannot be read stays as it is.
        let text = if self.query.is_ok() { stored_expr::to_stored(&self.text) } else { self.text.clone() };
        serde_json::json!([text, meant]).to_string()
    }

    /// What [`ViewDefinition::stored`] wrote. If that cannot be read, [`ViewDefinition::query`] gives the error.
    pub fn read(stored: &str) -> ViewDefinition {
        let (stored, meant): (String, Vec<Stored>) = match serde_json::from_str(stored) {
            Ok(parts) => parts,
            Err(error) => {
                let query = Err(SqlError::corrupt(format!("a view's definition cannot be read: {error}")));
                return ViewDefinition { text: stored.to_owned(), query, meant: Vec::new() };
            }
        };
        // Which names are in quotes depends on the keywords of the time. They once were as long as they were written.
        // A routine has no columns, and `()` behind its name, which earlier versions took into the quotes.
        let requoted = |written: String, has_columns: bool| match identifiers::split(&written) {
            Some(mut parts) => {
                let routine = parts.last().and_then(|name| name.strip_suffix("()")).filter(|_| !has_columns);
                let mark = if routine.is_some() { "()" } else { "" };
                if let Some(name) = parts.last_mut() {
                    name.truncate(name.len() - mark.len());
                }
                let parts = parts.iter().map(|part| quoted(truncate_identifier(part)));
                parts.collect::<Vec<_>>().join(".") + mark
            }
            None => written,
        };
        let one = |(written, oid, mut columns, used): Stored| {
            for name in &mut columns {
                name.truncate(truncate_identifier(name).len());
            }
            Meant { written: requoted(written, !columns.is_empty()), oid, columns, used }
        };
        let query = stored_expr::query_from_stored(&stored);
        let text = query.as_ref().map_or(stored, ToString::to_string);
        ViewDefinition { text, query, meant: meant.into_iter().map(one).collect() }
    }

    /// The query as text, with the names of its time.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The query.
    ///
    /// # Errors
    /// The catalog's text of it cannot be read.
    pub fn query(&self) -> SqlResult<&ast::Query> {
        self.query.as_ref().map_err(Clone::clone)
    }

    /// What it depends on.
    #[must_use]
    pub fn meant(&self) -> &[Meant] {
        &self.meant
    }

    /// Whether it looks at a relation, or at a column of it (from 0).
    #[must_use]
    pub fn looks_at(&self, oid: u32, column: Option<usize>) -> bool {
        let concerns = |m: &Meant| m.oid == oid && column.is_none_or(|n| m.used.contains(&n));
        self.meant.iter().any(concerns)
    }
}
