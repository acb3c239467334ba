//! Tests what archiving costs over hours and with many groups, on a host with simulated timers.

use std::cell::RefCell;
use std::collections::BTreeMap;

use sextant_history::archive::Operation;
use sextant_redo::patch::Patch;
use sextant_redo::wire::Append;
use sextant_redo::{BatchBuilder, Mtr, RecordLinks, SegmentKind, VolumeEpoch};
use tokio::sync::oneshot;

use super::*;
use crate::disk::LocalFuture;
use crate::host::{Host, Job};
use crate::node::NodeOptions;
use crate::testing::epochs;

const LATENCY: Duration = Duration::from_millis(30);

/// A host whose time advances only while all its tasks wait.
#[derive(Default)]
struct Timers {
    now: Cell<Duration>,
    due: RefCell<BTreeMap<Duration, Vec<oneshot::Sender<()>>>>,
    was_polled: Rc<Cell<bool>>,
}

impl Host for Timers {
    fn now(&self) -> Duration {
        self.now.get()
    }

    fn sleep(&self, time: Duration) -> LocalFuture<'static, ()> {
        let (wake, woken) = oneshot::channel();
        self.due.borrow_mut().entry(self.now() + time).or_default().push(wake);
        Box::pin(async move { _ = woken.await })
    }

    fn spawn(&self, mut task: LocalFuture<'static, ()>) {
        let was_polled = self.was_polled.clone();
        tokio::task::spawn_local(std::future::poll_fn(move |context| {
            was_polled.set(true);
            task.as_mut().poll(context)
        }));
    }

    fn work(&self, job: Job) {
        job()();
    }
}

impl Timers {
    /// Never returns.
    async fn run(self: Rc<Self>) {
        loop {
            tokio::task::yield_now().await;
            tokio::task::yield_now().await;
            if !self.was_polled.take()
                && let Some((time, _woken)) = self.due.borrow_mut().pop_first()
            {
                self.now.set(time);
            }
        }
    }
}

/// One node that archives all groups of a volume.
struct Volume {
    host: Rc<Timers>,
    node: Rc<Node>,
    archive: Rc<MemoryArchive>,
    /// The number of requests, and of those that write.
    requests: Rc<Cell<(u64, u64)>>,
    next: Lsn,
    last: Lsn,
    last_of_group: Vec<Lsn>,
    last_of_page: BTreeMap<PageId, Lsn>,
}

fn segment(pg: usize) -> SegmentId {
    SegmentId { pg: PgId(pg as u32), ..SEGMENT }
}

/// Returns a page body that cannot be compressed.
fn noise(page: u64) -> Vec<u8> {
    let words = (0..500).map(|n: u64| crc32c::crc32c(&(page * 500 + n).pow(3).to_le_bytes()));
    words.flat_map(u32::to_le_bytes).collect()
}

impl Volume {
    /// Starts a node whose wall clock runs `calendar` times as fast as its timers.
    async fn start(groups: usize, calendar: u64) -> Volume {
        let (host, archive) = (Rc::new(Timers::default()), Rc::new(MemoryArchive::new()));
        tokio::task::spawn_local(host.clone().run());
        let options = NodeOptions { log_budget_bytes: 64 << 20, pending_records_max: 100_000, ..options() };
        let disk = Rc::new(MemoryDisk::default());
        let node =
            Node::open(disk, host.clone(), FlushMethod::DsyncWrite, IDENTITY, options).await.expect("opens");
        let create =
            |pg| Request::CreateSegment { segment: segment(pg), epochs: epochs(1), kind: SegmentKind::Full };
        submit(&node, (0..groups).map(create).collect()).await.expect("created");
        let requests = Rc::new(Cell::new((0, 0)));
        let (count, timers, clock) = (requests.clone(), host.clone(), host.clone());
        archive.set_faults(move |operation| {
            let (all, writes) = count.get();
            count.set((all + 1, writes + u64::from(matches!(operation, Operation::Create(_)))));
            Some(Fault::Slow(timers.sleep(LATENCY)))
        });
        let mut writer = archive_writer_of(&archive).with_identity(Identity::default());
        writer.node = IDENTITY.node;
        writer.clock.own = Box::new(move || clock.now().as_secs() * calendar);
        let worker = ArchiveWorker::start_on_node_thread(&*host, Rc::new(writer));
        Archiver::start(&node, worker, Options { audits: true, ..Options::holding(1 << 30) });
        let (last_of_group, last_of_page) = (vec![Lsn::ZERO; groups], BTreeMap::new());
        Volume { host, node, archive, requests, next: Lsn(1), last: Lsn::ZERO, last_of_group, last_of_page }
    }

