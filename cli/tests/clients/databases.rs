//! Tests creating, filling, listing, copying and dropping several databases in one cluster with PostgreSQL's client programs.

use std::process::Command;

use crate::Outcome;
use crate::servers::{Servers, client, output};

/// Runs a script in psql and returns its output.
fn psql(port: u16, script: &str) -> Result<String, String> {
    let mut psql = client("psql", port);
    psql.args(["-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1"]);
    // Use one script file, so that `\connect` applies to later statements.
    let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
    let file = folder.path().join("script.sql");
    std::fs::write(&file, script).map_err(|error| error.to_string())?;
    output(psql.arg("-f").arg(&file))
}

fn is(what: &str, wanted: &str, got: &str) -> Outcome {
    if wanted.trim() == got.trim() { Ok(()) } else { Err(format!("{what}: wanted\n{wanted}\ngot\n{got}")) }
}

/// Runs a program and checks that it fails with an error that contains `words`.
fn refused(program: &mut Command, words: &str) -> Outcome {
    match output(program) {
        Err(printed) if printed.contains(words) => Ok(()),
        other => Err(format!("{program:?} is not refused with \"{words}\": {other:?}")),
    }
}

/// Creates, fills, dumps and drops several databases with PostgreSQL's client programs.
pub(crate) fn several_are_served(servers: &Servers) -> Outcome {
    let port = servers.sextant()?;
    several(port)?;
    for name in ["shop", "stock", "moved"] {
        output(client("dropdb", port).args(["--if-exists", "--force", name]))?;
    }
    Ok(())
}

fn several(port: u16) -> Outcome {
    let program = |name: &str| client(name, port);
    output(program("createdb").arg("shop"))?;
    output(program("createdb").args(["--encoding=UTF8", "--template=template0", "stock"]))?;
    refused(program("createdb").arg("shop"), "database \"shop\" already exists")?;

    let script = "
        create table t (a int); insert into t values (1);
        \\connect shop
        create table t (b text); insert into t values ('of the shop');
        comment on database shop is 'sells';
        alter database shop set work_mem = '7MB';
        \\connect stock
        select count(*) from pg_tables where tablename = 't';
        \\connect shop
        select b, current_database(), current_setting('work_mem') from t;
        select datname from pg_stat_activity where pid = pg_backend_pid();
        \\connect postgres
        select a from t;
        drop table t;";
    is("each has its own tables", "0\nof the shop|shop|7MB\nshop\n1", &psql(port, script)?)?;
    let listed = psql(port, "\\l shop")?;
    if !listed.starts_with("shop|postgres|UTF8|") {
        return Err(format!("\\l prints {listed}"));
    }
    refused(program("psql").args(["-X", "-d", "nowhere"]), "database \"nowhere\" does not exist")?;
    refused(
        program("psql").args(["-X", "-1", "-c", "create database x"]),
        "cannot run inside a transaction block",
    )?;
    refused(
        program("psql").args(["-X", "-d", "shop", "-c", "drop database shop"]),
        "currently open database",
    )?;

    // Test a dump that includes CREATE DATABASE, and a dump of the whole cluster.
    let dump = output(program("pg_dump").args(["--create", "shop"]))?;
    output(program("dropdb").arg("shop"))?;
    psql(port, &dump)?;
    let moved = "alter database shop rename to moved;\n\\connect moved\nselect b from t";
    is("it is restored and renamed", "of the shop", &psql(port, moved)?)?;
    let all = output(&mut program("pg_dumpall"))?;
    for database in ["moved", "stock"] {
        if !all.contains(&format!("CREATE DATABASE {database} ")) {
            return Err(format!("pg_dumpall leaves out {database}"));
        }
    }
    Ok(())
}
