//! Tests of several databases in one volume: private and shared objects, copying, crashes during creation, and freeing of pages.

use sextant_values::sqlstate;

use super::*;

/// Opens a session in another database.
async fn connect(client: &Client, name: &str) -> (Client, DatabaseConnection) {
    let entered = client.db.connect(name, true).await.unwrap();
    let mut other = Client::new(&entered);
    other.ctx.update_session_info(|session| session.database = name.to_owned());
    (other, entered)
}

async fn in_use(client: &Client) -> u64 {
    client.db.txns.bytes_in_use().await.unwrap()
}

#[tokio::test]
async fn each_has_its_own_tables_and_all_have_the_same_roles() {
    let store = prepared_store();
    let mut one = open(&store).await;
    one.run(&["create table t (a int)", "insert into t values (1)", "create database two"]).await;
    let (mut two, entered) = connect(&one, "two").await;
    assert_eq!(two.err("select * from t").await.sqlstate, sqlstate::UNDEFINED_TABLE);
    two.run(&["create table t (b text)", "insert into t values ('x')"]).await;
    // A lock in one database does not block sessions in the other.
    one.begin(Isolation::ReadCommitted);
    for client in [&mut one, &mut two] {
        client.ctx.set_advisory_locks(client.db.txns.new_session_locks());
    }
    assert_eq!(one.sql("select pg_try_advisory_lock(7)").await, "t");
    one.run(&["lock table t"]).await;
    assert_eq!(two.sql("select b, pg_try_advisory_lock(7) from t").await, "x|t");
    one.commit().await;

    two.run(&["create role ann createdb", "comment on role ann is 'hers'"]).await;
    let role = "select rolcreatedb, shobj_description(oid, 'pg_authid') from pg_roles where rolname = 'ann'";
    assert_eq!(one.sql(role).await, "t|hers");
    one.run(&["alter database two owner to ann", "grant create on database two to public"]).await;
    let of_two = "select pg_get_userbyid(datdba), datacl from pg_database where datname = 'two'";
    let shown = one.sql(of_two).await;
    assert!(shown.starts_with("ann|{") && shown.contains("=CTc/ann"), "{shown}");
    assert_eq!(two.sql(of_two).await, shown);
    // A role that owns objects in another database cannot be dropped.
    two.run(&["create role bob", "alter table t owner to bob"]).await;
    let refused = one.err("drop role bob").await;
    assert_eq!(refused.sqlstate, sqlstate::DEPENDENT_OBJECTS);
    assert_eq!(refused.detail.as_deref(), Some("1 object in database two"));

    drop((one, two, entered));
    let one = open(&store.crash()).await;
    assert_eq!(connect(&one, "two").await.0.sql("select b from t").await, "x");
    assert_eq!(connect(&one, "postgres").await.0.sql("select a from t").await, "1");
    assert_eq!(connect(&one, "two").await.0.sql(of_two).await, shown);
}

#[tokio::test]
async fn a_copy_has_everything_and_then_goes_its_own_way() {
    let mut one = fresh().await;
    one.run(&[
        "create schema s",
        "create type s.mood as enum ('sad', 'glad')",
        "create table s.t (id serial primary key, m s.mood, long text, j jsonb)",
        "create index on s.t using gin (j)",
        "create view v as select id, m from s.t",
        "create function f() returns bigint language sql as 'select count(*) from s.t'",
        "insert into s.t (m, long, j) select 'glad', repeat(n::text, 5000), jsonb_build_object('n', n) from generate_series(1, 30) n",
        "update s.t set m = 'sad' where id = 3",
        "delete from s.t where id = 4",
    ])
    .await;
    one.run(&["create database copy template postgres"]).await;
    let (mut copy, _entered) = connect(&one, "copy").await;
    let look = "select count(*), sum(length(long)), f(), (select m from v where id = 3), count(*) filter (where j @> '{\"n\": 7}') from s.t";
    let seen = one.sql(look).await;
    assert!(seen.starts_with("29|") && seen.ends_with("|29|sad|1"), "{seen}");
    assert_eq!(copy.sql(look).await, seen);
    for client in [&mut one, &mut copy] {
        assert_eq!(client.sql("insert into s.t (m) values ('sad') returning id").await, "31");
        assert_eq!(client.err("insert into s.t (id) values (5)").await.sqlstate, sqlstate::UNIQUE_VIOLATION);
    }
    copy.run(&["drop schema s cascade"]).await;
    assert_eq!(one.sql("select f()").await, "30");
}

