//! Syntax trees for roles, privileges and databases.

use super::{DefinitionOption, ObjectKind, ObjectReference, SetVariable, SourcePosition};

/// A role specification: a name, or a keyword such as CURRENT_USER.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum RoleName {
    Name(String, SourcePosition),
    CurrentRole,
    CurrentUser,
    SessionUser,
    Public,
}

/// CREATE ROLE, USER, GROUP.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateRole {
    /// True for CREATE USER, which implies LOGIN.
    pub user: bool,
    pub name: String,
    pub options: Vec<RoleOption>,
}

/// ALTER ROLE, USER, GROUP.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterRole {
    pub role: RoleName,
    pub options: Vec<RoleOption>,
}

/// An option of CREATE ROLE or ALTER ROLE.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant is its own SQL spelling")]
pub enum RoleOption {
    Superuser(bool),
    CreateDatabase(bool),
    CreateRole(bool),
    Inherit(bool),
    Login(bool),
    Replication(bool),
    BypassRowSecurity(bool),
    ConnectionLimit(i32),
    /// `None` for PASSWORD NULL.
    Password(Option<String>),
    ValidUntil(String),
    InRole(Vec<RoleName>),
    /// The members to add, from ROLE, USER or ALTER GROUP ... ADD USER.
    Members(Vec<RoleName>),
    /// ADMIN: members to add with the admin option.
    Admins(Vec<RoleName>),
    /// The members to remove, from ALTER GROUP ... DROP USER.
    RemoveMembers(Vec<RoleName>),
    SystemId(u32),
}

/// ALTER ROLE ... [IN DATABASE d] SET, RESET.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterRoleSet {
    /// The role, or `None` for ALTER ROLE ALL.
    pub role: Option<RoleName>,
    /// The IN DATABASE clause.
    pub database: Option<String>,
    /// The setting, or `None` for RESET ALL. RESET of one setting is represented as SET ... TO DEFAULT.
    pub variable: Option<SetVariable>,
}

/// The syntax tree of DROP ROLE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropRole {
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub roles: Vec<RoleName>,
}

/// GRANT and REVOKE of privileges.
#[derive(Debug, Clone, PartialEq)]
pub struct Grant {
    /// True for GRANT, false for REVOKE.
    pub grant: bool,
    /// The privileges. An empty list means ALL PRIVILEGES.
    pub privileges: Vec<Privilege>,
    pub on: GrantTarget,
    /// The grantees.
    pub roles: Vec<RoleName>,
    /// WITH GRANT OPTION in GRANT, or GRANT OPTION FOR in REVOKE.
    pub grant_option: bool,
    /// The GRANTED BY clause.
    pub granted_by: Option<RoleName>,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Privilege {
    /// The privilege name in lower case, such as `select`.
    pub name: String,
    /// The columns that the privilege is limited to, if any.
    pub columns: Vec<String>,
}

/// The objects of a GRANT or REVOKE.
#[derive(Debug, Clone, PartialEq)]
pub enum GrantTarget {
    /// Explicitly named objects.
    Objects(ObjectKind, Vec<ObjectReference>),
    /// ALL ... IN SCHEMA.
    AllInSchemas(ObjectKind, Vec<String>),
    /// Objects created in the future, in [`AlterDefaultPrivileges`].
    Later(ObjectKind),
}

/// GRANT and REVOKE of role membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GrantRole {
    /// True for GRANT, false for REVOKE.
    pub grant: bool,
    /// The roles in which membership is granted or revoked.
    pub granted: Vec<String>,
    /// The grantees.
    pub roles: Vec<RoleName>,
    /// WITH ADMIN OPTION in GRANT, or ADMIN OPTION FOR in REVOKE.
    pub admin_option: bool,
    /// The options of PostgreSQL 16 with their values, such as `INHERIT FALSE`. `REVOKE SET OPTION FOR` gives the value false.
    pub options: Vec<(String, bool)>,
    /// The GRANTED BY clause.
    pub granted_by: Option<RoleName>,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

/// The syntax tree of ALTER DEFAULT PRIVILEGES.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterDefaultPrivileges {
    /// The FOR ROLE clause.
    pub roles: Vec<RoleName>,
    /// The IN SCHEMA clause.
    pub schemas: Vec<String>,
    pub grant: Grant,
}

/// The syntax tree of DROP OWNED BY.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropOwned {
    /// The roles whose objects are dropped.
    pub roles: Vec<RoleName>,
    /// Whether CASCADE is specified.
    pub cascade: bool,
}

/// The syntax tree of REASSIGN OWNED BY.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReassignOwned {
    /// The current owners.
    pub roles: Vec<RoleName>,
    pub new_owner: RoleName,
}

/// The syntax tree of CREATE DATABASE.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateDatabase {
    pub name: String,
    /// Options such as OWNER, TEMPLATE, ENCODING and CONNECTION_LIMIT. An option set to DEFAULT has no value.
    pub options: Vec<DefinitionOption>,
}

/// ALTER DATABASE, except for the generic RENAME and OWNER TO forms.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterDatabase {
    pub name: String,
    pub change: DatabaseChange,
}

/// A change to a database.
#[derive(Debug, Clone, PartialEq)]
pub enum DatabaseChange {
    /// Options such as CONNECTION LIMIT and SET TABLESPACE.
    Options(Vec<DefinitionOption>),
    /// SET of a configuration parameter. RESET is represented as SET ... TO DEFAULT.
    Set(SetVariable),
    ResetAll,
    RefreshCollationVersion,
}

/// The syntax tree of DROP DATABASE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DropDatabase {
    /// Whether IF EXISTS is specified.
    pub if_exists: bool,
    pub name: String,
    /// Whether WITH (FORCE) is specified.
    pub force: bool,
}
