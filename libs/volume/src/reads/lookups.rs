//! Reads the LSNs of pages, and the log that a replica has missed. No statement waits for these reads, so they
//! try one copy after another without hedging.

use bytes::Bytes;
use sextant_redo::wire::{Reply, Request, SegmentError};
use sextant_redo::{FeatureLevel, Lsn, PageId, PgId};

use super::copies::{Copies, Failure, ReadKind, ReadPoint};
use super::lane::Lane;
use crate::VolumeError;
use crate::calls::CallError;

/// A request for a group's durable log in `(after, up_to]`.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LogRead {
    pub(crate) pg: PgId,
    pub(crate) after: Lsn,
    pub(crate) up_to: Lsn,
    pub(crate) max_bytes: u32,
}

const LOOKUP: ReadKind = ReadKind { level: FeatureLevel::LARGE_VOLUMES, ..ReadKind::PAGE };

impl Lane {
    /// Returns the LSNs of pages of one group, or `None` if no copy answers.
    pub(super) async fn read_lsns(&self, pages: Vec<PageId>) -> Option<Vec<Lsn>> {
        let (pg, count) = (self.setup.geometry.pg_for_page(*pages.first()?), pages.len());
        let Copies { segment, epochs, at, nodes } =
            self.copies_for(pg, None, LOOKUP, &mut Failure::none_asked())?;
        let request = Request::ReadPageLsns { segment, epochs, required_scl: at.required_scl, pages };
        for node in nodes {
            if let Ok(Reply::PageLsns(lsns)) = self.call(node, &request).await
                && lsns.len() == count
            {
                return Some(lsns);
            }
        }
        None
    }

    /// Returns the wanted batches, or `None` if storage no longer has them or is too old to serve them.
    pub(super) async fn read_log(&self, wanted: LogRead) -> Result<Option<Bytes>, VolumeError> {
        let LogRead { pg, after, up_to, max_bytes } = wanted;
        let (at, mut failure) = (Some(ReadPoint { lsn: up_to, required_scl: up_to }), Failure::none_asked());
        let unavailable = || VolumeError::NoQuorum { pg, what: "read its log", answered: 0, needed: 1 };
        let Copies { segment, epochs, nodes, .. } =
            self.copies_for(pg, at, LOOKUP, &mut failure).ok_or_else(unavailable)?;
        let mut is_gone = nodes.is_empty()
            && self
                .copies_for(pg, at, ReadKind::PAGE, &mut failure)
                .is_some_and(|older| !older.nodes.is_empty());
        // A copy answers the first request only if it knows the truncation ranges. Any other could send void log.
        let check = Request::ReadPageLsns { segment, epochs, required_scl: up_to, pages: Vec::new() };
        let read = Request::ReadLog { segment, epochs, after, up_to, max_bytes };
        let mut has_silent_copy = false;
        for node in nodes {
            let checked = self.call(node, &check).await;
            let answer = if checked.is_ok() { self.call(node, &read).await } else { checked };
            match answer {
                Ok(Reply::Log { batches, .. }) => return Ok(Some(batches)),
                Err(CallError::Refused(SegmentError::ReadPointTooOld { .. })) => is_gone = true,
                Err(CallError::Down | CallError::TimedOut) => has_silent_copy = true,
                _ => {}
            }
        }
        if is_gone && !has_silent_copy { Ok(None) } else { Err(unavailable()) }
    }
}
