//! Tests what keeps a role from gaining privileges through the past, and from exhausting the engine.

use std::os::unix::fs::PermissionsExt;
use std::time::{Duration, Instant};

use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::{DEADLINE, any_engine, connect_to};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::task::JoinSet;
use tokio_postgres::{AsyncMessage, Client, NoTls, SimpleQueryMessage};

use crate::replicas::until;

/// Logs in as `user`. Returns the session and its notices.
pub(crate) async fn log_in(port: u16, user: &str) -> (Client, UnboundedReceiver<String>) {
    let settings = format!("host=127.0.0.1 port={port} user={user} dbname=postgres");
    let (client, mut connection) = tokio_postgres::connect(&settings, NoTls).await.expect("logged in");
    let (sender, notices) = unbounded_channel();
    tokio::spawn(async move {
        while let Some(Ok(message)) = std::future::poll_fn(|cx| connection.poll_message(cx)).await {
            if let AsyncMessage::Notice(notice) = message {
                let _ = sender.send(notice.message().to_owned());
            }
        }
    });
    (client, notices)
}

/// Returns the first column of the rows, or the SQLSTATE.
async fn answer(client: &Client, statement: &str) -> String {
    let first = |message: &SimpleQueryMessage| match message {
        SimpleQueryMessage::Row(row) => Some(row.get(0).unwrap_or("-").to_owned()),
        _ => None,
    };
    match client.simple_query(statement).await {
        Ok(messages) => messages.iter().filter_map(first).collect::<Vec<_>>().join(" "),
        Err(error) => error.code().map_or_else(|| error.to_string(), |code| code.code().to_owned()),
    }
}

