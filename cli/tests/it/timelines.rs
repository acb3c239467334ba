//! Tests backups when time or state goes the wrong way: wrong clocks, a return to a snapshot, and lost log.

use std::path::PathBuf;

use sextant_testkit::cluster::{Cluster, ClusterHandle, StandaloneProcess};
use sextant_testkit::faults::{WrongClock, copy_folder, exchange_paths};
use sextant_testkit::manual::Procedure;
use sextant_testkit::{any_engine, by_tier, connect_to, eventually, wait_for_ok, wait_until};
use tokio_postgres::Client;

use crate::moving_copies::log_file;
use crate::replicas::{run, text, until};

const ROWS: &str = "select string_agg(distinct w, ',' order by w) from t";
const MONTH_S: i64 = 30 * 86_400;

fn now() -> String {
    sextant_control::moment::text(sextant_volume::past::now_micros())
}

async fn add(client: &Client, word: &str) {
    run(client, &format!("create table if not exists t (w text); insert into t values ('{word}')")).await;
}

fn archive_now(cluster: &ClusterHandle) {
    wait_for_ok("the log is archived", || cluster.sextant(&["history", "keep", "main", "--name", &now()]));
}

async fn rows_of(cluster: &ClusterHandle, volume: &str) -> String {
    let (_engine, port) = cluster.engine_for(volume, volume, 2, &["--must-exist"]);
    text(&connect_to(port).await, ROWS).await
}

/// Creates the volume `to` with a command, and returns its rows.
async fn rows_after(cluster: &ClusterHandle, words: &[&str], to: &str) -> String {
    cluster.sextant(&[words, &["--to", to, "--no-endpoint"]].concat()).expect("created");
    rows_of(cluster, to).await
}

fn until_health_has(cluster: &ClusterHandle, kind: &str) {
    wait_until(kind, || cluster.json(&["health"]).to_string().contains(&format!("\"{kind}\"")));
}

/// Imitates a snapshot with memory, which a test cannot restore: only the log then shows the fork.
fn forget_openings(archive: PathBuf) {
    let list = |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten();
    for object in list(archive).flat_map(|it| list(it.path())).flat_map(|it| list(it.path())) {
        if object.file_name().to_string_lossy().starts_with("opening-") {
            std::fs::remove_file(object.path()).expect("removed");
        }
    }
}

/// Restarts a cluster after copying all data folders to its snapshot, or back from it.
fn restart(cluster: &mut Cluster, goes_back: bool) {
    restart_after(cluster, goes_back, || ());
}

