//! `sextant config set`: changes a setting of running processes.
//!
//! Invariants: each process validates the value and logs the requester. The change is also recorded in the audit log if the
//! metadata group is reachable.

use std::fmt::{self, Display, Formatter};
use std::hash::{BuildHasher, Hasher, RandomState};
use std::str::FromStr;
use std::time::{SystemTime, UNIX_EPOCH};

use serde::Serialize;
use serde_json::Value;
use sextant_meta::{AuditClass, AuditRecord, MetaClient};
use sextant_node::http_get;
use sextant_node::live::SettingChange;
use tokio::task::JoinSet;

use super::{Ask, ConfigError, TIMEOUT, shown};
use crate::table::{Table, or_dash};
use crate::target::operator;

/// A `KEY=VALUE` argument of `sextant config set`.
#[derive(Debug, Clone)]
pub(crate) struct SettingAssignment(SettingChange);

impl FromStr for SettingAssignment {
    type Err = String;

    fn from_str(text: &str) -> Result<SettingAssignment, String> {
        match text.split_once('=') {
            Some((key, value)) if !key.is_empty() => {
                Ok(SettingAssignment(SettingChange { key: key.replace('-', "_"), value: value.to_owned() }))
            }
            _ => Err(format!("\"{text}\" is not of the form KEY=VALUE, such as log=debug")),
        }
    }
}

/// The result of the change on one process.
#[derive(Debug, PartialEq, Serialize)]
struct SetResult {
    process: String,
    key: String,
    /// The new value; null if the process rejected it.
    value: Value,
    error: Option<String>,
}

/// The JSON output of `sextant config set`.
#[derive(Debug, Serialize)]
#[serde(transparent)]
struct Outcome(Vec<SetResult>);

impl Display for Outcome {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let mut table = Table::new(["PROCESS", "KEY", "NOW", "PROBLEM"]);
        for SetResult { process, key, value, error } in &self.0 {
            table.row([process.clone(), key.clone(), shown(value), or_dash(error.as_ref())]);
        }
        write!(f, "{table}")?;
        match self.0.iter().any(|taken| taken.error.is_none()) {
            true => write!(
                f,
                "the change lasts until the process ends: add it to the configuration file to keep it"
            ),
            false => write!(f, "nothing was changed"),
        }
    }
}

/// Changes the setting on all given processes. Returns whether all accepted it.
pub(super) async fn run(
    SettingAssignment(wish): SettingAssignment,
    processes: &[String],
    ask: &Ask,
) -> Result<bool, ConfigError> {
    let found = ask.find(processes).await?;
    let (token, json) = (ask.token(), serde_json::to_value(&wish).unwrap_or_default());
    let mut asking = JoinSet::new();
    for (n, (process, address)) in found.into_iter().enumerate() {
        let (token, json, key) = (token.clone(), json.clone(), wish.key.clone());
        asking.spawn(async move {
            let answer = http_get::post_json(&address, "/config", token.as_deref(), &json, TIMEOUT).await;
            let (value, error) = match answer {
                Ok(answer) => (answer["value"].clone(), answer["error"].as_str().map(str::to_owned)),
                Err(error) => (Value::Null, Some(error)),
            };
            (n, SetResult { process, key, value, error })
        });
    }
    let mut taken = asking.join_all().await;
    taken.sort_by_key(|(n, _)| *n);
    let outcome = Outcome(taken.into_iter().map(|(_, taken)| taken).collect());
    note(&wish, &outcome, ask).await;
    ask.ask.output.print(&outcome)?;
    Ok(outcome.0.iter().all(|taken| taken.error.is_none()))
}

/// Records the change in the audit log.
async fn note(wish: &SettingChange, outcome: &Outcome, ask: &Ask) {
    let Ok(addresses) = ask.ask.target.addresses() else { return };
    let at = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    let record = |taken: &SetResult| AuditRecord {
        number: 0,
        id: RandomState::new().build_hasher().finish(),
        at_ms: u64::try_from(at.as_millis()).unwrap_or(u64::MAX),
        class: AuditClass::Config,
        by: taken.process.clone(),
        user: Some(operator()),
        role: None,
        database: None,
        address: None,
        what: "config set".to_owned(),
        text: format!("{}={}", wish.key, wish.value),
        outcome: taken.error.clone().unwrap_or_else(|| "done".to_owned()),
        times: 1,
    };
    let client = MetaClient::new(addresses).with_call_timeout(TIMEOUT);
    if let Err(error) = client.append_audit_records(outcome.0.iter().map(record).collect()).await {
        eprintln!("the change was not recorded in the audit log: {error}");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pair_is_read_and_the_outcome_says_how_long_it_lasts() {
        let SettingAssignment(wish) = "copy-bytes-per-s=5=5".parse().expect("a pair");
        assert_eq!((wish.key.as_str(), wish.value.as_str()), ("copy_bytes_per_s", "5=5"));
        assert!("=5".parse::<SettingAssignment>().is_err() && "log".parse::<SettingAssignment>().is_err());
        let taken = |error: Option<&str>| SetResult {
            process: "storage node 5".to_owned(),
            key: "log".to_owned(),
            value: if error.is_none() { "debug".into() } else { Value::Null },
            error: error.map(str::to_owned),
        };
        let text = Outcome(vec![taken(None), taken(Some("refused"))]).to_string();
        assert!(
            text.contains("storage node 5  log  debug  -") && text.contains("until the process ends"),
            "{text}"
        );
        assert!(Outcome(vec![taken(Some("refused"))]).to_string().ends_with("nothing was changed"));
    }
}
