//! Conversions that users made. Each is a routine of no name that a call can have, over the value and the type that it becomes.

use serde_json::json;
use sextant_values::cast::Context;

use super::routine::RoutineInfo;
use crate::CatalogView;
use crate::stored_expr::{from_stored, to_stored};

/// What all of them are called.
pub const CAST: &str = "::";

/// What there is of a conversion beside its types.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CastInfo {
    /// The call of its function over `$1`; `None` where the value's text is read.
    pub call: Option<String>,
    /// WITHOUT FUNCTION.
    pub is_same: bool,
    /// As `castcontext` has it.
    pub context: char,
}

impl CastInfo {
    /// What `pg_proc` keeps of it, in `prosrc`.
    pub fn stored(&self) -> String {
        json!([self.call.as_deref().map(to_stored), self.is_same, self.context]).to_string()
    }

    pub fn read(text: &str) -> Option<CastInfo> {
        let (call, is_same, context): (Option<String>, bool, char) = serde_json::from_str(text).ok()?;
        Some(CastInfo { call: call.as_deref().map(from_stored), is_same, context })
    }

    /// When it happens.
    pub fn when(&self) -> Context {
        match self.context {
            'i' => Context::Implicit,
            'a' => Context::Assignment,
            _ => Context::Explicit,
        }
    }
}

impl CatalogView {
    /// The conversion that a user made between two types, by their OIDs.
    pub fn cast(&self, from: u32, to: u32) -> Option<&std::sync::Arc<RoutineInfo>> {
        let is_it =
            |one: &&std::sync::Arc<RoutineInfo>| one.inputs().map(|input| input.of.ty.oid).eq([from, to]);
        self.routines_named(CAST).iter().find(is_it)
    }
}
