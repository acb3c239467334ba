//! Archiving tests with nodes in virtual time and an in-memory archive with fault injection.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use sextant_history::archive::{Archive, ArchiveKey, EncryptedArchive, Fault, MemoryArchive, StoredArchive};
use sextant_history::list::{
    DESCRIPTION_FORMAT, NewestVersion, RunList, VolumeDescription, publish, read_newest,
};
use sextant_history::name::Group;
use sextant_history::page::{GroupHistory, PastPage, VolumeStart};
use sextant_history::retention;
use sextant_history::survey::{nodes_missing_key, verify};
use sextant_history::volume::VolumeHistory;
use sextant_redo::wire::Request;
use sextant_redo::{Geometry, Lsn, NodeId, PageId, PgId, SegmentId, SegmentLayout};
use sextant_testkit::eventually;

use super::archive_worker::ArchiveWorker;
use super::archive_writer::{ArchiveWriter, RunLog};
use super::identity::Identity;
use super::{Archiver, ArchiverSetup, Options, start_archiver};
use crate::NodeError;
use crate::disk::FlushMethod;
use crate::disk::memory::MemoryDisk;
use crate::log::LogIdentity;
use crate::node::Node;
use crate::testing::{Clock, IDENTITY, SEGMENT, Writer, append, block_on, create, options, submit};

mod scale;
mod timelines;

const GROUP: Group = Group { cluster: IDENTITY.cluster, segment: SEGMENT };
/// Pages that the writer changes.
const PAGES: u64 = 40;

/// The copies of one group, on nodes that archive it and share a clock.
struct Copies {
    archive: Rc<MemoryArchive>,
    clock: Clock,
    nodes: Vec<Rc<Node>>,
    writer: Writer,
    written: u64,
}

impl Copies {
    async fn new(count: u64) -> Copies {
        let (archive, clock) = (Rc::new(MemoryArchive::new()), Clock::default());
        let mut nodes = Vec::new();
        for node in (1..=count).map(NodeId) {
            let (disk, host) = (Rc::new(MemoryDisk::default()), Rc::new(clock.clone()));
            let identity = LogIdentity { node, ..IDENTITY };
            let node =
                Node::open(disk, host, FlushMethod::DsyncWrite, identity, options()).await.expect("opens");
            submit(&node, vec![create(1)]).await.expect("created");
            nodes.push(node);
        }
        Copies { archive, clock, nodes, writer: Writer::new(1), written: 0 }
    }

    /// Opens the volume with the next epoch, and keeps all log.
    async fn reopen(&mut self) {
        let epoch = self.writer.epoch + 1;
        let range = self.writer.reopen(epoch, self.writer.last, 1000);
        let (segment, epochs) = (SEGMENT, crate::testing::epochs(epoch));
        for node in &self.nodes {
            let truncate = Request::Truncate { segment, epochs, ranges: vec![range] };
            submit(node, vec![Request::OpenSegment { segment, epochs }, truncate]).await.expect("opened");
        }
    }

    /// Waits until the name of an archived object contains `text`.
    async fn until_object(&self, text: &str) {
        let mut turns = 0..100_000;
        while !self.archive.names().iter().any(|name| name.contains(text)) {
            assert!(turns.next().is_some(), "no {text} in {:?}", self.archive.names());
            tokio::task::yield_now().await;
        }
    }

    /// Starts archiving on a node.
    fn keep(&self, node: &Rc<Node>) {
        let keeping = ArchiverSetup {
            archive: self.archive.clone(),
            clock: Box::new(|| 0),
            random: node.identity.node.0,
            hold_bytes: 1 << 30,
            describe: Box::new(|_| None),
        };
        start_archiver(node, keeping);
    }

