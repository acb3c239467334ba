//! Moves and compares what a dump of one database lacks: the roles, and the database's own privileges and settings.
//!
//! | module | purpose |
//! | --- | --- |
//! | `globals` | these properties of one server, and the statements that change them |
//! | `read` | reads them from the catalogs |
//! | `providers` | the roles that belong to a managed service |
//! | `plan` | decides what `start` creates, and reports the rest |
//! | `drift` | finds what has changed on one side since `start` |

mod drift;
mod globals;
mod plan;
mod providers;
mod read;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use drift::Baseline;
use plan::Plan;
pub(crate) use read::setting_in_sql;

use crate::catalog::Difference;
use crate::check::CheckReport;
use crate::error::{Result, refused};
use crate::journal;
use crate::migration::Migration;
use crate::options::StartOptions;
use crate::schema::Definition;

/// The journal's key for the [`Baseline`], which stays in the first target.
const BASELINE: &str = "roles.baseline";

impl Migration<'_> {
    /// Decides which roles, memberships, privileges and settings the target gets, and reports the others.
    pub(crate) async fn roles(&mut self, start: &StartOptions, report: &mut CheckReport) -> Result<Plan> {
        let (source, target) = self.globals().await?;
        Ok(Plan::new(source, target, start.skip_unsupported, report))
    }

    /// Returns a warning if the target asks for passwords, and some of the source's login roles have none there. They may
    /// be unused, so this fails only if one of them is connected to the source.
    pub(crate) async fn missing_passwords(&mut self) -> Result<Option<String>> {
        if !self.target.is_sextant().await? {
            return Ok(None);
        }
        let logins = self.source.column("SELECT rolname FROM pg_roles WHERE rolcanlogin").await?;
        let logins: BTreeSet<String> = logins.into_iter().collect();
        let sql = "SELECT rolname FROM pg_authid WHERE rolcanlogin AND rolpassword IS NULL
                   AND EXISTS (SELECT FROM pg_authid WHERE rolsuper AND rolpassword IS NOT NULL) ORDER BY 1";
        let mut roles = self.target.column(sql).await?;
        roles.retain(|role| logins.contains(role));
        let sql = "SELECT usename FROM pg_stat_activity a WHERE datname = current_database() AND usename IS NOT NULL
                   AND coalesce(backend_type, 'client backend') = 'client backend' AND application_name <> 'sextant migrate'
                   AND NOT EXISTS (SELECT FROM pg_replication_slots s WHERE s.active_pid = a.pid)";
        let connected = self.source.column(sql).await?;
        if let Some(role) = roles.iter().find(|role| connected.contains(role)) {
            return refused(format!(
                "the role {role} is connected to the source, but has no password in the target and could not log in there. Nothing \
                 was changed. Run ALTER ROLE ... PASSWORD in the target (in BEGIN READ WRITE); any password will do for a role that \
                 authenticates in another way"
            ));
        }
        Ok((!roles.is_empty()).then(|| {
            format!("These roles have no password in the target: {}. To let them log in, run ALTER ROLE ... PASSWORD there.", roles.join(", "))
        }))
    }

    /// Returns the differences that have arisen since `start`, each with the statement that removes it.
    pub(crate) async fn compare_roles(&mut self) -> Result<Vec<Difference>> {
        let note = match self.target.journal_get(BASELINE).await? {
            None => self.source.journal_get(BASELINE).await?,
            found => found,
        };
        let (mut source, target) = self.globals().await?;
        if !self.target.is_sextant().await? {
            drift::forget_unrelated_roles(&mut source, &target);
        }
        Ok(drift::find(&source, &target, note.as_deref().map(Baseline::parse).as_ref()))
    }
}

impl Plan {
    /// Returns the statement that journals how the two sides compare once the target has run `accepted`.
    pub(crate) fn journal_entry(&self, accepted: &[Definition]) -> Result<Definition> {
        let sql = journal::note_sql(BASELINE, &self.baseline(accepted).to_note())?;
        Ok(Definition { object: "the journal".to_owned(), sql })
    }
}
