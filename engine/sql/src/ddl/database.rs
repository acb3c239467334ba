//! CREATE, DROP and ALTER DATABASE. CREATE, DROP and RENAME run in their own transactions.

use std::sync::Arc;
use std::time::Duration;

use sextant_catalog::{DatabaseInfo, DatabaseLocale, FIRST_USER_OID, ObjectAddress};
use sextant_functions::check_may_signal_session;
use sextant_pages::buffer::using_reserve;
use sextant_parser::ast::{
    AlterDatabase, CreateDatabase, DatabaseChange, DefinitionOption, DropDatabase, RoleName, SourcePosition,
    Statement,
};
use sextant_redo::PageId;
use sextant_session::database::sessions::{BlockConnectionsGuard, DropDatabaseGuard, undefined_database};
use sextant_session::parse::{boolean_option, char_position};
use sextant_session::{CopyEncoding, Notice, OpenDatabase, SessionContext};
use sextant_tables::txn::Isolation;
use sextant_values::collation::ICU_VERSION;
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::Ddl;
use super::privileges::role::denied;

const DUPLICATE_DATABASE: &str = "42P04";
/// The default template database.
const TEMPLATE: &str = "template1";

/// Attaches a position in the statement text to an error.
fn with_position(error: SqlError, source: &str, at: SourcePosition) -> SqlError {
    match char_position(source, at.0 as usize) {
        Some(at) => error.position(at),
        None => error,
    }
}

/// The parsed options of CREATE and ALTER DATABASE.
#[derive(Default)]
struct Options<'a> {
    owner: Option<&'a str>,
    template: Option<&'a str>,
    is_template: Option<bool>,
    allows_connections: Option<bool>,
    connection_limit: Option<i32>,
    locale: Option<&'a str>,
    collate: Option<&'a str>,
    ctype: Option<&'a str>,
    icu: Option<&'a str>,
    builtin: Option<&'a str>,
    provider: Option<&'a str>,
    version: Option<&'a str>,
}

