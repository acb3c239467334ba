//! Tests of the tables that foreign keys lock and read, and of definitions that change while a check waits.

use super::*;

/// Returns the tables with names that start with `t_` on which a statement takes a lock.
async fn locked_by(c: &mut Client, sql: &str) -> String {
    let tables = c
        .sql("select relname from pg_class where relname ~ '^t_' and relkind in ('r', 'p') order by 1")
        .await;
    let (mut other, mut locked) = (Client::new(&c.db), Vec::new());
    c.begin(Isolation::ReadCommitted);
    c.sql(sql).await;
    for table in tables.lines() {
        other.begin(Isolation::ReadCommitted);
        if let Err(error) = other.try_sql(&format!("lock table only {table} nowait")).await {
            assert_eq!(error.sqlstate, "55P03");
            locked.push(table);
        }
        other.rollback();
    }
    c.rollback();
    locked.join(" ")
}

#[tokio::test]
async fn a_table_is_locked_only_when_a_row_needs_it() {
    let mut c = fresh().await;
    c.run(&[
        "create table t_a (id int primary key, n int)",
        "create table t_b (id int primary key, a int references t_a on delete cascade, n int)",
        "create table t_c (b int references t_b on delete cascade initially deferred)",
        "insert into t_a values (1), (2)",
        "insert into t_b values (1, 1)",
    ])
    .await;
    for (sql, locked) in [
        ("insert into t_a values (3)", "t_a"),
        ("update t_a set id = id, n = 1", "t_a"),
        ("update t_b set n = 1", "t_b"),
        ("insert into t_b values (2, null)", "t_b"),
        ("insert into t_b values (2, 1)", "t_a t_b"),
        ("insert into t_c values (1)", "t_c"),
        ("delete from t_a where id = 2", "t_a t_b"),
        ("delete from t_a where id = 1", "t_a t_b t_c"),
    ] {
        assert_eq!(locked_by(&mut c, sql).await, locked, "{sql}");
    }
}

async fn partitioned() -> Client {
    let mut c = fresh().await;
    c.sql("create table t_p (k int primary key) partition by list (k)").await;
    c.sql("create table t_c (k bigint references t_p initially deferred) partition by list (k)").await;
    for (table, n) in [("t_p", 1), ("t_p", 2), ("t_c", 1), ("t_c", 2)] {
        c.sql(&format!("create table {table}{n} partition of {table} for values in ({n})")).await;
    }
    c.sql("insert into t_p values (1), (2)").await;
    c
}

#[tokio::test]
async fn only_the_partitions_of_a_key_are_locked() {
    let mut c = partitioned().await;
    c.sql("alter table t_c alter constraint t_c_k_fkey not deferrable").await;
    assert_eq!(locked_by(&mut c, "insert into t_c values (2)").await, "t_c t_c2 t_p t_p2");
    assert_eq!(locked_by(&mut c, "delete from t_p where k = 1").await, "t_c t_c1 t_p t_p1");
}

#[tokio::test]
async fn a_deferred_check_follows_a_detached_partition() {
    let mut c = partitioned().await;
    c.sql("insert into t_c values (1)").await;
    c.begin(Isolation::ReadCommitted);
    c.run(&["delete from t_p1", "alter table t_c detach partition t_c1"]).await;
    assert_eq!(c.try_commit().await.unwrap_err().sqlstate, "23503");
}

#[tokio::test]
async fn a_check_or_action_uses_the_definition_after_its_wait() {
    for (ddl, dml, outcome, rows) in [
        ("alter table p alter id type numeric", "insert into c values (2)", "INSERT 0 1", "1\n2"),
        ("alter table p alter id type bigint using id * id", "insert into c values (2)", "23503", "1"),
        ("alter table c alter p type bigint", "update p set id = 5 where id = 1", "UPDATE 1", "5"),
        ("alter table c add check (p < 5)", "update p set id = 5 where id = 1", "23514", "1"),
        ("create index on c (p)", "update p set id = 5 where id = 1", "UPDATE 1", "5"),
        ("truncate c", "delete from p", "DELETE 2", ""),
    ] {
        let mut c = fresh().await;
        c.run(&[
            "create table p (id int primary key)",
            "create table c (p int references p on update cascade)",
            "insert into p values (1), (2)",
            "insert into c values (1)",
        ])
        .await;
        let mut admin = Client::new(&c.db);
        admin.begin(Isolation::ReadCommitted);
        admin.sql(ddl).await;
        let (result, ()) = tokio::join!(c.try_sql(dml), async {
            until_blocked(&admin.db).await;
            admin.commit().await;
        });
        assert_eq!(result.unwrap_or_else(|error| error.sqlstate.to_owned()), outcome, "{ddl}");
        assert_eq!(c.sql("select p from c where p in (1, 2, 5) order by 1").await, rows, "{ddl}");
    }
}

async fn posts(store: &Arc<MemoryStore>) -> Client {
    let mut c = open(store).await;
    c.run(&[
        "create table users (tenant int, id numeric unique, primary key (tenant, id))",
        "insert into users select 1, generate_series(0, 100)",
        "create table posts as select 1 tenant, 1 + g % 100 author, repeat('x', 900) body, g from generate_series(1, 2000) g",
        "alter table posts add foreign key (tenant, author) references users",
    ])
    .await;
    c
}

/// Returns the number of pages that a statement reads with an empty cache.
async fn cold_reads(store: &Arc<MemoryStore>, sql: &str) -> u64 {
    let store = store.crash();
    let mut c = open(&store).await;
    let before = store.page_read_count();
    c.sql(sql).await;
    store.page_read_count() - before
}

#[tokio::test]
async fn referencing_rows_are_found_with_any_index() {
    let store = prepared_store();
    let (mut c, delete) = (posts(&store).await, "delete from users where id = 0");
    let scanned = cold_reads(&store, delete).await;
    for index in [
        "(tenant, author) where author is not null",
        "(author)",
        "(author desc, tenant)",
        "(author, g, tenant)",
        "using hash (author)",
    ] {
        c.sql(&format!("create index by_author on posts {index}")).await;
        let read = cold_reads(&store, delete).await;
        assert!(read * 4 < scanned, "{index}: {read} of {scanned} pages");
        assert_eq!(c.err("delete from users where id = 7").await.sqlstate, "23503", "{index}");
        c.sql("drop index by_author").await;
    }
}

#[tokio::test]
async fn a_new_column_without_a_value_is_not_validated() {
    let store = prepared_store();
    let _writer = posts(&store).await;
    let proved = cold_reads(&store, "alter table posts add editor int references users (id)").await;
    let scanned =
        cold_reads(&store, "alter table posts add editor int default 1 references users (id)").await;
    assert!(proved * 2 < scanned, "{proved} of {scanned} pages");
}
