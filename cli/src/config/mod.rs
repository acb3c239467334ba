//! `sextant config`: shows the settings of running processes, their sources, and differences from the configuration files.
//!
//! Invariants: `get` and `diff` are read-only, and processes never report secrets.

use std::fmt::{self, Display, Formatter};
use std::time::Duration;

use clap::{Args, Subcommand};
use serde::{Deserialize, Serialize};
use sextant_meta::{ClusterView, MetaClient, MetaError};
use sextant_node::http_get;
use sextant_node::settings::{Difference, Setting, Source, format_value};
use tokio::task::JoinSet;

use crate::table::{Table, or_dash};
use crate::target::{self, TargetError};

mod set;

/// How long a process may take to answer.
const TIMEOUT: Duration = Duration::from_secs(2);
/// Prefix of a storage node's display name, followed by its ID.
const NODE: &str = "storage node ";
/// The process argument that selects all storage nodes.
const ALL_NODES: &str = "segments";

#[derive(Debug, Subcommand)]
pub(crate) enum Verb {
    /// Show the settings that a running process uses, and where each comes from: a flag, its file, or the default
    Get {
        /// The process: HOST:PORT of its HTTP port, the number of a storage node, or the name of an engine
        #[arg(value_name = "PROCESS")]
        process: String,
        #[command(flatten)]
        ask: Ask,
    },
    /// Show settings whose running value differs from the configuration file. Exit code 0: none differ; 1: some differ
    Diff {
        /// Processes, as for `get`. Default: all storage nodes and engines
        #[arg(value_name = "PROCESS")]
        processes: Vec<String>,
        #[command(flatten)]
        ask: Ask,
    },
    /// Change a setting at run time: `log` on any process; `copy_bytes_per_s` and `scrub_bytes_per_s` on storage nodes;
    /// `replace_after_s`, `rebalance_moves` and `rebalance_after_s` on metadata processes. Exit code 1: a
    /// process rejected the change
    Set {
        /// The setting and its value
        #[arg(value_name = "KEY=VALUE")]
        pair: set::SettingAssignment,
        /// Processes, as for `get`; `segments` means all storage nodes
        #[arg(value_name = "PROCESS", required = true)]
        processes: Vec<String>,
        #[command(flatten)]
        ask: Ask,
    },
}

#[derive(Debug, Args)]
pub(crate) struct Ask {
    #[command(flatten)]
    ask: target::Ask,
    /// The process's http_token, required for a change or from another host, unless a cluster certificate is used. Default: the
    /// environment variable SEXTANT_HTTP_TOKEN
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
}

/// A failure of `sextant config`.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum ConfigError {
    #[error(transparent)]
    Target(#[from] TargetError),
    #[error(transparent)]
    Meta(#[from] MetaError),
    #[error(
        "there is no storage node or engine {0}. `sextant node list` and `instance list` show them; a metadata process or router is \
         named by its HTTP address"
    )]
    Unknown(String),
    #[error("{process} does not report its settings: {reason}")]
    Silent { process: String, reason: String },
    #[error("cannot print: {0}")]
    Print(#[from] std::io::Error),
}

/// The settings reported by one process; the JSON output of `get`.
#[derive(Debug, Serialize, Deserialize)]
struct ProcessSettings {
    #[serde(default)]
    process: String,
    role: String,
    file: Option<String>,
    /// The error from reading the configuration file, if any.
    file_problem: Option<String>,
    settings: Vec<Setting>,
}

impl Display for ProcessSettings {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let ProcessSettings { process, role, file, settings, .. } = self;
        writeln!(f, "{process}: {role}, configuration file {}\n", or_dash(file.as_ref()))?;
        let mut table = Table::new(["KEY", "VALUE", "FROM"]);
        for Setting { key, value, source, live, .. } in settings {
            let from = match source {
                _ if *live => "config set",
                Source::Default => "default",
                Source::File => "file",
                Source::Flag => "flag",
            };
            table.row([key.clone(), shown(value), from.to_owned()]);
        }
        table.fmt(f)
    }
}

/// Formats a value, or `-` if it is unset.
fn shown(value: &serde_json::Value) -> String {
    or_dash((!value.is_null()).then(|| format_value(value)))
}

/// A setting whose running value differs from the configuration file.
#[derive(Debug, PartialEq, Serialize)]
struct Differs {
    process: String,
    key: String,
    running: serde_json::Value,
    file: serde_json::Value,
    why: String,
}

