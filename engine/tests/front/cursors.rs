//! Tests SQL cursors: scrolling, WITH HOLD and WHERE CURRENT OF.

use crate::front::harness::Front;
use crate::front::raw::{Message, Raw, bind, describe, execute, message, parse, query, sync};

async fn started() -> Raw {
    let front = Front::start().await;
    let (mut raw, _) = Raw::session(front.addr, &[]).await;
    raw.ask(&query("create table t (id int primary key, name text)")).await;
    raw.ask(&query("insert into t select g, 'row ' || g from generate_series(1, 10) g")).await;
    raw
}

/// Formats the first column of each row, followed by the command tag or the SQLSTATE.
fn told(said: &[Message]) -> String {
    let row = |m: &Message| {
        let len = i32::from_be_bytes([m.body[2], m.body[3], m.body[4], m.body[5]]) as usize;
        String::from_utf8_lossy(&m.body[6..6 + len]).into_owned()
    };
    let one = |m: &Message| match m.tag {
        'D' => Some(row(m)),
        'C' => Some(m.text()),
        'E' => m.field('C'),
        _ => None,
    };
    said.iter().filter_map(one).collect::<Vec<_>>().join(" ")
}

async fn check(raw: &mut Raw, script: &[(&str, &str)]) {
    for (sql, wanted) in script {
        let (_, said) = raw.ask(&query(sql)).await;
        assert_eq!(told(&said), *wanted, "{sql}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_goes_where_it_is_sent() {
    let mut raw = started().await;
    let script = [
        ("begin", "BEGIN"),
        ("declare c scroll cursor for select id from t order by id", "DECLARE CURSOR"),
        ("fetch 2 from c", "1 2 FETCH 2"),
        ("fetch 0 from c", "2 FETCH 1"),
        ("fetch prior from c", "1 FETCH 1"),
        ("fetch prior from c", "FETCH 0"),
        ("fetch next from c", "1 FETCH 1"),
        ("fetch last from c", "10 FETCH 1"),
        ("fetch next from c", "FETCH 0"),
        ("fetch backward 3 from c", "10 9 8 FETCH 3"),
        ("fetch absolute 4 from c", "4 FETCH 1"),
        ("fetch relative -2 from c", "2 FETCH 1"),
        ("fetch absolute -2 from c", "9 FETCH 1"),
        ("move forward 5 in c", "MOVE 1"),
        ("move backward all in c", "MOVE 10"),
        ("move 3 in c", "MOVE 3"),
        ("fetch forward all from c", "4 5 6 7 8 9 10 FETCH 7"),
        ("fetch absolute 11 from c", "FETCH 0"),
        ("fetch first from c", "1 FETCH 1"),
        ("select name, is_scrollable, is_holdable from pg_cursors", "c SELECT 1"),
        ("declare n no scroll cursor for select id from t order by id", "DECLARE CURSOR"),
        ("fetch 2 from n", "1 2 FETCH 2"),
        ("fetch absolute 4 from n", "4 FETCH 1"),
        ("savepoint s", "SAVEPOINT"),
        ("fetch backward 1 from n", "55000"),
        ("rollback to s", "ROLLBACK"),
        ("declare f scroll cursor for select id from t for update", "0A000"),
        ("rollback", "ROLLBACK"),
        ("fetch c", "34000"),
    ];
    check(&mut raw, &script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_with_hold_outlives_its_transaction() {
    let mut raw = started().await;
    let script = [
        ("declare h cursor with hold for select id from t order by id", "DECLARE CURSOR"),
        ("delete from t where id > 3", "DELETE 7"),
        ("fetch 4 from h", "1 2 3 4 FETCH 4"),
        ("begin", "BEGIN"),
        ("declare gone cursor with hold for select 1", "DECLARE CURSOR"),
        ("fetch 1 from h", "5 FETCH 1"),
        ("rollback", "ROLLBACK"),
        ("fetch gone", "34000"),
        ("fetch backward 2 from h", "4 3 FETCH 2"),
        ("begin; select 1/0", "BEGIN 22012"),
        ("rollback", "ROLLBACK"),
        ("fetch last from h", "10 FETCH 1"),
        ("close h", "CLOSE CURSOR"),
        ("fetch h", "34000"),
        // An error while the cursor is materialized rolls back the transaction.
        ("begin", "BEGIN"),
        ("insert into t values (100, 'never')", "INSERT 0 1"),
        ("declare bad cursor with hold for select 1 / (id - 2) from t order by id", "DECLARE CURSOR"),
        ("commit", "22012"),
        ("select count(*) from t", "3 SELECT 1"),
    ];
    check(&mut raw, &script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_is_made_where_a_cursor_is() {
    let mut raw = started().await;
    let script = [
        ("create view v as select id as n, name from t where id < 9", "CREATE VIEW"),
        ("begin", "BEGIN"),
        ("declare c cursor for select id from t order by id for update", "DECLARE CURSOR"),
        ("update t set name = 'x' where current of c", "24000"),
        ("rollback", "ROLLBACK"),
        ("begin", "BEGIN"),
        ("declare c cursor for select id from t order by id", "DECLARE CURSOR"),
        ("fetch 3 from c", "1 2 3 FETCH 3"),
        ("update t set name = 'changed' where current of c", "UPDATE 1"),
        ("update t set name = name || ' twice' where current of c", "UPDATE 1"),
        ("fetch 1 from c", "4 FETCH 1"),
        ("delete from t where current of c", "DELETE 1"),
        ("delete from t where current of c", "DELETE 0"),
        ("declare w cursor for select n from v order by n desc", "DECLARE CURSOR"),
        ("fetch 1 from w", "8 FETCH 1"),
        ("delete from t where current of w", "DELETE 1"),
        ("declare sums cursor for select count(*) from t", "DECLARE CURSOR"),
        ("fetch 1 from sums", "8 FETCH 1"),
        ("savepoint s", "SAVEPOINT"),
        ("delete from t where current of sums", "24000"),
        ("rollback to s", "ROLLBACK"),
        ("delete from t where current of nothing", "34000"),
        ("rollback to s", "ROLLBACK"),
        ("commit", "COMMIT"),
        ("select name from t where id = 3", "changed twice SELECT 1"),
        ("select string_agg(id::text, ',' order by id) from t", "1,2,3,5,6,7,9,10 SELECT 1"),
    ];
    check(&mut raw, &script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cursor_takes_parameters_and_is_run_as_a_portal() {
    let mut raw = started().await;
    raw.ask(&query("begin")).await;
    let declare = "declare c binary cursor for select id from t where id > $1 order by id";
    let typed = message('P', &[&b"\0"[..], declare.as_bytes(), &[0, 0, 1, 0, 0, 0, 23]].concat());
    let whole = [typed, bind("", "", &["7"]), execute("", 0), sync()].concat();
    assert_eq!(raw.ask(&whole).await.0, "12CZ");
    let (tags, said) = raw.ask(&query("fetch 1 from c")).await;
    assert_eq!((tags.as_str(), &said[1].body[..]), ("TDCZ", &[0, 1, 0, 0, 0, 4, 0, 0, 0, 8][..]));
    assert_eq!(raw.ask(&[execute("c", 1), sync()].concat()).await.0, "DsZ");
    let whole = [parse("", "fetch all from c"), describe('S', ""), sync()].concat();
    assert_eq!(raw.ask(&whole).await.0, "1tTZ");
    assert_eq!(raw.ask(&[execute("c", 0), sync()].concat()).await.0, "DCZ");
}

#[tokio::test(flavor = "multi_thread")]
async fn rows_that_do_not_fit_memory_are_read_backward_from_disk() {
    let mut raw = started().await;
    let script = [
        ("set work_mem = '64kB'", "SET"),
        ("begin", "BEGIN"),
        (
            "declare c scroll cursor for select g, repeat('x', 50) from generate_series(1, 20000) g",
            "DECLARE CURSOR",
        ),
        ("move 19999 in c", "MOVE 19999"),
        ("fetch absolute 77 from c", "77 FETCH 1"),
        ("fetch backward 2 from c", "76 75 FETCH 2"),
        ("fetch last from c", "20000 FETCH 1"),
        ("declare d cursor for select g, repeat('x', 50) from generate_series(1, 20000) g", "DECLARE CURSOR"),
        ("fetch 1 from d", "1 FETCH 1"),
        ("move 9999 in d", "MOVE 9999"),
        ("fetch first from d", "55000"),
    ];
    check(&mut raw, &script).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn what_a_function_leaves_open_is_read_on() {
    let mut raw = started().await;
    let made = "create function all_of_t(name refcursor) returns refcursor language plpgsql as \
                $$ begin open name for select id from t order by id; move 2 in name; return name; end $$";
    assert_eq!(raw.ask(&query(made)).await.0, "CZ");
    let script = [
        ("select all_of_t('gone')", "gone SELECT 1"),
        ("fetch 1 from gone", "34000"),
        ("begin", "BEGIN"),
        ("select all_of_t('mine')", "mine SELECT 1"),
        ("select name from pg_cursors", "mine SELECT 1"),
        ("fetch 2 from mine", "3 4 FETCH 2"),
        ("fetch prior from mine", "3 FETCH 1"),
        ("update t set name = 'third' where current of mine", "UPDATE 1"),
        ("savepoint s", "SAVEPOINT"),
        ("select all_of_t('other')", "other SELECT 1"),
        ("close other", "CLOSE CURSOR"),
        ("fetch other", "34000"),
        ("rollback to s", "ROLLBACK"),
        ("fetch forward all from mine", "4 5 6 7 8 9 10 FETCH 7"),
        ("commit", "COMMIT"),
        ("fetch mine", "34000"),
        ("select name from t where id = 3", "third SELECT 1"),
    ];
    check(&mut raw, &script).await;
    // Read the cursor the way JDBC does.
    raw.ask(&query("begin")).await;
    raw.ask(&query("select all_of_t('mine')")).await;
    let whole =
        [parse("", "fetch all in mine"), describe('S', ""), bind("", "", &[]), execute("", 0), sync()]
            .concat();
    assert_eq!(raw.ask(&whole).await.0, "1tT2DDDDDDDDCZ");
}

#[tokio::test]
async fn a_portal_runs_its_functions_as_the_role_that_executes_it() {
    let mut raw = started().await;
    let function =
        "create function f() returns bigint language plpgsql as 'begin return (select count(*) from t); end'";
    for statement in ["create role reader", function, "begin"] {
        raw.ask(&query(statement)).await;
    }
    assert_eq!(raw.ask(&[parse("", "select f()"), bind("p", "", &[]), sync()].concat()).await.0, "12Z");
    raw.ask(&query("set session authorization reader")).await;
    let (tags, messages) = raw.ask(&[execute("p", 0), sync()].concat()).await;
    assert_eq!((tags.as_str(), messages[0].field('C').as_deref()), ("EZ", Some("42501")));
}