fn restart_after(cluster: &mut Cluster, goes_back: bool, while_stopped: impl FnOnce()) {
    let processes = [cluster.role("meta"), cluster.role("segment")].concat();
    cluster.stop();
    for process in processes {
        let copy = cluster.folder().join(format!("snapshot-{}", process.name));
        if goes_back { copy_folder(&copy, &process.data) } else { copy_folder(&process.data, &copy) }
    }
    while_stopped();
    cluster.start(&[]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn both_histories_can_be_restored_after_a_return_to_a_snapshot() {
    let mut cluster = Cluster::new();
    cluster.start(&["--pages-per-pg", "64"]);
    add(&cluster.connect().await, "base").await;
    let shared = now();
    cluster.sextant(&["clone", "main", "--to", "early", "--no-endpoint"]).expect("cloned");
    restart(&mut cluster, false);
    add(&cluster.connect().await, "abandoned").await;
    let abandoned = now();
    cluster.sextant(&["clone", "main", "--to", "forgotten", "--no-endpoint"]).expect("cloned");
    restart(&mut cluster, true);
    let client = cluster.connect().await;
    add(&client, "new").await;
    let renewed = now();
    assert_eq!(rows_after(&cluster, &["restore", "main"], "newest").await, "base,new");
    add(&client, "newer").await;
    assert_eq!(rows_after(&cluster, &["clone", "main"], "present").await, "base,new,newer");
    for (time, rows) in [(shared, "base"), (abandoned, "abandoned,base"), (renewed, "base,new")] {
        run(&client, &format!("set sextant.as_of = '{time}+00'")).await;
        assert_eq!(text(&client, ROWS).await, rows);
    }
    until_health_has(&cluster, "new_timeline");
    Procedure::of("All disks return to a snapshot").on(&cluster).run_next();
    assert_eq!(rows_of(&cluster, "abandoned").await, "abandoned,base");
    assert_eq!(rows_after(&cluster, &["restore", "forgotten"], "found").await, "abandoned,base");
    assert_eq!(rows_of(&cluster, "early").await, "base");
    cluster.sextant(&["history", "verify"]).expect("both histories are intact");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_follower_keeps_the_history_that_its_source_has_abandoned() {
    let (mut source, mut follower) = (Cluster::started(), Cluster::new());
    add(&source.connect().await, "base").await;
    restart(&mut source, false);
    add(&source.connect().await, "abandoned").await;
    let data = source.data().display().to_string();
    // A new follower waits only 20 s for the archive, whose thread a busy host starves first.
    archive_now(&source);
    follower.start(&["--follow", &data]);
    until(&any_engine(follower.port()).await, ROWS, "abandoned,base").await;
    restart(&mut source, true);
    add(&source.connect().await, "new").await;
    wait_until("the follower notices", || follower.run(&["region", "status"]).1.contains("went back"));
    until(&any_engine(follower.port()).await, ROWS, "abandoned,base").await;
    let mut second = Cluster::new();
    drop(follower);
    archive_now(&source);
    second.start(&["--follow", &data]);
    add(&source.connect().await, "newer").await;
    until(&any_engine(second.port()).await, ROWS, "base,new,newer").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_fork_that_no_opening_shows_is_reported_and_a_restart_ends_it() {
    let mut cluster = Cluster::started();
    add(&cluster.connect().await, "base").await;
    restart(&mut cluster, false);
    add(&cluster.connect().await, "abandoned").await;
    archive_now(&cluster);
    let archive = cluster.data().join("archive");
    restart_after(&mut cluster, true, || forget_openings(archive));
    add(&cluster.connect().await, "new").await;
    // If a node recorded the snapshot's opening before the engine started, the new timeline begins at once.
    wait_until("health notices", || {
        let health = cluster.json(&["health"]).to_string();
        health.contains("\"diverged\"") || health.contains("\"new_timeline\"")
    });
    cluster.engine().kill();
    until_health_has(&cluster, "new_timeline");
    archive_now(&cluster);
    assert_eq!(rows_after(&cluster, &["restore", "main"], "newest").await, "base,new");
    assert_eq!(rows_after(&cluster, &["restore", "main", "--timeline=1"], "old").await, "abandoned,base");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn commands_refuse_an_abandoned_history_that_no_storage_node_has_noticed() {
    let mut cluster = Cluster::started();
    add(&cluster.connect().await, "base").await;
    restart(&mut cluster, false);
    add(&cluster.connect().await, "abandoned").await;
    archive_now(&cluster);
    let (archive, unnoticed) = (cluster.data().join("archive"), cluster.folder().join("unnoticed"));
    restart_after(&mut cluster, true, || copy_folder(&archive, &unnoticed));
    let flag = format!("--archive={}", unnoticed.display());
    forget_openings(unnoticed);
    // Another opening takes the new history's LSNs past those of the abandoned one.
    add(&cluster.connect().await, "new").await;
    restart(&mut cluster, false);
    add(&cluster.connect().await, "newer").await;
    for (command, why) in
        [("restore", "went back"), ("clone", "went back"), ("salvage", "different histories")]
    {
        let said = cluster.sextant(&[command, "main", "--to", "wrong", "--no-endpoint", &flag]);
        assert!(said.as_ref().is_err_and(|said| said.contains(why)), "{command}: {said:?}");
    }
    assert_eq!(
        rows_after(&cluster, &["restore", "main", "--timeline=1", &flag], "old").await,
        "abandoned,base"
    );
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn restore_times_stay_true_under_a_writer_with_a_wrong_clock() {
    let Some(clock) = WrongClock::new() else { return };
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    add(&cluster.connect().await, "a").await;
    let mut times = vec![now()];
    cluster.engine().kill();
    clock.set(MONTH_S);
    let mut words = vec![
        "engine".to_owned(),
        "--instance=wrong".to_owned(),
        "--cache-bytes=67108864".to_owned(),
        format!("--listen={}", cluster.address(1)),
        format!("--http={}", cluster.address(51)),
        format!("--archive={}", cluster.data().join("archive").display()),
    ];
    words.extend(cluster.meta_flags());
    let _engine = StandaloneProcess::start_with_env(&words, &cluster.log("wrong"), &clock.env());
    let client = connect_to(cluster.port() + 1).await;
    // The agreed time is as exact as a round trip to the metadata members, which a busy host prolongs.
    let margin = || tokio::time::sleep(std::time::Duration::from_millis(by_tier(1000, 2500, 750)));
    for (word, shift) in [("b", MONTH_S), ("c", -MONTH_S)] {
        clock.set(shift);
        margin().await;
        add(&client, word).await;
        margin().await;
        times.push(now());
    }
    for (time, rows) in times.iter().zip(["a", "a,b", "a,b,c"]) {
        run(&client, &format!("set sextant.as_of = '{time}+00'")).await;
        assert_eq!(text(&client, ROWS).await, rows);
    }
    until_health_has(&cluster, "clock_skew");
    assert!(Procedure::of("A clock is wrong").on(&cluster).run_next().contains("main"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_time_at_which_all_clocks_were_back_is_refused_with_two_that_work() {
    let Some(clock) = WrongClock::new() else { return };
    let mut cluster = Cluster::started();
    add(&cluster.connect().await, "a").await;
    cluster.stop();
    // The undated period begins at the end of the last dated second.
    let undated = sextant_volume::past::now_micros() + 1_000_000;
    wait_until("that second has ended", || sextant_volume::past::now_micros() > undated);
    let doubtful = now();
    clock.set(-3600);
    cluster.start_with_env(&[], &clock.env());
    add(&cluster.connect().await, "b").await;
    cluster.stop();
    cluster.start(&[]);
    let client = cluster.connect().await;
    add(&client, "c").await;
    let corrected = format!("{}+00", now());
    archive_now(&cluster);
    let said = cluster.sextant(&["restore", "main", "--to", "old", "--at", &doubtful]).expect_err("refused");
    let offered: Vec<&str> = said.split('\'').filter(|part| part.ends_with("+00")).collect();
    assert_eq!(offered.len(), 2, "{said}");
    assert_eq!(rows_after(&cluster, &["restore", "main", "--at", offered[0]], "old").await, "a");
    for (time, rows) in [(offered[1], "a,b"), (corrected.as_str(), "a,b,c")] {
        run(&client, &format!("set sextant.as_of = '{time}'")).await;
        assert_eq!(text(&client, ROWS).await, rows);
    }
    assert_eq!(text(&client, &format!("set sextant.as_of = '{doubtful}+00'")).await, "22023");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn backups_resume_after_lost_log_and_health_names_the_gap() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let (archive, away) = (cluster.data().join("archive"), cluster.folder().join("away"));
    let flag = format!("--archive={}", archive.display());
    let options = [flag.as_str(), "--archive-hold-bytes=8388608", "--log-budget-bytes=16777216"];
    let restart = |node| {
        sextant_testkit::cluster::Process::kill(&node);
        cluster.start_node(&node, &options)
    };
    let _nodes: Vec<_> = cluster.role("segment").into_iter().map(restart).collect();
    let client = cluster.connect().await;
    add(&client, "before").await;
    archive_now(&cluster);
    std::fs::write(&away, "").expect("a file, below which no upload can land");
    exchange_paths(&archive, &away);
    run(&client, "create table big as select repeat(md5(g::text), 31) from generate_series(1, 70000) g")
        .await;
    add(&client, "after").await;
    // The unarchived log begins in the first file, and is lost only once every node has freed that.
    for node in cluster.role("segment") {
        eventually("the node frees unarchived log", async || {
            (log_file(&node, "log_first_file").await > 2).then_some(())
        })
        .await;
    }
    exchange_paths(&archive, &away);
    let mut procedure = Procedure::of("The archive lacks log").on(&cluster);
    wait_for_ok("backups work again", || procedure.try_next());
    until_health_has(&cluster, "past_archive_gap");
    assert_eq!(rows_after(&cluster, &["clone", "main"], "present").await, "after,before");
}
