//! Tests of ON CONFLICT and MERGE while other transactions change the same rows.

use std::time::Duration;

use super::*;

async fn table() -> (Client, Client) {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, tag text unique, n int not null default 0)"]).await;
    let other = Client::new(&c.db);
    (c, other)
}

/// Runs a statement that has to wait until `end` has ended the other transaction.
async fn behind(
    mut waiting: Client,
    sql: &'static str,
    end: impl Future<Output = ()>,
) -> (Client, SqlResult<String>) {
    let db = waiting.db.clone();
    let task = tokio::spawn(async move {
        let result = waiting.try_sql(sql).await;
        (waiting, result)
    });
    until_blocked(&db).await;
    assert!(!task.is_finished(), "{sql} should wait");
    end.await;
    task.await.unwrap()
}

#[tokio::test]
async fn a_key_that_is_being_inserted_is_waited_for() {
    let (mut a, b) = table().await;
    let upsert = "insert into t select k, null, 1 from generate_series(1, 2) k \
                  on conflict (id) do update set n = t.n + excluded.n returning id, tag, n";
    a.begin(Isolation::ReadCommitted);
    a.sql("insert into t values (1, 'a', 10)").await;
    let (b, result) = behind(b, upsert, a.commit()).await;
    assert_eq!(result.unwrap(), "1|a|11\n2|-|1");
    a.sql("delete from t where id = 2").await;
    a.begin(Isolation::ReadCommitted);
    a.sql("insert into t values (2, 'b', 10)").await;
    let (_, result) = behind(b, upsert, async { a.rollback() }).await;
    assert_eq!(result.unwrap(), "1|a|12\n2|-|1");
}

#[tokio::test]
async fn a_row_that_was_deleted_meanwhile_is_inserted() {
    let (mut a, b) = table().await;
    a.sql("insert into t values (1, 'old', 5)").await;
    a.begin(Isolation::ReadCommitted);
    a.sql("delete from t where id = 1").await;
    let upsert =
        "insert into t values (1, 'new', 1) on conflict (id) do update set n = t.n + 1 returning tag, n";
    let (mut b, result) = behind(b, upsert, a.commit()).await;
    assert_eq!(result.unwrap(), "new|1");
    assert_eq!(b.sql("select * from t").await, "1|new|1");
}

#[tokio::test]
async fn a_kept_snapshot_does_not_see_why_a_row_is_left_out() {
    let (mut a, mut b) = table().await;
    b.begin(Isolation::RepeatableRead);
    assert_eq!(b.sql("select count(*) from t").await, "0");
    a.sql("insert into t values (1, 'a', 1)").await;
    for action in ["nothing", "update set n = 5"] {
        let sql = format!("insert into t values (1, 'b', 1) on conflict (id) do {action}");
        assert_eq!(b.err(&sql).await.sqlstate, "40001", "{sql}");
        b.rollback();
        b.begin(Isolation::RepeatableRead);
        assert_eq!(b.sql("insert into t values (1, 'b', 1) on conflict do nothing").await, "INSERT 0 0");
        b.rollback();
        b.begin(Isolation::RepeatableRead);
        b.sql("select 1 from t").await;
        a.sql("delete from t").await;
        a.sql("insert into t values (1, 'a', 1)").await;
    }
}

/// Each counter must equal the number of increments: no update is lost and none fails.
#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn many_that_count_at_once_lose_nothing() {
    let (mut c, _) = table().await;
    let mut tasks = Vec::new();
    for task in 0..8 {
        let mut client = Client::new(&c.db);
        tasks.push(tokio::spawn(async move {
            for round in 0..60 {
                let key = (round * 7 + task) % 5;
                let sql = match task % 2 {
                    0 => format!(
                        "insert into t values ({key}, 'k{key}', 1) on conflict (id) do update set n = t.n + 1"
                    ),
                    _ => format!(
                        "insert into t values ({key}, 'k{key}', 1) on conflict (tag) do update set n = t.n + 1"
                    ),
                };
                match client.try_sql(&sql).await {
                    Ok(tag) => assert_eq!(tag, "INSERT 0 1"),
                    // The conflict was found first in the other index, which is not the arbiter. PostgreSQL behaves the same way.
                    Err(error) => {
                        assert_eq!(error.sqlstate, "23505", "{error}");
                        client.sql(&format!("update t set n = n + 1 where id = {key}")).await;
                    }
                }
            }
        }));
    }
    for task in tasks {
        task.await.unwrap();
    }
    assert_eq!(c.sql("select count(*), sum(n) from t").await, "5|480");
    c.sql("vacuum t").await;
    assert_eq!(c.sql("select count(*), sum(n) from t where id >= 0 and tag >= 'k'").await, "5|480");
}

