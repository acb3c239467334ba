//! Renders statements for roles, privileges and databases.

use std::fmt::{Display, Formatter, Result};

use crate::ast::{
    AlterDatabase, AlterDefaultPrivileges, AlterRole, AlterRoleSet, CreateDatabase, CreateRole,
    DatabaseChange, DefinitionOption, DropDatabase, DropOwned, DropRole, Grant, GrantRole, GrantTarget,
    ObjectKind, Privilege, ReassignOwned, RoleName, RoleOption, SetVariable,
};
use crate::lexer::keywords::Keyword;
use crate::render::ddl::{Object, TextOrNull};
use crate::render::{Clause, Joined, Name, NameClause, Names, NamesClause, Text, quote_identifier, when};

impl Display for RoleName {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            RoleName::Name(name, _) => Name(name).fmt(f),
            RoleName::CurrentRole => f.write_str("CURRENT_ROLE"),
            RoleName::CurrentUser => f.write_str("CURRENT_USER"),
            RoleName::SessionUser => f.write_str("SESSION_USER"),
            RoleName::Public => f.write_str("PUBLIC"),
        }
    }
}

impl Display for CreateRole {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE {} {}", if self.user { "USER" } else { "ROLE" }, Name(&self.name))?;
        self.options.iter().try_for_each(|option| write!(f, " {option}"))
    }
}

impl Display for AlterRole {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        if let [RoleOption::RemoveMembers(members)] = self.options.as_slice() {
            return write!(f, "ALTER GROUP {} DROP USER {}", self.role, Joined(members, ", "));
        }
        write!(f, "ALTER ROLE {}", self.role)?;
        self.options.iter().try_for_each(|option| match option {
            // ALTER ROLE accepts members only after USER, not after ROLE.
            RoleOption::Members(members) => write!(f, " USER {}", Joined(members, ", ")),
            _ => write!(f, " {option}"),
        })
    }
}

impl Display for RoleOption {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            RoleOption::Superuser(on) => write!(f, "{}SUPERUSER", when(!on, "NO")),
            RoleOption::CreateDatabase(on) => write!(f, "{}CREATEDB", when(!on, "NO")),
            RoleOption::CreateRole(on) => write!(f, "{}CREATEROLE", when(!on, "NO")),
            RoleOption::Inherit(on) => write!(f, "{}INHERIT", when(!on, "NO")),
            RoleOption::Login(on) => write!(f, "{}LOGIN", when(!on, "NO")),
            RoleOption::Replication(on) => write!(f, "{}REPLICATION", when(!on, "NO")),
            RoleOption::BypassRowSecurity(on) => write!(f, "{}BYPASSRLS", when(!on, "NO")),
            RoleOption::ConnectionLimit(limit) => write!(f, "CONNECTION LIMIT {limit}"),
            RoleOption::Password(password) => write!(f, "PASSWORD {}", TextOrNull(password)),
            RoleOption::ValidUntil(time) => write!(f, "VALID UNTIL {}", Text(time)),
            RoleOption::InRole(roles) => write!(f, "IN ROLE {}", Joined(roles, ", ")),
            RoleOption::Members(roles) => write!(f, "ROLE {}", Joined(roles, ", ")),
            RoleOption::Admins(roles) => write!(f, "ADMIN {}", Joined(roles, ", ")),
            RoleOption::RemoveMembers(roles) => write!(f, "DROP USER {}", Joined(roles, ", ")),
            RoleOption::SystemId(number) => write!(f, "SYSID {number}"),
        }
    }
}

impl Display for AlterRoleSet {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match &self.role {
            Some(role) => write!(f, "ALTER ROLE {role}"),
            None => f.write_str("ALTER ROLE ALL"),
        }?;
        write!(f, "{} {}", NameClause(" IN DATABASE ", &self.database), SetOrReset(self.variable.as_ref()))
    }
}

/// Renders SET for a setting, or RESET ALL.
pub(crate) struct SetOrReset<'a>(pub(crate) Option<&'a SetVariable>);

impl Display for SetOrReset<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0 {
            Some(variable) => write!(f, "SET {variable}"),
            None => f.write_str("RESET ALL"),
        }
    }
}

impl Display for DropRole {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "DROP ROLE {}{}", when(self.if_exists, "IF EXISTS "), Joined(&self.roles, ", "))
    }
}

impl Display for Grant {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(if self.grant { "GRANT " } else { "REVOKE " })?;
        f.write_str(when(!self.grant && self.grant_option, "GRANT OPTION FOR "))?;
        match self.privileges.as_slice() {
            [] => f.write_str("ALL"),
            privileges => Joined(privileges, ", ").fmt(f),
        }?;
        let to = if self.grant { "TO" } else { "FROM" };
        write!(f, " ON {} {to} {}", self.on, Joined(&self.roles, ", "))?;
        f.write_str(when(self.grant && self.grant_option, " WITH GRANT OPTION"))?;
        write!(f, "{}{}", Clause(" GRANTED BY ", &self.granted_by), when(self.cascade, " CASCADE"))
    }
}

