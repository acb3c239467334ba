//! The state shared by the handlers of page reads, log reads and page copies, each of which has its own module.

use std::cell::Cell;
use std::rc::Rc;

use tokio::sync::Semaphore;

use crate::host::Host;
use crate::log::NodeLog;
use crate::node::Segments;
use crate::pages::node_pages::NodePages;
use crate::pages::read::PageReader;

use super::Replies;
use super::read_slots::ReadSlots;

/// The maximum number of page copy requests served concurrently. Each holds 2 MiB of images in memory.
const COPIES_AT_ONCE: usize = 4;
/// The maximum number of concurrent multi-page reads of a volume. Each holds up to 512 KiB of images in memory.
const BATCHES_AT_ONCE: usize = 16;
/// The maximum number of concurrent single-page reads of a volume that need the disk.
const PAGES_AT_ONCE: usize = 128;

/// Serves page reads, log reads and page copies.
pub(crate) struct ReadServer {
    pub(super) host: Rc<dyn Host>,
    pub(super) segments: Segments,
    pub(super) log: Rc<NodeLog>,
    pub(super) pages: Rc<NodePages>,
    pub(super) reader: Rc<PageReader>,
    pub(super) replies: Rc<Replies>,
    /// The number of single-page reads in progress in their own tasks.
    pub(super) page_reads: Cell<usize>,
    pub(super) copies: Semaphore,
    pub(super) batches: ReadSlots,
    pub(super) singles: ReadSlots,
}

impl ReadServer {
    pub(crate) fn new(reader: Rc<PageReader>, replies: Rc<Replies>) -> Rc<ReadServer> {
        let pages = reader.pages.clone();
        Rc::new(ReadServer {
            host: pages.context.host.clone(),
            segments: pages.segments.clone(),
            log: pages.log.clone(),
            pages,
            reader,
            replies,
            page_reads: Cell::new(0),
            copies: Semaphore::new(COPIES_AT_ONCE),
            batches: ReadSlots::new(BATCHES_AT_ONCE),
            singles: ReadSlots::new(PAGES_AT_ONCE),
        })
    }
}