async fn expect(client: &Client, cases: &[(&str, &str)]) {
    for (statement, expected) in cases {
        assert_eq!(answer(client, statement).await, *expected, "{statement}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_privileges_of_today_decide_in_the_past() {
    let mut volume = Volume::started();
    let admin = volume.connect().await;
    let before = "
        CREATE ROLE tenant LOGIN; CREATE ROLE demoted LOGIN SUPERUSER; CREATE ROLE boss SUPERUSER; CREATE ROLE team ROLE tenant;
        CREATE TABLE revoked AS SELECT 1 AS a; CREATE TABLE granted AS SELECT 2 AS a; CREATE TABLE dropped AS SELECT 3 AS a;
        CREATE TABLE moved AS SELECT 8 AS a; GRANT SELECT ON moved TO tenant; CREATE SCHEMA closed;
        CREATE TABLE of_team AS SELECT 4 AS a; CREATE TABLE secured AS SELECT generate_series(5, 6) AS a;
        CREATE TABLE joined AS TABLE secured; CREATE TABLE members AS SELECT 5 AS a;
        CREATE VIEW narrowed AS TABLE revoked; CREATE VIEW unchanged AS TABLE revoked;
        CREATE FUNCTION definer() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN (TABLE revoked); END';
        CREATE FUNCTION lowest() RETURNS int LANGUAGE sql STABLE RETURN 6;
        CREATE FUNCTION capped(n int) RETURNS int LANGUAGE plpgsql IMMUTABLE
            AS 'BEGIN IF n > 9 THEN RETURN 9; END IF; RETURN n; END';
        CREATE FUNCTION listed(n int) RETURNS bool LANGUAGE plpgsql IMMUTABLE
            AS 'BEGIN RETURN n IN (TABLE members); END';
        CREATE TABLE by_list AS TABLE secured; GRANT SELECT ON by_list TO tenant;
        CREATE FUNCTION highest(top int DEFAULT 6) RETURNS int IMMUTABLE RETURN top; CREATE TYPE state AS ENUM ('open', 'closed');
        CREATE TABLE by_default AS TABLE secured; CREATE TABLE by_label AS SELECT 'open'::state AS a; CREATE TABLE by_name AS TABLE secured;
        CREATE TYPE pair AS (a int, b int); GRANT SELECT ON by_default, by_label, by_name TO tenant;
        CREATE FUNCTION twice(n int) RETURNS pair LANGUAGE plpgsql IMMUTABLE AS 'BEGIN RETURN (n, n); END';
        CREATE DOMAIN digit AS int CHECK (capped(VALUE) = VALUE);
        CREATE TABLE by_row AS TABLE secured; GRANT SELECT ON by_row TO tenant;
        GRANT SELECT ON revoked, dropped, secured, joined, members, narrowed, unchanged TO tenant; GRANT SELECT ON of_team TO team;
        CREATE FUNCTION step(int, int) RETURNS int RETURN $2; CREATE AGGREGATE latest(int) (SFUNC = step, STYPE = int);
        CREATE FUNCTION lax(int) RETURNS int RETURN 1; CREATE FUNCTION relocated() RETURNS int RETURN 1;
        CREATE FUNCTION old_name() RETURNS int RETURN 1; CREATE FUNCTION overloaded(bigint) RETURNS int RETURN 1;
        SELECT lo_from_bytea(7, 'a'); GRANT SELECT ON LARGE OBJECT 7 TO tenant";
    admin.batch_execute(before).await.expect("created");
    let mut times = Vec::new();
    for _ in 0..5 {
        times.push(format!("SET sextant.as_of = '{}'", answer(&admin, "SELECT clock_timestamp()").await));
        admin.batch_execute("UPDATE granted SET a = 2").await.expect("a commit between the times");
    }
    let since = "
        REVOKE ALL ON revoked FROM tenant; GRANT SELECT ON granted TO tenant; DROP TABLE dropped; REVOKE team FROM tenant;
        ALTER TABLE moved SET SCHEMA closed; ALTER FUNCTION relocated SET SCHEMA closed; ALTER FUNCTION lax STRICT;
        CREATE OR REPLACE FUNCTION step(int, int) RETURNS int RETURN 0;
        ALTER FUNCTION old_name RENAME TO new_name; CREATE FUNCTION overloaded(int) RETURNS int RETURN 0;
        ALTER ROLE demoted NOSUPERUSER; ALTER TABLE granted RENAME TO renamed; CREATE ROLE newcomer LOGIN IN ROLE team;
        ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON secured USING (capped(a) >= lowest() AND (SELECT current_user) = 'tenant'
            AND coalesce(sextant_jwt_claims() ->> 'team', system_user, '') <> 'other');
        CREATE OR REPLACE FUNCTION highest(top int DEFAULT 5) RETURNS int IMMUTABLE RETURN top;
        ALTER TABLE by_default ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON by_default USING (a <= highest());
        ALTER TABLE by_list ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON by_list USING (listed(a));
        ALTER TABLE by_row ENABLE ROW LEVEL SECURITY;
        CREATE POLICY p ON by_row USING ((twice(a)).b::digit = 5);
        ALTER TABLE by_label ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON by_label USING (a::text = 'open');
        ALTER TABLE by_name ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON by_name USING (has_table_privilege('granted', 'select'));
        ALTER TABLE joined ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON joined USING (a IN (TABLE members)); DELETE FROM members;
        CREATE OR REPLACE VIEW narrowed AS SELECT a FROM revoked WHERE false; REVOKE ALL ON LARGE OBJECT 7 FROM tenant";
    admin.batch_execute(since).await.expect("changed");
    volume.sextant(&["history", "keep", volume.name(), "--name", "all"]).expect("archived");
    let (port, past) = (volume.port(), times[0].as_str());

    let tenant = log_in(port, "tenant").await.0;
    expect(&tenant, &[(past, ""), ("TABLE granted", "2"), ("TABLE secured", "6"), ("TABLE unchanged", "1")])
        .await;
    expect(&tenant, &[("TABLE by_row", "5")]).await;
    for refused in [
        "revoked",
        "dropped",
        "moved",
        "of_team",
        "joined",
        "narrowed",
        "by_default",
        "by_name",
        "by_list",
        "definer()",
        "lo_get(7)",
        "highest()",
        "lax(NULL)",
        "relocated()",
        "old_name()",
        "overloaded(1)",
        "(SELECT latest(1)) q",
    ] {
        expect(&tenant, &[(&format!("SELECT * FROM {refused}"), "42501")]).await;
    }
    for (rename, undo) in [
        ("state RENAME VALUE 'open' TO 'other'", "state RENAME VALUE 'other' TO 'open'"),
        ("pair RENAME ATTRIBUTE a TO x", "pair RENAME ATTRIBUTE x TO a"),
    ] {
        expect(&tenant, &[("TABLE by_label", "open")]).await;
        expect(&admin, &[(&format!("ALTER TYPE {rename}"), "")]).await;
        expect(&tenant, &[("TABLE by_label", "42501")]).await;
        expect(&admin, &[(&format!("ALTER TYPE {undo}"), "")]).await;
    }
    expect(&admin, &[("REVOKE ALL ON renamed FROM tenant", "")]).await;
    expect(&tenant, &[("TABLE granted", "42501"), ("SET ROLE team", "42501")]).await;
    let newcomer = log_in(port, "newcomer").await.0;
    expect(&newcomer, &[(past, ""), ("SELECT current_user", "newcomer"), ("TABLE of_team", "4")]).await;
    let demoted = log_in(port, "demoted").await.0;
    expect(&demoted, &[(past, ""), ("SET ROLE boss", "42501"), ("SET SESSION AUTHORIZATION boss", "42501")])
        .await;
    expect(&demoted, &[("TABLE revoked", "42501"), ("SELECT count(*) FROM pg_authid", "42501")]).await;

    // Nor does a transaction's snapshot keep privileges.
    expect(&admin, &[("ALTER ROLE demoted SUPERUSER", "")]).await;
    expect(&demoted, &[("BEGIN ISOLATION LEVEL REPEATABLE READ", ""), ("TABLE revoked", "1")]).await;
    expect(&admin, &[("ALTER ROLE demoted NOSUPERUSER", "")]).await;
    expect(&demoted, &[("SET ROLE boss", "42501"), ("ROLLBACK", "")]).await;

    let mut sessions = Vec::new();
    for (time, expected) in times[1..].iter().zip(["", "", "", "53000"]) {
        sessions.push(log_in(port, "tenant").await.0);
        expect(sessions.last().expect("pushed"), &[(time, expected)]).await;
    }
    expect(&admin, &[(&times[4], ""), ("TABLE dropped", "3"), ("SELECT definer()", "1")]).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_limit_on_open_times_holds_in_every_database() {
    let mut volume = Volume::started();
    let admin = volume.connect().await;
    expect(
        &admin,
        &[("CREATE ROLE tenant LOGIN; CREATE TABLE t ()", ""), ("CREATE DATABASE shop OWNER tenant", "")],
    )
    .await;
    let mut sessions = Vec::new();
    for expected in ["", "", "", "", "53000"] {
        expect(&admin, &[("INSERT INTO t DEFAULT VALUES", "")]).await;
        tokio::time::sleep(Duration::from_millis(300)).await;
        let now = answer(&admin, "SELECT now()").await;
        tokio::time::sleep(Duration::from_millis(300)).await;
        let settings = format!("host=127.0.0.1 port={} user=tenant dbname=shop", volume.port());
        let (tenant, connection) = tokio_postgres::connect(&settings, NoTls).await.expect("logged in");
        tokio::spawn(connection);
        expect(&tenant, &[(&format!("SET sextant.as_of = '{now}'"), expected)]).await;
        sessions.push(tenant);
    }
    volume.stop();
}

/// Statements that would each take gigabytes.
fn greedy_statements() -> Vec<String> {
    let doubled = |n: usize| format!("c{} AS NOT MATERIALIZED (SELECT a + a AS a FROM c{n})", n + 1);
    let ctes: Vec<String> = (0..40).map(doubled).collect();
    let statements = [
        "SELECT cardinality(array_agg(repeat('x', 1000) || n)) FROM generate_series(1, 4000000) n",
        "SELECT length(string_agg(repeat('x', 1000), '')) FROM generate_series(1, 4000000) n",
        "SELECT cardinality(array_fill(1, ARRAY[60000000]))",
        "SELECT length(array_fill(repeat('x', 1000000), ARRAY[4000])::text)",
        "SELECT cardinality(string_to_array(repeat('x', 60000000), NULL))",
        "SELECT length(repeat('x', 1000000000))",
        "SELECT lo_put(lo_create(pg_backend_pid()), 900000000, 'x'); SELECT length(lo_get(pg_backend_pid()))",
        &format!("SELECT length({}'\"'::text{}::text)", "ROW(".repeat(32), ")".repeat(32)),
        "SELECT jsonb_array_length(jsonb_agg(to_jsonb(repeat('x', 1000) || n))) FROM generate_series(1, 4000000) n",
        "DO $$DECLARE t text = 'x'; BEGIN LOOP t = t || t; END LOOP; END$$",
        "DO $$BEGIN EXECUTE 'SELECT ARRAY[' || repeat('1,', 20000000) || '1]'; END$$",
        &format!(
            "WITH c0 AS (SELECT oid::int AS a FROM pg_class), {} SELECT FROM c40 WHERE a > 0",
            ctes.join(", ")
        ),
    ];
    statements.map(str::to_owned).into()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn twenty_greedy_sessions_fail_while_six_others_go_on() {
    let mut volume = Volume::without_engine();
    // This is the default limit of an engine with the default page cache in a cgroup of 1 GiB.
    let (engine, port) = volume.engine_for(volume.name(), "greedy", 1, &["--memory-bytes-max", "483183820"]);
    let admin = connect_to(port).await;
    admin
        .batch_execute("CREATE TABLE t (a int PRIMARY KEY); INSERT INTO t VALUES (1)")
        .await
        .expect("created");
    let mut greedy = JoinSet::new();
    for statement in greedy_statements().into_iter().cycle().take(20) {
        let client = connect_to(port).await;
        greedy.spawn(async move { expect(&client, &[(&statement, "53200"), ("TABLE t", "1")]).await });
    }
    let (done, is_done) = tokio::sync::watch::channel(false);
    let mut modest = JoinSet::new();
    for _ in 0..6 {
        let (client, is_done) = (connect_to(port).await, is_done.clone());
        modest.spawn(async move {
            while !*is_done.borrow() {
                expect(&client, &[("SELECT a FROM t WHERE a = 1", "1")]).await;
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        });
    }
    greedy.join_all().await;
    done.send_replace(true);
    modest.join_all().await;
    let status = std::fs::read_to_string(format!("/proc/{}/status", engine.pid())).expect("the engine runs");
    let peak = status
        .lines()
        .find_map(|line| line.strip_prefix("VmHWM:")?.split_whitespace().next()?.parse::<u64>().ok());
    eprintln!("the engine's peak resident memory: {peak:?} kB");
    assert!(peak.is_some_and(|kilobytes| kilobytes < 1 << 20), "{peak:?} kB");
    expect(&admin, &[("SELECT length(repeat('x', 50000000))", "50000000")]).await;
    engine.stop();
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_snapshot_allows_only_what_was_allowed_then_and_still_is() {
    let mut volume = Volume::with_replicas(1, &[]);
    let admin = volume.connect().await;
    let before = "
        CREATE ROLE tenant LOGIN IN ROLE pg_read_all_settings; CREATE ROLE team ROLE tenant;
        CREATE TABLE revoked AS SELECT 1 AS a; CREATE TABLE dropped AS SELECT 2 AS a; CREATE TABLE secured AS SELECT generate_series(3, 4) AS a;
        CREATE TABLE kept AS TABLE secured; ALTER TABLE kept ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON kept USING (a = 3);
        CREATE VIEW narrowed AS TABLE revoked; CREATE VIEW given AS TABLE kept; ALTER VIEW given OWNER TO team;
        CREATE FUNCTION definer() RETURNS int LANGUAGE plpgsql SECURITY DEFINER AS 'BEGIN RETURN (TABLE revoked); END';
        CREATE FUNCTION taken() RETURNS name LANGUAGE sql SECURITY DEFINER AS 'SELECT current_user'; ALTER FUNCTION taken OWNER TO tenant;
        GRANT SELECT ON revoked, dropped, secured, kept, given TO tenant; GRANT SELECT ON kept TO team";
    admin.batch_execute(before).await.expect("created");
    let observer = any_engine(volume.port() + 1).await;
    until(&observer, "SELECT count(*) FROM secured", "2").await;
    let (writer, replica) =
        (log_in(volume.port(), "tenant").await.0, log_in(volume.port() + 1, "tenant").await.0);
    let hidden = "SELECT count(*) FROM pg_settings WHERE name = 'data_directory'";
    for session in [&writer, &replica] {
        expect(session, &[("BEGIN ISOLATION LEVEL REPEATABLE READ", ""), (hidden, "1"), ("SAVEPOINT s", "")])
            .await;
    }
    expect(&replica, &[("TABLE revoked", "1")]).await;
    let since = "
        REVOKE ALL ON revoked, dropped FROM tenant; REVOKE team, pg_read_all_settings FROM tenant; DROP TABLE dropped;
        CREATE OR REPLACE VIEW narrowed AS SELECT a FROM revoked WHERE false; GRANT SELECT ON narrowed TO tenant;
        ALTER VIEW given OWNER TO postgres; ALTER FUNCTION taken OWNER TO postgres; ANALYZE kept; CREATE INDEX ON kept (a);
        ALTER TABLE secured ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON secured USING (a = 4)";
    admin.batch_execute(since).await.expect("changed");
    until(&observer, "SELECT count(*) FROM pg_policy", "2").await;
    for session in [&writer, &replica] {
        expect(session, &[(hidden, "0"), ("TABLE kept", "3"), ("SELECT definer()", "1")]).await;
        expect(session, &[("SELECT pg_get_viewdef('narrowed') LIKE '%WHERE%'", "f")]).await;
        for refused in ["TABLE revoked", "SET ROLE team"] {
            expect(session, &[(refused, "42501"), ("ROLLBACK TO s", "")]).await;
        }
    }
    expect(&writer, &[("TABLE secured", "4")]).await;
    expect(&replica, &[("TABLE given", "3"), ("SELECT taken()", "tenant")]).await;
    for refused in ["TABLE dropped", "TABLE narrowed", "TABLE secured"] {
        expect(&replica, &[(refused, "42501"), ("ROLLBACK TO s", "")]).await;
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reset_of_the_session_returns_to_the_default_role() {
    let mut volume = Volume::started();
    let roles = "CREATE ROLE low; CREATE ROLE pooled LOGIN SUPERUSER; ALTER ROLE pooled SET role = low";
    volume.connect().await.batch_execute(roles).await.expect("created");
    let session = log_in(volume.port(), "pooled").await.0;
    for reset in ["DISCARD ALL", "RESET SESSION AUTHORIZATION"] {
        expect(&session, &[("SET ROLE NONE", ""), (reset, ""), ("SELECT current_user", "low")]).await;
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_role_has_the_limits_that_an_administrator_gave_it() {
    let mut volume = Volume::started();
    let roles = "
        CREATE ROLE tenant LOGIN; GRANT ALL ON SCHEMA public TO tenant; ALTER ROLE tenant SET temp_file_limit = '20MB';
        ALTER ROLE tenant SET sextant.statement_memory_limit = '16MB'; ALTER ROLE tenant SET sextant.session_memory_limit = '24MB'";
    volume.connect().await.batch_execute(roles).await.expect("created");
    let tenant = log_in(volume.port(), "tenant").await.0;
    let sorted = |rows: u32| {
        format!("SELECT count(*) FROM (SELECT n FROM generate_series(1, {rows}) n ORDER BY -n OFFSET 0) q")
    };
    let cases = [
        ("SET sextant.statement_memory_limit = -1", "42501"),
        ("ALTER ROLE tenant RESET sextant.session_memory_limit", "42501"),
        (
            "ALTER ROLE tenant RESET ALL; SELECT cardinality(rolconfig) FROM pg_roles WHERE rolname = 'tenant'",
            "3",
        ),
        ("SELECT cardinality(array_agg(n)) FROM generate_series(1, 2000000) n", "53200"),
        // A sort spills to disk instead of failing, and a load is not charged for the log that it has sent.
        ("SET work_mem = '1GB'", ""),
        (&sorted(300_000), "300000"),
        (&sorted(3_000_000), "53400"),
        ("CREATE TABLE t AS SELECT repeat('x', 1000) FROM generate_series(1, 50000)", ""),
    ];
    expect(&tenant, &cases).await;
    // Parameters count too: while they are decoded, and while a portal holds them.
    let mut tenant = tenant;
    let transaction = tenant.transaction().await.expect("begun");
    let (length, text) =
        (transaction.prepare("SELECT length($1::text)").await.expect("prepared"), "x".repeat(1_000_000));
    let mut portals = Vec::new();
    while let Ok(portal) = transaction.bind(&length, &[&text]).await {
        portals.push(portal);
        assert!(portals.len() < 50, "portals are not counted");
    }
    assert!(portals.len() > 2, "{}", portals.len());
    drop(portals);
    transaction.rollback().await.expect("rolled back");
    let refused =
        tenant.query("SELECT cardinality($1::text[])", &[&vec![""; 2_000_000]]).await.expect_err("too large");
    assert_eq!(refused.code().map(|code| code.code()), Some("53200"));
    let path = format!("$[{}1]", "1,".repeat(1_000_000));
    let cases = [
        (&format!("CREATE TABLE paths (p jsonpath DEFAULT '{path}')")[..], "53200"),
        ("PREPARE path(jsonpath) AS SELECT $1 IS NULL", ""),
        (&format!("EXECUTE path('{path}')"), "53200"),
        (
            "DO $$ DECLARE t text := '$[' || repeat('1,', 1000000) || '1]'; p jsonpath; BEGIN SELECT t INTO p; END $$",
            "53200",
        ),
    ];
    expect(&tenant, &cases).await;
    let mut prepared = 0;
    while answer(&tenant, &format!("PREPARE p{prepared} AS SELECT '{}'", "x".repeat(500_000)))
        .await
        .is_empty()
    {
        prepared += 1;
        assert!(prepared < 50, "prepared statements are not counted");
    }
    assert!(prepared > 2, "{prepared}");
    expect(&tenant, &[("DEALLOCATE ALL", ""), ("PREPARE p AS SELECT 1; EXECUTE p", "1")]).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_long_call_does_not_stall_the_sessions_of_its_thread() {
    let mut volume = Volume::started();
    let (admin, mut others) = (volume.connect().await, Vec::new());
    // Sessions are spread evenly, so some of these share a thread with the busy one.
    for _ in 0..2 * std::thread::available_parallelism().map_or(1, usize::from) {
        others.push(volume.connect().await);
    }
    let endless = [
        "SELECT repeat('a', 3000000) LIKE '%' || repeat('a', 1000000) || '_b'",
        "SELECT array_agg(n) @> array_agg(n) FROM generate_series(1, 1000000) n",
    ];
    for statement in endless {
        let busy = volume.connect().await;
        let pid = answer(&busy, "SELECT pg_backend_pid()").await;
        let running = tokio::spawn(async move { answer(&busy, statement).await });
        let started = Instant::now();
        while started.elapsed() < Duration::from_secs(2) {
            for other in &others {
                tokio::time::timeout(DEADLINE, expect(other, &[("SELECT 1", "1")]))
                    .await
                    .expect("not stalled");
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
        expect(&admin, &[(&format!("SELECT pg_cancel_backend({pid})"), "t")]).await;
        assert_eq!(running.await.expect("ended"), "57014");
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn triggers_and_deferred_checks_keep_a_tight_memory_limit() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    // Each queue holds 40 MB.
    let setup = "CREATE TABLE parent (id int PRIMARY KEY);
        CREATE TABLE child (id int PRIMARY KEY REFERENCES parent ON DELETE CASCADE INITIALLY DEFERRED, body text);
        CREATE SEQUENCE calls; CREATE TABLE totals (bytes bigint);
        CREATE FUNCTION counts() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM nextval('calls'); RETURN NULL; END $$;
        CREATE FUNCTION sums() RETURNS trigger LANGUAGE plpgsql AS $$
            BEGIN INSERT INTO totals SELECT sum(length(body)) FROM gone; RETURN NULL; END $$;
        CREATE CONSTRAINT TRIGGER a AFTER INSERT OR DELETE ON child INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION counts();
        CREATE TRIGGER b AFTER DELETE ON child REFERENCING OLD TABLE AS gone EXECUTE FUNCTION sums();
        INSERT INTO parent SELECT generate_series(1, 4000)";
    client.batch_execute(setup).await.unwrap();
    let steps = [
        ("SET sextant.session_memory_limit = '24MB'", ""),
        ("INSERT INTO child SELECT id, repeat(md5(id::text), 320) FROM parent", ""),
        ("DELETE FROM parent", ""),
        ("SELECT currval('calls')", "8000"),
        ("SELECT bytes FROM totals", "40960000"),
    ];
    expect(&client, &steps).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn distinct_counts_of_long_texts_keep_a_tight_memory_limit() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    let query = "SELECT count(DISTINCT t) + count(DISTINCT t || 'a') + count(DISTINCT t || 'b') + count(DISTINCT t || 'c') FROM wide";
    let steps = [
        ("CREATE TABLE wide AS SELECT repeat('a', 1700) || g AS t FROM generate_series(1, 1500) g", ""),
        ("ANALYZE wide", ""),
    ];
    expect(&client, &steps).await;
    for limit in ["3MB", "3500kB", "4MB", "6MB"] {
        expect(&client, &[(&format!("SET sextant.statement_memory_limit = '{limit}'"), ""), (query, "6000")])
            .await;
    }
    // At this limit, the vectorized executor counts plain columns.
    let columns = ["a", "b", "c", "d", "e", "f"];
    let values = columns.map(|name| format!("repeat('{name}', 300) || g AS {name}")).join(", ");
    let counts = columns.map(|name| format!("count(DISTINCT {name})")).join(" + ");
    let steps = [
        ("RESET sextant.statement_memory_limit", ""),
        (&format!("CREATE TABLE six AS SELECT {values} FROM generate_series(1, 12000) g; ANALYZE six"), ""),
        ("SET sextant.statement_memory_limit = '16MB'", ""),
        (&format!("SELECT {counts} FROM six"), "72000"),
    ];
    expect(&client, &steps).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn notices_arrive_while_their_statement_runs() {
    let mut volume = Volume::started();
    let admin = volume.connect().await;
    let (client, mut notices) = log_in(volume.port(), "nobody").await;
    assert_eq!(
        notices.recv().await.expect("a warning"),
        "role \"nobody\" does not exist, so this session is a superuser"
    );
    expect(&admin, &[("SELECT pg_advisory_lock(1)", "")]).await;
    expect(&client, &[("SET sextant.statement_memory_limit = '8MB'", "")]).await;
    let statement = "DO $$BEGIN FOR n IN 1..400 LOOP RAISE NOTICE '%', repeat('x', 100000); END LOOP; PERFORM pg_advisory_lock(1); END$$";
    let running = tokio::spawn(async move { answer(&client, statement).await });
    for _ in 0..400 {
        let notice = tokio::time::timeout(DEADLINE, notices.recv()).await.expect("sent before the end");
        assert_eq!(notice.map(|text| text.len()), Some(100_000));
    }
    expect(&admin, &[("SELECT pg_advisory_unlock(1)", "t")]).await;
    assert_eq!(running.await.expect("ended"), "");
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn data_folders_and_the_users_of_sessions_are_private() {
    let mut cluster = Cluster::started();
    let folders =
        std::fs::read_dir(cluster.data()).expect("listed").map(|entry| entry.expect("an entry").path());
    let of_processes = folders.filter(|folder| folder.join("identity.json").exists()).chain([cluster.data()]);
    let modes: Vec<u32> =
        of_processes.map(|folder| folder.metadata().expect("exists").permissions().mode() & 0o777).collect();
    assert!(modes.len() > 6 && modes.iter().all(|mode| *mode == 0o700), "{modes:?}");
    let client = cluster.connect().await;
    expect(&client, &[("BEGIN; SET application_name = E'a\\nb\\x1bé'; SHOW application_name", "a?b???")])
        .await;
    let health =
        sextant_node::http_get::health(&cluster.engine().http.to_string(), Duration::from_secs(30)).await;
    let oldest = &health.expect("answered")["detail"]["oldest_transaction"];
    assert!(
        oldest["pid"].is_i64()
            && ["user", "client", "application"].iter().all(|key| oldest.get(key).is_none()),
        "{oldest}"
    );
    assert_eq!(cluster.status()["volumes"][0]["writer"]["oldest_transaction"]["user"], "postgres");
    cluster.stop();
}
