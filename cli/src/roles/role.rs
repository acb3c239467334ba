//! The server roles by name, with the ports that the units in `deploy/systemd` give them.

use std::fmt::{self, Display, Formatter};

use serde::{Deserialize, Serialize};

/// A server role. Its name is that of its command, its configuration file and its unit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Role {
    Meta,
    #[serde(alias = "storage")]
    Segment,
    Engine,
    Router,
    Controller,
}

impl Role {
    pub(crate) const ALL: [Role; 5] =
        [Role::Meta, Role::Segment, Role::Engine, Role::Router, Role::Controller];
    pub(crate) const META_PORT: u16 = 5451;
    pub(crate) const ENGINE_PORT: u16 = 5432;
    pub(crate) const ROUTER_PORT: u16 = 6432;

    pub(crate) fn name(self) -> &'static str {
        match self {
            Role::Meta => "meta",
            Role::Segment => "segment",
            Role::Engine => "engine",
            Role::Router => "router",
            Role::Controller => "controller",
        }
    }

    /// Returns the ports other than HTTP. Each further drive of a storage host takes the next port.
    pub(crate) fn ports(self) -> &'static [u16] {
        match self {
            Role::Meta => &[Role::META_PORT],
            Role::Segment => &[5471],
            Role::Engine => &[Role::ENGINE_PORT],
            Role::Router => &[Role::ROUTER_PORT, 6433],
            Role::Controller => &[],
        }
    }

    pub(crate) fn http_port(self) -> u16 {
        match self {
            Role::Meta => 5461,
            Role::Segment => 5481,
            Role::Engine => 5491,
            Role::Router => 6434,
            Role::Controller => 5480,
        }
    }
}

impl Display for Role {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
