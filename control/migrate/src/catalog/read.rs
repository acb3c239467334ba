//! Reads a catalog, or its fingerprint, with the same queries on every server.
//!
//! A row has an object's address in two columns, its name, then `parent`, `is_passive` and `scope` of [`Object`], and then
//! pairs of a label and a value. A parent comes before its parts. A second row for an object adds attributes.

use std::collections::BTreeSet;

use sextant_client::Row;

use super::reparse::is_reparsed;
use super::{Address, Catalog, Object, privileges};
use crate::error::{MigrateError, Result, refused};
use crate::server::Server;

const FIRST_LABEL: usize = 6;
const FIRST_USER_OID: u32 = 16384;

/// Printing a definition locks its relations. Sextant shows the privilege MAINTAIN only from version 17 on.
fn settings(major_version: u32) -> String {
    format!(
        "SET LOCAL lock_timeout = '10s'; SET LOCAL sextant.postgres_version = {}",
        major_version.clamp(17, 18)
    )
}

/// Selects the members of extensions, and the functions and casts that come with a range type.
const MEMBERS: &str = "SELECT classid, objid FROM pg_depend
    WHERE deptype = 'e' OR (deptype = 'i' AND classid IN ('pg_proc'::regclass, 'pg_cast'::regclass))";

/// What the fingerprint covers beside the objects and the roles. The fence is a setting of the database.
const SHARED: [&str; 3] = [
    "SELECT * FROM pg_auth_members",
    "SELECT datdba, datacl, datconnlimit FROM pg_database WHERE datname = current_database()",
    "SELECT setdatabase, setrole, setting FROM pg_db_role_setting, unnest(setconfig) setting
     WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
         AND NOT (setrole = 0 AND starts_with(setting, 'default_transaction_read_only='))",
];

fn queries(major_version: u32) -> impl Iterator<Item = String> {
    let all = concat!(include_str!("objects.sql"), include_str!("relations.sql"));
    all.split_terminator(";\n").map(move |query| {
        let query = format!("{}{query}", include_str!("common.sql"));
        match major_version {
            ..14 => {
                query.replace("a.attcompression", "NULL").replace("pg_get_function_sqlbody(p.oid)", "NULL")
            }
            _ => query,
        }
    })
}

/// Spells the names in a text as version 15 does. Later versions quote their new keywords.
fn unquote_later_keywords(text: &str) -> String {
    const KEYWORDS: &str = "json json_array json_arrayagg json_exists json_object json_objectagg json_query json_scalar \
        json_serialize json_table json_value merge_action system_user";
    if !text.contains('"') {
        return text.to_owned();
    }
    KEYWORDS.split(' ').fold(text.to_owned(), |text, word| text.replace(&format!("\"{word}\""), word))
}

fn address(row: &Row) -> Address {
    (row.text(0).parse().unwrap_or_default(), row.text(1).parse().unwrap_or_default())
}

fn add(catalog: &mut Catalog, row: &Row, members: &BTreeSet<Address>) {
    let (address, name, parent) =
        (address(row), unquote_later_keywords(row.text(2)), unquote_later_keywords(row.text(3)));
    let is_routine_or_language =
        ["FUNCTION ", "AGGREGATE ", "LANGUAGE "].iter().any(|kind| name.starts_with(kind));
    let is_provided = members.contains(&address)
        || (is_routine_or_language && address.1 < FIRST_USER_OID)
        || (!parent.starts_with("SCHEMA ") && catalog.get(&parent).is_some_and(|parent| parent.is_provided));
    let object = catalog.entry(name).or_insert_with(|| Object {
        address,
        parent,
        is_passive: row.flag(4),
        is_provided,
        scope: row.text(5).to_owned(),
        ..Object::default()
    });
    let pairs = (FIRST_LABEL..).step_by(2).map_while(|n| Some((row.get(n)?, row.text(n + 1))));
    for (label, value) in pairs.filter(|(_, value)| !value.is_empty()) {
        match label {
            "privileges" if !is_provided => object.attributes.extend(privileges::attributes(value)),
            "privileges" if is_routine_or_language => {
                object.attributes.insert("grantees".to_owned(), privileges::grantees(value));
            }
            _ if is_provided => {}
            _ => {
                let is_verbatim = matches!(label, "body" | "comment" | "labels") || is_reparsed(label);
                let value = if is_verbatim { value.to_owned() } else { unquote_later_keywords(value) };
                object.attributes.insert(label.to_owned(), value);
            }
        }
    }
}

