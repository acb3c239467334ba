//! The output of a writer process, which the simulator's event loop delivers or checks.

use bytes::Bytes;
use sextant_redo::wire::{Request, SegmentError};
use sextant_redo::{ApplyError, Lsn, Page, PageId};

use super::{ReadKind, Timer};
use crate::meta::MetaCall;
use crate::schedule::Time;

/// An action that a writer requests, or an event that it reports for checking.
#[derive(Debug)]
pub(crate) enum WriterOutput {
    /// Opens a connection to a node.
    Dial {
        link: u64,
        node: usize,
    },
    /// Sends a frame on a connection. If `to` is set, that node receives it instead of the connection's own.
    Frame {
        link: u64,
        id: u64,
        request: Request,
        bytes: usize,
        to: Option<usize>,
    },
    /// Closes a connection.
    Close {
        link: u64,
    },
    ToMeta {
        id: u64,
        request: MetaCall,
    },
    Timer {
        after: Time,
        timer: Timer,
    },
    /// The volume was opened.
    Opened {
        vdl: Lsn,
        base: Lsn,
    },
    /// A mini-transaction was appended to the log.
    Logged {
        first: Lsn,
        cpl: Lsn,
        changes: Vec<(PageId, Lsn, u32)>,
    },
    /// A mini-transaction of another volume was appended, with its original LSNs.
    Copied {
        changes: Vec<(PageId, Lsn)>,
    },
    /// The follower volume must be reopened so that its writer can append records up to the LSN `reach`.
    Reopen {
        reach: Lsn,
    },
    /// The VCL or VDL advanced.
    Points {
        vcl: Lsn,
        vdl: Lsn,
    },
    /// A commit was acknowledged to the client.
    Acked {
        cpl: Lsn,
    },
    /// A copy has served a page.
    Served {
        page: PageId,
        read_point: Lsn,
        image: Bytes,
    },
    /// A copy has rejected a page read.
    Refused {
        read_point: Lsn,
        floor: Lsn,
        error: SegmentError,
    },
    /// The client received a page. It requested the version at `at`, or else the latest one when the VDL was `since`.
    Read {
        page: PageId,
        since: Lsn,
        at: Option<Lsn>,
        image: Page,
        kind: ReadKind,
    },
    /// A statement that needs the latest state has arrived and waits for the epoch to be confirmed.
    ConfirmationRequested {
        statement: u64,
    },
    /// The writer has confirmed that no newer writer exists. It relied on its lease if `statement` is `None`,
    /// and otherwise asked storage on behalf of that statement.
    Newest {
        statement: Option<u64>,
    },
    /// A replica learned that the log is durable up to `vdl`, and has applied it.
    ReplicaAdvanced {
        vdl: Lsn,
    },
    /// A page in the cache of a replica that has applied the log up to `applied`.
    Cached {
        page: PageId,
        applied: Lsn,
        image: Page,
    },
    /// A record could not be applied to a page in a replica's cache.
    ApplyFailed {
        page: PageId,
        error: ApplyError,
    },
    /// The process has used a rare mechanism, which the statistics count under this name.
    Reached(&'static str),
    /// The process is exiting.
    Ended {
        why: String,
    },
}
