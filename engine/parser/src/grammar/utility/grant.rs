//! Parses GRANT, REVOKE and ALTER DEFAULT PRIVILEGES.

use crate::ast::{
    AlterDefaultPrivileges, Grant, GrantRole, GrantTarget, ObjectKind, ObjectName, ObjectReference,
    Privilege, RoleName, Statement,
};
use crate::error::{SyntaxError, SyntaxErrorCode};
use crate::grammar::cursor::{Keyword as K, Parse, Parser, Sign};

impl Parser<'_> {
    /// Parses GRANT.
    pub(crate) fn grant(&mut self) -> Parse<Statement> {
        self.expect(K::Grant)?;
        let privileges = self.privileges()?;
        if !privileges.is_empty() && self.eat(K::To) {
            let granted = self.granted_roles(privileges);
            let roles = self.roles()?;
            let mut options = if self.eat_plain_keyword(K::With) {
                self.comma_list(Self::membership_option)?
            } else {
                Vec::new()
            };
            let admin_option = options.iter().any(|(name, value)| name == "admin" && *value);
            options.retain(|(name, _)| name != "admin" || !admin_option);
            let granted_by = self.granted_by()?;
            let cascade = false;
            let grant = GrantRole { grant: true, granted, roles, admin_option, options, granted_by, cascade };
            return Ok(Statement::GrantRole(Box::new(grant)));
        }
        self.expect(K::On)?;
        let on = self.grant_target()?;
        let (roles, grant_option) = self.grantees()?;
        let granted_by = self.granted_by()?;
        let cascade = false;
        let grant = Grant { grant: true, privileges, on, roles, grant_option, granted_by, cascade };
        Ok(Statement::Grant(Box::new(grant)))
    }

    /// Parses `name {OPTION | TRUE | FALSE}` (grant_role_opt).
    fn membership_option(&mut self) -> Parse<(String, bool)> {
        if !matches!(self.keyword(), Some(K::Admin | K::Inherit | K::Set)) {
            return Err(self.unexpected());
        }
        let name = self.column_label()?;
        Ok((name, self.eat(K::Option) || self.eat(K::True) || self.expect(K::False).map(|()| false)?))
    }

    /// Parses REVOKE.
    pub(crate) fn revoke(&mut self) -> Parse<Statement> {
        self.expect(K::Revoke)?;
        let admin_option = self.eat_all(&[K::Admin, K::Option]);
        if admin_option {
            self.expect(K::For)?;
        }
        let mut options = Vec::new();
        if matches!(self.keyword(), Some(K::Inherit | K::Set)) && self.is_at(1, K::Option) {
            options.push((self.column_label()?, false));
            self.expect_all(&[K::Option, K::For])?;
        }
        let is_of_role = admin_option || !options.is_empty();
        let grant_option = !is_of_role && self.grant_option_for()?;
        let privileges = self.privileges()?;
        if !grant_option && !privileges.is_empty() && (is_of_role || self.is(K::From)) {
            self.expect(K::From)?;
            let granted = self.granted_roles(privileges);
            let roles = self.roles()?;
            let granted_by = self.granted_by()?;
            let cascade = self.cascade();
            let revoke =
                GrantRole { grant: false, granted, roles, admin_option, options, granted_by, cascade };
            return Ok(Statement::GrantRole(Box::new(revoke)));
        }
        self.expect(K::On)?;
        let on = self.grant_target()?;
        self.expect(K::From)?;
        let roles = self.comma_list(Self::grantee)?;
        let granted_by = self.granted_by()?;
        let cascade = self.cascade();
        let revoke = Grant { grant: false, privileges, on, roles, grant_option, granted_by, cascade };
        Ok(Statement::Grant(Box::new(revoke)))
    }

    /// Parses GRANT OPTION FOR, if present.
    fn grant_option_for(&mut self) -> Parse<bool> {
        if !self.is(K::Grant) {
            return Ok(false);
        }
        self.expect_all(&[K::Grant, K::Option, K::For])?;
        Ok(true)
    }

    /// Parses ALL [PRIVILEGES] (an empty list), or privileges separated by commas.
    fn privileges(&mut self) -> Parse<Vec<Privilege>> {
        if !self.eat(K::All) {
            return self.comma_list(Self::privilege);
        }
        self.eat(K::Privileges);
        if !self.is_sign(Sign::LeftParen) {
            return Ok(Vec::new());
        }
        Ok(vec![Privilege { name: "all".to_owned(), columns: self.column_names()? }])
    }

    /// Parses a privilege or a granted role, which have the same syntax.
    fn privilege(&mut self) -> Parse<Privilege> {
        if self.eat_all(&[K::Alter, K::System]) {
            return Ok(Privilege { name: "alter system".to_owned(), columns: Vec::new() });
        }
        let name = match self.keyword() {
            Some(word @ (K::Select | K::References | K::Create)) => {
                self.advance();
                word.word().to_owned()
            }
            _ => self.identifier()?,
        };
        Ok(Privilege { name, columns: self.optional_column_names()? })
    }

    /// Parses the objects after ON in GRANT or REVOKE (privilege_target).
    fn grant_target(&mut self) -> Parse<GrantTarget> {
        if self.eat(K::All) {
            let kind = self.plural(&[K::Tables, K::Sequences, K::Functions, K::Procedures, K::Routines])?;
            self.expect_all(&[K::In, K::Schema])?;
            return Ok(GrantTarget::AllInSchemas(kind, self.comma_list(Self::identifier)?));
        }
        let kind = self.granted_kind()?;
        let objects = self.comma_list(|p| match kind {
            ObjectKind::Domain | ObjectKind::Type => Ok(ObjectReference::Name(p.object_name()?)),
            ObjectKind::Parameter => {
                let at = p.next_token_position();
                let parts = p.variable_name()?.split('.').map(str::to_owned).collect();
                Ok(ObjectReference::Name(ObjectName { parts, at }))
            }
            ObjectKind::Table | ObjectKind::Sequence => Ok(ObjectReference::Name(p.relation_path()?)),
            _ => p.object(kind),
        })?;
        Ok(GrantTarget::Objects(kind, objects))
    }

    /// Parses the object kind after ON, which defaults to TABLE.
    fn granted_kind(&mut self) -> Parse<ObjectKind> {
        // In `ON schema TO x`, `schema` is the name of a table.
        let is_name =
            self.is_identifier() && self.is_name_before(&[Sign::Comma, Sign::Dot], &[K::To, K::From]);
        let begins_kind = matches!(
            self.keyword(),
            Some(
                K::Database
                    | K::Domain
                    | K::Foreign
                    | K::Function
                    | K::Language
                    | K::Large
                    | K::Parameter
                    | K::Procedure
                    | K::Routine
                    | K::Schema
                    | K::Sequence
                    | K::Table
                    | K::Tablespace
                    | K::Type
            )
        );
        if is_name || !begins_kind {
            return Ok(ObjectKind::Table);
        }
        if self.eat_all(&[K::Foreign, K::Server]) {
            return Ok(ObjectKind::Server);
        }
        self.object_kind(|kind| {
            matches!(
                kind,
                ObjectKind::Database
                    | ObjectKind::Domain
                    | ObjectKind::ForeignDataWrapper
                    | ObjectKind::Function
                    | ObjectKind::Language
                    | ObjectKind::LargeObject
                    | ObjectKind::Parameter
                    | ObjectKind::Procedure
                    | ObjectKind::Routine
                    | ObjectKind::Schema
                    | ObjectKind::Sequence
                    | ObjectKind::Table
                    | ObjectKind::Tablespace
                    | ObjectKind::Type
            )
        })
    }

    /// Parses a plural object kind such as TABLES, if it is in `allowed`.
    fn plural(&mut self, allowed: &[K]) -> Parse<ObjectKind> {
        for (word, kind) in [
            (K::Tables, ObjectKind::Table),
            (K::Sequences, ObjectKind::Sequence),
            (K::Functions, ObjectKind::Function),
            (K::Procedures, ObjectKind::Procedure),
            (K::Routines, ObjectKind::Routine),
            (K::Types, ObjectKind::Type),
            (K::Schemas, ObjectKind::Schema),
        ] {
            if allowed.contains(&word) && self.eat(word) {
                return Ok(kind);
            }
        }
        Err(self.unexpected())
    }

    /// Parses TO roles [WITH GRANT OPTION].
    fn grantees(&mut self) -> Parse<(Vec<RoleName>, bool)> {
        self.expect(K::To)?;
        let roles = self.comma_list(Self::grantee)?;
        let grant_option = self.eat_plain_keyword(K::With);
        if grant_option {
            self.expect_all(&[K::Grant, K::Option])?;
        }
        Ok((roles, grant_option))
    }

    /// Parses `[GROUP] role`.
    fn grantee(&mut self) -> Parse<RoleName> {
        self.eat(K::Group);
        self.role()
    }

    /// Parses GRANTED BY role, if present.
    fn granted_by(&mut self) -> Parse<Option<RoleName>> {
        if !self.eat(K::Granted) {
            return Ok(None);
        }
        self.expect(K::By)?;
        Ok(Some(self.role()?))
    }

    /// Parses ALTER DEFAULT PRIVILEGES, starting at DEFAULT.
    pub(crate) fn alter_default_privileges(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Default, K::Privileges])?;
        let (mut roles, mut schemas) = (Vec::new(), Vec::new());
        loop {
            let at = self.next_token_position();
            let twice = if self.eat(K::In) {
                self.expect(K::Schema)?;
                !std::mem::replace(&mut schemas, self.comma_list(Self::identifier)?).is_empty()
            } else if self.eat(K::For) {
                if !self.eat(K::User) {
                    self.expect(K::Role)?;
                }
                !std::mem::replace(&mut roles, self.roles()?).is_empty()
            } else {
                break;
            };
            if twice {
                self.defer_error(self.error_at("conflicting or redundant options", at));
            }
        }
        let grant = self.default_grant()?;
        Ok(Statement::AlterDefaultPrivileges(Box::new(AlterDefaultPrivileges { roles, schemas, grant })))
    }

    /// Parses the GRANT or REVOKE inside ALTER DEFAULT PRIVILEGES (DefACLAction).
    fn default_grant(&mut self) -> Parse<Grant> {
        let grant = self.eat(K::Grant);
        if !grant {
            self.expect(K::Revoke)?;
        }
        let option_for = !grant && self.grant_option_for()?;
        let privileges = self.privileges()?;
        self.expect(K::On)?;
        if self.is(K::Large) {
            let message = "default privileges on large objects are not supported";
            return Err(self.unsupported(message, self.next_token_position()));
        }
        let later = [K::Tables, K::Functions, K::Routines, K::Sequences, K::Types, K::Schemas];
        let on = GrantTarget::Later(self.plural(&later)?);
        let (roles, grant_option) = if grant {
            self.grantees()?
        } else {
            self.expect(K::From)?;
            (self.comma_list(Self::grantee)?, option_for)
        };
        let cascade = !grant && self.cascade();
        Ok(Grant { grant, privileges, on, roles, grant_option, granted_by: None, cascade })
    }

    /// Reinterprets a parsed privilege list as role names.
    fn granted_roles(&mut self, privileges: Vec<Privilege>) -> Vec<String> {
        if privileges.iter().any(|privilege| !privilege.columns.is_empty()) {
            let message = "column names cannot be included in GRANT/REVOKE ROLE";
            self.defer_error(SyntaxError::new(message, SyntaxErrorCode::Other("0LP01")));
        }
        privileges.into_iter().map(|privilege| privilege.name).collect()
    }
}
