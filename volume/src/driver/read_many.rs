//! Reads of several pages of one protection group by one request. Each copy that could answer is asked at most once: what none of them gives
//! is left to reads of one page.

use std::sync::Arc;

use sextant_node::logging::LONG;
use sextant_redo::excerpt::Selection;
use sextant_redo::wire::{PageResult, Reply, Request};
use sextant_redo::{Feature, NodeId, PageId, StatementId};

use super::Driver;
use super::copies::{Answer, Failure, Question, ReadPoint};
use crate::metrics::METRICS;

/// What is asked for together.
#[derive(Debug)]
pub(crate) struct PagesRead {
    /// Of one protection group, at most [`Request::READ_PAGES_MAX`].
    pub(crate) pages: Vec<PageId>,
    /// The VDL where there is none.
    pub(crate) at: Option<ReadPoint>,
    /// The statement that needs them, if one does.
    pub(crate) statement: Option<StatementId>,
    /// Excerpts are wanted of them, not images.
    pub(crate) selection: Option<Arc<Selection>>,
}

/// What a copy has given.
#[derive(Debug)]
pub(crate) struct PagesCame {
    pub(crate) from: NodeId,
    /// Images or excerpts, as were asked for, one for each page. They are not checked: that takes time, and this thread serves everybody.
    pub(crate) reply: Reply,
}

impl Driver {
    /// Reads several pages at the current VDL, or at an earlier point; `None` if no copy answers.
    pub(crate) async fn read_pages(&self, wanted: PagesRead) -> Option<PagesCame> {
        let PagesRead { pages, at, statement, selection } = wanted;
        let (group, count) = (self.setup.geometry.pg_of(*pages.first()?).0 as usize, pages.len());
        let mut failure = Failure::none_asked();
        let needs = if selection.is_some() { Feature::Excerpts } else { Feature::ReadPages };
        let copies = self.copies_for(group, at, (count, Some(needs)), &mut failure)?;
        let request = Request::ReadPages {
            segment: copies.segment,
            epochs: copies.epochs,
            read_point: copies.at.lsn,
            required_scl: copies.at.required_scl,
            pages,
            selection,
        };
        let question = Question { request, statement };
        let accept = |answer, _: &mut Failure| self.take_pages(answer, (count, needs), statement);
        let mut came = self.ask_copies(copies, &question, &mut failure, accept).await;
        match &mut came {
            // A page that this volume has not written is as its origin had it.
            Some(PagesCame { reply: Reply::PageResults(results), .. }) if self.setup.origin.is_some() => {
                let unwritten = results.iter_mut().filter(|result| **result == PageResult::Zero);
                unwritten.for_each(|result| *result = PageResult::Failed);
            }
            Some(_) => {}
            None => tracing::debug!(pages = count, last = failure.last, "pages are to be read singly"),
        }
        came
    }

    fn take_pages(
        &self,
        Answer { node, reply, time }: Answer,
        (count, kind): (usize, Feature),
        statement: Option<StatementId>,
    ) -> Result<PagesCame, String> {
        let from = self.core.borrow().nodes[node].id;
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
                return failed("failed", format!("an answer to another question, kind {}", other.kind()));
            }
            Err(error) => return failed("failed", error.to_string()),
        };
        METRICS.page_read_seconds.with_label_values(&[label.as_str()]).observe(time.as_secs_f64());
        let (statement, ms) = (statement.map(tracing::field::display), time.as_millis() as u64);
        if time >= LONG {
            tracing::warn!(statement, node = %from, pages = count, ms, "pages took long to come from storage");
        } else {
            tracing::debug!(statement, node = %from, pages = count, ms, "pages came from storage");
        }
        Ok(PagesCame { from, reply })
    }
}
