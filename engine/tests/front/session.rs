//! Tests a session's database name, settings and prepared statements.

use std::sync::Arc;

use sextant_engine::server::Limits;
use sextant_pages::space::RootSlots;
use sextant_sql::Database;
use sextant_testkit::eventually;
use sextant_volume::memory::MemoryStore;

use crate::front::harness::Front;
use crate::front::raw::{Message, Raw, bind, describe, execute, parse, query, sync};

fn told(said: &[Message]) -> (String, String) {
    let error = said.iter().find(|m| m.tag == 'E').expect("refused");
    (error.field('C').unwrap_or_default(), error.field('M').unwrap_or_default())
}

/// Connects to `database` and returns the session or the startup error.
async fn connect(front: &Front, database: &str) -> Result<Raw, (String, String)> {
    let mut raw = Raw::connect(front.addr).await;
    raw.startup_in(database).await;
    match raw.next().await.expect("an answer") {
        refused if refused.tag == 'E' => Err(told(&[refused])),
        _ => {
            raw.until_ready().await;
            Ok(raw)
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_database_answers_to_its_name() {
    let front = Front::start().await;
    let unknown = |name: &str| ("3D000".to_owned(), format!("database \"{name}\" does not exist"));
    let mut raw = connect(&front, "postgres").await.expect("the name of new ones");
    assert_eq!(connect(&front, "app_test").await.err(), Some(unknown("app_test")));
    let (_, said) = raw.ask(&query("alter database nothing rename to app")).await;
    assert_eq!(told(&said), unknown("nothing"));
    assert_eq!(raw.ask(&query("alter database postgres rename to app")).await.0, "CZ");
    assert_eq!(connect(&front, "postgres").await.err(), Some(unknown("postgres")));
    let next = Front::over(front.store.crash(), Limits::default()).await;
    assert!(connect(&next, "app").await.is_ok() && connect(&next, "postgres").await.is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_volume_that_is_older_than_names_takes_any_until_it_has_one() {
    let store: Arc<MemoryStore> = MemoryStore::new();
    let database = Database::open(store.clone(), 8 << 20).await.expect("opens");
    // Remove the database's name, as in volumes created by early builds.
    database.txns.pool().write(|mtr| RootSlots::set(mtr, RootSlots::PROPERTIES, 0)).await.expect("written");
    drop(database);
    let front = Front::over(store.crash(), Limits::default()).await;
    assert!(connect(&front, "anything").await.is_ok());
    let mut raw = connect(&front, "else").await.expect("any name");
    assert_eq!(raw.ask(&query("alter database \"else\" rename to mine")).await.0, "CZ");
    assert!(connect(&front, "anything").await.is_err() && connect(&front, "mine").await.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_prepared_statement_says_when_its_columns_are_others() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let (mut other, _) = Raw::session(front.addr, &[]).await;
    let changed = ("0A000".to_owned(), "cached plan must not change result type".to_owned());
    raw.ask(&query("create table t (a int, b int); insert into t values (1, 2)")).await;
    for (change, sql) in [
        ("alter table t rename b to c", "select * from t where a = $1"),
        ("alter table t add d int", "select * from t where a = $1"),
        ("alter table t alter d type text", "select d from t where a = $1"),
    ] {
        raw.ask(&[parse("s", sql), sync()].concat()).await;
        let run = [bind("", "s", &["1"]), execute("", 0), sync()].concat();
        assert_eq!(raw.ask(&run).await.0, "2DCZ", "{sql}");
        other.ask(&query(change)).await;
        for again in [run, [describe('S', "s"), sync()].concat()] {
            let (_, said) = raw.ask(&again).await;
            assert_eq!(told(&said), changed, "{change}");
            // Drivers use this field to recognize that preparing the statement again will help.
            assert_eq!(said[0].field('R').as_deref(), Some("RevalidateCachedQuery"));
        }
        raw.ask(&query("deallocate s")).await;
    }
    // A dropped object is reported as missing, and a new index does not affect the statement.
    raw.ask(&[parse("s", "select a from t where a = $1"), sync()].concat()).await;
    let run = [bind("", "s", &["1"]), execute("", 0), sync()].concat();
    other.ask(&query("create index on t (a)")).await;
    assert_eq!(raw.ask(&run).await.0, "2DCZ");
    other.ask(&query("alter table t rename a to z")).await;
    assert_eq!(told(&raw.ask(&run).await.1).0, "42703");
}

/// Runs a query and returns its only column.
async fn values(raw: &mut Raw, sql: &str) -> Vec<String> {
    let (_, said) = raw.ask(&query(sql)).await;
    let value = |m: &Message| String::from_utf8_lossy(&m.body[6..]).into_owned();
    said.iter().filter(|m| m.tag == 'D').map(value).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn settings_are_those_of_postgresql() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[("options", "-c work_mem=8192 -c app.tenant=7")]).await;
    for (sql, shown) in [
        ("show work_mem", "8MB"),
        ("show app.tenant", "7"),
        ("set enable_seqscan = off; show enable_seqscan", "off"),
        ("set vacuum_cost_delay = 80.1; show vacuum_cost_delay", "80100us"),
        ("set session authorization default; show session_authorization", "tester"),
        ("set session_replication_role = replica; show session_replication_role", "replica"),
        (
            "set default_transaction_isolation = serializable; begin; show transaction_isolation",
            "serializable",
        ),
        ("rollback; set time zone interval '+02:00' hour to minute; show timezone", "<+02>-02"),
        ("select current_setting('work_mem')", "8MB"),
        ("select current_setting('no.such', true) is null", "t"),
        ("select set_config('work_mem', '9MB', false)", "9MB"),
        ("select setting || unit || boot_val from pg_settings where name = 'work_mem'", "9216kB4096"),
        ("select set_config('work_mem', null, false)", "8MB"),
        ("set search_path = 'Odd, name', public; show search_path", "\"Odd, name\", public"),
        ("show tcp_keepalives_idle", "60"),
        (
            "create function shown(out a text, out b text) language plpgsql as $$ begin show work_mem into a; \
             execute 'show datestyle' into b; end $$; select left(a || b, 6) from shown()",
            "8MBISO",
        ),
    ] {
        assert_eq!(values(&mut raw, sql).await, [shown], "{sql}");
    }
    // A setting takes effect with the next statement of the same query string.
    raw.ask(&query("reset all; create schema s; create table s.only_there (a int)")).await;
    assert_eq!(values(&mut raw, "set search_path = s; select count(*) from only_there").await, ["0"]);
    let all = values(&mut raw, "show all").await;
    assert!(all.len() > 350, "{}", all.len());
}

#[tokio::test]
async fn the_current_query_is_the_whole_query_string() {
    let front = Front::start().await;
    let (mut one, _) = Raw::session(front.addr, &[]).await;
    let long = format!("begin; select current_query(); /* {} */ commit;", "x".repeat(2000));
    let listed = "begin; select query from pg_stat_activity where pid = pg_backend_pid(); commit";
    for sql in [long.as_str(), listed, " select current_query();"] {
        assert_eq!(values(&mut one, sql).await, [sql]);
    }
}

#[tokio::test]
async fn sessions_see_and_stop_each_other() {
    let front = Front::start().await;
    let (mut one, _) = Raw::session(front.addr, &[("application_name", "first")]).await;
    let (mut other, _) = Raw::session(front.addr, &[]).await;
    let pid = values(&mut one, "select pg_backend_pid()").await.remove(0);
    let asked = "select state || ' ' || query from pg_stat_activity where application_name = 'first'";
    assert_eq!(values(&mut other, asked).await, ["idle select pg_backend_pid()"]);
    let own =
        "select state, client_addr from pg_stat_activity where pid = pg_backend_pid() and client_port > 0";
    assert_eq!(values(&mut other, own).await.len(), 1);
    assert_eq!(values(&mut other, "select pg_cancel_backend(0)").await, ["f"]);
    assert_eq!(values(&mut other, &format!("select pg_terminate_backend({pid})")).await, ["t"]);
    let left = "select count(*) from pg_stat_activity where application_name = 'first'";
    eventually("the session ends", async || (values(&mut other, left).await == ["0"]).then_some(())).await;
    let (mut last, _) = Raw::session(front.addr, &[("application_name", "first")]).await;
    let pid = values(&mut last, "select pg_backend_pid()").await.remove(0);
    assert_eq!(values(&mut other, &format!("select state from pg_stat_get_activity({pid})")).await, ["idle"]);
    assert_eq!(values(&mut other, &format!("select pg_terminate_backend({pid}, 60000)")).await, ["t"]);
    assert_eq!(values(&mut other, left).await, ["0"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_is_whom_its_settings_say() {
    let front = Front::start().await;
    let (mut first, _) = Raw::session(front.addr, &[]).await;
    let who = "select current_user || ' ' || session_user || ' ' || current_setting('is_superuser')";
    // The role does not exist yet.
    assert_eq!(values(&mut first, who).await, ["tester tester on"]);
    for sql in [
        "create role tester login",
        "create role other",
        "grant other to tester",
        "alter role tester set work_mem = '7MB'",
    ] {
        assert_eq!(first.ask(&query(sql)).await.0, "CZ", "{sql}");
    }
    let (mut role, _) = Raw::session(front.addr, &[]).await;
    let begun = format!("begin; set role other; {who}");
    let undone = format!("rollback; {who}");
    let kept = format!("set role other; {who}");
    let back = format!("reset role; {who}");
    for (sql, shown) in [
        ("show work_mem", "7MB"),
        (who, "tester tester off"),
        (&*begun, "other tester off"),
        (&*undone, "tester tester off"),
        (&*kept, "other tester off"),
        (&*back, "tester tester off"),
        ("select set_config('role', 'other', false)", "other"),
        (who, "other tester off"),
    ] {
        assert_eq!(values(&mut role, sql).await, [shown], "{sql}");
    }
    let (_, said) = role.ask(&query("set role postgres")).await;
    assert_eq!(told(&said), ("42501".to_owned(), "permission denied to set role \"postgres\"".to_owned()));
    assert_eq!(first.ask(&query("alter role tester nologin")).await.0, "CZ");
    let refused = "role \"tester\" is not permitted to log in".to_owned();
    assert_eq!(connect(&front, "postgres").await.err(), Some(("28000".to_owned(), refused)));
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_see_what_another_one_exported() {
    let front = Front::start().await;
    let mut first = connect(&front, "postgres").await.expect("there");
    let mut other = connect(&front, "postgres").await.expect("there");
    let value = |said: &[Message]| {
        let row = said.iter().find(|message| message.tag == 'D').expect("a row");
        String::from_utf8(row.body[6..].to_vec()).expect("text")
    };
    for sql in ["create table t (a int)", "insert into t values (1)", "begin"] {
        first.ask(&query(sql)).await;
    }
    let name = value(&first.ask(&query("select pg_export_snapshot()")).await.1);
    let import = format!("set transaction snapshot '{name}'");
    other.ask(&query("insert into t values (2)")).await;
    let refused = |said: Vec<Message>| told(&said).0;
    assert_eq!(
        refused(other.ask(&query(&import)).await.1),
        "0A000",
        "READ COMMITTED has no snapshot to keep"
    );
    other.ask(&query("begin isolation level repeatable read")).await;
    assert_eq!(other.ask(&query(&import)).await.0, "CZ");
    assert_eq!(value(&other.ask(&query("select count(*) from t")).await.1), "1");
    assert_eq!(refused(other.ask(&query(&import)).await.1), "25001", "a query has run");
    for sql in ["rollback", "begin isolation level repeatable read"] {
        other.ask(&query(sql)).await;
    }
    first.ask(&query("commit")).await;
    assert_eq!(refused(other.ask(&query(&import)).await.1), "22023", "the transaction is over");
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_statements_are_listed_and_run_within_others() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query("prepare few(int) as select g as id from generate_series(1, $1) g")).await;
    raw.ask(&[parse("other", "select 1"), sync()].concat()).await;
    let listed = "select name || ' ' || parameter_types::text || ' ' || from_sql from pg_prepared_statements order by name";
    assert_eq!(values(&mut raw, listed).await, ["few {integer} true", "other {} false"]);
    for (sql, tag) in [
        ("create table t as execute few(3)", "SELECT 3"),
        ("create table empty as execute few(3) with no data", "CREATE TABLE AS"),
        ("start transaction", "START TRANSACTION"),
        ("commit", "COMMIT"),
        ("reindex database postgres", "REINDEX"),
        ("reindex schema public", "REINDEX"),
        ("deallocate few", "DEALLOCATE"),
    ] {
        let (_, said) = raw.ask(&query(sql)).await;
        assert_eq!(said[0].text(), tag, "{sql}: {said:?}");
    }
    assert_eq!(values(&mut raw, "select sum(id) from t").await, ["6"]);
    assert_eq!(values(&mut raw, listed).await, ["other {} false"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn plain_strings_have_escapes_when_a_session_says_so() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let asked = r"select 'a\\b' || 'it\'s'";
    assert_eq!(raw.ask(&query(asked)).await.0, "EZ");
    raw.ask(&query("set standard_conforming_strings = off")).await;
    assert_eq!(values(&mut raw, asked).await, [r"a\bit's"]);
    raw.ask(&query(r"create table t(a text default 'x\\y' check (a <> '\\'))")).await;
    let definitions = "select pg_get_expr(adbin, adrelid) from pg_attrdef union all select pg_get_constraintdef(oid) \
        from pg_constraint where conrelid = 't'::regclass";
    assert_eq!(values(&mut raw, definitions).await, [r"'x\\y'::text", r"CHECK ((a <> '\\'::text))"]);
    raw.ask(&query("set standard_conforming_strings = on")).await;
    assert_eq!(values(&mut raw, r"select 'a\b'").await, [r"a\b"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_procedure_sets_ends_with_its_transaction() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let block = "do $$ begin
        create role other; commit;
        set local role other; set local timezone = 'Asia/Tokyo'; set work_mem = '9MB'; commit;
        set work_mem = '10MB'; rollback;
        raise '% % %', current_user = session_user, timestamptz '2024-01-01 00:00+00', current_setting('work_mem');
    end $$";
    assert_eq!(told(&raw.ask(&query(block)).await.1).1, "t 2024-01-01 00:00:00+00 9MB");
    assert_eq!(values(&mut raw, "show work_mem").await, ["9MB"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_locks_no_more_rows_than_it_takes() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    for statement in [
        "create table jobs as select generate_series(1, 50) as id",
        "with queue as materialized (select id from jobs order by id) select id from queue where pg_try_advisory_lock(id) limit 1",
        "select id from jobs where pg_try_advisory_lock(id) and id > 2 limit 2",
    ] {
        let tags = raw.ask(&query(statement)).await.0;
        assert!(!tags.contains('E'), "{statement}: {tags}");
    }
    let locks =
        "select string_agg(objid::text, ' ' order by objid) from pg_locks where locktype = 'advisory'";
    assert_eq!(values(&mut raw, locks).await, ["1 3 4"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn prepared_statements_follow_the_search_path_and_the_time_zone() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let made = "create schema one; create table one.t as select 'of one' as a;
        create schema two; create table two.t as select 'of two' as a; set search_path = one";
    raw.ask(&query(made)).await;
    raw.ask(&query("prepare asked as select a from t")).await;
    raw.ask(&[parse("changed", "update t set a = a || '!'"), sync()].concat()).await;
    raw.ask(&query("set search_path = two")).await;
    let (tags, _) = raw.ask(&[bind("", "changed", &[]), execute("", 0), sync()].concat()).await;
    assert_eq!(tags, "2CZ");
    assert_eq!(values(&mut raw, "execute asked").await, ["of two!"]);
    assert_eq!(
        values(&mut raw, "begin; set local search_path = one; execute asked; commit").await,
        ["of one"]
    );
    assert_eq!(values(&mut raw, "execute asked").await, ["of two!"]);
    raw.ask(&query("prepare noon as select (timestamp '2024-01-01 12:00')::timestamptz::text")).await;
    let noon = values(&mut raw, "set timezone = 'Asia/Tokyo'; execute noon").await;
    assert_eq!(noon, ["2024-01-01 12:00:00+09"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_modes_of_a_transaction_are_the_same_to_all_who_ask_or_set_them() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    let made = "create table t (a serial); create temp sequence own;
        create function modes() returns text language sql
        return current_setting('transaction_isolation') || ', ' || current_setting('transaction_read_only')";
    raw.ask(&query(made)).await;
    let refused = |what| format!("cannot execute {what} in a read-only transaction");
    for (sql, answer) in [
        ("begin isolation level repeatable read read only; select modes()", "repeatable read, on"),
        ("select modes()", "read committed, off"),
        ("begin; savepoint s; set transaction read only; release s; select modes()", "read committed, off"),
        ("begin read only; select nextval('own')", "1"),
        ("begin read only; select nextval('t_a_seq')", &refused("nextval()")),
        ("begin read only; select setval('t_a_seq', 5)", &refused("setval()")),
        ("begin read only; select * from (select * from t for update) s", &refused("SELECT FOR UPDATE")),
        ("begin read only; truncate t", &refused("TRUNCATE TABLE")),
        ("begin; select set_config('transaction_read_only', 'on', true); delete from t", &refused("DELETE")),
        ("do $$ begin set transaction read only; delete from t; end $$", &refused("DELETE")),
        (
            "begin read only; select set_config('transaction_read_only', 'off', true)",
            "transaction read-write mode must be set before any query",
        ),
        (
            "do $$ begin set transaction isolation level serializable; end $$",
            "SET TRANSACTION ISOLATION LEVEL must be called before any query",
        ),
        (
            "do $$ declare chained text; begin
                commit; set transaction isolation level serializable; set transaction read only;
                commit and chain; chained := modes();
                commit; delete from t; raise '%; %', chained, modes();
            end $$",
            "serializable, on; read committed, off",
        ),
        (
            "do $$ begin set default_transaction_read_only = on; commit; delete from t; end $$",
            &refused("DELETE"),
        ),
    ] {
        let (tags, said) = raw.ask(&query(sql)).await;
        let row = || said.iter().find(|m| m.tag == 'D').map(|m| String::from_utf8_lossy(&m.body[6..]).into());
        assert_eq!(
            if tags.contains('E') { Some(told(&said).1) } else { row() }.as_deref(),
            Some(answer),
            "{sql}"
        );
        raw.ask(&query("rollback")).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_of_one_string_are_a_block() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query("create table t as select 1 as a")).await;
    let script = "lock table t; set local work_mem = '9MB'; declare c cursor for table t; fetch c";
    assert_eq!(raw.ask(&query(script)).await.0, "CCCTDCZ");
    assert_eq!(told(&raw.ask(&query("lock table t")).await.1).0, "25P01");
    let ending = "do $$ begin delete from t; commit; end $$; select 1";
    assert_eq!(told(&raw.ask(&query(ending)).await.1).0, "2D000");
    assert_eq!(
        values(&mut raw, "select a || ' ' || (now() = statement_timestamp()) from t").await,
        ["1 true"]
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_that_is_discarded_tells_no_values_of_sequences() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query("create sequence s")).await;
    for discard in ["discard sequences", "discard all"] {
        assert_eq!(values(&mut raw, "select nextval('s') = lastval()").await, ["t"]);
        raw.ask(&query(discard)).await;
        assert_eq!(told(&raw.ask(&query("select lastval()")).await.1).0, "55000", "{discard}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn transaction_control_works_the_same_once_its_text_is_cached() {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query("create table t (a int)")).await;
    for _ in 0..4 {
        for (sql, wanted) in [
            ("begin", "CZ"),
            ("begin", "NCZ"),
            ("insert into t values (1)", "CZ"),
            ("rollback", "CZ"),
            ("begin", "CZ"),
            ("insert into t values (2)", "CZ"),
            ("select * from missing", "EZ"),
            ("begin", "EZ"),
            ("commit", "CZ"),
            ("commit", "NCZ"),
            ("begin", "CZ"),
            ("insert into t values (3)", "CZ"),
            ("commit", "CZ"),
            ("delete from t returning a", "TDCZ"),
        ] {
            assert_eq!(raw.ask(&query(sql)).await.0, wanted, "{sql}");
        }
    }
}
