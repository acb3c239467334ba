//! Tests the frames in which rounds travel, and their compression.

use sextant_redo::{FeatureLevel, PageId};

use crate::testing::{Cluster, PAGES_PER_PG, Writer, eventually, value};
use crate::{LogStore, Volume};

async fn until_all_are_live(volume: &Volume) {
    let live = || volume.status().groups.iter().flat_map(|group| &group.members).filter(|m| m.live).count();
    eventually("all copies are live", || live() == 6 * volume.group_count()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_round_over_many_groups_is_one_frame_except_for_an_older_node() {
    let cluster = Cluster::start().await;
    cluster.nodes[0].behave(|m| m.level = Some(FeatureLevel::DISASTER_RECOVERY));
    let (volume, _) = cluster.open("a").await.expect("opens");
    let pages: Vec<u64> = (0..20).map(|pg| pg * PAGES_PER_PG).collect();
    volume.ensure_pages(PageId(pages[19])).await.expect("grows");
    until_all_are_live(&volume).await;
    let last = Writer::new(&volume).commit(&pages, b"wide").await.expect("durable");
    eventually("all have it", || cluster.copies_to(19, last) == 6).await;
    let got: Vec<_> =
        cluster.nodes[..3].iter().map(|node| (node.round_sizes().len(), node.appends())).collect();
    assert_eq!(got, [(0, 20), (1, 20), (1, 20)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_large_batches_for_other_zones_are_compressed() {
    let cluster = Cluster::start().await;
    let (volume, _) = cluster.open("a").await.expect("opens");
    volume.prefer_zone(Some(volume.status().nodes[0].az));
    // The driver handles its commands in order.
    volume.confirm_epoch().await.expect("confirmed");
    until_all_are_live(&volume).await;
    let mut writer = Writer::new(&volume);
    writer.commit(&[1], &[7; 4000]).await.expect("durable");
    let last = writer.commit(&[1, 2, 3, 4, 5], &[8; 8000]).await.expect("durable");
    eventually("all have it", || cluster.copies_to(0, last) == 6).await;
    let (near, far) = (cluster.nodes[0].round_sizes(), cluster.nodes[5].round_sizes());
    assert!(near[0] == far[0] && near[1] > 40_000 && far[1] < 1000, "{near:?} and {far:?}");
    volume.prefer_zone(Some(volume.status().nodes[5].az));
    assert_eq!(value(&volume, 5, 8000).await, [8; 8000]);
}
