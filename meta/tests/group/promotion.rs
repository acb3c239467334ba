//! Tests which candidate writer is granted a volume, and how quickly.

use std::time::{Duration, Instant};

use sextant_meta::promotion::CandidateStatus;
use sextant_meta::{Candidate, CandidateReply, LeaseGrant, MetaClient, MetaError};
use sextant_redo::{Geometry, SegmentLayout, VolumeEpoch, VolumeId};
use sextant_testkit::eventually;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};

use crate::harness::{Cluster, LIMIT};

fn candidate(volume: VolumeId, instance: &str, tier: u8) -> Candidate {
    Candidate {
        volume,
        instance: instance.to_owned(),
        advertise: "db:5432".to_owned(),
        http: "db:9000".to_owned(),
        epoch: None,
        standing: CandidateStatus::not_following(tier, 0),
    }
}

/// Spawns a task that long-polls until the candidate is granted the volume.
fn wait(client: &MetaClient, candidate: Candidate) -> JoinHandle<LeaseGrant> {
    let client = client.clone();
    tokio::spawn(async move {
        loop {
            match client.poll_as_candidate(&candidate).await {
                Ok(CandidateReply::Granted(grant)) => return grant,
                Ok(_) => {}
                Err(error) => assert!(error.is_retryable(), "{error}"),
            }
        }
    })
}

async fn granted(waiting: JoinHandle<LeaseGrant>) -> LeaseGrant {
    timeout(LIMIT, waiting).await.expect("granted in time").expect("no panic")
}

async fn volume(client: &MetaClient) -> VolumeId {
    client.create_volume("v", Geometry { pages_per_pg: 64 }, SegmentLayout::Full).await.unwrap().id
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_lowest_tier_follows_a_writer_that_fell_silent_and_the_next_one_follows_it() {
    let cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    let volume = volume(&client).await;
    let first = client.acquire_writer(volume, "w", "db:1", "db:2").await.unwrap().epoch;
    let (reserve, successor) =
        (wait(&client, candidate(volume, "a", 1)), wait(&client, candidate(volume, "b", 0)));
    for _ in 0..10 {
        client.renew_lease(volume, "w", first).await.unwrap();
        sleep(Duration::from_millis(100)).await;
    }
    let silent = Instant::now();
    assert!(!reserve.is_finished() && !successor.is_finished(), "the lease runs");
    let tiers: Vec<_> = client.cluster().await.unwrap().standbys.iter().map(|standby| standby.tier).collect();
    assert_eq!(tiers, [Some(1), Some(0)]);
    let second = granted(successor).await;
    println!(
        "granted {} ms after the last renewal, of a lease of 1000 ms",
        silent.elapsed().as_millis() + 100
    );
    assert!(second.epoch > first && !reserve.is_finished());
    // The second writer never renews its lease, so the next candidate takes over.
    let third = granted(reserve).await;
    assert!(third.epoch > second.epoch);
    assert_eq!(client.volume("v").await.unwrap().writer.unwrap().instance, "a");
    eventually("the history tells why", || async {
        let events = client.events().await.unwrap();
        events
            .iter()
            .any(|event| event.now.as_deref().is_some_and(|now| now.contains("a replaced b")))
            .then_some(())
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_switchover_reaches_the_writer_and_grants_the_one_that_was_named() {
    let cluster = Cluster::started(3).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    let volume = volume(&client).await;
    let epoch = granted(wait(&client, candidate(volume, "w", 0))).await.epoch;
    let refused = client.switch_over(volume, None, false, false).await.unwrap_err().to_string();
    assert!(refused.contains("the volume has no standby"), "{refused}");

    let (better, named) =
        (wait(&client, candidate(volume, "a", 0)), wait(&client, candidate(volume, "b", 9)));
    let planned = eventually("both wait", || async {
        client.renew_lease(volume, "w", epoch).await.unwrap();
        client.switch_over(volume, Some("b"), false, true).await.ok()
    })
    .await;
    assert_eq!((planned.from.as_deref(), planned.to.as_str(), planned.epoch), (Some("w"), "b", epoch));
    assert_eq!(client.renew_lease(volume, "w", epoch).await.unwrap().successor, None, "it was only planned");
    client.switch_over(volume, Some("b"), false, false).await.unwrap();
    assert_eq!(client.renew_lease(volume, "w", epoch).await.unwrap().successor.as_deref(), Some("b"));
    let began = Instant::now();
    client.hand_over_lease(volume, "w", epoch, "b").await.unwrap();
    let grant = granted(named).await;
    println!("granted {} ms after the lease was given back", began.elapsed().as_millis());
    assert!(grant.epoch == VolumeEpoch(epoch.0 + 1) && !better.is_finished());
    assert_eq!(client.renew_lease(volume, "w", epoch).await, Err(MetaError::Fenced { current: grant.epoch }));
    better.abort();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn followers_and_routers_are_told_of_a_new_writer_at_once() {
    let cluster = Cluster::started(1).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    let volume = volume(&client).await;
    let first = client.acquire_writer(volume, "w", "db:1", "db:2").await.unwrap().epoch;
    let follower = Candidate { epoch: Some(first), ..candidate(volume, "r", 1) };
    let attending = client.clone();
    let told = tokio::spawn(async move { attending.poll_as_candidate(&follower).await });
    let now = client.poll_engines("v", None).await.unwrap();
    assert_eq!((now.epoch, now.writer.unwrap().advertise.as_str()), (first, "db:1"));
    let asking = client.clone();
    let routed = tokio::spawn(async move { asking.poll_engines("v", Some(first)).await });
    sleep(Duration::from_millis(100)).await;
    assert!(!told.is_finished() && !routed.is_finished());
    let second = client.acquire_writer(volume, "w", "db:1", "db:2").await.unwrap().epoch;
    match timeout(LIMIT, told).await.unwrap().unwrap().unwrap() {
        CandidateReply::Writer { epoch, writer, .. } => {
            assert_eq!((epoch, writer.unwrap().instance.as_str()), (second, "w"));
        }
        other => panic!("{other:?}"),
    }
    let engines = timeout(LIMIT, routed).await.unwrap().unwrap().unwrap();
    assert_eq!(engines.epoch, second);
    assert_eq!(engines.standbys.first().map(|standby| standby.instance.as_str()), Some("r"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_engine_that_attends_no_more_is_no_standby() {
    let cluster = Cluster::started(1).await;
    let client = cluster.client();
    let (_, _, _beats) = cluster.with_nodes().await;
    let volume = volume(&client).await;
    let first = client.acquire_writer(volume, "w", "db:1", "db:2").await.unwrap().epoch;
    let waiting = wait(&client, candidate(volume, "r", 1));
    let standbys = async |count: usize| {
        let listed = async {
            while client.poll_engines("v", None).await.unwrap().standbys.len() != count {
                client.renew_lease(volume, "w", first).await.unwrap();
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(Duration::from_secs(5), listed).await.expect("at once, not when it was silent for long");
    };
    standbys(1).await;
    waiting.abort();
    standbys(0).await;
}
