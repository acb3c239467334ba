//! Tests a volume with hundreds of protection groups, whose segments are created and opened in batches.

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{connect_to, signal};

use crate::replicas::{run, text};

const SUM: &str = "select sum(a)::text from t";

#[tokio::test(flavor = "multi_thread")]
async fn many_groups_are_reopened_and_cloned_while_a_node_is_down() {
    let mut cluster = Cluster::new();
    cluster.start(&["--no-restart"]);
    let (engine, port) = cluster.engine_for("wide", "first", 1, &["--pages-per-pg", "2"]);
    let client = connect_to(port).await;
    run(&client, "create table t as select 1 as a, repeat(md5(g::text), 25) from generate_series(1, 3000) g")
        .await;
    let before = text(&client, "select clock_timestamp()::text").await;
    drop(engine);
    signal(cluster.role("segment")[0].pid.expect("it runs"), libc::SIGKILL);

    let (engine, port) = cluster.engine_for("wide", "second", 1, &[]);
    run(&connect_to(port).await, "insert into t values (5)").await;
    for (name, at, sum) in [("now", &[][..], "3005"), ("then", &["--at", &before], "3000")] {
        cluster.sextant(&[&["clone", "wide", "--to", name], at].concat()).expect("cloned");
        let (clone, port) = cluster.engine_for(name, name, 2, &["--must-exist", "--log", "info"]);
        let client = connect_to(port).await;
        assert_eq!(text(&client, SUM).await, sum);
        let log = std::fs::read_to_string(cluster.log(name)).expect("a log");
        let steps =
            log.lines().filter(|line| line.contains("added") && line.contains("protection group")).count();
        assert!((1..=2).contains(&steps), "the clone added its groups in {steps} steps");
        run(&client, "update t set a = -a").await;
        assert_eq!(text(&client, SUM).await, format!("-{sum}"));
        clone.stop();
    }
    engine.stop();
    cluster.stop();
}