/// The JSON output of `diff`.
#[derive(Debug, Serialize)]
struct Differences {
    differences: Vec<Differs>,
    /// Errors from processes that did not answer or cannot read their configuration file.
    problems: Vec<String>,
    asked: usize,
    /// The processes that reported their settings.
    compared: Vec<String>,
}

impl Differences {
    fn find(told: Vec<Result<ProcessSettings, ConfigError>>) -> Differences {
        let mut found = Differences {
            differences: Vec::new(),
            problems: Vec::new(),
            asked: told.len(),
            compared: Vec::new(),
        };
        for told in told {
            let ProcessSettings { process, file, file_problem, settings, .. } = match told {
                Ok(told) => told,
                Err(error) => {
                    found.problems.push(error.to_string());
                    continue;
                }
            };
            found.compared.push(process.clone());
            found.problems.extend(file_problem.map(|why| format!("{process}: {why}")));
            for Setting { key, value: running, source, differs, live, .. } in settings {
                let unsaved = (live && file.is_none()).then(|| Difference {
                    file: serde_json::Value::Null,
                    why: "it was set at run time, and the process has no configuration file".to_owned(),
                });
                let Some(Difference { file, why }) = differs.or(unsaved) else { continue };
                // A setting given as a flag does not count as a difference if the file omits the key, because host-specific
                // settings are often passed as flags.
                if source == Source::Flag && file.is_null() && !live {
                    continue;
                }
                found.differences.push(Differs { process: process.clone(), key, running, file, why });
            }
        }
        found
    }

    fn is_empty(&self) -> bool {
        self.differences.is_empty() && self.problems.is_empty()
    }
}

impl Display for Differences {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        if !self.compared.is_empty() {
            writeln!(f, "compared: {}", self.compared.join(", "))?;
        }
        if self.is_empty() {
            return write!(f, "{} processes run with the settings in their configuration files", self.asked);
        }
        if !self.differences.is_empty() {
            let mut table = Table::new(["PROCESS", "KEY", "RUNNING", "FILE", "WHY"]);
            for Differs { process, key, running, file, why } in &self.differences {
                table.row([process.clone(), key.clone(), shown(running), shown(file), why.clone()]);
            }
            table.fmt(f)?;
        }
        self.problems.iter().try_for_each(|problem| writeln!(f, "{problem}"))
    }
}

/// Runs the subcommand. Returns false if a setting differs or was rejected.
pub(crate) async fn run(verb: Verb) -> Result<bool, ConfigError> {
    match verb {
        Verb::Get { process, ask } => {
            let found = ask.find(std::slice::from_ref(&process)).await?;
            match ask.ask(found).await.pop() {
                Some(told) => ask.ask.output.print(&told?)?,
                None => return Err(ConfigError::Unknown(process)),
            }
            Ok(true)
        }
        Verb::Diff { processes, ask } => {
            let found = ask.find(&processes).await?;
            let differences = Differences::find(ask.ask(found).await);
            ask.ask.output.print(&differences)?;
            Ok(differences.is_empty())
        }
        Verb::Set { pair, processes, ask } => set::run(pair, &processes, &ask).await,
    }
}

impl Ask {
    /// Returns the names and HTTP addresses of `processes`, or of all processes if the list is empty.
    async fn find(&self, processes: &[String]) -> Result<Vec<(String, String)>, ConfigError> {
        let is_address = |process: &String| process.contains(':');
        // Processes given by address need no metadata lookup, only the TLS certificate if there is one.
        if !processes.is_empty() && processes.iter().all(is_address) {
            self.ask.target.certificate_for(processes)?;
            return Ok(processes.iter().map(|process| (process.clone(), process.clone())).collect());
        }
        let view = MetaClient::new(self.ask.target.addresses()?).cluster().await?;
        let all = all(&view);
        if processes.is_empty() {
            return Ok(all);
        }
        let one =
            |process: &String| match all.iter().find(|(name, _)| name == process || is_node(name, process)) {
                Some(found) => Ok(found.clone()),
                None if is_address(process) => Ok((process.clone(), process.clone())),
                None => Err(ConfigError::Unknown(process.clone())),
            };
        let nodes = || all.iter().filter(|(name, _)| name.starts_with(NODE)).cloned();
        let mut found = Vec::new();
        for process in processes {
            match process.as_str() {
                ALL_NODES => found.extend(nodes()),
                _ => found.push(one(process)?),
            }
        }
        Ok(found)
    }

