//! Tests which definitions raise the cluster's level.

use sextant_catalog::{FollowerState, ReceiverState, Replication};
use sextant_redo::{FeatureLevel, Lsn};
use sextant_volume_interface::BoxFuture;

use super::*;

/// A cluster in which a process of release 0.3.0 still runs.
#[derive(Debug)]
struct MixedCluster;

impl Replication for MixedCluster {
    fn followers(&self) -> Vec<FollowerState> {
        Vec::new()
    }

    fn receiver(&self) -> Option<ReceiverState> {
        None
    }

    fn end(&self) -> Lsn {
        Lsn::ZERO
    }

    fn newest(&self) -> BoxFuture<'_, SqlResult<Lsn>> {
        Box::pin(async { Ok(Lsn::ZERO) })
    }

    fn adopt_databases(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_collations(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_large_objects(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async { Ok(()) })
    }

    fn adopt_level(&self, level: FeatureLevel, what: &'static str) -> BoxFuture<'_, SqlResult<()>> {
        let is_known = level < FeatureLevel::DISASTER_RECOVERY;
        Box::pin(async move { if is_known { Ok(()) } else { Err(SqlError::new("55000", what)) } })
    }
}

async fn in_mixed_cluster() -> Client {
    let c = fresh().await;
    c.db.catalog.replication.set(Arc::new(MixedCluster)).unwrap();
    c
}

fn function(name: &str, body: &str) -> String {
    format!("create or replace function {name}(x int) returns int immutable language {body}")
}

#[tokio::test]
async fn only_keys_that_an_old_engine_cannot_compute_need_the_level() {
    let mut c = in_mixed_cluster().await;
    c.run(&[
        "create table t (a int)",
        &function("indexed", "plpgsql as 'begin if x > 0 then return x; end if; return 0; end'"),
        &function("caller", "sql as 'select indexed(x) + 1'"),
        "create index on t (caller(a))",
        "create function of_row(t) returns int immutable language sql as 'select $1.a'",
    ])
    .await;
    assert_eq!(c.err("create index on t (of_row(t))").await.sqlstate, "55000");
    for body in [
        "sql as 'select (select x)'",
        "sql as 'select max(x)'",
        "sql as 'select g from generate_series(x, x) g'",
        "sql set timezone = 'UTC' as 'select x'",
        "plpgsql as 'declare y int := x; begin return y; end'",
        "plpgsql as 'begin return (select x); end'",
        "plpgsql as 'begin return max(x); end'",
        "plpgsql as 'begin return generate_series(x, x); end'",
        "plpgsql as 'begin if bool_and(x > 0) then return 1; end if; return 0; end'",
        "plpgsql as 'begin if exists (select) then return 1; end if; return 0; end'",
        "plpgsql as 'begin if x > 0 then return f(x - 1); end if; return 0; end'",
    ] {
        c.run(&[&function("f", body)]).await;
        for sql in [
            "create index on t (f(a))",
            "create index on t (a) where f(a) > 0",
            "create table p (a int) partition by list (f(a))",
            &function("indexed", body),
            &function("indexed", "sql as 'select f(x)'"),
        ] {
            assert_eq!(c.err(sql).await.sqlstate, "55000", "{sql} with {body}");
        }
    }
}

#[tokio::test]
async fn stored_nested_arrays_need_the_level() {
    let mut c = in_mixed_cluster().await;
    c.run(&["create domain d as int[]", "create table t (a d)", "select array[a] from t"]).await;
    for sql in [
        "alter table t add b d[]",
        "create table u as select array[a] from t",
        "create view v as select array[a] from t",
        "create type pair as (a d[])",
    ] {
        assert_eq!(c.err(sql).await.sqlstate, "55000", "{sql}");
    }
}
