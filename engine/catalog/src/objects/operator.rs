//! User-defined operators. Each is stored as a routine that is named by its symbol and calls the operator's function. It is
//! therefore resolved, inlined and checked for dependencies like a SQL function.

use serde_json::json;

use crate::stored_expr::{from_stored, to_stored};

/// The definition of a user-defined operator, apart from its name and types.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OperatorInfo {
    /// The call of the operator's function on `$1` and `$2`.
    pub call: String,
    /// The symbol of the COMMUTATOR. It is only stored and displayed.
    pub commutator: Option<String>,
    /// The symbol of the NEGATOR. It is only stored and displayed.
    pub negator: Option<String>,
    /// The name of the RESTRICT selectivity function. It is only stored and displayed.
    pub restrict: Option<String>,
    /// The name of the JOIN selectivity function. It is only stored and displayed.
    pub join: Option<String>,
    /// The MERGES option. It is only stored and displayed.
    pub merges: bool,
    /// The HASHES option. It is only stored and displayed.
    pub hashes: bool,
}

impl OperatorInfo {
    /// Serializes the definition as JSON for `pg_proc.prosrc`.
    pub fn to_json(&self) -> String {
        let OperatorInfo { call, commutator, negator, restrict, join, merges, hashes } = self;
        json!([to_stored(call), commutator, negator, restrict, join, merges, hashes]).to_string()
    }

    pub fn from_json(text: &str) -> Option<OperatorInfo> {
        let (call, commutator, negator, restrict, join, merges, hashes): (String, _, _, _, _, _, _) =
            serde_json::from_str(text).ok()?;
        let call = from_stored(&call);
        Some(OperatorInfo { call, commutator, negator, restrict, join, merges, hashes })
    }
}
