//! Finds what would stop a migration. The roles and the schema are created in a transaction of the target that is rolled back, so
//! the list of what Sextant lacks is exact.

use serde::Serialize;

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::schema::{self, Definition};
use crate::server::{OF_USER, RELATIONS};

/// The oldest version of PostgreSQL that can be the source.
const VERSION_MIN: u32 = 13;
/// The slots and senders that a migration uses at once: one for the changes, and one for each table that is being copied.
const SLOTS_NEEDED: i64 = 5;

#[derive(Debug, Serialize)]
pub struct Finding {
    /// A code for scripts, such as `no_replica_identity`.
    pub kind: &'static str,
    pub object: String,
    pub problem: String,
    /// Whether `start` refuses to run, given the flags of this command.
    pub is_obstacle: bool,
}

#[derive(Debug, Default, Serialize)]
pub struct CheckReport {
    pub is_ready: bool,
    pub findings: Vec<Finding>,
}

impl CheckReport {
    pub(super) fn add(
        &mut self,
        is_obstacle: bool,
        kind: &'static str,
        object: impl Into<String>,
        problem: impl Into<String>,
    ) {
        self.is_ready &= !is_obstacle;
        self.findings.push(Finding { kind, object: object.into(), problem: problem.into(), is_obstacle });
    }
}