    /// Makes each change durable. A change is a group, one of its pages, and the page's new body.
    async fn write(&mut self, changes: impl Iterator<Item = (usize, u64, Vec<u8>)>) {
        let mut appends = Vec::new();
        for (pg, page, body) in changes {
            let (mut mtr, page, lsn) = (Mtr::new(), PageId(pg as u64 * 1000 + page), self.next);
            let at = mtr.add_page(page, self.last_of_page.insert(page, lsn).unwrap_or(Lsn::ZERO));
            mtr.patch(at, Patch::Image { body: &body });
            let mut builder = BatchBuilder::new(segment(pg), VolumeEpoch(1));
            let links =
                RecordLinks { lsn, prev_volume: self.last, prev_pg: self.last_of_group[pg], is_cpl: true };
            self.next = lsn.advance(builder.push(links, &mtr.changes()[0]) as u64);
            (self.last, self.last_of_group[pg]) = (lsn, lsn);
            let batch = builder.seal(Lsn::ZERO, Lsn::ZERO).1;
            appends.push(Request::Append(Append { segment: segment(pg), epochs: epochs(1), batch }));
        }
        submit(&self.node, appends).await.expect("written");
        let (vdl, pgmrpl) = (self.last, Lsn::ZERO);
        let advance = |pg| Request::Advance { segment: segment(pg), epochs: epochs(1), vdl, pgmrpl };
        submit(&self.node, (0..self.last_of_group.len()).map(advance).collect()).await.expect("durable");
    }

    async fn pass(&self, seconds: u64) {
        self.host.sleep(Duration::from_secs(seconds)).await;
    }

    async fn list(&self, pg: usize) -> RunList {
        let group = Group { segment: segment(pg), ..GROUP };
        read_newest::<RunList>(&*self.archive, &group).await.expect("readable").expect("a list").document
    }
}

#[test]
fn five_hundred_active_groups_keep_up_with_slow_requests() {
    block_on(async {
        const GROUPS: usize = 500;
        let (mut volume, mut written, mut before) = (Volume::start(GROUPS, 1).await, Vec::new(), (0, 0));
        for round in 0..14 {
            volume.write((0..GROUPS).map(|pg| (pg, 1, vec![round; 50]))).await;
            written.push(volume.last);
            for _ in 0..20 {
                volume.pass(1).await;
                let lag = volume.node.log.hold.report.borrow().lag(volume.host.now());
                assert!(lag <= Duration::from_secs(60), "round {round}: {lag:?}");
            }
            if round == 4 {
                before = volume.requests.get();
            }
        }
        // A run writes two objects. It takes five requests; the audit and following its records take the rest.
        let (requests, runs) = (volume.requests.get().0 - before.0, (volume.requests.get().1 - before.1) / 2);
        assert!(runs >= 2 * GROUPS as u64 && requests <= 13 * runs, "{requests} requests for {runs} runs");
        assert!(volume.list(0).await.whole >= Some(written[7]));
        assert!(volume.list(GROUPS - 1).await.archived >= written[10]);
    });
}

#[test]
fn only_freed_pages_and_requests_make_a_quiet_group_write_images() {
    block_on(async {
        // An hour takes a minute. The log has no times, so it is outside the retention window at once.
        let mut volume = Volume::start(1, 60).await;
        let stored = async |volume: &Volume| {
            let folder = Group { segment: segment(0), ..GROUP }.folder();
            volume.archive.list(&folder).await.expect("listed").objects.iter().map(|it| it.bytes).sum::<u64>()
        };
        volume.write((0..100).map(|page| (0, page, noise(page)))).await;
        for hour in 0..40 {
            volume.pass(60).await;
            volume.write([(0, 0, vec![hour; 50])].into_iter()).await;
        }
        let list = volume.list(0).await;
        assert!(list.sweeps.is_empty() && list.runs[0].folds == 0 && list.runs[1].folds == 1, "{list:?}");
        assert!(stored(&volume).await > 190_000);

        volume.write((20..100).map(|page| (0, page, Vec::new()))).await;
        volume.pass(600).await;
        let list = volume.list(0).await;
        assert!(stored(&volume).await < 60_000 && list.sweeps.len() == 1, "{list:?}");
        let verified = verify(&*volume.archive, Group { segment: segment(0), ..GROUP }).await;
        assert_eq!(verified.expect("readable").map(|it| (it.pages, it.faults)), Some((100, Vec::new())));

        volume.write([(0, 19, Vec::new())].into_iter()).await;
        volume.pass(600).await;
        assert_eq!(volume.list(0).await.sweeps, list.sweeps, "one page does not pay for a sweep");
        retention::request_sweep(&*volume.archive, (GROUP.cluster, SEGMENT.volume), 1).await.expect("asked");
        volume.pass(600).await;
        assert_eq!(volume.list(0).await.sweeps[0].to, volume.last);
        let writes = volume.requests.get().1;
        volume.pass(600).await;
        assert_eq!(volume.requests.get().1, writes);
    });
}

#[test]
fn a_single_freed_page_gets_a_sweep_after_thirty_days() {
    block_on(async {
        // A day takes 24 seconds.
        let mut volume = Volume::start(2, 3600).await;
        volume.node.set_feature_level(sextant_redo::FeatureLevel::LARGE_VOLUMES);
        volume.write((0..200).map(|n| (n as usize % 2, n, noise(n)))).await;
        volume.write([(0, 0, vec![1; 50]), (1, 1, Vec::new())].into_iter()).await;
        let (vdl, pgmrpl) = (volume.last, volume.last);
        let advance = Request::Advance { segment: segment(1), epochs: epochs(1), vdl, pgmrpl };
        submit(&volume.node, vec![advance]).await.expect("durable");
        volume.node.materializer.run_once(true).await.expect("works");
        for (days, sweeps) in [(29, 0), (5, 1), (35, 1)] {
            volume.pass(days * 24).await;
            assert_eq!((volume.list(0).await.sweeps.len(), volume.list(1).await.sweeps.len()), (0, sweeps));
        }
    });
}
