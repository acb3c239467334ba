//! Tests `postgres_fdw` and extensions that are written in SQL, with scripts for psql.
//!
//! | folder | contents |
//! | --- | --- |
//! | `compared` | scripts that must print the same as on PostgreSQL, with PostgreSQL or Sextant as the foreign server |
//! | `own` | scripts for what only Sextant has, each with its output, which `UPDATE_EXPECTED=1` records |
//! | `files` | the files of the extensions that those scripts add |
//!
//! A script starts in the empty database `near`. The variables `near` and `far` are for `\connect`, and `far_port` is the port of
//! the server that has the empty database `far`.

use std::path::{Path, PathBuf};

use sextant_testkit::cluster::Cluster;
use sextant_testkit::postgres::PostgresServer;
use sextant_testkit::{installed, output, tool_command, updating};

use crate::kept_data::{check, unpacked};

fn here() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/it/foreign")
}

fn scripts(folder: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(here().join(folder)).expect("the folder of the scripts");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.retain(|path| path.extension().is_some_and(|end| end == "sql"));
    paths.sort();
    paths
}

fn address(port: u16, database: &str) -> String {
    format!("host=127.0.0.1 port={port} user=postgres dbname={database}")
}

/// Runs a script in new databases on the servers with these ports, and returns its statements and their output.
fn play(script: &Path, near: u16, far: u16) -> String {
    for (port, name) in [(near, "near"), (far, "far")] {
        let mut psql = tool_command("psql");
        psql.args(["-Xqw", "-v", "ON_ERROR_STOP=1", "-d", &address(port, "postgres")]);
        psql.args(["-c", &format!("drop database if exists {name} with (force)")]);
        let (status, printed) = output(psql.args(["-c", &format!("create database {name}")]));
        assert!(status.success(), "{printed}");
    }
    let mut psql = tool_command("psql");
    psql.args(["-XAtaw", "-v", "VERBOSITY=terse", "-d", &address(near, "near")]);
    psql.args([
        "-v",
        &format!("near={}", address(near, "near")),
        "-v",
        &format!("far={}", address(far, "far")),
    ]);
    psql.args(["-v", &format!("far_port={far}"), "-f"]).arg(script.strip_prefix(here()).expect("a script"));
    psql.current_dir(here()).env("LC_ALL", "C").env("PGTZ", "UTC");
    psql.env("PGHOST", "127.0.0.1").env("PGPORT", near.to_string()).env("PGUSER", "postgres");
    let (status, printed) = output(&mut psql);
    assert!(status.success(), "{printed}");
    // This message names the port, if that has changed.
    printed.split_inclusive('\n').filter(|line| !line.starts_with("You are now connected")).collect()
}

#[track_caller]
fn assert_same(what: &str, printed: &str, expected: &str) {
    let same = printed.lines().zip(expected.lines()).take_while(|(one, other)| one == other).count();
    let around =
        |text: &str| text.lines().skip(same.saturating_sub(3)).take(10).collect::<Vec<_>>().join("\n");
    assert!(printed == expected, "{what}:\n{}\n\ninstead of\n\n{}", around(printed), around(expected));
}

#[test]
fn postgres_fdw_does_what_it_does_in_postgresql() {
    let Some(postgres) = PostgresServer::start_if_installed("postgres", &[]) else { return };
    if !installed("psql") {
        return;
    }
    let cluster = Cluster::started();
    for script in scripts("compared") {
        let expected = play(&script, postgres.port(), postgres.port());
        for (server, port) in [("PostgreSQL", postgres.port()), ("Sextant", cluster.port())] {
            let what = format!("{} with {server} as the foreign server", script.display());
            assert_same(&what, &play(&script, cluster.port(), port), &expected);
        }
    }
}

#[test]
fn scripts_print_what_was_recorded() {
    if !installed("psql") || !installed("pg_dump") {
        return;
    }
    let cluster = Cluster::started();
    for script in scripts("own") {
        let (printed, path) = (play(&script, cluster.port(), cluster.port()), script.with_extension("out"));
        if updating() {
            std::fs::write(&path, &printed).expect("the output is recorded");
        }
        let expected = std::fs::read_to_string(&path).expect("the recorded output");
        assert_same(&script.display().to_string(), &printed, &expected);
    }
}

#[test]
fn the_guide_brings_deleted_rows_back() {
    if !installed("psql") {
        return;
    }
    let mut cluster = Cluster::started();
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides/foreign-tables.md");
    let page = std::fs::read_to_string(path).expect("the page");
    let script: String =
        page.split("```sh\n").skip(1).filter_map(|block| block.split("```").next()).collect();
    // The router's port is the only change to the page's commands.
    let script = script.replace("5450", &(cluster.port() + 10).to_string());
    let folder = tempfile::tempdir().expect("a folder");
    std::os::unix::fs::symlink(cluster.data(), folder.path().join("sextant-data")).expect("a link");
    let mut shell = tool_command("sh");
    let (status, printed) =
        output(shell.args(["-ec", &script]).current_dir(&folder).env("PSQLRC", "/dev/null"));
    assert!(
        status.success() && printed.contains("INSERT 0 900") && printed.contains("1001 orders"),
        "{printed}"
    );
    cluster.stop();
}

/// See `kept_data` for how the folder was made.
#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_28_has_its_foreign_tables_and_extensions() {
    let mut cluster = unpacked("format-28.tar.gz", 24300);
    cluster.start(&[]);
    let answers = [
        ("select * from far_notes order by id", "1|one\n2|two"),
        ("insert into far_notes values (3, 'three') returning words", "three"),
        ("select srvoptions from pg_foreign_server", "{host=127.0.0.1,port=24300}"),
        ("select umoptions from pg_user_mappings", "{user=postgres}"),
        ("select has_server_privilege('reader', 'loopback', 'usage')", "t"),
        ("select tools.answer()", "1"),
        (
            "select extconfig::regclass[], extcondition from pg_extension where extname = 'kept'",
            "{tools.settings}|{\"\"}",
        ),
        (
            "select count(*) from pg_depend d join pg_extension e on e.oid = refobjid where extname = 'kept' and deptype = 'e' and classid = 'pg_proc'::regclass",
            "1",
        ),
        ("alter extension kept update to '2'", ""),
        ("select tools.answer()", "2"),
        ("drop extension kept", ""),
        ("select to_regclass('tools.settings')", ""),
    ];
    check(&cluster.connect().await, &answers).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_30_has_its_foreign_partition() {
    let mut cluster = unpacked("format-30.tar.gz", 24500);
    cluster.start(&[]);
    let answers = [
        ("insert into sales values (2020, 30), (2030, 40)", ""),
        (
            "select tableoid::regclass, sum(cents) from sales group by 1 order by 2",
            "old_sales|40\nnew_sales|60",
        ),
        ("select year from archived order by 1", "2020\n2023"),
    ];
    check(&cluster.connect().await, &answers).await;
}
