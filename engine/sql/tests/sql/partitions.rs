//! Tests that pruning loses no rows, and that a statement's work and locks do not grow with the number of partitions.

use sextant_tables::txn::{Isolation, TableLock};
use sextant_testkit::by_tier;
use sextant_values::{Datum, oids};

use super::{Client, fresh};

const LAYOUTS: [(&str, &[&str]); 4] = [
    (
        "range (a)",
        &["from (minvalue) to (1)", "from (1) to (3)", "from (4) to (5)", "from (5) to (maxvalue)"],
    ),
    (
        "range (a, b)",
        &[
            "from (1, minvalue) to (1, 2)",
            "from (1, 2) to (3, 3)",
            "from (3, 4) to (3, maxvalue)",
            "from (4, 1) to (5, minvalue)",
        ],
    ),
    ("list (a)", &["in (5, 1)", "in (null, 3)", "in (2)"]),
    (
        "hash (a, b)",
        &["with (modulus 4, remainder 3)", "with (modulus 2, remainder 0)", "with (modulus 4, remainder 1)"],
    ),
];

const CONDITIONS: [&str; 33] = [
    "a > any (array_remove(array[$1, $2], 0))",
    "a <= all (array_remove(array[$1, $2], 0))",
    "a <> any (array_remove(array[$1, $2], 0))",
    "a = all (array_remove(array[$1, $2], 0))",
    "a = $1 and not b >= all (array_remove(array[$2, 2], 0))",
    "a in ($1, 2, 3) and a in ($2, 3)",
    "(a < $1 or a > 4) and a >= $2",
    "($1 is null or a = $1) and not $2 > 3",
    "a in (select $1) and b in (select p.a from plain p where p.a = $2)",
    "exists (select from plain p (c, d) where c = a and c = $1 and d > $2)",
    "not (a < $1 or b = $2)",
    "not (a in ($1, 2) and b >= $2)",
    "a <> all (array[$1, $2])",
    "not a = any (array_remove(array[$1], $2))",
    "(a > $1) is not true and not b <> $2",
    "a = $1 and b = $2",
    "a >= $1 and a < $2",
    "a > $1 and a <= $2",
    "a between $1 and $2",
    "a < $1 or a >= $2",
    "a = $1 and b < $2",
    "a = $1 and b <= $2",
    "a = $1 and b > $2",
    "a = $1 and b >= $2 and b < 5",
    "a = $1 and (b = $2 or b is null)",
    "a in ($1, $2) and b is not null",
    "a is null and b in ($1, $2)",
    "a = any (array[$1, $2])",
    "a not in ($1, $2)",
    "a <> $1 and a <= $2",
    "a = $1 or b = $2",
    "a = (select $1) and a in ($2, 3)",
    "a = $1 + 1 and b = $2::bigint",
];

#[tokio::test]
async fn pruning_keeps_every_matching_row() {
    let mut c = fresh().await;
    c.sql(
        "create table plain as select nullif(n / 8, 7) a, nullif(n % 8, 7) b from generate_series(0, 63) n",
    )
    .await;
    let value = |n: i32| if n == 6 { Datum::Null } else { Datum::Int4(n) };
    for (key, bounds) in LAYOUTS {
        c.sql(&format!("create table t (a int, b int) partition by {key}")).await;
        for (n, bound) in bounds.iter().enumerate() {
            c.sql(&format!("create table t{n} partition of t for values {bound}")).await;
        }
        if !key.starts_with("hash") {
            c.sql("create table rest (b int, a int) partition by range (b)").await;
            c.sql("create table low partition of rest for values from (0) to (3)").await;
            c.run(&[
                "create table high partition of rest default",
                "alter table t attach partition rest default",
            ])
            .await;
        }
        c.sql("insert into t select * from plain").await;
        for condition in CONDITIONS {
            let count = |table: &str| format!("(select count(*) from {table} where {condition})");
            let query = format!("select {} - {}", count("t"), count("plain"));
            let prepared = c.prepare(&query, &[oids::INT4; 2]).await.unwrap();
            for n in (0..49).step_by(by_tier(3, 1, 1)) {
                let (rows, _) = c.execute(&prepared, vec![value(n / 7), value(n % 7)]).await.unwrap();
                assert_eq!(rows, [[Datum::Int8(0)]], "{key}: {condition} with {} and {}", n / 7, n % 7);
            }
            // Outer references are known only when the scan starts.
            let lateral = query.replace("$1", "x").replace("$2", "y");
            let wrong = c.sql(&format!("select count(*) from plain o (x, y) where ({lateral}) <> 0")).await;
            assert_eq!(wrong, "0", "{key}: {condition}");
        }
        c.sql("drop table t").await;
    }
}

