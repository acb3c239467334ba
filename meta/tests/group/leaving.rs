//! Tests the removal and maintenance of storage nodes.

use sextant_meta::{MetaClient, MetaError};
use sextant_redo::{AzId, Geometry, SegmentLayout};
use sextant_testkit::eventually;

use crate::harness::{Cluster, HeartbeatTask};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_removed_node_is_told_to_stop_and_its_folder_is_refused() {
    let cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (id, nodes, _beats) = cluster.with_nodes().await;
    client.create_volume("v", Geometry { pages_per_pg: 64 }, SegmentLayout::Full).await.unwrap();
    let refused = client.remove_node(nodes[0]).await.unwrap_err();
    assert!(matches!(refused, MetaError::Refused { .. }), "{refused}");

    let (addr, http) = (([127, 0, 0, 1], 20_010).into(), ([127, 0, 0, 1], 21_010).into());
    let register = || client.register_node("spare", AzId(0), addr, http, Some(id));
    let (_, spare) = register().await.unwrap();
    let _more = HeartbeatTask::start(client.clone(), vec![spare]);
    client.drain_node(spare, true).await.unwrap();
    let view = client.cluster().await.unwrap();
    let draining: Vec<_> = view.nodes.iter().filter(|node| node.draining).map(|node| node.id).collect();
    assert_eq!(draining, [spare]);
    client.remove_node(spare).await.unwrap();
    client.remove_node(spare).await.unwrap();
    for told in [client.heartbeat(spare).await, register().await.map(drop)] {
        assert!(
            matches!(&told, Err(MetaError::Refused { reason }) if reason.contains("was removed")),
            "{told:?}"
        );
    }
    assert!(client.cluster().await.unwrap().nodes.iter().all(|node| node.id != spare));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn whichever_member_is_asked_for_maintenance_it_begins() {
    for asked in 1..=3 {
        // Use a new cluster each time, so that the feature must be enabled again, which requires the leader to know every member's
        // level.
        let cluster = Cluster::started(3).await;
        let (_, nodes, _beats) = cluster.with_nodes().await;
        let client = MetaClient::new(vec![cluster.peers[&asked]]);
        eventually("maintenance begins", || async {
            client.set_maintenance_window(nodes[0], Some(60)).await.ok()
        })
        .await;
        let view = client.cluster().await.unwrap();
        let under: Vec<_> =
            view.nodes.iter().filter(|node| node.maintenance_s.is_some()).map(|node| node.id).collect();
        assert_eq!(under, [nodes[0]]);
    }
}
