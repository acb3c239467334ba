//! The commands that a subscriber sends to its publisher: it lists tables, copies them, and creates and drops slots.

use std::collections::BTreeMap;

use sextant_redo::Lsn;

use crate::{ClientError, ClientResult, Connection, quote_identifier, quote_literal};

/// A table as a set of publications publishes it.
#[derive(Debug, Clone)]
pub struct RemoteTable {
    pub schema: String,
    pub name: String,
    pub columns: Vec<String>,
    oid: String,
    is_partitioned: bool,
    /// The row filter of each publication. `None` admits all rows.
    filters: Vec<Option<String>>,
    /// The OIDs of the partitioned tables above this one.
    ancestors: Vec<u32>,
}

/// A transaction on the publisher from which tables are copied, one after the other.
#[derive(Debug)]
pub struct CopySnapshot {
    /// The position before which the snapshot sees all commits.
    pub position: Lsn,
    /// The file number that each table had, by OID.
    files: BTreeMap<String, String>,
}

impl CopySnapshot {
    pub async fn begin(publisher: &mut Connection) -> ClientResult<CopySnapshot> {
        let sql = "SELECT oid, relfilenode FROM pg_catalog.pg_class WHERE relkind = 'r'";
        // Sextant's catalog does not follow the snapshot, so its numbers from before the snapshot take precedence.
        let is_sextant = "pg_catalog.to_regclass('pg_catalog.sextant_subscriptions') IS NOT NULL";
        let earlier = publisher.query(&format!("{sql} AND {is_sextant}")).await?;
        let position = publisher.begin_at_known_position().await?;
        let mut rows = publisher.query(&format!("{sql}; SAVEPOINT unlocked")).await?;
        rows.extend(earlier);
        let files = rows.iter().map(|row| (row.text(0).to_owned(), row.text(1).to_owned())).collect();
        Ok(CopySnapshot { position, files })
    }

    /// Locks a table, and unlocks the previous one. Returns false if the table has been rewritten, truncated or replaced, after
    /// which the snapshot does not see its rows.
    pub async fn lock(&self, publisher: &mut Connection, table: &RemoteTable) -> ClientResult<bool> {
        let name = qualified_name(&table.schema, &table.name);
        let (only, literal) = (if table.is_partitioned { "" } else { "ONLY " }, quote_literal(&name));
        let sql = format!(
            "ROLLBACK TO unlocked; SELECT FROM {only}{name} LIMIT 0;
             SELECT relid::oid, pg_catalog.pg_relation_filenode(relid)
             FROM (SELECT relid FROM pg_catalog.pg_partition_tree({literal}) UNION ALL SELECT {literal}::regclass) AS tree"
        );
        let rows = publisher.query(&sql).await?;
        Ok(rows.iter().any(|row| row.text(0) == table.oid.as_str())
            && rows
                .iter()
                .all(|row| self.files.get(row.text(0)).is_none_or(|file| file.as_str() == row.text(1))))
    }
}

/// The purpose of a new slot.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SlotKind {
    /// The slot stays until it is dropped.
    Permanent,
    /// The slot ends with the connection, which starts a transaction that sees exactly the commits before the slot's position.
    Snapshot,
}

/// Returns `"schema"."name"`.
pub fn qualified_name(schema: &str, name: &str) -> String {
    format!("{}.{}", quote_identifier(schema), quote_identifier(name))
}

fn literal_list(names: &[String]) -> String {
    names.iter().map(|name| quote_literal(name)).collect::<Vec<_>>().join(", ")
}

impl RemoteTable {
    /// Returns the quoted names of the published columns, separated by commas.
    pub fn column_list(&self) -> String {
        self.columns.iter().map(|name| quote_identifier(name)).collect::<Vec<_>>().join(", ")
    }

    /// Returns the COPY statement that sends the published rows and columns in text format.
    pub fn copy_statement(&self) -> String {
        let filters: Option<Vec<String>> =
            self.filters.iter().map(|filter| Some(format!("({})", filter.as_ref()?))).collect();
        let condition = filters.map(|filters| format!(" WHERE {}", filters.join(" OR "))).unwrap_or_default();
        let only = if self.is_partitioned { "" } else { "ONLY " };
        format!(
            "COPY (SELECT {} FROM {only}{}{condition}) TO STDOUT",
            self.column_list(),
            qualified_name(&self.schema, &self.name)
        )
    }
}

