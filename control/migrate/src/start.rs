//! Creates the schema and the subscription in the target, and follows its copy.

use serde::Serialize;
use sextant_client::quote_literal;

use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::server;

/// The note with a random value that the two databases of one migration share.
const MIGRATION_ID: &str = "start.id";

#[derive(Debug, Serialize)]
pub struct StartReport {
    #[serde(flatten)]
    pub check: CheckReport,
    /// The number of copied tables, once the target follows the source.
    pub tables: Option<usize>,
}

impl Migration<'_> {
    pub(super) async fn start(&mut self, start: &StartOptions) -> Result<StartReport> {
        self.require_no_cutover().await?;
        let is_repeated = self.target.subscription(&self.name()).await?.is_some();
        let mut report = match is_repeated {
            true => CheckReport { is_ready: true, findings: Vec::new() },
            false => self.create_schema(start).await?,
        };
        if report.is_ready {
            // A generated column may need them for the copied rows.
            self.carry_reference_systems().await?;
            self.start_copy(start, &mut report).await?;
        }
        if !report.is_ready {
            return Ok(StartReport { check: report, tables: None });
        }
        self.wait_for_copy().await?;
        self.catch_up(None).await?;
        self.target.drop_stand_ins().await?;
        self.target.fence_new_tables().await?;
        self.carry_at_start(&mut report).await?;
        if is_repeated {
            for difference in self.compare_schemas().await?.blocking {
                let problem = format!("{}. Correct this before the cutover", difference.problem);
                report.add(false, "difference", difference.object, problem);
            }
        }
        let mut last_round = None;
        while !self.comes_close(&mut last_round, None).await? {}
        Ok(StartReport { check: report, tables: Some(self.subscribed_tables().await?.len()) })
    }

    /// Creates the roles, the schema and the disabled subscription in one transaction, unless the check finds an obstacle.
    async fn create_schema(&mut self, start: &StartOptions) -> Result<CheckReport> {
        let reached = start
            .source_url
            .as_deref()
            .map_or_else(|| Ok(self.source.options.clone()), |url| server::parse("--source-url", url))?;
        let (report, definitions) = self.check(start).await?;
        if !report.is_ready {
            return Ok(report);
        }
        let id = self.target.column("SELECT gen_random_uuid()").await?.concat();
        let slot = self.source.new_slot_name().await?;
        self.begin_schema().await?;
        self.target.journal_set(MIGRATION_ID, &id).await?;
        self.restore(&definitions).await?;
        let (name, connection) = (self.name(), quote_literal(&reached.to_connection_string()));
        self.target
            .query(&format!(
                "CREATE SUBSCRIPTION {name} CONNECTION {connection} PUBLICATION {} WITH (connect = false, slot_name = '{slot}')",
                self.source.publications()
            ))
            .await?;
        self.target.set_read_only(true).await?;
        self.target.query("COMMIT").await.map(|_| report)
    }

    /// Makes the subscription copy the tables that it does not follow yet, unless there is an obstacle to report.
    async fn start_copy(&mut self, start: &StartOptions, report: &mut CheckReport) -> Result<()> {
        let name = self.name();
        // Such a subscription has copied nothing that a new slot would be too late for.
        let is_unused = format!(
            "EXISTS (SELECT FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid WHERE d.datname = current_database()
             AND subname = '{name}' AND NOT subenabled AND subslotname IS NOT NULL AND s.oid NOT IN (SELECT srsubid FROM pg_subscription_rel))"
        );
        let is_unused = self.target.is_true(&is_unused).await?;
        if !is_unused {
            self.require_enabled_subscription().await?;
            self.source.require_slot().await?;
            self.source.require_publication().await?;
        } else if !self.source.has_slot().await?
            && let Some(id) = self.target.journal_get(MIGRATION_ID).await?
        {
            self.source.journal_set(MIGRATION_ID, &id).await?;
        }
        self.require_same_migration().await?;
        self.source.create_publications(true).await?;
        let has_new_tables = self.publish_untrusted_tables(start, report).await?;
        if is_unused && report.is_ready {
            self.source.publish_changes(true).await?;
            let slot = self.target.subscribed_slot(&name).await?;
            self.source.ensure_slot(&slot, self.progress).await?;
            self.target.query(&format!("ALTER SUBSCRIPTION {name} ENABLE")).await?;
        }
        if has_new_tables { self.refresh_subscription().await } else { Ok(()) }
    }

    /// Fails if the two databases take part in different migrations.
    pub(crate) async fn require_same_migration(&mut self) -> Result<()> {
        match (self.source.journal_get(MIGRATION_ID).await?, self.target.journal_get(MIGRATION_ID).await?) {
            (Some(there), Some(here)) if there != here => refused(
                "the source takes part in a migration to another target. Correct --from or --to, or finish or cancel that migration",
            ),
            _ => Ok(()),
        }
    }
}
