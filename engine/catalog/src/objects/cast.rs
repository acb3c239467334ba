//! User-defined casts. Each is stored as a routine whose name no call can use, and whose two parameters have the source and target
//! types.

use serde_json::json;
use sextant_values::cast::Context;

use super::routine::RoutineInfo;
use crate::CatalogSnapshot;
use crate::stored_expr::{from_stored, to_stored};

/// The routine name under which all user-defined casts are stored.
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
    /// Serializes the definition as JSON for `pg_proc.prosrc`.
    pub fn to_json(&self) -> String {
        json!([self.call.as_deref().map(to_stored), self.is_same, self.context]).to_string()
    }

    pub fn from_json(text: &str) -> Option<CastInfo> {
        let (call, is_same, context): (Option<String>, bool, char) = serde_json::from_str(text).ok()?;
        Some(CastInfo { call: call.as_deref().map(from_stored), is_same, context })
    }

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
