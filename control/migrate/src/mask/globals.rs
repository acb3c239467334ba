//! Gives the target the source's version, roles and databases.

use std::collections::BTreeMap;
use std::path::Path;

use sextant_client::{quote_identifier, quote_literal};
use sextant_parser::ast::{DatabaseChange, Statement};

use super::Job;
use super::schema::output_of;
use crate::error::{MigrateError, Result};
use crate::schema::{BATCH_STATEMENTS, Entry, without_psql_commands};
use crate::server::Server;

/// The name of a role and of a database that exist only during the job.
const SCRATCH: &str = "sextant_job_scratch";
const BOOTSTRAP_ROLE: &str = "SELECT rolname FROM pg_roles WHERE oid = 10";
/// The version of the volumes whose engines cannot choose one.
const FIRST_VERSION: u32 = 15;

/// Selects each stored extension, with its files as `sextant_add_extension` takes them.
const EXTENSION_FILES: &str = "SELECT p.pkgname, p.pkgcontrols::jsonb || coalesce(
        (SELECT jsonb_object_agg(format('%s--%s.sql', p.pkgname, s.scrversions), s.scrtext) FROM pg_extension_script s WHERE s.scrpackage = p.oid), '{}')
    FROM pg_extension_package p";

/// Returns the statements of a script, without those that store a setting of the extension `anon`, which may be a key.
fn statements_without_keys(script: &str) -> Result<Vec<(Statement, &str)>> {
    let parsed = sextant_parser::parse(script).map_err(|error| {
        MigrateError::Refused(format!("cannot read the dump of the roles and databases: {}", error.message))
    })?;
    let stores_key = |statement: &Statement| {
        let setting = match statement {
            Statement::AlterRoleSet(alter) => alter.variable.as_ref(),
            Statement::AlterDatabase(alter) => match &alter.change {
                DatabaseChange::Set(setting) => Some(setting),
                _ => None,
            },
            _ => None,
        };
        setting.is_some_and(|setting| setting.name.to_lowercase().starts_with("anon."))
    };
    Ok(parsed
        .into_iter()
        .filter(|one| !stores_key(&one.statement))
        .map(|one| (one.statement, &script[one.text]))
        .collect())
}

/// Opens a session of the empty volume, after giving that the version of PostgreSQL.
pub(crate) async fn open_with_version(url: &str, version: u32) -> Result<Server> {
    let mut first = Server::open_volume("the branch", url).await?;
    if version > FIRST_VERSION || first.behaviour_version(true).await? > FIRST_VERSION {
        first.query(&format!("SELECT pg_catalog.sextant_set_postgres_version({version})")).await?;
    }
    let database = first.row("SELECT current_database()").await?;
    let target = first.other_database(database.text(0)).await;
    first.close().await;
    target
}

/// Returns a text for the locale of each database. Its columns depend on the version.
async fn locales(server: &mut Server) -> Result<BTreeMap<String, String>> {
    let sql = "SELECT datname, concat_ws(' ', datcollate, datctype, datlocprovider, to_jsonb(d) ->> 'daticulocale', to_jsonb(d) ->> 'datlocale')
        FROM pg_database d WHERE datname <> 'template0'";
    Ok(server.query(sql).await?.iter().map(|row| (row.text(0).to_owned(), row.text(1).to_owned())).collect())
}

/// Drops the databases with which the volume came, unless the source has them with the same locale. Returns a session in one that stays
/// for now.
pub(super) async fn make_room(source: &mut Server, mut target: Server, wanted: &[&str]) -> Result<Server> {
    let mut theirs = locales(source).await?;
    theirs.retain(|name, _| wanted.contains(&name.as_str()));
    if theirs == locales(&mut target).await? {
        return Ok(target);
    }
    target.query(&format!("CREATE DATABASE {SCRATCH} TEMPLATE template0")).await?;
    let mut scratch = target.other_database(SCRATCH).await?;
    target.close().await;
    for (name, locale) in locales(&mut scratch).await? {
        let stays =
            theirs.get(&name).map_or(name == SCRATCH || name == "template1", |wanted| *wanted == locale);
        if !stays {
            let name = quote_identifier(&name);
            scratch.query(&format!("ALTER DATABASE {name} IS_TEMPLATE false")).await?;
            scratch.query(&format!("DROP DATABASE {name} WITH (FORCE)")).await?;
        }
    }
    Ok(scratch)
}

