//! Compares databases by their dumps, without any code of `sextant migrate`.

use std::collections::BTreeMap;

use crate::harness::{Database, Migration};

/// The start of the names of the command's own objects.
const OWN: &str = "sextant_migrate";

/// Removes the option `pg_attver` from a line of a dump, and returns `None` if the line sets no other option. PostgreSQL 15.20 gives it to
/// every column, with a value that differs between servers, and pg_dump 18.6 prints it.
fn without_pg_attver(line: &str) -> Option<String> {
    let Some((column, options)) = line.strip_suffix(");").and_then(|line| line.rsplit_once(" SET (")) else {
        return Some(line.to_owned());
    };
    let others = Vec::from_iter(options.split(", ").filter(|option| !option.starts_with("pg_attver=")));
    (!others.is_empty()).then(|| format!("{column} SET ({});", others.join(", ")))
}

/// The output of pg_dump.
#[derive(Default)]
pub(super) struct Dump {
    /// The statements of each object, in the order of the dump.
    pub(super) schema: Vec<String>,
    /// Each row with its table's name, each sequence's value, and the large objects. The ledger is left out.
    pub(super) data: Vec<String>,
}

impl Dump {
    pub(super) fn of(migration: &Migration, database: &Database) -> Dump {
        let text =
            migration.dump(database, &["--load-via-partition-root", "--exclude-table-data=public.ledger"]);
        let mut dump = Dump::default();
        // Comments of three lines separate the objects.
        let parts = Vec::from_iter(text.split("\n--\n"));
        for pair in parts.windows(2).filter(|pair| pair[0].starts_with("-- ") && pair[0].contains("; Type: "))
        {
            let lines = pair[1].lines().filter(|line| !line.starts_with("SET default_table"));
            let lines = lines.filter_map(without_pg_attver);
            let (header, body) = (pair[0], Vec::from_iter(lines).join("\n").trim().to_owned());
            if header.contains("; Type: TABLE DATA;") {
                let mut lines = body.lines().skip_while(|line| !line.starts_with("COPY "));
                let copy = lines.next().expect("a COPY statement");
                dump.data.extend(lines.take_while(|line| *line != "\\.").map(|row| format!("{copy} {row}")));
            } else if ["Type: SEQUENCE SET;", "Type: BLOB", "Name: LARGE OBJECT"]
                .iter()
                .any(|kind| header.contains(kind))
            {
                dump.data.push(body);
            } else {
                dump.schema.push(body);
            }
        }
        assert!(dump.schema.iter().any(|sql| sql.starts_with("CREATE TABLE public.ledger")), "{text}");
        dump
    }

    /// Removes the command's own objects, and returns their definitions.
    pub(super) fn take_own_objects(&mut self) -> Vec<String> {
        self.data.retain(|row| !row.contains(OWN));
        self.schema.extract_if(.., |sql| sql.contains(OWN)).collect()
    }

    /// Undoes the one change to the user's objects on the side that has given up the writes.
    pub(super) fn enable_event_triggers(&mut self) {
        for sql in &mut self.schema {
            *sql = sql.replace("\n\nALTER EVENT TRIGGER logged DISABLE;", "");
        }
    }

    /// Removes the names that version 18 gives NOT NULL constraints, which Sextant does not keep.
    pub(super) fn remove_not_null_names(&mut self) {
        let unnamed = |line: &str| match (line.find(" CONSTRAINT "), line.rfind(" NOT NULL")) {
            (Some(start), Some(end)) if !line.contains(" CHECK ") => [&line[..start], &line[end..]].concat(),
            // The primary key of a child table repeats the inherited constraint.
            _ if line.trim_start().starts_with("NOT NULL id") => String::new(),
            _ => line.to_owned(),
        };
        for sql in &mut self.schema {
            *sql = sql.split_inclusive('\n').map(unnamed).collect();
        }
    }

    /// Restores the schema on another server and dumps it there, because each major version prints definitions in its own way.
    pub(super) fn reprint(&mut self, migration: &Migration, server: &Database) {
        let scratch = server.create("reprinted", "strategy file_copy");
        let settings = "set check_function_bodies = off; set session_replication_role = replica;";
        scratch.sql(&format!("{settings} {}", self.schema.join("\n")));
        self.schema = Dump::of(migration, &scratch).schema;
        server.sql("drop database reprinted with (force)");
    }
}

/// Returns what the dump of one database lacks: the application's roles, and the database's owner, privileges and settings.
pub(super) fn globals(database: &Database) -> Vec<String> {
    let rows = database.sql(
        r#"select rolname, rolsuper, rolinherit, rolcanlogin, rolconnlimit, rolconfig, pg_has_role('reader', oid, 'member')
        from pg_roles where rolname in ('app', 'reader', 'Team "A"');
        select datdba::regrole, unnest(datacl) from pg_database where datname = current_database();
        select setrole::regrole, unnest(setconfig) from pg_db_role_setting s join pg_database d on d.oid = setdatabase
        where datname = current_database()"#,
    );
    rows.lines().filter(|row| *row != "-|default_transaction_read_only=on").map(str::to_owned).collect()
}

/// Asserts that a server has no slot, subscription or scratch database.
pub(super) fn assert_no_replication(server: &Database) {
    server.wait_for("not exists (select from pg_replication_slots where temporary)");
    let left = server.sql(&format!(
        "select 'slot', slot_name from pg_replication_slots; select 'subscription', subname from pg_subscription;
        select 'database', datname from pg_database where datname like '{OWN}%'"
    ));
    assert!(left.is_empty(), "the migration has left on port {}: {left}", server.port);
}

/// Asserts that two lists have the same items equally often, in any order.
pub(super) fn assert_same(what: &str, left: &[String], right: &[String]) {
    let mut surplus = BTreeMap::<&str, i32>::new();
    for (items, sign) in [(left, -1), (right, 1)] {
        items.iter().for_each(|item| *surplus.entry(item).or_default() += sign);
    }
    let different = surplus.iter().filter(|(_, count)| **count != 0);
    let lines = Vec::from_iter(different.take(10).map(|(item, count)| format!("{count:+} {item:.500}")));
    assert!(lines.is_empty(), "{what} differ:\n{}", lines.join("\n"));
}
