//! Tests that no combination of nesting overflows the stack, which would abort the engine.

use tokio_postgres::Client;
use tokio_postgres::error::SqlState;

use crate::front::harness::Front;

/// Returns `first` followed by a chain of operators.
fn sum(first: &str, operators: usize) -> String {
    format!("{first}{}", "+1".repeat(operators))
}

/// Applies `wrap` to `innermost` repeatedly.
fn nested(levels: usize, innermost: &str, wrap: impl Fn(&str) -> String) -> String {
    (0..levels).fold(innermost.to_owned(), |inner, _| wrap(&inner))
}

/// Returns a WITH clause whose queries each read the previous one, for which `@` stands in `link`. The last is named `last`.
fn cte_chain(ctes: usize, first: &str, link: &str) -> String {
    let links = (0..ctes).map(|n| format!(", a{} as {}", n + 1, link.replace('@', &format!("a{n}"))));
    format!("with a0 as materialized ({first}){}, last as (table a{ctes})", links.collect::<String>())
}

async fn runs(client: &Client, sql: &str) {
    client.batch_execute(sql).await.unwrap_or_else(|error| panic!("{sql:.200}: {error:?}"));
}

async fn is_refused(client: &Client, sql: &str) {
    let error = client.batch_execute(sql).await.err();
    let code = error.as_ref().and_then(tokio_postgres::Error::code);
    assert_eq!(code, Some(&SqlState::STATEMENT_TOO_COMPLEX), "{sql:.200}: {error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn long_flat_chains_run_or_are_refused() {
    let front = Front::start().await;
    let client = front.connect().await;
    let path = |steps: usize| format!("select jsonb_path_exists('[1]', '${}')", "[0]".repeat(steps));
    runs(&client, &path(10_000)).await;
    is_refused(&client, &path(700_000)).await;
    for link in ["materialized (table @)", "(table @)", "materialized (select (table @) as x)"] {
        runs(&client, &format!("{} table last", cte_chain(1100, "select 1 as x", link))).await;
        is_refused(&client, &format!("{} table last", cte_chain(6000, "select 1 as x", link))).await;
    }
    let row = format!("(1{})", ",1".repeat(20_000));
    is_refused(&client, &format!("select {row} < {row}")).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_depths_of_operator_chains_add_up() {
    let front = Front::start().await;
    let client = front.connect().await;
    let statements: [&dyn Fn(usize) -> String; 5] = [
        &|levels| format!("select {}", nested(levels, "1", |inner| format!("abs({})", sum(inner, 9000)))),
        &|levels| format!("select {}", nested(levels, "1", |inner| format!("(select {})", sum(inner, 9000)))),
        &|levels| {
            let wrap = |inner: &str| format!("(select {} as x from {inner}) s", sum("x", 9000));
            format!("select from {} where x = 0", nested(levels, "generate_series(1, 2) x", wrap))
        },
        &|levels| {
            let item = |n| format!(", lateral (select {} as x{}) s{n}", sum(&format!("x{n}"), 9000), n + 1);
            let items: String = (0..levels).map(item).collect();
            format!("select from generate_series(1, 2) x0 {items} where x{levels} = 0")
        },
        &|levels| {
            let link = format!("(select {} as x from @)", sum("x", 9000));
            format!("{} select from last where x = 0", cte_chain(levels, "select 1 as x", &link))
        },
    ];
    for statement in statements {
        runs(&client, &statement(2)).await;
        is_refused(&client, &statement(50)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stored_definitions_count_toward_the_depth() {
    let front = Front::start().await;
    let client = front.connect().await;
    runs(&client, "create table v0 (x int, y int); create domain d0 as int").await;
    let definitions: [&dyn Fn(usize) -> String; 2] =
        [&|n| format!("create view v{} as select {} as x, y from v{n}", n + 1, sum("x", 9000)), &|n| {
            format!("create domain d{} as int check ({} > 0)", n + 1, sum(&format!("value::d{n}"), 9000))
        }];
    for definition in definitions {
        runs(&client, &definition(0)).await;
        runs(&client, &definition(1)).await;
        is_refused(&client, &definition(2)).await;
    }
    runs(&client, "insert into v0 values (1::d2); update v2 set y = 1 where x > 0").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recursive_function_with_a_deep_statement_is_refused() {
    let front = Front::start().await;
    let client = front.connect().await;
    let query = cte_chain(1000, "select f(n - 1) as x", "materialized (table @)");
    let body = format!("begin if n = 0 then return 0; end if; return ({query} table last); end");
    runs(&client, &format!("create function f(n int) returns int language plpgsql as '{body}'")).await;
    runs(&client, "select f(2)").await;
    is_refused(&client, "select f(190)").await;
    // Ordinary recursion still reaches the limit on calls.
    let body =
        "begin return (select coalesce(max(g(n - 1)), 0) + 1 from generate_series(1, sign(n)::int)); end";
    runs(&client, &format!("create function g(n int) returns int language plpgsql as '{body}'")).await;
    runs(&client, "select g(195)").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_loop_cannot_nest_rows_without_end() {
    let front = Front::start().await;
    let client = front.connect().await;
    for step in ["r := row(r)", "select r as x into r", "select array[r] as x into r"] {
        let block = |steps| {
            format!("do 'declare r record := row(1); begin for n in 1..{steps} loop {step}; end loop; end'")
        };
        runs(&client, &block(1000)).await;
        is_refused(&client, &block(1_000_000)).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn definitions_are_printed_without_expanding_every_use_of_a_view() {
    let front = Front::start().await;
    let client = front.connect().await;
    let doubling = "do $$ begin
        for n in 0..40 loop execute format('create view v%s as select 1 as x', n); end loop;
        create table t (x int);
        create rule r as on delete to t do also table v0;
        for n in 0..39 loop
            execute format('create or replace view v%s as select a.x from v%s a, v%2$s b', n, n + 1);
        end loop;
    end $$";
    runs(&client, doubling).await;
    runs(&client, "select definition from pg_views union all select definition from pg_rules").await;
    runs(&client, "alter table t add y int; select count(*) from pg_depend").await;
    runs(&client, "set statement_timeout = 200").await;
    let error = client.batch_execute("create policy p on t using (x in (table v0))").await.err();
    assert!(error.is_none_or(|error| error.code() == Some(&SqlState::QUERY_CANCELED)));
    runs(&client, "reset statement_timeout").await;
    // A view that is too deep to run must not make a dump fail.
    for n in 37..40 {
        runs(&client, &format!("create or replace view v{n} as select 1 as x")).await;
    }
    for n in 37..40 {
        let query = format!("select {} as x from v{}", sum("x", 9000), n + 1);
        runs(&client, &format!("create or replace view v{n} as {query}")).await;
    }
    is_refused(&client, "table v37").await;
    runs(&client, "select definition from pg_views where viewname in ('v36', 'v37')").await;
}
