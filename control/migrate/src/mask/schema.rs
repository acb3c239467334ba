//! Dumps a database's schema with `pg_dump`, and restores it around the copy of the rows.

use std::cell::Cell;
use std::path::Path;

use sextant_client::ClientError;
use tokio::process::Command;

use super::plan::Plan;
use super::{CopyReport, Job, parallel};
use crate::error::{MigrateError, Result, refused};
use crate::schema::{BATCH_STATEMENTS, Effects, Entry, complaint, split_dump};
use crate::server::Server;

/// The versions that a session can report.
const VERSIONS: [u32; 3] = [18, 17, 15];
/// The SQLSTATEs for an undefined function, table and type.
const NAME_NOT_FOUND: [&str; 3] = ["42883", "42P01", "42704"];
/// The entries that hold data of the source.
const DATA: [&str; 2] = ["STATISTICS DATA", "BLOB METADATA"];

#[derive(Clone, Copy)]
pub(super) enum Section {
    All,
    BeforeRows,
    AfterRows,
}

/// Runs one of PostgreSQL's programs, and returns what it prints.
pub(super) async fn output_of(mut command: Command) -> Result<String> {
    let program = command.as_std().get_program().display().to_string();
    match command.output().await {
        Err(error) => {
            refused(format!("cannot run {program}: {error}. It is part of PostgreSQL's client programs"))
        }
        Ok(output) if !output.status.success() => {
            refused(format!("{program} failed: {}", complaint(&String::from_utf8_lossy(&output.stderr))))
        }
        Ok(output) => String::from_utf8(output.stdout)
            .or_else(|_| refused(format!("the output of {program} is not UTF-8"))),
    }
}

/// Returns the latest version up to `wanted` that the installed `pg_dump` knows. It fails on what that version cannot describe.
pub(super) async fn version_for_dumps(wanted: u32, report: &mut CopyReport) -> Result<u32> {
    let mut command = Command::new("pg_dump");
    command.arg("--version");
    let banner = output_of(command).await?;
    let own =
        banner.split(|c: char| !c.is_ascii_digit()).find_map(|digits| digits.parse().ok()).unwrap_or(wanted);
    let Some(version) = VERSIONS.into_iter().find(|version| *version <= own.min(wanted)) else {
        return refused(format!(
            "pg_dump has version {own}. Install the client programs of version {wanted}, and put them first in PATH"
        ));
    };
    if version < wanted {
        let lost =
            if version < 17 { ", the privilege MAINTAIN and the options of role memberships" } else { "" };
        report.notes.push(format!(
            "pg_dump has version {own}, and leaves out the names of NOT NULL constraints{lost}. Version {wanted} copies them"
        ));
    }
    Ok(version)
}

/// Explains why the target has refused the statements or the rows of `object`.
pub(super) fn not_created(object: &str, error: &MigrateError) -> MigrateError {
    let advice = match error {
        MigrateError::Server { error: ClientError::Server(error), .. } if error.sqlstate.starts_with('2') => {
            ". If a masked value is the cause, change the column's rule"
        }
        _ => "",
    };
    MigrateError::Refused(format!("cannot copy {object}: {error}{advice}"))
}

impl Server {
    /// Lets the bodies of users' functions find what they name without a schema, as in the sessions of the application.
    pub(super) async fn use_search_path_of_database(&mut self) -> Result<()> {
        let sql = "SELECT set_config('search_path', concat_ws(', ', (
            SELECT substr(setting, length('search_path=') + 1) FROM pg_db_role_setting s, pg_database d, unnest(s.setconfig) setting
            WHERE d.oid = s.setdatabase AND d.datname = current_database() AND s.setrole = 0 AND starts_with(setting, 'search_path=')
        ), 'public'), false)";
        self.query(sql).await.map(drop)
    }
}

/// Runs an entry with the empty search path for which it was written. If a name is not found then, a function's body may need the path.
async fn run(target: &mut Server, entry: &Entry) -> Result<()> {
    let mut outcome = target.query(&entry.definition.sql).await;
    if outcome.as_ref().is_err_and(|error| NAME_NOT_FOUND.iter().any(|code| error.has_code(code))) {
        target.use_search_path_of_database().await?;
        outcome = target.query(&entry.definition.sql).await;
        target.query("SET search_path = ''").await?;
    }
    outcome.map(drop).map_err(|error| not_created(&entry.definition.object, &error))
}

