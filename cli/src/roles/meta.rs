//! `sextant meta`: a member of the metadata group.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::str::FromStr;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use sextant_control::caretaker;
use sextant_meta::rebalance::RebalanceSettings;
use sextant_meta::{MetaClient, MetaConfig, MetaError};
use sextant_node::shutdown;

use super::config_file::from_file;
use super::shared_flags::{ConfigFile, DataFolder, HttpAddress};
use super::tls::Tls;
use super::{Role, RoleError, address, list, look_up, required, settings, token};
use crate::address::Address;
use crate::deploy::render::HOST_ENV_FILE;

/// Run one metadata process: membership, epochs, writer leases. A cluster has three
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Options {
    #[command(flatten)]
    #[serde(skip)]
    pub(crate) config: ConfigFile,
    /// This member's ID, one of those in --peer; never reuse it for another machine. Required
    #[arg(long)]
    id: Option<u64>,
    /// Address for clients and members. Required: every other process must know it
    #[arg(long, value_name = "HOST:PORT")]
    listen: Option<Address>,
    #[command(flatten)]
    http: HttpAddress,
    /// Token that browsers on other hosts must present to see the console. Default: none, so the console is local only. The
    /// console also uses it to query engines for their statements, so give all processes the same token
    #[arg(long, value_name = "TOKEN")]
    http_token: Option<String>,
    #[command(flatten)]
    data: DataFolder,
    /// ID and address of a member, including this one; repeat for each member (a list in the file). Used at the group's first
    /// start; afterwards the stored membership applies. Required
    #[arg(long = "peer", value_name = "ID=HOST:PORT")]
    peer: Vec<Peer>,
    /// Length of a writer lease in milliseconds, default 500. A shorter lease detects a dead writer sooner; a longer one tolerates
    /// stalls. Safety does not depend on it
    #[arg(long, value_name = "MS")]
    lease_ms: Option<u64>,
    /// Seconds after which the copies on an unresponsive storage node are replaced automatically. Default 300: longer than a
    /// reboot, but short compared with the time to a second failure. 0 leaves replacement to `sextant segment replace`
    #[arg(long, value_name = "S")]
    replace_after_s: Option<u64>,
    /// Number of copies that the rebalancer moves to or from one storage node at a time, each at that node's
    /// copy rate. Default 2, which leaves room for repairs. 0 disables rebalancing
    #[arg(long, value_name = "N")]
    rebalance_moves: Option<u64>,
    /// Seconds for which no storage node must have joined, failed or been repaired before copies are
    /// rebalanced. Default 30, so that nodes that are added together are filled together
    #[arg(long, value_name = "S")]
    rebalance_after_s: Option<u64>,
    #[command(flatten)]
    #[serde(skip)]
    tls: Tls,
}

/// A member of the group, written `ID=HOST:PORT`.
#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) struct Peer {
    pub(crate) id: u64,
    pub(crate) address: Address,
}

impl FromStr for Peer {
    type Err = String;

    fn from_str(text: &str) -> Result<Peer, String> {
        let wrong = || format!("\"{text}\" is not of the form ID=HOST:PORT, such as 1=10.0.0.1:5451");
        let (id, address) = text.split_once('=').ok_or_else(wrong)?;
        match (id.parse(), address.parse()) {
            (Ok(id), Ok(address)) => Ok(Peer { id, address }),
            _ => Err(wrong()),
        }
    }
}

impl TryFrom<String> for Peer {
    type Error = String;

    fn try_from(text: String) -> Result<Peer, String> {
        text.parse()
    }
}

impl Options {
    /// Enables TLS if it is configured, and returns the member's configuration.
    pub(crate) fn prepare(self) -> Result<MetaConfig, RoleError> {
        self.tls.start(self.config.path())?;
        self.resolve()
    }

