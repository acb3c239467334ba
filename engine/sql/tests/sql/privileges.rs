//! Tests of privileges that the SQL test files cannot cover: durability, and the effect on cached plans.

use sextant_tables::txn::Isolation;
use sextant_volume_interface::memory::MemoryStore;

use super::{Client, fresh, open, until_blocked};

#[tokio::test]
async fn privileges_persist() {
    let store = MemoryStore::new();
    let mut client = open(&store).await;
    client
        .run(&[
            "create role anna",
            "create table t (a int, b int)",
            "alter table t owner to anna",
            "grant select (b) on t to public",
            "alter default privileges for role anna grant select on tables to public",
            "create table gone (a int)",
            "grant select on gone to anna",
            "drop table gone",
        ])
        .await;
    drop(client);
    let store = store.crash();
    let mut client = open(&store).await;
    client
        .check(&[
            ("select relowner::regrole, relacl from pg_class where relname = 't'", "anna|-"),
            ("select attacl from pg_attribute where attrelid = 't'::regclass and attnum = 2", "{=r/anna}"),
            ("select defaclacl from pg_default_acl", "{=r/anna,anna=arwdDxt/anna}"),
            ("select count(*) from pg_shdepend where deptype = 'a'", "0"),
        ])
        .await;
}

#[tokio::test]
async fn a_prepared_statement_is_asked_again() {
    let mut client = fresh().await;
    client.run(&["create role anna", "create table t (a int)", "insert into t values (1)"]).await;
    let read = client.prepare("select a from t", &[]).await.unwrap();
    assert_eq!(client.execute(&read, Vec::new()).await.unwrap().0.len(), 1);

    client.run(&["set role anna"]).await;
    let error = client.execute(&read, Vec::new()).await.unwrap_err();
    assert_eq!((error.sqlstate, error.message.as_str()), ("42501", "permission denied for table t"));
    // Preparing the statement needs no privilege on the table.
    let own = client.prepare("select a from t", &[]).await.unwrap();
    assert_eq!(client.execute(&own, Vec::new()).await.unwrap_err().sqlstate, "42501");

    client.run(&["reset role", "grant select on t to anna", "set role anna"]).await;
    assert_eq!(client.execute(&own, Vec::new()).await.unwrap().0.len(), 1);
    client.run(&["reset role", "revoke select on t from anna", "set role anna"]).await;
    assert_eq!(client.execute(&own, Vec::new()).await.unwrap_err().sqlstate, "42501");
}

#[tokio::test]
async fn what_a_rollback_takes_back_was_not_given() {
    let mut client = fresh().await;
    client.run(&["create role anna", "create table t (a int)"]).await;
    client.begin(Isolation::ReadCommitted);
    client.run(&["grant select on t to anna", "alter table t owner to anna"]).await;
    let shown = "select relowner::regrole, has_table_privilege('anna', 't', 'select') from pg_class where relname = 't'";
    client.check(&[(shown, "anna|t")]).await;
    client.rollback();
    client.check(&[(shown, "postgres|f")]).await;
}

#[tokio::test]
async fn what_is_dropped_meanwhile_gets_no_owner() {
    let mut one = fresh().await;
    one.run(&["create role anna", "create table t (a int)"]).await;
    assert_eq!(one.err("alter table pg_class owner to anna").await.sqlstate, "42501");
    let mut other = Client::new(&one.db);
    one.begin(Isolation::ReadCommitted);
    one.sql("drop table t").await;
    let commits = async {
        until_blocked(&one.db).await;
        one.commit().await;
    };
    let (error, ()) = tokio::join!(other.err("alter table t owner to anna"), commits);
    assert_eq!(error.sqlstate, "42P01");
    // The dropped table leaves no dependency that blocks DROP ROLE.
    one.sql("drop role anna").await;
}

#[tokio::test]
async fn a_role_cannot_install_an_extension_that_others_already_use() {
    let mut client = fresh().await;
    client
        .run(&[
            "create role anna",
            "create schema anna authorization anna",
            "do $$ begin execute format('grant create on database %I to anna', current_database()); end $$",
            "create table t (h hstore)",
            "set role anna",
            "create table anna.own (c citext)",
            "create extension citext schema anna",
        ])
        .await;
    assert_eq!(client.err("create extension hstore schema anna").await.sqlstate, "42501");
}

