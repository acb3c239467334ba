//! Tests subscriptions between Sextant and PostgreSQL.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{by_tier, installed, signal};

use super::{CHANGES, Database, SCHEMA, postgres};

/// The number of kills, which alternate between PostgreSQL and Sextant's writer. SEXTANT_KILLS overrides it.
fn kills() -> usize {
    std::env::var("SEXTANT_KILLS").map_or(by_tier(2, 2, 40), |count| count.parse().expect("a number"))
}

fn kill_writer(cluster: &Cluster) {
    let is_writer = |port| Database::at(port, "postgres").try_sql("select pg_is_in_recovery()").1 == "f";
    let writer = cluster.role("engine").into_iter().find(|engine| is_writer(engine.address.port()));
    signal(writer.and_then(|writer| writer.pid).expect("a writer"), libc::SIGKILL);
}

#[test]
#[ignore = "ci tier"]
fn both_directions_lose_and_repeat_nothing_under_kills() {
    let Some((postgres, theirs)) = postgres() else { return };
    let mut cluster = Cluster::new();
    cluster.start(&["--replicas", "1"]);
    let ours = Database::behind_router(&cluster);
    // The changes go from PostgreSQL to Sextant, on to a second database there, and back to a second one of PostgreSQL.
    let chain = [theirs.create("source"), ours.create("first"), ours.create("second"), theirs.create("last")];
    for (database, steps) in chain.iter().zip(["dtgp", "dtp", "dtp", "dtp"]) {
        database.sql(&format!("{SCHEMA} create publication everything for all tables"));
        assert!(database.pgbench(&["-i", "-I", steps]));
    }
    // Only Sextant's initial copies run under kills. PostgreSQL drops the slot of a table's copy before it has recorded the end
    // of the copy durably, and after a crash in between it asks for that slot forever.
    chain[3].subscribe("link_2", &chain[2], "");
    chain[3].wait_for("not exists (select from pg_subscription_rel where srsubstate <> 'r')");
    chain[3].sql("checkpoint");
    chain[0].sql(CHANGES);
    let is_over = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                // Both fail while PostgreSQL is down, and the changes also after a kill has interrupted them.
                chain[0].pgbench(&["-n", "-c2", "-T1", "-R300"]);
                chain[0].try_sql(&format!(
                    "truncate \"Keyed by index\", filtered, parts, parent cascade; {CHANGES}"
                ));
            }
        });
        let killing = scope.spawn(|| {
            for (n, options) in ["", "with (binary)"].into_iter().enumerate() {
                chain[n + 1].subscribe(&format!("link_{n}"), &chain[n], options);
            }
            for n in 0..kills() {
                std::thread::sleep(Duration::from_millis(1500 + 370 * (n as u64 % 5)));
                match n % 2 {
                    0 => kill_writer(&cluster),
                    _ => postgres.crash(),
                }
                [&ours, &theirs].iter().for_each(|server| server.wait_for("not pg_is_in_recovery()"));
            }
        });
        let killed = killing.join();
        is_over.store(true, Ordering::Relaxed);
        killed.expect("the kills");
    });
    chain[1..].iter().for_each(|subscriber| subscriber.wait_until_equal_to(&chain[0]));
    assert_ne!(chain[3].sql("select count(*) from pgbench_history"), "0");
    cluster.stop();
}