impl<'a> Options<'a> {
    fn of(given: &'a [DefinitionOption], ddl: &mut Ddl<'_>, is_new: bool) -> SqlResult<Options<'a>> {
        let mut options = Options::default();
        let mut seen: Vec<&str> = Vec::new();
        for option in given {
            let name = option.name.as_str();
            let placed = |error: SqlError| with_position(error, ddl.source, option.at);
            if seen.contains(&name) {
                return Err(placed(SqlError::syntax("conflicting or redundant options")));
            }
            seen.push(name);
            let text = option.value.as_ref().and_then(|value| value.text());
            let truth = || {
                boolean_option(option.value.as_ref()).map(Some).ok_or_else(|| {
                    let message = format!("{name} requires a Boolean value");
                    placed(SqlError::syntax(message))
                })
            };
            match name {
                "is_template" => options.is_template = truth()?,
                "allow_connections" => options.allows_connections = truth()?,
                "connection_limit" => options.connection_limit = Some(limit(text)?),
                "tablespace" => refuse_tablespace(text)?,
                "owner" if is_new => options.owner = text,
                "template" if is_new => options.template = text,
                "encoding" if is_new => refuse_encoding(text, ddl.source, option.at)?,
                "locale" if is_new => options.locale = text,
                "lc_collate" if is_new => options.collate = text,
                "lc_ctype" if is_new => options.ctype = text,
                "icu_locale" if is_new => options.icu = text,
                "builtin_locale" if is_new => options.builtin = text,
                "icu_rules" if is_new => {
                    return Err(placed(SqlError::unsupported("a database with ICU rules")));
                }
                "locale_provider" if is_new => options.provider = text,
                "collation_version" if is_new => options.version = text,
                "strategy" | "oid" if is_new => {}
                "location" if is_new => {
                    let told = SqlError::new(sqlstate::WARNING, "LOCATION is not supported anymore")
                        .hint("Consider using tablespaces instead.");
                    ddl.notices.push(Notice { severity: "WARNING", fields: told });
                }
                _ => {
                    let message = format!("option \"{name}\" not recognized");
                    return Err(placed(SqlError::syntax(message)));
                }
            }
        }
        let is_old = !ddl.db.catalog.view(None).follows(sextant_values::PostgresVersion::V17);
        if is_old && options.locale.is_some() && (options.collate.is_some() || options.ctype.is_some()) {
            return Err(SqlError::syntax("conflicting or redundant options")
                .detail("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE."));
        }
        Ok(options)
    }

    /// Returns the locale of a new database: the template's locale, overridden by the specified options. From version 16 on, which
    /// `is_later` tells, LOCALE also overrides the template's ICU locale.
    fn locale_after(&self, template: &DatabaseLocale, is_later: bool) -> SqlResult<DatabaseLocale> {
        let invalid = |message: &str| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
        let provider = match self.provider.map(str::to_ascii_lowercase).as_deref() {
            None => template.provider,
            Some("icu") => 'i',
            Some("libc") => 'c',
            Some("builtin") => 'b',
            Some(other) => {
                let message = format!("unrecognized locale provider: {other}");
                return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
            }
        };
        let icu = self
            .icu
            .or(self.locale.filter(|_| provider == 'i' && (is_later || template.provider != 'i')))
            .map(str::to_owned)
            .or_else(|| {
                template.icu_locale_option.clone().filter(|_| provider == 'i' && template.provider == 'i')
            });
        if provider == 'i' && icu.is_none() {
            return Err(invalid("ICU locale must be specified"));
        }
        if provider != 'i' && icu.is_some() {
            return Err(invalid("ICU locale cannot be specified unless locale provider is ICU"));
        }
        if provider != 'b' && self.builtin.is_some() {
            return Err(invalid("BUILTIN_LOCALE cannot be specified unless locale provider is builtin"));
        }
        let inherited = template.icu_locale_option.as_deref().filter(|_| template.provider == 'b');
        let icu = match self.builtin.or(self.locale).or(inherited) {
            _ if provider != 'b' => icu,
            Some(name) => Some(super::collation::builtin_locale(name)?.to_owned()),
            None => return Err(invalid("LOCALE or BUILTIN_LOCALE must be specified")),
        };
        let or = |given: Option<&str>, template: &String| {
            let given = given.or(self.locale).filter(|name| !name.is_empty());
            given.map_or_else(|| template.clone(), str::to_owned)
        };
        let (collate, ctype) = (or(self.collate, &template.lc_collate), or(self.ctype, &template.lc_ctype));
        let new = DatabaseLocale {
            provider,
            lc_collate: collate,
            lc_ctype: ctype,
            icu_locale_option: icu,
            collation_version: None,
        };
        let version = new.icu_locale().map(|_| self.version.unwrap_or(ICU_VERSION).to_owned());
        Ok(DatabaseLocale { collation_version: version, ..new })
    }

    fn change(&self, database: &mut DatabaseInfo) {
        database.is_template = self.is_template.unwrap_or(database.is_template);
        database.allows_connections = self.allows_connections.unwrap_or(database.allows_connections);
        database.connection_limit = self.connection_limit.unwrap_or(database.connection_limit);
    }
}

fn limit(text: Option<&str>) -> SqlResult<i32> {
    let text = text.unwrap_or("-1");
    text.parse().ok().filter(|limit| *limit >= -1).ok_or_else(|| {
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid connection limit: {text}"))
    })
}

fn refuse_tablespace(name: Option<&str>) -> SqlResult<()> {
    match name {
        None | Some("pg_default") => Ok(()),
        Some("pg_global") => {
            let message = "pg_global cannot be used as default tablespace";
            Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message))
        }
        Some(name) => {
            let message = format!("tablespace \"{name}\" does not exist");
            Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, message))
        }
    }
}

/// Rejects any encoding other than UTF-8, which every database uses.
fn refuse_encoding(name: Option<&str>, source: &str, at: SourcePosition) -> SqlResult<()> {
    let Some(name) = name else { return Ok(()) };
    // 6 is PostgreSQL's ID for UTF8, and -1 means the template's encoding.
    if matches!(name, "6" | "-1") || CopyEncoding::from_name(name) == Some(CopyEncoding::Utf8) {
        return Ok(());
    }
    let Some(encoding) = CopyEncoding::from_name(name) else {
        let message = format!("{name} is not a valid encoding name");
        return Err(with_position(SqlError::new(sqlstate::UNDEFINED_OBJECT, message), source, at));
    };
    let message = format!(
        "new encoding ({}) is incompatible with the encoding of the template database (UTF8)",
        encoding.name()
    );
    Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
        .hint("Databases are UTF-8. Clients may use other encodings: SET client_encoding."))
}

