//! Converts the names in a syntax tree to [`LocalName`], from which lookups take the schema.

use sextant_catalog::stored_expr::{is_derived_collation, is_from_stored_text};
use sextant_catalog::{LocalName, NameResolver};
use sextant_parser::ast::{ObjectName, Operator, SourcePosition};
use sextant_values::SqlResult;

use super::Binder;

impl Binder<'_> {
    /// Returns the resolver for the text that is being bound. `is_stored_node` tells that the node at hand comes from stored text,
    /// even if the text around it does not.
    pub(super) fn names_for(&self, is_stored_node: bool) -> NameResolver<'_> {
        let names = self.ctx.names_in(Some(&self.catalog_snapshot));
        let is_stored =
            is_stored_node || !self.within.is_empty() || self.has_rule_text || self.is_in_stored_text();
        if is_stored { names.for_stored_text() } else { names }
    }

    /// Converts a name. Fails with 0A000 if a statement qualifies it with another database.
    pub(super) fn local_name<'n>(&self, name: &'n ObjectName) -> SqlResult<LocalName<'n>> {
        let names = self.names_for(is_from_stored_text(name.at) || is_derived_collation(name));
        names.local_name(&name.parts).map_err(|error| self.with_position(error, name.at))
    }

    /// Like [`Binder::local_name`], for a relation.
    pub(super) fn local_relation_name<'n>(&self, name: &'n ObjectName) -> SqlResult<LocalName<'n>> {
        let names = self.names_for(is_from_stored_text(name.at));
        names.local_relation_name(&name.parts).map_err(|error| self.with_position(error, name.at))
    }

    /// Like [`Binder::local_name`], for the operator at position `at`.
    pub(super) fn local_operator_name<'n>(
        &self,
        op: &'n Operator,
        at: SourcePosition,
    ) -> SqlResult<LocalName<'n>> {
        let names = self.names_for(is_from_stored_text(at));
        names.local_operator_name(op).map_err(|error| self.with_position(error, at))
    }
}
