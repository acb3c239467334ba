//! User-defined casts. In memory, each is a routine with a reserved name and two parameters, whose types are
//! the cast's source and target types.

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
    /// Looks up the user-defined cast between two type OIDs.
    pub fn cast(&self, from: u32, to: u32) -> Option<&std::sync::Arc<RoutineInfo>> {
        let is_it =
            |one: &&std::sync::Arc<RoutineInfo>| one.inputs().map(|input| input.of.ty.oid).eq([from, to]);
        self.routines_named(CAST_ROUTINE_NAME).iter().find(is_it)
    }
}
