//! Reads the source's schema with `pg_dump`.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::{Output, Stdio};
use std::time::Duration;

use sextant_client::{quote_identifier, quote_literal};

use super::Definition;
use super::split::{Entry, split_dump};
use crate::catalog::{Address, Catalog};
use crate::error::{Result, refused};
use crate::server::Server;

/// The settings that change a dump, and that `pg_dump` leaves to the server, the database and the role.
const SETTINGS: &str = "-c standard_conforming_strings=on -c quote_all_identifiers=off -c timezone=UTC -c bytea_output=hex \
    -c lc_monetary=C -c array_nulls=on -c transform_null_equals=off -c role=none -c client_min_messages=error -c jit=off";
/// How long `pg_dump` may wait for locks in all. The locks that it already has delay the application's DDL meanwhile.
const LOCK_WAIT_S: u32 = 10;
/// How often the schema is read if DDL changes it meanwhile.
const ATTEMPTS: usize = 3;

/// Selects the addresses of the migration's objects outside its schema.
const OWN_OBJECTS: &str = "SELECT 'pg_trigger'::regclass::oid, oid FROM pg_trigger WHERE starts_with(tgname, 'sextant_migrate')
    UNION ALL SELECT 'pg_event_trigger'::regclass::oid, oid FROM pg_event_trigger WHERE starts_with(evtname, 'sextant_migrate')
    UNION ALL SELECT 'pg_publication'::regclass::oid, oid FROM pg_publication WHERE starts_with(pubname, 'sextant_migrate')
    UNION ALL SELECT 'pg_publication_rel'::regclass::oid, r.oid FROM pg_publication_rel r JOIN pg_publication p ON p.oid = r.prpubid
        WHERE starts_with(p.pubname, 'sextant_migrate')";

/// Returns the error among the messages of `pg_dump --verbose`.
pub(crate) fn complaint(messages: &str) -> String {
    let error = messages.split_once(": error: ").map_or(messages, |(_, error)| error);
    let error = error.split_once("\npg_dump: detail: Query was:").map_or(error, |(error, _)| error);
    format!("{:.500}", error.trim().replace('\n', "; "))
}

/// Lets `owner` receive an event trigger. Only a superuser may, but providers allow it to their customers' roles.
fn with_superuser(owner: &str, sql: &str) -> String {
    let (name, role) = (quote_literal(owner), quote_identifier(owner));
    let (plain, raised) = (
        quote_literal(sql),
        quote_literal(&format!("ALTER ROLE {role} SUPERUSER; {sql}; ALTER ROLE {role} NOSUPERUSER")),
    );
    let block = format!(
        "BEGIN EXECUTE (SELECT CASE WHEN rolsuper THEN {plain} ELSE {raised} END FROM pg_roles WHERE rolname = {name}); END"
    );
    format!("DO {}", quote_literal(&block))
}

impl Server {
    /// Returns the statements for the schema, and the catalog of the same moment.
    pub(super) async fn dump(&mut self, program: &Path) -> Result<(Vec<Entry>, Catalog)> {
        let mut before = self.catalog().await?;
        for _ in 0..ATTEMPTS {
            let output = self.run_pg_dump(program).await?;
            let after = self.catalog().await?;
            if after != before {
                before = after;
                continue;
            }
            if !output.status.success() {
                let complaint = complaint(&String::from_utf8_lossy(&output.stderr));
                return refused(format!("cannot read the schema: {complaint}. {}", self.pg_dump_advice()));
            }
            let Ok(text) = String::from_utf8(output.stdout) else {
                return refused(
                    "the source's schema has a name, comment or definition that is not valid UTF-8. Correct it in the source",
                );
            };
            return Ok((self.complete(split_dump(&text), &after).await?, after));
        }
        refused("the source's schema kept changing while it was read. Run this again when no DDL runs")
    }

    fn pg_dump_advice(&self) -> String {
        format!("It needs pg_dump {} or later, which --pg-dump can name", self.major_version())
    }

