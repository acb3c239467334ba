//! Tests that SQLSTATEs and messages match PostgreSQL 15.

use super::*;

#[tokio::test]
async fn codes_and_wording() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, k int not null, v varchar(3), n numeric(4,2), b bool)"])
        .await;
    for (sql, code, message) in [
        ("select * from nowhere", "42P01", "relation \"nowhere\" does not exist"),
        ("select * from s.nowhere", "42P01", "relation \"s.nowhere\" does not exist"),
        ("select nothing from t", "42703", "column \"nothing\" does not exist"),
        ("select t.nothing from t", "42703", "column t.nothing does not exist"),
        ("select x.id from t", "42P01", "missing FROM-clause entry for table \"x\""),
        ("select id from t a, t b", "42702", "column reference \"id\" is ambiguous"),
        ("select 1 from t, t", "42712", "table name \"t\" specified more than once"),
        ("selec 1", "42601", "syntax error at or near \"selec\""),
        ("select 1/0", "22012", "division by zero"),
        ("select 1 % 0", "22012", "division by zero"),
        ("select 1.0 / 0", "22012", "division by zero"),
        ("select 2147483647 + 1", "22003", "integer out of range"),
        ("select 9223372036854775807 + 1", "22003", "bigint out of range"),
        ("select 32767::int2 + 1::int2", "22003", "smallint out of range"),
        ("select 40000::int2", "22003", "smallint out of range"),
        ("select '99999999999'::int", "22003", "value \"99999999999\" is out of range for type integer"),
        ("select 'abc'::int", "22P02", "invalid input syntax for type integer: \"abc\""),
        ("select 'abc' + 1", "22P02", "invalid input syntax for type integer: \"abc\""),
        ("select '2026-02-30'::date", "22008", "date/time field value out of range: \"2026-02-30\""),
        ("select 'x'::timestamp", "22007", "invalid input syntax for type timestamp: \"x\""),
        ("select 1 + true", "42883", "operator does not exist: integer + boolean"),
        ("select 'a'::text = 1", "42883", "operator does not exist: text = integer"),
        ("select nofunction(1, 'x')", "42883", "function nofunction(integer, unknown) does not exist"),
        ("select upper(1)", "42883", "function upper(integer) does not exist"),
        ("select true::bigint", "42846", "cannot cast type boolean to bigint"),
        ("select 1 where 1", "42804", "argument of WHERE must be type boolean, not type integer"),
        (
            "select case when 1 = 1 then 1 else true end",
            "42804",
            "CASE types boolean and integer cannot be matched",
        ),
        ("select 1 union select true", "42804", "UNION types integer and boolean cannot be matched"),
        ("select 1 union select 1, 2", "42601", "each UNION query must have the same number of columns"),
        (
            "select id, count(*) from t",
            "42803",
            "column \"t.id\" must appear in the GROUP BY clause or be used in an aggregate function",
        ),
        ("select 1 order by 2", "42P10", "ORDER BY position 2 is not in select list"),
        ("select 1 limit -1", "2201W", "LIMIT must not be negative"),
        ("select 1 offset -1", "2201X", "OFFSET must not be negative"),
        ("select $1 + $2", "42725", "operator is not unique: unknown + unknown"),
        (
            "insert into t values (1, null)",
            "23502",
            "null value in column \"k\" of relation \"t\" violates not-null constraint",
        ),
        ("insert into t values (1, 1, 'abcd')", "22001", "value too long for type character varying(3)"),
        ("insert into t values (1, 1, 'abc', 100)", "22003", "numeric field overflow"),
        ("insert into t values (1, 'x')", "22P02", "invalid input syntax for type integer: \"x\""),
        (
            "insert into t values (1, true)",
            "42804",
            "column \"k\" is of type integer but expression is of type boolean",
        ),
        (
            "insert into t values (1, 2, 3, 4, true, 6)",
            "42601",
            "INSERT has more expressions than target columns",
        ),
        ("insert into t (id, k) values (1)", "42601", "INSERT has more target columns than expressions"),
        ("insert into t (id, x) values (1, 2)", "42703", "column \"x\" of relation \"t\" does not exist"),
        ("insert into t (id, id) values (1, 2)", "42701", "column \"id\" specified more than once"),
        ("update t set x = 1", "42703", "column \"x\" of relation \"t\" does not exist"),
        ("update t set k = 1, k = 2", "42601", "multiple assignments to same column \"k\""),
        ("update t set b = 1", "42804", "column \"b\" is of type boolean but expression is of type integer"),
        ("delete from nowhere", "42P01", "relation \"nowhere\" does not exist"),
        ("create table t (id int)", "42P07", "relation \"t\" already exists"),
        ("create table x (a int, a int)", "42701", "column \"a\" specified more than once"),
        ("create table x (a nosuchtype)", "42704", "type \"nosuchtype\" does not exist"),
        ("create table x (a int, primary key (b))", "42703", "column \"b\" named in key does not exist"),
        (
            "create table x (a int primary key, primary key (a))",
            "42P16",
            "multiple primary keys for table \"x\" are not allowed",
        ),
        ("create table nos.x (a int)", "3F000", "schema \"nos\" does not exist"),
        ("create table x (a int default 'abc')", "22P02", "invalid input syntax for type integer: \"abc\""),
        ("drop table nowhere", "42P01", "table \"nowhere\" does not exist"),
        ("drop index t", "42809", "\"t\" is not an index"),
        ("drop table t_pkey", "42809", "\"t_pkey\" is not a table"),
        (
            "drop index t_pkey",
            "2BP01",
            "cannot drop index t_pkey because constraint t_pkey on table t requires it",
        ),
        (
            "alter table t add primary key (k)",
            "42P16",
            "multiple primary keys for table \"t\" are not allowed",
        ),
        ("create index on t (nothing)", "42703", "column \"nothing\" does not exist"),
        ("delete from pg_class", "42501", "permission denied: \"pg_class\" is a system catalog"),
        ("select sum(count(*)) from t", "42803", "aggregate function calls cannot be nested"),
        (
            "select (select 1 union select 2)",
            "21000",
            "more than one row returned by a subquery used as an expression",
        ),
        ("select (select 1, 2)", "42601", "subquery must return only one column"),
        ("select 'ab' like 'a\\'", "22025", "LIKE pattern must not end with escape character"),
        ("select ln(0)", "2201E", "cannot take logarithm of zero"),
        ("select sqrt(-1)", "2201F", "cannot take square root of a negative number"),
    ] {
        let e = c.err(sql).await;
        assert_eq!((e.sqlstate, e.message.as_str()), (code, message), "{sql}");
    }
    assert_eq!(c.sql("select count(*) from t").await, "0");
}

