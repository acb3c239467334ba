//! Tests that the definitions which earlier releases stored keep their meaning.

use sextant_catalog::{CacheSlot, Property, RoutineBody, RoutineInfo};

use super::*;

#[tokio::test]
async fn old_definitions_are_bound_once() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&[
        "create table t (id int, d int, name varchar)",
        "create function f(numeric) returns int language sql as 'select 1'",
        "create function f(text) returns int language sql as 'select 2'",
        "create function lower(varchar) returns text language sql as $$select 'shadow'$$",
        "create function count_of(k int) returns bigint return 0",
        "create function dangling() returns bigint return 0",
    ])
    .await;
    let view = c.db.catalog.view(None);
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let oid = view.find_relation(catalog::PUBLIC, "t").unwrap().oid();
    for (n, text) in [(1, "f(1)"), (2, "lower('A'::varchar)")] {
        let table = c.db.catalog.view(Some(&mut txn)).table(oid).cloned().unwrap();
        c.db.catalog.set_default(&mut txn, &table, n, Some(text.to_owned())).await.unwrap();
    }
    for (name, text) in [
        ("count_of", "SELECT (SELECT count(*) FROM t WHERE id = k)"),
        ("dangling", "SELECT (SELECT count(*) FROM gone)"),
    ] {
        let body = RoutineBody::Statements(vec![text.to_owned()], true);
        let old = RoutineInfo {
            body,
            parsed_body: CacheSlot::default(),
            ..RoutineInfo::clone(&view.routines_named(name)[0])
        };
        c.db.catalog.alter_routine(&mut txn, old).await.unwrap();
    }
    txn.commit().await.unwrap();

    let store = store.crash();
    let mut c = open(&store).await;
    c.run(&[
        "create function f(int) returns int language sql as 'select 3'",
        "insert into t (id) values (1), (2)",
        "alter table t add k int",
        "update t set k = id",
        "alter table t rename to u",
    ])
    .await;
    let expected = [("select distinct d, name from u", "1|a"), ("select count_of(1)", "1")];
    c.check(&expected).await;
    assert_eq!(c.err("select dangling()").await.sqlstate, "42P01");
    open(&store.crash()).await.check(&expected).await;
}

/// The expected values are those of release 0.3.0.
#[tokio::test]
async fn arrays_of_an_old_domain_stay_multidimensional() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create domain d as int[]"]).await;
    let oid = c.db.catalog.view(None).find_type(catalog::PUBLIC, "d").unwrap().oid;
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    c.db.catalog.set_property(&mut txn, (oid, 0), Property::ArraysInSignatures, "t").await.unwrap();
    txn.commit().await.unwrap();
    c.run(&[
        "create table t (a d check ((array[a, a])[1][1] > 0), b d)",
        "create unique index on t (((array[a, a])[1][2]))",
        "insert into t values ('{1,2}', '{3,4}')",
        "create table copied as select array[a, b] from t",
        "create view v as select array[a, b], cardinality(array[a, b]), '{5}'::d[] as e from t",
        "create function f(x d) returns int language plpgsql
         as 'declare v d[] := array[x, x]; begin return v[1][2]; end'",
    ])
    .await;
    for mut c in [c, open(&store.crash()).await] {
        c.check(&[
            ("table copied", "{{1,2},{3,4}}"),
            ("table v", "{{1,2},{3,4}}|4|{5}"),
            ("select f(a) from t", "2"),
        ])
        .await;
        assert_eq!(c.err("insert into t values ('{7,2}')").await.sqlstate, "23505");
        assert_eq!(c.err("insert into t values ('{0,9}')").await.sqlstate, "23514");
        assert_eq!(c.err("create table u (a d[])").await.sqlstate, "0A000");
    }
}

#[tokio::test]
async fn a_function_in_an_index_may_return_a_row_of_convertible_types() {
    let mut c = fresh().await;
    c.run(&[
        "create type pair as (n int, s text)",
        "create function loose(n int) returns pair immutable language plpgsql
         as $$ begin return row(n::bigint, 'x'::varchar); end $$",
        "create table t (n int)",
    ])
    .await;
    assert_eq!(c.err("select loose(1)").await.sqlstate, "42804");
    c.run(&["create unique index on t (loose(n))", "insert into t values (1), (2)"]).await;
    assert_eq!(c.err("update t set n = 1 where n = 2").await.sqlstate, "23505");
    assert_eq!(c.sql("select n from t where loose(n) = loose(2)").await, "2");
}
