//! Tests that DDL is transactional and durable, and that it invalidates plans.

use sextant_values::sqlstate;

use super::*;

#[tokio::test]
async fn ddl_rolls_back() {
    let mut c = fresh().await;
    c.run(&["create table keep (id int primary key)", "insert into keep values (1)"]).await;
    c.begin(Isolation::ReadCommitted);
    c.run(&[
        "create table made (id serial primary key)",
        "insert into made default values",
        "drop table keep",
        "create table keep (other text)",
        "insert into keep values ('x')",
    ])
    .await;
    assert_eq!(c.sql("select * from keep").await, "x");
    c.rollback();
    assert_eq!(c.sql("select * from keep").await, "1");
    assert_eq!(c.err("select * from made").await.sqlstate, sqlstate::UNDEFINED_TABLE);
    c.check(&[("select count(*) from pg_class where relname in ('made', 'made_id_seq', 'made_pkey')", "0")])
        .await;
    c.run(&["create table made (id int)"]).await;
}

#[tokio::test]
async fn truncate_is_transactional() {
    let mut c = fresh().await;
    c.run(&["create table a (id int primary key)", "create table b (x int)"]).await;
    c.run(&["insert into a select n from generate_series(1, 500) n", "insert into b values (1)"]).await;
    c.begin(Isolation::ReadCommitted);
    c.check(&[
        ("truncate table a, b", "TRUNCATE TABLE"),
        ("select count(*) from a", "0"),
        ("insert into a values (1)", "INSERT 0 1"),
        ("select count(*) from a", "1"),
    ])
    .await;
    c.rollback();
    c.check(&[
        ("select count(*) from a", "500"),
        ("truncate a", "TRUNCATE TABLE"),
        ("select count(*) from a", "0"),
    ])
    .await;
    c.check(&[("insert into a values (7)", "INSERT 0 1"), ("select * from a where id = 7", "7")]).await;
}

#[tokio::test]
async fn notices() {
    let mut c = fresh().await;
    c.run(&["drop table if exists x, y", "create table x (a int)", "create table if not exists x (b int)"])
        .await;
    assert_eq!(
        c.notices,
        [
            "table \"x\" does not exist, skipping",
            "table \"y\" does not exist, skipping",
            "relation \"x\" already exists, skipping",
        ]
    );
}

#[tokio::test]
async fn primary_keys_and_indexes_over_existing_rows() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int, b int)",
        "insert into t select n, n % 10 from generate_series(1, 1000) n",
    ])
    .await;
    c.check(&[
        ("alter table t add primary key (a)", "ALTER TABLE"),
        ("create index on t (b)", "CREATE INDEX"),
        ("create unique index u on t (b, a desc)", "CREATE INDEX"),
        ("select count(*) from t where b = 3", "100"),
        ("select a from t where b = 3 order by a desc limit 1", "993"),
        ("drop index t_b_idx", "DROP INDEX"),
    ])
    .await;
    assert_eq!(c.err("insert into t values (1, 1)").await.constraint.as_deref(), Some("t_pkey"));
    assert_eq!(c.err("insert into t values (null, 1)").await.sqlstate, sqlstate::NOT_NULL_VIOLATION);
    let e = c.err("create unique index on t (b)").await;
    assert_eq!(
        (e.sqlstate, e.message.as_str()),
        (sqlstate::UNIQUE_VIOLATION, "could not create unique index \"t_b_idx\"")
    );
    assert!(e.detail.as_deref().unwrap().ends_with("is duplicated."), "{e:?}");
    c.run(&["create table n (a int)", "insert into n values (null)"]).await;
    let e = c.err("alter table n add primary key (a)").await;
    assert_eq!(e.message, "column \"a\" of relation \"n\" contains null values");
    assert_eq!(c.sql("select attnotnull from pg_attribute where attrelid = 'n'::regclass").await, "f");
}