    /// Starts archiving an encrypted volume on a node with these keys.
    fn keep_encrypted(&self, node: &Rc<Node>, keys: &[u8]) {
        let archive: Rc<dyn Archive> = Rc::new(with_keys(&self.archive, keys));
        let of = (IDENTITY.cluster, node.identity.node);
        let archive_writer = ArchiveWriter::new(
            of,
            Box::new(move || Ok(archive.clone())),
            Box::new(|| 0),
            node.identity.node.0,
        );
        let archive_writer =
            archive_writer.with_encryption_lookup(Box::new(|_| Box::pin(std::future::ready(Ok(true)))));
        let worker = ArchiveWorker::start_on_node_thread(&*node.context.host, Rc::new(archive_writer));
        Archiver::start(node, worker, Options::holding(1 << 30));
    }

    /// Starts archiving with marker checks and audits, as in production.
    fn keep_audited(&self, node: &Rc<Node>) {
        self.start_audited(node, false);
    }

    /// Like `keep_audited`. `resumes` says that the node used the archive before a restart.
    fn start_audited(&self, node: &Rc<Node>, resumes: bool) {
        let archive: Rc<dyn Archive> = self.archive.clone();
        let archive_writer = ArchiveWriter::new(
            (IDENTITY.cluster, node.identity.node),
            Box::new(move || Ok(archive.clone())),
            Box::new(|| 100),
            1,
        );
        let worker = ArchiveWorker::start_on_node_thread(
            &*node.context.host,
            Rc::new(archive_writer.with_identity(Identity::default())),
        );
        Archiver::start(node, worker, Options { audits: true, resumes, ..Options::holding(1 << 30) });
    }

    /// Waits until every page can again be restored as of the durable LSN, and returns the list.
    async fn repaired(&self) -> RunList {
        for _ in 0..20_000 {
            tokio::task::yield_now().await;
            if let Ok(Some(found)) = verify(&*self.archive, GROUP).await
                && found.faults.is_empty()
                && found.pages == PAGES
            {
                return self.archived().await;
            }
        }
        panic!("it is not repaired: {:?}", verify(&*self.archive, GROUP).await);
    }

    /// Writes `count` batches to all copies. Each declares all earlier ones durable.
    async fn write(&mut self, count: u64) {
        for n in self.written..self.written + count {
            (self.writer.vdl, self.writer.pgmrpl) = (self.writer.last, self.writer.last);
            let change = |c: u64| ((n * 7 + c) % PAGES, ((n + c) % 200) as u8);
            let batch = self.writer.batch(&(0..30).map(change).collect::<Vec<_>>());
            for node in self.nodes.iter().filter(|node| !node.context.has_failed()) {
                submit(node, vec![append(self.writer.epoch, batch.clone())]).await.expect("written");
            }
        }
        self.written += count;
    }

    async fn newest(&self) -> Option<RunList> {
        let newest = read_newest::<RunList>(&*self.archive, &GROUP).await;
        newest.expect("the archive answers").map(|newest| newest.document)
    }

    /// Waits for a list that covers all log known to be durable.
    async fn archived(&self) -> RunList {
        for _ in 0..100_000 {
            if let Some(list) = self.newest().await
                && list.archived >= self.writer.vdl
            {
                return list;
            }
            tokio::task::yield_now().await;
        }
        panic!("it is not archived: {:?}", self.newest().await);
    }

    /// Rebuilds all pages as of `point` from the archive alone, and compares them with the writer's model.
    async fn check(&self, list: RunList, point: Lsn) {
        let history = GroupHistory::new(&*self.archive, GROUP, list, VolumeStart::Empty);
        for page in 0..PAGES + 2 {
            let found = history.reconstruct_page(PageId(page), point, point).await.expect("it can be had");
            let PastPage::Whole(found) = found else { panic!("page {page} has no origin") };
            assert!(found == self.writer.page(page, point), "page {page} as of {point}");
        }
    }
}

fn description() -> VolumeDescription {
    let (name, geometry, segments) = ("main".to_owned(), Geometry::DEFAULT, SegmentLayout::Full);
    VolumeDescription { format: DESCRIPTION_FORMAT, name, geometry, segments, window_h: 24, origin: None }
}

