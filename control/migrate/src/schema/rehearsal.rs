//! Tries the restore in a scratch database of the target, and reports what does not come out equal.
//!
//! The transaction is rolled back, because all databases share the roles. A target that is not empty gets the same trial,
//! since its objects can conflict with the source's, or stand in for unsupported ones.

use std::collections::BTreeSet;

use sextant_client::ServerError;

use super::Definition;
use super::restore::{BATCH_STATEMENTS, Effects};
use super::split::Entry;
use crate::catalog::{Baseline, Catalog, Mismatch, Pair, Way};
use crate::check::CheckReport;
use crate::error::Result;
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::server::Server;

/// The SQLSTATEs for a function, type or relation that does not exist.
const UNDEFINED: [&str; 3] = ["42883", "42704", "42P01"];
const CONFLICT_REMEDY: &str = "The target is not empty. Drop its conflicting objects, or use a new database";

/// Selects the event triggers whose function a role other than a superuser can replace, with that role.
const UNPRIVILEGED_EVENT_TRIGGERS: &str = "SELECT format('EVENT TRIGGER %I', evtname), rolname
    FROM pg_event_trigger JOIN pg_proc p ON p.oid = evtfoid JOIN pg_roles r ON r.oid = p.proowner
    WHERE NOT rolsuper AND NOT starts_with(evtname, 'sextant_migrate') ORDER BY 1";

/// The result of one restore.
struct Trial {
    /// The refusal of each entry, if any.
    refusals: Vec<Option<ServerError>>,
    catalog: Catalog,
    mismatches: Vec<Mismatch>,
}

impl Trial {
    /// Reports the refused entries. Those that the scratch database has accepted are conflicts.
    fn report_refusals(&self, scratch: &Trial, entries: &[Entry], may_skip: bool, report: &mut CheckReport) {
        let mut moot = Vec::new();
        for ((entry, refusal), in_scratch) in entries.iter().zip(&self.refusals).zip(&scratch.refusals) {
            let (Some(refusal), Definition { object, sql }) = (refusal, &entry.definition) else { continue };
            let is_obstacle = !may_skip || entry.definition.is_table();
            if in_scratch.is_none() {
                report.add(is_obstacle, "conflict", object, format!("{refusal}. {CONFLICT_REMEDY}"));
            } else if !entry.is_acl_of_provided {
                report.add(is_obstacle, "unsupported", object, refusal.to_string());
            } else if UNDEFINED.contains(&refusal.sqlstate.as_str()) {
                moot.push(object);
            } else {
                // Providers grant built-in functions to their own roles. Only a lost revocation would widen access.
                let revokes =
                    sql.lines().any(|line| line.starts_with("REVOKE ") && line.ends_with(" FROM PUBLIC;"));
                report.add(is_obstacle && revokes, "unsupported", object, refusal.to_string());
            }
        }
        if let Some(&first) = moot.first() {
            let problem = format!(
                "the privileges of built-in objects that Sextant lacks are left out, {} in all",
                moot.len()
            );
            report.add(false, "unsupported", first, problem);
        }
    }

    /// Reports the mismatches, except those of objects whose refusal was reported.
    fn report_mismatches(
        &self,
        source: &Catalog,
        entries: &[Entry],
        may_skip: bool,
        report: &mut CheckReport,
    ) {
        let refused = entries.iter().zip(&self.refusals).filter(|(_, refusal)| refusal.is_some());
        let refused: BTreeSet<_> = refused.filter_map(|(entry, _)| entry.address).collect();
        let pair = Pair { source, target: &self.catalog };
        for mismatch in &self.mismatches {
            let (object, problem) = (&mismatch.object, pair.describe(mismatch));
            match mismatch.way {
                _ if source.get(object).is_some_and(|object| refused.contains(&object.address)) => {}
                Way::OnlyInTarget { can_change_results: false } => report.add(false, "extra", object, problem),
                Way::OnlyInTarget { .. } => report.add(!may_skip, "conflict", object, format!("{problem}. {CONFLICT_REMEDY}")),
                _ if pair.is_order_of_child(mismatch) => {
                    report.add(false, "difference", object, format!("after a restore, {problem}. Statements on it should name their columns"));
                }
                _ if mismatch.endangers_rows() => {
                    report.add(true, "difference", object, format!("after a restore, {problem}. Change it in the source"));
                }
                _ => report.add(
                    !may_skip,
                    "difference",
                    object,
                    format!("after a restore, {problem}. Change it in the source, or accept that with --skip-unsupported"),
                ),
            }
        }
    }
}

impl Server {
    /// Returns the name of this database's scratch database. The command lock keeps two commands from sharing it.
    async fn rehearsal_name(&mut self) -> Result<String> {
        let oid = self.row("SELECT oid FROM pg_database WHERE datname = current_database()").await?;
        Ok(format!("sextant_migrate_rehearsal_{}", oid.text(0)))
    }

