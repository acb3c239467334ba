//! Dumps the database that an SQL test file leaves behind with the installed `pg_dump`, restores it into a
//! second database, and compares the two. With `SEXTANT_DUMPS=FOLDER`, the dumps are kept in that folder.

use std::fmt::Write as _;
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use libtest_mimic::Failed;
use sextant_testkit::postgres::programs_of_18;
use sextant_testkit::require_tool;

use crate::file::{Answer, Case, needs_version_18};
use crate::session::Session;

const ORIGINAL: &str = "postgres";
const RESTORED: &str = "restored";

/// A query that generates one statement per table, view and sequence, which selects its contents.
const CONTENTS: &str = "select format(case relkind when 'S' then 'select last_value, is_called from %I.%I' else 'table %I.%I' end, nspname, relname) \
    from pg_class c join pg_namespace n on n.oid = relnamespace \
    where relkind in ('r', 'p', 'v', 'm', 'S') and nspname !~ '^pg_' and nspname <> 'information_schema' order by 1";

/// A query that generates a REFRESH statement for each populated materialized view. A restore refreshes the
/// same views.
const REFRESHES: &str = "select 'refresh materialized view ' || oid::regclass from pg_class where relkind = 'm' and relispopulated order by oid";

/// Queries that contain one of these words are not compared, because their results can differ between a
/// database and its restored copy.
const OF_ONE_COPY: [&str; 8] =
    ["pg_", "information_schema", "oid", "ctid", "xmin", "xmax", "current_database", "current_catalog"];

/// The paths of `pg_dump` and `psql`, if both are installed.
static TOOLS: LazyLock<Option<(PathBuf, PathBuf)>> =
    LazyLock::new(|| require_tool("pg_dump").zip(require_tool("psql")));

/// Returns the differences between the database at `address` and its restored dump, which are empty if there are none.
pub(crate) fn differences(address: SocketAddr, name: &str, cases: &[Case]) -> Result<String, Failed> {
    let tools = match needs_version_18(cases) {
        true => programs_of_18().map(|folder| (folder.join("pg_dump"), folder.join("psql"))),
        false => TOOLS.clone(),
    };
    let Some((pg_dump, psql)) = &tools else { return Ok(String::new()) };
    let name = name.replace('/', "-");
    let temporary = tempfile::tempdir()?;
    let folder = std::env::var_os("SEXTANT_DUMPS").map_or_else(|| temporary.path().to_owned(), PathBuf::from);
    let (first_file, second_file) =
        (folder.join(format!("{name}.sql")), folder.join(format!("{name}.restored.sql")));
    let mut session = connect(address, ORIGINAL, &[])?;
    session.run(REFRESHES).rows.iter().for_each(|refresh| session.run_or_panic(refresh));
    let first = dump(pg_dump, address, ORIGINAL, &first_file)?;
    session.run_or_panic(&format!("create database {RESTORED} template template0"));
    run(psql, address, RESTORED, &["-X", "-q", "-v", "ON_ERROR_STOP=1"], &first_file)?;
    let second = dump(pg_dump, address, RESTORED, &second_file)?;

    let mut found = String::new();
    if first != second {
        found.push_str("the second dump differs\n");
        for (sign, own, other) in [('-', &first, &second), ('+', &second, &first)] {
            own.iter()
                .filter(|line| !other.contains(line))
                .try_for_each(|line| writeln!(found, "{sign} {line}"))?;
        }
    }
    let read_only = [("default_transaction_read_only", "on")];
    let (mut original, mut restored) =
        (connect(address, ORIGINAL, &read_only)?, connect(address, RESTORED, &read_only)?);
    let contents = original.run(CONTENTS);
    assert_eq!(contents.error, None, "the relations are listed");
    let contents: Vec<(&str, Answer)> =
        contents.rows.iter().map(|sql| (sql.as_str(), original.run(sql))).collect();
    let queries = cases
        .iter()
        .filter(|case| is_repeatable_query(case))
        .map(|case| (case.sql.as_str(), case.answer.clone()));
    for (sql, expected) in contents.into_iter().chain(queries) {
        // Report a difference only if the original database still returns the expected result. Later
        // statements may have changed the data, or the query may be volatile.
        let actual = restored.run(sql);
        if !is_same(&actual, &expected) && is_same(&original.run(sql), &expected) {
            writeln!(found, "after the restore, {}\n{actual}instead of\n{expected}", sql.trim_end())?;
        }
    }
    Ok(found)
}

fn is_repeatable_query(case: &Case) -> bool {
    let sql = case.sql.to_lowercase();
    let is_query = ["select", "with", "table"].iter().any(|word| sql.starts_with(word));
    is_query && case.answer.error.is_none() && !OF_ONE_COPY.iter().any(|word| sql.contains(word))
}

/// Whether two answers have the same error and the same rows, in any order. A row may start with the name of its own database, as those
/// of `geometry_columns` do.
fn is_same(one: &Answer, other: &Answer) -> bool {
    let as_original = |row: &String| match row.split_once('|') {
        Some((RESTORED, rest)) => format!("{ORIGINAL}|{rest}"),
        _ => row.clone(),
    };
    let rows = |answer: &Answer| {
        let mut rows = Vec::from_iter(answer.rows.iter().map(as_original));
        rows.sort();
        rows
    };
    one.sqlstate() == other.sqlstate() && rows(one) == rows(other)
}

fn connect(
    address: SocketAddr,
    database: &str,
    settings: &[(&str, &str)],
) -> Result<Session<TcpStream>, Failed> {
    let stream = TcpStream::connect(address)?;
    stream.set_nodelay(true)?;
    Ok(Session::start(stream, database, settings))
}

/// Dumps a database into `file`, and returns the lines that do not change from one run to the next.
fn dump(pg_dump: &Path, address: SocketAddr, database: &str, file: &Path) -> Result<Vec<String>, Failed> {
    run(pg_dump, address, database, &[], file)?;
    let has_random_key = |line: &&str| line.starts_with("\\restrict") || line.starts_with("\\unrestrict");
    Ok(std::fs::read_to_string(file)?
        .lines()
        .filter(|line| !has_random_key(line))
        .map(str::to_owned)
        .collect())
}

/// Runs `pg_dump` or `psql` with `--file`. Returns an error if the tool fails or `pg_dump` prints a warning.
fn run(
    tool: &Path,
    address: SocketAddr,
    database: &str,
    arguments: &[&str],
    file: &Path,
) -> Result<(), Failed> {
    let target = format!("postgresql://postgres@{address}/{database}?sslmode=disable&gssencmode=disable");
    let output = Command::new(tool)
        .args(arguments)
        .arg("--file")
        .arg(file)
        .args(["--dbname", &target])
        .stdin(Stdio::null())
        .output()?;
    let errors = String::from_utf8_lossy(&output.stderr);
    match output.status.success() && !errors.contains("pg_dump:") {
        true => Ok(()),
        false => Err(format!("{tool:?} failed on database {database}:\n{errors}").into()),
    }
}
