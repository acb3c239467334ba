//! Read replicas: engines that apply the writer's log to their cache and read pages from the same storage.
//!
//! | file | purpose |
//! | --- | --- |
//! | `serve` | the writer's side: streams the log over an upgraded HTTP connection |
//! | `compress` | compresses large batches of that stream |
//! | `hold` | how long the writer retains versions for a replica's old snapshots |
//! | `lease`, `takeover` | how a replica's snapshots outlast a change of writer |
//! | `link` | the replica's side of the connection |
//! | `replay` | applies the writer's messages, and missed log from storage, to cached pages |
//! | `writer` | asks the writer for its latest commit, for consistent reads |
//! | `follow` | the replica's main loop, including reconnection after a failover |

mod compress;
mod follow;
mod hold;
mod lease;
mod link;
mod replay;
mod serve;
mod takeover;
mod writer;

pub(crate) use follow::Replica;
pub(crate) use link::Link;
pub(crate) use replay::Replay;
pub(crate) use serve::{ReplicationSource, serve_follower};
pub(crate) use takeover::{Takeover, expect_replicas};
pub(crate) use writer::{serve_newest, serve_running};

/// The protocol name in the HTTP `Upgrade` header.
const PROTOCOL: &str = "sextant-follow";

/// Returns the Unix time in microseconds, which is used to measure replica lag.
pub(crate) fn now_micros() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_micros()).unwrap_or(i64::MAX)
}
