//! The Raft group. This is the only module that uses openraft (a pinned alpha version; an upgrade needs a decision record and a
//! full test run). The rest of the crate uses [`Group`] to propose a command, wait for a linearizable read, and find the leader.
//!
//! The pitfalls of openraft, and how each is handled:
//!
//! 1. *Vote and log I/O must be ordered, without holes, with callbacks after the flush.* One thread performs all writes
//!    ([`disk::Disk`]) in order of arrival, makes each batch durable with one commit, and runs the callbacks in that order.
//!    [`log_store`] refuses to open a log with a hole. openraft's own `Suite` is run against the store.
//! 2. *Reads must not go back in time after a restart.* The committed id is saved through the same queue, a restarted leader must
//!    be re-elected (`enable_leader_restore` is off), and every reply waits for ReadIndex.
//! 3. *Damaged or wiped storage is undefined behaviour.* Every value carries a CRC32C over its key and bytes, and damage stops the
//!    process. An empty folder that once belonged to the group, or a different folder under a known member id, is rejected at
//!    startup ([`crate::server`]). A folder that was restored from an old copy catches up ([`rollback`]).
//! 4. *Ids must not be reused.* Ids are log indexes ([`crate::state`]). A member id is bound to its folder's uuid before the
//!    member may vote, and stays on record after the member has left.
//! 5. *Membership changes must not overlap or stay half-done.* Only the leader's background task changes the members, one step at
//!    a time, towards the membership in the log ([`crate::reconfiguration`]). A joint configuration left by a dead leader is finished
//!    first.
//! 6. *Snapshots are built while `apply` runs.* The builder owns a copy of the state. The snapshot is one atomic redb transaction,
//!    and the log is purged only after it, through the same queue. A snapshot is discarded if a newer one was installed while it
//!    was being built ([`machine`]).
//! 7. *An RPC without a timeout blocks replication.* Each RPC has a timeout, which includes connecting. Its connection outlives
//!    it, and is dropped only when the peer has not responded for seconds ([`network`], [`link`]).
//! 8. *Reads used for fencing need ReadIndex.* See [`Group::read_barrier`]; nothing uses a leader lease. A leader that has not
//!    recently heard from a quorum rejects commands immediately, with a retryable error.
//! 9. *Holding a borrow of `metrics()` blocks the Raft core.* The value is always cloned in the same expression.
//! 10. *Every responder must be answered, and `apply` must be pure.* See [`machine`] and [`crate::state`].
//! 11. *Two leaders may share a term.* Where leadership matters (leases), the term comes from the read barrier. One process leads
//!     a term at most once, so (this process, term) identifies one leadership.
//! 12. *Data is fenced by the volume epoch*, never by leadership: [`crate::state::Command::Acquire`] compares and sets it.

mod acknowledgements;
mod directory;
mod disk;
mod disk_health;
mod generation;
mod group;
mod levels;
mod link;
mod log_store;
mod machine;
mod members;
mod network;
mod proposal;
mod rollback;
mod store;
#[cfg(test)]
pub(crate) mod tests;
mod wire;

pub(crate) use generation::superseded;
pub(crate) use group::{COMMAND_MAX, Group, Leadership, starting_reply};
pub(crate) use members::RaftMember;
pub(crate) use proposal::Proposal;
pub(crate) use store::Store;
pub(crate) use wire::{KIND_RAFT_REPLY, SNAPSHOT_MAX, is_rpc, is_snapshot_part};

use crate::state::CommandResult;

openraft::declare_raft_types!(
    /// The openraft type configuration of the metadata group.
    pub(crate) Types:
        D = Proposal,
        R = CommandResult,
        NodeId = u64,
        Node = openraft::BasicNode,
);

/// The handle to the openraft instance.
type Raft = openraft::Raft<Types, machine::Machine>;
type LogId = openraft::type_config::alias::LogIdOf<Types>;
type Vote = openraft::type_config::alias::VoteOf<Types>;
type Entry = openraft::type_config::alias::EntryOf<Types>;
type Membership = openraft::type_config::alias::StoredMembershipOf<Types>;
type SnapshotMeta = openraft::type_config::alias::SnapshotMetaOf<Types>;