/// A batch that waits holds no key of a later row, so the transaction that it waits for can go on in the same order.
#[tokio::test]
async fn a_waiting_batch_holds_no_later_key() {
    let (mut a, b) = table().await;
    a.sql("insert into t values (5, null, 0), (70, null, 0)").await;
    a.begin(Isolation::ReadCommitted);
    a.sql("update t set n = 10 where id = 5").await;
    let upsert = "insert into t select k, null, 1 from generate_series(1, 100) k \
                  on conflict (id) do update set n = t.n + 1";
    let (mut b, result) = behind(b, upsert, async {
        a.run(&["insert into t values (50, null, 20)", "delete from t where id = 70"]).await;
        a.commit().await;
    })
    .await;
    assert_eq!(result.unwrap(), "INSERT 0 100");
    assert_eq!(b.sql("select id, n from t where n <> 1 order by id").await, "5|11\n50|21");
}

#[tokio::test]
async fn a_long_statement_waits_for_a_unique_key_before_its_later_rows() {
    let (mut a, b) = table().await;
    a.sql("insert into t select k, 'k' || k, 0 from generate_series(1, 200) k").await;
    a.begin(Isolation::ReadCommitted);
    a.sql("update t set tag = 'other' where id = 150").await;
    let update = "update t set tag = case id when 60 then 'k150' else tag || '+' end where id < 100";
    let (b, result) = behind(b, update, async {
        a.sql("update t set n = 1 where id = 90").await;
        a.commit().await;
    })
    .await;
    assert_eq!(result.unwrap(), "UPDATE 99");
    a.begin(Isolation::ReadCommitted);
    a.sql("insert into t values (260)").await;
    let merge =
        "merge into t using generate_series(201, 300) k on id = k when not matched then insert values (k)";
    let (_, result) = behind(b, merge, async {
        a.sql("insert into t values (280)").await;
        a.commit().await;
    })
    .await;
    assert_eq!(result.unwrap_err().sqlstate, "23505");
}

/// The lookups of a batch precede its wait for a row lock, and are outdated after it.
#[tokio::test]
async fn a_batch_notices_what_changed_after_its_lookups() {
    let (mut a, b) = table().await;
    a.sql("insert into t values (5, null, 0), (70, null, 0), (80, null, 0)").await;
    a.begin(Isolation::ReadCommitted);
    a.sql("select 1 from t where id = 5 for update").await;
    let upsert = "insert into t select k, null, 1 from generate_series(1, 100) k \
                  on conflict (id) do update set n = t.n + 1";
    let (mut b, result) = behind(b, upsert, async {
        a.run(&["insert into t values (50, null, 20)", "delete from t where id = 70"]).await;
        a.sql("update t set id = 90, n = 30 where id = 80").await;
        a.commit().await;
    })
    .await;
    assert_eq!(result.unwrap(), "INSERT 0 100");
    assert_eq!(b.sql("select id, n from t where n <> 1 order by id").await, "50|21\n90|31");
    assert_eq!(b.sql("select count(*), count(distinct id) from t").await, "100|100");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn batches_in_the_same_order_do_not_deadlock() {
    let mut c = fresh().await;
    c.sql("create table t (id int primary key, n int)").await;
    let mut tasks = Vec::new();
    for _ in 0..4 {
        let mut client = Client::new(&c.db);
        tasks.push(tokio::spawn(async move {
            for round in 0..10 {
                let sql = format!(
                    "insert into t select {round} * 100 + k, 1 from generate_series(1, 100) k \
                     on conflict (id) do update set n = t.n + 1"
                );
                assert_eq!(client.sql(&sql).await, "INSERT 0 100");
            }
        }));
    }
    for task in tasks {
        task.await.unwrap();
    }
    assert_eq!(c.sql("select count(*), min(n), max(n) from t").await, "1000|4|4");
}

#[tokio::test]
async fn long_statements_write_many_rows_in_each_mini_transaction() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create table t (id int primary key, n int, tags int[])", "create index on t using gin (tags)"])
        .await;
    c.begin(Isolation::ReadCommitted);
    for sql in [
        "insert into t select k, 1, array[k % 10, 10 + k % 7] from generate_series(1, 2000) k",
        "insert into t select k, 1, '{1}' from generate_series(1001, 3000) k on conflict do nothing",
        "insert into t select k, 1, '{1}' from generate_series(2001, 4000) k on conflict (id) do update set n = 2",
        "update t set n = 3, tags[1] = 20 where id <= 2000 returning id",
        "merge into t using generate_series(3001, 5000) k on id = k \
         when matched then update set n = 4 when not matched then insert values (k, 1, '{2}')",
        "update t set id = -id where id <= 2000",
    ] {
        let before = store.batches().len();
        c.sql(sql).await;
        let written = store.batches().len() - before;
        assert!(written < 400, "{written} mini-transactions for the 2000 rows of: {sql}");
    }
    c.commit().await;
}