#[test]
fn a_conflict_names_its_key_and_can_be_skipped() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let publisher = Database::of(&volume);
    let subscriber = publisher.create("mirror");
    publisher.sql("create table t (n int primary key, hidden text); insert into t values (1), (-1); create publication everything for table t (n) where (n > 0)");
    subscriber.sql("create table t (origin text default 'remote', n int8 primary key); insert into t values ('local', 3)");
    subscriber.subscribe("mirror", &publisher, "with (disable_on_error)");
    subscriber.wait_for("select count(*) = 2 from t");
    subscriber.sql("alter subscription mirror disable");
    publisher.sql("insert into t values (2); insert into t values (30), (3); insert into t values (4), (-4)");
    subscriber.sql("alter subscription mirror enable");
    subscriber.wait_for("select state = 'disabled' from sextant_subscriptions");
    let rows = "select string_agg(origin || n, ' ' order by n) from t";
    assert_eq!(subscriber.sql(rows), "remote1 remote2 local3");
    let error = subscriber.sql("select last_error from sextant_subscriptions");
    assert!(error.contains("applying INSERT to table \"public.t\" with key (n)=(3)"), "{error}");
    subscriber.sql(&format!(
        "{}; alter subscription mirror enable",
        error[error.find("ALTER").expect("a hint")..].trim_end_matches('.')
    ));
    subscriber.wait_for(&format!("({rows}) = 'remote1 remote2 local3 remote4'"));
    assert_eq!(
        subscriber
            .sql("select subskiplsn, apply_error_count from pg_subscription, pg_stat_subscription_stats"),
        "0/0|1"
    );
    // The functions behind the views say the same.
    let errors = "select apply_error_count from pg_subscription, pg_stat_get_subscription_stats(oid)";
    assert_eq!(subscriber.sql(errors), "1");
    subscriber.wait_for("select count(*) = 1 from pg_subscription, pg_stat_get_subscription(oid)");
    publisher.wait_for("select active from pg_get_replication_slots() where slot_name = 'mirror'");
    // Unlike in PostgreSQL, a row is also found by values that have no equality operator.
    for database in [&subscriber, &publisher] {
        database.sql("create table loose (doc json, at point); alter table loose replica identity full");
    }
    publisher.sql("alter publication everything add table loose; insert into loose values ('{}', null), ('{}', null), ('{ }', null)");
    subscriber.sql("alter subscription mirror refresh publication");
    subscriber.wait_for("select count(*) = 3 from loose");
    publisher.sql("update loose set at = '(1,2)' where doc::text = '{ }'; delete from loose where ctid = (select ctid from loose where at is null limit 1)");
    subscriber
        .wait_for("select string_agg(concat(doc, at), ';' order by at is null) = '{ }(1,2);{}' from loose");
    // Rules do not fire, and deferrable constraints allow the states between the rows of one remote statement.
    for database in [&subscriber, &publisher] {
        database.sql("create table swapped (n int primary key, u int unique deferrable, x int, exclude (x with =) deferrable)");
    }
    subscriber.sql("create rule lose as on update to swapped do instead nothing; alter table swapped enable always rule lose");
    publisher.sql(
        "alter publication everything add table swapped; insert into swapped values (1, 1, 1), (2, 2, 2)",
    );
    subscriber.sql("alter subscription mirror refresh publication");
    subscriber.wait_for("select count(*) = 2 from swapped");
    publisher.sql("update swapped set u = 3 - u, x = 3 - x");
    subscriber.wait_for("select bool_and(n + u = 3 and x = u) from swapped");
    // A TRUNCATE may leave out a referencing table, as it does if that table was copied later.
    publisher.sql("create table up (n int primary key); create table down (n int); insert into up values (1); alter publication everything add table up, down");
    subscriber.sql("create table up (n int primary key); create table down (n int references up); alter subscription mirror refresh publication");
    subscriber.wait_for("select count(*) = 1 from up");
    publisher.sql("truncate up");
    subscriber.wait_for("select count(*) = 0 from up");
    subscriber.refuses("truncate up", "cannot truncate a table referenced");
    // The code of a table's owner does not run as the superuser who owns the subscription.
    subscriber.sql("create role tenant; alter table t owner to tenant; alter table t enable row level security, force row level security; alter table t alter origin set default current_user");
    publisher.sql("insert into t values (5)");
    subscriber.wait_for("select origin = 'tenant' from t where n = 5");
    subscriber.sql("drop subscription mirror");
    assert_eq!(publisher.sql("select count(*) from pg_replication_slots"), "0");
    volume.stop();
}

