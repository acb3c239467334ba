//! The variables and transition tables that a routine makes visible to its statements.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, TypeInfo, ViewReference};
use sextant_parser::plpgsql::VariableConflict;
use sextant_values::{Datum, RowShape, SqlType, oids};

/// The variables that are visible at one point in a routine.
#[derive(Debug, Clone, Default)]
pub struct Variables {
    /// The nested scopes, innermost last.
    pub scopes: Vec<VariableScope>,
    /// The type of each variable, by the indexes that `scopes` holds.
    pub types: Vec<VariableType>,
    /// The domain of each variable. Variables beyond the end of the list have an unknown domain.
    pub domains: Vec<ValueDomain>,
    /// The variable indexes of `$1`, `$2` and so on.
    pub argument_indexes: Vec<usize>,
    /// How to resolve a name that is both a variable and a column.
    pub conflict_resolution: VariableConflict,
    /// The transition tables that are visible.
    pub transition_tables: Vec<TransitionTable>,
    /// The objects that the names in a SQL-standard body resolved to when the routine was created.
    pub resolved_references: Option<Arc<[ViewReference]>>,
}

/// A transition table: a named set of rows that a trigger function can query.
#[derive(Debug, Clone)]
pub struct TransitionTable {
    pub name: String,
    pub shape: Arc<RowShape>,
    pub rows: Arc<Vec<Vec<Datum>>>,
}

/// The variables that a block, a loop or a routine declares.
#[derive(Debug, Clone, Default)]
pub struct VariableScope {
    pub label: Option<String>,
    /// Each variable's name and its index among all variables.
    pub variables: Vec<(String, usize)>,
}

/// The type of a routine variable.
#[derive(Debug, Clone, PartialEq)]
pub enum VariableType {
    Value(SqlType),
    Row(Arc<RowShape>),
    /// A record variable that has not been assigned yet.
    Unassigned,
}

/// A variable, or a field of it, that a statement uses.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct VariableUse {
    pub variable_index: usize,
    pub field_index: Option<usize>,
}

impl Variables {
    /// Resolves a dotted name to a variable's index and the remaining name parts.
    pub fn find<'n>(&self, names: &'n [String]) -> Option<(usize, &'n [String])> {
        let is_row = |place: usize| !matches!(self.types.get(place), Some(VariableType::Value(_)));
        find_variable(&self.scopes, names, is_row).filter(|(_, fields)| fields.len() <= 1)
    }
}

/// Resolves a dotted name, which may start with a block label, to a variable's index and the remaining name parts.
/// As in PostgreSQL, a variable matches a name with further parts only if it `is_row`.
pub fn find_variable<'n>(
    scopes: &[VariableScope],
    names: &'n [String],
    is_row: impl Fn(usize) -> bool,
) -> Option<(usize, &'n [String])> {
    let (first, rest) = names.split_first()?;
    let named = |scope: &VariableScope, name: &String, rest: &[String]| {
        scope
            .variables
            .iter()
            .rfind(|(own, _)| own == name)
            .map(|one| one.1)
            .filter(|place| rest.is_empty() || is_row(*place))
    };
    for scope in scopes.iter().rev() {
        if let Some(place) = named(scope, first, rest) {
            return Some((place, rest));
        }
        if let (Some(label), [second, rest @ ..]) = (&scope.label, rest)
            && label == first
            && let Some(place) = named(scope, second, rest)
        {
            return Some((place, rest));
        }
    }
    None
}

/// What the binder knows about the domain of a value.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum ValueDomain {
    /// The value comes from a construct that does not track domains.
    #[default]
    Unknown,
    /// The value's type is not a domain.
    Base,
    /// The OID of the domain of the value, or of its elements.
    Of(u32),
}

impl ValueDomain {
    /// Returns the domain of a value that is declared with this user-defined type, or with a built-in one.
    pub fn declared(info: Option<&TypeInfo>) -> ValueDomain {
        info.filter(|info| info.domain().is_some())
            .map_or(ValueDomain::Base, |info| ValueDomain::Of(info.oid))
    }

    /// Returns the domain's OID, if the value is known to have one.
    pub fn oid(self) -> Option<u32> {
        if let ValueDomain::Of(oid) = self { Some(oid) } else { None }
    }

    /// Returns the domain with which to declare a column for values of type `ty`.
    pub fn for_column(self, ty: SqlType, view: &CatalogSnapshot) -> Option<Arc<TypeInfo>> {
        let ValueDomain::Of(oid) = self else { return None };
        view.type_info(oid).filter(|info| info.value_type().oid == ty.oid || info.is_element_of(ty)).cloned()
    }

    /// Returns the domain of a result that may be either of two values, as in CASE. It has a domain only if
    /// both values have the same one.
    pub fn merge(self, other: ValueDomain) -> ValueDomain {
        match (self, other) {
            (ValueDomain::Base, _) | (_, ValueDomain::Base) => ValueDomain::Base,
            (ValueDomain::Of(a), ValueDomain::Of(b)) => {
                if a == b {
                    self
                } else {
                    ValueDomain::Base
                }
            }
            _ => ValueDomain::Unknown,
        }
    }
}

pub fn is_polymorphic(ty: SqlType) -> bool {
    matches!(
        ty.oid,
        oids::ANY
            | oids::ANYELEMENT
            | oids::ANYARRAY
            | oids::ANYNONARRAY
            | oids::ANYENUM
            | oids::ANYRANGE
            | oids::ANYMULTIRANGE
            | oids::ANYCOMPATIBLE
            | oids::ANYCOMPATIBLEARRAY
            | oids::ANYCOMPATIBLENONARRAY
            | oids::ANYCOMPATIBLERANGE
            | oids::ANYCOMPATIBLEMULTIRANGE
    )
}

/// The prefix of the `ViewReference` that records a routine's name at creation. The body may qualify
/// parameters with that name.
pub const ROUTINE_LABEL: &str = "ROUTINE..";