impl Job<'_> {
    pub(super) async fn dump(&self, source: &Server, section: Section) -> Result<Vec<Entry>> {
        let mut command = source.dump_command(Path::new("pg_dump"), "sextant branch");
        command.args([
            "--verbose",
            "--no-blobs",
            "--no-subscriptions",
            "--no-tablespaces",
            "--exclude-schema=sextant_migrate",
        ]);
        command.args(match section {
            Section::All => &["--create", "--schema-only"][..],
            Section::BeforeRows => &["--create", "--section=pre-data"],
            Section::AfterRows => &["--section=post-data"],
        });
        let mut entries = split_dump(&output_of(command).await?);
        let is_copied = |kind: &str| {
            !DATA.contains(&kind) && (self.request.keeps_user_mappings || kind != "USER MAPPING")
        };
        entries.retain(|entry| is_copied(&entry.kind));
        Ok(entries)
    }

    pub(super) async fn restore(&self, target: &mut Server, entries: &[Entry]) -> Result<()> {
        for batch in entries.chunks(BATCH_STATEMENTS) {
            self.show(&format!("creating {}", batch[0].definition.object));
            let sql: String = batch.iter().flat_map(|entry| [entry.definition.sql.as_str(), "\n;"]).collect();
            match target.query(&sql).await {
                // The batch was one transaction. Running its entries singly shows which one fails.
                Err(MigrateError::Server { error: ClientError::Server(_), .. }) => {
                    for entry in batch {
                        run(target, entry).await?;
                    }
                }
                outcome => _ = outcome?,
            }
        }
        Ok(())
    }

    /// Creates what follows the rows: indexes, statistics, foreign keys, triggers and the contents of materialized views.
    pub(super) async fn complete_schema(
        &self,
        target: &mut Server,
        entries: Vec<Entry>,
        plan: &Plan,
        jobs: usize,
    ) -> Result<()> {
        let is_index =
            |entry: &Entry| matches!(entry.kind.as_str(), "INDEX" | "CONSTRAINT") && !entry.depends_on_entry;
        let (indexes, rest): (Vec<Entry>, Vec<Entry>) = entries.into_iter().partition(is_index);
        let (views, rest): (Vec<Entry>, Vec<Entry>) =
            rest.into_iter().partition(|entry| entry.kind == "MATERIALIZED VIEW DATA");
        let (open, begun) = (
            async || Ok::<_, MigrateError>([self.connect(target, target.options.database()).await?]),
            Cell::new(0),
        );
        let create = async |[target]: &mut [Server; 1], entry: &Entry| {
            begun.set(begun.get() + 1);
            self.show(&format!("creating index {} of {}", begun.get(), indexes.len()));
            run(target, entry).await
        };
        parallel::for_each(&indexes, jobs, &open, create).await?;
        let open_with_path = async || {
            let [mut target] = open().await?;
            target.use_search_path_of_database().await.map(|()| [target])
        };
        // ANALYZE of a partitioned table includes its partitions.
        let tables: Vec<&str> = plan
            .facts
            .tables
            .values()
            .filter(|table| !table.is_partition)
            .map(|table| &*table.name)
            .collect();
        let analyze = async |[target]: &mut [Server; 1], name: &&str| {
            self.show(&format!("analyzing {name}"));
            target.query(&format!("ANALYZE {name}")).await.map(drop)
        };
        parallel::for_each(&tables, jobs, open_with_path, analyze).await?;
        self.restore(target, &rest).await?;
        self.refresh_views(target, &views).await
    }

    async fn refresh_views(&self, target: &mut Server, views: &[Entry]) -> Result<()> {
        target.use_search_path_of_database().await?;
        for view in views {
            let name = view.definition.object.trim_start_matches(&view.kind).trim_start();
            self.show(&format!("refreshing {name}"));
            // Its query may need a foreign table, or other values than the masked ones.
            target.query("BEGIN").await?;
            if let Some(Err(error)) = target.attempt_each(&[&view.definition.sql], Effects::Kept).await?.pop()
            {
                self.note(format!("The materialized view {name} is not populated: {}", error.message));
            }
            target.query("COMMIT").await?;
        }
        target.query("SET search_path = ''").await?;
        let populated =
            "SELECT format('ANALYZE %I.%I', schemaname, matviewname) FROM pg_matviews WHERE ispopulated";
        for statement in target.column(populated).await? {
            target.query(&statement).await?;
        }
        Ok(())
    }
}
