//! Tests that a change is followed whatever its table's owner may do, and that the owner's code gains nothing from that.

use crate::applying::{subscribe, wait_for_error, wait_until_equal};
use crate::harness::{Servers, Source};

#[test]
fn changes_that_the_owner_may_not_make_are_followed_in_both_directions() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let tables = ["sealed", "keyless", "by_column", "closed.inside", "forced", "low", "high"];
    migration.from.sql(
        "create role app; create role other; create schema closed;
        create table sealed (id int primary key, n int, serial serial, numbered int generated always as identity);
        create table keyless (id int, n int); create table by_column (id int primary key, n int);
        create table closed.inside (id int primary key, n int);
        create table forced (id int primary key, n int); alter table forced enable row level security, force row level security;
        create table parts (id int primary key, n int) partition by range (id);
        create table low partition of parts for values from (0) to (3); create table high partition of parts default",
    );
    let each = |sql: &str| tables.map(|table| sql.replace("{}", table)).join("; ");
    let write = |sql: &str| each(sql).replace(" low ", " parts ").replace(" high ", " parts ");
    migration.from.sql(&each("alter table {} owner to app; revoke all on {} from app"));
    migration.from.sql(
        "alter table high owner to other; grant select (n), update (n) on by_column to app;
        revoke all on sealed_serial_seq from app",
    );
    let insert = write("insert into {} (id, n) select generate_series(1, 4), 0 on conflict do nothing");
    let change = write("update {} set id = id + 10, n = 1 where id = 1; delete from {} where id = 2");
    let truncate = each("truncate {} restart identity");
    migration.from.sql(&insert);
    migration.succeeds("start --replica-identity-full");
    for changes in [&change, &truncate, &insert] {
        migration.from.sql(changes);
        tables.iter().for_each(|table| wait_until_equal(&migration, table));
    }
    migration.succeeds("cutover --way-back --timeout-s 150");
    migration.to.refuses("set role app; delete from sealed", "permission denied for table sealed");
    migration.to.sql(&format!("{truncate}; {insert}; {change}"));
    migration.back().succeeds("verify");
}

#[test]
#[ignore = "ci tier"]
fn the_code_of_an_owner_keeps_the_privileges_of_that_owner() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let pair = servers.first_databases();
    let schema = "create table of_ann (n int primary key); create table of_bob (n int primary key);
        create table parts (n int primary key) partition by list (n);
        create table one partition of parts for values in (1); create table rest partition of parts default";
    pair.from.sql(&format!(
        "{schema}; insert into parts values (1); create publication p for all tables with (publish_via_partition_root)"
    ));
    pair.to.sql(&format!(
        "{schema}; create role ann; create role bob; create table seen (what text); grant insert on seen to public;
        create function note() returns trigger language plpgsql as
        $$ begin insert into public.seen values (concat_ws(' ', tg_op, tg_table_name, current_user)); return null; end $$"
    ));
    for (table, owner) in [("of_ann", "ann"), ("of_bob", "bob"), ("one", "ann"), ("rest", "bob")] {
        pair.to.sql(&format!("alter table {table} owner to {owner}; revoke all on {table} from {owner}"));
    }
    let watch = |table: &str, events: &str, each: &str| {
        pair.to.sql(&format!(
            "create trigger note after {events} on {table} for each {each} execute function note();
            alter table {table} enable always trigger note"
        ))
    };
    watch("of_ann", "insert or truncate", "statement");
    watch("of_bob", "truncate", "statement");
    watch("rest", "insert", "row");
    subscribe(&pair, "s");
    pair.to.sql("delete from seen");
    pair.from.sql("insert into of_ann values (1); truncate of_ann, of_bob; insert into parts values (2)");
    wait_until_equal(&pair, "parts");
    assert_eq!(
        pair.to.sql("select string_agg(what, ', ' order by what) from seen"),
        "INSERT of_ann ann, INSERT rest bob, TRUNCATE of_ann ann, TRUNCATE of_bob bob"
    );

    // A constraint may do only what its owner may, even with the table that is being changed.
    pair.to.sql(
        "create function is_new(int) returns bool language sql as 'select not exists (select from public.of_bob where n = $1)';
        alter table of_bob add check (is_new(n))",
    );
    pair.from.sql("insert into of_bob values (1)");
    wait_for_error(&pair, "permission denied for table of_bob");
    pair.to.sql("revoke execute on function is_new from public; grant select on of_bob to bob");
    wait_for_error(&pair, "permission denied for function is_new");
    pair.to.sql("grant execute on function is_new to bob");
    wait_until_equal(&pair, "of_bob");

    watch("one", "insert", "row");
    pair.from.sql("insert into parts values (3)");
    wait_for_error(&pair, "partitions of several owners");
    pair.to.sql("alter table one owner to bob");
    wait_until_equal(&pair, "parts");
}

