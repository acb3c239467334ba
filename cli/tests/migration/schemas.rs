//! Tests the dump, the rehearsal and the comparison of catalogs.

use crate::harness::{Servers, Source};

/// Changes to the objects of `catalog.sql`, each with the start of the difference that it causes on one side.
#[rustfmt::skip]
const CHANGES: &[(&str, &str)] = &[
    ("create schema later", "SCHEMA later: the target lacks it"),
    ("create extension hstore", "EXTENSION hstore"),
    ("alter type mood add value 'glad' before 'sad'", "TYPE public.mood: it differs in its labels"),
    ("alter domain code set default 'y'", "TYPE public.code: it differs in its default"),
    ("alter domain code add constraint short check (value not in ('aa', 'bb')) not valid", "CONSTRAINT short ON DOMAIN"),
    ("alter text search configuration words drop mapping for url", "CONFIGURATION public.words"),
    ("alter sequence tickets increment 3", "SEQUENCE public.tickets: it differs in its increment"),
    ("alter table orders alter due set default current_date + 2", "COLUMN public.orders.due"),
    ("alter table orders alter nothing drop default, alter nothing type varchar(4)", "orders.nothing: it differs in its type"),
    ("alter table orders alter bytes set not null", "COLUMN public.orders.bytes"),
    ("alter table base add added varchar default 'a'", "COLUMN public.child.added"),
    ("alter table base validate constraint positive", "CONSTRAINT positive ON public.base"),
    ("alter table orders drop constraint sane, add constraint sane check (cents between -1 and 101 and id > 0)", "sane ON public.orders: it differs in its condition"),
    ("drop index open_orders; create index open_orders on orders (((doc ->> 'b') collate \"C\")) where state in ('a', 'b')", "INDEX public.open_orders"),
    ("drop index orders_state_idx", "INDEX public.orders_state_idx: only the target has it"),
    ("create index on events (at)", "INDEX public.events_old_at_idx"),
    ("alter table json_table inherit keyed", "TABLE public.json_table: it differs in its parents"),
    ("create or replace view paid as select id, state, cents from orders where state in ('paid', 'lost')", "VIEW public.paid: it differs in its query"),
    ("create view median as select make_interval(days => 1::int2), percentile_cont(0.5) within group (order by cents) from orders", "VIEW public.median"),
    ("create or replace procedure settle(id int, inout done bool default true) language plpgsql as 'begin end'", "settle(integer, boolean): it differs in its arguments"),
    ("create or replace function plus(a pair, b pair) returns pair return row(a.a - b.a, a.b)::pair", "it differs in its SQL body"),
    ("alter function touch security invoker", "FUNCTION public.touch()"),
    ("drop cast (varchar as mood)", "CAST (character varying AS public.mood)"),
    ("alter table events_rest disable trigger touch", "TRIGGER touch ON public.events_rest"),
    ("create or replace rule keep as on delete to paid do instead nothing", "RULE keep ON public.paid"),
    ("alter policy own on marks using (id > 0)", "POLICY own ON public.marks"),
    ("alter table keyed enable row level security", "TABLE public.keyed: it differs in its row security"),
    ("comment on column orders.state is 'three'", "orders.state: it differs in its comment"),
    ("alter table typed owner to keeper", "TABLE public.typed: it differs in its owner"),
    ("grant all on marks to reader", "TABLE public.marks: it differs in its grant to reader"),
    ("grant update (cents) on orders to reader", "COLUMN public.orders.cents"),
    ("revoke all on function crypt(text, text) from public", "FUNCTION public.crypt(text, text)"),
    ("alter default privileges grant usage on types to reader", "DEFAULT PRIVILEGES FOR ROLE postgres ON TYPES"),
];

fn ddl_is_found_until_both_sides_have_it(source: Source) {
    let settings =
        ["standard_conforming_strings = off", "quote_all_identifiers = on", "timezone = 'Asia/Tokyo'"];
    let Some(servers) = Servers::start(source, &settings) else { return };
    let migration = servers.create("shop");
    let (old, new) = (&migration.from, &migration.to);
    old.sql("create role keeper; create role reader");
    old.sql(include_str!("catalog.sql"));
    assert!(
        migration
            .succeeds("start")
            .contains("TABLE public.child: after a restore, it differs in its column order")
    );
    new.sql("begin read write; create index extra on orders (due); commit");
    let printed = migration.succeeds("verify");
    assert!(
        printed.contains("INDEX public.extra: only the target") && !printed.contains("all are equal"),
        "{printed}"
    );
    for (change, _) in CHANGES {
        old.sql(change);
    }
    let printed = migration.fails("verify", "BEGIN READ WRITE");
    for (change, difference) in CHANGES {
        assert!(printed.contains(difference), "{change}: {printed}");
        new.sql(&format!("begin read write; {change}; commit"));
    }
    migration.succeeds("verify");
}

#[test]
fn ddl_of_version_15_is_found_until_both_sides_have_it() {
    ddl_is_found_until_both_sides_have_it(Source::Postgres15);
}

#[test]
#[ignore = "ci tier"]
fn ddl_of_version_18_is_found_until_both_sides_have_it() {
    ddl_is_found_until_both_sides_have_it(Source::Postgres18);
}

#[test]
#[ignore = "ci tier"]
fn a_rehearsal_leaves_nothing_and_a_restore_fires_nothing() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let (old, new) = (&migration.from, &migration.to);
    old.sql(
        "drop schema public; create schema public; create role admin superuser;
        create type step as enum ('one'); create type span as range (subtype = step);
        create table log (id serial primary key, tag text); create materialized view counts as select count(*) from log;
        create function log() returns event_trigger language plpgsql as 'begin insert into public.log (tag) values (tg_tag); end';
        create event trigger log on ddl_command_end execute function log();
        alter event trigger log enable always; alter event trigger log owner to admin; alter role admin nosuperuser",
    );
    let refresher = old.session();
    refresher.sql("begin; refresh materialized view counts");
    migration.fails("check", "stays locked (public.counts, by process");
    refresher.sql("rollback");

    let oid = new.sql("select oid from pg_database where datname = 'shop'");
    new.sql(&format!("create database sextant_migrate_rehearsal_{oid}"));
    new.sql("create view log as select 1");
    migration.fails("check --skip-unsupported", "The target is not empty");
    assert_eq!(
        new.sql(
            "select to_regrole('admin') is null, count(*) from pg_database where datname like 'sextant%'"
        ),
        "t|0"
    );
    new.sql("drop view log");

    migration.fails("start", "TYPE public.span");
    migration.succeeds("start --skip-unsupported");
    new.sql("begin read write; create view both_have as select 1 as n; commit");
    old.sql("create view both_have as select 1 as n");
    migration.succeeds("verify");
    // The second command finds no journal.
    for step in ["cutover --timeout-s 150", "verify"] {
        let printed = String::from_utf8(migration.command(step).output().unwrap().stdout).unwrap();
        assert!(printed.contains("TYPE public.span: the target lacks it"), "{step}: {printed}");
    }
    assert_eq!(
        new.sql(
            "select evtenabled, rolname, rolsuper from pg_event_trigger join pg_roles r on r.oid = evtowner"
        ),
        "A|admin|f"
    );
}
