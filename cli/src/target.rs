//! Options shared by the administration commands: which cluster to contact, output format and dry run.

use std::fmt::{self, Display, Formatter};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use clap::{Args, ValueEnum};
use serde::Serialize;
use sextant_control::Consent;
use sextant_meta::MetaClient;
use sextant_node::cluster_transport;
use sextant_node::cluster_transport::Mode;
use sextant_node::pem::TlsError;

use crate::address::{Address, LookupError};
use crate::cluster_file::{ClusterFile, ClusterFileError, DEFAULT_DATA};
use crate::serve::{self, ServeError};

/// Options that locate a cluster's metadata group.
#[derive(Debug, Clone, Args)]
pub(crate) struct Target {
    /// Folder of `sextant dev` or `sextant serve`, whose cluster.json names the metadata processes
    #[arg(long, value_name = "DIR", default_value = default_data(), conflicts_with = "meta")]
    data: PathBuf,
    /// Address of a metadata process; repeat for each member, or separate by commas
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    meta: Vec<Address>,
    /// Folder with a cluster certificate, required if the cluster's processes use TLS (tls_dir). Default: the environment variable
    /// SEXTANT_TLS_DIR; with --data, that cluster's certificate
    #[arg(long, value_name = "DIR")]
    tls_dir: Option<PathBuf>,
}

/// Returns the folder of a server that was started without `--data` in this environment, if there is one, or else the usual default.
pub(crate) fn default_data() -> &'static str {
    static FOUND: LazyLock<Option<String>> = LazyLock::new(|| {
        let has_cluster = |dir: &Path| ClusterFile::read(dir).is_ok_and(|file| file.is_some());
        let dir = Some(serve::default_dir())
            .filter(|dir| has_cluster(dir) && !has_cluster(Path::new(DEFAULT_DATA)));
        dir?.into_os_string().into_string().ok()
    });
    FOUND.as_deref().unwrap_or(DEFAULT_DATA)
}

/// The output format of an administration command.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum Output {
    /// Human-readable text
    Text,
    /// JSON, for scripts
    Json,
}

/// The text form of a library's result, for which this crate cannot implement `Display`.
pub(crate) trait Render: Serialize {
    fn render(&self, f: &mut Formatter<'_>) -> fmt::Result;
}

impl Output {
    /// Prints `report` to stdout as text or JSON.
    pub(crate) fn print(self, report: &(impl Serialize + Display)) -> std::io::Result<()> {
        self.print_either(report, report)
    }

    /// Like [`Output::print`], for a library's result.
    pub(crate) fn render(self, report: &impl Render) -> std::io::Result<()> {
        self.print_either(&fmt::from_fn(|f| report.render(f)), report)
    }

    fn print_either(self, text: &dyn Display, json: &impl Serialize) -> std::io::Result<()> {
        use std::io::Write;
        let text = match self {
            Output::Text => text.to_string(),
            Output::Json => json_text(json)?,
        };
        writeln!(std::io::stdout(), "{}", text.trim_end())
    }
}

/// Formats `report` as JSON for a terminal. It also escapes the control characters that JSON allows in a string.
pub(crate) fn json_text(report: &impl Serialize) -> serde_json::Result<String> {
    let escaped = |c: char| match c {
        '\u{7f}'..='\u{9f}' => format!("\\u{:04x}", u32::from(c)),
        c => c.to_string(),
    };
    Ok(serde_json::to_string_pretty(report)?.chars().map(escaped).collect())
}

/// Options of the read-only administration commands.
#[derive(Debug, Clone, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another struct.
#[group(skip)]
pub(crate) struct Ask {
    #[command(flatten)]
    pub(crate) target: Target,
    /// Output format
    #[arg(long, value_enum, default_value_t = Output::Text)]
    pub(crate) output: Output,
}

/// Options of the administration commands that change the cluster.
#[derive(Debug, Clone, Args)]
// Skip clap's implicit argument group, whose name would clash with that of another struct.
#[group(skip)]
pub(crate) struct Change {
    /// Show what would be done, and do nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[command(flatten)]
    pub(crate) ask: Ask,
}

impl Change {
    /// Combines `--dry-run` with a command's `--yes`.
    pub(crate) fn consent(&self, yes: bool) -> Consent {
        match (self.dry_run, yes) {
            (true, _) => Consent::DryRun,
            (false, true) => Consent::Given,
            (false, false) => Consent::Missing,
        }
    }