#[tokio::test]
async fn a_crash_keeps_schema_and_rows() {
    let store = MemoryStore::new();
    let mut c = open(&store).await;
    c.run(&[
        "create schema s",
        "create table s.t (id serial primary key, c char(4) default 'ab', n numeric(6,2))",
        "create index i on s.t (n desc)",
        "insert into s.t (n) values (1.5), (2.25)",
    ])
    .await;
    c.begin(Isolation::ReadCommitted);
    c.run(&["insert into s.t (n) values (9)", "create table gone (a int)"]).await;
    let mut again = open(&store.crash()).await;
    again
        .check(&[
            ("select id, c, n from s.t order by n desc", "2|ab  |2.25\n1|ab  |1.50"),
            ("select count(*) from pg_class where relname = 'gone'", "0"),
        ])
        .await;
    let id: i32 = again.sql("insert into s.t (n) values (3) returning id").await.parse().unwrap();
    assert!(id > 2, "no value twice: {id}");
    assert_eq!(again.err("insert into s.t (id) values (1)").await.constraint.as_deref(), Some("t_pkey"));
}

#[tokio::test]
async fn prepared_plans_follow_the_catalog() {
    let mut c = fresh().await;
    c.run(&["create table t (id int, v int)", "insert into t values (1, 10), (2, 20)"]).await;
    let p = c.prepare("select v from t where id = $1", &[]).await.unwrap();
    assert_eq!(c.execute(&p, vec![Datum::Int4(2)]).await.unwrap().0, [[Datum::Int4(20)]]);
    c.run(&["alter table t add primary key (id)"]).await;
    assert!(p.is_stale(&c.db, None));
    assert_eq!(c.execute(&p, vec![Datum::Int4(2)]).await.unwrap().0, [[Datum::Int4(20)]]);
    c.run(&["truncate t", "insert into t values (2, 22)"]).await;
    assert_eq!(c.execute(&p, vec![Datum::Int4(2)]).await.unwrap().0, [[Datum::Int4(22)]]);
    c.run(&["drop table t"]).await;
    let e = c.execute(&p, vec![Datum::Int4(2)]).await.unwrap_err();
    assert_eq!(e.sqlstate, sqlstate::UNDEFINED_TABLE);
    c.run(&["create table t (id int, v text)"]).await;
    let e = c.execute(&p, vec![Datum::Int4(2)]).await.unwrap_err();
    assert_eq!(e.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
}

#[tokio::test]
async fn ddl_waits_for_users_of_the_table() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key)", "insert into t values (1)"]).await;
    let mut reader = Client::new(&c.db);
    reader.begin(Isolation::ReadCommitted);
    assert_eq!(reader.sql("select * from t").await, "1");
    let db = c.db.clone();
    let dropping = tokio::spawn(async move { Client::new(&db).sql("drop table t").await });
    until_blocked(&c.db).await;
    assert!(!dropping.is_finished(), "the table is in use");
    assert_eq!(reader.sql("select * from t where id = 1").await, "1");
    reader.commit().await;
    assert_eq!(dropping.await.unwrap(), "DROP TABLE");
    assert_eq!(reader.err("select * from t").await.sqlstate, sqlstate::UNDEFINED_TABLE);
}

#[tokio::test]
async fn vacuum_takes_dead_rows_and_leaves_the_rest() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, k int)", "create index on t (k)"]).await;
    c.run(&[
        "insert into t select n, n from generate_series(1, 300) n",
        "update t set k = -k",
        "delete from t where id > 100",
    ])
    .await;
    for sql in ["vacuum t", "vacuum analyze", "analyze t"] {
        let StatementKind::Vacuum(spec) = parse(sql).unwrap().remove(0).kind else { panic!() };
        vacuum(&c.db, &SessionContext::new("a", "b"), None, &spec).await.unwrap();
    }
    c.check(&[
        ("select count(*), sum(k) from t", "100|-5050"),
        ("select id from t where k = -100", "100"),
        ("select id from t where k = 100", ""),
    ])
    .await;
    let StatementKind::Vacuum(spec) = parse("vacuum nowhere").unwrap().remove(0).kind else { panic!() };
    let e = vacuum(&c.db, &SessionContext::new("a", "b"), None, &spec).await.unwrap_err();
    assert_eq!(e.sqlstate, sqlstate::UNDEFINED_TABLE);
}

#[tokio::test]
async fn a_dropped_key_leaves_no_constraint_behind() {
    let mut c = fresh().await;
    let left = "select count(*) from pg_constraint where conrelid > 16383";
    c.run(&["create table t (id int primary key, u int unique)"]).await;
    assert_eq!(c.sql(left).await, "2");
    c.sql("drop table t").await;
    assert_eq!(c.sql(left).await, "0");
}

