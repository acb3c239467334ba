//! Tests of extended-protocol statements that wait for DDL. The isolation scripts cover the simple protocol.

use crate::front::harness::{Front, ONE_IS_BLOCKED, in_time, until_true};
use crate::front::raw::{Raw, bind, describe, execute, parse, sync};

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_is_described_after_the_ddl_that_it_waited_for() {
    let front = Front::start().await;
    let migration = front.connect().await;
    migration.batch_execute("create table t (id int); insert into t values (1)").await.unwrap();
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let select =
        [parse("", "select * from t"), bind("", "", &[]), describe('P', ""), execute("", 0), sync()].concat();
    // In the second iteration, the session already has a cached plan for this query text.
    for columns in [2, 3] {
        migration.batch_execute(&format!("begin; alter table t add c{columns} int")).await.unwrap();
        raw.send(&select).await;
        until_true(&migration, ONE_IS_BLOCKED).await;
        migration.batch_execute("commit").await.unwrap();
        let reported = raw.until_ready().await;
        assert_eq!(reported.iter().map(|message| message.tag).collect::<String>(), "12TDCZ");
        assert_eq!((reported[2].body[1], reported[3].body[1]), (columns, columns));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_locks_of_parse_do_not_hold_up_a_statement_with_its_own_transactions() {
    let front = Front::start().await;
    front.connect().await.batch_execute("create table t (id int)").await.unwrap();
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let index = parse("", "create index concurrently on t (id)");
    let all = [parse("s", "insert into t values (1)"), index, bind("", "", &[]), execute("", 0), sync()];
    assert_eq!(in_time(raw.ask(&all.concat())).await.0, "112CZ");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_statement_with_its_own_transactions_cannot_share_a_query_string() {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute("create table t (id int primary key); insert into t values (1)").await.unwrap();
    for statement in ["reindex index concurrently t_pkey", "reindex schema public", "vacuum t"] {
        let error = in_time(client.batch_execute(&format!("delete from t; {statement}"))).await.unwrap_err();
        assert_eq!(error.code().unwrap().code(), "25001", "{statement}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_open_change_of_one_database_blocks_only_changes_of_that_database() {
    let front = Front::start().await;
    let (tenant, admin) = (front.connect().await, front.connect().await);
    for statement in ["create database own", "create database other", "set lock_timeout = 300"] {
        admin.batch_execute(statement).await.unwrap();
    }
    let open = "begin; revoke connect on database own from public; alter database own connection limit 5";
    tenant.batch_execute(open).await.unwrap();
    let others = ["revoke connect on database other from public", "alter database other connection limit 1"];
    for statement in others.into_iter().chain(["drop database other", "create database third"]) {
        admin.batch_execute(statement).await.expect(statement);
    }
    for statement in [
        "revoke temp on database own from public",
        "alter database own is_template true",
        "drop database own",
    ] {
        let error = admin.batch_execute(statement).await.expect_err(statement);
        assert_eq!(error.code().unwrap().code(), "55P03", "{statement}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_finished_portal_of_execute_does_not_run_again() {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute("create table t (id int)").await.unwrap();
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let run = |text| [parse("", text), bind("", "", &[]), execute("", 0)].concat();
    let all = [
        run("begin"),
        run("prepare p as insert into t values (1)"),
        run("execute p"),
        execute("", 0),
        sync(),
    ];
    assert_eq!(in_time(raw.ask(&all.concat())).await.0, "12C12C12CEZ");
}
