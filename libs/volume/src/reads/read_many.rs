//! Reads several pages of one protection group in one request. Each eligible copy is tried at most once, and pages that none
//! returns are left to single-page reads.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::join_all;
use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::excerpt::Selection;
use sextant_redo::wire::{PageResult, Reply, Request};
use sextant_redo::{Feature, NodeId, PageId, StatementId};

use super::copies::{CopyResponse, Failure, PageRequest, ReadKind, ReadPoint};
use super::lane::Lane;
use crate::host::timeout;
use crate::metrics::METRICS;

/// How long a branch's own pages wait for those of its origin, which are then left to single-page reads.
const ORIGIN_PATIENCE: Duration = Duration::from_secs(1);

/// A request to read several pages together.
#[derive(Debug)]
pub(crate) struct PagesRead {
    /// The pages, all in one protection group and at most [`Request::READ_PAGES_MAX`].
    pub(crate) pages: Vec<PageId>,
    /// The read point, or `None` for the current VDL.
    pub(crate) at: Option<ReadPoint>,
    /// The statement that needs the pages, if any.
    pub(crate) statement: Option<StatementId>,
    /// If set, the node returns filtered pages instead of full images.
    pub(crate) selection: Option<Arc<Selection>>,
}

/// A copy's reply to a multi-page read.
#[derive(Debug)]
pub(crate) struct PagesReply {
    pub(crate) from: NodeId,
    /// One image or filtered page per requested page. They are not verified yet, because that would slow down the lane's
    /// thread.
    pub(crate) reply: Reply,
}

impl Lane {
    /// Reads several pages at the current VDL, or at an earlier point; `None` if no copy answers.
    pub(super) async fn read_pages(&self, wanted: PagesRead) -> Option<PagesReply> {
        let PagesRead { pages, at, statement, selection } = wanted;
        let (pg, count) = (self.setup.geometry.pg_for_page(*pages.first()?), pages.len());
        let mut failure = Failure::none_asked();
        let needs = if selection.is_some() { Feature::Excerpts } else { Feature::ReadPages };
        let kind = ReadKind { pages: count, level: needs.level(), is_pushdown: selection.is_some() };
        let copies = self.copies_for(pg, at, kind, &mut failure)?;
        let request = Request::ReadPages {
            segment: copies.segment,
            epochs: copies.epochs,
            read_point: copies.at.lsn,
            required_scl: copies.at.required_scl,
            pages,
            selection,
        };
        let question = PageRequest { request, statement };
        let accept = |answer, _: &mut Failure| self.take_pages(answer, (count, needs), statement);
        let mut came = self.read_from_copies(copies, &question, &mut failure, accept).await;
        match &mut came {
            Some(PagesReply { reply: Reply::PageResults(results), .. }) => {
                if let Request::ReadPages { pages, .. } = &question.request {
                    self.fill_from_origin(pages, results).await;
                }
            }
            Some(_) => {}
            None => tracing::debug!(
                pages = count,
                last = failure.last,
                "multi-page read failed; falling back to single-page reads"
            ),
        }
        came
    }

    /// Replaces the pages that a branch has not written with those of its origin.
    async fn fill_from_origin(&self, pages: &[PageId], results: &mut [PageResult]) {
        let Some(origin) = &self.setup.origin else { return };
        let unwritten = pages.iter().zip(results).filter(|(_, result)| **result == PageResult::Zero);
        let reads = unwritten.map(|(page, result)| {
            *result = PageResult::Failed;
            async move {
                if let Ok(found) = origin.read_page(*page).await {
                    *result = PageResult::Image(Bytes::from(found.0 as Box<[u8]>));
                }
            }
        });
        timeout(&*self.host, ORIGIN_PATIENCE, join_all(reads.collect::<Vec<_>>())).await;
    }

    fn take_pages(
        &self,
        CopyResponse { node, reply, time }: CopyResponse,
        (count, kind): (usize, Feature),
        statement: Option<StatementId>,
    ) -> Result<PagesReply, String> {
        let from = self.core.borrow().nodes[node].route.id;
        let label = from.to_string();
        let failed = |result, why: String| {
            METRICS.page_reads.with_label_values(&[label.as_str(), result]).inc();
            Err(format!("{from:?}: {why}"))
        };
        let answers = |reply: &Reply| match reply {
            Reply::PageResults(results) => (results.len(), Feature::ReadPages) == (count, kind),
            Reply::Excerpts(excerpts) => (excerpts.len(), Feature::Excerpts) == (count, kind),
            _ => false,
        };
        let reply = match reply {
            Ok(reply) if answers(&reply) => reply,
            Ok(Reply::Error(error)) => return failed("refused", error.to_string()),
            Ok(other) => {
                return failed("failed", format!("unexpected reply of kind {}", other.kind()));
            }
            Err(error) => return failed("failed", error.to_string()),
        };
        METRICS.page_read_seconds.with_label_values(&[label.as_str()]).observe(time.as_secs_f64());
        let (statement, ms) = (statement.map(tracing::field::display), time.as_millis() as u64);
        if time >= SLOW_OPERATION_THRESHOLD {
            tracing::warn!(statement, node = %from, pages = count, ms, "slow multi-page read from storage");
        } else {
            tracing::debug!(statement, node = %from, pages = count, ms, "pages read from storage");
        }
        Ok(PagesReply { from, reply })
    }
}
