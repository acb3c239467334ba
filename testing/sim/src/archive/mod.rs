//! The simulated archive: in-memory objects shared by all processes. Each operation takes simulated time, so a node can die
//! between any two. The archive can be unavailable, and mutants (deliberately injected bugs) corrupt stored objects as a buggy
//! archiver would.

mod clocks;
mod sabotage;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::Future;
use std::ops::Range;
use std::pin::pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use sextant_history::archive::{Archive, ArchiveError, ArchiveFuture, Listing, MemoryArchive, Upload};
use sextant_history::name::ObjectName;
use sextant_segment_store::host::Host;

use crate::invariants::{Violation, i14_history};
use crate::mutant::Mutant;
use crate::node::agenda::SimHost;
pub(crate) use clocks::{NodeClock, WallClock, WallClocks};
use sabotage::Sabotage;

/// Unix time at which every run begins, in seconds.
const BEGINS: u64 = 1_800_000_000;
/// The minimum and maximum duration of an operation, in milliseconds.
const TIME: (u64, u64) = (2, 40);

/// The archive that all simulated processes of a cluster share.
pub(crate) struct SimArchive {
    pub(crate) objects: MemoryArchive,
    pub(crate) is_away: Cell<bool>,
    /// Wall-clock seconds per simulated second. A high factor lets a run observe the expiry of a one-day retention.
    calendar: u64,
    /// The name by which branch origins refer to this archive.
    pub(crate) name: String,
    /// The archive of the cluster from which the volume was restored.
    before: Option<Rc<SimArchive>>,
    /// A folder whose objects are unreachable.
    pub(crate) away_folder: RefCell<Option<String>>,
    pub(crate) delay: Cell<Delay>,
    /// An invariant violation by an archiver, held until the simulator's event loop collects it.
    pub(crate) violation: RefCell<Option<Violation>>,
    pub(crate) sabotage: Sabotage,
    pub(crate) clocks: WallClocks,
}

/// A scenario's request to delay the upload of a run list, the object that lists a group's archive runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Delay {
    None,
    /// Delay the upload of the next run list.
    Next,
    /// The upload of the run list with this number is being delayed.
    List(u64),
}

/// Returns the Unix time in seconds after `passed`, on a wall clock that runs `calendar` times as fast as simulated time.
pub(crate) fn second(passed: Duration, calendar: u64) -> u64 {
    BEGINS + passed.as_millis() as u64 * calendar / 1000
}

impl SimArchive {
    pub(crate) fn new(
        calendar: u64,
        mutant: Option<Mutant>,
        before: Option<Rc<SimArchive>>,
    ) -> Rc<SimArchive> {
        Rc::new(SimArchive {
            objects: MemoryArchive::new(),
            is_away: Cell::new(false),
            calendar,
            name: before
                .as_ref()
                .map_or_else(|| "archive".to_owned(), |before| format!("behind {}", before.name)),
            before,
            away_folder: RefCell::default(),
            delay: Cell::new(Delay::None),
            violation: RefCell::default(),
            sabotage: Sabotage::new(mutant),
            clocks: WallClocks { wrong: Cell::new(None), mutant },
        })
    }

    /// Returns the Unix time in seconds at `passed` after the start of the run.
    pub(crate) fn second(&self, passed: Duration) -> u64 {
        second(passed, self.calendar)
    }

    /// Returns the archive called `name`: this one, or one from which its volume was restored.
    pub(crate) fn named(self: &Rc<Self>, name: &str) -> Rc<SimArchive> {
        match &self.before {
            Some(before) if self.name != name => before.named(name),
            _ => Rc::clone(self),
        }
    }

    /// Returns the sequence numbers of the run lists in a protection group's archive folder.
    pub(crate) fn lists(&self, folder: &str) -> Vec<u64> {
        let listing = expect_ready(self.objects.list(folder)).expect("direct archive access cannot fail");
        listing.objects.iter().filter_map(|object| list_number(&object.name)).collect()
    }
}

fn list_number(name: &str) -> Option<u64> {
    match ObjectName::parse(name)? {
        ObjectName::List { number } => Some(number),
        _ => None,
    }
}

/// Polls an in-memory archive operation once and returns its result, which is always ready.
pub(crate) fn expect_ready<T>(future: impl Future<Output = T>) -> T {
    match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(answer) => answer,
        Poll::Pending => panic!("an in-memory archive operation must complete immediately"),
    }
}

/// One process's handle to the simulated archive.
pub(crate) struct ProcessArchive {
    shared: Rc<SimArchive>,
    host: Rc<SimHost>,
    /// The number of archive operations that this process has started.
    operations: Cell<u64>,
    /// The folders in which this process lost the race to publish a run list, each with the number of the
    /// newest list at that time.
    beaten: RefCell<BTreeMap<String, u64>>,
    /// The number of the run list that this process just wrote. It is cleared when the process next reads a folder's contents.
    made: Cell<Option<u64>>,
}