impl Migration<'_> {
    /// Returns the findings, and the definitions that the target accepts.
    pub(super) async fn check(&mut self, start: &StartOptions) -> Result<(CheckReport, Vec<Definition>)> {
        if !self.target.is_sextant().await? {
            return refused(
                "--to is not Sextant, or is older than this command. To move back to PostgreSQL, see `cutover --way-back`",
            );
        }
        if self.target.subscription(&self.name()).await?.is_some() {
            return refused("the migration has started already. `sextant migrate start` shows its progress");
        }
        let mut report = CheckReport { is_ready: true, findings: Vec::new() };
        self.check_servers(&mut report).await?;
        self.check_data(start, &mut report).await?;
        let roles = self.roles().await?;
        if !roles.has_passwords {
            report.add(
                false,
                "passwords",
                "roles",
                "this user cannot read pg_authid, so the roles are created without passwords",
            );
        }
        for (membership, gives_access) in roles.limited_memberships {
            let problem = "Sextant has no INHERIT and SET options for a membership, so it is left out";
            report.add(gives_access && !start.skip_unsupported, "unsupported", membership, problem);
        }
        let is_open = "NOT EXISTS (SELECT FROM pg_authid WHERE rolsuper AND rolpassword IS NOT NULL)";
        if let Some(role) = roles.protected_superusers.first()
            && self.target.is_true(is_open).await?
        {
            let problem = "this superuser's password would turn on authentication in the target. First give the user in --to a password";
            report.add(true, "authentication", format!("ROLE {role}"), problem);
        }
        let (mut accepted, dumped) = (Vec::new(), schema::dump(&start.pg_dump, &self.source).await?);
        self.begin_schema().await?;
        for definition in roles.definitions.into_iter().chain(dumped) {
            self.progress.report(&format!("trying {}", definition.object));
            match self.target.attempt(&definition.sql).await? {
                Ok(_) => accepted.push(definition),
                Err(problem) => report.add(
                    !start.skip_unsupported || definition.is_table(),
                    "unsupported",
                    definition.object,
                    problem,
                ),
            }
        }
        self.target.query("ROLLBACK").await.map(|_| (report, accepted))
    }

    /// Starts a transaction of the target with the settings that a dump expects.
    pub(super) async fn begin_schema(&mut self) -> Result<()> {
        self.target.query("BEGIN; SET LOCAL check_function_bodies = off").await.map(drop)
    }

    async fn check_servers(&mut self, report: &mut CheckReport) -> Result<()> {
        if self.source.major_version() < VERSION_MIN {
            report.add(
                true,
                "version",
                "source",
                format!(
                    "its version is {}, and the oldest supported one is {VERSION_MIN}",
                    self.source.major_version()
                ),
            );
        }
        let free = |setting: &str, view: &str| {
            format!("current_setting('{setting}')::int - (SELECT count(*) FROM {view}) >= {SLOTS_NEEDED}")
        };
        let conditions = [
            (
                "current_setting('wal_level') = 'logical'".to_owned(),
                "set wal_level = logical, and restart it".to_owned(),
            ),
            ("NOT pg_is_in_recovery()".to_owned(), "it is a standby; name the primary".to_owned()),
            (
                free("max_replication_slots", "pg_replication_slots"),
                format!("raise max_replication_slots until {SLOTS_NEEDED} are free"),
            ),
            (
                free("max_wal_senders", "pg_stat_replication"),
                format!("raise max_wal_senders until {SLOTS_NEEDED} are free"),
            ),
        ];
        for (condition, remedy) in conditions {
            if !self.source.is_true(&condition).await? {
                report.add(true, "setting", "source", remedy);
            }
        }
        if self.source.has_slot().await? {
            report.add(
                true,
                "slot",
                format!("slot {}", self.name()),
                "another migration of this database has it. Finish or cancel that one",
            );
        }
        let is_superuser = "current_setting('is_superuser') = 'on'";
        if !self.target.is_true(is_superuser).await? {
            return refused(
                "the user in --to is not a superuser, and so cannot create roles and subscriptions",
            );
        }
        if !self.source.is_true(is_superuser).await? {
            report.add(false, "privileges", "source", "its user is not a superuser. It must be able to replicate, and to publish and read all tables");
        }
        let locale = "SELECT replace(coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate), '-', '_')
                      FROM pg_database d WHERE datname = current_database()";
        let (there, here) =
            (self.source.column(locale).await?.concat(), self.target.column(locale).await?.concat());
        let sorts_bytes = |locale: &str| locale == "POSIX" || locale.split('.').next() == Some("C");
        if there.split('.').next() != here.split('.').next() && !(sorts_bytes(&there) && sorts_bytes(&here)) {
            report.add(
                false,
                "collation",
                "database",
                format!("text sorts by {there} in the source, but by {here} in the target"),
            );
        }
        Ok(())
    }

    /// Finds the data that logical replication does not carry.
    async fn check_data(&mut self, start: &StartOptions, report: &mut CheckReport) -> Result<()> {
        let remedy = match start.replica_identity_full {
            true => "it is set to FULL, with which each update and deletion scans the table in the target",
            false => {
                "the source would refuse its updates and deletions. Add a primary key, or pass --replica-identity-full"
            }
        };
        for table in self.source.tables_without_identity().await? {
            report.add(
                !start.replica_identity_full,
                "no_replica_identity",
                format!("TABLE {table}"),
                format!("it has no replica identity, so {remedy}"),
            );
        }
        for (table, _) in self.source.rehashed_tables().await?.into_iter().filter(|(_, has_key)| !has_key) {
            let problem = "Sextant hashes its partition key differently, so its rows are replicated through this table, which needs a primary key";
            report.add(true, "hash_partitions", format!("TABLE {table}"), problem);
        }
        let triggers = format!(
            "SELECT format('TRIGGER %I ON %s', t.tgname, c.oid::regclass) FROM {RELATIONS} JOIN pg_trigger t ON t.tgrelid = c.oid
             WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND t.tgenabled IN ('A', 'R') ORDER BY 1"
        );
        for trigger in self.source.column(&triggers).await? {
            let problem = "it would fire for the copied rows in the target. Until the cutover, enable it without ALWAYS or REPLICA, or disable it";
            report.add(true, "replica_trigger", trigger, problem);
        }
        self.check_unvalidated_constraints(report).await?;
        let unlogged = format!(
            "SELECT format('%I.%I', n.nspname, c.relname) FROM {RELATIONS} WHERE {OF_USER} AND c.relkind = 'r' AND c.relpersistence = 'u' ORDER BY 1"
        );
        for table in self.source.column(&unlogged).await? {
            report.add(
                !start.skip_unsupported,
                "unlogged",
                format!("TABLE {table}"),
                "the rows of an unlogged table are not replicated. Run ALTER TABLE ... SET LOGGED",
            );
        }
        if self.source.is_true("EXISTS (SELECT FROM pg_largeobject_metadata)").await? {
            report.add(
                !start.skip_unsupported,
                "large_objects",
                "large objects",
                "they are not replicated. Copy them with pg_dump after the cutover",
            );
        }
        Ok(())
    }

    /// Finds the NOT VALID checks that old rows violate, because the target checks the rows that it copies.
    async fn check_unvalidated_constraints(&mut self, report: &mut CheckReport) -> Result<()> {
        let constraints = format!(
            "SELECT format('%I', k.conname), c.oid::regclass, pg_get_expr(k.conbin, c.oid) FROM {RELATIONS} JOIN pg_constraint k ON k.conrelid = c.oid
             WHERE {OF_USER} AND c.relkind = 'r' AND k.contype = 'c' AND NOT k.convalidated ORDER BY 2, 1"
        );
        for row in self.source.query(&constraints).await? {
            let (name, table, condition) = (row.text(0), row.text(1), row.text(2));
            if self
                .source
                .is_true(&format!("EXISTS (SELECT FROM ONLY {table} WHERE NOT ({condition}))"))
                .await?
            {
                let problem = "some rows violate it, and could not be copied. Correct them, or drop it until the cutover";
                report.add(true, "violated_constraint", format!("CONSTRAINT {name} ON {table}"), problem);
            }
        }
        Ok(())
    }
}
