//! Flags and configuration keys for TLS between the processes of a cluster.

use std::path::{Path, PathBuf};

use clap::Args;
use serde::Deserialize;
use sextant_node::cluster_transport::{CA_FILE, CERTIFICATE_FILE, Mode, PRIVATE_KEY_FILE};
use sextant_node::{cluster_transport, config};

use super::{RoleError, present};

/// TLS options shared by all roles.
#[derive(Debug, Default, Args, Deserialize)]
#[serde(default)]
pub(crate) struct Tls {
    /// Folder with this process's ca.crt, node.crt and node.key, as created by `sextant certs issue`. Enables mutual TLS: traffic
    /// within the cluster is encrypted, and peers need a cluster certificate. Reloaded when the files change. Default: none, so
    /// this traffic is neither encrypted nor authenticated
    #[arg(long, value_name = "DIR")]
    tls_dir: Option<PathBuf>,
    /// Which peers to allow: "require" (the default), only those with a cluster certificate; or "accept", also those without,
    /// while a running cluster is being switched to TLS
    #[arg(long, value_name = "MODE")]
    tls_mode: Option<Mode>,
}

impl Tls {
    /// Enables TLS as configured by the flags, or else by the configuration file.
    pub(crate) fn start(&self, file: Option<&Path>) -> Result<(), RoleError> {
        let file: Tls = file.map_or_else(|| Ok(Tls::default()), config::load)?;
        let mode = self.tls_mode.or(file.tls_mode);
        match self.tls_dir.as_ref().or(file.tls_dir.as_ref()) {
            Some(dir) => {
                for name in [CA_FILE, CERTIFICATE_FILE, PRIVATE_KEY_FILE] {
                    present(&dir.join(name), "tls_dir")?;
                }
                Ok(cluster_transport::enable_tls(dir, mode.unwrap_or_default())?)
            }
            None if mode.is_some() => Err(RoleError::Wrong(
                "tls_mode has no effect without a certificate: set tls_dir, too".to_owned(),
            )),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mode_needs_a_certificate_and_a_certificate_its_files() {
        let dir = tempfile::tempdir().expect("tempdir");
        let file = dir.path().join("segment.toml");
        let started = |text: &str| {
            std::fs::write(&file, text).expect("written");
            Tls::default().start(Some(&file)).map_err(|error| error.to_string())
        };
        assert_eq!(started("az = 1\n"), Ok(()));
        assert!(started("tls_mode = \"accept\"\n").expect_err("alone").contains("tls_dir"));
        assert!(started("tls_mode = \"perhaps\"\n").expect_err("unknown").contains("require"));
        assert!(started("tls_dir = \"/nowhere\"\n").expect_err("missing").contains("/nowhere/ca.crt"));
    }
}