/// Returns an archive writer that can describe the volume.
fn archive_writer_of(archive: &Rc<MemoryArchive>) -> ArchiveWriter {
    let opened: Rc<dyn Archive> = archive.clone();
    let archive_writer = ArchiveWriter::new(
        (GROUP.cluster, NodeId(1)),
        Box::new(move || Ok(opened.clone())),
        Box::new(|| 0),
        1,
    );
    archive_writer
        .with_describer(Box::new(move |_| Box::pin(std::future::ready(Ok(Some(description().into()))))))
}

/// The archive as a process with these keys sees it.
fn with_keys(archive: &Rc<MemoryArchive>, keys: &[u8]) -> EncryptedArchive {
    EncryptedArchive::new(archive.clone(), keys.iter().map(|key| ArchiveKey::new(&[*key; 32])).collect())
}

#[test]
fn an_encrypted_volume_is_archived_encrypted_or_not_at_all() {
    block_on(async {
        let mut copies = Copies::new(2).await;
        let of = (GROUP.cluster, GROUP.segment.volume);
        copies.keep_encrypted(&copies.nodes[0], &[]);
        copies.write(20).await;
        let mut turns = 0..100_000;
        while nodes_missing_key(&*copies.archive, of, 0).await.expect("listed").is_empty() {
            turns.next().expect("it is said before long");
            tokio::task::yield_now().await;
        }
        copies.write(20).await;
        assert_eq!(nodes_missing_key(&*copies.archive, of, 0).await, Ok(vec![copies.nodes[0].identity.node]));
        assert_eq!(copies.archive.names().len(), 1, "nothing else is there");

        copies.keep_encrypted(&copies.nodes[1], &[7]);
        let reader = with_keys(&copies.archive, &[7]);
        let verified = loop {
            turns.next().expect("the other node archives it before long");
            tokio::task::yield_now().await;
            match verify(&reader, GROUP).await.expect("readable") {
                Some(verified) if verified.survey.archived >= copies.writer.vdl => break verified,
                _ => {}
            }
        };
        assert!(verified.faults.is_empty() && verified.pages == PAGES, "{verified:?}");
        assert!(read_newest::<RunList>(&*copies.archive, &GROUP).await.is_err(), "it is encrypted");
    });
}

#[test]
fn pages_as_of_every_point_can_be_made_of_runs_alone() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.keep(&copies.nodes[0]);
        let mut points = Vec::new();
        for _ in 0..4 {
            copies.write(25).await;
            points.push(copies.writer.vdl);
            let list = copies.archived().await;
            assert_eq!(list.archived, copies.writer.vdl, "nothing is archived that may become void");
        }
        let list = copies.archived().await;
        assert!(list.runs.len() >= 4 && list.sweeps.is_empty(), "{list:?}");
        for point in points {
            copies.check(list.clone(), point).await;
        }
    });
}

#[test]
fn the_list_of_group_0_says_how_far_the_volume_is_whole() {
    block_on(async {
        let (archive, segment) = (Rc::new(MemoryArchive::new()), SegmentId { pg: PgId(0), ..SEGMENT });
        let (group, mut writer) = (Group { segment, ..GROUP }, Writer::of(segment, 1));
        let archive_writer = archive_writer_of(&archive);
        let listed =
            async || read_newest::<RunList>(&*archive, &group).await.expect("readable").expect("a list");
        archive_writer.claim(segment, 0, Lsn::ZERO).await.expect("claimed");
        for _ in 0..3 {
            let batch = writer.batch(&[(1, 1), (2, 2)]);
            archive_writer.begin(segment, &RunLog { batches: vec![(batch, writer.last)] }).expect("begun");
            archive_writer.finish(segment, None).await.expect("stored");
            assert_eq!(listed().await.document.whole, Some(writer.last), "no other group was written");
        }
        // Simulate an archiving node that did not record how far the whole volume is archived
        // (`RunList::whole`).
        let NewestVersion { number, document } = listed().await;
        let silent = RunList { whole: None, ..document };
        assert_eq!(publish(&*archive, &group, number + 1, &silent).await, Ok(true));
        archive_writer.newest(segment).await.expect("read");
        archive_writer.follow_volume_chain(segment, &Default::default()).await.expect("followed");
        assert_eq!(listed().await.document.whole, Some(writer.last));
    });
}

