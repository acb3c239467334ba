//! Builds one page as of one read point: its newest image, then its pending records, each verified.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use sextant_redo::wire::SegmentError;
use sextant_redo::{Lsn, Page, PageId, Record, SegmentId};

use crate::context::Context;
use crate::core::{PageBase, PagePlan, PendingRecord, Slot};
use crate::disk::{LocalFuture, join_all};
use crate::health::RepairRequests;
use crate::host;
use crate::log::NodeLog;
use crate::log::runs::runs;

use super::codec;
use super::node_pages::NodePages;
use super::page_buf::PageBuf;
use super::page_cache::PageCache;
use super::record_readback::PageRecords;
use super::records::Records;
use super::replay::{self, Base, ReplayError};

/// A client read with at least this many records is built on the worker thread. Fewer records are applied sooner inline, because
/// the worker may have a backlog.
pub(super) const WORKER_MIN_RECORDS: usize = 64;
/// Like [`WORKER_MIN_RECORDS`], for background materialization. It is lower, to keep the node's thread free
/// for clients.
const WORKER_MIN_RECORDS_BACKGROUND: usize = 16;
/// The maximum number of concurrent disk reads for one request.
pub(super) const READS_AT_ONCE: usize = 32;

/// Builds pages from their base images and pending records.
pub(crate) struct PageReader {
    context: Rc<Context>,
    pub(super) log: Rc<NodeLog>,
    pub(crate) pages: Rc<NodePages>,
    pub(crate) repairs: Rc<RepairRequests>,
    pub(crate) cache: RefCell<PageCache>,
    /// Records of pages in the materializer's current batch, which were read back together.
    pub(super) read_back: RefCell<BTreeMap<(SegmentId, PageId), Rc<PageRecords>>>,
}

/// The inputs for building a page: its plan, its base image and its records.
type Parts = (PagePlan, Base, Records);

/// What materialization stores for a page.
pub(super) enum NextVersion {
    Image(PageBuf),
    /// A delta that replaces the one of `base` and brings the page to `lsn`.
    Delta {
        base: PageBase,
        lsn: Lsn,
        bytes: Vec<u8>,
    },
}

impl PageReader {
    pub(crate) fn new(pages: Rc<NodePages>, repairs: Rc<RepairRequests>) -> Rc<PageReader> {
        Rc::new(PageReader {
            context: pages.context.clone(),
            log: pages.log.clone(),
            pages,
            repairs,
            cache: RefCell::default(),
            read_back: RefCell::default(),
        })
    }

    /// Builds the page if it needs only a few cached records, and otherwise returns `None`. A cached record with a bad checksum
    /// also gives `None`, because the copy on disk may be intact.
    pub(crate) fn try_in_memory(
        &self,
        segment: SegmentId,
        plan: &PagePlan,
    ) -> Option<Result<PageBuf, SegmentError>> {
        if plan.base.is_some() || plan.block.is_some() || plan.records.len() >= WORKER_MIN_RECORDS {
            return None;
        }
        let records = self.records_in_memory(segment, plan);
        match replay::replay_page(plan, Base::Verified(PageBuf::zero()), &records) {
            Ok(page) => Some(Ok(page)),
            Err(ReplayError::Damaged(error)) => Some(Err(error)),
            Err(ReplayError::Records(_)) => None,
        }
    }

    /// Builds the page from its cached image, if there is one and the few later records are in memory too.
    pub(crate) fn try_from_cache(&self, segment: SegmentId, plan: &PagePlan) -> Option<PageBuf> {
        let (image, applied) = self.cache.borrow_mut().get(segment, plan)?;
        let later = &plan.records[applied..];
        if later.len() >= WORKER_MIN_RECORDS {
            return None;
        }
        let rest = PagePlan { records: later.to_vec(), ..*plan };
        replay::replay_page(&rest, Base::Verified(image), &self.records_in_memory(segment, &rest)).ok()
    }

    /// Builds the page with its checksum set, and returns the name of the slowest data source that it used,
    /// such as "memory" or "page_store". The caller must hold a pin taken before the plan was made.
    pub(crate) async fn build_page(
        &self,
        segment: SegmentId,
        mut plan: PagePlan,
    ) -> (Result<PageBuf, SegmentError>, &'static str) {
        let page = plan.page;
        let built = match self.pages.resolve_plan(segment, &mut plan).await {
            Ok(()) => {
                let records = self.records_in_memory(segment, &plan);
                self.build_with_records(plan, (records, "memory"), WORKER_MIN_RECORDS).await
            }
            Err(error) => (Err(error), "page_store"),
        };
        if let Err(SegmentError::Damaged { .. }) = built.0 {
            self.log.damage.add_page(segment, page);
        }
        built
    }

    /// Builds what materialization stores for the planned page. The caller must hold a pin.
    pub(super) async fn next_version(
        &self,
        segment: SegmentId,
        mut plan: PagePlan,
    ) -> Result<NextVersion, SegmentError> {
        self.pages.resolve_plan(segment, &mut plan).await?;
        let mut records = self.records_in_memory(segment, &plan);
        if self.pages.is_packed() {
            self.read_missing(&plan.records, &records.missing(), &mut records).await;
            if let Some(version) = self.try_without_image(&plan, &records).await {
                return Ok(version);
            }
        }
        let built = self.build_with_records(plan, (records, "memory"), WORKER_MIN_RECORDS_BACKGROUND).await;
        built.0.map(NextVersion::Image)
    }