/// Runs CREATE or DROP DATABASE.
pub(crate) async fn change_databases(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (statement, source): (&Statement, &str),
    lock_timeout: Option<Duration>,
    notices: &mut Vec<Notice>,
) -> SqlResult<()> {
    let mut txn = ctx.begin_inner(&db.txns, Isolation::ReadCommitted);
    txn.set_lock_timeout(lock_timeout);
    txn.begin_statement();
    let mut ddl = Ddl { source, ..Ddl::new(db, ctx, &mut txn, notices) };
    match statement {
        Statement::CreateDatabase(create) => {
            let kept_out = ddl.create_database(create).await?;
            db.catalog.commit_ddl_step(txn).await?;
            drop(kept_out);
            Ok(())
        }
        Statement::DropDatabase(drop) => match using_reserve(ddl.drop_database(drop)).await? {
            None => Ok(()),
            Some((dropped, _kept_out)) => {
                let _dropping = DropDatabaseGuard::begin(dropped, db.clone());
                db.catalog.commit_ddl_step(txn).await?;
                Ok(())
            }
        },
        _ => Err(SqlError::internal("expected CREATE DATABASE or DROP DATABASE")),
    }
}

/// Runs ALTER DATABASE RENAME. If a volume has only one database, a session connected to it may rename it.
pub(crate) async fn rename_database(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    (from, to): (&str, &str),
    lock_timeout: Option<Duration>,
) -> SqlResult<()> {
    let mut txn = ctx.begin_inner(&db.txns, Isolation::ReadCommitted);
    txn.set_lock_timeout(lock_timeout);
    txn.begin_statement();
    let mut notices = Vec::new();
    let mut ddl = Ddl::new(db, ctx, &mut txn, &mut notices);
    if !ddl.view().has_database_list() {
        ddl.database_named(from)?;
        ddl.check_owner_with_createdb("rename", ddl.db.catalog.view(None).current_database_oid())?;
        return db.rename(to).await;
    }
    let _kept_out = ddl.rename_listed(from, to).await?;
    db.catalog.commit_ddl_step(txn).await?;
    Ok(())
}