#[tokio::test]
async fn a_key_is_pruned_by_values_of_a_wider_time_type() {
    let mut c = fresh().await;
    for key in ["date", "timestamp"] {
        c.sql(&format!("create table t (k {key}) partition by range (k)")).await;
        for day in 1..8 {
            let bound = format!("from ('2020-01-0{day}') to ('2020-01-0{}')", day + 1);
            c.sql(&format!("create table t{day} partition of t for values {bound}")).await;
        }
        c.sql("insert into t select date '2020-01-01' + n from generate_series(0, 6) n").await;
        for ty in ["timestamp", "timestamptz"] {
            for (op, counts) in [("<", "3 4"), ("<=", "4 4"), ("=", "1 0"), (">=", "4 3"), (">", "3 3")] {
                let count =
                    |time: &str| format!("(select count(*) from t where k {op} {ty} '2020-01-04 {time}')");
                let found = c.sql(&format!("select {} || ' ' || {}", count("00:00"), count("12:00"))).await;
                assert_eq!(found, counts, "{key} {op} {ty}");
            }
            // Reading the first partition would divide by zero.
            let guarded = format!(
                "select count(*) from t where 9 / (k::date - '2020-01-01') > 0 and k >= {ty} '2020-01-04'"
            );
            assert_eq!(c.sql(&guarded).await, "4");
        }
        c.sql("drop table t").await;
    }
}

#[tokio::test]
async fn an_index_serves_values_of_a_wider_time_type() {
    let mut c = fresh().await;
    c.sql("create table t (at timestamp unique, day date unique)").await;
    for condition in ["at > now() - interval '1 day'", "now() = day", "day > current_date - interval '1 day'"]
    {
        let plan = c.sql(&format!("explain select * from t where {condition}")).await;
        assert!(plan.contains("Index Scan"), "{plan}");
    }
}

async fn with_forty_partitions() -> Client {
    let mut c = fresh().await;
    c.sql("create table t (k int primary key, v int) partition by list (k)").await;
    for n in 0..40 {
        c.sql(&format!("create table t{n} partition of t for values in ({n})")).await;
    }
    c
}

#[tokio::test]
async fn a_statement_by_key_locks_one_partition_and_lists_none() {
    let mut c = with_forty_partitions().await;
    let oid: u32 = c.sql("select 't'::regclass::oid").await.parse().unwrap();
    let partitions = c.db.catalog.view(None).direct_partitions(oid);
    c.sql("insert into t values (0, 0)").await;
    let work = c.db.catalog.work_count();
    for (sql, lock) in [
        ("insert into t values ($1, 0)", TableLock::RowExclusive),
        ("select v from t where k = $1", TableLock::AccessShare),
        ("select v from t where k = $1 for update", TableLock::RowShare),
        ("update t set v = 1 where k = $1", TableLock::RowExclusive),
        ("delete from t where k = $1", TableLock::RowExclusive),
    ] {
        let prepared = c.prepare(sql, &[]).await.unwrap();
        for k in 1..10 {
            c.begin(Isolation::ReadCommitted);
            let (_, tag) = c.execute(&prepared, vec![Datum::Int4(k)]).await.unwrap();
            assert!(tag.ends_with(" 1"), "{sql}: {tag}");
            let txn = c.txn.as_ref().unwrap();
            let locked = partitions.iter().filter(|part| txn.has_recently_locked(&[(part.oid, lock)]));
            assert_eq!(locked.map(|part| part.name.clone()).collect::<Vec<_>>(), [format!("t{k}")], "{sql}");
            c.commit().await;
        }
    }
    assert_eq!(c.db.catalog.work_count(), work);
}

#[tokio::test]
async fn partitions_outside_the_planned_sample_are_merged_in_order() {
    let mut c = with_forty_partitions().await;
    c.sql("insert into t select n, -n from generate_series(0, 39) n").await;
    let first = "select array(select k from t where k > (select 4) order by k desc limit 5)";
    assert_eq!(c.sql(first).await, "{39,38,37,36,35}");
    assert_eq!(c.sql("select count(*) from t where k > (select 4)").await, "35");
}

#[tokio::test]
async fn copy_does_not_wait_for_other_partitions() {
    let mut c = with_forty_partitions().await;
    let mut other = Client::new(&c.db);
    other.begin(Isolation::ReadCommitted);
    other.sql("truncate t1").await;
    assert_eq!(c.copy("copy t (k) from stdin", &[&[Some("7")], &[Some("2")]]).await, Ok(2));
    assert_eq!(c.sql("select sum(k) from t where k > 1").await, "9");
}
