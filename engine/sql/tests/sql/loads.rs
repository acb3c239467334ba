//! Tests that bulk-loaded tables behave like tables filled row by row.

use sextant_values::sqlstate;

use super::*;

/// Enough rows to fill several leaves of each index.
const ROWS: usize = 3000;

const COLUMNS: &str = "(id int primary key, code int unique, place int, name text)";

/// Creates a table with every kind of index that is maintained row by row.
async fn with_indexes(c: &mut Client, table: &str) {
    c.run(&[
        &format!("create table {table} {COLUMNS}"),
        &format!("create index on {table} (place)"),
        &format!("create index on {table} (lower(name), place) where place > 500"),
        &format!("create unique index on {table} (place, name, id)"),
    ])
    .await;
}

/// Returns the `n`th row to load. Keys are unordered, and some codes are NULL.
fn row(n: usize) -> String {
    let (id, place) = ((n * 7919) % ROWS, (n * 31) % 1000);
    let code = if n.is_multiple_of(5) { "null".to_owned() } else { (ROWS * 2 - n).to_string() };
    format!("({id}, {code}, {place}, 'Name {}')", n % 77)
}

/// Inserts the test rows one at a time.
async fn fill_slowly(c: &mut Client, table: &str) {
    c.begin(Isolation::ReadCommitted);
    for n in 0..ROWS {
        c.sql(&format!("insert into {table} values {}", row(n))).await;
    }
    c.commit().await;
}

async fn fill(c: &mut Client, table: &str) {
    let rows: Vec<String> = (0..ROWS).map(row).collect();
    c.sql(&format!("insert into {table} values {}", rows.join(", "))).await;
}

/// Returns the results of a query through each index and of a sequential scan.
async fn answers(c: &mut Client, table: &str) -> Vec<String> {
    let mut found = vec![c.sql(&format!("select * from {table} order by id")).await];
    for n in (0..ROWS).step_by(97) {
        let place = n % 1000;
        for condition in [
            format!("id = {n}"),
            format!("id between {n} and {n} + 9"),
            format!("code = {}", ROWS + n),
            format!("place = {place}"),
            format!("lower(name) = 'name {}' and place > 500 and place < {place}", n % 77),
            format!("place = {place} and name = 'Name {}'", n % 77),
        ] {
            found.push(c.sql(&format!("select * from {table} where {condition} order by id")).await);
        }
    }
    found
}

#[tokio::test]
#[ignore = "ci tier"]
async fn a_table_that_is_loaded_is_as_one_filled_row_by_row() {
    let store = prepared_store();
    let mut c = open(&store).await;
    for table in ["slow", "quick", "little"] {
        with_indexes(&mut c, table).await;
    }
    fill_slowly(&mut c, "slow").await;
    fill(&mut c, "quick").await;
    c.sql("set maintenance_work_mem = '64kB'").await;
    c.sql("insert into little select * from slow").await;
    let wanted = answers(&mut c, "slow").await;
    assert_eq!(answers(&mut c, "quick").await, wanted);
    assert_eq!(answers(&mut c, "little").await, wanted, "keys are entered several times");
    drop(c);
    let store = store.crash();
    let mut c = open(&store).await;
    assert_eq!(answers(&mut c, "quick").await, wanted, "after another start");
    c.sql("delete from quick where place < 500").await;
    c.sql("delete from slow where place < 500").await;
    c.sql("vacuum").await;
    assert_eq!(answers(&mut c, "quick").await, answers(&mut c, "slow").await);
}

#[tokio::test]
async fn what_a_failed_load_leaves_is_not_seen_and_not_in_the_way() {
    let store = prepared_store();
    let mut c = open(&store).await;
    with_indexes(&mut c, "slow").await;
    with_indexes(&mut c, "quick").await;
    fill_slowly(&mut c, "slow").await;
    c.sql("insert into quick values (100000, 100000, 1, 'x')").await;
    // The last row duplicates the key of the existing row.
    let error = c.err("insert into quick select * from slow union all values (100000, 1, 1, 'y')").await;
    assert_eq!(error.sqlstate, sqlstate::UNIQUE_VIOLATION);
    assert_eq!(c.sql("select * from quick").await, "100000|100000|1|x");
    c.begin(Isolation::ReadCommitted);
    c.sql("insert into quick select * from slow").await;
    c.rollback();
    drop(c);
    // This transaction is abandoned without commit or rollback.
    let store = store.crash();
    let mut other = open(&store).await;
    other.begin(Isolation::ReadCommitted);
    other.sql("insert into quick select * from slow").await;
    std::mem::forget(other.txn.take());
    drop(other);
    let store = store.crash();
    let mut c = open(&store).await;
    assert_eq!(c.sql("select * from quick").await, "100000|100000|1|x");
    c.sql("insert into quick select * from slow").await;
    c.sql("delete from quick where id = 100000").await;
    assert_eq!(answers(&mut c, "quick").await, answers(&mut c, "slow").await);
}