#[test]
fn a_run_that_ends_inside_a_mini_transaction_is_not_read_back() {
    block_on(async {
        let (archive, segment) = (Rc::new(MemoryArchive::new()), SegmentId { pg: PgId(0), ..SEGMENT });
        let (archive_writer, mut writer) = (archive_writer_of(&archive), Writer::of(segment, 1));
        archive_writer.claim(segment, 0, Lsn::ZERO).await.expect("claimed");
        let mut whole = None;
        for is_cpl in [true, false, false, true, false, true] {
            let batch = writer.batch_of_records(&[(1, 1)], is_cpl);
            archive_writer.begin(segment, &RunLog { batches: vec![(batch, writer.last)] }).expect("begun");
            archive_writer.finish(segment, None).await.expect("stored");
            whole = if is_cpl { Some(writer.last) } else { whole };
            assert_eq!(archive_writer.own_list(segment).expect("a list").document.whole, whole);
            assert!(!archive_writer.has_chain_to_follow(segment, &Default::default()));
        }
    });
}

#[test]
fn a_gap_in_a_group_that_is_seldom_written_takes_no_point_from_before() {
    block_on(async {
        let archive = Rc::new(MemoryArchive::new());
        let [first, second, third] = [0, 1, 2].map(|pg| SegmentId { pg: PgId(pg), ..SEGMENT });
        let (archive_writer, of, mut writer) =
            (archive_writer_of(&archive), (GROUP.cluster, first.volume), Writer::of(first, 1));
        archive_writer.claim(first, 0, Lsn::ZERO).await.expect("claimed");
        let mut points = Vec::new();
        for _ in 0..3 {
            let batch = writer.batch(&[(1, 1), (2, 2)]);
            archive_writer.begin(first, &RunLog { batches: vec![(batch, writer.last)] }).expect("begun");
            archive_writer.finish(first, None).await.expect("stored");
            points.push(writer.last);
        }
        archive_writer.follow_volume_chain(first, &Default::default()).await.expect("described");
        let can_be_had = async || {
            let history = VolumeHistory::open(&*archive, of).await.expect("it is there");
            points.iter().map(|point| history.check_restorable(*point).is_ok()).collect::<Vec<_>>()
        };
        let lost = Lsn(writer.last.0 + 1000);
        archive_writer.claim(second, 0, lost).await.expect("claimed");
        assert_eq!(can_be_had().await, [true; 3], "the chain shows that the group had no record");
        // After that gap, the volume's record links no longer show how long the next group was idle.
        retention::create_retention_mark(&*archive, of, points[1], 1, "a branch").await.expect("marked");
        archive_writer.claim(third, 0, lost).await.expect("claimed");
        assert_eq!(can_be_had().await, [true, true, false]);
    });
}

#[test]
fn one_copy_archives_and_another_goes_on_when_it_dies() {
    block_on(async {
        let mut copies = Copies::new(3).await;
        copies.nodes.iter().for_each(|node| copies.keep(node));
        copies.write(20).await;
        let first = copies.archived().await.keeper;
        copies.write(20).await;
        assert_eq!(copies.archived().await.keeper, first, "the others see that it lives");
        let keeper = copies.nodes.iter().find(|node| node.identity.node == first).expect("one of them");
        keeper.context.fail(NodeError::Runtime(std::io::Error::other("killed by the test")));
        copies.write(20).await;
        let list = copies.archived().await;
        assert_ne!(list.keeper, first);
        assert!(list.runs.windows(2).all(|pair| pair[0].to == pair[1].from), "there is a gap: {list:?}");
        copies.check(list, copies.writer.vdl).await;
    });
}

