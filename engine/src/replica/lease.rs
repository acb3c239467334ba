//! The lease on a replica's snapshots: the writer's promise to retain their row versions until a time on the replica's own clock,
//! even if the connection breaks. With it, a replica that has missed the end of a writer's log shows the next writer that this
//! log removed nothing that it needs.
//!
//! | kind | message | payload |
//! | --- | --- | --- |
//! | 78 | [`LeaseMessage::Request`] | u64, little-endian |
//! | 79 | [`LeaseMessage::Grant`] | u64, little-endian |
//! | 80 | [`Claim`] | JSON |
//!
//! Builds that do not know these kinds skip them.

use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};
use sextant_redo::VolumeEpoch;
use sextant_redo::frame::{self, Frame};

const REQUEST: u8 = 78;
const GRANT: u8 = 79;
const CLAIM: u8 = 80;

/// A lease that a replica has.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Lease {
    /// The epoch of the writer that granted it.
    pub(super) epoch: VolumeEpoch,
    pub(super) until: Instant,
}

/// What a replica sends before its handshake. By sending it, the replica also says that the oldest snapshot which it reports is
/// never one that a writer has invalidated.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Claim {
    /// The epoch of its last lease and the milliseconds until that ends, which are negative if it has ended.
    pub(super) lease: Option<(VolumeEpoch, i64)>,
}

impl Claim {
    pub(super) fn at(now: Instant, lease: Option<Lease>) -> Claim {
        let millis = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        let left = |until: Instant| {
            millis(until.saturating_duration_since(now)) - millis(now.saturating_duration_since(until))
        };
        Claim { lease: lease.map(|lease| (lease.epoch, left(lease.until))) }
    }
}

/// Times are milliseconds on the replica's clock, since it opened the connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LeaseMessage {
    /// The replica asks for a lease, and gives its present time.
    Request(u64),
    /// The writer grants a lease until this time.
    Grant(u64),
    Claim(Claim),
}

impl LeaseMessage {
    pub(super) fn encode(self, out: &mut Vec<u8>) {
        match self {
            LeaseMessage::Request(ms) => frame::encode(out, REQUEST, 0, &ms.to_le_bytes()),
            LeaseMessage::Grant(ms) => frame::encode(out, GRANT, 0, &ms.to_le_bytes()),
            LeaseMessage::Claim(claim) => {
                frame::encode(out, CLAIM, 0, &serde_json::to_vec(&claim).unwrap_or_default());
            }
        }
    }

    /// Decodes a frame, if it is such a message.
    pub(super) fn decode(frame: &Frame) -> Option<LeaseMessage> {
        let millis = || frame.payload.first_chunk().copied().map(u64::from_le_bytes);
        match frame.kind {
            REQUEST => millis().map(LeaseMessage::Request),
            GRANT => millis().map(LeaseMessage::Grant),
            CLAIM => serde_json::from_slice(&frame.payload).ok().map(LeaseMessage::Claim),
            _ => None,
        }
    }
}