impl Display for Privilege {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let known = matches!(self.name.as_str(), "all" | "select" | "references" | "create" | "alter system");
        let is_word =
            known || Keyword::find(&self.name).is_none() && quote_identifier(&self.name) == self.name;
        if is_word { f.write_str(&self.name.to_ascii_uppercase()) } else { Name(&self.name).fmt(f) }?;
        NamesClause(" ", &self.columns).fmt(f)
    }
}

impl Display for GrantTarget {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self {
            GrantTarget::Objects(kind, objects) => {
                let objects: Vec<Object<'_>> = objects.iter().map(|object| Object(*kind, object)).collect();
                let foreign = when(*kind == ObjectKind::Server, "FOREIGN ");
                write!(f, "{foreign}{} {}", kind.sql_keywords(), Joined(&objects, ", "))
            }
            GrantTarget::AllInSchemas(kind, schemas) => {
                write!(f, "ALL {}S IN SCHEMA {}", kind.sql_keywords(), Names(schemas))
            }
            GrantTarget::Later(kind) => write!(f, "{}S", kind.sql_keywords()),
        }
    }
}

impl Display for GrantRole {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str(if self.grant { "GRANT " } else { "REVOKE " })?;
        f.write_str(when(!self.grant && self.admin_option, "ADMIN OPTION FOR "))?;
        for (name, _) in self.options.iter().filter(|_| !self.grant) {
            write!(f, "{} OPTION FOR ", name.to_ascii_uppercase())?;
        }
        let to = if self.grant { "TO" } else { "FROM" };
        write!(f, "{} {to} {}", Names(&self.granted), Joined(&self.roles, ", "))?;
        f.write_str(when(self.grant && self.admin_option, " WITH ADMIN OPTION"))?;
        for (n, (name, value)) in self.options.iter().filter(|_| self.grant).enumerate() {
            let before = if n == 0 && !self.admin_option { " WITH" } else { "," };
            write!(f, "{before} {}", format!("{name} {value}").to_ascii_uppercase())?;
        }
        write!(f, "{}{}", Clause(" GRANTED BY ", &self.granted_by), when(self.cascade, " CASCADE"))
    }
}

impl Display for AlterDefaultPrivileges {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        f.write_str("ALTER DEFAULT PRIVILEGES")?;
        if !self.roles.is_empty() {
            write!(f, " FOR ROLE {}", Joined(&self.roles, ", "))?;
        }
        if !self.schemas.is_empty() {
            write!(f, " IN SCHEMA {}", Names(&self.schemas))?;
        }
        write!(f, " {}", self.grant)
    }
}

impl Display for DropOwned {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "DROP OWNED BY {}{}", Joined(&self.roles, ", "), when(self.cascade, " CASCADE"))
    }
}

impl Display for ReassignOwned {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "REASSIGN OWNED BY {} TO {}", Joined(&self.roles, ", "), self.new_owner)
    }
}

impl Display for CreateDatabase {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "CREATE DATABASE {}", Name(&self.name))?;
        self.options.iter().try_for_each(|option| write!(f, " {}", DatabaseOption(option)))
    }
}

/// Renders an option of CREATE DATABASE or ALTER DATABASE.
struct DatabaseOption<'a>(&'a DefinitionOption);

impl Display for DatabaseOption<'_> {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        match self.0.name.as_str() {
            name @ ("encoding" | "location" | "owner" | "tablespace" | "template") => {
                f.write_str(&name.to_ascii_uppercase())
            }
            "connection_limit" => f.write_str("CONNECTION LIMIT"),
            name => Name(name).fmt(f),
        }?;
        match &self.0.value {
            Some(value) => write!(f, " = {value}"),
            None => f.write_str(" = DEFAULT"),
        }
    }
}

impl Display for AlterDatabase {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        write!(f, "ALTER DATABASE {}", Name(&self.name))?;
        match &self.change {
            DatabaseChange::Options(options) => {
                options.iter().try_for_each(|option| write!(f, " {}", DatabaseOption(option)))
            }
            DatabaseChange::Set(variable) => write!(f, " {}", SetOrReset(Some(variable))),
            DatabaseChange::ResetAll => write!(f, " {}", SetOrReset(None)),
            DatabaseChange::RefreshCollationVersion => f.write_str(" REFRESH COLLATION VERSION"),
        }
    }
}

impl Display for DropDatabase {
    fn fmt(&self, f: &mut Formatter<'_>) -> Result {
        let exists = when(self.if_exists, "IF EXISTS ");
        write!(f, "DROP DATABASE {exists}{}{}", Name(&self.name), when(self.force, " WITH (FORCE)"))
    }
}
