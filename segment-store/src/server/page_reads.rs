//! Serves page reads: immediately if a few cached records suffice, otherwise in a separate task. A multi-page request gets a
//! single reply.
//!
//! Only reads for statements use the page cache, so that `sextant verify` still examines what is on disk. Multi-page reads add
//! nothing to it, so that scans do not evict the hot pages.

use std::rc::Rc;
use std::time::Duration;

use bytes::Bytes;
use sextant_node::logging::SLOW_OPERATION_THRESHOLD;
use sextant_redo::excerpt::{PageFilter, Selection};
use sextant_redo::wire::{PageResult, Reply, SegmentError};
use sextant_redo::{PageId, SegmentId};

use crate::core::{MultiPageReadRequest, PagePlan, PageReadRequest, ReplyAddress};
use crate::host;
use crate::metrics::METRICS;
use crate::pages::page_buf::PageBuf;
use crate::pages::read_many::PageOutcome;

use super::ReadServer;

/// How long a read waits for a page repair. The reader meanwhile tries another copy, which is usually faster.
const REPAIR_TIMEOUT: Duration = Duration::from_millis(500);

/// The number of pages to filter before yielding to appends and other reads.
const CUT_AT_ONCE: usize = 16;

async fn excerpts(pages: &[PageResult], selection: &Selection) -> Vec<Option<Bytes>> {
    let (mut cutter, mut all) = (PageFilter::new(selection), Vec::with_capacity(pages.len()));
    for some in pages.chunks(CUT_AT_ONCE) {
        all.extend(some.iter().map(|page| match page {
            PageResult::Image(image) => cutter.apply(image.first_chunk()?).map(Bytes::from),
            PageResult::Zero | PageResult::Failed => None,
        }));
        tokio::task::yield_now().await;
    }
    all
}

impl ReadServer {
    /// Serves a single-page read.
    pub(crate) fn serve_page(self: &Rc<Self>, ticket: ReplyAddress, wanted: PageReadRequest, plan: PagePlan) {
        let started = self.host.now();
        if let Some(page) = self.cached_page(ticket, wanted.segment, &plan) {
            return self.reply_page(ticket, wanted, Ok(page), "page_cache", started);
        }
        if let Some(page) = self.reader.try_in_memory(wanted.segment, &plan) {
            let source = if plan.records.is_empty() { "zero" } else { "memory" };
            self.reply_page(ticket, wanted, page, source, started);
            return;
        }
        let pin = self.pages.pins.pin();
        let task = self.clone();
        self.page_reads.set(self.page_reads.get() + 1);
        self.host.spawn(Box::pin(async move {
            let turn = task.singles.acquire(wanted.segment.volume).await;
            let (mut page, source) = task.reader.build_page(wanted.segment, plan).await;
            drop((pin, turn));
            if let Err(SegmentError::Damaged { .. }) = page {
                page = task.build_after_repair(wanted).await.unwrap_or(page);
            }
            task.reply_page(ticket, wanted, page, source, started);
            let others = task.page_reads.get() - 1;
            task.page_reads.set(others);
            // Batch the replies of reads that complete together. The last outstanding read flushes immediately.
            if others == 0 {
                task.replies.flush(ticket.connection);
            } else {
                task.replies.flush_soon(ticket.connection);
            }
        }));
    }

    /// Serves a multi-page read. A page that cannot be built locally is marked as failed for the reader to request separately, so
    /// that the others are not delayed.
    pub(crate) fn serve_pages(self: &Rc<Self>, ticket: ReplyAddress, wanted: MultiPageReadRequest) {
        let started = self.host.now();
        let pin = self.pages.pins.pin();
        let task = self.clone();
        self.host.spawn(Box::pin(async move {
            let turn = task.batches.acquire(wanted.segment.volume).await;
            let MultiPageReadRequest { segment, plans, selection } = wanted;
            let pages: Vec<PageId> = plans.iter().map(|plan| plan.page).collect();
            let built = task.build_pages(ticket, segment, plans).await;
            drop(pin);
            let of_page =
                |(page, built): (&PageId, PageOutcome)| task.result_of(ticket, (segment, *page), built);
            let results = pages.iter().zip(built).map(of_page).collect();
            let reply = match selection {
                None => Reply::PageResults(results),
                Some(selection) => Reply::Excerpts(excerpts(&results, &selection).await),
            };
            let time = task.host.now() - started;
            METRICS.page_read_seconds.observe(time.as_secs_f64());
            let (ms, count) = (time.as_millis() as u64, pages.len());
            let statement = ticket.statement().map(tracing::field::display);
            if time >= SLOW_OPERATION_THRESHOLD {
                tracing::warn!(statement, pages = count, ms, "slow read of multiple pages");
            } else {
                tracing::debug!(statement, pages = count, ms, "served a read of multiple pages");
            }
            task.replies.push(ticket, &reply);
            drop(turn);
            task.replies.flush(ticket.connection);
        }));
    }