#[tokio::test]
async fn errors_say_where_they_are() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, k int)", "create view v as select k / id as q from t"])
        .await;
    for sql in [
        "select <nothing> from t",
        "select t.id, <t.x> from t",
        "select 'é', id, <nofunction(>1) from t",
        "select * from t, <nowhere>",
        "select id <+> true from t",
        "select id + k <||> k - 1 from t",
        "select <'abc'>::int",
        "select 1 + <'abc'>",
        "select id <::> date from t",
        "select id::<nosuchtype> from t",
        "select 1 from t where <id + 1>",
        "select case when id = 1 then 1 else 2 end, case when id = 2 then <true> else 1 end from t",
        "select 1 order by <2>",
        "select <x.*> from t",
        "insert into t (id, <x>) values (1, 2)",
        "insert into t values (1, 2, <3>)",
        "insert into t values (1, <'x'>)",
        "update t set k = 1, <x> = 2",
        "update t set k = <now()>",
        "values (1, 2), (<3>)",
        "select 1;\n select 2 <3> 4",
        "create table x (a int, b int default <nothing>)",
        "create table x (a int check (<nothing> > 1))",
        "create table x (a <nosuchtype>)",
        "alter table t add check (id > 0 and <nothing>)",
        "with w as (select 1), <w> as (select 2) select 1",
        "select (select <nothing> from t)",
    ] {
        let at = sql.find('<').map(|at| sql[..at].chars().count() + 1);
        // The text may contain `<` and `>` as operators too, so remove only the outermost markers.
        let text = sql.replacen('<', "", 1);
        let end = text.rfind('>').unwrap();
        let text = format!("{}{}", &text[..end], &text[end + 1..]);
        let e = c.err(&text).await;
        assert_eq!(e.position, at, "{text}: {e}");
    }
    // An error in a stored expression has no position in the client's statement.
    c.run(&["create table d (a int default 1 / 0, b int)"]).await;
    assert_eq!(c.err("insert into d (b) values (1)").await.position, None);
}

