//! Finds the jobs that will not move, or would run differently.

use sextant_client::quote_literal;

use super::CREATE_EXTENSION;
use super::store::{Job, JobStore};
use crate::check::CheckReport;
use crate::error::Result;
use crate::migration::Migration;
use crate::options::StartOptions;

const KIND: &str = "scheduled_job";

/// Whether a schedule names hours or days.
fn depends_on_time_zone(schedule: &str) -> bool {
    match schedule.split_whitespace().collect::<Vec<_>>()[..] {
        ["@reboot" | "@restart" | "@hourly", ..] | [_, "*", "*", "*", "*", ..] => false,
        [first, _] => first.starts_with('@'),
        _ => true,
    }
}

impl JobStore {
    /// Returns the scheduler's time zone unless it agrees with the zone `target` all year, or the error with which the server hides it.
    async fn other_time_zone(&mut self, target: &str) -> Result<std::result::Result<Option<String>, String>> {
        let sql = &format!(
            "SELECT zone FROM current_setting('cron.timezone', true) zone WHERE EXISTS (
             SELECT FROM generate_series(now(), now() + interval '1 year', interval '1 day') at
             WHERE at AT TIME ZONE zone <> at AT TIME ZONE {})",
            quote_literal(target)
        );
        self.server.query("BEGIN").await?;
        let zone = self.server.attempt(sql).await?.map(|rows| rows.first().map(|row| row.text(0).to_owned()));
        self.server.query("ROLLBACK").await.map(|_| zone)
    }
}

impl Migration<'_> {
    pub(crate) async fn check_jobs(&mut self, start: &StartOptions, report: &mut CheckReport) -> Result<()> {
        if self.source.is_sextant().await? {
            self.check_other_schedulers(report).await?;
        }
        let Some((home, may_connect)) = self.source.scheduler_database().await? else { return Ok(()) };
        if !may_connect {
            let problem =
                format!("this user cannot connect to {home}, so the jobs that are kept there do not move");
            report.add(false, KIND, "pg_cron", problem);
        }
        let Some(mut store) = JobStore::open(&mut self.source).await? else { return Ok(()) };
        let hidden = store.hidden_roles().await?.join(", ");
        if !hidden.is_empty() {
            let problem = format!(
                "row security hides any jobs of {hidden}. Such jobs and the history of runs do not move. Grant those roles to the user in --from, or move their jobs yourself"
            );
            report.add(false, KIND, "pg_cron", problem);
        }
        let rows =
            self.target.query("SELECT coalesce(current_setting('cron.timezone', true), 'GMT')").await?;
        let target_zone = rows.first().map_or("GMT", |row| row.text(0));
        let (zone, is_kept_here) =
            (store.other_time_zone(target_zone).await?, quote_literal(&home) == store.database);
        for job in store.jobs().await?.iter().filter(|job| job.is_active) {
            if job.moves {
                self.check_job(job, &mut store, report).await?;
            } else if is_kept_here {
                let problem = "it runs in another database, and stays in the source. After the cutover, PostgreSQL cannot restart its scheduler until `sextant migrate detach`";
                report.add(false, KIND, job.to_string(), problem);
            }
            let (is_obstacle, problem) = match &zone {
                _ if !job.moves || !depends_on_time_zone(&job.task.schedule) => continue,
                Ok(None) => continue,
                Ok(Some(zone)) => (
                    !start.skip_unsupported,
                    format!(
                        "cron.timezone is {zone}, but the target reads its schedule in {target_zone}. Set cron.timezone there with ALTER SYSTEM and run pg_reload_conf(), or pass --skip-unsupported and change the schedule after the cutover"
                    ),
                ),
                Err(problem) => (
                    false,
                    format!(
                        "the target reads its schedule in {target_zone}, and the source's cron.timezone is unknown: {problem}"
                    ),
                ),
            };
            report.add(is_obstacle, KIND, job.to_string(), problem);
        }
        store.server.close().await;
        Ok(())
    }

    async fn check_job(&mut self, job: &Job, store: &mut JobStore, report: &mut CheckReport) -> Result<()> {
        let (stop, role, schedule) = (store.set_active_sql(job, false), &job.task.role, &job.task.schedule);
        if let Some(problem) = store.server.try_rolled_back(&stop).await? {
            let problem = format!(
                "the cutover could not stop it: {problem}. The user in --from must be a member of {role}, which needs EXECUTE on cron.alter_job"
            );
            report.add(true, KIND, job.to_string(), problem);
        }
        if !self.target.accepts_schedule(CREATE_EXTENSION, schedule).await? {
            report.add(
                true,
                KIND,
                job.to_string(),
                format!("Sextant does not accept its schedule \"{schedule}\". Change it"),
            );
        }
        if !job.may_run {
            report.add(
                false,
                KIND,
                job.to_string(),
                "the source's scheduler does not run it, so it stays inactive in the target",
            );
        }
        Ok(())
    }

    /// In Sextant, every database can keep jobs for the migrated one.
    async fn check_other_schedulers(&mut self, report: &mut CheckReport) -> Result<()> {
        let others = "SELECT datname FROM pg_database
            WHERE datname <> current_database() AND datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT')";
        for home in self.source.column(others).await? {
            let Some(mut store) = JobStore::open_in(&mut self.source, &home).await? else { continue };
            for job in store.jobs().await?.iter().filter(|job| job.moves && job.is_active) {
                let problem = format!(
                    "it is kept in the database {home}, and would not move. Schedule it in the migrated database instead"
                );
                report.add(true, KIND, job.to_string(), problem);
            }
            store.server.close().await;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_hours_and_days_depend_on_the_time_zone() {
        assert_eq!(["0 3 * * *", "* * * * 1", "@daily"].map(depends_on_time_zone), [true; 3]);
        assert_eq!(["*/5 * * * *", "5 seconds", "@reboot"].map(depends_on_time_zone), [false; 3]);
    }
}