    fn token(&self) -> Option<String> {
        let environment = || std::env::var("SEXTANT_HTTP_TOKEN").ok();
        self.http_token.clone().or_else(environment).filter(|token| !token.is_empty())
    }

    async fn ask(&self, processes: Vec<(String, String)>) -> Vec<Result<ProcessSettings, ConfigError>> {
        let token = self.token();
        let mut asking = JoinSet::new();
        for (n, (process, address)) in processes.into_iter().enumerate() {
            let token = token.clone();
            asking.spawn(async move {
                let answer =
                    http_get::get_json_authenticated(&address, "/config", token.as_deref(), TIMEOUT).await;
                let told = answer
                    .and_then(understand)
                    .map(|told| ProcessSettings { process: process.clone(), ..told });
                (n, told.map_err(|reason| ConfigError::Silent { process, reason }))
            });
        }
        let mut told = asking.join_all().await;
        told.sort_by_key(|(n, _)| *n);
        told.into_iter().map(|(_, told)| told).collect()
    }
}

fn understand(answer: serde_json::Value) -> Result<ProcessSettings, String> {
    match answer["error"].as_str() {
        Some(refused) => Err(refused.to_owned()),
        None => serde_json::from_value(answer).map_err(|error| error.to_string()),
    }
}

fn is_node(name: &str, number: &str) -> bool {
    name.strip_prefix(NODE).is_some_and(|id| id == number)
}

/// Storage nodes and engines, with their HTTP addresses.
fn all(view: &ClusterView) -> Vec<(String, String)> {
    let nodes = view.nodes.iter().map(|node| (format!("{NODE}{}", node.id), node.http.to_string()));
    let writers = view.volumes.iter().filter_map(|volume| volume.writer.as_ref());
    let writers = writers.map(|writer| (writer.instance.clone(), writer.http.clone()));
    let standbys = view.standbys.iter().map(|standby| (standby.instance.clone(), standby.http.clone()));
    nodes.chain(writers).chain(standbys).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn told() -> ProcessSettings {
        let answer = json!({ "role": "engine", "file": "/etc/sextant/engine.toml", "file_problem": null, "settings": [
            { "key": "cache_bytes", "value": 100, "source": "file",
              "differs": { "file": 200, "why": "the file was changed" } },
            { "key": "hba_file", "value": null, "source": "default" },
            { "key": "tier", "value": "2", "source": "flag", "differs": { "file": null, "why": "a flag" } },
        ] });
        ProcessSettings { process: "engine-1".to_owned(), ..understand(answer).expect("understood") }
    }

    #[test]
    fn settings_are_shown_with_where_they_come_from() {
        let text = told().to_string();
        assert!(text.starts_with("engine-1: engine, configuration file /etc/sextant/engine.toml"), "{text}");
        assert!(
            text.contains(
                "cache_bytes  100    file\nhba_file     -      default\ntier         2      flag\n"
            ),
            "{text}"
        );
        assert_eq!(
            understand(json!({ "error": "this needs the token" })).expect_err("refused"),
            "this needs the token"
        );
    }

    #[test]
    fn what_differs_is_listed_with_who_did_not_tell() {
        let silent =
            ConfigError::Silent { process: "storage node 5".to_owned(), reason: "refused".to_owned() };
        let found = Differences::find(vec![Ok(told()), Err(silent)]);
        let text = found.to_string();
        assert!(text.contains("engine-1  cache_bytes  100      200   the file was changed"), "{text}");
        assert!(text.contains("storage node 5 does not report its settings: refused"), "{text}");
        assert!(text.starts_with("compared: engine-1\n"), "{text}");
        assert_eq!(found.differences.len(), 1, "{text}");
        assert!(Differences::find(Vec::new()).is_empty());
    }

    #[test]
    fn a_run_time_change_differs_without_a_file_too() {
        let answer = json!({ "role": "engine", "file": null, "file_problem": null, "settings": [
            { "key": "log", "value": "debug", "source": "flag", "live": true },
            { "key": "tier", "value": "2", "source": "flag" },
        ] });
        let found = Differences::find(vec![Ok(understand(answer).expect("understood"))]);
        assert_eq!(found.differences.iter().map(|one| one.key.as_str()).collect::<Vec<_>>(), ["log"]);
    }
}
