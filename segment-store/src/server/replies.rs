//! Routes replies to their connections. A reply to a closed connection is dropped.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;

use sextant_redo::wire::{Reply, SegmentError};

use super::ReplySink;
use crate::core::ReplyAddress;
use crate::metrics::METRICS;

/// The reply sink of each open connection.
#[derive(Default)]
pub(crate) struct Replies {
    sinks: RefCell<BTreeMap<u64, Rc<dyn ReplySink>>>,
}

impl Replies {
    /// Sends replies on connection `id` to `sink` from now on.
    pub(crate) fn open(&self, id: u64, sink: Rc<dyn ReplySink>) {
        self.sinks.borrow_mut().insert(id, sink);
    }

    /// Removes the sink of a closed connection.
    pub(crate) fn close(&self, id: u64) {
        self.sinks.borrow_mut().remove(&id);
    }

    /// Buffers a reply until the next flush of its connection.
    pub(crate) fn push(&self, ticket: ReplyAddress, reply: &Reply) {
        if let Reply::Error(error) = reply {
            METRICS.error(error_kind(error));
        }
        if let Some(sink) = self.sinks.borrow().get(&ticket.connection) {
            sink.push(ticket.request, reply);
        }
    }

    /// Sends a connection's buffered replies.
    pub(crate) fn flush(&self, connection: u64) {
        if let Some(sink) = self.sinks.borrow().get(&connection) {
            sink.flush();
        }
    }

    /// Sends a connection's replies at the end of this event loop iteration, together with any added until then.
    pub(crate) fn flush_soon(&self, connection: u64) {
        if let Some(sink) = self.sinks.borrow().get(&connection) {
            sink.flush_soon();
        }
    }

    pub(crate) fn close_all(&self) {
        self.sinks.borrow_mut().clear();
    }
}

/// Returns the metric label for an error.
fn error_kind(error: &SegmentError) -> &'static str {
    match error {
        SegmentError::Fenced { .. } => "fenced",
        SegmentError::StaleMembership { .. } => "stale_membership",
        SegmentError::UnknownSegment { .. } => "unknown_segment",
        SegmentError::NotComplete { .. } => "not_complete",
        SegmentError::ReadPointTooOld { .. } => "read_point_too_old",
        SegmentError::Damaged { .. } => "damaged",
        SegmentError::DeviceFull => "device_full",
        SegmentError::Overloaded => "overloaded",
        SegmentError::BadRequest { .. } => "bad_request",
        SegmentError::WrongCluster { .. } => "wrong_cluster",
        SegmentError::WrongNode { .. } => "wrong_node",
        SegmentError::Stopping { .. } => "stopping",
        _ => "other",
    }
}