impl ProcessArchive {
    /// Creates a process's handle to the archive. `phase` varies the operation latencies between processes.
    pub(crate) fn new(shared: Rc<SimArchive>, host: Rc<SimHost>, phase: u64) -> ProcessArchive {
        ProcessArchive {
            shared,
            host,
            operations: Cell::new(phase),
            beaten: RefCell::default(),
            made: Cell::default(),
        }
    }

    /// Simulates an operation's latency, and fails if the archive or the object's folder is unavailable.
    async fn begin(&self, object: &str) -> Result<(), ArchiveError> {
        let number = self.operations.replace(self.operations.get() + 1);
        let time = TIME.0 + number * 7919 % (TIME.1 - TIME.0);
        self.host.sleep(Duration::from_millis(time)).await;
        self.shared.objects.set_now(self.shared.second(self.host.now()));
        let is_in = |folder: &String| object.starts_with(folder);
        if self.shared.is_away.get() || self.shared.away_folder.borrow().as_ref().is_some_and(is_in) {
            let why = "it cannot be reached".to_owned();
            return Err(ArchiveError::Unclear { object: object.to_owned(), why });
        }
        Ok(())
    }

    async fn store(&self, object: &str, bytes: Bytes, is_folded: bool) -> Result<(), ArchiveError> {
        let list = object.rsplit_once('/').and_then(|(folder, name)| Some((folder, list_number(name)?)));
        if let Some((_, number)) = list {
            self.delay(number).await;
        }
        self.begin(object).await?;
        if let Some((folder, number)) = list {
            self.check_list(folder, number);
        }
        let bytes = self.shared.sabotage.corrupt_object(object, bytes, is_folded);
        self.shared.objects.create(object, bytes).await?;
        self.made.set(list.map(|(_, number)| number));
        Ok(())
    }

    async fn delay(&self, number: u64) {
        if self.shared.delay.get() == Delay::Next {
            self.shared.delay.set(Delay::List(number));
            while self.shared.delay.get() != Delay::None {
                self.host.sleep(Duration::from_secs(1)).await;
            }
        }
    }

    /// Checks invariant I14 as this process writes list `number` to `folder`.
    fn check_list(&self, folder: &str, number: u64) {
        let mut beaten = self.beaten.borrow_mut();
        if let Some(newest) = beaten.remove(folder)
            && let Err(violation) = i14_history::check_archiver_continues_from_newest_list(number, newest)
        {
            self.shared.violation.replace(Some(violation));
        }
        if let Some(newest) = self.shared.lists(folder).into_iter().max().filter(|newest| *newest >= number) {
            beaten.insert(folder.to_owned(), newest);
        }
    }
}

impl Archive for ProcessArchive {
    fn create<'a>(&'a self, object: &'a str, bytes: Bytes) -> ArchiveFuture<'a, ()> {
        Box::pin(self.store(object, bytes, false))
    }

    fn upload<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, Box<dyn Upload + 'a>> {
        let upload: Box<dyn Upload + 'a> = Box::new(Parts { archive: self, object, bytes: Vec::new() });
        Box::pin(std::future::ready(Ok(upload)))
    }

    fn read<'a>(&'a self, object: &'a str, range: Range<u64>) -> ArchiveFuture<'a, Bytes> {
        Box::pin(async move {
            self.begin(object).await?;
            self.shared.objects.read(object, range).await
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> ArchiveFuture<'a, Listing> {
        Box::pin(async move {
            self.begin(folder).await?;
            let mut listing = self.shared.objects.list(folder).await?;
            if let Some(own) = self.made.take() {
                self.shared.sabotage.hide_lists_above(own, &mut listing);
            }
            Ok(listing)
        })
    }

    fn delete<'a>(&'a self, object: &'a str) -> ArchiveFuture<'a, ()> {
        Box::pin(async move {
            self.begin(object).await?;
            self.shared.objects.delete(object).await
        })
    }
}

/// A multipart upload of a merged archive run.
struct Parts<'a> {
    archive: &'a ProcessArchive,
    object: &'a str,
    bytes: Vec<u8>,
}

impl Upload for Parts<'_> {
    fn part(&mut self, bytes: Bytes) -> ArchiveFuture<'_, ()> {
        self.bytes.extend_from_slice(&bytes);
        Box::pin(std::future::ready(Ok(())))
    }

    fn finish(&mut self) -> ArchiveFuture<'_, ()> {
        let bytes = Bytes::from(std::mem::take(&mut self.bytes));
        Box::pin(self.archive.store(self.object, bytes, true))
    }

    fn abandon(&mut self) -> ArchiveFuture<'_, ()> {
        self.bytes.clear();
        Box::pin(std::future::ready(Ok(())))
    }
}