#[test]
fn a_backlog_gives_the_same_rows_although_its_changes_are_combined() {
    let Some((_postgres, publisher)) = postgres() else { return };
    let mut volume = Volume::started();
    let subscriber = Database::of(&volume);
    for database in [&publisher, &subscriber] {
        database.sql(
            "create table hot (id int primary key, n int, large text); alter table hot alter large set storage external;
            create table named (id int primary key, name int unique); create table events (id int primary key, n int);
            create table watched (n int); create table stamped (n int)",
        );
    }
    subscriber.sql(
        "create schema local; create table local.seen (n int, events int8, hot int);
        create function local.look() returns trigger language plpgsql as
        'begin insert into local.seen select new.n, (select count(*) from public.events), n from public.hot where id = 0; return new; end';
        create trigger look before insert on watched for each row execute function local.look(); alter table watched enable always trigger look;
        create function local.latest() returns int language sql as 'select n from public.hot where id = 0';
        create domain local.stamp int default local.latest(); alter table stamped add latest local.stamp",
    );
    publisher.sql("insert into hot select generate_series(0, 3), 0; insert into named values (1, 1), (2, 2); create publication everything for all tables");
    subscriber.subscribe("s", &publisher, "with (disable_on_error)");
    subscriber.wait_until_equal_to(&publisher);
    subscriber.sql("alter subscription s disable");
    publisher.sql(
        "set synchronous_commit = off; do $$ begin for i in 1..1000 loop
            update hot set n = i where id = 0;
            update hot set large = repeat(i::text, 3000) where id = 1 and i % 7 = 0;
            update hot set n = i where id = 1;
            if i % 90 = 0 then
                update hot set large = repeat(i::text, 3000) where id = 2; update hot set id = -i where id = 2;
                insert into hot values (2, 0); update hot set n = i where id = 2;
            end if;
            update named set name = -name where id = 1; update named set name = 3 - name where id = 2; update named set name = 3 + name where id = 1;
            insert into events values (i, 0);
            update events set n = 1 where id = i - 1 and i % 75 = 0;
            insert into watched select i where i % 200 = 0;
            insert into stamped select i where i % 200 = 100;
            commit;
        end loop; end $$",
    );
    subscriber.sql("alter subscription s enable");
    subscriber.wait_for("select count(*) = 1000 from events");
    assert_eq!(
        subscriber.sql("select count(*) from stamped where n = latest; alter table stamped drop latest"),
        "5"
    );
    subscriber.wait_until_equal_to(&publisher);
    assert_eq!(subscriber.sql("select count(*) filter (where events = n and hot = n) from local.seen"), "5");
    assert_eq!(subscriber.sql("select apply_error_count from pg_stat_subscription_stats"), "0");
    // The error names the row that conflicts, not the first one of its statement.
    subscriber.sql("insert into events values (2017, 0)");
    publisher.sql("insert into events select generate_series(2000, 2099), 0");
    subscriber.wait_for(
        "select state = 'disabled' and last_error ~ 'with key .id.=.2017.' from sextant_subscriptions",
    );
    volume.stop();
}

#[test]
fn names_stay_text_in_the_commands_of_a_subscriber() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let publisher = Database::of(&volume);
    let subscriber = publisher.create("mirror");
    let (schema, publication) = (r#""a'); --\""""#, r#""p', x ""q""#);
    let (first, second) = (format!("{schema}.{schema}"), format!("{schema}.{publication}"));
    let tables =
        format!("create schema {schema}; create table {first} ({schema} int); create table {second} (n int)");
    publisher.sql(&format!("{tables}; insert into {first} values (1); insert into {second} values (2)"));
    publisher.sql(&format!("create publication {publication} for table {first}"));
    subscriber.sql(&format!(
        "{tables}; create subscription s connection '{}' publication {publication}",
        publisher.0
    ));
    publisher
        .sql(&format!("insert into {first} values (3); alter publication {publication} add table {second}"));
    subscriber.sql("alter subscription s refresh publication");
    subscriber
        .wait_for(&format!("(select count(*) from {first}) = 2 and (select count(*) from {second}) = 1"));
    // The worker counts as a session of a superuser.
    subscriber.sql("create role warden login in role pg_signal_backend, pg_monitor");
    let terminate = "select pg_terminate_backend(pid) from pg_stat_subscription where pid is not null";
    subscriber.with("user=warden").refuses(terminate, "must be a superuser");
    volume.stop();
}