    /// Builds the next version without reading the image, if the page is deallocated or has changed little.
    /// Damage also gives `None`, so that building the whole page finds and reports it.
    async fn try_without_image(&self, plan: &PagePlan, records: &Records) -> Option<NextVersion> {
        let decode = |n: usize| {
            Record::decode_standalone(records.checked(n, &plan.records)?, plan.records[n].lsn).ok()
        };
        let last = decode(plan.records.len().checked_sub(1)?).filter(|last| last.page == plan.page)?;
        let lsn = last.links.lsn;
        if last.deallocates() {
            return Some(NextVersion::Image(PageBuf::copy_of(&Page::deallocated(plan.page, lsn))));
        }
        let base = plan.base?;
        let len = base.delta.len() + plan.records.iter().map(|record| record.len as usize).sum::<usize>();
        // A delta adds to the space that its page takes, while an image replaces it.
        if !base.slot.prefers_delta(base.delta, len) || self.context.space.is_tight() {
            return None;
        }
        let later: Vec<Record<'_>> = (0..plan.records.len()).map(decode).collect::<Option<_>>()?;
        if later.iter().any(Record::deallocates) {
            return None;
        }
        let [_, before] = self.pages.read_pair([Slot::EMPTY, base.delta]).await.ok()?;
        Some(NextVersion::Delta {
            base,
            lsn,
            bytes: codec::extend_delta(plan.page, base.lsn, &before, &later)?,
        })
    }

    /// Builds a page from a resolved plan, given the records that are already in memory and the name of their source.
    /// If it has at least `aside` records, they are applied on the worker thread.
    pub(super) async fn build_with_records(
        &self,
        plan: PagePlan,
        (mut records, mut source): (Records, &'static str),
        aside: usize,
    ) -> (Result<PageBuf, SegmentError>, &'static str) {
        let missing = records.missing();
        if !missing.is_empty() {
            source = "log";
            self.read_missing(&plan.records, &missing, &mut records).await;
        }
        let base = match plan.base {
            None => Base::Verified(PageBuf::zero()),
            Some(image) => {
                source = "page_store";
                Base::Image(self.pages.read_pair(image.slots()).await, image)
            }
        };
        let aside = plan.records.len() >= aside;
        (self.replay((plan, base, records), aside).await, source)
    }

    pub(super) fn records_in_memory(&self, segment: SegmentId, plan: &PagePlan) -> Records {
        let read_back = self.read_back.borrow().get(&(segment, plan.page)).cloned();
        Records::in_memory(&plan.records, read_back.as_deref(), &self.log.cache.borrow())
    }

    /// Reads the missing records, several at once, so that reading all of them takes hardly longer than
    /// reading one. Records that cannot be read stay missing.
    async fn read_missing(&self, all: &[PendingRecord], missing: &[usize], records: &mut Records) {
        let wanted: Vec<PendingRecord> = missing.iter().map(|n| all[*n]).collect();
        for runs in runs(&wanted).chunks(READS_AT_ONCE) {
            let read = |run: &Range<usize>| -> LocalFuture<'_, _> {
                let (run, wanted) = (run.clone(), &wanted[run.clone()]);
                Box::pin(async move { (run, self.log.read_run(wanted).await) })
            };
            for (run, bytes) in join_all(runs.iter().map(read).collect()).await {
                if let Some(bytes) = bytes {
                    let numbers = missing[run.clone()].iter().copied();
                    records.put(numbers.zip(&wanted[run]), bytes);
                }
            }
        }
    }

    /// Applies the records. Any record that is missing or fails its checksum is reread from disk
    /// individually, and the page is then built again.
    async fn replay(&self, parts: Parts, aside: bool) -> Result<PageBuf, SegmentError> {
        let (replayed, plan, mut records) = self.replay_once(parts, aside).await;
        let base = match replayed {
            Ok(page) => return Ok(page),
            Err(ReplayError::Damaged(error)) => return Err(error),
            Err(ReplayError::Records(base)) => base,
        };
        for n in records.wrong(&plan.records) {
            let record = &plan.records[n];
            records.put([(n, record)], self.log.read_record(record).await?);
        }
        match replay::replay_page(&plan, base, &records) {
            Ok(page) => Ok(page),
            Err(ReplayError::Damaged(error)) => Err(error),
            Err(ReplayError::Records(_)) => {
                let what =
                    format!("page {}: a record that was just read has changed unexpectedly", plan.page);
                Err(SegmentError::Damaged { what })
            }
        }
    }

    /// Applies the records once. Also returns the plan and the records, so that they are dropped on the thread that owns their
    /// buffers.
    async fn replay_once(
        &self,
        (plan, base, records): Parts,
        aside: bool,
    ) -> (Result<PageBuf, ReplayError>, PagePlan, Records) {
        let replay = move || (replay::replay_page(&plan, base, &records), plan, records);
        if aside { host::run_on_worker(&*self.context.host, replay).await } else { replay() }
    }
}