    /// Adds the flags that the member's unit would pass, where neither a flag nor the file has the value. The unit
    /// takes them from `host.env`, which is beside the file.
    pub(crate) fn with_flags_of_unit(mut self) -> Result<Options, RoleError> {
        let Some(path) = self.config.path() else { return Ok(self) };
        let (file, path): (Options, _) = (from_file(Some(path))?, path.with_file_name(HOST_ENV_FILE));
        // Without that file, the missing values are reported by their names.
        let text = std::fs::read_to_string(path).unwrap_or_default();
        let variable = |name: &str| {
            let value =
                text.lines().rev().find_map(|line| line.trim().strip_prefix(name)?.strip_prefix('='))?;
            Some(value.trim().trim_matches(['"', '\'']))
        };
        let at = |port: u16| format!("{}:{port}", variable("ADDRESS")?).parse().ok();
        self.id = self.id.or(file.id).or_else(|| variable("MEMBER")?.parse().ok());
        self.listen = self.listen.or(file.listen).or_else(|| at(Role::META_PORT));
        self.http.http = self.http.http.or(file.http.http).or_else(|| at(Role::Meta.http_port()));
        Ok(self)
    }

    fn rebalancing(&self) -> Result<RebalanceSettings, RoleError> {
        let (file, default): (Options, _) = (from_file(self.config.path())?, RebalanceSettings::default());
        let after_s = self.rebalance_after_s.or(file.rebalance_after_s);
        Ok(RebalanceSettings {
            moves: self.rebalance_moves.or(file.rebalance_moves).unwrap_or(default.moves),
            after: after_s.map_or(default.after, Duration::from_secs),
        })
    }

    /// Makes the checks of a start.
    pub(super) fn check_values(self) -> Result<(), RoleError> {
        check(&self.resolve()?)
    }

    pub(super) fn resolve(self) -> Result<MetaConfig, RoleError> {
        let file: Options = from_file(self.config.path())?;
        let peers = list(self.peer, file.peer);
        let id = required(self.id.or(file.id), "id")?;
        Ok(MetaConfig {
            id,
            listen: address(self.listen, file.listen, "listen")?,
            http: self.http.resolve(&file.http)?,
            http_token: token(self.http_token, file.http_token)?,
            data: self.data.resolve(file.data)?,
            peers: members(&required((!peers.is_empty()).then_some(peers), "peer")?, id)?,
            lease_ms: self.lease_ms.or(file.lease_ms).unwrap_or(MetaConfig::DEFAULT_LEASE_MS),
            replace_after_s: self.replace_after_s.or(file.replace_after_s).unwrap_or(300),
        })
    }
}

/// Resolves the members' addresses by ID. Duplicate IDs are rejected: they would silently make the group smaller than intended, so
/// that one failure could lose committed data. Other members' names need not resolve yet.
fn members(peers: &[Peer], own: u64) -> Result<BTreeMap<u64, SocketAddr>, RoleError> {
    let mut members = BTreeMap::new();
    for Peer { id, address } in peers {
        let addr = if *id == own { look_up(address, "peer")? } else { address.look_up_or_wait() };
        if members.insert(*id, addr).is_some() {
            return Err(RoleError::Wrong(format!(
                "peer names member {id} more than once; member ids must be unique"
            )));
        }
    }
    Ok(members)
}

fn check(config: &MetaConfig) -> Result<(), RoleError> {
    config.check().map_err(|error| match error {
        MetaError::Refused { reason } => RoleError::Wrong(reason),
        other => other.into(),
    })
}

