//! Large objects, unlogged tables, sequences and materialized views move in and back, and `verify` compares them.

use sextant_testkit::{output, tool_command};

use crate::harness::{Database, Migration, Servers, Source};

const SCHEMA: &str = r"
    create table customers (id int primary key);
    create unlogged table carts (id int generated always as identity primary key, customer int references customers,
        note text unique, size int generated always as (length(note)) stored);
    create unlogged table items (cart int references carts on delete cascade, details jsonb);
    comment on constraint items_cart_fkey on items is 'it''s kept';
    create function stamp() returns trigger language plpgsql as $$ begin new.note := new.note || '!'; return new; end $$;
    create trigger stamp before insert on carts for each row execute function stamp();
    create table events (day int primary key) partition by range (day);
    create table old_events partition of events for values from (0) to (10);
    create unlogged table new_events partition of events for values from (10) to (99);
    create sequence tickets cache 20;
    create sequence unused increment -1;
    create view plain as select 0::int8 as n;
    create materialized view doubled as select 2 * n as n from plain;
    create materialized view counted as select count(*) as n from carts;
    create or replace view plain as table counted;
    alter database shop set timezone = 'Asia/Tokyo';
    create materialized view zoned as select current_setting('timezone');
    create materialized view unfilled as select 1 with no data;
    insert into customers values (1);
    insert into carts (customer, note) values (1, E'a\tb\\N\013''é'), (null, null), (1, '');
    insert into items select 1, jsonb_build_object('éé', 1, 'abc', 2) from generate_series(1, 2);
    insert into events values (1), (11);
    select lo_from_bytea(5001, repeat('long', 150000)::bytea), lo_create(5002), lo_from_bytea(5003, 'gone'), lo_from_bytea(4000000000, 'high');
    grant select on large object 5001 to clerk with grant option;
    comment on large object 5001 is 'a \ comment';
    set role clerk; grant select on large object 5001 to public; select lo_from_bytea(5004, 'of the clerk')";

const STATE: &str = "select concat_ws(' ',
    (select string_agg(c::text, '' order by id) from carts c), (select count(*) from items), (select sum(day) from events),
    (select string_agg(concat_ws(',', oid, md5(lo_get(oid)), lomowner::regrole, lomacl, obj_description(oid, 'pg_largeobject')), ';' order by oid)
     from pg_largeobject_metadata),
    (select (last_value, is_called) from unused), (select relispopulated from pg_class where relname = 'unfilled'))";

fn next_ticket(database: &Database) -> i64 {
    database.sql("select nextval('tickets')").parse().unwrap()
}

/// Moves a database in and back. Its objects belong to the user of the source.
fn round_trip(migration: &Migration) {
    let (old, new) = (&migration.from, &migration.to);
    old.sql(SCHEMA);
    let schema = migration.dump(old, &["--schema-only"]);
    migration.succeeds("start");
    assert_eq!(new.sql("table zoned"), "Asia/Tokyo");
    assert_eq!(new.sql(STATE), old.sql(STATE));
    assert!(migration.succeeds("verify").contains("all are equal"));

    old.sql(
        "select lo_put(5001, 300000, 'changed'), lo_unlink(5003), lo_from_bytea(0, 'new'); alter large object 5002 owner to clerk;
         update carts set customer = null where id = 1; insert into carts (note) values ('later'); insert into events values (12)",
    );
    let said = migration.succeeds("verify");
    assert!(
        said.contains("public.carts: the rows")
            && said.contains("4 of 6 differ")
            && !said.contains("all are equal"),
        "{said}"
    );
    let (ticket, untouched) = (next_ticket(old), "select xmin from carts where id = 2");
    let writer = new.sql(untouched);
    migration.succeeds("cutover --way-back --timeout-s 150");
    assert_eq!(new.sql(STATE), old.sql(STATE));
    assert_eq!(new.sql(untouched), writer);
    assert_eq!(new.sql("table doubled"), "8");
    assert_eq!(next_ticket(new), ticket + 20);

    let owner = new.session();
    owner.sql(&format!("set role {}", old.user));
    owner.sql(
        "select lo_truncate(lo_open(5001, 131072), 4096), lo_unlink(5004), lo_from_bytea(0, 'newer');
         update carts set customer = 1 where id = 1; insert into carts (note) values ('last'); delete from new_events",
    );
    old.sql("begin read write; select lo_create(5005); commit");
    migration.back().fails("cutover --timeout-s 150", "large objects were written in the target");
    migration.back().succeeds("cutover --timeout-s 150");
    assert_eq!(old.sql(STATE), new.sql(STATE));
    assert_eq!(old.sql("table doubled"), "10");
    assert_eq!(next_ticket(old), ticket + 21);
    assert_eq!(migration.dump(old, &["--schema-only"]), schema);

    new.sql("begin read write; select lo_put(5001, 0, 'late'); commit");
    migration.back().fails("verify", "pg_largeobject: it was written in --from after the cutover");
}

#[test]
fn unreplicated_data_moves_in_and_back() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let mut migration = servers.create("shop");
    migration.from.sql("create role clerk");
    round_trip(&migration);

    // The keys of this jsonb value have another order in LATIN1.
    migration.from = migration.from.create("latin", "template template0 encoding 'LATIN1' locale 'C'");
    migration.to = servers.first_databases().to;
    migration
        .from
        .sql("create unlogged table t as select jsonb_build_object(repeat(chr(233), 2), 1, 'abc', 2)");
    migration.from.sql(
        "create table orders (id serial primary key, down int generated always as identity (increment -1))",
    );
    migration.succeeds("start");
    let order = "insert into orders default values returning *";
    migration.from.sql(order);
    assert!(migration.succeeds("verify").contains("all are equal"));

    // A follower that opens without a cutover does not repeat the keys that it has received.
    let detach = ["migrate", "detach", "--force", "--database", &migration.to.url()];
    let (status, printed) = output(tool_command("sextant").args(detach));
    assert!(status.success(), "{printed}");
    assert_eq!(migration.to.sql(order), "2|-2");
}

#[test]
#[ignore = "ci tier"]
fn unreplicated_data_moves_in_and_back_without_a_superuser() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    let mut migration = servers.create("shop");
    let admin = migration.from.clone();
    admin.sql(
        "create role clerk; create role app login replication in role clerk, pg_monitor, pg_signal_backend, pg_create_subscription;
         alter database shop owner to app; select lo_create(77)",
    );
    migration.to.sql("alter role postgres password 'secret'");
    (migration.from, migration.to.password) = (admin.as_user("app"), Some("secret".to_owned()));
    migration.fails("check", "permission denied for large object 77");
    admin.sql("select lo_unlink(77)");
    round_trip(&migration);
}
