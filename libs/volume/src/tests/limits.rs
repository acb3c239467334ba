//! Tests how the driver polls and applies a volume's limits.

use sextant_meta::limits::VolumeLimits;

use crate::LogStore;
use crate::testing::{Cluster, Writer, eventually, value};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn limits_hold_from_the_opening_and_a_change_releases_waiting_writers() {
    let cluster = Cluster::start().await;
    cluster.directory.set_limits(VolumeLimits { size_bytes: Some(1 << 30), write_bytes_per_s: Some(1) });
    let (volume, _) = cluster.open("a").await.expect("opens");
    assert_eq!(volume.size_limit(), Some(1 << 30));
    let mut writer = Writer::new(&volume);
    writer.commit(&[1], &[7; 8000]).await.expect("log that is written does not wait");
    assert!(volume.try_reserve(1).is_none(), "that took hours of the rate");
    let waiting = tokio::spawn(async move { writer.commit(&[1], b"later").await });
    assert_eq!(value(&volume, 1, 2).await, [7; 2]);
    assert!(!waiting.is_finished());
    cluster.directory.set_limits(VolumeLimits::default());
    waiting.await.expect("no panic").expect("durable");
    eventually("the size limit is gone", || volume.size_limit().is_none()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "ci tier"]
async fn a_quiet_volume_is_polled_without_its_groups() {
    let cluster = Cluster::start().await;
    let (volume, _) = cluster.open("a").await.expect("opens");
    eventually("a poll fetches only the summary", || {
        let (summaries, volumes) = cluster.directory.fetched();
        // The opening fetches a summary, and one poll may be under way.
        summaries > volumes + 2
    })
    .await;
    eventually("no group is active", || volume.status_of_active_groups().groups.is_empty()).await;
}