#[test]
fn writes_go_on_while_the_archive_is_away_and_it_catches_up() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        let is_away = Rc::new(Cell::new(true));
        let away = is_away.clone();
        copies.archive.set_faults(move |_| away.get().then_some(Fault::Away));
        copies.keep(&copies.nodes[0]);
        for _ in 0..20 {
            copies.write(10).await;
            tokio::task::yield_now().await;
        }
        is_away.set(false);
        let list = copies.archived().await;
        assert_eq!(list.runs.first().map(|run| run.from), Some(Lsn::ZERO));
        copies.check(list, copies.writer.vdl).await;
    });
}

#[test]
fn a_volume_that_is_older_than_its_history_is_swept_at_once() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        // Write more than the log budget, so that some log is freed.
        copies.write(400).await;
        while copies.nodes[0].log.hot.borrow().first_file() == 1 {
            copies.write(10).await;
            copies.clock.pass(Duration::from_secs(10));
            copies.nodes[0].materializer.run_once(true).await.expect("works");
        }
        copies.keep(&copies.nodes[0]);
        let list = copies.archived().await;
        assert!(list.runs[0].from > Lsn::ZERO && !list.sweeps.is_empty(), "{list:?}");
        copies.check(list, copies.writer.vdl).await;
    });
}

#[test]
fn a_folder_is_written_by_a_thread_of_its_own() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.write(20).await;
        let folder = tempfile::tempdir().expect("a folder");
        let address = folder.path().to_str().expect("UTF-8").to_owned();
        let of = (IDENTITY.cluster, copies.nodes[0].identity.node);
        let archive_writer = move || {
            ArchiveWriter::new(of, super::opener(address, Default::default()), Box::new(super::unix_time), 7)
        };
        let worker = ArchiveWorker::start(archive_writer).expect("a thread");
        Archiver::start(&copies.nodes[0], worker, Options::holding(1 << 30));
        let archive = StoredArchive::open_folder(folder.path()).expect("a folder");
        let list = eventually("the log is archived", async || {
            let found = read_newest::<RunList>(&archive, &GROUP).await.expect("readable");
            found.map(|found| found.document).filter(|list| list.archived >= copies.writer.vdl)
        })
        .await;
        let verified = verify(&archive, GROUP).await.expect("readable").expect("it has a list");
        assert_eq!((verified.survey.archived, verified.pages), (list.archived, PAGES), "{verified:?}");
        assert!(verified.faults.is_empty(), "{verified:?}");
    });
}

#[test]
fn lost_and_damaged_objects_are_made_again_from_the_log() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.keep_audited(&copies.nodes[0]);
        let mut points = Vec::new();
        for _ in 0..3 {
            copies.write(25).await;
            points.push(copies.archived().await.archived);
        }
        let runs = copies.archived().await.runs;
        copies.archive.delete(&GROUP.object(&runs[0].object)).await.expect("deleted");
        // Damage that keeps the length is detected through the modification time.
        let damaged = GROUP.object(&runs[1].object);
        let mut bytes = copies.archive.read(&damaged, 0..runs[1].bytes).await.expect("read").to_vec();
        bytes[100] ^= 1;
        copies.archive.delete(&damaged).await.expect("deleted");
        copies.archive.set_now(50);
        copies.archive.create(&damaged, bytes.into()).await.expect("stored");
        for list in copies.archive.names().iter().filter(|name| name.contains("/list-")) {
            copies.archive.delete(list).await.expect("deleted");
        }
        let list = copies.repaired().await;
        assert_eq!(list.gaps().count(), 0, "{list:?}");
        for point in points {
            copies.check(list.clone(), point).await;
        }
    });
}

