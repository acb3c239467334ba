//! Why a storage node does not start, or stops.

use std::net::SocketAddr;
use std::path::PathBuf;

use sextant_meta::MetaError;
use sextant_node::encryption::KeyError;
use sextant_node::identity::IdentityError;
use sextant_node::net::BindError;
use sextant_redo::NodeId;

use crate::recovery::RecoveryError;

/// A fatal error of a storage node. Everything acknowledged before it is durable.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum NodeError {
    /// A setting is invalid.
    #[error("configuration: {what}")]
    Config {
        /// The invalid setting and its allowed values.
        what: String,
    },
    /// The data folder is not this node's, or is in use.
    #[error(transparent)]
    Identity(#[from] IdentityError),
    /// The data folder's encryption key is unavailable, or a key was configured for an unencrypted folder.
    #[error(transparent)]
    Key(#[from] KeyError),
    /// The data folder is a copy of the folder of a node that is already running.
    #[error(
        "node {node} runs at {elsewhere}, so the data folder {dir} is a copy of its folder, and was not changed: two processes \
         must not run as the same node. Stop that process first, or give this one an empty folder, which makes it a new node",
        dir = .dir.display()
    )]
    ServedElsewhere {
        /// The data folder.
        dir: PathBuf,
        /// The node that the data folder belongs to.
        node: NodeId,
        /// The address of the running node.
        elsewhere: SocketAddr,
    },
    /// The listen address could not be bound.
    #[error(transparent)]
    Bind(#[from] BindError),
    /// The address for /metrics and /health could not be bound.
    #[error("{0}")]
    Http(std::io::Error),
    /// The metadata service refuses this node.
    #[error("the metadata service refuses this node: {0}")]
    Meta(#[from] MetaError),
    /// The disk's contents cannot be used.
    #[error(transparent)]
    Recovery(#[from] RecoveryError),
    /// A write or flush failed. The disk's contents are now unknown, so the node stops immediately and acknowledges nothing more.
    /// The next startup reads what is really there.
    #[error(
        "{what} failed: {source}. What was not acknowledged may be lost on this node (the other copies have it); \
         check the device, then start the node again"
    )]
    Disk {
        /// The operation that failed, and its file.
        what: String,
        source: std::io::Error,
    },
    /// The folder of one of several drives does not exist.
    #[error(
        "the data folder {dir} does not exist, so its drive is not used; its copies, if it had any, are on \
         other nodes too. Mount the drive. If it is a new one, create the empty folder",
        dir = .dir.display()
    )]
    DriveMissing {
        /// The data folder.
        dir: PathBuf,
    },
    /// The async runtime could not be created.
    #[error("cannot start the runtime: {0}")]
    Runtime(std::io::Error),
}

impl NodeError {
    /// Whether a restart with the same configuration may succeed.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        match self {
            NodeError::Bind(_) | NodeError::Http(_) | NodeError::Runtime(_) | NodeError::Disk { .. } => true,
            NodeError::Meta(error) => error.is_retryable(),
            // The key management service may be temporarily unavailable.
            NodeError::Key(KeyError::Command { .. }) => true,
            _ => false,
        }
    }

    pub(crate) fn disk(what: impl Into<String>) -> impl FnOnce(std::io::Error) -> NodeError {
        let what = what.into();
        move |source| NodeError::Disk { what, source }
    }
}
