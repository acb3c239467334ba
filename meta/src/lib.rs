//! The metadata service. It records which nodes exist, where the six segments of each protection group are, which epoch is
//! current, and which engine may write. Three processes form one Raft group, stored in `redb`. The service is not on the data
//! path: an open volume keeps committing and reading while it is down. It is needed to open or grow a volume, and to renew a
//! writer's lease.
//!
//! | module | contents |
//! | --- | --- |
//! | [`mod@state`] | the metadata as a pure state machine: commands in, typed results out |
//! | [`mod@lease`] | the leader's view of writer leases: a pure core over monotonic time |
//! | [`mod@promotion`] | choosing the next writer: a pure core over monotonic time |
//! | `overload` | delaying elections and failovers while processes are overloaded: pure cores over monotonic time |
//! | [`mod@packed`] | a compact encoding of a volume's protection groups |
//! | `presence` | which processes are alive, and their feature levels: a pure core over monotonic time |
//! | [`mod@replacement`] | automatic replacement of unresponsive storage nodes: a pure decision |
//! | [`mod@rebalance`] | moving copies to new nodes and other hosts: a pure core over monotonic time |
//! | [`mod@topology`] | the changes of groups that storage nodes poll for |
//! | `facts` | text descriptions of the cluster's state, from which the event history is built |
//! | `reconfiguration` | the steps of a Raft membership change: a pure decision |
//! | [`mod@room`] | ranking storage nodes for the placement of new segments: a pure decision |
//! | [`mod@region`] | a volume's cross-region replication state |
//! | [`mod@managed`] | the endpoints, expiry times and protection of volumes |
//! | [`branch_jobs`] | the jobs that fill masked and schema-only branches |
//! | [`mod@registry`] | the routers, engines and controllers that should run |
//! | [`mod@clock`] | the time on which the members agree |
//! | [`mod@backup`] | the backup of the metadata that storage nodes store |
//! | [`mod@witness`] | noticing metadata that went backwards: a pure decision |
//! | [`mod@rebuild`] | rebuilding a lost or outdated group |
//! | `duplicate_node` | detecting two live processes with one node id: a pure decision |
//! | `raft` | the only module that uses openraft: log store, snapshots, network |
//! | `server` | the TCP server for clients and peers, and the startup checks |
//! | [`mod@api`] | the wire protocol |
//! | [`mod@client`] | [`MetaClient`]: finds and follows the leader, with a deadline per call |
//! | [`mod@vitals`] | the messages with which health is measured and published |
//! | `console` | a web page that shows the cluster |
//! | `metrics` | Prometheus metrics |
//!
//! Invariants:
//! - **Safety depends only on epochs.** A lease only delays a *grant*; storage rejects every writer with an old volume epoch.
//! - **Every reply used for fencing is linearizable** (ReadIndex): [`MetaClient::volume`], [`MetaClient::cluster`],
//!   [`MetaClient::acquire_writer`], [`MetaClient::renew_lease`].
//! - **Ids are log indexes**, so they are never reused, even if a machine or a name is.

pub mod api;
pub mod backup;
pub mod branch_jobs;
pub mod client;
pub mod clock;
mod config;
mod console;
mod deprecated;
mod duplicate_node;
mod error;
mod facts;
pub mod lease;
pub mod limits;
pub mod managed;
mod metrics;
mod overload;
pub mod packed;
mod presence;
mod process;
pub mod promotion;
mod raft;
pub mod rebalance;
pub mod rebuild;
mod reconfiguration;
pub mod region;
pub mod registry;
pub mod replacement;
pub mod room;
mod server;
pub mod state;
pub mod topology;
mod types;
pub mod vitals;
pub mod witness;

pub use client::MetaClient;
pub use config::MetaConfig;
pub use console::{route_table as console_route_table, routes as console_routes, set_runbooks};
pub use error::{MetaError, Result};
pub use facts::{FAILOVER_ALERT_THRESHOLD, FAILOVER_WINDOW, name_swaps_of, recent_failover_counts};
pub use server::{run, run_with_rebalancing};
pub use sextant_redo::Origin;
pub use sextant_redo::groups::{Member, PgInfo, Replacement};
pub use state::{AuditClass, AuditRecord, EncryptionState, Event};
pub use types::{
    Candidate, CandidateReply, ClusterView, LeaseGrant, LeaseRenewal, MemberChange, MemberChangePlan,
    MetaMember, NodeInfo, Standby, Switchover, VolumeEngines, VolumeInfo, WriterInfo,
};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CandidateReply`")]
pub use self::CandidateReply as Attended;
#[deprecated(since = "0.3.0", note = "renamed to `EncryptionState`")]
pub use self::EncryptionState as Encryption;
#[deprecated(since = "0.3.0", note = "renamed to `LeaseGrant`")]
pub use self::LeaseGrant as Grant;
#[deprecated(since = "0.3.0", note = "renamed to `LeaseRenewal`")]
pub use self::LeaseRenewal as Renewal;
#[deprecated(since = "0.3.0", note = "renamed to `MemberChangePlan`")]
pub use self::MemberChangePlan as MembersPlan;
#[deprecated(since = "0.3.0", note = "renamed to `VolumeEngines`")]
pub use self::VolumeEngines as Engines;