#[tokio::test]
async fn what_is_not_implemented_is_refused_by_its_name() {
    let mut c = fresh().await;
    let e = c.err("create function f() returns int language c as 'library', 'symbol'").await;
    assert_eq!((e.sqlstate, e.message.as_str()), ("0A000", "LANGUAGE c is not supported"));
}

/// Runs a test with the stack size of the engine's threads.
fn on_large_stack(test: impl Future<Output = ()> + Send + 'static) {
    let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    thread.spawn(move || runtime.block_on(test)).unwrap().join().unwrap();
}

#[test]
#[ignore = "long tier"]
fn long_and_deep_statements_run_or_are_refused() {
    on_large_stack(long_and_deep_statements());
}

async fn long_and_deep_statements() {
    let mut c = fresh().await;
    c.run(&["create table t (a int)", "insert into t values (1), (2)"]).await;
    let chain = |n: usize, op: &str, part: &str| vec![part; n].join(op);
    let nested = |n: usize, open: &str, inner: &str, close: &str| {
        format!("{}{inner}{}", open.repeat(n), close.repeat(n))
    };
    for (sql, rows) in [
        (format!("select {} from t", chain(10_000, " + ", "a")), Some("10000\n20000")),
        (format!("select length({})", chain(10_000, " || ", "'x'")), Some("10000")),
        (format!("select {}", chain(100_000, " + ", "1")), None),
        (format!("select a from t where {}", chain(100_000, " or ", "a = 2")), Some("2")),
        (format!("select a from t where {}", chain(100_000, " and ", "a <> 2")), Some("1")),
        (format!("select {} from t", nested(400, "abs(", "a", ")")), Some("1\n2")),
        (format!("select {} from t", nested(400, "(a + ", "a", ")")), Some("401\n802")),
        (format!("select {}", nested(150, "(select ", "1", ")")), Some("1")),
        (format!("select * from {}", nested(150, "(select * from ", "t", ") x")), Some("1\n2")),
        (format!("select {}", nested(5000, "(select ", "1", ")")), None),
        (format!("select {}", nested(20_000, "(", "1", ")")), Some("1")),
        (format!("select count(*) from ({}) x", chain(2000, " union all ", "select 1")), Some("2000")),
        (format!("select count(*) from ({}) x", chain(2000, " except ", "select 1")), Some("0")),
        (chain(100_000, " union all ", "select 1"), None),
        (format!("select 1 from {}", chain(2000, ", ", "pg_class")), None),
    ] {
        let result = c.try_sql(&sql).await.map_err(|e| e.sqlstate);
        let shown: String = sql.chars().take(60).collect();
        assert_eq!(result.as_deref(), rows.ok_or(&"54001"), "{shown}");
    }
    for text in ["- ", "not ", "(1 + ", "case when "] {
        let result = c.try_sql(&format!("select {}1", text.repeat(20_000))).await;
        assert!(result.is_err_and(|e| e.sqlstate == "54001" || e.sqlstate == "42601"), "{text}");
    }
    for tail in ["::int", " is null", "[1]", " collate \"C\"", " ->> 1"] {
        assert!(c.try_sql(&format!("select 1{}", tail.repeat(20_000))).await.is_err(), "{tail}");
    }
    let many: Vec<String> = (0..64_000).map(|n| n.to_string()).collect();
    assert_eq!(c.sql(&format!("select 63999 in ({})", many.join(","))).await, "t");
    let rows: Vec<String> = (0..64_000).map(|n| format!("({n}+1, 'x')")).collect();
    assert_eq!(c.sql(&format!("select count(*) from (values {}) v", rows.join(","))).await, "64000");
}

