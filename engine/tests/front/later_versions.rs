//! Tests the version of a volume and of a session, and `transaction_timeout`.

use crate::front::copy::{rows, session};
use crate::front::raw::{Raw, query};

#[tokio::test(flavor = "multi_thread")]
async fn transaction_timeout_ends_a_busy_or_idle_transaction() {
    let (front, mut raw) = session("create table t (id int)").await;
    for last in ["select pg_sleep(60)", "select 1"] {
        let (mut slow, _) = Raw::session(front.addr, &[("transaction_timeout", "1s")]).await;
        slow.send(&query(&format!("begin; insert into t values (1); {last}"))).await;
        let fatal = slow.until_closed().await.pop().expect("an error");
        assert_eq!(
            [fatal.field('S'), fatal.field('C')],
            ["FATAL", "25P04"].map(|text| Some(text.to_owned()))
        );
    }
    // Each transaction has its own time.
    raw.ask(&query("set transaction_timeout = '2s'")).await;
    for _ in 0..5 {
        assert_eq!(rows(&mut raw, "select count(t) from pg_sleep(0.5) left join t on true").await, "0\n");
    }
    raw.ask(&query("begin")).await;
    for _ in 0..5 {
        raw.ask(&query("select pg_sleep(0.5)")).await;
        raw.ask(&query("commit and chain")).await;
    }
    raw.ask(&query("commit")).await;
    let batches = "do $$ begin for n in 1..5 loop perform pg_sleep(0.5); insert into t values (n); commit; end loop; end $$";
    raw.ask(&query("set statement_timeout = '2s'")).await;
    raw.ask(&query(batches)).await;
    assert_eq!(rows(&mut raw, "select count(*) from t").await, "5\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_setting_makes_new_sessions_report_version_17() {
    let (front, mut old) = session("alter role all set sextant.postgres_version = 17").await;
    let (mut new, startup) = Raw::session(front.addr, &[]).await;
    assert!(
        startup
            .iter()
            .any(|message| message.tag == 'S' && message.text().starts_with("server_version\x0017.0"))
    );
    let version = "select left(version(), 13), current_setting('server_version_num')::int / 10000";
    assert_eq!(rows(&mut new, version).await, "PostgreSQL 17\t17\n");
    assert_eq!(rows(&mut old, version).await, "PostgreSQL 15\t15\n");
    let later = "select d.datlocale, daticurules, dathasloginevt from pg_database d limit 1";
    assert_eq!(rows(&mut new, later).await, "\\N\t\\N\tf\n");
    assert_eq!(old.ask(&query(later)).await.1[0].field('C').as_deref(), Some("42703"));
}

async fn sqlstate(raw: &mut Raw, sql: &str) -> Option<String> {
    raw.ask(&query(sql)).await.1.iter().find(|message| message.tag == 'E').and_then(|error| error.field('C'))
}

#[tokio::test(flavor = "multi_thread")]
async fn raising_a_volume_names_its_not_null_constraints_and_keeps_its_views() {
    let objects =
        "create table t (id int primary key, note text not null); create view catalog as table pg_constraint";
    let (front, mut old) = session(objects).await;
    let names = "select conname from pg_constraint where conrelid = 't'::regclass order by 1";
    assert_eq!(sqlstate(&mut old, "begin; select sextant_set_postgres_version(18); rollback").await, None);
    assert_eq!(rows(&mut old, "select sextant_postgres_version()").await, "15\n");
    assert_eq!(sqlstate(&mut old, "select sextant_set_postgres_version(16)").await.as_deref(), Some("22023"));
    assert_eq!(sqlstate(&mut old, "select sextant_set_postgres_version(18)").await, None);
    assert_eq!(sqlstate(&mut old, "select sextant_set_postgres_version(17)").await.as_deref(), Some("55000"));

    let (mut new, startup) = Raw::session(front.addr, &[]).await;
    for parameter in ["server_version\x0018.", "search_path\0"] {
        assert!(startup.iter().any(|message| message.tag == 'S' && message.text().starts_with(parameter)));
    }
    assert_eq!(rows(&mut new, names).await, "t_id_not_null\nt_note_not_null\nt_pkey\n");
    assert_eq!(rows(&mut old, names).await, "t_pkey\n");
    assert_eq!(sqlstate(&mut new, "select conenforced from catalog").await.as_deref(), Some("42703"));
    assert_eq!(sqlstate(&mut new, "select conenforced from pg_constraint").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_that_reports_15_follows_the_rules_of_its_volume() {
    let roles = "select sextant_set_postgres_version(18); create role clerk; create role manager createrole";
    let (front, _) = session(roles).await;
    let (mut raw, _) = Raw::session(front.addr, &[("sextant.postgres_version", "15")]).await;
    assert_eq!(rows(&mut raw, "select left(version(), 13)").await, "PostgreSQL 15\n");
    assert_eq!(sqlstate(&mut raw, "set role manager").await, None);
    assert_eq!(sqlstate(&mut raw, "drop role clerk").await.as_deref(), Some("42501"));
    assert_eq!(sqlstate(&mut raw, "select sextant_set_postgres_version(18)").await.as_deref(), Some("42501"));
}

#[tokio::test(flavor = "multi_thread")]
async fn missing_features_of_later_versions_are_refused_by_name() {
    let (_front, mut raw) = session("select sextant_set_postgres_version(18)").await;
    let refusal = raw.ask(&query("select xmlserialize(content '<a/>' as text indent)")).await.1;
    assert_eq!(refusal[0].field('C').as_deref(), Some("0A000"));
    raw.ask(&query("create role copier in role pg_create_subscription; set role copier")).await;
    let subscribe = "create subscription s connection '' publication p with (connect = false)";
    let refusal = raw.ask(&query(subscribe)).await.1;
    assert_eq!(refusal[0].field('C').as_deref(), Some("42501"));
    assert!(refusal[0].field('D').is_some_and(|detail| detail.contains("pg_create_subscription")));
}
