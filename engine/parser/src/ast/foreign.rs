//! The statements for foreign-data wrappers, servers, user mappings and foreign tables.

use super::{CreateTable, ForeignOptionChange, ObjectName, RoleName};

/// A statement that defines access to foreign data. DROP, RENAME, OWNER TO and ALTER FOREIGN TABLE have the
/// generic trees.
#[derive(Debug, Clone, PartialEq)]
pub enum ForeignStatement {
    CreateWrapper {
        name: String,
        functions: Vec<WrapperFunction>,
        options: Vec<(String, String)>,
    },
    AlterWrapper {
        name: String,
        functions: Vec<WrapperFunction>,
        changes: Vec<ForeignOptionChange>,
    },
    CreateServer(CreateServer),
    /// `version` is `Some(None)` for VERSION NULL.
    AlterServer {
        name: String,
        version: Option<Option<String>>,
        changes: Vec<ForeignOptionChange>,
    },
    CreateUserMapping {
        if_not_exists: bool,
        mapping: UserMappingName,
        options: Vec<(String, String)>,
    },
    AlterUserMapping {
        mapping: UserMappingName,
        changes: Vec<ForeignOptionChange>,
    },
    DropUserMapping {
        if_exists: bool,
        mapping: UserMappingName,
    },
    CreateTable(Box<CreateForeignTable>),
    ImportSchema(ImportForeignSchema),
}

/// A clause that names a function of a wrapper. `None` stands for NO HANDLER or NO VALIDATOR.
#[derive(Debug, Clone, PartialEq)]
pub enum WrapperFunction {
    Handler(Option<ObjectName>),
    Validator(Option<ObjectName>),
}

/// CREATE SERVER.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateServer {
    /// Whether IF NOT EXISTS is specified.
    pub if_not_exists: bool,
    pub name: String,
    pub server_type: Option<String>,
    pub version: Option<String>,
    pub wrapper: String,
    pub options: Vec<(String, String)>,
}

/// `FOR role SERVER server`.
#[derive(Debug, Clone, PartialEq)]
pub struct UserMappingName {
    pub role: RoleName,
    pub server: String,
}

/// CREATE FOREIGN TABLE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateForeignTable {
    pub table: CreateTable,
    pub server: String,
    pub options: Vec<(String, String)>,
}

/// IMPORT FOREIGN SCHEMA.
#[derive(Debug, Clone, PartialEq)]
pub struct ImportForeignSchema {
    pub remote_schema: String,
    /// Whether `tables` is the list of LIMIT TO, rather than that of EXCEPT.
    pub is_limited: bool,
    pub tables: Vec<String>,
    pub server: String,
    pub local_schema: String,
    pub options: Vec<(String, String)>,
}

impl ForeignStatement {
    /// Returns the command tag.
    #[must_use]
    pub fn tag(&self) -> &'static str {
        match self {
            ForeignStatement::CreateWrapper { .. } => "CREATE FOREIGN DATA WRAPPER",
            ForeignStatement::AlterWrapper { .. } => "ALTER FOREIGN DATA WRAPPER",
            ForeignStatement::CreateServer(_) => "CREATE SERVER",
            ForeignStatement::AlterServer { .. } => "ALTER SERVER",
            ForeignStatement::CreateUserMapping { .. } => "CREATE USER MAPPING",
            ForeignStatement::AlterUserMapping { .. } => "ALTER USER MAPPING",
            ForeignStatement::DropUserMapping { .. } => "DROP USER MAPPING",
            ForeignStatement::CreateTable(_) => "CREATE FOREIGN TABLE",
            ForeignStatement::ImportSchema(_) => "IMPORT FOREIGN SCHEMA",
        }
    }
}
