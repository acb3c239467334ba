//! View definitions: the query text, and the object that each name in it resolved to at creation.
//!
//! Invariant: names in the text are never resolved through a search path again, and columns are matched by the names that they had
//! at creation. Renaming tables, views or columns, or adding columns, therefore does not affect a view.

use std::sync::Arc;

use sextant_parser::{ast, truncate_identifier};
use sextant_values::{SqlError, SqlResult};

use crate::model::{ColumnInfo, TableInfo};
use crate::{identifiers, quote_if_needed, stored_expr};

/// The definition of a view.
#[derive(Debug, Clone)]
pub struct ViewInfo {
    pub oid: u32,
    /// The OID of the schema.
    pub namespace: u32,
    /// The name of the schema.
    pub schema: String,
    pub name: String,
    /// The columns, where column `n` has attnum `n + 1`.
    pub columns: Vec<ColumnInfo>,
    /// The view's query.
    pub definition: Arc<ViewDefinition>,
    /// The options of the WITH clause, such as `security_barrier=true` or `check_option=local`.
    pub options: Vec<String>,
}

/// The additional state of a table that is a materialized view.
#[derive(Debug, Clone)]
pub struct MaterializedViewState {
    /// The query that produces the rows.
    pub definition: Arc<ViewDefinition>,
    /// Whether the rows have been computed. Until then, the materialized view cannot be read.
    pub populated: bool,
}

impl TableInfo {
    /// Returns a plain view with the same query as this materialized view.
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
    /// Returns the WITH CHECK OPTION level: `local` or `cascaded`.
    #[must_use]
    pub fn check_option(&self) -> Option<&str> {
        self.options.iter().find_map(|option| option.strip_prefix("check_option="))
    }

    /// Whether `security_invoker` is set, so that base relations are read with the querying role's privileges instead of the
    /// owner's.
    #[must_use]
    pub fn is_security_invoker(&self) -> bool {
        self.is_on("security_invoker=")
    }

    /// Whether `security_barrier` is set, so that conditions that could leak data are not evaluated on rows that the view hides.
    #[must_use]
    pub fn is_security_barrier(&self) -> bool {
        self.is_on("security_barrier=")
    }

    fn is_on(&self, option: &str) -> bool {
        let value = self.options.iter().find_map(|given| given.strip_prefix(option));
        value.is_some_and(|value| matches!(value.to_ascii_lowercase().as_str(), "true" | "on" | "yes" | "1"))
    }

    /// Whether the view depends on the relation or type `oid`, or on the given zero-based column of that relation.
    #[must_use]
    pub fn depends_on(&self, oid: u32, column: Option<usize>) -> bool {
        self.definition.depends_on(oid, column) || self.columns.iter().any(|c| c.ty.oid == oid)
    }
}

/// The object that a name in a view's query resolved to when the view was created.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ViewReference {
    /// The name as written in the query, including the schema if it was specified.
    pub written: String,
    /// The OID of the relation or type.
    pub oid: u32,
    /// The relation's column names at creation, by position. A dropped column has an empty name.
    pub columns: Vec<String>,
    /// The zero-based columns that the view uses.
    pub used: Vec<usize>,
}

/// A view's query and its resolved names.
#[derive(Debug, Clone, PartialEq)]
pub struct ViewDefinition {
    text: String,
    /// The parsed query, or the parse error. Only statements that use the view report that error.
    query: SqlResult<ast::Query>,
    references: Vec<ViewReference>,
}

/// The stored form of a [`ViewReference`].
pub(crate) type StoredReference = (String, u32, Vec<String>, Vec<usize>);

impl ViewReference {
    /// The name under which a definition records a key constraint that it relies on, for GROUP BY or ON CONFLICT ON CONSTRAINT.
    pub const CONSTRAINT: &str = "CONSTRAINT..";

    /// The prefix of a reference that names an extension whose operator the definition uses. Its OID is 0.
    pub const EXTENSION: &'static str = "EXTENSION..";

    /// Marks a definition in which an aliased join has the columns of USING first. Its OID is 0.
    pub const USING_FIRST: &'static str = "USING FIRST..";