#[tokio::test]
async fn merge_judges_a_changed_row_again() {
    let (mut a, b) = table().await;
    a.run(&[
        "insert into t values (1, 'a', 1), (2, 'b', 2)",
        "create table s (id int, n int)",
        "insert into s values (1, 100), (2, 200)",
    ])
    .await;
    a.begin(Isolation::ReadCommitted);
    a.run(&["update t set n = 50 where id = 1", "delete from t where id = 2"]).await;
    let merge = "merge into t using s on t.id = s.id \
                 when matched and t.n >= 50 then update set n = t.n + s.n \
                 when matched then delete \
                 when not matched then insert values (s.id, 'new', s.n)";
    let (mut b, result) = behind(b, merge, a.commit()).await;
    assert_eq!(result.unwrap(), "MERGE 2");
    assert_eq!(b.sql("select * from t order by id").await, "1|a|150\n2|new|200");
}

#[tokio::test]
async fn an_update_from_others_uses_the_newest_row() {
    let (mut a, b) = table().await;
    a.run(&["insert into t values (1, 'a', 1), (2, 'b', 2)", "create table s (id int, n int)"]).await;
    a.sql("insert into s values (1, 100), (2, 200)").await;
    a.begin(Isolation::ReadCommitted);
    a.run(&["update t set n = n + 10 where id = 1", "update t set tag = 'gone' where id = 2"]).await;
    let update =
        "update t set n = t.n + s.n from s where s.id = t.id and t.tag <> 'gone' returning t.id, t.n, s.n";
    let (_, result) = behind(b, update, a.commit()).await;
    assert_eq!(result.unwrap(), "1|111|100");
}

#[tokio::test]
async fn a_value_is_durable_before_it_is_shown() {
    let store = prepared_store();
    let mut c = open(&store).await;
    c.run(&["create sequence s", "create sequence r"]).await;
    for sql in ["select nextval('s'), nextval('r'), nextval('s')", "select setval('s', 500)"] {
        store.hold_vdl(true);
        let task = tokio::spawn(async move {
            let rows = c.sql(sql).await;
            (c, rows)
        });
        tokio::time::sleep(Duration::from_millis(30)).await;
        assert!(!task.is_finished(), "{sql} is answered before a crash would keep it");
        store.hold_vdl(false);
        let (again, rows) = task.await.unwrap();
        c = again;
        assert_eq!(rows, if sql.contains("nextval") { "1|1|2" } else { "500" });
    }
    let mut after = open(&store.crash()).await;
    assert_eq!(after.sql("select nextval('s') > 500, nextval('r') > 1").await, "t|t");
}

#[tokio::test]
async fn a_duplicate_key_is_reported_only_when_the_other_row_is_durable() {
    for sql in ["insert into k values (1)", "insert into k values (1) on conflict do nothing"] {
        let store = prepared_store();
        let mut first = open(&store).await;
        first.sql("create table k (id int primary key)").await;
        let mut second = Client::new(&first.db);
        first.begin(Isolation::ReadCommitted);
        first.sql("insert into k values (1)").await;
        store.hold_vdl(true);
        let commit = tokio::spawn(async move { first.commit().await });
        let duplicate = tokio::spawn(async move { second.try_sql(sql).await });
        tokio::time::sleep(Duration::from_millis(50)).await;
        assert!(!duplicate.is_finished(), "{sql} is answered before a crash would keep the other row");
        store.hold_vdl(false);
        commit.await.unwrap();
        assert_eq!(duplicate.await.unwrap().is_ok(), sql.contains("conflict"));
    }
}
