//! Runs the shell commands of two pages of the manual.

use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use sextant_testkit::cluster::Volume;
use sextant_testkit::{installed, output, tool_command};

use super::{CHANGES, Database, SCHEMA, postgres};

/// Returns the shell blocks of a page up to the heading `end`.
fn blocks(page: &str, end: &str) -> Vec<String> {
    let text = std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs").join(page))
        .expect(page);
    let blocks = text.split(end).next().unwrap_or_default().split("```sh\n").skip(1);
    blocks.map(|block| block.split("```").next().unwrap_or_default().to_owned()).collect()
}

/// Runs commands with `$OLD` and `$NEW` set. Returns whether they succeeded, and what they printed.
fn shell(commands: &str, old: &Database, new: &Database) -> (bool, String) {
    let mut shell = tool_command("sh");
    shell.args(["-ec", commands]);
    let (status, printed) = output(shell.env("OLD", &old.0).env("NEW", &new.0).env("PSQLRC", "/dev/null"));
    (status.success(), printed)
}

#[test]
fn the_commands_for_change_data_capture_work() {
    if !installed("psql") || !installed("pg_recvlogical") {
        return;
    }
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(&[]);
    let database = Database::behind_router(&volume);
    let (is_done, printed) =
        shell(&blocks("guides/change-data-capture.md", "## Subscriptions").concat(), &database, &database);
    let streamed = r#"{"action":"U","schema":"public","table":"orders","columns":[{"name":"id","type":"integer","value":1}"#;
    assert!(is_done && printed.contains(r#"{"action":"I""#) && printed.contains(streamed), "{printed}");
    volume.stop();
}

#[test]
#[ignore = "ci tier"]
fn a_database_under_load_moves_in_and_back_as_the_manual_says() {
    let Some((postgres, server)) = postgres().filter(|_| installed("pg_dump")) else { return };
    let mut volume = Volume::started();
    let (old, new) = (server.create("shop"), Database::of(&volume).create("shop"));
    old.sql(&format!("{SCHEMA}{CHANGES} create role app login; alter role app set search_path = \"$user\", public; alter table typed owner to app"));
    assert!(old.pgbench(&["-i"]));
    old.sql(
        "create table hashed (id uuid primary key default gen_random_uuid()) partition by hash (id);
        select format('create table hashed_%s partition of hashed for values with (modulus 4, remainder %1$s)', n) from generate_series(0, 3) n \\gexec
        insert into hashed select from generate_series(1, 20)",
    );
    let steps = blocks("getting-started/migrating.md", "## Dump and restore");
    let [check, start, verify, cutover, back] = &steps[..] else { panic!("{steps:?}") };
    let run = |commands: &str, succeeds: bool, expected: &[&str]| {
        let (is_done, printed) = shell(commands, &old, &new);
        assert!(
            is_done == succeeds && expected.iter().all(|text| printed.contains(text)),
            "{commands}: {printed}"
        );
    };
    old.sql(
        "alter database shop owner to app; revoke connect on database shop from public;
        create type step as enum ('one'); create type span as range (subtype = step);
        create table old (n int primary key); insert into old values (-1); alter table old add check (n > 0) not valid;
        create trigger again before update on old for each row execute function suppress_redundant_updates_trigger();
        alter table old enable always trigger again",
    );
    let obstacles = [
        "TABLE public.pgbench_history: it has no replica identity",
        "TYPE public.span",
        "CONSTRAINT old_n_check ON",
        "TRIGGER again ON",
    ];
    run(check, false, &obstacles.map(|text| format!("obstacle: {text}")).each_ref().map(String::as_str));
    old.sql("drop type span, step; drop table old");
    // The client writes wherever it may, and counts what was acknowledged.
    let both = Database(format!(
        "host=127.0.0.1,127.0.0.1 port={},{} user=postgres dbname=shop target_session_attrs=read-write",
        postgres.port(),
        volume.port()
    ));
    let is_over = AtomicBool::new(false);
    let acknowledged = std::thread::scope(|scope| {
        let client = scope.spawn(|| {
            let write = || {
                both.pgbench(&["-n", "-t20"])
                    .then(|| both.try_sql("insert into typed (a, i) values (false, 'counted') returning id"))
            };
            let answers = std::iter::from_fn(|| (!is_over.load(Ordering::Relaxed)).then(write));
            answers.flatten().filter_map(|(is_done, id)| is_done.then_some(id)).collect::<Vec<String>>()
        });
        let moving = scope.spawn(|| {
            run(start, true, &["follows the source"]);
            run(start, true, &["follows the source"]);
            run(verify, true, &["all are equal"]);
            new.sql("begin read write; insert into parent values (-1); commit");
            run(verify, false, &["public.parent: the source has 0 rows"]);
            new.sql("begin read write; delete from parent; commit");
            old.sql("alter table hashed add forgotten int default 1");
            run(cutover, false, &["COLUMN public.hashed.forgotten: the target lacks it"]);
            new.sql("begin read write; alter table hashed add forgotten int default 1; commit");
            run(cutover, true, &["Writes paused"]);
            old.refuses("insert into parent values (1)", "read-only");
            new.sql(&format!("{CHANGES} insert into hashed select from generate_series(1, 20); update hashed set id = gen_random_uuid()"));
            run(back, true, &["Writes paused"]);
            old.sql(CHANGES);
        });
        let moved = moving.join();
        is_over.store(true, Ordering::Relaxed);
        moved.and(client.join()).expect("the migration")
    });
    assert_eq!(
        old.sql(&format!(
            "select count(*) from typed where i = 'counted' and id in ({})",
            acknowledged.join(",")
        )),
        acknowledged.len().to_string()
    );
    assert_eq!(
        old.sql("select sum(abalance) = (select sum(delta) from pgbench_history) from pgbench_accounts"),
        "t"
    );
    let privileges = "select datdba::regrole, has_database_privilege('public', oid, 'connect') from pg_database where datname = 'shop'";
    for query in ["select count(*), min(id::text) from hashed", privileges] {
        assert_eq!(old.sql(query), new.sql(query));
    }
    for database in [&old, &new] {
        assert_eq!(database.sql("select count(*) from pg_replication_slots; select count(*) from pg_publication; select count(*) from pg_subscription"), "0\n0\n0");
    }
    assert_eq!(
        new.sql("select rolconfig from pg_roles where rolname = 'app'"),
        old.sql("select rolconfig from pg_roles where rolname = 'app'")
    );
    volume.stop();
}

#[test]
fn migrate_refuses_what_would_break_silently() {
    let Some((_postgres, server)) = postgres().filter(|_| installed("pg_dump")) else { return };
    let Some((_other, elsewhere)) = postgres() else { return };
    let mut volume = Volume::started();
    let (old, new) = (server.create("shop"), Database::of(&volume).create("shop"));
    let run = |step: &str, from: &Database, succeeds: bool, expected: &str| {
        let (is_done, printed) =
            shell(&format!("sextant migrate {step} --from \"$OLD\" --to \"$NEW\""), from, &new);
        assert!(is_done == succeeds && printed.contains(expected), "{step}: {printed}");
    };
    old.sql("create table loose (n int, doc json); insert into loose values (1, '{}'); create role owners; create role guest");
    if old.sql("select current_setting('server_version_num')::int >= 160000") == "t" {
        old.sql("grant owners to guest with inherit false, set false");
    }
    run("start --replica-identity-full", &old, true, "follows the source");
    assert_eq!(new.sql("select pg_has_role('guest', 'owners', 'member')"), "f");
    run("cutover --way-back", &old, false, "could not find the rows of public.loose");
    run("cancel", &elsewhere.create("shop"), false, "the target may follow another server");
    run("cancel", &old, true, "no longer follows it");
    new.sql("begin read write; create table extra (n int); commit");
    run("verify", &old, false, "public.extra");
    volume.stop();
}
