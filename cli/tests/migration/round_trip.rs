//! Moves a plain database in and back, or to a second target.

use crate::harness::{Migration, Servers, Source};

#[test]
fn a_table_moves_in_and_back() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let (old, new) = (&migration.from, &migration.to);
    old.sql(
        "create role app login; create table orders (id serial primary key); alter table orders owner to app",
    );
    let schema = migration.dump(old, &["--schema-only", "--create"]);
    let order = "insert into orders default values";
    migration.fails("cutover", "start");
    migration.succeeds("start");
    old.as_user("app").sql(order);
    new.wait_for("select count(*) = 1 from orders");
    migration.succeeds("cutover --way-back --timeout-s 150");
    old.refuses(order, "25006");
    new.as_user("app").sql(order);
    migration.back().succeeds("cutover --timeout-s 150");
    old.as_user("app").sql(order);
    assert_eq!(old.sql("select count(*) from orders"), "3");
    assert_eq!(migration.dump(old, &["--schema-only", "--create"]), schema);
}

#[test]
#[ignore = "ci tier"]
fn the_way_back_is_verified_beside_writers_and_names_what_holds_it_up() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let inward = servers.create("shop");
    inward.from.sql("create table orders (id serial primary key)");
    inward.succeeds("start");
    inward.succeeds("cutover --way-back --timeout-s 150");
    let (back, order) = (inward.back(), "insert into orders default values");
    let (old, new) = (&back.to, &back.from);
    std::thread::scope(|scope| {
        let verify = scope.spawn(|| back.succeeds("verify"));
        let writer = new.session();
        while !verify.is_finished() {
            writer.sql(order);
        }
    });

    new.sql(&format!("alter table orders add note text; {order}"));
    back.fails("verify", "COLUMN public.orders.note");
    old.sql("begin read write; alter table orders add note text; commit");
    back.succeeds("verify");

    let idle = new.session();
    idle.sql(&format!("begin; {order}"));
    back.fails("cutover --timeout-s 20", "(user postgres) in the source has not ended within 20 s");
    idle.sql("commit");
    back.succeeds("cutover --timeout-s 150");
    assert_eq!(old.sql("select count(*) from orders"), new.sql("select count(*) from orders"));
}

#[test]
#[ignore = "ci tier"]
fn an_abandoned_target_cannot_read_the_slot_of_the_next_migration() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let first = servers.create("shop");
    let second = Migration { to: first.to.create("second", ""), ..first.clone() };
    first.from.sql("create table orders (id int primary key)");
    first.succeeds("start");
    first.to.sql("begin read write; alter subscription sextant_migrate_shop disable; commit");
    second.succeeds("cancel");
    second.succeeds("start");
    first.to.sql("begin read write; alter subscription sextant_migrate_shop enable; commit");
    first
        .to
        .wait_for("exists (select from sextant_subscriptions where last_error like '%slot%does not exist%')");
    first.from.sql("insert into orders values (1)");
    second.to.wait_for("select count(*) = 1 from orders");
}
