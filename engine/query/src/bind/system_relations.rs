//! Chooses the version of PostgreSQL whose system relations a name refers to.
//!
//! A statement sees those of the version that its session reports. A stored definition records that version, and so keeps its columns in
//! every session. The built-in views are written for the latest version.

use sextant_catalog::{Extension, FIRST_USER_OID, LocalName, ViewReference};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast::FunctionCall;
use sextant_system_views::SystemRelation;
use sextant_values::{Datum, PostgresVersion, SqlResult};

use super::{Binder, Scope, TypedExpr};

/// The start of the hidden name of a column that only a later version has.
const UNLISTED: &str = "\0later ";

/// Returns the name of column `n` of a system relation in a scope.
pub(super) fn scope_name(relation: &SystemRelation, n: usize) -> String {
    format!("{}{}", if n < relation.listed_width() { "" } else { UNLISTED }, relation.columns[n].0)
}

impl Binder<'_> {
    /// Returns the version for the text that is being bound, or `None` in a stored definition that has recorded none.
    pub(super) fn catalog_version(&self) -> Option<PostgresVersion> {
        if self.db.is_none() && self.notes.is_none()
            || self.within.last().is_some_and(|view| view.oid < FIRST_USER_OID)
        {
            return Some(self.recorded_catalog_version().unwrap_or(PostgresVersion::LATEST));
        }
        match self.recorded_references() {
            Some(_) => self.recorded_catalog_version(),
            None if self.has_rule_text => None,
            None => Some(self.ctx.reported_version()),
        }
    }

    fn recorded_catalog_version(&self) -> Option<PostgresVersion> {
        let mut references = self.recorded_references()?.iter();
        references.find_map(|one| one.written.strip_prefix(ViewReference::CATALOG_VERSION)?.parse().ok())
    }

    /// Returns the system relation that a name refers to, if any.
    pub(super) fn system_relation(&self, name: LocalName<'_>) -> Option<&'static SystemRelation> {
        if self.recorded_relation(name.schema(), name.name()).is_some() {
            return None;
        }
        let (schema, name) = (self.catalog_snapshot.system_relation_schema(name), name.name());
        // The extension may have moved since the definition was stored.
        let may_have_moved =
            self.recorded_references().is_some() && Extension::providing_catalog_object(name).is_some();
        let schema = schema.filter(|_| !may_have_moved);
        let Some(version) = self.catalog_version() else {
            return sextant_system_views::find_for_old_definition(schema, name);
        };
        self.system_relation_of_version(version, schema, name)
    }

    /// Looks up a system relation, and lets a definition record the version.
    fn system_relation_of_version(
        &self,
        version: PostgresVersion,
        schema: Option<&str>,
        name: &str,
    ) -> Option<&'static SystemRelation> {
        let found = sextant_system_views::find_in(version, schema, name)?;
        if version > PostgresVersion::V15 {
            self.note(format!("{}{version}", ViewReference::CATALOG_VERSION), 0);
        }
        Some(found)
    }

    /// Binds `pg_stat_statements(showtext)` in FROM, which has the rows of the view. Returns `None` for any other call.
    pub(super) fn statement_statistics(&mut self, call: &FunctionCall) -> SqlResult<Option<(Rel, Scope)>> {
        const NAME: &str = "pg_stat_statements";
        let ([shows_text], NAME) = (&call.args[..], call.name.name()) else { return Ok(None) };
        let version = self.catalog_version().unwrap_or_default();
        let Some(relation) = self.system_relation_of_version(version, None, NAME) else { return Ok(None) };
        self.ctx.note_writer_need(|| sextant_functions::placement::writer_need_of_relation(NAME));
        let shows_text = self.expr(&shows_text.value, &Scope::default())?;
        let shows_text = self.condition(shows_text, NAME)?;
        let (rows, scope) = super::from::of_system(relation, &self.catalog_snapshot, NAME);
        let column = |(n, (name, _)): (usize, &(&str, _))| match *name {
            "query" => {
                Expr::Case(vec![(shows_text.clone(), Expr::Column(n))], Box::new(Expr::Const(Datum::Null)))
            }
            _ => Expr::Column(n),
        };
        Ok(Some((
            Rel::Project(Box::new(rows), relation.columns.iter().enumerate().map(column).collect()),
            scope,
        )))
    }
}

impl Scope {
    /// Resolves a name that no listed column has to a column of a later version. Only a definition without a version has those in scope.
    pub(super) fn unlisted_column(&self, table: Option<&str>, name: &str) -> Option<TypedExpr> {
        let is_it = |own: &super::ScopeColumn| {
            own.name.strip_prefix(UNLISTED) == Some(name)
                && table.is_none_or(|table| own.table_alias == table)
        };
        self.columns.iter().position(is_it).map(|n| self.column_ref(n))
    }
}