#[tokio::test]
async fn indexes_made_at_the_same_time_are_all_the_tables() {
    let store = MemoryStore::new();
    let mut one = open(&store).await;
    one.sql("create table t (a int, b int)").await;
    let mut other = Client::new(&one.db);
    one.begin(Isolation::ReadCommitted);
    one.sql("create index on t (a)").await;
    other.sql("create index on t (b)").await;
    one.commit().await;
    one.sql("insert into t values (1, 2)").await;
    let indexes = "select count(*) from pg_index where indrelid = 't'::regclass";
    assert_eq!(one.sql(indexes).await, "2");
    let mut again = open(&store.crash_after(store.batches().len())).await;
    again
        .check(&[(indexes, "2"), ("select a from t where b = 2", "1"), ("drop table t", "DROP TABLE")])
        .await;
    // A dropped table must leave no entries that prevent the catalog from loading.
    one.sql("drop table t").await;
    open(&store.crash_after(store.batches().len())).await;
}

#[tokio::test]
async fn a_table_follows_a_schema_that_is_renamed_before_its_commit() {
    let store = MemoryStore::new();
    let mut one = open(&store).await;
    one.sql("create schema s").await;
    let mut other = Client::new(&one.db);
    one.begin(Isolation::ReadCommitted);
    one.run(&["create type s.e as enum ('x')", "create table s.t (id serial, e s.e default 'x'::s.e)"]).await;
    other.sql("alter schema s rename to z").await;
    one.commit().await;
    let insert = [("insert into z.t default values returning e", "x")];
    other.check(&insert).await;
    open(&store.crash_after(store.batches().len())).await.check(&insert).await;
}

#[tokio::test]
async fn an_indexed_function_cannot_come_to_read_a_table() {
    let mut c = open(&MemoryStore::new()).await;
    let function = |body: &str| {
        format!(
            "create or replace function f(a int) returns int immutable language plpgsql as 'begin {body} end'"
        )
    };
    c.run(&[&function("return a;"), "create table t (a int)", "create unique index on t (f(a))"]).await;
    let refused = c.err(&function("return (select count(*) from t);")).await;
    assert_eq!(refused.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED);
    assert_eq!(c.err("insert into t values (1), (1)").await.sqlstate, sqlstate::UNIQUE_VIOLATION);
    c.check(&[("select f(7)", "7")]).await;
}

#[tokio::test]
async fn an_indexed_function_cannot_execute_what_depends_on_the_session() {
    let mut c = fresh().await;
    c.run(&[
        "create function f(q text) returns text immutable language plpgsql as
            'begin execute q into q; return q; exception when others then return sqlstate; end'",
        "create table t (q text)",
        "create unique index on t (f(q))",
        "insert into t values ('select 1 / 0'), ('select 2')",
    ])
    .await;
    for (query, expected) in [
        ("select 22012", "23505"),
        ("select current_user", "0A000"),
        ("select (select now())", "0A000"),
        ("set timezone = 3", "0A000"),
        ("table t", "42P01"),
    ] {
        assert_eq!(c.err(&format!("insert into t values ('{query}')")).await.sqlstate, expected, "{query}");
    }
    c.ctx.update_session_info(|session| session.styles.set("timezone", "Asia/Tokyo"));
    assert_eq!(c.err("create index on t (f(q))").await.sqlstate, "0A000");
}

#[tokio::test]
async fn definitions_that_postgresql_rejects_draw_one_warning() {
    let mut c = fresh().await;
    c.run(&["create unlogged table u (id int primary key)", "create table t (id int references u)"]).await;
    c.run(&["alter table t add b int", "create view v as select row(1, 2) as r"]).await;
    assert_eq!(
        c.notices,
        [
            "PostgreSQL cannot restore \"t\" from a dump, because a permanent table references an unlogged one",
            "PostgreSQL cannot restore \"v\" from a dump, because a column has a pseudo-type",
        ]
    );
}

#[tokio::test]
async fn types_that_the_catalog_cannot_keep_are_rejected() {
    let mut c = fresh().await;
    c.run(&["create domain list as int[]"]).await;
    for sql in ["create domain d as list[]", "create table p (a int) partition by list ((row(a)::p))"] {
        assert_eq!(c.err(sql).await.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED, "{sql}");
    }
}

