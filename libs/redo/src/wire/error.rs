//! The errors that a storage node returns, and what the caller can do about each.

use crate::codec::{DecodeError, Reader, put_byte_string};
use crate::{ClusterId, Lsn, MembershipEpoch, NodeId, SegmentId, VolumeEpoch};

use super::message::{lsn, put_segment, put_u64, segment};

const MAX_TEXT: usize = 4096;

/// A storage node's error reply.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum SegmentError {
    /// A newer writer has opened the volume. The caller has lost it for good and must stop.
    #[error(
        "fenced: the volume is open under epoch {current}; this writer's epoch is superseded and it must stop"
    )]
    Fenced {
        /// The segment's epoch.
        current: VolumeEpoch,
    },
    /// The protection group's members have changed. Fetch the current members from the metadata service and
    /// retry.
    #[error("membership epoch is {current} now; refresh the members of the protection group and try again")]
    StaleMembership {
        /// The segment's membership epoch.
        current: MembershipEpoch,
    },
    /// The node has no such segment. Nothing was written.
    #[error("no segment {segment:?} on this node")]
    UnknownSegment { segment: SegmentId },
    /// The segment lacks log below the read point. Try another copy.
    #[error("segment is complete only up to LSN {scl}; read from another copy")]
    NotComplete {
        /// The segment's SCL.
        scl: Lsn,
    },
    /// The page versions at this read point have been garbage collected.
    #[error("read point is below {pgmrpl}, the oldest LSN that is still retained")]
    ReadPointTooOld {
        /// The lowest LSN at which pages can still be read.
        pgmrpl: Lsn,
    },
    /// The stored bytes are damaged. The copy is not served; ask another one.
    #[error("data is damaged on this node: {what}; read from another copy")]
    Damaged {
        /// A description of the damage and its location.
        what: String,
    },
    /// The device is full. New log is rejected until space is freed, but reads continue.
    #[error("device full: log writes are rejected until space is freed; reads continue")]
    DeviceFull,
    /// Too many requests are queued. Nothing was written; try again later.
    #[error("the storage node is overloaded: try again")]
    Overloaded,
    /// The request is malformed or breaks a rule of the protocol. Nothing was written.
    #[error("bad request: {what}")]
    BadRequest {
        /// A description of the problem.
        what: String,
    },
    /// The node belongs to a different cluster than the caller expected.
    #[error("this node belongs to cluster {ours:?}")]
    WrongCluster {
        /// The node's cluster.
        ours: ClusterId,
    },
    /// The node has a different ID than the caller expected.
    #[error("the request is for another node; this node is {ours:?}")]
    WrongNode {
        /// The node's actual ID.
        ours: NodeId,
    },
    /// The node is stopping, as it does after a failed write or flush.
    #[error("the node is stopping: {what}")]
    Stopping {
        /// The reason for stopping.
        what: String,
    },
}

impl SegmentError {
    /// Whether the same request may succeed later or at another copy.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        !matches!(
            self,
            SegmentError::Fenced { .. }
                | SegmentError::BadRequest { .. }
                | SegmentError::WrongCluster { .. }
                | SegmentError::ReadPointTooOld { .. }
        )
    }

    pub(super) fn encode(&self, out: &mut Vec<u8>) {
        let mut number = |tag: u8, value: u64| {
            out.push(tag);
            put_u64(out, value);
        };
        match self {
            SegmentError::Fenced { current } => number(1, current.0),
            SegmentError::StaleMembership { current } => number(2, current.0),
            SegmentError::UnknownSegment { segment } => {
                out.push(3);
                put_segment(out, *segment);
            }
            SegmentError::NotComplete { scl } => number(4, scl.0),
            SegmentError::ReadPointTooOld { pgmrpl } => number(5, pgmrpl.0),
            SegmentError::Damaged { what } => put_text(out, 6, what),
            SegmentError::DeviceFull => out.push(7),
            SegmentError::Overloaded => out.push(8),
            SegmentError::BadRequest { what } => put_text(out, 9, what),
            SegmentError::WrongCluster { ours } => {
                out.push(10);
                out.extend_from_slice(&ours.0.to_le_bytes());
            }
            SegmentError::WrongNode { ours } => number(11, ours.0),
            SegmentError::Stopping { what } => put_text(out, 12, what),
        }
    }

    pub(super) fn decode(r: &mut Reader<'_>) -> Result<SegmentError, DecodeError> {
        Ok(match r.u8()? {
            1 => SegmentError::Fenced { current: VolumeEpoch(r.u64()?) },
            2 => SegmentError::StaleMembership { current: MembershipEpoch(r.u64()?) },
            3 => SegmentError::UnknownSegment { segment: segment(r)? },
            4 => SegmentError::NotComplete { scl: lsn(r)? },
            5 => SegmentError::ReadPointTooOld { pgmrpl: lsn(r)? },
            6 => SegmentError::Damaged { what: text(r)? },
            7 => SegmentError::DeviceFull,
            8 => SegmentError::Overloaded,
            9 => SegmentError::BadRequest { what: text(r)? },
            10 => SegmentError::WrongCluster { ours: ClusterId(r.u128()?) },
            11 => SegmentError::WrongNode { ours: NodeId(r.u64()?) },
            12 => SegmentError::Stopping { what: text(r)? },
            tag => {
                return Err(DecodeError::UnknownTag { what: "segment error", tag: u64::from(tag) });
            }
        })
    }
}

fn put_text(out: &mut Vec<u8>, tag: u8, text: &str) {
    out.push(tag);
    let end = (0..=text.len().min(MAX_TEXT)).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
    put_byte_string(out, &text.as_bytes()[..end]);
}

fn text(r: &mut Reader<'_>) -> Result<String, DecodeError> {
    Ok(String::from_utf8_lossy(r.byte_string(MAX_TEXT, "error text")?).into_owned())
}
