//! The options that several roles have. Each is a struct of its own, so that a role chooses its place in the
//! help. The role's field must have the name of the flag, because that is the key in the configuration file.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use clap::Args;
use serde::Deserialize;

use super::{RoleError, address, list, required};
use crate::address::Address;

#[derive(Debug, Clone, Default, Args)]
#[group(skip)]
pub(crate) struct ConfigFile {
    /// TOML configuration file. Its keys are the options below, written with underscores; flags override it
    #[arg(long, value_name = "FILE")]
    pub(super) config: Option<PathBuf>,
}

impl ConfigFile {
    pub(crate) fn path(&self) -> Option<&Path> {
        self.config.as_deref()
    }
}

#[derive(Debug, Default, Args, Deserialize)]
#[group(skip)]
#[serde(transparent)]
pub(super) struct HttpAddress {
    /// Address of /metrics and /health. Required, because each process on a host needs its own
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) http: Option<Address>,
}

impl HttpAddress {
    pub(super) fn resolve(&self, file: &HttpAddress) -> Result<SocketAddr, RoleError> {
        address(self.http.clone(), file.http.clone(), "http")
    }
}

#[derive(Debug, Default, Args, Deserialize)]
#[group(skip)]
#[serde(transparent)]
pub(super) struct AdvertisedHttp {
    /// Address at which others reach /metrics and /health. Default: --http, with the host of --advertise if --http is 0.0.0.0
    #[arg(long, value_name = "HOST:PORT")]
    pub(super) advertise_http: Option<Address>,
}

impl AdvertisedHttp {
    pub(super) fn or(self, file: AdvertisedHttp) -> Option<Address> {
        self.advertise_http.or(file.advertise_http)
    }
}

#[derive(Debug, Default, Args, Deserialize)]
#[group(skip)]
#[serde(transparent)]
pub(super) struct DataFolder {
    /// Data folder; created if missing, refused if another process, role or cluster owns it. Required
    #[arg(long, value_name = "DIR")]
    pub(super) data: Option<PathBuf>,
}

impl DataFolder {
    pub(super) fn resolve(self, file: DataFolder) -> Result<PathBuf, RoleError> {
        required(self.data.or(file.data), "data")
    }
}

#[derive(Debug, Default, Args, Deserialize)]
#[group(skip)]
#[serde(transparent)]
pub(super) struct MetaAddresses {
    /// Address of a metadata process; repeat for each member (a list in the file). Required
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',')]
    pub(super) meta: Vec<Address>,
}

impl MetaAddresses {
    /// Resolves the metadata addresses, of which at least one is required.
    pub(super) fn resolve(&self, file: &MetaAddresses) -> Result<Vec<SocketAddr>, RoleError> {
        let given = list(self.meta.clone(), file.meta.clone());
        required((!given.is_empty()).then_some(()), "meta")?;
        Address::look_up_all(&given).map_err(|source| RoleError::Lookup { key: "meta", source })
    }
}
