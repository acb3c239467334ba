//! Tests creating a branch and swapping its name with its origin's.

use std::time::Duration;

use sextant_meta::{MetaError, Origin};
use sextant_redo::{BranchCopyMode, Feature, Geometry, Lsn, SegmentLayout, VolumeEpoch};
use sextant_testkit::eventually;
use tokio::time::{Instant, sleep};

use crate::harness::Cluster;

const GEOMETRY: Geometry = Geometry { pages_per_pg: 64 };

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_branch_takes_the_name_of_its_origin_and_the_old_writer_finds_out() {
    let cluster = Cluster::started(3).await;
    let client = cluster.client().with_operator("ann");
    let (id, _, _beats) = cluster.with_nodes().await;
    eventually("audit trail started", || async {
        client.audit_trail().await.ok().filter(|trail| !trail.is_empty())
    })
    .await;
    let main = client.create_volume("main", GEOMETRY, SegmentLayout::Full).await.unwrap();
    let old = client.acquire_writer(main.id, "a", "db:1", "db:2").await.unwrap().epoch;
    assert!(!client.is_feature_enabled(Feature::Branches));

    let (archive, copying) = ("file:/a".to_owned(), BranchCopyMode::All);
    let origin = Origin { archive, cluster: id, volume: main.id, lsn: Lsn(500), copying };
    let make = |name: &'static str| {
        client.create_branch(name, (GEOMETRY, SegmentLayout::Full, false), origin.clone())
    };
    let branch = make("new").await.unwrap();
    assert_eq!((make("new").await.unwrap(), &branch.origin), (branch.clone(), &Some(origin.clone())));
    let refused = make("main").await.unwrap_err();
    assert!(
        matches!(refused, MetaError::Refused { .. }) && refused.to_string().contains("main"),
        "{refused}"
    );
    let view = client.cluster().await.unwrap();
    assert!(view.level.supports(Feature::Branches), "engines that do not know branches are kept out");
    assert!(view.volumes.iter().any(|volume| volume.origin.as_ref() == Some(&origin)));

    // The tool that prepared the branch releases its lease, so that the next writer need not wait.
    let ready = client.acquire_writer(branch.id, "tool", "db:3", "db:4").await.unwrap().epoch;
    let whole = client.mark_branch_copied(branch.id, ready).await.unwrap().origin.unwrap();
    assert_eq!(whole.copying, BranchCopyMode::Done);
    client.release_lease(branch.id, "tool", ready).await.unwrap();
    // This standby has looked the volume up by name before the swap.
    let standby = cluster.client();
    standby.volume("main").await.unwrap();
    client.renew_lease(main.id, "a", old).await.unwrap();
    let renewed = Instant::now();
    client.swap_volume_names((main.id, old), (branch.id, ready)).await.unwrap();
    client.swap_volume_names((main.id, old), (branch.id, ready)).await.unwrap();
    let late = client.swap_volume_names((main.id, old), (branch.id, VolumeEpoch(0))).await;
    assert!(matches!(late, Err(MetaError::Fenced { .. })), "{late:?}");

    let (now, before) = (client.volume("main").await.unwrap(), client.volume("new").await.unwrap());
    assert_eq!((now.id, before.id), (branch.id, main.id));
    assert_eq!(client.renew_lease(main.id, "a", old).await, Err(MetaError::Fenced { current: before.epoch }));
    // The old writer serves reads while it believes that its lease is valid, so the next writer must wait for
    // that lease to expire.
    client.acquire_writer(now.id, "b", "db:5", "db:6").await.unwrap();
    loop {
        match standby.acquire_writer(main.id, "c", "db:7", "db:8").await {
            Err(MetaError::LeaseHeld { holder, .. }) => assert_eq!(holder, "a"),
            Err(MetaError::Refused { reason }) => {
                break assert!(reason.contains("another volume"), "{reason}");
            }
            other => panic!("{other:?}"),
        }
        sleep(Duration::from_millis(20)).await;
    }
    assert_eq!(standby.volume("main").await.unwrap().id, now.id);
    client.acquire_writer(main.id, "d", "db:9", "db:10").await.unwrap();
    assert!(renewed.elapsed() >= Duration::from_millis(cluster.lease_ms), "{:?}", renewed.elapsed());

    let trail = client.audit_trail().await.unwrap();
    let noted: Vec<_> = trail
        .iter()
        .filter(|record| record.user.as_deref() == Some("ann") && record.outcome == "done")
        .map(|record| (record.what.as_str(), record.text.as_str()))
        .collect();
    assert!(noted.contains(&("create branch", "volume new from volume main at LSN 500")), "{noted:?}");
    assert!(noted.contains(&("exchange names", "volumes main and new")), "{noted:?}");
}
