//! Checks that the source could follow the target after the cutover. The probe of the cutover proves the connection, but
//! not that the application's tables accept every change.

use super::CheckReport;
use super::privileges::NOT_OF_CRON;
use crate::error::Result;
use crate::server::{OF_USER, RELATIONS, Server};

fn add(report: &mut CheckReport, problem: impl Into<String>) {
    report.add(true, "way_back", "--way-back", problem);
}

impl Server {
    pub(super) async fn check_way_back(&mut self, report: &mut CheckReport) -> Result<()> {
        let sql = "SELECT quote_ident(current_user), current_setting('server_encoding'), current_setting('is_superuser') = 'on',
                          current_setting('max_logical_replication_workers') = '0'";
        let row = self.row(sql).await?;
        let (user, encoding) = (row.text(0), row.text(1));
        if !matches!(encoding, "UTF8" | "SQL_ASCII") {
            add(
                report,
                format!(
                    "it is not available, because the source's encoding {encoding} lacks characters that the target accepts"
                ),
            );
        }
        if row.flag(3) {
            add(report, "it needs a worker in the source. Raise max_logical_replication_workers");
        }
        let is_16_or_later = self.major_version() >= 16 && !self.is_sextant().await?;
        let subscribe =
            "CREATE SUBSCRIPTION sextant_migrate CONNECTION 'password=unused' PUBLICATION sextant_migrate
                         WITH (connect = false, slot_name = NONE)";
        if let Some(refusal) = self.try_rolled_back(subscribe).await? {
            let cure = match is_16_or_later {
                true => format!("Run: GRANT pg_create_subscription TO {user}"),
                false => {
                    "Before PostgreSQL 16, that takes a superuser or the provider's administrator".to_owned()
                }
            };
            add(report, format!("it needs a subscription in the source: {refusal}. {cure}"));
        }
        if is_16_or_later {
            self.check_applying_as_owners(report).await?;
            if !row.flag(2) {
                let problem = "the source subscribes without a superuser only if the target asks for a password, and its URL has one";
                report.add(false, "way_back", "--way-back", problem);
            }
        }
        self.check_setting_sequences(report).await
    }

    /// PostgreSQL 16 applies a change as the table's owner, and stops if row-level security applies to that role.
    async fn check_applying_as_owners(&mut self, report: &mut CheckReport) -> Result<()> {
        let tables = format!(
            "{RELATIONS} JOIN pg_roles r ON r.oid = c.relowner WHERE {OF_USER} AND {NOT_OF_CRON} AND c.relkind IN ('r', 'p') AND NOT r.rolsuper"
        );
        let sql = format!(
            "SELECT DISTINCT format('it applies changes as the owners of the tables. Run: GRANT %I TO %I WITH SET TRUE', r.rolname, current_user)
             FROM {tables} AND NOT pg_has_role(r.oid, 'SET');
             SELECT format('it cannot apply changes under row-level security. Run on both sides: ALTER TABLE %s NO FORCE ROW LEVEL SECURITY', c.oid::regclass)
             FROM {tables} AND c.relrowsecurity AND c.relforcerowsecurity AND NOT r.rolbypassrls"
        );
        self.column(&sql).await?.into_iter().for_each(|problem| add(report, problem));
        Ok(())
    }

    /// Finds the event triggers that this session cannot keep from writing rows.
    pub(super) async fn check_event_triggers(&mut self, report: &mut CheckReport) -> Result<()> {
        for trigger in self.writing_event_triggers().await? {
            let problem = "it writes rows for the migration's own statements, which rules out --way-back. Disable it, or enable it \
                           without ALWAYS or REPLICA and GRANT SET ON PARAMETER session_replication_role to this user";
            report.add(false, "event_trigger", format!("EVENT TRIGGER {trigger}"), problem);
        }
        Ok(())
    }
}
