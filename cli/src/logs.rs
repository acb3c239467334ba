//! Log filter and format, from flags or the configuration file.

use std::path::Path;

use clap::Args;
use serde::Deserialize;
use sextant_node::config;
use sextant_node::logging::{self, Format};

/// Logging options: flags of every command, and keys of every configuration file.
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Logs {
    /// Filter for the log on stderr: a level (error, warn, info, debug, trace) or levels by module, such as
    /// "info,sextant_volume=debug". RUST_LOG overrides it. The Raft library logs only errors unless it is named, as in
    /// "info,openraft=info". Default "info"
    #[arg(long, global = true, value_name = "FILTER")]
    pub(crate) log: Option<String>,
    /// Log format: "text", the default, or "json", one object per line
    #[arg(long, global = true, value_name = "FORMAT")]
    pub(crate) log_format: Option<Format>,
}

impl Logs {
    /// Fills unset options from the configuration file. Read errors are ignored here, because the role reports them.
    pub(crate) fn or_from_file(self, path: Option<&Path>) -> Logs {
        let file: Logs = path.and_then(|path| config::load(path).ok()).unwrap_or_default();
        Logs { log: self.log.or(file.log), log_format: self.log_format.or(file.log_format) }
    }

    /// Starts logging.
    pub(crate) fn start(&self) {
        logging::init_with_format(self.log.as_deref(), self.log_format.unwrap_or_default());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_win_over_the_file() {
        let dir = tempfile::tempdir().expect("tempdir");
        let path = dir.path().join("engine.toml");
        std::fs::write(&path, "log = \"warn\"\nlog_format = \"json\"\ninstance = \"a\"\n").expect("written");
        let logs = Logs { log: Some("debug".to_owned()), log_format: None }.or_from_file(Some(&path));
        assert_eq!((logs.log.as_deref(), logs.log_format), (Some("debug"), Some(Format::Json)));
        let none = Logs::default().or_from_file(Some(Path::new("/none")));
        assert_eq!((none.log, none.log_format), (None, None));
    }
}
