//! Changes the source's tables during a migration. Its writers must go on, and no table may keep a gap.

use crate::harness::{Migration, Servers, Source};

const HASHED: &str = "create type mood as enum ('a', 'b', 'c', 'd');
    create table hashed (k mood primary key) partition by hash (k);
    create table hashed_0 partition of hashed for values with (modulus 2, remainder 0);
    create table hashed_1 partition of hashed for values with (modulus 2, remainder 1);
    insert into hashed values ('a'), ('b'), ('c'), ('d')";

fn alter_target(migration: &Migration, ddl: &str) {
    migration.to.sql(&format!("begin read write; {ddl}; commit"));
}

#[test]
#[ignore = "ci tier"]
fn a_table_with_a_gap_is_copied_again() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let old = &migration.from;
    old.sql(HASHED);
    for table in ["kept", "rekeyed", "renamed", "replaced", "dropped", "referenced", "unlogged"] {
        old.sql(&format!("create table {table} (id int primary key); insert into {table} values (1)"));
    }
    old.sql("alter table kept add foreign key (id) references referenced on delete cascade; alter table unlogged set unlogged");
    migration.succeeds("start");

    old.sql("alter table rekeyed drop constraint rekeyed_pkey; update rekeyed set id = 2; alter table rekeyed add primary key (id)");
    migration.fails("cutover --timeout-s 150", "may lack changes of the table public.rekeyed");
    old.sql(
        "alter table referenced replica identity nothing; insert into referenced values (2); alter table referenced replica identity default;
         truncate hashed_0, hashed_1; create table added (id int); insert into added values (1); update added set id = 2",
    );
    migration.fails("start", "public.added: it does not exist in the target");
    let ddl = "alter table renamed rename to \"New name\"; drop table replaced, dropped; create table replaced (name text primary key);
        alter table unlogged set logged";
    alter_target(&migration, &format!("{ddl}; create table added (id int)"));
    old.sql(&format!(
        "update renamed set id = 2; update replaced set id = 2; update dropped set id = 2; update unlogged set id = 2; {ddl};
         insert into replaced values ('a')"
    ));
    migration.fails("start", "public.added: it has no replica identity");
    let printed = migration.succeeds("start --replica-identity-full");
    assert!(
        printed.contains("TABLE public.referenced") && !printed.contains("TABLE public.kept"),
        "{printed}"
    );
    old.sql("update added set id = 3; update \"New name\" set id = 3; insert into hashed values ('a')");
    migration.succeeds("verify");

    let ddl = "alter table kept add note text; alter table replaced add since timestamptz default now()";
    alter_target(&migration, ddl);
    old.sql(ddl);
    migration.fails("cutover --timeout-s 150", "public.replaced was altered");
    // The update stops the subscription, because the target has dropped the column too early.
    alter_target(&migration, "alter table rekeyed add early int; alter table rekeyed drop early");
    old.sql(
        "alter table rekeyed add early int; update rekeyed set id = 3; alter table rekeyed drop early;
         alter publication sextant_migrate_shop drop table rekeyed",
    );
    assert!(!migration.succeeds("start").contains("TABLE public.kept"));

    migration.succeeds("cutover --way-back --timeout-s 150");
    let (back, ddl) = (migration.back(), "create table late (id int primary key)");
    alter_target(&back, ddl);
    back.from.sql(&format!(
        "{ddl}; insert into late values (1); insert into hashed values ('b'), ('c');
         alter table rekeyed drop constraint rekeyed_pkey; update rekeyed set id = 4; alter table rekeyed add primary key (id)"
    ));
    back.fails("cutover --timeout-s 150", "sextant migrate start");
    let ddl = "alter table \"New name\" rename to renamed";
    alter_target(&back, ddl);
    back.from.sql(&format!("update \"New name\" set id = 4; {ddl}"));
    back.succeeds("start");
    old.refuses("begin read write; insert into late values (2)", "25006");
    let ddl = "alter table late add token uuid default gen_random_uuid()";
    alter_target(&back, ddl);
    back.from.sql(ddl);
    back.fails("cutover --timeout-s 150", "public.late was altered");
    back.succeeds("start");
    back.succeeds("verify");
    back.succeeds("cutover --timeout-s 150");
    assert_eq!(old.sql("select relreplident from pg_class where relname = 'added'"), "d");
}

