//! What leaves a writer's process: the world carries it, or checks it.

use bytes::Bytes;
use sextant_redo::wire::{Request, SegmentError};
use sextant_redo::{ApplyError, Lsn, Page, PageId};

use super::{ReadKind, Timer};
use crate::meta::Question;
use crate::schedule::Time;

/// What a writer wants done, or tells.
#[derive(Debug)]
pub(crate) enum Out {
    /// It wants a connection.
    Dial {
        link: u64,
        node: usize,
    },
    /// A frame on a connection; `to` is the node that gets it, unless that is the connection's own.
    Frame {
        link: u64,
        id: u64,
        request: Request,
        bytes: usize,
        to: Option<usize>,
    },
    /// It has closed a connection.
    Close {
        link: u64,
    },
    ToMeta {
        id: u64,
        request: Question,
    },
    Timer {
        after: Time,
        timer: Timer,
    },
    /// An opening is through.
    Opened {
        vdl: Lsn,
        base: Lsn,
    },
    /// A mini-transaction stands in the log.
    Logged {
        first: Lsn,
        cpl: Lsn,
        changes: Vec<(PageId, Lsn, u32)>,
    },
    /// One of another volume's log does, under the same LSNs.
    Copied {
        changes: Vec<(PageId, Lsn)>,
    },
    /// A volume that follows another one is to be opened again, with room for records up to there.
    Again {
        reach: Lsn,
    },
    /// The points moved.
    Points {
        vcl: Lsn,
        vdl: Lsn,
    },
    /// The client was told that its commit is durable.
    Acked {
        cpl: Lsn,
    },
    /// A copy has served a page.
    Served {
        page: PageId,
        read_point: Lsn,
        image: Bytes,
    },
    /// A copy has refused to.
    Refused {
        read_point: Lsn,
        floor: Lsn,
        error: SegmentError,
    },
    /// The client was given a page that it asked for when the VDL was `since`, or as of `at`.
    Read {
        page: PageId,
        since: Lsn,
        at: Option<Lsn>,
        image: Page,
        kind: ReadKind,
    },
    /// A statement has come that reads the newest state, and waits until that is known to be this writer's.
    Asked {
        statement: u64,
    },
    /// It is: by the lease at once, or because storage has confirmed it for that statement.
    Newest {
        statement: Option<u64>,
    },
    /// A replica was told that log is durable up to there, and has applied it.
    Heard {
        vdl: Lsn,
    },
    /// A page in a replica's cache, which has the log up to `applied`.
    Cached {
        page: PageId,
        applied: Lsn,
        image: Page,
    },
    /// A record does not fit a page in a replica's cache.
    Unfit {
        page: PageId,
        error: ApplyError,
    },
    /// The process ends.
    Ended {
        why: String,
    },
}
