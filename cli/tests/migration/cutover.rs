//! Stops cutovers in their pause, and writes against their fence.

use std::process::{Child, Stdio};

use sextant_testkit::{output, tool_command};

use crate::harness::{Database, Migration, Servers, Session, Source};

const CUTOVER: &str = "cutover --timeout-s 150";
const WAY_BACK: &str = "cutover --way-back --timeout-s 150";
const ORDERS: &str =
    "create table orders (id serial primary key); grant all on orders, orders_id_seq to public";
const ORDER: &str = "insert into orders default values";
const FENCED: &str = "a migration has made this database read-only";
const SCHEMA: &[&str] = &["--schema-only", "--create"];

/// A cutover that waits for a lock in the target just before its commit point.
struct Paused {
    command: Child,
    blocker: Session,
}

impl Paused {
    fn new(migration: &Migration, step: &str) -> Paused {
        let blocker = migration.to.session();
        blocker.sql(&format!("begin read write; alter database {} set work_mem = '5MB'", migration.to.name));
        let command = migration
            .command(step)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .expect("the command");
        migration.from.wait_for("current_setting('transaction_read_only')::bool");
        migration.to.wait_for("exists (select from pg_stat_activity where wait_event_type = 'Lock')");
        Paused { command, blocker }
    }

    fn signal(self, signal: libc::c_int) -> Paused {
        sextant_testkit::signal(self.command.id(), signal);
        self
    }

    #[track_caller]
    fn fails(self, expected: &str) {
        let ended = self.command.wait_with_output().expect("the command's end");
        let printed = String::from_utf8([ended.stdout, ended.stderr].concat()).expect("UTF-8");
        assert!(!ended.status.success() && printed.contains(expected), "{printed}");
    }
}

fn detach(database: &Database, flags: &[&str]) -> bool {
    output(tool_command("sextant").args(["migrate", "detach", "--database", &database.url()]).args(flags))
        .0
        .success()
}

#[test]
fn a_pause_that_is_stopped_gives_the_writes_back() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let (old, new) = (&migration.from, &migration.to);
    old.sql(&format!("{ORDERS}; alter database shop set default_transaction_read_only = off"));
    let schema = migration.dump(old, SCHEMA);
    migration.succeeds("start");

    Paused::new(&migration, CUTOVER).signal(libc::SIGTERM).fails("The source accepts writes again");
    old.sql(ORDER);

    Paused::new(&migration, CUTOVER).signal(libc::SIGKILL).fails("");
    old.refuses(&format!("begin read write; {ORDER}"), FENCED);
    migration.fails("start", "a cutover was interrupted");
    let lost = Migration { to: Database { name: "lost".to_owned(), ..new.clone() }, ..migration.clone() };
    lost.fails("cancel", "The source accepts writes");
    old.sql(ORDER);

    new.wait_for("select count(*) = 2 from orders");
    new.refuses(ORDER, "25006");
    migration.succeeds("cancel");
    assert_eq!(migration.dump(old, SCHEMA), schema);
}

#[test]
#[ignore = "ci tier"]
fn a_cutover_names_what_stops_it_and_what_passes_its_fence() {
    let Some(servers) = Servers::start(Source::Postgres15, &["max_prepared_transactions = 1"]) else {
        return;
    };
    let migration = servers.create("shop");
    let old = &migration.from;
    old.sql(ORDERS);
    let schema = migration.dump(old, SCHEMA);
    migration.succeeds("start");
    assert!(!detach(old, &[]));

    let elsewhere = servers.first_databases().to.url();
    migration.fails(
        &format!("cutover --way-back --timeout-s 10 --target-url \"{elsewhere}\""),
        "a probe has not arrived",
    );
    old.sql(&format!("begin; {ORDER}; prepare transaction 'pending'"));
    migration.fails("cutover --timeout-s 10", "the prepared transaction 'pending'");
    old.sql("commit prepared 'pending'");
    Paused::new(&migration, "cutover --timeout-s 10")
        .fails("has not opened within 10 s. The source accepts writes again");

    // This transaction keeps the table from being fenced before the pause.
    let open = old.session();
    open.sql(&format!("begin; {ORDER}"));
    let paused = Paused::new(&migration, CUTOVER);
    assert!(open.try_sql("commit").is_err());
    old.refuses(&format!("begin read write; set session_replication_role = replica; {ORDER}"), FENCED);
    old.sql(&format!("begin read write; alter table orders disable trigger all; {ORDER}; commit"));
    paused.blocker.sql("rollback");
    paused.fails("compare these tables: public.orders");
    migration.fails("cancel", "the writes have moved to the target");

    old.sql("begin read write; create publication sextant_migrate_dumped; commit");
    assert!(detach(old, &[]));
    assert_eq!(migration.dump(old, SCHEMA), schema);
}

#[test]
#[ignore = "ci tier"]
fn the_writes_move_repeatedly_past_pools_role_settings_and_event_triggers() {
    let Some(mut servers) = Servers::start(Source::Postgres15, &[]) else { return };
    servers.volume.start_router(&["--proxy-protocol", "--pool-size", "2"]);
    let mut migration = servers.create("shop");
    let pooled = Database { port: migration.to.port + 10, ..migration.to.clone() };
    migration.from.sql(&format!(
        "{ORDERS}; create role app login; alter role app set default_transaction_read_only = off;
         create table ddl (id serial primary key); create table loose (n numeric); alter table loose replica identity full;
         create function audit() returns event_trigger language plpgsql as 'begin insert into public.ddl default values; end';
         create event trigger audit on ddl_command_end execute function audit(); alter event trigger audit enable always"
    ));
    assert!(migration.succeeds("start").contains("tables without a key: public.loose"));
    migration.to.sql("begin read write; create table scratch (n int primary key); commit");
    migration.fails(WAY_BACK, "only the target has the table public.scratch");
    migration.to.sql("begin read write; drop table scratch; commit");
    for _ in 0..3 {
        let idle = pooled.session();
        migration.succeeds(WAY_BACK);
        assert!(migration.succeeds(WAY_BACK).contains("done already"));
        migration.from.as_user("app").refuses(ORDER, FENCED);
        migration.to.as_user("app").sql(ORDER);
        migration.to.sql("truncate ddl");
        idle.refuses(ORDER, "57P01");
        migration = migration.back();
    }
    migration.to.wait_for("select count(*) = 3 from orders");
    let to = Database::at(pooled.port).create("empty", "");
    let other = Migration { to, ..migration.back() };
    other.fails(CUTOVER, "a cutover with a third");
    other.fails("check", "moved the writes away from the source");
    migration.succeeds("verify");
    migration.succeeds("cancel");
    assert!(!migration.dump(&migration.from, SCHEMA).contains("sextant_migrate"));
    migration.to.as_user("app").refuses(ORDER, FENCED);
}

#[test]
#[ignore = "ci tier"]
fn masking_rules_do_not_block_the_way_back() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    migration.from.sql(ORDERS);
    migration.succeeds("start");
    migration.succeeds(WAY_BACK);
    migration.to.sql("create extension anon; security label for anon on column orders.id is 'NOT MASKED'");
    migration.to.sql(ORDER);
    migration.back().succeeds("verify");
    migration.back().succeeds(CUTOVER);
    assert_eq!(migration.from.sql("select count(*) from orders").trim(), "1");
}
