//! The name of an object in the current database, which is what lookups accept.
//!
//! A written name may begin with a database. Lookups know only schemas, so `other.public.t` would find the local `public.t` if its
//! first part were simply dropped. [`NameResolver`] therefore checks a written name when it converts it.

use sextant_parser::ast::{ObjectName, Operator};
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::NameResolver;

/// An object's name and optional schema, which are known not to refer to another database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct LocalName<'n> {
    schema: Option<&'n str>,
    name: &'n str,
}

impl<'n> LocalName<'n> {
    /// Creates a name that was given without a database.
    #[must_use]
    pub fn new(schema: Option<&'n str>, name: &'n str) -> LocalName<'n> {
        LocalName { schema, name }
    }

    /// Converts a name without the check, for code that has no session. The name must come from stored text, or be checked elsewhere
    /// before its statement has any effect.
    #[must_use]
    pub fn ignoring_database(name: &'n ObjectName) -> LocalName<'n> {
        let (qualifier, name) = split(&name.parts);
        LocalName::unchecked(qualifier, name)
    }

    fn unchecked(qualifier: &'n [String], name: &'n str) -> LocalName<'n> {
        LocalName { schema: qualifier.last().map(String::as_str), name }
    }

    /// Returns the schema, if the name is qualified.
    #[must_use]
    pub fn schema(self) -> Option<&'n str> {
        self.schema
    }

    /// Returns the name without its schema.
    #[must_use]
    pub fn name(self) -> &'n str {
        self.name
    }
}

fn split(parts: &[String]) -> (&[String], &str) {
    parts.split_last().map_or((&[], ""), |(name, qualifier)| (qualifier, name))
}

impl NameResolver<'_> {
    /// Converts the parts of a written name. Fails with 0A000 if they begin with another database than the session's, and with 42601
    /// if there are more than three.
    pub fn local_name<'n>(&self, parts: &'n [String]) -> SqlResult<LocalName<'n>> {
        self.checked(split(parts), "")
    }

    /// Like [`NameResolver::local_name`], for a relation, whose name PostgreSQL quotes in the error.
    pub fn local_relation_name<'n>(&self, parts: &'n [String]) -> SqlResult<LocalName<'n>> {
        self.checked(split(parts), "\"")
    }

    /// Like [`NameResolver::local_name`], for an operator.
    pub fn local_operator_name<'n>(&self, operator: &'n Operator) -> SqlResult<LocalName<'n>> {
        self.checked((&operator.qualifier, &operator.symbol), "")
    }

    pub(crate) fn checked<'n>(
        &self,
        (qualifier, name): (&'n [String], &'n str),
        quote: &str,
    ) -> SqlResult<LocalName<'n>> {
        let written = || format!("{}.{name}", qualifier.join("."));
        match (qualifier, self.database()) {
            ([database, _], Some(own)) if database != own => {
                let message =
                    format!("cross-database references are not implemented: {quote}{}{quote}", written());
                Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
                    .hint("Connect to that database, or read its tables with postgres_fdw."))
            }
            ([_, _, _, ..], Some(_)) => Err(SqlError::syntax(format!(
                "improper qualified name (too many dotted names): {}",
                written()
            ))),
            _ => Ok(LocalName::unchecked(qualifier, name)),
        }
    }
}