#[test]
fn a_lost_run_whose_log_is_freed_leaves_a_gap_and_the_present_is_restorable_again() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.keep_audited(&copies.nodes[0]);
        copies.write(400).await;
        while copies.nodes[0].log.hot.borrow().first_file() == 1 {
            copies.write(10).await;
            copies.archived().await;
            copies.nodes[0].materializer.run_once(true).await.expect("works");
        }
        let first = copies.archived().await.runs.remove(0);
        copies.archive.delete(&GROUP.object(&first.object)).await.expect("deleted");
        let list = copies.repaired().await;
        assert_eq!(list.gaps().collect::<Vec<_>>(), [[Lsn::ZERO, first.to]]);
        copies.check(list, copies.writer.vdl).await;
    });
}

#[test]
fn restorable_times_are_reported_while_the_archive_is_full() {
    use sextant_history::archive::Operation;
    block_on(async {
        let mut copies = Copies::new(2).await;
        let reports = |node: &Node| node.log.hold.report.borrow().has_restorable(SEGMENT);
        let until_reported = async |node: &Node| {
            let mut turns = 0..100_000;
            while !reports(node) {
                assert!(turns.next().is_some(), "no times are reported");
                tokio::task::yield_now().await;
            }
        };
        copies.keep_audited(&copies.nodes[0]);
        copies.write(20).await;
        copies.archived().await;
        until_reported(&copies.nodes[0]).await;
        let refused = Rc::new(Cell::new(0));
        let count = refused.clone();
        copies.archive.set_faults(move |operation| {
            let is_write = matches!(operation, Operation::Create(_));
            count.set(count.get() + u32::from(is_write));
            is_write.then_some(Fault::Away)
        });
        copies.write(20).await;
        while refused.get() < 10 {
            assert!(reports(&copies.nodes[0]), "after {} refused writes", refused.get());
            tokio::task::yield_now().await;
        }
        // The second node stands for one that restarts now.
        copies.start_audited(&copies.nodes[1], true);
        until_reported(&copies.nodes[1]).await;
    });
}

#[test]
fn a_lost_folder_is_archived_again_and_lost_points_are_reported() {
    for (is_restarted, is_freed) in [(false, false), (false, true), (true, false), (true, true)] {
        block_on(async {
            // Simulate a restart with a second node, which has the same log but no cached run list.
            let mut copies = Copies::new(if is_restarted { 2 } else { 1 }).await;
            let node = copies.nodes[usize::from(is_restarted)].clone();
            copies.keep_audited(&copies.nodes[0]);
            copies.write(25).await;
            let early = copies.archived().await.archived;
            copies.write(if is_freed { 400 } else { 25 }).await;
            while is_freed && node.log.hot.borrow().first_file() == 1 {
                copies.write(10).await;
                copies.archived().await;
                node.materializer.run_once(true).await.expect("works");
            }
            copies.archived().await;
            if is_restarted {
                copies.nodes[0].context.fail(NodeError::Runtime(std::io::Error::other("killed by the test")));
            }
            for object in copies.archive.names().iter().filter(|name| name.starts_with(&GROUP.folder())) {
                copies.archive.delete(object).await.expect("deleted");
            }
            if is_restarted {
                copies.start_audited(&node, true);
            }
            let list = copies.repaired().await;
            copies.check(list.clone(), copies.writer.vdl).await;
            let report = node.log.hold.report.borrow().publish(node.context.host.now()).to_string();
            assert_eq!(report.contains("damaged"), is_freed, "restarted: {is_restarted}, {report}");
            if is_freed {
                let history = GroupHistory::new(&*copies.archive, GROUP, list, VolumeStart::Empty);
                assert!(history.check_restorable(early).is_err(), "restarted: {is_restarted}");
            } else {
                copies.check(list, early).await;
            }
        });
    }
}

