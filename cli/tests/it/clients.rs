//! Tests unmodified psql and pgbench, the latter in all its protocol modes. The tests are skipped with a notice if the programs
//! are not installed.

use sextant_testkit::cluster::{Cluster, ClusterHandle, Volume};
use sextant_testkit::{any_engine, installed, output, signal, tool_command};

use crate::replicas::until;

fn client(cluster: &ClusterHandle, program: &str, arguments: &[&str]) -> String {
    client_at(cluster.port(), program, arguments)
}

fn client_at(port: u16, program: &str, arguments: &[&str]) -> String {
    let mut command = tool_command(program);
    command.args(["-h", "127.0.0.1", "-p", &port.to_string(), "-U", "postgres"]);
    // Ignore the developer's own psql configuration.
    command.env("PSQLRC", "/dev/null").args(arguments).arg("postgres");
    let (status, printed) = output(&mut command);
    assert!(status.success(), "{program} {arguments:?}: {printed}");
    printed
}

#[test]
fn psql_creates_fills_and_reads_a_table() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let psql = |sql: &str| client(&volume, "psql", &["-X", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-c", sql]);
    psql("CREATE TABLE words (id int PRIMARY KEY, word varchar(20))");
    assert_eq!(psql("INSERT INTO words VALUES (1, 'one'), (2, 'two'), (3, NULL)").trim(), "INSERT 0 3");
    assert_eq!(psql("UPDATE words SET word = 'three' WHERE id = 3").trim(), "UPDATE 1");
    assert_eq!(psql("SELECT id, word FROM words ORDER BY id DESC LIMIT 2").trim(), "3|three\n2|two");
    assert_eq!(psql("SELECT count(*), sum(id) FROM words").trim(), "3|6");
    assert_eq!(
        psql("BEGIN; DELETE FROM words; ROLLBACK; SELECT count(*) FROM words").lines().last(),
        Some("3")
    );
    volume.stop();
}

#[test]
fn pg_dump_writes_what_psql_restores() {
    if !installed("psql") || !installed("pg_dump") {
        return;
    }
    let mut volume = Volume::started();
    let psql = |args: &[&str]| {
        client(&volume, "psql", &[&["-X", "-A", "-t", "-q", "-v", "ON_ERROR_STOP=1"], args].concat())
    };
    // Each dump has its own `\restrict` key, so ignore those lines.
    let dump = || {
        let text = client(&volume, "pg_dump", &[]);
        let lines = text.lines().filter(|line| !line.contains("restrict "));
        lines.collect::<Vec<_>>().join("\n") + "\n"
    };
    psql(&[
        "-c",
        "CREATE TYPE mood AS ENUM ('sad', 'fine'); CREATE TYPE pair AS (a int, b text)",
        "-c",
        "CREATE TABLE a (id serial PRIMARY KEY, n text NOT NULL DEFAULT 'it''s', m mood DEFAULT 'fine')",
        "-c",
        "CREATE TABLE b (id bigint GENERATED ALWAYS AS IDENTITY, a int REFERENCES a ON DELETE CASCADE, p pair)",
        "-c",
        "CREATE INDEX ON b (a) WHERE a > 1; CREATE VIEW v AS SELECT a.id, b.p FROM a JOIN b ON b.a = a.id",
        "-c",
        "CREATE TABLE days (day date, n int) PARTITION BY RANGE (day)",
        "-c",
        "CREATE TABLE old_days PARTITION OF days FOR VALUES FROM (MINVALUE) TO ('2024-01-01')",
        "-c",
        "INSERT INTO a (n) VALUES ('x\ty'), (E'\\\\.'); INSERT INTO b (a, p) VALUES (2, (1, 'z')); \
         INSERT INTO days VALUES ('2023-05-06', 7); COMMENT ON TABLE a IS 'first'",
    ]);
    let first = dump();
    assert!(first.contains("COPY public.b (id, a, p) FROM stdin;\n1\t2\t(1,z)\n"), "{first}");
    psql(&["-c", "DROP VIEW v; DROP TABLE a, b, days CASCADE; DROP TYPE mood, pair"]);
    let file = volume.folder().join("dump.sql");
    std::fs::write(&file, &first).unwrap();
    psql(&["-f", file.to_str().unwrap()]);
    assert_eq!(dump(), first);
    assert_eq!(psql(&["-c", "INSERT INTO a (n) VALUES ('next') RETURNING id, m"]).trim(), "3|fine");
    volume.stop();
}

/// psql's catalog queries use unusual SQL: regular expressions, OPERATOR() and empty catalog tables.
#[test]
fn psql_lists_what_there_is() {
    if !installed("psql") {
        return;
    }
    let mut volume = Volume::started();
    let psql = |what: &str| client(&volume, "psql", &["-X", "-A", "-t", "-v", "ON_ERROR_STOP=1", "-c", what]);
    psql("CREATE TABLE words (id int PRIMARY KEY, word text)");
    psql("CREATE VIEW few AS SELECT word FROM words WHERE id < 3");
    psql("CREATE SEQUENCE numbers");
    for (what, wanted) in [
        ("\\dt", "public|words|table|postgres"),
        ("\\d", "public|few|view|postgres\npublic|numbers|sequence|postgres\npublic|words|table|postgres"),
        ("\\dv", "public|few|view|postgres"),
        ("\\ds", "public|numbers|sequence|postgres"),
        ("\\di", "public|words_pkey|index|postgres|words"),
        ("\\dt w*", "public|words|table|postgres"),
        ("\\dn", "public|pg_database_owner"),
        ("\\l", "postgres|postgres|UTF8|C|C||libc|"),
        ("\\db", "pg_default|postgres|\npg_global|postgres|"),
        ("\\df", ""),
        ("\\dx", "plpgsql|1.0|pg_catalog|routines and DO blocks in PL/pgSQL"),
    ] {
        assert_eq!(psql(what).trim(), wanted, "{what}");
    }
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn pgbench_runs_in_every_mode() {
    if !installed("pgbench") {
        return;
    }
    let mut volume = Volume::started();
    client(&volume, "pgbench", &["-i", "-s", "1", "-q"]);
    // Without -n pgbench vacuums and empties the history first; the later runs must not, so that the sums agree.
    client(&volume, "pgbench", &["-b", "select-only", "-t", "10"]);
    for mode in ["simple", "extended", "prepared"] {
        for (script, transactions) in [("tpcb-like", "50"), ("select-only", "250")] {
            let arguments = ["-n", "-M", mode, "-b", script, "-c", "4", "-j", "2", "-t", transactions];
            let printed = client(&volume, "pgbench", &arguments);
            assert!(
                printed.contains("number of failed transactions: 0 (0.000%)"),
                "{mode} {script}: {printed}"
            );
        }
    }
    expect_balanced(volume.port(), 3 * 4 * 50).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn pgbench_on_partitions_survives_a_restart_and_a_failover() {
    if !installed("pgbench") {
        return;
    }
    let options = ["--replicas", "1", "--no-restart"];
    let load = |port| client_at(port, "pgbench", &["-n", "-c", "4", "-j", "2", "-t", "50"]);
    let mut cluster = Cluster::new();
    cluster.start(&options);
    client(&cluster, "pgbench", &["-i", "-s", "1", "-q", "--partitions", "8"]);
    load(cluster.port());

    cluster.stop();
    cluster.start(&options);
    load(cluster.port());
    expect_balanced(cluster.port(), 2 * 200).await;

    let replica = cluster.port() + 1;
    let watcher = any_engine(replica).await;
    until(&watcher, "SELECT count(*) FROM pgbench_history", "400").await;
    signal(cluster.engine().pid.expect("runs"), libc::SIGKILL);
    // The promotion ends this session.
    let _ = watcher.simple_query("SELECT pg_sleep(60)").await;
    until(&any_engine(replica).await, "SELECT pg_is_in_recovery()", "f").await;
    load(replica);
    expect_balanced(replica, 3 * 200).await;
    cluster.stop();
}

/// Checks that pgbench's four tables have the same sum, and that the history has a row for each transaction.
async fn expect_balanced(port: u16, transactions: i64) {
    let client = any_engine(port).await;
    let mut sums = Vec::new();
    for (table, column) in
        [("accounts", "abalance"), ("tellers", "tbalance"), ("branches", "bbalance"), ("history", "delta")]
    {
        let query = format!("SELECT sum({column}), count(*) FROM pgbench_{table}");
        let row = client.query_one(&query, &[]).await.expect("a sum");
        sums.push((row.get::<_, Option<i64>>(0), row.get::<_, i64>(1)));
    }
    assert!(sums.iter().all(|(sum, _)| *sum == sums[0].0), "{sums:?}");
    let rows: Vec<i64> = sums.iter().map(|(_, rows)| *rows).collect();
    assert_eq!(rows, [100_000, 10, 1, transactions]);
}