    /// Returns a metadata client that identifies the operator for the audit log.
    pub(crate) fn client(&self) -> Result<MetaClient, TargetError> {
        Ok(MetaClient::new(self.ask.target.addresses()?).with_operator(&operator()))
    }
}

/// A failure to locate the cluster. Nothing was changed.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub(crate) enum TargetError {
    #[error(transparent)]
    File(#[from] ClusterFileError),
    #[error(transparent)]
    Owner(#[from] Box<ServeError>),
    #[error("--tls-dir: {0}")]
    Tls(#[from] TlsError),
    #[error("--meta: {0}")]
    Lookup(#[from] LookupError),
    #[error("there is no cluster in {dir}: it has no cluster.json. Give --data or --meta", dir = .dir.display())]
    NoCluster { dir: PathBuf },
}

/// Returns the operating system user for the audit log; under sudo, the invoking user.
pub(crate) fn operator() -> String {
    let named = |name| std::env::var(name).ok().filter(|user: &String| !user.is_empty());
    named("SUDO_USER")
        .or_else(|| named("USER"))
        .or_else(|| named("LOGNAME"))
        .unwrap_or_else(|| "unknown".to_owned())
}

impl Target {
    /// Returns the addresses of the metadata processes.
    pub(crate) fn meta(self) -> Result<Vec<SocketAddr>, TargetError> {
        self.addresses()
    }

    /// Returns the `sextant dev` data folder, or `None` if `--meta` was given.
    pub(crate) fn folder(&self) -> Option<&Path> {
        self.meta.is_empty().then_some(self.data.as_path())
    }

    /// Returns the unresolved `--meta` addresses, separated by commas.
    pub(crate) fn meta_argument(&self) -> String {
        self.meta.iter().map(Address::to_string).collect::<Vec<_>>().join(",")
    }

    /// Returns the archive, if the target is a `sextant dev` cluster that has one.
    pub(crate) fn archive(&self) -> Option<String> {
        self.meta.is_empty().then(|| crate::cluster_file::archive_of(&self.data)).flatten()
    }

    /// Enables TLS with the given certificate, if any. No further setup is needed to contact a process by its
    /// address.
    pub(crate) fn certificate(&self) -> Result<(), TargetError> {
        let given = || std::env::var_os("SEXTANT_TLS_DIR").filter(|dir| !dir.is_empty()).map(PathBuf::from);
        match self.tls_dir.clone().or_else(given) {
            Some(dir) => Ok(cluster_transport::enable_tls(&dir, Mode::Require)?),
            None => Ok(()),
        }
    }

    /// Like [`Target::certificate`], but also uses the data folder's certificate if one of these HTTP addresses is of its cluster.
    pub(crate) fn certificate_for(&self, addresses: &[String]) -> Result<(), TargetError> {
        self.certificate()?;
        let Some(file) = self.folder().and_then(|dir| ClusterFile::read(dir).ok()?) else { return Ok(()) };
        let mut given = addresses.iter().flat_map(|address| address.to_socket_addrs().into_iter().flatten());
        match &file.tls_dir {
            Some(dir) if given.any(|http| file.children.iter().any(|child| child.http == http)) => {
                Ok(cluster_transport::enable_tls(dir, Mode::Require)?)
            }
            _ => Ok(()),
        }
    }

    /// Enables TLS if needed and resolves the addresses of the metadata processes.
    pub(crate) fn addresses(&self) -> Result<Vec<SocketAddr>, TargetError> {
        self.certificate()?;
        if !self.meta.is_empty() {
            return Ok(Address::look_up_all(&self.meta)?);
        }
        match ClusterFile::read(&self.data)? {
            Some(file) => {
                if file.is_server {
                    serve::os_user::become_owner_of(&self.data).map_err(Box::new)?;
                }
                if let Some(dir) = &file.tls_dir {
                    cluster_transport::enable_tls(dir, Mode::Require)?;
                }
                Ok(file.meta())
            }
            None => Err(TargetError::NoCluster { dir: self.data.clone() }),
        }
    }
}

/// Parses the value of a flag that is a length of time.
pub(crate) fn parse_seconds(text: &str) -> Result<u32, String> {
    let seconds = sextant_control::moment::parse_duration_seconds(text);
    seconds.ok_or_else(|| format!("\"{text}\" is not a valid time: write 90s, 30m, 2h or 1d"))
}

#[cfg(test)]
mod tests {
    #[test]
    fn json_has_no_raw_control_characters() {
        assert_eq!(super::json_text(&"\u{1b}é\u{9b}").unwrap(), r#""\u001bé\u009b""#);
    }
}