impl Connection {
    /// Returns those of `publications` that the server does not have.
    pub async fn missing_publications(&mut self, publications: &[String]) -> ClientResult<Vec<String>> {
        let found = self.query("SELECT pubname FROM pg_catalog.pg_publication").await?;
        Ok(publications.iter().filter(|name| found.iter().all(|row| row.text(0) != *name)).cloned().collect())
    }

    /// Returns the tables under whose names `publications` publish changes.
    pub async fn published_tables(&mut self, publications: &[String]) -> ClientResult<Vec<RemoteTable>> {
        // Version 15 added column lists and row filters, and version 18 can publish generated columns.
        let (filter, is_published) = match self.major_version() {
            ..15 => ("NULL", "a.attgenerated = ''"),
            15..18 => ("p.rowfilter", "a.attgenerated = '' AND a.attname = ANY (p.attnames)"),
            _ => ("p.rowfilter", "a.attname = ANY (p.attnames)"),
        };
        let sql = format!(
            "SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', {filter},
                    (SELECT pg_catalog.json_agg(a.attname ORDER BY a.attnum) FROM pg_catalog.pg_attribute a
                     WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped AND {is_published}),
                    (SELECT pg_catalog.json_agg(up.relid::oid::int8) FROM pg_catalog.pg_partition_ancestors(c.oid) up (relid)
                     WHERE up.relid::oid <> c.oid)
             FROM pg_catalog.pg_publication_tables p
             JOIN pg_catalog.pg_namespace n ON n.nspname = p.schemaname
             JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = p.tablename
             WHERE p.pubname IN ({})",
            literal_list(publications)
        );
        let garbled = |error: serde_json::Error| {
            ClientError::protocol(format!("the list of published tables is garbled: {error}"))
        };
        let mut tables: BTreeMap<u32, RemoteTable> = BTreeMap::new();
        for row in self.query(&sql).await? {
            let columns: Vec<String> = serde_json::from_str(row.get(5).unwrap_or("[]")).map_err(garbled)?;
            let ancestors = serde_json::from_str(row.get(6).unwrap_or("[]")).map_err(garbled)?;
            let table =
                tables.entry(serde_json::from_str(row.text(0)).map_err(garbled)?).or_insert_with(|| {
                    RemoteTable {
                        schema: row.text(1).to_owned(),
                        name: row.text(2).to_owned(),
                        columns: columns.clone(),
                        oid: row.text(0).to_owned(),
                        is_partitioned: row.flag(3),
                        filters: Vec::new(),
                        ancestors,
                    }
                });
            if table.columns != columns {
                let (schema, name) = (&table.schema, &table.name);
                let message = format!(
                    "cannot use different column lists for table \"{schema}.{name}\" in different publications"
                );
                return Err(ClientError::Connect(message));
            }
            table.filters.push(row.get(4).map(str::to_owned));
        }
        // If one publication has a partition and another its root, the changes are published as those of the root.
        Ok(tables
            .values()
            .filter(|table| !table.ancestors.iter().any(|oid| tables.contains_key(oid)))
            .cloned()
            .collect())
    }

    /// Creates a slot for `pgoutput`, and returns the position after which it has all commits.
    pub async fn create_slot(&mut self, name: &str, kind: SlotKind) -> ClientResult<Lsn> {
        let how = match kind {
            SlotKind::Permanent => "LOGICAL pgoutput NOEXPORT_SNAPSHOT",
            SlotKind::Snapshot => {
                self.query("BEGIN READ ONLY ISOLATION LEVEL REPEATABLE READ").await?;
                "TEMPORARY LOGICAL pgoutput USE_SNAPSHOT"
            }
        };
        self.query_row(&format!("CREATE_REPLICATION_SLOT {} {how}", quote_identifier(name))).await?.lsn(1)
    }

    /// Starts a transaction that sees exactly the commits before the returned position.
    pub async fn begin_at_known_position(&mut self) -> ClientResult<Lsn> {
        let process = self.query_value("SELECT pg_catalog.pg_backend_pid()").await?;
        self.create_slot(&format!("sextant_snapshot_{process}"), SlotKind::Snapshot).await
    }

    /// Drops a slot as soon as no session uses it.
    pub async fn drop_slot(&mut self, name: &str) -> ClientResult<()> {
        self.query(&format!("DROP_REPLICATION_SLOT {} WAIT", quote_identifier(name))).await.map(drop)
    }
}