    /// Drops the scratch database, which a killed command leaves behind.
    pub(crate) async fn drop_rehearsal(&mut self) -> Result<()> {
        let name = self.rehearsal_name().await?;
        self.query(&format!("DROP DATABASE IF EXISTS {name} WITH (FORCE)")).await.map(drop)
    }

    /// Creates the scratch database with this database's locale, and returns its name.
    async fn create_rehearsal(&mut self) -> Result<String> {
        self.drop_rehearsal().await?;
        let locale = "SELECT format('LC_COLLATE %L LC_CTYPE %L LOCALE_PROVIDER %s', datcollate, datctype,
                          CASE datlocprovider WHEN 'i' THEN format('icu ICU_LOCALE %L', locale)
                          WHEN 'b' THEN format('builtin BUILTIN_LOCALE %L', locale) ELSE 'libc' END)
                      FROM pg_database d, coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale') AS locale
                      WHERE datname = current_database()";
        let (name, locale) = (self.rehearsal_name().await?, self.row(locale).await?);
        self.query(&format!("CREATE DATABASE {name} TEMPLATE template0 {}", locale.text(0)))
            .await
            .map(|_| name)
    }
}

impl Migration<'_> {
    /// Tries `roles` and the source's schema. Returns the definitions that the target accepts, and one that notes the rest.
    pub(crate) async fn rehearse(
        &mut self,
        start: &StartOptions,
        roles: Vec<Definition>,
        report: &mut CheckReport,
    ) -> Result<Vec<Definition>> {
        self.progress.report("reading the schema");
        let (dumped, source) = self.source.dump(&start.pg_dump).await?;
        let entries: Vec<Entry> = roles.into_iter().map(Entry::from).chain(dumped).collect();
        for row in self.source.query(UNPRIVILEGED_EVENT_TRIGGERS).await? {
            let problem = format!(
                "its function belongs to {}, who can thereby run code as any superuser of the target. After the move, give it to a superuser",
                row.text(1)
            );
            report.add(false, "event_trigger", row.text(0), problem);
        }
        let name = self.target.create_rehearsal().await?;
        let trials = self.trials(&name, &entries, &source).await;
        let dropped = self.target.drop_rehearsal().await;
        let (in_scratch, in_target) = trials?;
        dropped?;
        let trial = in_target.as_ref().unwrap_or(&in_scratch);
        trial.report_refusals(&in_scratch, &entries, start.skip_unsupported, report);
        trial.report_mismatches(&source, &entries, start.skip_unsupported, report);
        let baseline =
            Baseline::accepting(Pair { source: &source, target: &trial.catalog }, &trial.mismatches);
        let note = Definition { object: "the list of copied objects".to_owned(), sql: baseline.to_sql()? };
        let accepted = entries.into_iter().zip(&trial.refusals).filter(|(_, refusal)| refusal.is_none());
        Ok(accepted.map(|(entry, _)| entry.definition).chain([note]).collect())
    }

    /// Restores into the scratch database and, if the target differs from a new database, into the target.
    async fn trials(
        &mut self,
        scratch: &str,
        entries: &[Entry],
        source: &Catalog,
    ) -> Result<(Trial, Option<Trial>)> {
        let mut scratch = self.target.other_database(scratch).await?;
        let (new, target) = (scratch.catalog().await?, self.target.catalog().await?);
        let in_scratch = self.trial(scratch, entries, source).await?;
        if new == target {
            return Ok((in_scratch, None));
        }
        let target = self.target.other_database(self.target.options.database()).await?;
        Ok((in_scratch, Some(self.trial(target, entries, source).await?)))
    }

    async fn trial(&mut self, mut server: Server, entries: &[Entry], source: &Catalog) -> Result<Trial> {
        server.begin_restore(self.source.major_version()).await?;
        let mut refusals = Vec::new();
        for batch in entries.chunks(BATCH_STATEMENTS) {
            self.progress.report(&format!("trying {}", batch[0].definition.object));
            let statements: Vec<&str> = batch.iter().map(|entry| entry.definition.sql.as_str()).collect();
            refusals.extend(
                server
                    .attempt_each(&statements, Effects::Kept)
                    .await?
                    .into_iter()
                    .map(|outcome| outcome.err()),
            );
        }
        self.progress.report("comparing the schemas");
        let catalog = server.catalog().await?;
        let pair = Pair { source, target: &catalog };
        let mut mismatches = pair.mismatches();
        server.remove_respellings(pair, &mut mismatches).await?;
        server.query("ROLLBACK").await?;
        server.close().await;
        Ok(Trial { refusals, catalog, mismatches })
    }
}