/// Serves until SIGINT or SIGTERM.
pub(crate) async fn run(options: Options) -> Result<(), RoleError> {
    let file = options.config.clone();
    let rebalancing = options.rebalancing()?;
    let config = options.prepare()?;
    check(&config)?;
    let used = [
        ("lease_ms", config.lease_ms.into()),
        ("replace_after_s", config.replace_after_s.into()),
        ("rebalance_moves", rebalancing.moves.into()),
        ("rebalance_after_s", rebalancing.after.as_secs().into()),
    ];
    settings::publish("meta", file.path(), used, config.http_token.clone());
    sextant_control::health::monitor::start(config.peers.values().copied().collect(), config.id)?;
    let caretaker =
        caretaker::run(MetaClient::new(config.peers.values().copied().collect::<Vec<_>>()), config.id);
    let member = sextant_meta::run_with_rebalancing(config, rebalancing, shutdown::wait_for_server_signal());
    tokio::select! {
        ended = member => Ok(ended?),
        never = caretaker => match never {},
    }
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    fn file(text: &str) -> (tempfile::TempDir, PathBuf) {
        let dir = tempfile::tempdir().expect("tempdir");
        let path = dir.path().join("meta.toml");
        std::fs::write(&path, text).expect("write");
        (dir, path)
    }

    const WHOLE: &str = r#"
        id = 2
        listen = "127.0.0.1:5452"
        http = "127.0.0.1:5462"
        data = "meta-2"
        peer = ["1=127.0.0.1:5451", "2=127.0.0.1:5452", "3=127.0.0.1:5453"]
    "#;

    #[test]
    fn a_file_alone_is_enough() {
        let (_dir, path) = file(WHOLE);
        let config = Options { config: ConfigFile { config: Some(path) }, ..Options::default() }
            .resolve()
            .expect("complete");
        assert_eq!((config.id, config.lease_ms, config.peers.len()), (2, MetaConfig::DEFAULT_LEASE_MS, 3));
    }

    #[test]
    fn a_flag_overrides_the_file() {
        let (_dir, path) = file(WHOLE);
        let options = Options {
            config: ConfigFile { config: Some(path) },
            id: Some(3),
            lease_ms: Some(700),
            ..Options::default()
        };
        let config = options.resolve().expect("complete");
        assert_eq!((config.id, config.lease_ms), (3, 700));
    }

    #[test]
    fn a_file_that_relies_on_its_unit_is_completed_from_host_env() {
        let (dir, path) = file("data = 'meta'\npeer = ['1=[fd00::1]:5451', '2=[fd00::2]:5451']\n");
        let resolve = |id| {
            let config = ConfigFile { config: Some(path.clone()) };
            Options { config, id, ..Options::default() }.with_flags_of_unit()?.resolve()
        };
        assert!(resolve(None).expect_err("incomplete").to_string().contains("--id"));
        let variables = "# MEMBER=7\nADDRESS=[fd00::2]\nZONE=1\nMEMBER=\"2\"\n";
        std::fs::write(dir.path().join(HOST_ENV_FILE), variables).expect("write");
        let config = resolve(None).expect("complete");
        assert_eq!((config.id, config.listen, config.http.port()), (2, config.peers[&2], 5461));
        assert_eq!(resolve(Some(1)).expect("complete").id, 1);
    }

    #[test]
    fn what_is_missing_or_unknown_is_named() {
        let error = Options::default().resolve().expect_err("nothing given").to_string();
        assert!(error.contains("--id"), "{error}");
        let (_dir, path) = file("lease_s = 5\n");
        let options = Options { config: ConfigFile { config: Some(path) }, ..Options::default() };
        let error = options.resolve().expect_err("unknown").to_string();
        assert!(
            error.contains("lease_s") && error.contains("meta.toml") && error.contains("line 1"),
            "{error}"
        );
    }

    #[test]
    fn a_peer_is_a_number_and_an_address() {
        assert_eq!("7=1.2.3.4:5".parse::<Peer>().expect("valid").id, 7);
        for bad in ["7", "x=1.2.3.4:5", "7=host", "=", ""] {
            assert!(bad.parse::<Peer>().is_err(), "{bad}");
        }
    }

    #[test]
    fn a_member_is_named_once() {
        let text = WHOLE.replace("\"2=127.0.0.1:5452\", \"3=", "\"2=localhost:5452\", \"2=");
        let (_dir, path) = file(&text);
        let error = Options { config: ConfigFile { config: Some(path) }, ..Options::default() }
            .resolve()
            .expect_err("twice");
        assert!(error.to_string().contains("member 2 more than once"), "{error}");
    }
}