impl Server {
    /// Reads all objects. Outside a transaction, each query releases its locks before the next.
    pub(crate) async fn catalog(&mut self) -> Result<Catalog> {
        let members: BTreeSet<Address> = self.query(MEMBERS).await?.iter().map(address).collect();
        let mut catalog = Catalog::new();
        for query in queries(self.major_version()) {
            for row in self.query_definitions(&query).await? {
                add(&mut catalog, &row, &members);
            }
        }
        for (name, state) in self.event_trigger_states().await? {
            if let Some(trigger) =
                catalog.get_mut(&format!("EVENT TRIGGER {}", unquote_later_keywords(&name)))
            {
                trigger.attributes.insert("state".to_owned(), state);
            }
        }
        Ok(catalog)
    }

    /// Like [`Server::catalog`], with all else that a dump shows. Only the results of Sextant are comparable.
    pub(crate) async fn exact_catalog(&mut self) -> Result<Catalog> {
        let members: BTreeSet<Address> = self.query(MEMBERS).await?.iter().map(address).collect();
        let mut catalog = self.catalog().await?;
        for query in include_str!("exact.sql").split_terminator(";\n") {
            for row in self.query(&format!("{}{query}", include_str!("common.sql"))).await? {
                add(&mut catalog, &row, &members);
            }
        }
        Ok(catalog)
    }

    /// Returns a text that changes with everything that the comparison reads. It is comparable only on this server.
    /// No transaction may be open.
    pub(crate) async fn schema_fingerprint(&mut self) -> Result<String> {
        let roles = match self.try_rolled_back("SELECT * FROM pg_authid LIMIT 1").await? {
            None => "SELECT * FROM pg_authid",
            Some(_) => "SELECT * FROM pg_roles",
        };
        let all = queries(self.major_version()).chain(SHARED.map(str::to_owned)).chain([roles.to_owned()]);
        let sums: Vec<String> =
            all.map(|query| format!("SELECT sum(hashtextextended(q::text, 0)) FROM ({query}) q")).collect();
        let rows = self.query_definitions(&sums.join("; ")).await?;
        let states: String = self.event_trigger_states().await?.into_values().collect();
        Ok(rows.iter().map(|row| row.text(0)).chain([states.as_str()]).collect::<Vec<_>>().join(" "))
    }

    async fn query_definitions(&mut self, query: &str) -> Result<Vec<Row>> {
        match self.query(&format!("{}; {query}", settings(self.major_version()))).await {
            Err(MigrateError::Server { error, .. }) if error.has_code("55P03") => {
                self.refuse_locked_schema().await
            }
            outcome => outcome,
        }
    }

    /// Fails with the names of the sessions that keep definitions from being read.
    pub(crate) async fn refuse_locked_schema<T>(&mut self) -> Result<T> {
        let sql = "SELECT format(' (%s, by %s)', c.oid::regclass, coalesce('process ' || l.pid, 'a prepared transaction'))
                   FROM pg_locks l JOIN pg_class c ON c.oid = l.relation JOIN pg_database d ON d.oid = l.database
                   WHERE l.mode = 'AccessExclusiveLock' AND d.datname = current_database() AND c.relpersistence <> 't'
                       AND c.relkind NOT IN ('i', 't') LIMIT 3";
        // A failed transaction cannot look them up.
        let locks = self.column(sql).await.unwrap_or_default().concat();
        refused(format!(
            "{}: cannot read the schema, because a relation stays locked{locks}. Run this again when that transaction has ended",
            self.side()
        ))
    }
}
