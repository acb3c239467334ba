//! Sessions keep their roles and their database when those are renamed, and show the present names.

use tokio_postgres::Client;

use crate::front::harness::Front;

async fn log_in(front: &Front, user: &str) -> Result<Client, tokio_postgres::Error> {
    let config = format!("host=127.0.0.1 port={} user={user} dbname=postgres", front.addr.port());
    let (client, connection) = tokio_postgres::connect(&config, tokio_postgres::NoTls).await?;
    tokio::spawn(connection);
    Ok(client)
}

async fn value(client: &Client, query: &str) -> String {
    client.query_one(query, &[]).await.expect(query).get(0)
}

const IDENTITY: &str = "select concat_ws(' ', session_user, current_user, current_schema)";

#[tokio::test(flavor = "multi_thread")]
async fn a_new_role_takes_over_nothing_with_the_name_of_a_renamed_one() {
    let front = Front::start().await;
    let admin = front.connect().await;
    admin
        .batch_execute("create role ann login connection limit 1; create schema authorization ann")
        .await
        .unwrap();
    let session = log_in(&front, "ann").await.unwrap();
    assert_eq!(value(&session, IDENTITY).await, "ann ann ann");
    let rename = "alter role ann rename to bea; create role ann login connection limit 1 role bea";
    admin.batch_execute(rename).await.unwrap();

    let shown = "select concat_ws(' ', usename, usesysid::regrole) from pg_stat_activity where pid <> pg_backend_pid()";
    assert_eq!(value(&admin, shown).await, "bea bea");
    let mut users: Vec<String> = front.server.activity().into_iter().map(|session| session.user).collect();
    users.sort();
    assert_eq!(users, ["bea", "tester"]);
    assert_eq!(value(&session, IDENTITY).await, "bea bea public", "\"$user\" follows the name");
    assert_eq!(value(&session, "show session_authorization").await, "ann", "a router restores this value");
    let in_routine =
        "do $$begin set local search_path = \"$user\", public; assert current_schema = 'public'; end$$";
    session.batch_execute(in_routine).await.unwrap();

    session.batch_execute("set role ann").await.unwrap();
    assert_eq!(value(&session, IDENTITY).await, "bea ann public");
    session.batch_execute("reset role").await.unwrap();
    assert_eq!(value(&session, IDENTITY).await, "bea bea public");

    let refused = log_in(&front, "bea").await.expect_err("its one connection is taken");
    assert_eq!(refused.code().map(|code| code.code()), Some("53300"));
    log_in(&front, "ann").await.expect("the new role has no connection yet");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rollback_returns_to_a_role_that_was_renamed_meanwhile() {
    let front = Front::start().await;
    let (admin, session) = (front.connect().await, front.connect().await);
    admin.batch_execute("create role one; create role two").await.unwrap();
    session.batch_execute("set role one").await.unwrap();
    session.batch_execute("begin; set local role two").await.unwrap();
    let exchange =
        "alter role one rename to spare; alter role two rename to one; alter role spare rename to two";
    admin.batch_execute(exchange).await.unwrap();
    session.batch_execute("set local role one; rollback").await.unwrap();
    assert_eq!(value(&session, IDENTITY).await, "tester two public");
    admin.batch_execute("alter role two rename to three; create role two").await.unwrap();
    // The end of a block with EXCEPTION restores the role within the statement.
    let block = "do $$begin begin set local role one; raise 'undone'; exception when others then end; \
        assert current_user = 'three'; end$$";
    session.batch_execute(block).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_of_a_dropped_role_has_no_user_name() {
    let front = Front::start().await;
    let admin = front.connect().await;
    admin.batch_execute("create role ann login").await.unwrap();
    let session = log_in(&front, "ann").await.unwrap();
    admin.batch_execute("drop role ann; create role ann superuser").await.unwrap();
    let shown = "select coalesce(usename::text, 'none') from pg_stat_activity where pid <> pg_backend_pid()";
    assert_eq!(value(&admin, shown).await, "none");
    for statement in
        ["set role ann", "set session authorization ann", "reset session authorization; table pg_authid"]
    {
        let refused = session.batch_execute(statement).await.expect_err(statement);
        assert_eq!(refused.code().map(|code| code.code()), Some("42501"), "{statement}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_follow_the_rename_of_the_only_database() {
    let front = Front::start().await;
    let (admin, session) = (front.connect().await, front.connect().await);
    admin.batch_execute("alter database postgres rename to shop").await.unwrap();
    let shown = "select string_agg(datname || ' ' || (datid is not null), ', ') from pg_stat_activity";
    assert_eq!(value(&admin, shown).await, "shop true, shop true");
    assert_eq!(value(&session, "select current_database()::text").await, "shop");
}