    /// With a number after it, marks a definition that reads the system relations of that version of PostgreSQL. Its OID is 0.
    pub const CATALOG_VERSION: &'static str = "CATALOG VERSION..";

    pub(crate) fn to_stored(&self) -> StoredReference {
        (self.written.clone(), self.oid, self.columns.clone(), self.used.clone())
    }
}

impl ViewDefinition {
    /// Creates a definition from a parsed query, discarding its source positions.
    pub fn new(query: &ast::Query, meant: Vec<ViewReference>) -> SqlResult<ViewDefinition> {
        let text = query.to_string();
        let again = stored_expr::parse_stored_query(&text)?;
        if again != *query {
            return Err(SqlError::internal(
                "the text of a view's query does not parse back to the same query",
            ));
        }
        Ok(ViewDefinition { text, query: Ok(again), references: meant })
    }

    /// Creates a definition that fails every query with `error`.
    pub(crate) fn unreadable(error: SqlError) -> ViewDefinition {
        ViewDefinition { text: String::new(), query: Err(error), references: Vec::new() }
    }

    /// Serializes the definition for `pg_rewrite.ev_action`.
    pub fn to_stored(&self) -> String {
        let meant: Vec<StoredReference> = self.references.iter().map(ViewReference::to_stored).collect();
        // A query that could not be parsed is written back unchanged.
        let text = if self.query.is_ok() { stored_expr::to_stored(&self.text) } else { self.text.clone() };
        serde_json::json!([text, meant]).to_string()
    }

    /// Parses the output of [`ViewDefinition::to_stored`]. If that fails, [`ViewDefinition::query`] returns the error.
    pub fn from_stored(stored: &str) -> ViewDefinition {
        let (stored, meant): (String, Vec<StoredReference>) = match serde_json::from_str(stored) {
            Ok(parts) => parts,
            Err(error) => {
                let query = Err(SqlError::corrupt(format!("a view's definition cannot be read: {error}")));
                return ViewDefinition { text: stored.to_owned(), query, references: Vec::new() };
            }
        };
        // Normalize the stored names, because their quoting depended on the keywords of the version that wrote them, and older
        // versions did not truncate them. A reference to a routine has no columns and ends in `()`, which earlier versions put
        // inside the quotes.
        let requoted = |written: String, has_columns: bool| match identifiers::split_qualified_name(&written)
        {
            Some(mut parts) => {
                let routine = parts.last().and_then(|name| name.strip_suffix("()")).filter(|_| !has_columns);
                let mark = if routine.is_some() { "()" } else { "" };
                if let Some(name) = parts.last_mut() {
                    name.truncate(name.len() - mark.len());
                }
                let parts = parts.iter().map(|part| quote_if_needed(truncate_identifier(part)));
                parts.collect::<Vec<_>>().join(".") + mark
            }
            None => written,
        };
        let one = |(written, oid, mut columns, used): StoredReference| {
            for name in &mut columns {
                name.truncate(truncate_identifier(name).len());
            }
            ViewReference { written: requoted(written, !columns.is_empty()), oid, columns, used }
        };
        let query = stored_expr::query_from_stored(&stored);
        let text = query.as_ref().map_or(stored, ToString::to_string);
        ViewDefinition { text, query, references: meant.into_iter().map(one).collect() }
    }

    /// Returns the query text, with the object names as they were at creation.
    #[must_use]
    pub fn text(&self) -> &str {
        &self.text
    }

    /// Returns the parsed query.
    ///
    /// # Errors
    /// The stored text cannot be parsed.
    pub fn query(&self) -> SqlResult<&ast::Query> {
        self.query.as_ref().map_err(Clone::clone)
    }

    /// Returns the objects that the query depends on.
    #[must_use]
    pub fn references(&self) -> &[ViewReference] {
        &self.references
    }

    /// Whether the query depends on the relation `oid`, or on the given zero-based column of it.
    #[must_use]
    pub fn depends_on(&self, oid: u32, column: Option<usize>) -> bool {
        let concerns = |m: &ViewReference| m.oid == oid && column.is_none_or(|n| m.used.contains(&n));
        self.references.iter().any(concerns)
    }
}
