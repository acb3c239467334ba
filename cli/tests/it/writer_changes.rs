//! Tests that a replica keeps its snapshots when another engine becomes the writer, or else is told that they are gone.

use sextant_testkit::cluster::Volume;
use sextant_testkit::{any_engine, connect_to, signal};
use tokio_postgres::Client;

use crate::replicas::{run, text, until};

const SUM: &str = "select sum(n) from t where n > 0";
const AWAITED: &str =
    "select count(*) from sextant_purge_holders where kind = 'awaited_replica' and name is not null";
const DEAD_ROWS: &str = "select n_dead_tup from pg_stat_user_tables where relname = 't'";

/// Three engines, of which the third is stopped while it has a snapshot from before two changes of the table `t`.
struct Stage {
    volume: Volume,
    writer: Client,
    report: Client,
    /// A READ COMMITTED session with a cursor that calls a function.
    cursor: Client,
    stopped: u32,
}

impl Stage {
    async fn new() -> Stage {
        let volume = Volume::with_replicas(2, &[]);
        let (writer, port) = (volume.connect().await, volume.port() + 2);
        let (report, cursor) = (any_engine(port).await, any_engine(port).await);
        let setup = "create table t (n int primary key); insert into t select generate_series(1, 2000);
            create function total() returns bigint language plpgsql stable as 'begin return (select sum(n) from t); end'";
        run(&writer, setup).await;
        until(&report, SUM, "2001000").await;
        run(
            &report,
            "begin isolation level repeatable read; declare c cursor for select n from t order by n",
        )
        .await;
        run(&cursor, "begin; declare c cursor for select total()").await;
        run(&writer, "update t set n = -n where n <= 1000; delete from t where n > 1500").await;
        let stopped = volume.engines().remove(2).pid.expect("it runs");
        signal(stopped, libc::SIGSTOP);
        Stage { volume, writer, report, cursor, stopped }
    }

    /// Writes more log than the stopped replica's socket takes. The rows are few and wide, because the metadata group forgets a replica
    /// that is silent for long.
    async fn overflow_stream(&self) {
        let rows = "create extension pgcrypto; create table filler as select gen_random_bytes(1000) from generate_series(1, 15000)";
        run(&self.writer, rows).await;
    }

    async fn switch_over(&self) -> Client {
        let (volume, to) = (&self.volume, self.volume.engines().remove(1).name);
        volume.sextant(&["instance", "switchover", "--volume", volume.name(), "--to", &to]).unwrap();
        connect_to(volume.port() + 1).await
    }

    async fn fail_over(&self) -> Client {
        self.volume.engine().kill();
        connect_to(self.volume.port() + 1).await
    }

    /// Resumes the replica, and waits until it has the new writer's log.
    async fn resume(&self, writer: &Client) {
        run(writer, "create table marker as select 1").await;
        signal(self.stopped, libc::SIGCONT);
        until(&any_engine(self.volume.port() + 2).await, "table marker", "1").await;
    }

    async fn expect_kept_snapshot(mut self, writer: Client) {
        until(&writer, AWAITED, "1").await;
        run(&writer, "delete from t").await;
        run(&writer, "create index on t (abs(n))").await;
        run(&writer, "vacuum t").await;
        self.resume(&writer).await;
        until(&writer, AWAITED, "0").await;
        run(&writer, "vacuum t").await;
        assert_eq!(text(&self.report, SUM).await, "2001000");
        assert_eq!(text(&self.report, "move 1998 in c; fetch c").await, "1999");
        assert_eq!(text(&self.cursor, "fetch c").await, "40001", "the new index lacks its versions");
        run(&self.cursor, "rollback").await;
        run(&self.report, "commit").await;
        until(&writer, DEAD_ROWS, "0").await;
        self.volume.stop();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_stalled_replica_keeps_its_snapshot_over_a_switchover() {
    let stage = Stage::new().await;
    let writer = stage.switch_over().await;
    stage.expect_kept_snapshot(writer).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_replica_that_missed_log_keeps_its_snapshot_over_a_failover() {
    let stage = Stage::new().await;
    stage.overflow_stream().await;
    let writer = stage.fail_over().await;
    stage.expect_kept_snapshot(writer).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn purge_goes_on_without_a_replica_that_stays_away() {
    let mut stage = Stage::new().await;
    let writer = stage.switch_over().await;
    until(&writer, AWAITED, "1").await;
    until(&writer, AWAITED, "0").await;
    until(&writer, DEAD_ROWS, "0").await;
    stage.resume(&writer).await;
    assert_eq!(text(&stage.report, SUM).await, "40001");
    stage.volume.stop();
}
