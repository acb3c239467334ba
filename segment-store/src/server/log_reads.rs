//! Serves log reads: the links between records for an engine that opens the volume, and whole batches for a segment that is
//! catching up.

use std::rc::Rc;

use bytes::Bytes;
use sextant_redo::batch::truncate_after;
use sextant_redo::wire::{Reply, SegmentError};
use sextant_redo::{Batch, Lsn, RecordLinks};

use crate::core::{LogPlan, LogReadLimit, ReplyAddress, StoredBatch};
use crate::log::NodeLog;

use super::ReadServer;

impl ReadServer {
    /// Serves a log read in a separate task, because it may need disk I/O.
    pub(crate) fn serve_log(self: &Rc<Self>, ticket: ReplyAddress, plan: LogPlan) {
        let pin = self.pages.pins.pin();
        let task = self.clone();
        self.host.spawn(Box::pin(async move {
            let reply = match plan.wanted {
                LogReadLimit::Links(max) => links(&task.log, &plan, max as usize).await,
                LogReadLimit::Batches(_) => batches(&task.log, &plan).await,
            };
            let reply = reply.unwrap_or_else(|error| {
                tracing::error!(%error, "cannot read the requested log from disk");
                Reply::Error(error)
            });
            drop(pin);
            task.replies.push(ticket, &reply);
            task.replies.flush(ticket.connection);
        }));
    }
}

/// Reads a plan's batches with a few large transfers. A batch whose transfer failed has no bytes.
async fn read_ahead<'a>(
    log: &NodeLog,
    plan: &'a LogPlan,
) -> impl Iterator<Item = (&'a StoredBatch, Option<Bytes>)> + use<'a> {
    plan.batches.iter().zip(log.read_batches(&plan.batches, async |run| log.read_run(run).await).await)
}

/// Verifies a batch and removes its records that are truncated or above `up_to`. A batch that did not arrive intact is reread
/// individually, which also yields a precise error.
async fn live_batch(
    log: &NodeLog,
    (stored, read): (&StoredBatch, Option<Bytes>),
    up_to: Lsn,
) -> Result<Option<Batch>, SegmentError> {
    let damaged = |what: String| SegmentError::Damaged { what };
    let read = read.and_then(|bytes| Batch::decode(&bytes).ok());
    let batch = match read.filter(|batch| batch.bytes().len() == stored.len as usize) {
        Some(batch) => batch,
        None => {
            let bytes = log.read_batch(stored.at, stored.len).await?;
            Batch::decode(&bytes).map_err(|error| damaged(error.to_string()))?
        }
    };
    let last = stored.last.min(up_to);
    if last >= batch.header().last {
        return Ok(Some(batch));
    }
    match truncate_after(&batch, last) {
        Some(cut) => Batch::decode(&cut).map(Some).map_err(|error| damaged(error.to_string())),
        None => Ok(None),
    }
}

async fn links(log: &NodeLog, plan: &LogPlan, max: usize) -> Result<Reply, SegmentError> {
    let mut links: Vec<RecordLinks> = Vec::new();
    let mut after = plan.after;
    for stored in read_ahead(log, plan).await {
        let Some(batch) = live_batch(log, stored, plan.up_to).await? else {
            continue;
        };
        let new = batch.records().flatten().map(|(_, record)| record.links).filter(|link| link.lsn > after);
        links.extend(new.take(max - links.len()));
        after = links.last().map_or(after, |link| link.lsn);
        if links.len() == max {
            break;
        }
    }
    let complete = after >= plan.scl;
    Ok(Reply::Chain { links, complete })
}

async fn batches(log: &NodeLog, plan: &LogPlan) -> Result<Reply, SegmentError> {
    let mut parts: Vec<Bytes> = Vec::new();
    let mut last = plan.after;
    for stored in read_ahead(log, plan).await {
        if let Some(batch) = live_batch(log, stored, plan.up_to).await? {
            last = last.max(batch.header().last);
            parts.push(batch.bytes().clone());
        }
    }
    Ok(Reply::Log { batches: Bytes::from(parts.concat()), last })
}
