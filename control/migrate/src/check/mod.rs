//! Finds what would stop a migration, and what it would leave behind.
//!
//! | module | purpose |
//! | --- | --- |
//! | `report` | the findings |
//! | `source` | the source's configuration, and what would stall its slot |
//! | `privileges` | tries what the later steps do on a server |
//! | `way_back` | what the source needs to follow the target |
//! | `rows` | the rows that the target would refuse or change |
//! | `left_behind` | other replication, tablespaces and the server's settings |

mod left_behind;
mod privileges;
mod report;
mod rows;
mod source;
mod way_back;

pub use report::{CheckReport, Finding};

use crate::error::{Result, refused};
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::schema::Definition;

/// The oldest version of PostgreSQL that can be the source.
const VERSION_MIN: u32 = 13;

impl Migration<'_> {
    /// Returns the findings, and the definitions that the target accepts.
    pub(crate) async fn check(&mut self, start: &StartOptions) -> Result<(CheckReport, Vec<Definition>)> {
        self.require_usable_target().await?;
        let mut report = CheckReport::ready();
        let version = self.source.major_version();
        if version < VERSION_MIN {
            let problem = format!("its version is {version}, and the oldest supported one is {VERSION_MIN}");
            report.add(true, "version", "source", problem);
        }
        if self.source.is_true("pg_is_in_recovery()").await? {
            report.add(true, "setting", "source", "it is a standby; name the primary");
        }
        if !report.is_ready {
            return Ok((report, Vec::new()));
        }
        self.progress.report("checking the source's settings and privileges");
        self.check_source(start, &mut report).await?;
        self.source.check_privileges(&mut report).await?;
        self.source.check_reading(&mut report).await?;
        self.source.check_owners(&mut report).await?;
        let lacks_privileges = report.findings.iter().any(|one| one.is_obstacle && one.kind == "privileges");
        self.check_left_behind(&mut report).await?;
        let mut way_back = CheckReport::ready();
        self.source.check_way_back(&mut way_back).await?;
        report.add_as_notes(way_back);
        let roles = self.roles(start, &mut report).await?;
        if lacks_privileges {
            report.add(
                false,
                "incomplete",
                "source",
                "its rows and schema are checked once this user has the privileges",
            );
            return Ok((report, Vec::new()));
        }
        self.source.check_event_triggers(&mut report).await?;
        self.check_identities(start, &mut report).await?;
        self.check_rows(&mut report).await?;
        self.check_carried(&mut report).await?;
        self.check_jobs(start, &mut report).await?;
        let mut accepted = self.rehearse(start, roles.definitions(), &mut report).await?;
        accepted.push(roles.journal_entry(&accepted)?);
        Ok((report, accepted))
    }

    async fn require_usable_target(&mut self) -> Result<()> {
        if !self.target.is_sextant().await? {
            return refused(
                "--to is not Sextant, or is older than this command. To move back to PostgreSQL, see `cutover --way-back`",
            );
        }
        if self.target.subscription(&self.name()).await?.is_some() {
            return refused("the migration has started already. `sextant migrate start` shows its progress");
        }
        if !self.target.is_true("current_setting('is_superuser') = 'on'").await? {
            return refused(
                "the user in --to is not a superuser, and so cannot create roles and subscriptions",
            );
        }
        Ok(())
    }

    /// Repeats the checks whose results can have changed since `start`, above all those of privileges.
    pub(crate) async fn require_cutover_privileges(&mut self, way_back: bool) -> Result<()> {
        let mut report = CheckReport::ready();
        for server in [&mut self.source, &mut self.target] {
            server.check_privileges(&mut report).await?;
            server.check_reading(&mut report).await?;
        }
        self.source.check_replication(&mut report).await?;
        self.target.check_setting_sequences(&mut report).await?;
        self.target.check_later_triggers(&mut report).await?;
        if way_back {
            self.target.check_replication(&mut report).await?;
            self.source.check_way_back(&mut report).await?;
        }
        report.require_ready()
    }
}
