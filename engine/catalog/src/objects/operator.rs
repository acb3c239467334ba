//! Operators that users made. Each is a routine that is named by its symbol and calls the operator's function: so it is chosen, written in
//! place of a call, and missed as functions in SQL are.

use serde_json::json;

use crate::stored_expr::{from_stored, to_stored};

/// What there is of an operator beside its name and types.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperatorInfo {
    /// The call of its function, over `$1` and `$2`.
    pub call: String,
    /// COMMUTATOR, NEGATOR: their symbols, kept and shown.
    pub commutator: Option<String>,
    /// See `commutator`.
    pub negator: Option<String>,
    /// RESTRICT, JOIN: names of functions, kept and shown.
    pub restrict: Option<String>,
    /// See `restrict`.
    pub join: Option<String>,
    /// MERGES, HASHES: kept and shown.
    pub merges: bool,
    /// See `merges`.
    pub hashes: bool,
}

impl OperatorInfo {
    /// What `pg_proc` keeps of it, in `prosrc`.
    pub fn stored(&self) -> String {
        let OperatorInfo { call, commutator, negator, restrict, join, merges, hashes } = self;
        json!([to_stored(call), commutator, negator, restrict, join, merges, hashes]).to_string()
    }

    pub fn read(text: &str) -> Option<OperatorInfo> {
        let (call, commutator, negator, restrict, join, merges, hashes): (String, _, _, _, _, _, _) =
            serde_json::from_str(text).ok()?;
        let call = from_stored(&call);
        Some(OperatorInfo { call, commutator, negator, restrict, join, merges, hashes })
    }
}