#[tokio::test]
async fn a_function_in_an_index_calls_only_what_its_owner_may_call() {
    let mut c = fresh().await;
    c.run(&[
        "create role tenant",
        "grant create on schema public to tenant",
        "create function revoked(int) returns int immutable return 1",
        "revoke all on function revoked from public",
        "create schema closed",
        "create function closed.hidden(int) returns int immutable return 1",
        "set role = tenant",
        "create function own(int) returns int language sql immutable as 'select $1'",
        "create function by_path(int) returns int language plpgsql immutable set search_path = closed as 'begin return hidden($1); end'",
        "create table t (a int, b int)",
        "insert into t values (1)",
        "create index own on t (own(a))",
        "create table p (a int) partition by list (own(a))",
    ])
    .await;
    for called in ["revoked", "closed.hidden"] {
        let replace = format!(
            "create or replace function own(int) returns int language plpgsql immutable as 'begin return {called}($1); end'"
        );
        c.sql(&replace).await;
        for evaluates in [
            "insert into t values (1)",
            "insert into p values (1)",
            "create table part partition of p default",
            "reindex table t",
            "alter table t alter b type bigint",
            "cluster t using own",
        ] {
            assert_eq!(c.err(evaluates).await.sqlstate, "42501", "{called}: {evaluates}");
            c.txn = None;
        }
        assert_eq!(c.copy("copy t from stdin", &[&[Some("1"), None]]).await.unwrap_err().sqlstate, "42501");
    }
    assert_eq!(c.err("create index on t (by_path(a))").await.sqlstate, "42501");
    c.txn = None;
    c.run(&["create table u (a int)", "insert into u values (1)"]).await;
    for query in ["revoked(1)", "closed.hidden(1)", "count(rolpassword) from pg_authid"] {
        let body = format!("begin execute 'select {query}' into a; return a; end");
        let head = "create or replace function dynamic(a int) returns int language plpgsql immutable";
        c.sql(&format!("{head} as $${body}$$")).await;
        assert_eq!(c.err("create index on u (dynamic(a))").await.sqlstate, "42501", "{query}");
        c.txn = None;
    }
}

#[tokio::test]
async fn small_definitions_cannot_multiply_without_limit() {
    let mut c = fresh().await;
    c.run(&[
        "create type c0 as (a int)",
        "create function f0(int) returns int language sql immutable as 'select $1'",
    ])
    .await;
    for (n, below) in (1..=11).zip(0..) {
        c.sql(&format!("create type c{n} as (a c{below}, b c{below})")).await;
        c.sql(&format!("create function f{n}(int) returns int language sql immutable as 'select f{below}($1) + f{below}($1)'")).await;
    }
    c.run(&["create table t (a int)"]).await;
    let many =
        |ty: &str, verb: &str| (0..50).map(|n| format!("{verb} x{n} {ty}")).collect::<Vec<_>>().join(", ");
    assert_eq!(c.err(&format!("create type wide as ({})", many("c11", ""))).await.sqlstate, "54001");
    assert_eq!(c.err(&format!("alter type c0 {}", many("int", "add attribute"))).await.sqlstate, "54001");
    assert_eq!(c.err("create index on t (f11(a))").await.sqlstate, "0A000");
    assert_eq!(c.sql("select f11(1)").await, "2048");
    c.sql("create domain d0 int").await;
    let mut refused = None;
    for (n, below) in (1..=14).zip(0..) {
        let created =
            c.try_sql(&format!("create domain d{n} int check (value::d{below} = value::d{below})")).await;
        refused = refused.or(created.err().map(|error| error.sqlstate));
    }
    assert_eq!(refused, Some("54001"));
}

#[tokio::test]
async fn a_role_stores_a_point_in_time_only_for_itself() {
    let mut client = fresh().await;
    client.run(&["create role anna createrole", "create role bert", "set role anna"]).await;
    assert_eq!(client.err("alter role bert set sextant.as_of = '2026-01-01'").await.sqlstate, "42501");
}

#[tokio::test]
async fn privileges_mix_with_text_as_in_release_0_2_0() {
    let mut c = fresh().await;
    let acl = "array['=r/postgres'::aclitem]";
    let mixed = format!(
        "select {acl} || array['x'], {acl} = array['=r/postgres'], coalesce({acl}, array['x']), ({acl})[1] union select array['y'], false, null, 'z'::text order by 2 desc"
    );
    assert_eq!(c.sql(&format!("{mixed} limit 1")).await, "{=r/postgres,x}|t|{=r/postgres}|=r/postgres");
}

#[tokio::test]
async fn a_role_that_a_stored_aclitem_names_keeps_its_name() {
    let mut c = fresh().await;
    c.run(&[
        "create role ann",
        "create role bob",
        "create table saved as select array['ann=r/postgres'::aclitem] as acl",
    ])
    .await;
    for statement in ["alter role ann rename to anna", "drop role ann"] {
        assert_eq!(c.err(statement).await.sqlstate, "2BP01");
    }
    c.run(&["alter role bob rename to robert", "delete from saved", "alter role ann rename to anna"]).await;
}