    /// Returns the command line with which `pg_dump` or `pg_dumpall` connects like this session, under the application name `name`.
    pub(crate) fn dump_command(&self, program: &Path, name: &str) -> tokio::process::Command {
        let mut options = self.options.clone();
        options.set("password", "");
        options.set("application_name", name);
        options.set("client_encoding", "UTF8");
        options.set("options", &format!("{} {SETTINGS}", self.options.get("options").unwrap_or_default()));
        let mut command = tokio::process::Command::new(program);
        command.args(["--no-password", "--encoding=UTF8", "--dbname"]).arg(options.to_connection_string());
        command.envs(self.options.get("password").map(|password| ("PGPASSWORD", password)));
        command.env("LC_ALL", "C").stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    async fn run_pg_dump(&mut self, program: &Path) -> Result<Output> {
        let name = format!("sextant migrate dump {}", self.process_id());
        let mut command = self.dump_command(program, &name);
        command.args([
            "--schema-only",
            "--verbose",
            "--no-publications",
            "--no-subscriptions",
            "--no-tablespaces",
        ]);
        command.arg("--exclude-schema=sextant_migrate");
        // This limit is for a `pg_dump` that outlives the command. It does not cover the locks on views.
        command.arg(format!("--lock-wait-timeout={}", 2000 * LOCK_WAIT_S));
        let mut running = std::pin::pin!(command.output());
        let waiting = format!(
            "FROM pg_stat_activity WHERE application_name = '{name}' AND usename = session_user AND wait_event_type = 'Lock'"
        );
        let mut waited_s = 0;
        while waited_s < LOCK_WAIT_S {
            match tokio::time::timeout(Duration::from_secs(1), &mut running).await {
                Ok(Ok(output)) => return Ok(output),
                Ok(Err(error)) => {
                    return refused(format!(
                        "cannot run {}: {error}. {}",
                        program.display(),
                        self.pg_dump_advice()
                    ));
                }
                Err(_) => waited_s += u32::from(self.is_true(&format!("EXISTS (SELECT {waiting})")).await?),
            }
        }
        self.query(&format!("SELECT pg_cancel_backend(pid) {waiting}")).await?;
        self.refuse_locked_schema().await
    }

    /// Removes a migration's objects from a dump that has left out its schema.
    pub(crate) async fn omit_own_objects(&mut self, dumped: &mut Vec<Entry>) -> Result<()> {
        let own = self.query(OWN_OBJECTS).await?;
        let own: BTreeSet<Address> = own
            .iter()
            .filter_map(|row| Some((row.text(0).parse().ok()?, row.text(1).parse().ok()?)))
            .collect();
        dumped.retain(|entry| entry.address.is_none_or(|address| !own.contains(&address)));
        Ok(())
    }

    /// Removes the migration's own objects from a dump, and adds what makes it come out equal in Sextant.
    async fn complete(&mut self, mut dumped: Vec<Entry>, catalog: &Catalog) -> Result<Vec<Entry>> {
        self.omit_own_objects(&mut dumped).await?;
        dumped.retain(|entry| {
            !matches!(
                entry.definition.object.as_str(),
                "SCHEMA public" | "ACL SCHEMA public" | "COMMENT SCHEMA public"
            )
        });
        dumped.sort_by_key(|entry| entry.definition.is_of_event_trigger());
        for entry in dumped.iter_mut().filter(|entry| entry.definition.is_of_event_trigger()) {
            if let Some(trigger) = catalog.values().find(|object| Some(object.address) == entry.address) {
                entry.definition.sql = with_superuser(trigger.attribute("owner"), &entry.definition.sql);
            }
        }
        dumped.insert(
            0,
            Definition { object: "SCHEMA public".to_owned(), sql: self.public_schema().await? }.into(),
        );
        Ok(dumped)
    }

    /// Returns the statements for the schema `public`. A dump assumes the state that its own version gives a new database.
    async fn public_schema(&mut self) -> Result<String> {
        let schema = "SELECT format('CREATE SCHEMA IF NOT EXISTS public; ALTER SCHEMA public OWNER TO %s; COMMENT ON SCHEMA public IS %L;
                          REVOKE ALL ON SCHEMA public FROM PUBLIC, %1$s;', nspowner::regrole, obj_description(oid, 'pg_namespace'))
                      FROM pg_namespace WHERE nspname = 'public'";
        let grants = "SELECT format('SET ROLE %s; GRANT %s ON SCHEMA public TO %s %s; SET ROLE NONE;',
                          CASE grantor WHEN nspowner THEN 'NONE' ELSE grantor::regrole::text END, privilege_type,
                          CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END, CASE WHEN is_grantable THEN 'WITH GRANT OPTION' END)
                      FROM pg_namespace, aclexplode(coalesce(nspacl, acldefault('n', nspowner))) WHERE nspname = 'public'";
        let statements = self.column(&format!("{schema}; {grants}")).await?;
        Ok(if statements.is_empty() {
            "DROP SCHEMA IF EXISTS public".to_owned()
        } else {
            statements.concat()
        })
    }
}