#[test]
fn a_group_whose_folder_is_lost_is_not_taken_for_idle() {
    block_on(async {
        let archive = Rc::new(MemoryArchive::new());
        let [first, second] = [0, 1].map(|pg| SegmentId { pg: PgId(pg), ..SEGMENT });
        let (archive_writer, of, mut writer) =
            (archive_writer_of(&archive), (GROUP.cluster, first.volume), Writer::of(first, 1));
        archive_writer.claim(first, 0, Lsn::ZERO).await.expect("claimed");
        let batch = writer.batch(&[(1, 1), (2, 2)]);
        let marked = writer.last;
        let batches = vec![(batch, marked), (writer.batch(&[(1, 3)]), writer.last)];
        archive_writer.begin(first, &RunLog { batches }).expect("begun");
        archive_writer.finish(first, None).await.expect("stored");
        archive_writer.follow_volume_chain(first, &Default::default()).await.expect("described");
        retention::create_retention_mark(&*archive, of, marked, 1, "a branch").await.expect("marked");
        // The second group has freed log below the point up to which the whole volume was archived.
        archive_writer.claim(second, 0, marked.advance(1)).await.expect("claimed");
        let history = VolumeHistory::open(&*archive, of).await.expect("it is there");
        assert!(history.check_restorable(marked).is_err());
    });
}

#[test]
fn the_keeper_of_group_0_records_the_groups_so_that_a_lost_folder_is_noticed() {
    for lost_pg in [0, 1] {
        block_on(async {
            let archive = Rc::new(MemoryArchive::new());
            let segments = [0, 1].map(|pg| SegmentId { pg: PgId(pg), ..SEGMENT });
            let (archive_writer, of, mut last) =
                (archive_writer_of(&archive), (GROUP.cluster, SEGMENT.volume), Lsn::ZERO);
            for segment in segments {
                let mut writer = Writer::of(segment, 1);
                archive_writer.claim(segment, 0, Lsn::ZERO).await.expect("claimed");
                let batch = writer.batch(&[(1, 1), (2, 2)]);
                archive_writer
                    .begin(segment, &RunLog { batches: vec![(batch, writer.last)] })
                    .expect("begun");
                archive_writer.finish(segment, None).await.expect("stored");
                last = writer.last;
            }
            archive_writer.follow_volume_chain(segments[0], &Default::default()).await.expect("recorded");
            retention::create_retention_mark(&*archive, of, last, 1, "a branch").await.expect("marked");
            let check = async || VolumeHistory::open(&*archive, of).await?.check_restorable(last);
            assert_eq!(check().await, Ok(()));
            let lost = Group { segment: segments[lost_pg], ..GROUP };
            for object in archive.names().iter().filter(|name| name.starts_with(&lost.folder())) {
                archive.delete(object).await.expect("deleted");
            }
            let error = check().await.expect_err("lost").to_string();
            assert!(error.contains(&lost.folder()), "{error}");
            // A node that has freed the log must not record the lost range as idle.
            archive_writer.claim(lost.segment, 0, last.advance(1000)).await.expect("claimed");
            assert!(check().await.is_err());
        });
    }
}

#[test]
fn nothing_is_written_while_the_marker_is_missing() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.keep_audited(&copies.nodes[0]);
        copies.write(20).await;
        copies.archived().await;
        let marker = format!("{}/marker", GROUP.cluster);
        let size = copies.archive.list(&GROUP.cluster.to_string()).await.expect("listed").objects[0].bytes;
        let bytes = copies.archive.whole(&marker, size).await.expect("read");
        copies.archive.delete(&marker).await.expect("deleted");
        let names = copies.archive.names();
        copies.write(20).await;
        copies.clock.pass(Duration::from_secs(100));
        for _ in 0..2000 {
            tokio::task::yield_now().await;
        }
        assert_eq!(copies.archive.names(), names);
        let node = &copies.nodes[0];
        let report = node.log.hold.report.borrow().publish(node.context.host.now()).to_string();
        assert!(report.contains("marker is missing"), "{report}");
        copies.archive.create(&marker, bytes).await.expect("mounted again");
        copies.check(copies.archived().await, copies.writer.vdl).await;
    });
}