fn identities_are_lent_and_restored(servers: &Servers) {
    let migration = servers.create("shop");
    let old = &migration.from;
    let generated = "a int not null, b int, g int not null generated always as (2 * b) stored";
    old.sql(&format!(
        "create table keyless ({generated}); create table computed ({generated}, primary key (a, g));
         create table indexed ({generated}, constraint by_g unique (a, g)); alter table indexed replica identity using index by_g;
         create table postponed (a int, b int primary key deferrable);
         create table without (a int, b int primary key); alter table without replica identity nothing;
         create table child () inherits (without); create table json_table (a int);
         create table spread (a int, b numeric) partition by hash (b);
         create table spread_0 partition of spread for values with (modulus 2, remainder 0);
         create table spread_1 partition of spread for values with (modulus 2, remainder 1)"
    ));
    let schema = migration.dump(old, &["--schema-only"]);
    migration.fails("start", "public.postponed: it has no replica identity");
    migration.succeeds("start --replica-identity-full");
    for table in ["keyless", "computed", "indexed", "postponed", "without", "child", "spread"] {
        old.sql(&format!(
            "insert into {table} select 1, generate_series(1, 5); delete from {table} where b = 3; update {table} set b = 9 where b = 2"
        ));
    }
    migration.succeeds("verify");
    migration.fails(
        "cutover --way-back --timeout-s 150",
        "public.computed on the way back: its key has a generated column",
    );
    old.sql("select pg_terminate_backend(active_pid, 60000), pg_drop_replication_slot(slot_name) from pg_replication_slots where not temporary");
    migration.fails("start", "no longer has the slot");
    migration.succeeds("cancel");
    assert_eq!(migration.dump(old, &["--schema-only"]), schema);
    assert_eq!(migration.to.sql("select count(*) from pg_class where relreplident = 'f'"), "0");
}

#[test]
#[ignore = "ci tier"]
fn version_15_keeps_its_identities() {
    let hostile = ["quote_all_identifiers = on", "transform_null_equals = on", "array_nulls = off"];
    let Some(servers) = Servers::start(Source::Postgres15, &hostile) else { return };
    identities_are_lent_and_restored(&servers);
}

#[test]
#[ignore = "ci tier"]
fn version_18_keeps_its_identities() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    identities_are_lent_and_restored(&servers);
    let migration = servers.create("lines");
    let virtual_column = "alter table lines add doubled int generated always as (2 * cents) virtual";
    migration.from.sql("create table lines (cents int); insert into lines values (1)");
    migration.succeeds("start --replica-identity-full");
    migration.from.sql(&format!("{virtual_column}; update lines set cents = 2"));
    migration.fails("start --replica-identity-full", "it has a virtual generated column");
    migration.from.sql("delete from lines");
}

#[test]
#[ignore = "ci tier"]
fn a_referenced_table_is_copied_back_without_a_superuser() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    let mut migration = servers.create("shop");
    migration.from.sql(include_str!("providers/rds.sql"));
    migration.from.sql("alter database shop owner to rds_master");
    migration.from = migration.from.as_user("rds_master");
    migration.to.sql("alter role postgres password 'root'");
    migration.to.password = Some("root".to_owned());
    migration.from.sql(
        "create table orders (id int primary key); create table lines (id int primary key references orders on delete cascade);
         insert into orders values (1); insert into lines values (1)",
    );
    migration.succeeds("start");
    migration.succeeds("cutover --way-back --timeout-s 150");
    let back = migration.back();
    back.from.sql("alter publication sextant_migrate_shop drop table orders; insert into orders values (2)");
    let printed = back.succeeds("start");
    assert!(printed.contains("public.lines: it references"), "{printed}");
    back.succeeds("verify");
}

#[test]
fn a_change_that_the_target_has_undone_is_noticed() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    migration.from.sql(
        "create table emptied (id int primary key, n int); insert into emptied values (1, 42);
         create table rounded (id int primary key, n numeric(10, 4)); insert into rounded values (1, 1.2345)",
    );
    migration.succeeds("start");
    alter_target(
        &migration,
        "alter table emptied drop n; alter table emptied add n int;
         alter table rounded alter n type numeric(10, 2); alter table rounded alter n type numeric(10, 4)",
    );
    migration.fails("cutover --timeout-s 150", "public.emptied was altered");
    migration.succeeds("start");
    assert_eq!(migration.to.sql("select emptied.n, rounded.n from emptied, rounded"), "42|1.2345");
}

#[test]
#[ignore = "ci tier"]
fn a_generated_column_with_other_values_is_noticed() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    migration.from.sql(
        "create function product(int) returns text immutable language plpgsql as 'begin return version(); end';
         create table made (id int primary key, maker text generated always as (product(id)) stored); insert into made values (1)",
    );
    migration.succeeds("start");
    migration.fails("cutover --timeout-s 150", "computes a generated column differently");
    let ddl = "alter table made alter maker drop expression";
    alter_target(&migration, ddl);
    migration.from.sql(ddl);
    migration.succeeds("start");
    migration.succeeds("verify");
}
