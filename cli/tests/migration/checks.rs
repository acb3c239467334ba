//! Tests that the check names each obstacle, and that the statements which it prints remove them.

use crate::harness::{Migration, Servers, Source};

#[track_caller]
fn assert_lists(printed: &str, expected: &[&str]) {
    for text in expected {
        assert!(printed.contains(text), "{text:?} is missing from: {printed}");
    }
}

#[test]
fn the_printed_grants_let_a_plain_role_migrate() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let mut migration = servers.create("shop");
    let old = migration.from.clone();
    old.sql(
        r#"create role "The Mover" login; create role app; create schema sales;
        create table sales.orders (id serial primary key); insert into sales.orders default values;
        alter table sales.orders owner to app, enable row level security, force row level security;
        create function sales.is_valid(int) returns bool language sql as 'select true';
        revoke execute on function sales.is_valid from public; alter table sales.orders add check (sales.is_valid(id));
        create table notes (id int primary key); revoke usage on language plpgsql from public;
        revoke execute on function pg_logical_emit_message(bool, text, text) from public"#,
    );
    migration.from = old.as_user("The Mover");
    let printed = migration.fails("check", "note: --way-back: it needs a subscription");
    let obstacles = printed.lines().filter(|line| line.starts_with("obstacle: "));
    for obstacle in obstacles {
        old.sql(obstacle.split_once("Run: ").expect(obstacle).1);
    }
    migration.succeeds("start");
    migration.fails("cutover --way-back", "must be superuser to create subscriptions");
    old.sql(r#"revoke pg_read_all_stats from "The Mover""#);
    migration.fails("cutover", r#"GRANT pg_read_all_stats TO "The Mover""#);
    old.sql(r#"grant pg_read_all_stats to "The Mover""#);
    let on_both =
        |sql: &str| [&old, &migration.to].map(|side| side.sql(&format!("begin read write; {sql}; commit")));
    on_both(
        "create trigger again before update on notes for each row execute function suppress_redundant_updates_trigger();
        alter table notes enable always trigger again",
    );
    migration.fails("cutover", "TRIGGER again ON public.notes: it fires again");
    on_both("alter table notes enable trigger again");
    migration.succeeds("cutover --timeout-s 150");
    assert_eq!(
        migration.to.sql("insert into sales.orders default values; select sum(id) from sales.orders"),
        "3"
    );
}

#[test]
#[ignore = "ci tier"]
fn the_check_lists_what_stays_behind_and_what_would_stall() {
    let settings = [
        "timezone = 'Asia/Tokyo'",
        "standard_conforming_strings = off",
        "app.region = 'east'",
        "max_slot_wal_keep_size = 1GB",
        "max_prepared_transactions = 1",
        "allow_in_place_tablespaces = on",
    ];
    let Some(servers) = Servers::start(Source::Postgres15, &settings) else { return };
    let migration = servers.create("shop");
    let old = &migration.from;
    old.sql("create tablespace fast location ''");
    old.sql("select pg_create_logical_replication_slot('search', 'pgoutput')");
    old.sql(
        "create table orders (id int primary key) tablespace fast; create publication feed for table orders;
        create subscription prices connection '' publication prices with (connect = false);
        alter role all set work_mem = '9MB'; alter database shop set default_tablespace = fast; create role app login",
    );
    migration.to.sql("create role app");
    let notes = [
        "TABLESPACE fast",
        "slot search",
        "PUBLICATION feed",
        "SUBSCRIPTION prices",
        "SET TimeZone TO 'Asia/Tokyo'",
        "SET standard_conforming_strings TO 'off'",
        "SETTING app.region",
        "SETTING work_mem of all roles",
        "max_slot_wal_keep_size is 1GB",
        r#"ALTER ROLE "app" LOGIN"#,
    ];
    assert_lists(&migration.succeeds("check"), &notes);

    let unvalidated = servers.create("unvalidated");
    unvalidated.from.sql(
        "create domain amount int; create table lines (id int primary key, amounts amount[]); insert into lines values (0, '{-1}');
        alter domain amount add check (value > 0) not valid; alter table lines add check (1 / id > 0) not valid",
    );
    assert_lists(
        &unvalidated.fails("check", "obstacle: COLUMN public.lines.amounts"),
        &["could not be copied: division by zero"],
    );

    let paths = servers.create("paths");
    paths.from.sql(
        "create function inner_part(n int) returns int immutable return n;
        create function f(n int) returns int language plpgsql immutable as 'begin return inner_part(n); end';
        create table indexed (id int primary key); create index on indexed (f(id)); insert into indexed values (1);
        create table checked (id int primary key check (f(id) > 0));
        create table computed (id int primary key, n int generated always as (f(id)) stored);
        create domain positive int check (f(value) > 0); create table typed (id int primary key, n positive)",
    );
    assert_lists(
        &paths.succeeds("check"),
        &["indexed fails", "checked fails", "computed fails", "typed fails"],
    );
    paths.from.sql("alter function f set search_path = public");
    assert!(!paths.succeeds("check").contains("--way-back"));

    for (name, encoding, byte) in [("ascii", "SQL_ASCII", "e9"), ("windows", "WIN1252", "81")] {
        let from = old.create(name, &format!("template template0 locale 'C' encoding '{encoding}'"));
        from.sql(&format!(
            "create table good (t text primary key); insert into good values ('é'); create table bad (t text[] primary key);
            insert into bad values (array[convert_from(decode('{byte}', 'hex'), '{encoding}')])"
        ));
        let printed =
            Migration { from, ..migration.clone() }.fails("check", "obstacle: TABLE public.bad: some rows");
        assert_lists(&printed, &["only ASCII letters"]);
        assert!(!printed.contains("public.good"), "{printed}");
        assert_eq!(printed.contains("--way-back: it is not available"), encoding == "WIN1252", "{printed}");
    }

    old.sql("alter system set synchronous_standby_names = 'ANY 1 (*)'");
    servers.first_databases().from.sql("begin; create table pending (); prepare transaction 'forgotten'");
    old.sql("select pg_reload_conf()");
    old.wait_for("select current_setting('synchronous_standby_names') <> ''");
    let printed =
        migration.fails(&format!("check --source-url '{}'", old.as_user("nobody").url()), "3 obstacles");
    assert_lists(
        &printed,
        &["ROLLBACK PREPARED 'forgotten'", "count as a standby", "engine cannot subscribe"],
    );
}