#[tokio::test]
async fn definitions_that_worked_in_a_release_are_accepted_with_a_warning() {
    let mut c = fresh().await;
    c.run(&[
        "create table k (id int primary key)",
        "create table p (a int, b int) partition by range (a, b)",
    ])
    .await;
    for (sql, warning) in [
        ("alter table only p add foreign key (b) references k", "ONLY is ignored"),
        ("alter table p add foreign key (a) references k not valid", "NOT VALID foreign key"),
        ("create table p1 partition of p for values from (minvalue, 0) to (1, 1)", "after MINVALUE"),
        ("create function f(anyarray) returns anyelement return $1[1]", "polymorphic parameter"),
    ] {
        c.run(&[sql]).await;
        assert!(c.notices.pop().is_some_and(|notice| notice.contains(warning)), "{sql}");
    }
}

#[tokio::test]
async fn ddl_that_would_change_a_stored_definition_is_rejected() {
    let mut c = fresh().await;
    c.run(&[
        "create function f(int[]) returns text return $1::text",
        "create view v as select f(null)",
        "create type pair as (p int, q int)",
        "create table t (a int check ((row(a, a)::pair).q / 2 = 1))",
        "create table u (b int)",
        "create function all_u() returns setof u language sql as 'table u'",
        "create table log (line text)",
        "create rule joined as on delete to log do insert into log select j::text from (t cross join v) j",
        "create rule numbered as on update to log do insert into log select to_json(n) from all_u() with ordinality n",
    ]).await;
    for sql in [
        "create or replace function f(variadic int[]) returns text return $1::text",
        "alter type pair alter attribute q type numeric",
        "alter table t add added int",
        "alter table u rename b to renamed",
    ] {
        assert_eq!(c.err(sql).await.sqlstate, sqlstate::FEATURE_NOT_SUPPORTED, "{sql}");
    }
}

#[tokio::test]
async fn the_last_value_of_an_option_counts() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (a int) with (fillfactor = 90)",
        "alter table t set (autovacuum_enabled = false, fillfactor = 70)",
        "create table u (a int) with (oids = false)",
    ])
    .await;
    let options = "select reloptions from pg_class where relname in ('t', 'u') order by relname";
    assert_eq!(c.sql(options).await, "{autovacuum_enabled=false,fillfactor=70}\n-");
    for (option, message) in [
        ("nothing = 1", "unrecognized parameter \"nothing\""),
        ("fillfactor = 5", "value 5 out of bounds for option \"fillfactor\""),
    ] {
        assert_eq!(c.err(&format!("create index on t (a) with ({option})")).await.message, message);
    }
}

#[tokio::test]
async fn literals_of_released_structs_work() {
    use sextant_catalog::{PartitionEntry, Partitions, Relation};

    let mut c = fresh().await;
    c.run(&[
        "create table t (k int) partition by list (k)",
        "create table one partition of t for values in (1)",
        "create table two partition of t for values in (2)",
    ])
    .await;
    let spec = VacuumSpec { vacuum: true, analyze: true, tables: vec![(None, "t".to_owned())] };
    assert_eq!(vacuum(&c.db, &c.ctx, None, &spec).await.unwrap(), "VACUUM");

    let view = c.db.catalog.view(None);
    let Some(Relation::Table(table)) = view.find_relation(view.namespace("public").unwrap(), "t") else {
        panic!()
    };
    let built = view.partitions(table).unwrap();
    let PartitionEntry { table: two, bound, column_map, .. } =
        built.partition_for_key(&[Datum::Int4(2)]).unwrap();
    let literal = Partitions {
        parent_table: table.clone(),
        partitioning: built.partitioning.clone(),
        children: vec![PartitionEntry {
            table: two.clone(),
            bound: bound.clone(),
            column_map: column_map.clone(),
            subpartitions: None,
        }],
        is_inheritance: false,
        load_error: None,
    };
    assert_eq!([1, 2].map(|k| literal.position_for_key(&[Datum::Int4(k)])), [None, Some(0)]);
    let _ = sextant_query::bind::ForeignKeyGraph { tables: Default::default(), triggers: Default::default() };
}