#[test]
#[ignore = "long tier"]
fn the_check_names_the_tables_whose_owner_may_not_call_their_functions() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    migration.from.sql(
        "create role app; create function same(int) returns int immutable language plpgsql as 'begin return $1; end';
        revoke execute on function same from public; create operator ### (function = same, rightarg = int);
        create domain positive int check (same(value) > 0); create type pair as (first positive[], second int);
        create table checked (n int check (same(n) > 0)); create table by_operator (n int check (### n > 0));
        create table computed (n int, m int generated always as (same(n)) stored); create table nested (n int, p pair);
        create table parts (n int) partition by range (same(n)); create table part partition of parts default;
        create table indexed (n int); create index on indexed (same(n));
        create table partial (n int); create index on partial (n) where same(n) > 0; create table plain (n int default same(1))",
    );
    let named = ["by_operator", "checked", "computed", "indexed", "nested", "part", "partial"];
    for table in named.iter().chain(&["plain"]) {
        migration.from.sql(&format!("alter table {table} owner to app; insert into {table} values (1)"));
    }
    let printed = migration.fails("check --replica-identity-full", "may not call");
    let obstacles = Vec::from_iter(printed.lines().filter(|line| line.starts_with("obstacle: ")));
    assert_eq!(obstacles.len(), named.len(), "{printed}");
    for (obstacle, table) in obstacles.iter().zip(named) {
        assert!(obstacle.contains(&format!("{table}: ")), "{printed}");
        migration.from.sql(obstacle.split_once("Run: ").expect(obstacle).1);
    }
    migration.succeeds("start --replica-identity-full");
    migration.succeeds("verify");
}

#[test]
#[ignore = "ci tier"]
fn the_check_names_a_materialized_view_that_its_owner_cannot_refresh() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    migration.from.sql(
        "create role app; create table t (id int primary key, secret int); grant select (id) on t to app;
        create materialized view ids as select id from t; alter materialized view ids owner to app;
        create materialized view secrets as select secret from t; alter materialized view secrets owner to app",
    );
    let printed = migration.fails("check", "may not read");
    let [obstacle] = Vec::from_iter(printed.lines().filter(|line| line.starts_with("obstacle: ")))[..] else {
        panic!("{printed}")
    };
    assert!(obstacle.contains("secrets: "), "{printed}");
    migration.from.sql(obstacle.split_once("Run: ").expect(obstacle).1);
    migration.succeeds("check");
}

/// Returns what the check says of the way back for a table whose owner has given up DELETE and TRUNCATE.
fn way_back_notes(source: Source, user: &str) -> Option<Vec<String>> {
    let servers = Servers::start(source, &[])?;
    let mut migration = servers.create("shop");
    migration.from.sql(
        "create role app login replication in role pg_read_all_stats, pg_signal_backend; alter database shop owner to app;
        create table audit (id int primary key); alter table audit owner to app; revoke delete, truncate on audit from app",
    );
    migration.from = migration.from.as_user(user);
    let printed = migration.succeeds("check");
    let notes = printed.lines().filter(|line| line.contains("would stop at a change"));
    Some(notes.filter_map(|line| Some(line.split_once("Run on both sides: ")?.1.to_owned())).collect())
}

#[test]
#[ignore = "long tier"]
fn the_way_back_names_the_privileges_that_postgresql_would_check() {
    let Some(notes) = way_back_notes(Source::Postgres15, "app") else { return };
    assert_eq!(notes, ["GRANT DELETE, TRUNCATE ON public.audit TO app"]);
    let Some(notes) = way_back_notes(Source::Postgres18, "postgres") else { return };
    assert_eq!(notes, ["GRANT DELETE ON public.audit TO app"]);
}
