//! The operations on a cluster's volumes and engines, which the commands and the controller's HTTP API share.
//!
//! Each module imports only modules below it in the table.
//!
//! | module | purpose |
//! | --- | --- |
//! | [`controller`] | runs the engines of endpoints, deletes expired branches, and serves the HTTP API |
//! | [`autoscale`] | adjusts the number of read replicas to their load |
//! | [`region`] | cross-region replication |
//! | [`rebuild`] | reads the archive for a rebuild of the metadata group |
//! | [`salvage`] | saves what is left of a volume without a read quorum |
//! | [`archive_space`] | deletes and compacts the backups of a volume |
//! | [`recovery`] | clones, restores and rewinds volumes |
//! | [`managed`] | branches and endpoints: volumes with a URL, whose engines run on demand |
//! | [`branch`] | finds a point in a volume's history, and creates a volume from it |
//! | [`caretaker`] | repairs and archives volumes that no engine has open |
//! | [`health`] | gathers the facts for the health check, and repeats it for the alerts and the console |
//! | [`segment_states`] | asks the storage nodes which segments they have |
//! | [`archive_key`] | loads the key that encrypts the archive |
//! | [`kubernetes_api`] | lists, creates and deletes pods |
//! | [`log_file`] | opens the log of a child process |
//! | [`moment`] | parses and formats points in time |
//! | [`notices`] | passes warnings and progress to the caller |
//!
//! Invariants: an operation returns its result and prints nothing. Public operations return boxed futures, so
//! that they are compiled here and not in the binary's crate (see [`sextant_node::BoxFuture`]). Log targets
//! start with `sextant::`, because operators' filters name them so.

pub mod archive_key;
pub mod archive_space;
pub mod autoscale;
pub mod branch;
pub mod caretaker;
pub mod controller;
pub mod health;
pub mod kubernetes_api;
pub mod log_file;
pub mod managed;
pub mod moment;
pub mod notices;
pub mod rebuild;
pub mod recovery;
pub mod region;
pub mod salvage;
pub mod segment_states;

/// Whether the operator has confirmed an operation that takes commits away from a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Consent {
    /// The operation only returns what it would do.
    DryRun,
    /// The operation makes its checks, and then fails with a request for confirmation.
    Missing,
    Given,
}
