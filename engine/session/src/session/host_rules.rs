//! The lines of the client authentication file, as the server reports them to statements.

/// One line of the client authentication file, as shown in `pg_hba_file_rules`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostRule {
    /// The `line_number` column.
    pub line: usize,
    /// The parsed rule, or `None` if the line is invalid.
    pub rule: Option<HostRuleColumns>,
    /// The `error` column, which explains why the line is invalid.
    pub error: Option<String>,
}

/// The parsed fields of a client authentication rule.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct HostRuleColumns {
    /// The connection type (the `type` column).
    pub kind: String,
    /// The databases that the rule matches (the `database` column).
    pub databases: Vec<String>,
    /// The users that the rule matches (the `user_name` column).
    pub users: Vec<String>,
    /// The client address that the rule matches.
    pub address: Option<String>,
    /// The netmask of `address`.
    pub netmask: Option<String>,
    /// The authentication method (the `auth_method` column).
    pub method: String,
    /// The options of the authentication method.
    pub options: Vec<String>,
}

/// One line of the file of user name maps, as shown in `pg_ident_file_mappings`.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct NameMapping {
    pub line: usize,
    /// The map, the identity and the role, or why the line is invalid.
    pub fields: Result<[String; 3], String>,
}

impl NameMapping {
    #[must_use]
    pub fn new(line: usize, fields: Result<[String; 3], String>) -> NameMapping {
        NameMapping { line, fields }
    }
}
