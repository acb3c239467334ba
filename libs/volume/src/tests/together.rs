//! Tests of multi-page reads.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use sextant_redo::excerpt::Selection;
use sextant_redo::{Feature, FeatureLevel, Lsn, PageId, page};

use crate::testing::{Cluster, NodeBehavior, PAGES_PER_PG, Writer, eventually, value};
use crate::{LogStore, Volume};

/// Returns the pages that the tests write. They span two protection groups, and the first has one more than fits in a request.
fn written() -> Vec<PageId> {
    (1..=65).chain([PAGES_PER_PG + 3, PAGES_PER_PG + 4]).map(PageId).collect()
}

async fn open(cluster: &Cluster) -> Arc<Volume> {
    let (volume, _) = cluster.open("a").await.expect("opens");
    volume.ensure_pages(PageId(PAGES_PER_PG + 9)).await.expect("grows");
    let mut writer = Writer::new(&volume);
    let mut last = [Lsn::ZERO; 2];
    for page in written() {
        let group = (page.0 / PAGES_PER_PG) as usize;
        last[group] = writer.write(&[page.0], &page.0.to_le_bytes()).await.expect("appended");
    }
    volume.durable(last[1]).await.expect("durable");
    let all_have = |group: u32| cluster.copies_to(group, last[group as usize]) == 6;
    eventually("all have it", || all_have(0) && all_have(1)).await;
    volume
}

/// Reads all written pages together, checks those that are returned, and reports which they were.
async fn read(volume: &Volume) -> Vec<bool> {
    let pages = written();
    let images = volume.read_pages(&pages).await;
    assert_eq!(images.len(), pages.len());
    for (page, image) in pages.iter().zip(&images) {
        if let Some(image) = image {
            assert_eq!((page::id(image), &image[24..32]), (*page, &page.0.to_le_bytes()[..]));
        }
    }
    images.iter().map(Option::is_some).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pages_of_a_group_come_by_one_request() {
    let cluster = Cluster::start().await;
    let volume = open(&cluster).await;
    let single = || cluster.nodes.iter().map(|node| node.reads()).sum::<u64>();
    let before = single();
    assert!(read(&volume).await.into_iter().all(|came| came));
    assert_eq!(single(), before);
    // A slow copy causes the same request to be sent to another copy.
    let asked: BTreeSet<_> = cluster.nodes.iter().flat_map(|node| node.asked_together()).collect();
    let pages = written();
    assert_eq!(asked, [&pages[..64], &pages[64..65], &pages[65..]].map(<[PageId]>::to_vec).into());
    let unwritten = volume.read_pages(&[PageId(90), PageId(1)]).await;
    assert!(unwritten[0].as_ref().is_some_and(|image| image.iter().all(|byte| *byte == 0)));
    assert_eq!(unwritten[1].as_ref().map(|image| page::id(image)), Some(PageId(1)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_page_that_a_copy_lacks_is_left_to_a_read_of_its_own() {
    let cluster = Cluster::start().await;
    let volume = open(&cluster).await;
    cluster.nodes.iter().for_each(|node| node.behave(|m| m.lacks = Some(PageId(7))));
    let came = read(&volume).await;
    assert_eq!(came.iter().filter(|came| !**came).count(), 1);
    assert!(!came[6]);
    cluster.nodes[5].behave(|m| m.lacks = None);
    assert_eq!(value(&volume, 7, 8).await, 7u64.to_le_bytes(), "another copy has it");
    cluster.nodes.iter().for_each(|node| {
        node.behave(|m| *m = NodeBehavior { damage_pages: true, ..NodeBehavior::default() })
    });
    assert!(!read(&volume).await.into_iter().any(|came| came), "what is damaged is not taken");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_of_older_builds_are_asked_for_single_pages() {
    let mut cluster = Cluster::start().await;
    let older = FeatureLevel(Feature::ReadPages.level().0 - 1);
    cluster.nodes.iter().for_each(|node| node.behave(|m| m.level = Some(older)));
    let volume = open(&cluster).await;
    assert!(!read(&volume).await.into_iter().any(|came| came));
    assert_eq!(value(&volume, 7, 8).await, 7u64.to_le_bytes());
    // Older nodes get no multi-page request, even for a single page, because they would close the connection.
    assert!(cluster.nodes.iter().all(|node| node.asked_together().is_empty()));
    // One node is upgraded to this version, which its next handshake announces.
    cluster.nodes[2].kill().await;
    cluster.nodes[2].behave(|m| m.level = None);
    cluster.nodes[2].revive().await;
    let mut writer = Writer::new(&volume);
    let last = writer.commit(&[90], b"more").await.expect("durable");
    eventually("it has answered", || cluster.nodes[2].scl(0) >= last).await;
    sextant_testkit::eventually("the upgraded node is asked", async || {
        read(&volume).await[..65].iter().all(|came| *came).then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_that_make_excerpts_take_turns_and_older_ones_are_not_asked() {
    let cluster = Cluster::start().await;
    let (older, newer) = cluster.nodes.split_at(2);
    older
        .iter()
        .for_each(|node| node.behave(|m| m.level = Some(FeatureLevel(Feature::Excerpts.level().0 - 1))));
    // Add a delay much larger than the real latencies, so that all these nodes appear equally fast.
    newer.iter().for_each(|node| node.behave(|m| m.read_delay = Duration::from_millis(30)));
    let volume = open(&cluster).await;
    let selection = Arc::new(Selection::new(Vec::new()).expect("no columns"));
    for _ in 0..24 {
        assert_eq!(volume.read_excerpts(&[PageId(1), PageId(2)], &selection).await, [None, None]);
    }
    assert!(older.iter().all(|node| node.asked_together().is_empty()));
    assert!(newer.iter().filter(|node| node.asked_together().len() >= 4).count() >= 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_copy_that_stops_answering_delays_few_requests() {
    let cluster = Cluster::start().await;
    let volume = open(&cluster).await;
    for _ in 0..10 {
        read(&volume).await;
    }
    let fastest = cluster.nodes.iter().max_by_key(|node| node.asked_together().len()).expect("eight");
    fastest.behave(|m| m.mute = true);
    let started = std::time::Instant::now();
    for _ in 0..50 {
        assert!(read(&volume).await.into_iter().all(|came| came));
    }
    sextant_testkit::assert_within(started, Duration::from_secs(5));
    let delayed = fastest.ignored_reads();
    assert!(delayed < 75, "{delayed} of 150 requests went to the silent copy");
}