#[tokio::test]
async fn the_first_row_with_anothers_key_is_told() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, code int unique)",
        "insert into t values (700, 0), (5, -1)",
    ])
    .await;
    // Rows 2500 and 2600 both have duplicate keys. Row 2500 must be reported, although the key of row 2600
    // comes first in the index.
    let rows = "select case i when 2500 then 700 when 2600 then 5 else i + 1000 end, \
                case i when 2550 then 1 else i end from generate_series(1, 4000) i";
    let error = c.err(&format!("insert into t {rows}")).await;
    assert_eq!(error.message, "duplicate key value violates unique constraint \"t_pkey\"");
    assert_eq!(error.detail.as_deref(), Some("Key (id)=(700) already exists."));
    // Once those rows are deleted, the first duplicate is the code of row 2550.
    c.sql("delete from t").await;
    let error = c.err(&format!("insert into t {rows}")).await;
    assert_eq!(error.message, "duplicate key value violates unique constraint \"t_code_key\"");
    assert_eq!(error.detail.as_deref(), Some("Key (code)=(1) already exists."));
    // An error in a later row does not hide the duplicate key.
    c.sql("insert into t values (1005, 0)").await;
    let error = c
        .err("insert into t select i + 1000, i + 0 * (i / (i - 3500)) from generate_series(1, 4000) i")
        .await;
    assert_eq!(error.detail.as_deref(), Some("Key (id)=(1005) already exists."));
    let error = c
        .err("insert into t select i + 2000, i + 0 * (i / (i - 3500)) from generate_series(1, 4000) i")
        .await;
    assert_eq!(error.sqlstate, sqlstate::DIVISION_BY_ZERO);
    assert_eq!(c.sql("select * from t").await, "1005|0");
}

#[tokio::test]
async fn copy_tells_the_line_of_a_key_that_is_there() {
    let mut c = fresh().await;
    c.run(&["create table t (id int primary key, n int)", "insert into t values (1234, 0)"]).await;
    let numbers: Vec<String> = (0..4000).map(|n| n.to_string()).collect();
    let mut lines: Vec<[Option<&str>; 2]> = numbers.iter().map(|n| [Some(&n[..]), Some("1")]).collect();
    lines[3999][1] = Some("no number");
    let parsed = parse("copy t from stdin").unwrap().remove(0);
    let StatementKind::CopyFrom(spec) = &parsed.kind else { panic!("not a COPY FROM") };
    let mut txn = c.db.txns.begin(Isolation::ReadCommitted);
    txn.begin_statement();
    let mut sink = CopyIn::start(&c.db, &c.ctx, &mut txn, spec).await.unwrap();
    let mut result = Ok(());
    for (line, number) in lines.iter().zip(1..) {
        sink.begin_row(number);
        result = sink
            .try_push_text_row(line.iter().copied())
            .map(|is_added| assert!(is_added, "nothing is asked"));
        if result.is_err() {
            break;
        }
        if sink.is_full() {
            sink.flush(&mut txn).await.unwrap();
        }
    }
    assert_eq!(result.as_ref().unwrap_err().sqlstate, sqlstate::INVALID_TEXT);
    // The duplicate key in line 1235 precedes the invalid last line, so the duplicate is reported.
    let error = sink.resolve_earliest_error(&mut txn, result).await.unwrap_err();
    assert_eq!(error.detail.as_deref(), Some("Key (id)=(1234) already exists."));
    assert_eq!(sink.error_location(), CopyErrorLocation::Written(1235));
    txn.rollback();
    assert_eq!(c.sql("select * from t").await, "1234|0");
}

#[tokio::test]
async fn a_routine_finds_the_rows_before_by_their_keys() {
    let mut c = fresh().await;
    c.run(&[
        "create table t (id int primary key, found int)",
        "create function looked_up(n int) returns int language sql volatile as 'select count(*)::int from t where id = n'",
        "create function looked_at(n int) returns int language sql volatile as 'select count(*)::int from t where id + 0 = n'",
        "insert into t select i, case when i % 500 = 0 then looked_up(i / 5) - looked_at(i / 5) else 0 end \
         from generate_series(1, 5000) i",
    ])
    .await;
    assert_eq!(c.sql("select count(*), min(found), max(found) from t").await, "5000|0|0");
    c.sql("truncate t").await;
    c.sql(
        "insert into t select i, case when i = 4900 then looked_up(10) else 0 end from generate_series(1, 5000) i",
    )
    .await;
    assert_eq!(c.sql("select found from t where id = 4900").await, "1");
}

