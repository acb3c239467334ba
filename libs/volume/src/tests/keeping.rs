//! Tests a follower volume that copies another volume's log with the same LSNs, across openings of both.

use std::sync::Arc;

use sextant_redo::{Lsn, Mtr, PageId};

use crate::follow::{ReorderBuffer, ToReplica};
use crate::testing::{Cluster, Writer, value};
use crate::{LogStore, Opener, Volume};

/// Appends the log that `source` has after the copy's end. Fails with the first LSN that exceeds the copy's limit.
async fn take(source: &Volume, copy: &Arc<Volume>) -> Result<(), Lsn> {
    let (welcome, mut follower) = source.feed().expect("followed").add_follower(Some(copy.last()));
    assert!(welcome.goes_on, "the source keeps its log");
    let (mut order, mut log) = (ReorderBuffer::new(copy.last()), Vec::new());
    let (news, more) = follower.take_messages(1).expect("kept");
    assert!(!more);
    for message in news {
        match message {
            ToReplica::Batch(batch) => order.push(&batch).expect("whole"),
            ToReplica::Durable(reported) => {
                copy.relay_durable_point(reported);
                while order.next_mtr(reported.vdl, &mut log).expect("nothing is missing") {
                    let mut mtr = Mtr::new();
                    log.iter().for_each(|located| mtr.add_record(&located.record().expect("whole")));
                    let end = log.last().expect("records").lsn.advance(mtr.max_log_bytes() as u64);
                    if end > copy.lsn_limit() {
                        return Err(end);
                    }
                    let highest = mtr.changes().iter().map(|change| change.page).max().expect("pages");
                    copy.ensure_pages(highest).await.expect("placed");
                    copy.append_preserving_lsns(&mut mtr);
                }
            }
            _ => {}
        }
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_keeps_its_lsns_over_every_leap_and_is_written_in_the_end() {
    let (there, here) = (Cluster::start().await, Cluster::start().await);
    let (mut copy, _) = here.open("copy").await.expect("opens");
    let mut leaps = 0;
    for round in 0..6u8 {
        let (source, found) = there.open("source").await.expect("opens");
        assert_eq!(found.vdl, copy.last(), "the copy has everything");
        let mut writer = Writer::new(&source);
        for page in [1, 2, 40, 1] {
            writer.commit(&[page, page + 1], &[round, page as u8]).await.expect("durable");
        }
        while let Err(reach) = take(&source, &copy).await {
            leaps += 1;
            copy.wait_locally_durable(copy.last()).await.expect("durable");
            let opener = Opener { reach, ..here.opener("copy") };
            let (next, found) = here.open_with(opener).await.expect("opens again");
            assert_eq!(found.vdl, copy.last());
            copy = next;
        }
        copy.wait_locally_durable(source.vdl()).await.expect("durable");
        assert_eq!(copy.last(), source.last());
        for page in [1, 2, 3, 40, 41] {
            let (a, b) = (source.read_page(PageId(page)).await, copy.read_page(PageId(page)).await);
            assert_eq!(a.expect("readable"), b.expect("readable"), "round {round}, page {page}");
        }
        if round % 2 == 1 {
            // The copy's engine dies with no log in flight, and the next engine continues.
            (copy, _) = here.open("copy").await.expect("opens");
        }
        // Each opening skips a range of LSNs, so opening repeatedly without writing creates a large jump.
        for _ in 0..3 {
            let _ = there.open("source").await.expect("opens");
        }
    }
    assert!(leaps > 0, "the log leaps further than there is room");
    let (end, reach) = (copy.last(), copy.lsn_limit());
    let (promoted, found) = here.open("copy").await.expect("opens");
    assert_eq!(found.vdl, end);
    let lsn = Writer::new(&promoted).commit(&[1], b"own").await.expect("durable");
    assert!(lsn > reach, "behind everything that a follower may have sent");
    assert_eq!(value(&promoted, 1, 3).await, b"own");
    assert_eq!(value(&promoted, 40, 2).await, [5, 40]);
}
