//! `sextant audit`: shows the audit records stored by the metadata group.

use std::fmt::{self, Display, Formatter};

use clap::{Args, ValueEnum};
use serde::Serialize;
use sextant_control::moment::{time, truncate_to_seconds};
use sextant_meta::{AuditClass, AuditRecord, MetaClient};

use crate::status::StatusError;
use crate::table::{Table, or_dash};
use crate::target::Ask;

/// Show the audit log, newest last: failed logins, changes to roles and privileges, file reloads and operator commands
#[derive(Debug, Args)]
pub(crate) struct Audit {
    #[command(flatten)]
    ask: Ask,
    /// Show only these classes, separated by commas
    #[arg(long, value_name = "CLASS", value_delimiter = ',')]
    class: Vec<Class>,
    /// Show only the actions and attempts of this user
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Show only records from this client address
    #[arg(long, value_name = "IP")]
    address: Option<std::net::IpAddr>,
    /// Show the newest N records; the metadata group retains 500 per class
    #[arg(long, value_name = "N", default_value_t = 50)]
    last: usize,
}

/// An audit class as a command-line value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Class(AuditClass);

impl ValueEnum for Class {
    fn value_variants<'a>() -> &'a [Class] {
        const ALL: [Class; AuditClass::ALL.len()] = {
            let [a, b, c, d, e] = AuditClass::ALL;
            [Class(a), Class(b), Class(c), Class(d), Class(e)]
        };
        &ALL
    }

    fn to_possible_value(&self) -> Option<clap::builder::PossibleValue> {
        Some(self.0.name().into())
    }
}

/// An audit record with its formatted time.
#[derive(Debug, Serialize)]
struct Shown {
    /// The time of the record, in UTC.
    at: String,
    #[serde(flatten)]
    record: AuditRecord,
}

#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Shows(Vec<Shown>);

impl Audit {
    fn wants(&self, record: &AuditRecord) -> bool {
        let by = [&record.user, &record.role];
        (self.class.is_empty() || self.class.contains(&Class(record.class)))
            && self.user.as_ref().is_none_or(|user| by.into_iter().flatten().any(|name| name == user))
            && self.address.is_none_or(|address| record.address == Some(address))
    }
}

/// Runs `sextant audit`.
pub(crate) async fn run(audit: Audit) -> Result<(), StatusError> {
    let mut known = MetaClient::new(audit.ask.target.addresses()?).audit_trail().await?;
    known.retain(|record| audit.wants(record));
    let shown = known.split_off(known.len().saturating_sub(audit.last));
    let shown = shown.into_iter().map(|record| Shown { at: time(record.at_ms), record });
    Ok(audit.ask.output.print(&Shows(shown.collect()))?)
}

impl Display for Shows {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return writeln!(
                f,
                "no matching audit records. After an upgrade, recording starts one hour after the last metadata member was upgraded"
            );
        }
        let mut table = Table::new(["TIME (UTC)", "CLASS", "USER", "FROM", "WHAT", "OUTCOME"]);
        for Shown { at, record } in &self.0 {
            let user = match (&record.user, &record.role) {
                (Some(user), Some(role)) => format!("{user} as {role}"),
                (user, _) => or_dash(user.as_ref()),
            };
            let what = match record.text.as_str() {
                "" => record.what.clone(),
                // Name the process, because one command can change a setting on many processes and leaves a
                // record for each.
                text if record.what == "config set" => format!("config set on {}: {text}", record.by),
                text if text.starts_with(&record.what) => text.to_owned(),
                text => format!("{}: {text}", record.what),
            };
            let times = if record.times > 1 { format!(" ({} times)", record.times) } else { String::new() };
            table.row([
                truncate_to_seconds(at),
                record.class.name().to_owned(),
                user,
                or_dash(record.address),
                what,
                record.outcome.clone() + &times,
            ]);
        }
        table.fmt(f)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        audit: Audit,
    }

    #[test]
    fn records_are_chosen_and_shown() {
        let record = AuditRecord {
            number: 7,
            id: 1,
            at_ms: 1_766_204_429_123,
            class: AuditClass::Login,
            by: "engine a".to_owned(),
            user: Some("ann".to_owned()),
            role: None,
            database: Some("postgres".to_owned()),
            address: Some([10, 0, 0, 7].into()),
            what: "login failed".to_owned(),
            text: String::new(),
            outcome: "the password is wrong".to_owned(),
            times: 12,
        };
        let wants = |flags: &str| {
            let line = Line::try_parse_from(std::iter::once("audit").chain(flags.split_whitespace()));
            line.map(|line| line.audit.wants(&record)).map_err(|error| error.to_string())
        };
        assert_eq!(wants(""), Ok(true));
        assert_eq!(wants("--class role,login --user ann --address 10.0.0.7"), Ok(true));
        assert_eq!(wants("--class role"), Ok(false));
        assert_eq!(wants("--user bob"), Ok(false));
        assert!(wants("--class read").is_err_and(|error| error.contains("login, role, ddl, config, admin")));
        let shows = Shows(vec![Shown { at: time(record.at_ms), record }]);
        let text = shows.to_string();
        assert!(
            text.contains("login  ann   10.0.0.7  login failed  the password is wrong (12 times)"),
            "{text}"
        );
        let json = serde_json::to_value(&shows).expect("JSON");
        assert_eq!((json[0]["class"].as_str(), json[0]["times"].as_u64()), (Some("login"), Some(12)));
    }
}