    fn cached_page(&self, ticket: ReplyAddress, segment: SegmentId, plan: &PagePlan) -> Option<PageBuf> {
        ticket.statement().and_then(|_| self.reader.try_from_cache(segment, plan))
    }

    /// Returns the pages in plan order, from the page cache where possible.
    async fn build_pages(
        &self,
        ticket: ReplyAddress,
        segment: SegmentId,
        plans: Vec<PagePlan>,
    ) -> Vec<PageOutcome> {
        let cached: Vec<_> = plans.iter().map(|plan| self.cached_page(ticket, segment, plan)).collect();
        let others = plans.into_iter().zip(&cached).filter(|(_, page)| page.is_none()).map(|(plan, _)| plan);
        let mut built = self.reader.build_pages(segment, others.collect()).await.into_iter();
        let outcome = |page: PageBuf| (Ok(PageResult::Image(page.into_bytes())), "page_cache");
        cached.into_iter().filter_map(|page| page.map(outcome).or_else(|| built.next())).collect()
    }

    fn result_of(
        &self,
        ticket: ReplyAddress,
        (segment, page): (SegmentId, PageId),
        (result, source): PageOutcome,
    ) -> PageResult {
        result.inspect(|_| METRICS.page_reads.with_label_values(&[source]).inc()).unwrap_or_else(|error| {
            let statement = ticket.statement().map(tracing::field::display);
            tracing::error!(statement, %page, %error, "a page cannot be served from this copy");
            if let SegmentError::Damaged { .. } = error {
                METRICS.error("damaged");
                // Start a repair without waiting. The reader retries the page, and tries another copy if that is slow.
                let _ = self.reader.repairs.request(segment, page);
            }
            PageResult::Failed
        })
    }

    /// Requests a repair of a damaged page and builds the page again if it completes in time. Otherwise returns `None`, and the
    /// repair continues.
    async fn build_after_repair(&self, wanted: PageReadRequest) -> Option<Result<PageBuf, SegmentError>> {
        let repaired = self.reader.repairs.request(wanted.segment, wanted.page)?;
        if !host::timeout(&*self.host, REPAIR_TIMEOUT, repaired).await?.ok()? {
            return None;
        }
        let pin = self.pages.pins.pin();
        let plan = self.segments.borrow().replan_read(wanted)?;
        let page = self.reader.build_page(wanted.segment, plan).await.0;
        drop(pin);
        Some(page)
    }

    fn reply_page(
        &self,
        ticket: ReplyAddress,
        wanted: PageReadRequest,
        page: Result<PageBuf, SegmentError>,
        source: &str,
        started: Duration,
    ) {
        let (statement, number) = (ticket.statement().map(tracing::field::display), wanted.page);
        match page {
            Ok(page) => {
                if statement.is_some() {
                    self.reader.cache.borrow_mut().insert((wanted.segment, number), &page);
                }
                METRICS.page_reads.with_label_values(&[source]).inc();
                let time = self.host.now() - started;
                METRICS.page_read_seconds.observe(time.as_secs_f64());
                let ms = time.as_millis() as u64;
                if time >= SLOW_OPERATION_THRESHOLD {
                    tracing::warn!(statement, page = %number, source, ms, "slow page read");
                } else {
                    tracing::debug!(statement, page = %number, source, ms, "served a page read");
                }
                self.replies.push(ticket, &Reply::Page { image: page.into_bytes() });
            }
            Err(error) => {
                tracing::error!(statement, page = %number, %error, "a page cannot be served from this copy");
                self.replies.push(ticket, &Reply::Error(error));
            }
        }
    }
}
