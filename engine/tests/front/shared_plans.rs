//! Tests that statements which share a plan, or run under changing roles, get the answers of their own plans.

use sextant_sql::SKIP_FAST_PATHS_SETTING;
use tokio_postgres::{Client, SimpleQueryMessage};

use super::harness::Front;

const SCHEMA: &str = "create type mood as enum ('sad', 'fine');
    create table t (id int primary key, big bigint unique, code varchar(3), fixed char(4), n numeric(4, 1), at timestamptz, m mood, j jsonb);
    insert into t select g, g * 3000000000, g, g, g / 2.0, '2027-01-01'::timestamptz + g * interval '1 day', 'sad', '{}'
    from generate_series(-9, 99) g;
    analyze t";

/// Statements, in which `?` stands for each of [`LITERALS`].
const STATEMENTS: [&str; 9] = [
    "select id, code from t where id = ?",
    "select id + ?, n - ? from t where big = 6000000000",
    "select id from t where id in (?, 3) order by 1 desc limit 5",
    "select id, fixed = ?, code || ? from t where id = 7",
    "select at > ?, at - ?::timestamptz from t where id = 7 and (m <> ? or true)",
    "update t set code = ?, fixed = ? where id = 1000 or id = 8 returning code, fixed",
    "update t set code = ? where id = 1000",
    "insert into t (id, n) values (200, ?) on conflict (id) do update set j = ?::text::jsonb returning n, j",
    "update t set at = ? where id = 9 returning at > '2027-06-01'",
];
const LITERALS: [&str; 21] = [
    "1",
    "2",
    "3",
    "4",
    "5",
    "-6",
    "1000",
    "2147483647",
    "-2147483648",
    "2147483648",
    "1.25",
    "'1'",
    "'2'",
    "'3'",
    "'4'",
    "'7  '",
    "'it''s'",
    "'2027-01-05T10:00Z'",
    "'-infinity'",
    "'fine'",
    "''",
];

/// Returns the rows of a simple query, or its error with the position.
async fn answer(client: &Client, sql: &str) -> String {
    match client.simple_query(sql).await {
        Ok(messages) => messages
            .iter()
            .map(|message| match message {
                SimpleQueryMessage::Row(row) => {
                    format!("{:?}", (0..row.len()).map(|n| row.get(n)).collect::<Vec<_>>())
                }
                _ => String::new(),
            })
            .collect(),
        Err(error) => {
            format!("{:?}", error.as_db_error().map(|sent| (sent.code(), sent.message(), sent.position())))
        }
    }
}

/// Returns the column types and the number of rows of the unnamed statement, or its SQLSTATE.
async fn unnamed_answer(client: &Client, sql: &str) -> String {
    match client.query_typed(sql, &[]).await {
        Ok(rows) => format!(
            "{:?}",
            rows.iter()
                .map(|row| format!("{:?}", row.columns().iter().map(|one| one.type_()).collect::<Vec<_>>()))
                .collect::<Vec<_>>()
        ),
        Err(error) => format!("{:?}", error.code()),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn statements_that_differ_in_their_literals_get_their_own_answers() {
    let mut answers = [Vec::new(), Vec::new()];
    for (skipped, answers) in ["", "shared_plan"].into_iter().zip(&mut answers) {
        let front = Front::start().await;
        let client = front.connect().await;
        client
            .batch_execute(&format!("set {SKIP_FAST_PATHS_SETTING} = '{skipped}'; {SCHEMA}"))
            .await
            .unwrap();
        for change in [
            "set timezone = 'Asia/Tokyo'",
            "alter table t alter code type text",
            "alter table t alter id type text",
        ] {
            for sql in STATEMENTS.iter().flat_map(|sql| LITERALS.map(|literal| sql.replace('?', literal))) {
                answers.push(format!(
                    "{sql}: {} {}",
                    answer(&client, &sql).await,
                    unnamed_answer(&client, &format!("{sql} ")).await
                ));
            }
            client.batch_execute(change).await.unwrap();
        }
        answers.push(answer(&client, "select id from t where id = 5").await);
    }
    answers[0].iter().zip(&answers[1]).for_each(|(shared, own)| assert_eq!(shared, own));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_shared_plan_shows_the_clients_text_and_counts_once() {
    let front = Front::start().await;
    let client = front.connect().await;
    client.batch_execute(&format!("{SCHEMA}; create extension pg_stat_statements")).await.unwrap();
    for id in 1..=20 {
        let sql = format!("select current_query() from t where id = {id} limit 1");
        assert_eq!(answer(&client, &sql).await, format!("[Some({sql:?})]"));
    }
    let counted = "select query, calls from pg_stat_statements where query like '%current_query%'";
    assert_eq!(
        answer(&client, counted).await,
        r#"[Some("select current_query() from t where id = $1 limit $2"), Some("20")]"#
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn no_plan_runs_under_another_role() {
    let front = Front::start().await;
    let client = front.connect().await;
    let setup = "create role one; create role two; create role stranger;
        create table notes (id int primary key, author text); insert into notes select g, (array['one', 'two'])[1 + g % 2] from generate_series(0, 99) g;
        alter table notes enable row level security; grant select on notes to one, two;
        create policy of_one on notes to one using (author = 'one'); create policy of_two on notes to two using (author = 'two')";
    client.batch_execute(setup).await.unwrap();
    let prepared = client.prepare("select min(author) || max(author) from notes").await.unwrap();
    for id in 0..36 {
        let role = ["one", "two", "stranger"][id % 3];
        if id == 20 {
            client.batch_execute("alter policy of_two on notes using (false)").await.unwrap();
        }
        let is_seen = |of: usize| role == ["one", "two"][of % 2] && (role == "one" || id < 20);
        client.batch_execute(&format!("set role {role}")).await.unwrap();
        let (own, same) =
            (format!("select author from notes where id = {id}"), "select author from notes where id = 1");
        for (sql, of) in [(&*own, id), (same, 1)] {
            let found = answer(&client, sql).await;
            assert_eq!(
                (found.contains(role), found.contains("permission denied")),
                (is_seen(of), role == "stranger"),
                "{role}: {sql}: {found}"
            );
        }
        let all = client.query_one(&prepared, &[]).await.map(|row| row.get::<_, Option<String>>(0)).ok();
        assert_eq!(
            all,
            (role != "stranger").then(|| (is_seen(0) || is_seen(1)).then(|| role.repeat(2))),
            "{role}"
        );
        client.batch_execute("reset role").await.unwrap();
    }
}
