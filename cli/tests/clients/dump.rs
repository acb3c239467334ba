//! Dumps the `business.sql` database with pg_dump and restores it into an emptied cluster and into PostgreSQL, whose own dump must
//! be identical.

use std::process::Command;

use crate::Outcome;
use crate::servers::{Servers, client, output, set_up_business};

/// Statements that show the next values of the sequences.
const NEXT: &str = "
    INSERT INTO ships (name, length_m, width_m) VALUES ('New', 9, 3) RETURNING id;
    INSERT INTO crew.members (name) VALUES ('Dan') RETURNING id;
    INSERT INTO customers (email, name) VALUES ('new@example.org', 'New') RETURNING id;
    INSERT INTO log (at, kind) VALUES ('2025-02-02', 'new') RETURNING id;
    INSERT INTO tickets (customer_id, ship_id, leaves) VALUES (1, 1, '2025-06-01 12:00+00') RETURNING number, deck, price;";
const NEXT_ANSWERS: &str = "3\n103\n3\n4\n5030|lounge|0.00\n";

/// The three errors expected from `pg_restore --clean`, which drops the keys of partitions before those of their parent table.
/// PostgreSQL 15 reports them too, and the restore continues.
const CLEANED: &str = r#"cannot drop inherited constraint "log_rest_pkey" of relation "log_rest"
cannot drop inherited constraint "log_old_pkey" of relation "log_old"
cannot drop inherited constraint "log_2025_pkey" of relation "log_2025""#;

/// Excludes what PostgreSQL dumps differently: view definitions, and the privileges of a recreated `public` schema.
const IN_COMMON: [&str; 4] = [
    "--exclude-table=next_crossings",
    "--exclude-table=active_customers",
    "--exclude-table=crew.busy",
    "--no-privileges",
];

fn psql(port: u16) -> Command {
    let mut psql = client("psql", port);
    psql.args(["-X", "-q", "-A", "-t", "-v", "ON_ERROR_STOP=1"]);
    psql
}

/// Runs pg_dump, omitting the lines that vary between dumps: the `\restrict` key and versions.
fn dump(port: u16, arguments: &[&str]) -> Result<String, String> {
    let text = output(client("pg_dump", port).args(arguments))?;
    let lasts = |line: &&str| !line.contains("restrict ") && !line.starts_with("-- Dumped ");
    Ok(text.lines().filter(lasts).collect::<Vec<_>>().join("\n") + "\n")
}

fn same(what: &str, wanted: &str, got: &str) -> Outcome {
    let pairs = wanted.lines().zip(got.lines()).enumerate();
    let first = pairs.clone().find(|(_, (wanted, got))| wanted != got);
    match first {
        Some((n, (wanted, got))) => Err(format!("{what}, line {}: wanted\n{wanted}\ngot\n{got}", n + 1)),
        None if wanted.lines().count() != got.lines().count() => Err(format!("{what}: one ends earlier")),
        None => Ok(()),
    }
}

/// Dumps `business.sql`, restores it into Sextant and PostgreSQL, and compares the results.
pub(crate) fn a_business_moves(servers: &Servers) -> Outcome {
    let folder = tempfile::tempdir().map_err(|error| error.to_string())?;
    let (script, archive) = (folder.path().join("business.sql"), folder.path().join("business.dump"));

    let port = servers.sextant()?;
    set_up_business(port)?;
    let first = dump(port, &[])?;
    let in_common = dump(port, &IN_COMMON)?;
    std::fs::write(&script, &first).map_err(|error| error.to_string())?;
    output(client("pg_dump", port).args(["-Fc", "-f"]).arg(&archive))?;
    // A parallel dump uses several sessions that share a snapshot.
    let several = folder.path().join("business.several");
    output(client("pg_dump", port).args(["-Fd", "--jobs=3", "-f"]).arg(&several))?;

    servers.sextant()?;
    output(psql(port).arg("-f").arg(&script))?;
    same("restored by psql", &first, &dump(port, &[])?)?;
    servers.sextant()?;
    let restore = ["--jobs=2", "--clean", "--if-exists", "--dbname=postgres"];
    output(client("pg_restore", port).args(restore).arg(&archive))?;
    same("restored by pg_restore", &first, &dump(port, &[])?)?;
    let said = output(client("pg_restore", port).args(restore).arg(&several)).err().unwrap_or_default();
    let errors: Vec<&str> = said.lines().filter_map(|line| Some(line.split_once("ERROR:  ")?.1)).collect();
    same("errors of a restore over what is there", CLEANED, &errors.join("\n"))?;
    same("restored from several files", &first, &dump(port, &[])?)?;
    same("it goes on", NEXT_ANSWERS, &output(psql(port).args(["-c", NEXT]))?)?;

    if let Some(port) = servers.postgres()? {
        output(psql(port).arg("-f").arg(&script))?;
        same("restored into PostgreSQL", &in_common, &dump(port, &IN_COMMON)?)?;
        same("PostgreSQL goes on", NEXT_ANSWERS, &output(psql(port).args(["-c", NEXT]))?)?;
    }
    Ok(())
}

/// Hash keys that depend on OIDs or on the version of ICU.
const UNPORTABLE_HASHES: &str = "
    CREATE TYPE letter AS ENUM ('r', 'w', 'a', 'd', 'D', 'x', 't');
    CREATE COLLATION caseless (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
    CREATE TABLE keyed (e letter, a aclitem, s text COLLATE caseless) PARTITION BY HASH (e, a, s);
    CREATE TABLE even PARTITION OF keyed FOR VALUES WITH (modulus 2, remainder 0);
    CREATE TABLE odd PARTITION OF keyed FOR VALUES WITH (modulus 2, remainder 1);
    INSERT INTO keyed SELECT e, format('=%s/postgres', e)::aclitem, 'name ' || n
        FROM unnest(enum_range(NULL::letter)) e, generate_series(1, 5) n";

/// Restores such a table from PostgreSQL, if it is installed, and finds each row by its key.
pub(crate) fn hash_partitions_load_via_the_root(servers: &Servers) -> Outcome {
    let source = servers.postgres()?.map_or_else(|| servers.sextant(), Ok)?;
    output(psql(source).args(["-c", UNPORTABLE_HASHES]))?;
    let script = tempfile::NamedTempFile::new().map_err(|error| error.to_string())?;
    output(client("pg_dump", source).args(["--load-via-partition-root", "-f"]).arg(script.path()))?;
    let port = servers.sextant()?;
    output(psql(port).arg("-f").arg(script.path()))?;
    let found =
        "SELECT sum((SELECT count(*) FROM keyed WHERE e = o.e AND a = o.a AND s = upper(o.s))) FROM keyed o";
    same("rows found by key", "35\n", &output(psql(port).args(["-c", found]))?)
}