#[test]
fn a_database_is_not_dropped_under_a_consumer() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let subscriber = Database::of(&volume);
    let publisher = subscriber.create("source");
    publisher.sql("create publication everything for all tables");
    subscriber.subscribe("s", &publisher, "");
    subscriber.wait_for("select active from pg_replication_slots");
    subscriber.refuses("drop database source", "is used by an active logical replication slot");
    subscriber.sql("alter subscription s disable");
    subscriber.wait_for("select not active from pg_replication_slots");
    assert_eq!(subscriber.sql("drop database source; select count(*) from pg_replication_slots"), "0");
    volume.stop();
}

#[test]
fn a_subscription_uses_tls_and_scram_and_shows_its_password_to_no_one() {
    let Some((postgres, publisher)) = postgres() else { return };
    let folder = std::path::PathBuf::from(publisher.sql("show data_directory"));
    let identity = rcgen::generate_simple_self_signed(["localhost".to_owned()]).expect("a certificate");
    let rules =
        "hostssl all copier 127.0.0.1/32 scram-sha-256\nhost all postgres 127.0.0.1/32 trust\n".to_owned();
    // Writing over a copy of one of the server's files keeps its mode, which the server checks for its key.
    for (name, text) in [
        ("server.crt", identity.cert.pem()),
        ("server.key", identity.signing_key.serialize_pem()),
        ("pg_hba.conf", rules),
    ] {
        let status = std::process::Command::new("cp")
            .arg("-p")
            .arg(folder.join("PG_VERSION"))
            .arg(folder.join(name))
            .status();
        assert!(status.expect("cp").success());
        std::fs::write(folder.join(name), text).expect(name);
    }
    postgres.restart_with("ssl = on");
    publisher.sql("create role copier superuser login password 'hunter2'; create type mood as enum ('fine'); create table t (n int primary key, moods mood[] default '{fine}'); insert into t values (1); create publication everything for all tables");
    let mut volume = Volume::started();
    let subscriber = Database::of(&volume);
    // The binary form of an array names its element type by an OID that differs here.
    subscriber.sql("create type other as (); create type mood as enum ('fine'); create table t (n int primary key, moods mood[]); create role watcher login in role pg_monitor, pg_read_all_data; alter database postgres set log_min_duration_statement = 0");
    let verified = format!(
        "user=copier sslmode=verify-full channel_binding=require hostaddr=127.0.0.1 sslrootcert={}",
        folder.join("server.crt").display()
    );
    let create = |options: &str| {
        format!(
            "create subscription s connection '{} {verified} {options}' publication everything with (binary)",
            publisher.0
        )
    };
    subscriber.refuses(&create("host=localhost password=hunter2x"), "password authentication failed");
    subscriber.refuses(&create("host=elsewhere password=hunter2"), "not valid for name");
    let activity = subscriber
        .sql(&format!("{}; select query from pg_stat_activity", create("host=localhost password=hunter2")));
    publisher.sql("insert into t values (2)");
    subscriber.wait_until_equal_to(&publisher);
    let shown = subscriber.with("user=watcher").sql("select * from pg_subscription; select query from pg_stat_statements; select * from sextant_subscriptions");
    assert!(!format!("{shown}{activity}").contains("hunter2"), "{shown}{activity}");
    volume.stop();
    let mut grep = std::process::Command::new("grep");
    let found = grep
        .args(["-rl", "--include=*.log", "-e", "hunter2"])
        .arg(volume.data().join("logs"))
        .arg(volume.folder())
        .output()
        .expect("grep");
    assert_eq!(String::from_utf8_lossy(&found.stdout), "");
}