#[tokio::test]
async fn keys_of_a_load_wait_for_transactions_and_are_waited_for() {
    let mut a = fresh().await;
    let mut b = Client::new(&a.db);
    a.sql("create table t (id int primary key)").await;
    for commits in [false, true] {
        a.begin(Isolation::ReadCommitted);
        a.sql("insert into t values (77)").await;
        let load = tokio::spawn(async move {
            let result = b.try_sql("insert into t select generate_series(1, 500)").await;
            (b, result)
        });
        until_blocked(&a.db).await;
        assert!(!load.is_finished(), "row 77 is undecided");
        if commits {
            a.commit().await
        } else {
            a.rollback()
        }
        let (client, result) = load.await.unwrap();
        b = client;
        match result {
            Ok(_) => assert!(!commits),
            Err(error) => assert!(commits && error.sqlstate == sqlstate::UNIQUE_VIOLATION, "{error}"),
        }
        a.sql("delete from t").await;
    }
    a.begin(Isolation::ReadCommitted);
    a.sql("insert into t select generate_series(1, 500)").await;
    let one = tokio::spawn(async move { b.try_sql("insert into t values (300)").await });
    until_blocked(&a.db).await;
    assert!(!one.is_finished(), "the load is undecided");
    a.commit().await;
    assert_eq!(one.await.unwrap().unwrap_err().sqlstate, sqlstate::UNIQUE_VIOLATION);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 4)]
async fn loads_and_single_rows_never_share_a_key() {
    let mut c = fresh().await;
    c.sql("create table t (id int primary key, by int)").await;
    let mut tasks = Vec::new();
    for by in 0..6 {
        let mut client = Client::new(&c.db);
        tasks.push(tokio::spawn(async move {
            for round in 0..60 {
                let first = (round * 37 + by * 11) % 400;
                let statement = match (by % 3, round % 2) {
                    (0, _) => {
                        format!("insert into t select i, {by} from generate_series({first}, {first} + 20) i")
                    }
                    (1, 0) => format!("insert into t values ({first}, {by}) on conflict do nothing"),
                    _ => format!("insert into t values ({first}, {by})"),
                };
                match client.try_sql(&statement).await {
                    Ok(_) => {}
                    Err(error) if error.is_retryable() || error.sqlstate == sqlstate::UNIQUE_VIOLATION => {}
                    Err(error) => panic!("{statement}: {error}"),
                }
                if round % 7 == 6 {
                    let gone = format!("delete from t where id between {first} and {first} + 60");
                    drop(client.try_sql(&gone).await);
                }
            }
        }));
    }
    for task in tasks {
        task.await.unwrap();
    }
    assert_eq!(c.sql("select id, count(*) from t group by id having count(*) > 1").await, "");
    let all: usize = c.sql("select count(*) from t").await.parse().unwrap();
    let mut found = 0;
    for id in 0..500 {
        found += usize::from(!c.sql(&format!("select by from t where id = {id}")).await.is_empty());
    }
    assert_eq!(found, all, "each row is found by its key");
}

#[tokio::test]
async fn constraints_see_the_keys_of_their_own_statement() {
    let mut c = fresh().await;
    c.run(&[
        "create table tree (id int primary key, above int references tree)",
        "insert into tree select i, nullif(i / 2, 0) from generate_series(3000, 1, -1) i",
        "create table later (id int primary key deferrable initially deferred, n int)",
        "insert into later select i, i from generate_series(1, 2000) i",
    ])
    .await;
    assert_eq!(c.sql("select count(*) from tree where above = 700").await, "2");
    let error = c.err("insert into tree select i, i + 5 from generate_series(4000, 6000) i").await;
    assert_eq!(error.sqlstate, sqlstate::FOREIGN_KEY_VIOLATION);
    c.begin(Isolation::ReadCommitted);
    c.sql("insert into later select i, -i from generate_series(1500, 2500) i").await;
    c.sql("delete from later where n >= 1500").await;
    c.commit().await;
    assert_eq!(c.sql("select count(*), min(id), max(id) from later").await, "2500|1|2500");
    c.begin(Isolation::ReadCommitted);
    c.sql("insert into later select i, i from generate_series(2500, 4000) i").await;
    assert_eq!(c.try_commit().await.unwrap_err().sqlstate, sqlstate::UNIQUE_VIOLATION);
}

#[tokio::test]
async fn rows_of_partitions_are_found_by_the_keys_of_theirs() {
    let mut c = fresh().await;
    c.run(&[
        "create table p (id int primary key, n int) partition by range (id)",
        "create table p1 partition of p for values from (0) to (1500)",
        "create table p2 partition of p for values from (1500) to (9000)",
        "insert into p select (i * 7) % 3001, i from generate_series(0, 3000) i",
    ])
    .await;
    assert_eq!(c.sql("select count(*), count(distinct id) from p").await, "3001|3001");
    for id in [0, 1, 1499, 1500, 3000] {
        assert_eq!(c.sql(&format!("select id from p where id = {id}")).await, id.to_string());
    }
    let error = c.err("insert into p select 5000 - i, i from generate_series(1, 2500) i").await;
    assert_eq!(error.detail.as_deref(), Some("Key (id)=(3000) already exists."));
}

#[tokio::test]
async fn a_table_without_columns_is_loaded_from_empty_lines() {
    let mut c = fresh().await;
    c.run(&["create table t ()"]).await;
    assert_eq!(c.copy("copy t from stdin", &[&[Some("")], &[None]]).await.unwrap(), 2);
    assert_eq!(c.copy("copy t from stdin", &[&[Some("x")]]).await.unwrap_err().sqlstate, "22P04");
    c.check(&[("select count(*) from t", "2")]).await;
}