impl Ddl<'_> {
    /// Locks the volume's list of databases, creating the list if it does not exist yet.
    async fn lock_databases(&mut self) -> SqlResult<()> {
        if !self.view().has_database_list() {
            self.db.check_multiple_databases_supported().await?;
        }
        let name =
            self.db.name().map_or_else(|| self.ctx.session().database.clone(), |name| name.to_string());
        self.db.catalog.lock_databases(self.txn, &name).await
    }

    /// Whether the current role is a superuser or has the CREATEDB attribute.
    pub(super) fn has_createdb(&mut self) -> bool {
        let role = self.ctx.role();
        self.view_unless_superuser().is_none_or(|view| view.role(role).is_some_and(|role| role.create_db))
    }

    /// Fails with 42501 unless the current role owns the database and may create databases.
    fn check_owner_with_createdb(&mut self, verb: &str, database: u32) -> SqlResult<()> {
        self.must_own(ObjectAddress::Database(database))?;
        match self.has_createdb() {
            true => Ok(()),
            false => Err(denied(format!("permission denied to {verb} database"))),
        }
    }

    fn refuse_known_database(&mut self, name: &str) -> SqlResult<()> {
        match self.view().database_named(name) {
            Some(_) => Err(SqlError::new(DUPLICATE_DATABASE, format!("database \"{name}\" already exists"))),
            None => Ok(()),
        }
    }

    /// Creates a database. The returned guard keeps sessions out of the template until the copy has committed.
    async fn create_database(&mut self, create: &CreateDatabase) -> SqlResult<BlockConnectionsGuard> {
        let options = Options::of(&create.options, self, true)?;
        let owner = match options.owner {
            Some(name) => self.role(&RoleName::Name(name.to_owned(), SourcePosition(0)))?,
            None => self.ctx.role(),
        };
        if !self.has_createdb() {
            return Err(denied("permission denied to create database"));
        }
        self.must_be_member(owner)?;
        if !self.view().has_database_list() {
            // Create the template databases first, in a separate transaction, because the current transaction could not read
            // templates that it had created itself.
            self.db.create_database_list(&self.ctx.session().database).await?;
        }
        self.lock_databases().await?;
        let template = options.template.unwrap_or(TEMPLATE);
        let view = self.view();
        let from = view.database_named(template).ok_or_else(|| {
            let message = format!("template database \"{template}\" does not exist");
            SqlError::new("3D000", message)
        })?;
        if !from.is_template && !view.has_ownership(self.ctx.role(), ObjectAddress::Database(from.oid)) {
            return Err(denied(format!("permission denied to copy database \"{template}\"")));
        }
        self.refuse_known_database(&create.name)?;
        let of_template = view.database_locale(from.oid);
        let locale =
            options.locale_after(&of_template, view.follows(sextant_values::PostgresVersion::V17))?;
        if locale.provider == 'b' {
            self.db
                .catalog
                .require_later_versions_format("have a database with the locale provider builtin")
                .await?;
        }
        let (order, old) = (locale.sort_order()?, of_template.sort_order()?);
        if !locale.is_supported() {
            let message = format!(
                "locale \"{}\" is not recognized; text will be sorted in byte order",
                locale.lc_collate
            );
            let told = SqlError::new(sqlstate::WARNING, message)
                .hint("Use a name such as \"en_US\", or LOCALE_PROVIDER icu and ICU_LOCALE.");
            self.notices.push(Notice { severity: "WARNING", fields: told });
        }
        let source = self.db.open_sibling(from).await?;
        let has_tables = || source.catalog.view(None).relations().any(|of| of.oid() >= FIRST_USER_OID);
        if order != old && has_tables() {
            let shown =
                |of: &DatabaseLocale| of.icu_locale_option.clone().unwrap_or_else(|| of.lc_collate.clone());
            let message = format!(
                "new collation ({}) is incompatible with the collation of the template database ({})",
                shown(&locale),
                shown(&of_template)
            );
            return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
                .hint("Use the same collation as in the template database, or use template0 as template."));
        }
        let is_own = Arc::ptr_eq(&source, self.db);
        let kept_out = source
            .take_over(
                usize::from(is_own),
                format!("source database \"{template}\" is being accessed by other users"),
            )
            .await?;
        source.catalog.wait_until_durable().await?;
        let (memory, creator) = (self.ctx.maintenance_memory(), self.view());
        let copied = source.catalog.copy_database_with_packages(self.txn, memory, &creator).await?;
        let mut new = DatabaseInfo {
            oid: 0,
            name: create.name.clone(),
            is_template: false,
            allows_connections: true,
            connection_limit: -1,
            catalog: PageId(0),
            sequences: PageId(0),
        };
        options.change(&mut new);
        self.db.catalog.create_database(self.txn, new, copied, (owner, &locale)).await?;
        Ok(kept_out)
    }

    /// Returns the database that will be dropped at commit, and a guard that keeps sessions out of it.
    async fn drop_database(
        &mut self,
        drop: &DropDatabase,
    ) -> SqlResult<Option<(Arc<OpenDatabase>, BlockConnectionsGuard)>> {
        let name = &drop.name;
        if self.view().has_database_list() {
            self.lock_databases().await?;
        }
        let view = self.view();
        let Some(database) = view.database_named(name).cloned() else {
            if !view.has_database_list() && self.database_named(name).is_ok() {
                self.must_own(view.current_database_address())?;
                return Err(SqlError::new(
                    sqlstate::OBJECT_IN_USE,
                    "cannot drop the currently open database",
                ));
            }
            self.skip_or_fail(undefined_database(name), drop.if_exists)?;
            return Ok(None);
        };
        self.must_own(ObjectAddress::Database(database.oid))?;
        if database.oid == view.current_database_oid() {
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, "cannot drop the currently open database"));
        }
        if database.is_template {
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, "cannot drop a template database"));
        }
        if self
            .db
            .changes
            .log
            .slots()
            .iter()
            .any(|slot| slot.database == database.oid && slot.active_pid.is_some())
        {
            let message = format!("database \"{name}\" is used by an active logical replication slot");
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message));
        }
        let dropped = self.db.open_sibling(&database).await?;
        if let Some(subscription) =
            dropped.subscriptions(&dropped.catalog.view(None)).find(|one| one.slot.is_some())
        {
            let message = format!("database \"{name}\" is being used by logical replication subscription");
            return Err(SqlError::new(sqlstate::OBJECT_IN_USE, message)
                .detail(format!("Drop the subscription \"{}\" first.", subscription.name)));
        }
        if drop.force {
            self.end_sessions(name)?;
        }
        let kept_out =
            dropped.take_over(0, format!("database \"{name}\" is being accessed by other users")).await?;
        self.db.catalog.lock_database(self.txn, database.oid).await?;
        self.db.catalog.drop_database(self.txn, &database, &dropped.catalog).await?;
        for slot in self.db.changes.log.slots().iter().filter(|slot| slot.database == database.oid) {
            self.db.changes.log.drop_slot(&slot.name, self.ctx.session().backend_pid, false).await?;
        }
        Ok(Some((dropped, kept_out)))
    }

    /// Terminates all sessions in a database for WITH (FORCE), provided that the role may terminate every one of them.
    fn end_sessions(&mut self, database: &str) -> SqlResult<()> {
        let Some(sessions) = self.ctx.sessions() else { return Ok(()) };
        let there: Vec<_> =
            sessions.all().into_iter().filter(|session| session.database == database).collect();
        let view = self.view();
        for session in &there {
            check_may_signal_session(self.ctx, &view, session, "terminate")?;
        }
        for session in there {
            sessions.terminate(session.pid);
        }
        Ok(())
    }

    async fn rename_listed(&mut self, from: &str, to: &str) -> SqlResult<BlockConnectionsGuard> {
        self.lock_databases().await?;
        let view = self.view();
        let database = view.database_named(from).ok_or_else(|| undefined_database(from))?;
        self.check_owner_with_createdb("rename", database.oid)?;
        self.refuse_known_database(to)?;
        if database.oid == view.current_database_oid() {
            let message = "current database cannot be renamed";
            return Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message));
        }
        let renamed = self.db.open_sibling(database).await?;
        let kept_out =
            renamed.take_over(0, format!("database \"{from}\" is being accessed by other users")).await?;
        self.db.catalog.lock_database(self.txn, database.oid).await?;
        let view = self.view();
        let database = view.database(database.oid).ok_or_else(|| undefined_database(from))?;
        let changed = DatabaseInfo { name: to.to_owned(), ..DatabaseInfo::clone(database) };
        self.db.catalog.alter_database(self.txn, changed).await?;
        Ok(kept_out)
    }

    pub(super) async fn alter_database(&mut self, alter: &AlterDatabase) -> SqlResult<()> {
        let oid = self.database_named(&alter.name)?;
        self.must_own(ObjectAddress::Database(oid))?;
        match &alter.change {
            DatabaseChange::Set(variable) => self.change_settings((oid, 0), Some(variable)).await,
            DatabaseChange::ResetAll => self.change_settings((oid, 0), None).await,
            DatabaseChange::Options(given) => {
                let options = Options::of(given, self, false)?;
                if options.allows_connections == Some(false) && oid == self.view().current_database_oid() {
                    let message = "cannot disallow connections for current database";
                    return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
                }
                if !self.view().has_database_list() {
                    self.lock_databases().await?;
                }
                self.db.catalog.lock_database(self.txn, oid).await?;
                let view = self.view();
                let database = view.database(oid).ok_or_else(|| undefined_database(&alter.name))?;
                let mut changed = DatabaseInfo::clone(database);
                options.change(&mut changed);
                self.db.catalog.alter_database(self.txn, changed).await
            }
            DatabaseChange::RefreshCollationVersion => {
                let locale = self.view().database_locale(oid);
                match &locale.collation_version {
                    Some(version) if version != ICU_VERSION => {
                        let message = format!("changing version from {version} to {ICU_VERSION}");
                        self.notices.push(Notice::new(message));
                        let new = DatabaseLocale {
                            collation_version: Some(ICU_VERSION.to_owned()),
                            ..locale.clone()
                        };
                        self.db.catalog.set_locale(self.txn, oid, &new).await
                    }
                    _ => {
                        self.notices.push(Notice::new("version has not changed"));
                        Ok(())
                    }
                }
            }
        }
    }
}
