//! Parses CREATE ROLE, ALTER ROLE and REASSIGN OWNED.

use crate::ast::{
    AlterRole, AlterRoleSet, CreateRole, ObjectKind, ObjectReference, RoleName, RoleOption, Statement,
};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, TokenKind};
use crate::grammar::ddl::rename;

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE ROLE, USER, GROUP.
    pub(crate) fn create_role(&mut self, user: bool) -> Parse<Statement> {
        let name = self.role_name()?;
        self.eat_plain_keyword(K::With);
        let mut options = Vec::new();
        while let Some(option) = self.new_role_option()? {
            options.push(option);
        }
        Ok(Statement::CreateRole(Box::new(CreateRole { user, name, options })))
    }

    /// Parses an option of CREATE ROLE, if present (CreateOptRoleElem).
    fn new_role_option(&mut self) -> Parse<Option<RoleOption>> {
        if self.eat(K::Sysid) {
            return Ok(Some(RoleOption::SystemId(self.integer()?.unsigned_abs())));
        }
        if self.eat(K::Admin) {
            return Ok(Some(RoleOption::Admins(self.roles()?)));
        }
        if self.eat(K::Role) {
            return Ok(Some(RoleOption::Members(self.roles()?)));
        }
        if self.eat(K::In) {
            if !self.eat(K::Role) {
                self.expect(K::Group)?;
            }
            return Ok(Some(RoleOption::InRole(self.roles()?)));
        }
        self.role_option()
    }

    /// Parses an option common to CREATE ROLE and ALTER ROLE, if present (AlterOptRoleElem).
    fn role_option(&mut self) -> Parse<Option<RoleOption>> {
        let at = self.next_token_position();
        if matches!(self.kind(), TokenKind::Identifier | TokenKind::QuotedIdentifier) {
            let word = self.identifier()?;
            return match role_flag(&word) {
                Some(option) => Ok(Some(option)),
                None => Err(self.error_at(format!("unrecognized role option \"{word}\""), at)),
            };
        }
        if self.eat(K::Unencrypted) {
            self.expect(K::Password)?;
            self.string()?;
            let mut error = self.unsupported("UNENCRYPTED PASSWORD is no longer supported", at);
            let hint = "Remove UNENCRYPTED to store the password in encrypted form instead.";
            error.hint = Some(hint.to_owned());
            return Err(error);
        }
        if self.eat(K::Encrypted) {
            self.expect(K::Password)?;
            return Ok(Some(RoleOption::Password(Some(self.string()?))));
        }
        if self.eat(K::Password) {
            let none = self.eat(K::Null);
            return Ok(Some(RoleOption::Password(if none { None } else { Some(self.string()?) })));
        }
        if self.eat(K::Inherit) {
            return Ok(Some(RoleOption::Inherit(true)));
        }
        if self.eat(K::Connection) {
            self.expect(K::Limit)?;
            return Ok(Some(RoleOption::ConnectionLimit(self.small_integer()?)));
        }
        if self.eat(K::Valid) {
            self.expect(K::Until)?;
            return Ok(Some(RoleOption::ValidUntil(self.string()?)));
        }
        if self.eat(K::User) {
            return Ok(Some(RoleOption::Members(self.roles()?)));
        }
        Ok(None)
    }

    /// Parses ALTER ROLE or ALTER USER, starting at ROLE or USER.
    pub(crate) fn alter_role(&mut self) -> Parse<Statement> {
        if self.is_all(&[K::User, K::Mapping, K::For]) {
            return self.alter_user_mapping();
        }
        self.advance();
        if self.eat(K::All) {
            let database = self.in_database()?;
            let variable = self.set_or_reset()?;
            return Ok(Statement::AlterRoleSet(Box::new(AlterRoleSet { role: None, database, variable })));
        }
        if self.is_at(1, K::Rename) {
            return self.rename_role();
        }
        let role = self.role()?;
        if matches!(self.keyword(), Some(K::In | K::Set | K::Reset)) {
            let database = self.in_database()?;
            let variable = self.set_or_reset()?;
            return Ok(Statement::AlterRoleSet(Box::new(AlterRoleSet {
                role: Some(role),
                database,
                variable,
            })));
        }
        self.eat_plain_keyword(K::With);
        let mut options = Vec::new();
        while let Some(option) = self.role_option()? {
            options.push(option);
        }
        Ok(Statement::AlterRole(Box::new(AlterRole { role, options })))
    }

    /// Parses IN DATABASE name, if present.
    fn in_database(&mut self) -> Parse<Option<String>> {
        if !self.eat(K::In) {
            return Ok(None);
        }
        self.expect(K::Database)?;
        Ok(Some(self.identifier()?))
    }

    /// Parses `name RENAME TO name` in ALTER ROLE and its synonyms.
    fn rename_role(&mut self) -> Parse<Statement> {
        let at = self.next_token_position();
        let name = self.role_name()?;
        self.expect_all(&[K::Rename, K::To])?;
        let new_name = self.role_name()?;
        let object = ObjectReference::Name(crate::ast::ObjectName { parts: vec![name], at });
        Ok(rename(ObjectKind::Role, object, new_name))
    }

    /// Parses ALTER GROUP, starting at GROUP.
    pub(crate) fn alter_group(&mut self) -> Parse<Statement> {
        self.expect(K::Group)?;
        if self.is_at(1, K::Rename) {
            return self.rename_role();
        }
        let role = self.role()?;
        let add = self.eat(K::Add);
        if !add {
            self.expect(K::Drop)?;
        }
        self.expect(K::User)?;
        let members = self.roles()?;
        let option = if add { RoleOption::Members(members) } else { RoleOption::RemoveMembers(members) };
        Ok(Statement::AlterRole(Box::new(AlterRole { role, options: vec![option] })))
    }

    /// Parses REASSIGN OWNED BY.
    pub(crate) fn reassign_owned(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Reassign, K::Owned, K::By])?;
        let roles: Vec<RoleName> = self.roles()?;
        self.expect(K::To)?;
        let new_owner = self.role()?;
        Ok(Statement::ReassignOwned(Box::new(crate::ast::ReassignOwned { roles, new_owner })))
    }
}

/// Looks up a role option that is not a keyword, such as `superuser`.
fn role_flag(word: &str) -> Option<RoleOption> {
    Some(match word {
        "superuser" => RoleOption::Superuser(true),
        "nosuperuser" => RoleOption::Superuser(false),
        "createrole" => RoleOption::CreateRole(true),
        "nocreaterole" => RoleOption::CreateRole(false),
        "replication" => RoleOption::Replication(true),
        "noreplication" => RoleOption::Replication(false),
        "createdb" => RoleOption::CreateDatabase(true),
        "nocreatedb" => RoleOption::CreateDatabase(false),
        "login" => RoleOption::Login(true),
        "nologin" => RoleOption::Login(false),
        "bypassrls" => RoleOption::BypassRowSecurity(true),
        "nobypassrls" => RoleOption::BypassRowSecurity(false),
        "noinherit" => RoleOption::Inherit(false),
        _ => return None,
    })
}
