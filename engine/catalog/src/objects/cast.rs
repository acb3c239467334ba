//! User-defined casts. In memory, each is a routine with a reserved name and two parameters, whose types are
//! the cast's source and target types.

use sextant_values::SqlType;
use sextant_values::cast::Context;

use super::routine::RoutineInfo;
use crate::CatalogSnapshot;

/// The routine name of all user-defined casts.
pub const CAST_ROUTINE_NAME: &str = "::";

/// The definition of a user-defined cast, apart from its source and target types.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CastInfo {
    /// The call of the cast function on `$1`, or `None` if the cast converts through the value's text form.
    pub call: Option<String>,
    /// Whether the cast is WITHOUT FUNCTION.
    pub is_same: bool,
    /// The `castcontext` letter: `i` implicit, `a` assignment, or `e` explicit.
    pub context: char,
}

impl CastInfo {
    /// Returns the context in which the cast may be applied.
    pub fn coercion_context(&self) -> Context {
        match self.context {
            'i' => Context::Implicit,
            'a' => Context::Assignment,
            _ => Context::Explicit,
        }
    }
}

impl CatalogSnapshot {
    /// Looks up the user-defined cast that converts values between two type OIDs.
    pub fn cast(&self, from: u32, to: u32) -> Option<&std::sync::Arc<RoutineInfo>> {
        let is_it = |one: &&std::sync::Arc<RoutineInfo>| {
            one.inputs().map(|input| input.of.ty.oid).eq([from, to]) && !self.is_ignored_cast(one)
        };
        self.routines_named(CAST_ROUTINE_NAME).iter().find(is_it)
    }

    /// Whether a user-defined cast converts a value, or the elements of an array, on assignment.
    pub fn has_assignment_cast(&self, from: SqlType, to: SqlType) -> bool {
        let applies = |(from, to): (SqlType, SqlType)| {
            let cast = self.cast(from.oid, to.oid).and_then(|routine| routine.cast());
            cast.is_some_and(|cast| cast.coercion_context() <= Context::Assignment)
        };
        from.oid != to.oid && (applies((from, to)) || from.element().zip(to.element()).is_some_and(applies))
    }

    /// Whether a cast is declared on a domain or an array of one. Values carry only their base type, so applying such a cast would
    /// let the domain's owner replace the base type's cast for every role.
    pub fn is_ignored_cast(&self, cast: &RoutineInfo) -> bool {
        cast.inputs().any(|side| side.of.domain(self).is_some())
    }

    /// Looks up a user-defined cast by the types that it was declared with, which may be domains.
    pub fn declared_cast(&self, from: u32, to: u32) -> Option<&std::sync::Arc<RoutineInfo>> {
        self.routines_named(CAST_ROUTINE_NAME).iter().find(|one| one.input_oids() == [from, to])
    }
}
