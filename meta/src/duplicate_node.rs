//! Detects two live processes with one node id, which happens when a copy of a storage node's data folder is
//! started. The serving process stays, the other is rejected, and both log the conflict. This module does no
//! I/O.
//!
//! At first, a node that restarted at another address is indistinguishable from a duplicate. A process that
//! registers a known node from a new address therefore waits until the registered process has been silent for
//! [`GONE`], and is rejected if that process keeps sending heartbeats.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::time::Duration;

use sextant_redo::NodeId;

use crate::lease::MonotonicTime;
use crate::{MetaError, Result};

/// The silence after which a process is presumed dead: four missed heartbeats.
const GONE: Duration = Duration::from_secs(2);
/// The number of heartbeats that the registered process must send after a duplicate's first attempt, to prove
/// that both processes are alive. One is not enough, because that heartbeat may have been in flight when its
/// sender was killed.
const PROOF: u32 = 2;
/// Registration attempts from one address count as the same process if they are at most this far apart. A
/// waiting process retries much sooner.
const AGAIN: Duration = Duration::from_secs(1);
/// How long after a duplicate's last registration attempt the heartbeat replies keep warning the registered
/// process about the duplicate.
const TOLD: Duration = Duration::from_secs(60);

/// The processes that tried to register as a node that is already running, by node.
#[derive(Debug, Default)]
pub(crate) struct DuplicateNodes(BTreeMap<NodeId, DuplicateProcess>);

#[derive(Debug)]
struct DuplicateProcess {
    /// The duplicate's process ID, if it sent one, and its address.
    process: (Option<u64>, SocketAddr),
    /// The time of the duplicate's last attempt.
    at: MonotonicTime,
    /// The number of heartbeats from the registered process since the duplicate's first attempt.
    beats: u32,
}

impl DuplicateNodes {
    /// Decides whether a process may register as `node`. `recorded` is the address of the process that is
    /// already registered, and `heard` is the time of its last heartbeat. A retryable error means that it is
    /// not known yet whether that process is alive.
    pub(crate) fn claim(
        &mut self,
        node: NodeId,
        process: (Option<u64>, SocketAddr),
        (recorded, heard): (SocketAddr, MonotonicTime),
        now: MonotonicTime,
    ) -> Result<()> {
        let silence = now.saturating_sub(heard);
        if silence >= GONE {
            self.0.remove(&node);
            return Ok(());
        }
        let addr = process.1;
        let rival = self.0.entry(node).or_insert(DuplicateProcess { process, at: now, beats: 0 });
        // Reset the heartbeat count when a different process tries to register: earlier heartbeats do not
        // prove that the registered process is still alive.
        if rival.process != process || now.saturating_sub(rival.at) > AGAIN {
            *rival = DuplicateProcess { process, at: now, beats: 0 };
        }
        rival.at = now;
        if rival.beats < PROOF {
            return Err(MetaError::unavailable(format!(
                "storage node {node} sent a heartbeat from {recorded} {} ms ago; it can move to {addr} once those heartbeats stop",
                silence.as_millis()
            )));
        }
        Err(MetaError::refused(format!(
            "storage node {node} runs at {recorded}, and this process at {addr} has a copy of its data folder; nothing was \
             changed. Stop one of the two: a copy cannot become another node, so give this process an empty folder"
        )))
    }

    /// Records a heartbeat from the registered process. Returns the address of a confirmed duplicate, if there is one.
    pub(crate) fn record_heartbeat(&mut self, node: NodeId, now: MonotonicTime) -> Option<SocketAddr> {
        let rival = self.0.get_mut(&node)?;
        if now.saturating_sub(rival.at) > TOLD {
            self.0.remove(&node);
            return None;
        }
        rival.beats = rival.beats.saturating_add(1);
        (rival.beats >= PROOF).then_some(rival.process.1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NODE: NodeId = NodeId(7);

    fn ms(ms: u64) -> MonotonicTime {
        Duration::from_millis(ms)
    }

    fn addr(port: u16) -> SocketAddr {
        ([10, 0, 0, 1], port).into()
    }

    #[test]
    fn a_copy_of_a_node_that_lives_is_refused_and_both_hear_of_it() {
        let mut duplicates = DuplicateNodes::default();
        let mut claim =
            |heard, now| duplicates.claim(NODE, (Some(2), addr(2)), (addr(1), ms(heard)), ms(now));
        assert!(claim(100, 200).unwrap_err().is_retryable(), "it may have been killed just now");
        assert_eq!(duplicates.record_heartbeat(NODE, ms(600)), None, "this one may have been on its way");
        let mut claim =
            |heard, now| duplicates.claim(NODE, (Some(2), addr(2)), (addr(1), ms(heard)), ms(now));
        assert!(claim(600, 700).unwrap_err().is_retryable());
        assert_eq!(duplicates.record_heartbeat(NODE, ms(1100)), Some(addr(2)));
        let refused = duplicates.claim(NODE, (Some(2), addr(2)), (addr(1), ms(1100)), ms(1200)).unwrap_err();
        let text = refused.to_string();
        assert!(
            !refused.is_retryable() && text.contains("10.0.0.1:1") && text.contains("10.0.0.1:2"),
            "{text}"
        );
        assert_eq!(duplicates.record_heartbeat(NODE, ms(1600)), Some(addr(2)));
        assert_eq!(duplicates.record_heartbeat(NODE, ms(90_000)), None, "it is gone for long");
    }

    #[test]
    fn a_node_that_moved_is_taken_once_its_old_place_is_silent() {
        let mut duplicates = DuplicateNodes::default();
        let mut claim = |now| duplicates.claim(NODE, (Some(2), addr(2)), (addr(1), ms(100)), ms(now));
        assert!(claim(200).unwrap_err().is_retryable());
        assert!(claim(2099).unwrap_err().is_retryable());
        assert_eq!(claim(2100), Ok(()));
        assert_eq!(duplicates.record_heartbeat(NODE, ms(2200)), None);
    }

    #[test]
    fn each_newcomer_is_judged_by_what_is_heard_after_it_came() {
        let mut duplicates = DuplicateNodes::default();
        let mut claim = |process, port, now| {
            duplicates
                .claim(NODE, (process, addr(port)), (addr(1), ms(1000)), ms(now))
                .unwrap_err()
                .is_retryable()
        };
        assert!(claim(Some(2), 2, 900));
        duplicates.record_heartbeat(NODE, ms(950));
        duplicates.record_heartbeat(NODE, ms(1000));
        let mut claim = |process, port, now| {
            duplicates
                .claim(NODE, (process, addr(port)), (addr(1), ms(1000)), ms(now))
                .unwrap_err()
                .is_retryable()
        };
        assert!(!claim(Some(2), 2, 1001), "both live");
        assert!(
            claim(Some(3), 2, 1002),
            "another one at that address: the one on record may just have been killed for it"
        );
        assert!(claim(Some(3), 3, 1003));
        assert!(
            claim(None, 3, 1004) && claim(None, 3, 2500),
            "older builds do not say which process they are"
        );
    }
}
