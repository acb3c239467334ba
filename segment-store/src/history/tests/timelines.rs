//! Tests that two histories of a volume stay apart in the archive.

use sextant_history::{fork, timeline};
use sextant_meta::MetaError;
use sextant_redo::ClusterId;

use super::*;

/// Archives a volume of one group and one batch on the timeline of `cluster`.
async fn archive_one_batch(archive: &Rc<MemoryArchive>, cluster: ClusterId) -> Writer {
    let segment = SegmentId { pg: PgId(0), ..SEGMENT };
    let (archive_writer, mut writer) = (archive_writer_of(archive), Writer::of(segment, 1));
    archive_writer.set_key((cluster, segment.volume));
    archive_writer.claim(segment, 0, Lsn::ZERO).await.expect("claimed");
    let batch = writer.batch(&[(1, 1), (2, 2)]);
    archive_writer.begin(segment, &RunLog { batches: vec![(batch, writer.last)] }).expect("begun");
    archive_writer.finish(segment, None).await.expect("stored");
    archive_writer.describe(segment.volume).await.expect("described");
    writer
}

fn start(copies: &Copies, writer: ArchiveWriter) {
    let node = &copies.nodes[0];
    let worker = ArchiveWorker::start_on_node_thread(&*node.context.host, Rc::new(writer));
    Archiver::start(node, worker, Options::holding(1 << 30));
}

#[test]
fn no_log_is_archived_until_the_metadata_says_whether_its_opening_needs_a_record() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.reopen().await;
        copies.write(10).await;
        let lookups = Cell::new(0);
        let writer = archive_writer_of(&copies.archive).with_describer(Box::new(move |_| {
            let answer = match lookups.replace(lookups.get() + 1) {
                0..20 => Err(MetaError::Unavailable { reason: "no leader".to_owned() }),
                _ => Ok(Some(description().into())),
            };
            Box::pin(std::future::ready(answer))
        }));
        start(&copies, writer);
        copies.until_object("/list-").await;
        assert!(copies.archive.names().iter().any(|name| name.contains("/opening-")));
    });
}

#[test]
fn a_history_that_forks_within_an_opening_closes_the_timeline_until_the_next_one() {
    // The new history is shorter than the abandoned one, about as long, and longer.
    for batches in [3, 10, 30] {
        block_on(async {
            let (mut old, mut new) = (Copies::new(1).await, Copies::new(1).await);
            for copies in [&mut old, &mut new] {
                copies.reopen().await;
                copies.write(10).await;
            }
            old.write(10).await;
            start(&old, archive_writer_of(&old.archive));
            old.archived().await;
            old.nodes[0].context.fail(NodeError::Runtime(std::io::Error::other("killed by the test")));
            (new.archive, new.written) = (old.archive.clone(), 50);
            new.write(batches).await;
            start(&new, archive_writer_of(&new.archive));
            new.until_object("/closed-").await;

            new.reopen().await;
            new.write(5).await;
            new.until_object("/timeline-").await;
            let key = timeline::current(&*new.archive, (GROUP.cluster, SEGMENT.volume)).await.expect("read");
            new.until_object(&Group { cluster: key.0, ..GROUP }.object("run-")).await;
            let list = old.archived().await;
            assert_eq!(list.archived, old.writer.vdl);
            old.check(list, old.writer.vdl).await;
        });
    }
}

#[test]
fn a_record_of_another_group_has_no_place_inside_the_archived_chain() {
    block_on(async {
        let archive = Rc::new(MemoryArchive::new());
        let writer = archive_one_batch(&archive, GROUP.cluster).await;
        for (lsn, is_bypassed) in [(Lsn(2), true), (writer.last, true), (writer.next, false)] {
            assert_eq!(fork::bypasses(&*archive, GROUP, lsn).await, Ok(is_bypassed));
        }
    });
}

