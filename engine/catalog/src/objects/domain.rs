//! Domains, which are base types with additional constraints.

use std::sync::Arc;

use sextant_values::SqlType;

use super::types::TypeInfo;

/// The base type, default and constraints of a domain.
#[derive(Debug, Clone)]
pub struct DomainInfo {
    /// The underlying type of the values, including its type modifier.
    pub base: SqlType,
    /// The type that the domain was declared over, if that type is user-defined.
    pub below: Option<Arc<TypeInfo>>,
    pub not_null: bool,
    /// The DEFAULT as SQL text. If none was specified, it is copied from the underlying domain at creation.
    pub default: Option<String>,
    /// The CHECK constraints sorted by name, which is the order in which they are evaluated.
    pub checks: Vec<DomainCheck>,
}

/// A CHECK constraint of a domain.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DomainCheck {
    pub oid: u32,
    /// The name, which is unique within the domain.
    pub name: String,
    /// The condition on VALUE, as SQL text.
    pub condition: String,
    /// False if the constraint is NOT VALID, so that older values may violate it.
    pub valid: bool,
}

impl DomainInfo {
    /// Returns the SQL text of the default and the CHECK conditions.
    pub fn expression_texts(&self) -> impl Iterator<Item = &str> {
        self.default.as_deref().into_iter().chain(self.checks.iter().map(|check| check.condition.as_str()))
    }

    /// Returns a copy of the domain with these CHECK constraints, sorted by name.
    #[must_use]
    pub fn with_checks(&self, mut checks: Vec<DomainCheck>) -> DomainInfo {
        checks.sort_by(|a, b| a.name.cmp(&b.name));
        DomainInfo { checks, ..self.clone() }
    }
}
