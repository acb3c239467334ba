//! The metadata service: who is a member, where the six copies of each protection group lie, which epoch is current and
//! who may write. Three processes, one Raft group, durable in `redb`. Never on the data path: an open volume commits and
//! reads while this service is down; it is asked when a volume is opened, grown, or a writer renews its lease.
//!
//! | module | idea |
//! | --- | --- |
//! | [`mod@state`] | the metadata as a pure state machine: commands in, typed answers out |
//! | [`mod@lease`] | writer leases as the leader sees them: a pure core over monotonic time |
//! | [`mod@promotion`] | who becomes the writer next: a pure core over monotonic time |
//! | `overload` | how much longer elections and failovers wait while processes run late: pure cores over monotonic time |
//! | [`mod@packed`] | a volume's protection groups in a form that does not grow with their number |
//! | `presence` | who is there and what their builds know: a pure core over monotonic time |
//! | [`mod@replacement`] | which silent storage nodes the leader replaces by itself: a pure decision |
//! | `facts` | what is so now, in words: what the history of events is made of |
//! | `regroup` | which step brings the Raft group to the members that are wanted: a pure decision |
//! | [`mod@room`] | which storage nodes get new copies first: a pure decision |
//! | [`mod@region`] | what a volume has to do with those of other regions |
//! | `rivals` | two live processes with one node id: a pure decision |
//! | `raft` | the one place that names openraft: log store, snapshots, network |
//! | `server` | one TCP port for clients and peers, start-up and its refusals |
//! | [`mod@api`] | what clients and members say to each other |
//! | [`mod@client`] | [`MetaClient`]: finds the leader, follows it, gives up at a deadline |
//! | `console` | a page that shows the cluster |
//! | `metrics` | what is counted |
//!
//! What must hold:
//! - **Safety is by epoch alone.** A lease only delays a *grant*; storage refuses every writer with an old volume epoch.
//! - **Every answer that fences is linearizable** (ReadIndex): [`MetaClient::volume`], [`MetaClient::cluster`],
//!   [`MetaClient::acquire_writer`], [`MetaClient::renew`].
//! - **Ids are log indexes**: never reused, even when a machine or a name is.

pub mod api;
pub mod client;
mod config;
mod console;
mod error;
mod facts;
pub mod lease;
mod metrics;
mod overload;
pub mod packed;
mod presence;
mod process;
pub mod promotion;
mod raft;
pub mod region;
mod regroup;
pub mod replacement;
mod rivals;
pub mod room;
mod server;
pub mod state;
mod types;

pub use client::MetaClient;
pub use config::MetaConfig;
pub use error::{MetaError, Result};
pub use facts::{FAILOVER_WINDOW, FAILOVERS_REPEAT, recent_failovers, renamed_at_ms};
pub use server::run;
pub use sextant_redo::Origin;
pub use state::{AuditClass, AuditRecord, Encryption, Event};
pub use types::{
    Attended, Candidate, ClusterView, Engines, Grant, Member, MemberChange, MembersPlan, MetaMember,
    NodeInfo, PgInfo, Renewal, Replacement, Standby, Switchover, VolumeInfo, WriterInfo,
};
