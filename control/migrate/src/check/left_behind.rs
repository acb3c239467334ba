//! Lists what belongs to the source's server or to its other replication, and so does not move.

use std::collections::BTreeMap;

use sextant_client::quote_identifier;

use super::CheckReport;
use crate::error::Result;
use crate::migration::Migration;
use crate::roles::setting_in_sql;
use crate::server::Server;

/// Selects the settings that change what statements do, with the values that this session started with.
const DEFAULTS: &str = "SELECT name, reset_val FROM pg_settings WHERE name IN (
    'DateStyle', 'IntervalStyle', 'TimeZone', 'array_nulls', 'backslash_quote', 'bytea_output', 'default_text_search_config',
    'default_transaction_deferrable', 'default_transaction_isolation', 'extra_float_digits', 'idle_in_transaction_session_timeout',
    'idle_session_timeout', 'lc_monetary', 'lc_numeric', 'lc_time', 'lo_compat_privileges', 'lock_timeout', 'quote_all_identifiers',
    'row_security', 'search_path', 'standard_conforming_strings', 'statement_timeout', 'timezone_abbreviations',
    'transaction_timeout', 'transform_null_equals', 'xmlbinary', 'xmloption')";
/// Selects the settings that this session has from its role or database, which move or are reported with the roles.
const STORED: &str = "SELECT split_part(unnest(setconfig), '=', 1) FROM pg_db_role_setting
    WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
    AND setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = current_user))";

impl Migration<'_> {
    pub(super) async fn check_left_behind(&mut self, report: &mut CheckReport) -> Result<()> {
        self.check_foreign_replication(report).await?;
        let tablespaces = "SELECT format('TABLESPACE %I', spcname) FROM pg_tablespace WHERE spcname NOT IN ('pg_default', 'pg_global')
            AND oid IN (SELECT reltablespace FROM pg_class UNION SELECT dattablespace FROM pg_database WHERE datname = current_database()) ORDER BY 1";
        let problem =
            "its tables and indexes move to the target's volume, but it and the settings that name it do not";
        self.source.note_each(report, "tablespace", tablespaces, problem).await?;
        if self.source.major_version() >= 15 {
            let parameters = "SELECT format('ACL PARAMETER %s', parname) FROM pg_parameter_acl ORDER BY 1";
            let problem = "it does not move. Grant the privileges on the setting again in the target";
            self.source.note_each(report, "unsupported", parameters, problem).await?;
        }
        self.check_server_defaults(report).await?;
        self.check_collation(report).await
    }

    /// Lists the source's own publications, slots and subscriptions.
    async fn check_foreign_replication(&mut self, report: &mut CheckReport) -> Result<()> {
        let publications = "SELECT format('PUBLICATION %I', pubname) FROM pg_publication WHERE NOT starts_with(pubname, 'sextant_migrate') ORDER BY 1";
        let problem = "it does not move. Its consumers need one in the target";
        self.source.note_each(report, "publication", publications, problem).await?;
        let slots = "SELECT format('slot %s', slot_name) FROM pg_replication_slots
                     WHERE database = current_database() AND NOT temporary AND NOT starts_with(slot_name, 'sextant_migrate') ORDER BY 1";
        let problem = "it does not move. To miss no change, its consumer needs a slot in the target from before the cutover";
        self.source.note_each(report, "foreign_slot", slots, problem).await?;
        let subscriptions = "SELECT quote_ident(subname), subenabled FROM pg_subscription s JOIN pg_database d ON d.oid = s.subdbid
                             WHERE d.datname = current_database() AND NOT starts_with(subname, 'sextant_migrate') ORDER BY 1";
        for row in self.source.query(subscriptions).await? {
            let (name, is_enabled) = (row.text(0), row.flag(1));
            let first = match is_enabled {
                true => format!(
                    ", and would go on writing to the source. Before the cutover, run ALTER SUBSCRIPTION {name} DISABLE"
                ),
                false => String::new(),
            };
            let problem = format!(
                "it does not move{first}. After the cutover, create it in the target with create_slot = false and copy_data = false"
            );
            report.add(false, "subscription", format!("SUBSCRIPTION {name}"), problem);
        }
        Ok(())
    }

    async fn check_server_defaults(&mut self, report: &mut CheckReport) -> Result<()> {
        let (stored, rows) = (self.source.column(STORED).await?, self.target.query(DEFAULTS).await?);
        let in_target: BTreeMap<&str, &str> = rows.iter().map(|row| (row.text(0), row.text(1))).collect();
        let database = quote_identifier(self.target.options.database());
        for row in self.source.query(DEFAULTS).await? {
            let (name, there) = (row.text(0), row.text(1));
            let Some(here) = in_target.get(name).copied() else { continue };
            if meaning(name, there) != meaning(name, here)
                && !stored.iter().any(|known| known.eq_ignore_ascii_case(name))
            {
                let problem = format!(
                    "it is {there} on the source's server, but {here} in the target. To keep it, run there: ALTER DATABASE {database} SET {name} TO {}",
                    setting_in_sql(name, there)
                );
                report.add(false, "server_setting", format!("SETTING {name}"), problem);
            }
        }
        // Only the configuration files tell the names of an application's own settings.
        let custom = "SELECT DISTINCT format('SETTING %s', name) FROM pg_file_settings
                      WHERE name LIKE '%.%' AND lower(name) NOT IN (SELECT lower(name) FROM pg_settings) ORDER BY 1";
        if self.source.try_rolled_back(custom).await?.is_none() {
            let problem = "it is in the source's configuration file, which does not move. Set it in the target with ALTER DATABASE";
            self.source.note_each(report, "server_setting", custom, problem).await?;
        }
        Ok(())
    }

    async fn check_collation(&mut self, report: &mut CheckReport) -> Result<()> {
        let locale = "SELECT replace(coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate), '-', '_')
                      FROM pg_database d WHERE datname = current_database()";
        let (there, here) =
            (self.source.column(locale).await?.concat(), self.target.column(locale).await?.concat());
        if language(&there) != language(&here) {
            let problem = format!(
                "text sorts by {there} in the source, but by {here} in the target. To keep the order, create the target with that LOCALE"
            );
            report.add(false, "collation", "database", problem);
        }
        let folds_only_ascii =
            "datctype IN ('C', 'POSIX') FROM pg_database WHERE datname = current_database()";
        if language(&there) == "C"
            && self.source.is_true(folds_only_ascii).await?
            && !self.source.is_sextant().await?
        {
            let problem = "lower, upper and ILIKE know only ASCII letters in the source, but all letters in the target. \
                           That can change generated columns, which `sextant migrate verify` shows";
            report.add(false, "collation", "database", problem);
        }
        Ok(())
    }
}

impl Server {
    /// Adds the same note for each object that `sql` selects.
    async fn note_each(
        &mut self,
        report: &mut CheckReport,
        kind: &'static str,
        sql: &str,
        problem: &str,
    ) -> Result<()> {
        self.column(sql).await?.into_iter().for_each(|object| report.add(false, kind, object, problem));
        Ok(())
    }
}

/// Returns the name of a locale without its encoding.
fn language(locale: &str) -> &str {
    match locale.split_once('.').map_or(locale, |(language, _)| language) {
        "POSIX" => "C",
        language => language,
    }
}

/// Maps the usual spellings of a setting's value to one.
fn meaning<'a>(name: &str, value: &'a str) -> &'a str {
    match (name, value) {
        ("TimeZone", "Etc/UTC" | "GMT") => "UTC",
        ("lc_monetary" | "lc_numeric" | "lc_time", _) => language(value),
        _ => value,
    }
}