#[tokio::test]
async fn an_index_takes_no_expression_that_needs_more_stack_than_all_threads_have() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create table t (a int)", "insert into t values (1)"]).await;
    let sum = |n: usize| vec!["a"; n].join(" + ");
    assert_eq!(c.err(&format!("create index on t (({}))", sum(101))).await.sqlstate, "54001");
    c.run(&[&format!("create index on t (({}))", sum(100))]).await;
    let mut again = open(&store.crash()).await;
    again.check(&[("insert into t values (2)", "INSERT 0 1"), ("select count(*) from t", "2")]).await;
}

#[test]
fn a_rule_over_views_that_double_at_each_level_does_not_delay_a_restart() {
    on_large_stack(restart_with_doubling_views());
}

async fn restart_with_doubling_views() {
    let store = prepared_store();
    let mut c = open(&store).await;
    for n in 0..=30 {
        c.run(&[&format!("create view v{n} as select 1 as x")]).await;
    }
    c.run(&["create table t (x int)", "create rule r as on delete to t do also select * from v0"]).await;
    for n in 1..=30 {
        c.run(&[&format!("create or replace view v{} as select a.x from v{n} a, v{n} b", n - 1)]).await;
    }
    open(&store.crash()).await.check(&[("select count(*) from t", "0")]).await;
}

#[tokio::test]
async fn an_engine_that_was_replaced_shows_nothing_stale() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create table t (a int)", "insert into t values (1)"]).await;
    c.check(&[("select a from t", "1")]).await;
    store.simulate_takeover();
    for sql in ["select a from t", "select 1", "insert into t values (2)", "explain select 1"] {
        assert_eq!(c.err(sql).await.sqlstate, "58030", "{sql}");
    }
}

#[tokio::test]
async fn an_overload_that_cannot_be_honoured_is_rejected() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a varchar, b varchar)",
        "insert into t values ('a', 'A')",
        "create view earlier as select count(*) from t where a in (b)",
        "create function same(varchar, varchar) returns bool return lower($1) = lower($2)",
        "create operator = (function = same, leftarg = varchar, rightarg = varchar)",
        "create domain d as text",
        "create function f(d) returns int return 1",
        "create function f(text) returns int return 2",
        "create function itself(anyelement) returns anyelement language sql as 'select $1'",
    ])
    .await;
    for value in [
        "a in (b)",
        "a in (select b)",
        "nullif(a, b)",
        "a is distinct from b",
        "case a when b then 1 end",
        "f((row(a::d)).f1)",
    ] {
        assert_eq!(
            c.err(&format!("create view v as select {value} from t")).await.sqlstate,
            "0A000",
            "{value}"
        );
    }
    c.check(&[("select * from earlier", "0"), ("select count(*) from t where a = b", "1")]).await;
    c.check(&[("select f(lag(a::d) over ()) from t", "1")]).await;
    c.check(&[("select f(itself(a::d)) from t", "1")]).await;
}

#[tokio::test]
async fn a_handler_catches_the_errors_of_its_class_and_others_all_but_two() {
    let mut c = fresh().await;
    for (code, handler, is_caught) in [
        ("23505", "unique_violation", true),
        ("23505", "integrity_constraint_violation", true),
        ("23505", "division_by_zero", false),
        ("23505", "others", true),
        ("57014", "others", false),
        ("P0004", "others", false),
    ] {
        let sql = format!("do $$ begin raise sqlstate '{code}'; exception when {handler} then null; end $$");
        let escaped = c.try_sql(&sql).await.err().map(|error| error.sqlstate);
        assert_eq!(escaped, (!is_caught).then_some(code), "{sql}");
    }
    let own = "do $$ begin raise sqlstate 'ZZ123'; end $$";
    let (first, second) = (c.err(own).await.sqlstate, c.err(own).await.sqlstate);
    assert_eq!(first, "ZZ123");
    assert!(std::ptr::eq(first, second), "the code is allocated once");
}