#[tokio::test]
async fn a_crash_in_the_midst_leaves_no_database_and_takes_none() {
    let store = prepared_store();
    let mut one = open(&store).await;
    one.run(&["create table t (a int)", "insert into t select generate_series(1, 2000)"]).await;
    one.run(&["create database kept template postgres"]).await;
    let before = in_use(&one).await;
    let parsed = parse("create database lost template postgres").unwrap().remove(0);
    let mut made = Box::pin(create_or_drop_database(&one.db, &one.ctx, &parsed, None));
    // Let the copy make some progress.
    for _ in 0..40 {
        let turn = tokio::time::timeout(std::time::Duration::from_millis(1), &mut made).await;
        if turn.is_ok() || in_use(&one).await > before + (20 << 13) {
            break;
        }
    }
    let crashed = open(&store.crash()).await;
    drop(made);
    let mut again = crashed;
    let names = "select string_agg(datname, ' ' order by datname) from pg_database";
    let found = again.sql(names).await;
    assert!(found.starts_with("kept "), "{found}");
    if !found.contains("lost") {
        until_free(&again, before).await;
    }
    assert_eq!(connect(&again, "kept").await.0.sql("select count(*) from t").await, "2000");
}

/// Waits until space usage is back to about `before`.
async fn until_free(client: &Client, before: u64) {
    let limit = before + (8 << 13);
    eventually("the space is free", async || (in_use(client).await <= limit).then_some(())).await;
}

#[tokio::test]
async fn what_is_dropped_gives_its_pages_back_even_the_first() {
    let store = prepared_store();
    let mut one = open(&store).await;
    one.run(&["create database two"]).await;
    let before = in_use(&one).await;
    one.run(&["create database three"]).await;
    {
        let (mut three, _entered) = connect(&one, "three").await;
        three
            .run(&[
                "create table t (a text)",
                "insert into t select repeat('x', 500) from generate_series(1, 5000)",
            ])
            .await;
        let refused = one.err("drop database three").await;
        assert_eq!(refused.sqlstate, sqlstate::OBJECT_IN_USE);
        assert_eq!(refused.detail.as_deref(), Some("There is 1 other session using the database."));
    }
    one.run(&["drop database three"]).await;
    until_free(&one, before).await;

    let (mut two, entered) = connect(&one, "two").await;
    two.run(&["create table t (a int)", "insert into t values (2)", "drop database postgres"]).await;
    assert_eq!(one.db.connect("postgres", true).await.err().unwrap().sqlstate, "3D000");
    two.run(&["create role late"]).await;
    drop((one, two, entered));
    let one = open(&store.crash()).await;
    let (mut two, _entered) = connect(&one, "two").await;
    assert_eq!(two.sql("select a from t").await, "2");
    assert_eq!(two.sql("select count(*) from pg_roles where rolname = 'late'").await, "1");
    two.run(&["create database postgres"]).await;
    assert_eq!(
        connect(&one, "postgres").await.0.sql("select count(*) from pg_tables where tablename = 't'").await,
        "0"
    );
}

#[tokio::test]
async fn templates_are_there_when_somebody_wants_them() {
    let one = fresh().await;
    assert_eq!(one.db.connect("nowhere", true).await.err().unwrap().sqlstate, "3D000");
    let (mut template, entered) = connect(&one, "template1").await;
    template.run(&["create table everywhere (a int)"]).await;
    assert_eq!(one.db.connect("template0", true).await.err().unwrap().sqlstate, "55000");
    drop((template, entered));
    let (mut one, _entered) = connect(&one, "postgres").await;
    one.run(&["create database a", "create database b template template0 connection limit 0"]).await;
    let has = "select count(*) from pg_tables where tablename = 'everywhere'";
    assert_eq!(connect(&one, "a").await.0.sql(has).await, "1");
    assert_eq!(connect(&one, "b").await.0.sql(has).await, "0");
    assert_eq!(one.db.connect("b", false).await.err().unwrap().sqlstate, "53300");
}

#[tokio::test]
async fn sessions_come_in_when_the_last_who_keeps_them_out_is_done() {
    let one = fresh().await;
    let mut kept = vec![one.db.block_connections(0).await.ok(), one.db.block_connections(0).await.ok()];
    let soon = std::time::Duration::from_millis(50);
    for _ in 0..2 {
        assert!(tokio::time::timeout(soon, one.db.connect("postgres", true)).await.is_err());
        assert!(kept.pop().flatten().is_some(), "nobody else is there");
    }
    let entered = one.db.connect("postgres", true).await.unwrap();
    assert_eq!(one.db.session_count(), 1);
    drop(entered);
    assert_eq!(one.db.session_count(), 0);
}
