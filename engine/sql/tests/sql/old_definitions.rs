//! Tests that definitions which release 0.2.0 stored with unresolved names are bound when the database is opened.

use sextant_catalog::{CacheSlot, RoutineBody, RoutineInfo};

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
