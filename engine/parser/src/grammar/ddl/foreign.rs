//! Parses the statements for foreign-data wrappers, servers, user mappings and foreign tables.

use crate::ast::{
    CreateForeignTable, CreateServer, ForeignOptionChange, ForeignStatement, ImportForeignSchema, ObjectKind,
    ObjectReference, Persistence, RoleName, Statement, UserMappingName, WrapperFunction,
};
use crate::build;
use crate::grammar::cursor::{Keyword as K, Parse, Parser};

fn statement(foreign: ForeignStatement) -> Statement {
    Statement::Foreign(Box::new(foreign))
}

impl Parser<'_> {
    /// Parses the rest of the statement after CREATE, if it creates an object for foreign data.
    pub(crate) fn create_foreign_object(&mut self) -> Parse<Option<Statement>> {
        let created = if self.eat(K::Server) {
            self.create_server()?
        } else if self.is_user_mapping() {
            self.expect_all(&[K::User, K::Mapping])?;
            let (if_not_exists, mapping) = (self.if_not_exists()?, self.user_mapping_name()?);
            ForeignStatement::CreateUserMapping { if_not_exists, mapping, options: self.foreign_options()? }
        } else if !self.eat(K::Foreign) {
            return Ok(None);
        } else if self.eat(K::Table) {
            let (if_not_exists, name) = (self.if_not_exists()?, self.relation_path()?);
            if self.is(K::Of) {
                return Err(self.unexpected());
            }
            let table = self.table_columns(Persistence::Permanent, if_not_exists, name)?;
            self.expect(K::Server)?;
            let (server, options) = (self.identifier()?, self.foreign_options()?);
            ForeignStatement::CreateTable(Box::new(CreateForeignTable { table, server, options }))
        } else {
            self.expect_all(&[K::Data, K::Wrapper])?;
            let (name, functions) = (self.identifier()?, self.wrapper_functions()?);
            ForeignStatement::CreateWrapper { name, functions, options: self.foreign_options()? }
        };
        Ok(Some(statement(created)))
    }

    fn create_server(&mut self) -> Parse<ForeignStatement> {
        let (if_not_exists, name) = (self.if_not_exists()?, self.identifier()?);
        let server_type = if self.eat(K::Type) { Some(self.string()?) } else { None };
        let version = self.server_version()?.flatten();
        self.expect_all(&[K::Foreign, K::Data, K::Wrapper])?;
        let (wrapper, options) = (self.identifier()?, self.foreign_options()?);
        Ok(ForeignStatement::CreateServer(CreateServer {
            if_not_exists,
            name,
            server_type,
            version,
            wrapper,
            options,
        }))
    }

    /// Parses the rest of the statement after ALTER FOREIGN DATA WRAPPER or ALTER SERVER.
    pub(crate) fn alter_foreign_object(&mut self, kind: ObjectKind) -> Parse<Statement> {
        let name = self.identifier()?;
        if self.is(K::Rename) || self.is(K::Owner) {
            return self.common_change(
                kind,
                ObjectReference::Name(build::name(&[&name])),
                &[K::Rename, K::Owner],
            );
        }
        Ok(statement(if kind == ObjectKind::Server {
            let version = self.server_version()?;
            ForeignStatement::AlterServer { changes: self.options_clause(version.is_none())?, name, version }
        } else {
            let functions = self.wrapper_functions()?;
            ForeignStatement::AlterWrapper {
                changes: self.options_clause(functions.is_empty())?,
                name,
                functions,
            }
        }))
    }

    /// Parses the rest of ALTER USER MAPPING, starting at USER.
    pub(crate) fn alter_user_mapping(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::User, K::Mapping])?;
        let (mapping, changes) = (self.user_mapping_name()?, self.options_clause(true)?);
        Ok(statement(ForeignStatement::AlterUserMapping { mapping, changes }))
    }

    /// Parses the rest of DROP USER MAPPING, starting at USER.
    pub(crate) fn drop_user_mapping(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::User, K::Mapping])?;
        let (if_exists, mapping) = (self.if_exists(), self.user_mapping_name()?);
        Ok(statement(ForeignStatement::DropUserMapping { if_exists, mapping }))
    }

    /// Parses IMPORT FOREIGN SCHEMA.
    pub(crate) fn import_foreign_schema(&mut self) -> Parse<Statement> {
        self.expect_all(&[K::Import, K::Foreign, K::Schema])?;
        let (remote_schema, is_limited) = (self.identifier()?, self.eat_all(&[K::Limit, K::To]));
        let tables = match is_limited || self.eat(K::Except) {
            true => self.parenthesised_list(|p| Ok(p.relation()?.name.name().to_owned()))?,
            false => Vec::new(),
        };
        self.expect_all(&[K::From, K::Server])?;
        let server = self.identifier()?;
        self.expect(K::Into)?;
        let (local_schema, options) = (self.identifier()?, self.foreign_options()?);
        let import = ImportForeignSchema { remote_schema, is_limited, tables, server, local_schema, options };
        Ok(statement(ForeignStatement::ImportSchema(import)))
    }

    fn user_mapping_name(&mut self) -> Parse<UserMappingName> {
        self.expect(K::For)?;
        let role = if self.eat(K::User) { RoleName::CurrentUser } else { self.role()? };
        self.expect(K::Server)?;
        Ok(UserMappingName { role, server: self.identifier()? })
    }

    fn server_version(&mut self) -> Parse<Option<Option<String>>> {
        if !self.eat(K::Version) {
            return Ok(None);
        }
        Ok(Some(if self.eat(K::Null) { None } else { Some(self.string()?) }))
    }

    fn wrapper_functions(&mut self) -> Parse<Vec<WrapperFunction>> {
        let mut functions = Vec::new();
        while matches!(self.keyword(), Some(K::No | K::Handler | K::Validator)) {
            let (is_removed, is_handler) = (self.eat(K::No), self.eat(K::Handler));
            if !is_handler {
                self.expect(K::Validator)?;
            }
            let name = if is_removed { None } else { Some(self.object_name()?) };
            functions.push(if is_handler {
                WrapperFunction::Handler(name)
            } else {
                WrapperFunction::Validator(name)
            });
        }
        Ok(functions)
    }

    /// Parses the OPTIONS clause of ALTER.
    fn options_clause(&mut self, is_required: bool) -> Parse<Vec<ForeignOptionChange>> {
        if !is_required && !self.is(K::Options) {
            return Ok(Vec::new());
        }
        self.expect(K::Options)?;
        self.foreign_option_changes()
    }
}
