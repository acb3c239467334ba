//! Tests the conditions under which a member refuses to start, because it could forget its votes or mix the logs of two clusters.

use sextant_meta::{MetaConfig, MetaError};
use sextant_node::http_get;
use sextant_node::testing::reserve_address;
use sextant_testkit::eventually;

use crate::harness::{Cluster, LIMIT, Running, start_released};

/// Waits until every member's data folder is on record.
async fn joined(cluster: &Cluster) {
    let client = cluster.client();
    eventually("members join", || async {
        let view = client.cluster().await.ok()?;
        view.members.iter().all(|member| member.uuid.is_some()).then_some(())
    })
    .await;
}

/// Starts member `id` and returns the error with which it exits.
async fn refusal(cluster: &Cluster, id: u64) -> String {
    let mut running = Running::start(cluster.config(id));
    loop {
        match running.outcome().await {
            Err(MetaError::Fatal { reason })
                if reason.contains("in use") || reason.contains("already open") =>
            {
                running = Running::start(cluster.config(id));
            }
            Err(error) => return error.to_string(),
            Ok(()) => panic!("it ended without a reason"),
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_whose_folder_was_lost_is_refused_and_the_others_go_on() {
    let mut cluster = Cluster::started(3).await;
    joined(&cluster).await;
    cluster.kill(1).await;
    std::fs::remove_dir_all(cluster.folder(1)).unwrap();
    let reason = refusal(&cluster, 1).await;
    assert!(reason.contains("the old one was lost"), "{reason}");
    cluster.client().cluster().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_without_its_log_is_refused() {
    let mut cluster = Cluster::started(3).await;
    joined(&cluster).await;
    cluster.kill(2).await;
    std::fs::remove_file(cluster.folder(2).join("meta.redb")).unwrap();
    let reason = refusal(&cluster, 2).await;
    assert!(reason.contains("its Raft log is gone"), "{reason}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn another_members_folder_is_refused() {
    let mut cluster = Cluster::started(3).await;
    joined(&cluster).await;
    for id in cluster.ids() {
        cluster.kill(id).await;
    }
    std::fs::remove_dir_all(cluster.folder(1)).unwrap();
    std::fs::rename(cluster.folder(2), cluster.folder(1)).unwrap();
    let reason = refusal(&cluster, 1).await;
    assert!(reason.contains("belongs to") && reason.contains('2'), "{reason}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_folder_of_another_cluster_is_refused() {
    let mut ours = Cluster::started(3).await;
    let mut theirs = Cluster::started(3).await;
    joined(&ours).await;
    joined(&theirs).await;
    theirs.kill(3).await;
    ours.kill(3).await;
    std::fs::remove_dir_all(ours.folder(3)).unwrap();
    std::fs::rename(theirs.folder(3), ours.folder(3)).unwrap();
    let reason = refusal(&ours, 3).await;
    assert!(reason.contains("belongs to cluster"), "{reason}");
    ours.client().cluster().await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_port_or_folder_in_use_is_named() {
    let cluster = Cluster::started(1).await;
    cluster.client().cluster().await.unwrap();
    let mut same_port = cluster.config(1);
    same_port.data = cluster.dir.path().join("elsewhere");
    let error = Running::start(same_port).outcome().await.unwrap_err().to_string();
    assert!(error.contains("in use") && error.contains(&cluster.peers[&1].to_string()), "{error}");
    let error = Running::start(cluster.config(1)).outcome().await.unwrap_err().to_string();
    assert!(error.contains("in use by process"), "{error}");
}

/// The other members send to an address where nothing listens, while this member still reports its last known
/// leader.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_member_on_another_port_than_its_entry_says_that_it_is_cut_off() {
    let mut cluster = Cluster::started(3).await;
    joined(&cluster).await;
    let client = cluster.client();
    let leader = client.cluster().await.unwrap().leader.unwrap();
    let id = cluster.ids().into_iter().find(|id| *id != leader).unwrap();
    cluster.kill(id).await;
    let entry = cluster.peers[&id];
    let addresses = [reserve_address(), reserve_address()];
    let config = MetaConfig { listen: addresses[0], http: addresses[1], ..cluster.config(id) };
    let _running = start_released(config).await;
    let problem =
        eventually("it notices", || async { client.member_status(addresses[0]).await.ok()?.problem }).await;
    assert!(problem.contains(&entry.to_string()) && problem.contains(&addresses[0].to_string()), "{problem}");
    let health = http_get::health(&addresses[1].to_string(), LIMIT).await.unwrap();
    assert_eq!((&health["ok"], health["detail"]["problem"].is_string()), (&false.into(), true), "{health}");
    assert_eq!(client.member_status(cluster.peers[&leader]).await.unwrap().problem, None);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_configuration_that_cannot_work_is_refused() {
    let cluster = Cluster::new(1);
    let mut stranger = cluster.config(1);
    stranger.id = 9;
    let mut hasty = cluster.config(1);
    hasty.lease_ms = 5;
    let mut anywhere = cluster.config(1);
    anywhere.listen.set_port(0);
    for config in [stranger, hasty, anywhere] {
        let refused = Running::start(config).outcome().await;
        assert!(matches!(refused, Err(MetaError::Refused { .. })), "{refused:?}");
    }
    drop(start_released(cluster.config(1)).await);
}