/// Removes what [`make_room`] has created, and returns a session in another database.
pub(super) async fn drop_scratch(scratch: Server, databases: &[&str]) -> Result<Server> {
    let mut target = scratch.other_database(databases.first().unwrap_or(&"template1")).await?;
    scratch.close().await;
    if target.databases().await?.iter().any(|name| name == SCRATCH) {
        target.query(&format!("DROP DATABASE {SCRATCH} WITH (FORCE)")).await?;
    }
    Ok(target)
}

/// Runs the entries of a dump that create a database and set its properties, and returns the others.
pub(super) async fn create_database(target: &mut Server, name: &str, dump: Vec<Entry>) -> Result<Vec<Entry>> {
    let exists = target.databases().await?.iter().any(|known| known == name);
    let (own, others): (Vec<Entry>, Vec<Entry>) =
        dump.into_iter().partition(|entry| matches!(entry.kind.as_str(), "DATABASE" | "DATABASE PROPERTIES"));
    for entry in &own {
        for (statement, sql) in statements_without_keys(&entry.definition.sql)? {
            if !(exists && matches!(statement, Statement::CreateDatabase(_))) {
                target.query(sql).await?;
            }
        }
    }
    Ok(others)
}

/// Copies the files of the extensions that are written in SQL, which a dump does not include.
pub(super) async fn copy_extension_files(source: &mut Server, target: &mut Server) -> Result<()> {
    if source.is_true("to_regclass('pg_catalog.pg_extension_package') IS NOT NULL").await? {
        for row in source.query(EXTENSION_FILES).await? {
            let (name, files) = (quote_literal(row.text(0)), quote_literal(row.text(1)));
            target.query(&format!("SELECT sextant_add_extension({name}, {files}::json)")).await?;
        }
    }
    Ok(())
}

impl Job<'_> {
    pub(super) async fn copy_roles(&self, source: &Server, target: &mut Server) -> Result<()> {
        let mut source = self.connect(source, source.options.database()).await?;
        let mut command = source.dump_command(Path::new("pg_dumpall"), "sextant branch");
        command.args(["--globals-only", "--no-tablespaces"]);
        command.arg(format!("--database={}", source.row("SELECT current_database()").await?.text(0)));
        command.args(self.request.password_verifier.is_some().then_some("--no-role-passwords"));
        let script = without_psql_commands(&output_of(command).await?);
        let (name, own) = (source.row(BOOTSTRAP_ROLE).await?, target.row(BOOTSTRAP_ROLE).await?);
        source.close().await;
        if name != own {
            // A session cannot rename its own user.
            let (own, name) = (quote_identifier(own.text(0)), quote_identifier(name.text(0)));
            let rename = format!("SET SESSION AUTHORIZATION {SCRATCH}; ALTER ROLE {own} RENAME TO {name}");
            target.query(&format!("CREATE ROLE {SCRATCH} SUPERUSER")).await?;
            target.query(&format!("{rename}; SET SESSION AUTHORIZATION {name}; DROP ROLE {SCRATCH}")).await?;
        }
        let mut statements = statements_without_keys(&script)?;
        statements.retain(
            |(statement, _)| !matches!(statement, Statement::CreateRole(role) if role.name == name.text(0)),
        );
        let mut session = self.connect(target, target.options.database()).await?;
        for batch in statements.chunks(BATCH_STATEMENTS) {
            session.query(&batch.iter().flat_map(|(_, sql)| [sql, ";\n"]).collect::<String>()).await?;
        }
        session.close().await;
        Ok(())
    }

    /// Gives the new password to the superusers that have one in the source. Without it, the branch would admit everyone.
    pub(super) async fn set_password(&self, source: &mut Server, target: &mut Server) -> Result<()> {
        if let Some(verifier) = &self.request.password_verifier {
            let sql = "SELECT rolname FROM pg_authid WHERE rolsuper AND rolpassword IS NOT NULL ORDER BY NOT rolcanlogin, oid";
            let superusers = source.column(sql).await?;
            for name in &superusers {
                target
                    .query(&format!(
                        "ALTER ROLE {} PASSWORD {}",
                        quote_identifier(name),
                        quote_literal(verifier)
                    ))
                    .await?;
            }
            self.report.borrow_mut().superusers = superusers;
        }
        Ok(())
    }
}