#[test]
fn an_abandoned_timeline_expires_after_the_window_unless_it_is_needed() {
    const LATE: u64 = 1001 + 24 * 3600;
    block_on(async {
        let (archive, first) = (Rc::new(MemoryArchive::new()), (GROUP.cluster, SEGMENT.volume));
        let point = archive_one_batch(&archive, first.0).await.last;
        archive.set_now(1000);
        let abandoned = timeline::Timeline::read(&*archive, first).await.expect("read");
        let second = abandoned.start_next(&*archive, 0).await.expect("started").key;
        let stays = async |origins: Vec<_>, now| {
            assert_eq!(retention::expire_timelines(&*archive, first, &origins, now).await, Ok(true));
            archive.names().iter().any(|name| name.starts_with(&first.0.to_string()))
        };
        assert!(stays(vec![], LATE).await, "it is the only backup");
        archive_one_batch(&archive, second.0).await;
        assert!(stays(vec![], LATE - 1).await && stays(vec![first], LATE).await);
        let mark = retention::create_retention_mark(&*archive, first, point, 1, "kept").await.expect("kept");
        assert!(stays(vec![], LATE).await);
        retention::delete_retention_mark(&*archive, &mark).await.expect("released");
        assert!(!stays(vec![], LATE).await);
        assert_eq!(timeline::current(&*archive, first).await, Ok(second));
        let history = VolumeHistory::open(&*archive, second).await.expect("it is there");
        assert_eq!(history.check_restorable(point), Ok(()));
    });
}

#[test]
fn an_archive_that_went_back_is_repaired_and_reported() {
    block_on(async {
        let mut copies = Copies::new(1).await;
        copies.keep_audited(&copies.nodes[0]);
        copies.write(25).await;
        copies.archived().await;
        let old = copies.archive.names();
        copies.write(25).await;
        copies.archived().await;
        for object in copies.archive.names().iter().filter(|name| !old.contains(name)) {
            copies.archive.delete(object).await.expect("deleted");
        }
        copies.archived().await;
        copies.check(copies.repaired().await, copies.writer.vdl).await;
        let node = &copies.nodes[0];
        let report = || node.log.hold.report.borrow().publish(node.context.host.now()).to_string();
        let mut turns = 0..1000;
        while !report().contains("went back") {
            assert!(turns.next().is_some(), "{}", report());
            tokio::task::yield_now().await;
        }
    });
}

#[test]
fn a_rollback_among_many_groups_is_reported_until_all_are_repaired() {
    block_on(async {
        let (copies, epochs) = (Copies::new(1).await, crate::testing::epochs(1));
        let (node, archive) = (&copies.nodes[0], &copies.archive);
        let id = |pg: u32| SegmentId { pg: PgId(100 + pg), ..SEGMENT };
        for segment in (0..64).map(id) {
            let (mut writer, kind) = (Writer::of(segment, 1), sextant_redo::SegmentKind::Full);
            submit(node, vec![Request::CreateSegment { segment, epochs, kind }]).await.expect("created");
            let Request::Append(mut write) = append(1, writer.batch(&[(1, 1)])) else { unreachable!() };
            write.segment = segment;
            submit(node, vec![Request::Append(write)]).await.expect("written");
            let advance = Request::Advance { segment, epochs, vdl: writer.last, pgmrpl: Lsn::ZERO };
            submit(node, vec![advance]).await.expect("durable");
        }
        copies.keep_audited(node);
        let runs_of = |pg| Group { segment: id(pg), ..GROUP }.object("run-");
        copies.until_object(&runs_of(63)).await;
        let reported = || node.log.hold.report.borrow().publish(Duration::ZERO).to_string();
        for name in archive.names().iter().filter(|name| name.contains("/run-")) {
            archive.delete(name).await.expect("deleted");
        }
        let mut turns = 0..100_000;
        while !reported().contains("unchecked") {
            assert!(turns.next().is_some(), "{}", reported());
            tokio::task::yield_now().await;
        }
        while reported().contains("damaged") {
            assert!(turns.next().is_some(), "{}", reported());
            tokio::task::yield_now().await;
        }
        let names = archive.names();
        assert!((0..64).map(runs_of).all(|runs| names.iter().any(|name| name.starts_with(&runs))));
    });
}
