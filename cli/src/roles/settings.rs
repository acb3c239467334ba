//! Publishes a process's settings at `/config`: each key with its effective value and source.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::OnceLock;

use clap::parser::ValueSource;
use clap::{ArgMatches, Command};
use serde_json::{Map, Value};
use sextant_node::access::AccessPolicy;
use sextant_node::config;
use sextant_node::settings::{self, Setting, Settings, Source};

use super::config_file;

/// The configuration keys of this process's role, each with its command-line value, if any.
static KEYS: OnceLock<Vec<(String, Option<String>)>> = OnceLock::new();

/// Records which options were given on the command line, before it is parsed into structs.
pub(crate) fn record_flags(program: &Command, given: &ArgMatches) {
    let Some((role, given)) = given.subcommand() else { return };
    let Some(role) = program.find_subcommand(role) else { return };
    let flag = |id: &str| {
        let is_given = given.value_source(id) == Some(ValueSource::CommandLine);
        let values = given.get_raw(id).filter(|_| is_given)?;
        Some(values.map(|value| value.to_string_lossy()).collect::<Vec<_>>().join(","))
    };
    let keys = config_file::keys(role).map(|id| (id.to_owned(), flag(id)));
    // `set` cannot fail, because a process parses its command line only once.
    let _ = KEYS.set(keys.collect());
}

/// Publishes the settings. `used` holds the effective values that cannot be read directly from the flags or the file.
pub(super) fn publish<const N: usize>(
    role: &'static str,
    file: Option<&Path>,
    used: [(&str, Value); N],
    token: Option<String>,
) {
    let used = used.into_iter().map(|(key, value)| (key.to_owned(), value)).collect();
    publish_all(role, file, &used, token);
}

/// Like `publish`, but takes the effective values as a map.
pub(super) fn publish_all(
    role: &'static str,
    file: Option<&Path>,
    used: &BTreeMap<String, Value>,
    token: Option<String>,
) {
    let then: Map<String, Value> = file.and_then(|file| config::load(file).ok()).unwrap_or_default();
    let setting = |(key, flag): &(String, Option<String>)| {
        let (said, source) = match (flag, then.get(key)) {
            (Some(flag), _) => (Value::from(flag.clone()), Source::Flag),
            (None, Some(value)) => (value.clone(), Source::File),
            (None, None) => (Value::Null, Source::Default),
        };
        let value = used.get(key).filter(|value| !value.is_null()).unwrap_or(&said).clone();
        Setting { key: key.clone(), value, said, source, differs: None, live: false }
    };
    let settings = KEYS.get().into_iter().flatten().map(setting).collect();
    let (file, access) = (file.map(Path::to_owned), AccessPolicy::new(token));
    settings::publish(Settings { role, file, then, settings, access });
}

#[cfg(test)]
mod tests {
    use clap::{Arg, ArgAction};

    use super::*;

    #[test]
    fn flags_are_noted_with_all_their_values() {
        let role = Command::new("engine")
            .arg(Arg::new("config").long("config"))
            .arg(Arg::new("meta").long("meta").action(ArgAction::Append))
            .arg(Arg::new("tier").long("tier"));
        let log = |id: &'static str| Arg::new(id).long(id).global(true);
        let program = Command::new("sextant").arg(log("log")).arg(log("log_format")).subcommand(role);
        let line = ["sextant", "engine", "--config", "f", "--meta", "a:1", "--meta", "b:2", "--log", "warn"];
        let given = program.clone().try_get_matches_from(line).expect("valid");
        record_flags(&program, &given);
        let keys = KEYS.get().expect("noted");
        let keys: Vec<_> = keys.iter().map(|(key, flag)| (key.as_str(), flag.as_deref())).collect();
        assert_eq!(
            keys,
            [("log", Some("warn")), ("log_format", None), ("meta", Some("a:1,b:2")), ("tier", None)]
        );
    }
}
