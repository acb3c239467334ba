//! User-defined operators. In memory, each is a routine that is named by its symbol and calls the operator's function. It is
//! therefore resolved, inlined and checked for dependencies like a SQL function.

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
