//! Lists the tables of a database, and computes checksums that depend neither on the order of rows nor on the server.

use std::collections::BTreeMap;

use serde::Serialize;
use sextant_client::{Row, qualified_name};

use crate::error::Result;
use crate::server::{OF_USER, RELATIONS, Server};

/// The number of small tables that are read in one round trip.
const BATCH_TABLES: usize = 50;
/// The estimated number of rows from which a scan takes longer than a round trip.
const LARGE_ROWS: u32 = 10_000;

/// The name of the extension to which the relation `c` belongs, as the column `e.extname`.
pub(crate) const JOIN_EXTENSION: &str =
    "LEFT JOIN (SELECT objid, extname FROM pg_depend JOIN pg_extension x ON x.oid = refobjid
    WHERE classid = 'pg_class'::regclass AND deptype = 'e') e ON e.objid = c.oid";

#[derive(Debug, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum Contents {
    Read { rows: u64, checksum: String },
    Unreadable { error: String },
}

impl Contents {
    fn from_row(row: &Row) -> Contents {
        Contents::Read { rows: row.text(0).parse().unwrap_or_default(), checksum: row.text(1).to_owned() }
    }

    /// Whether both were read, and are the same.
    pub(crate) fn matches(&self, other: &Contents) -> bool {
        self == other && matches!(self, Contents::Read { .. })
    }
}

/// A table that is compared and copied as a whole. That includes its partitions, because the two sides may put a row into
/// different hash partitions. Only where some partitions are unlogged and others are not, each stands for itself.
#[derive(Debug, Clone)]
pub(crate) struct Table {
    pub(crate) name: String,
    /// The table as an item of FROM.
    pub(crate) scanned: String,
    /// The names of the table and of its partitions.
    pub(crate) members: Vec<String>,
    /// The columns that are not generated, separated by commas.
    pub(crate) stored_columns: String,
    /// An expression for the hash of a row, which is not negative.
    pub(crate) row_hash: String,
    pub(crate) is_unlogged: bool,
    pub(crate) is_large: bool,
}

/// Returns the tables of the source and of the target, except those of extensions.
pub(crate) async fn list_tables(
    source: &mut Server,
    target: &mut Server,
) -> Result<(Vec<Table>, Vec<Table>)> {
    let is_single_byte = "pg_encoding_max_length(pg_char_to_encoding(getdatabaseencoding())) = 1";
    let reorders = source.is_true(is_single_byte).await? || target.is_true(is_single_byte).await?;
    // Some types sort their keys by length and bytes. A single-byte encoding can parse the bytes of UTF-8, and so gets its order.
    let in_utf8_order = "convert_from(convert_to(convert_from(convert_to(%s::text, ''UTF8''), getdatabaseencoding())::%s::text, getdatabaseencoding()), ''UTF8'')";
    // The versions have different keywords, so all names are quoted.
    let column = r#"'"' || replace(attname, '"', '""') || '"'"#;
    let sql = format!(
        "SELECT format('%I.%I', n.nspname, c.relname), coalesce(pg_partition_root(c.oid)::oid, c.oid), c.relispartition, c.relkind = 'p',
                c.relpersistence = 'u', c.reltuples > {LARGE_ROWS}, n.nspname, a.stored, a.hashed, c.relname
         FROM {RELATIONS} {JOIN_EXTENSION} LEFT JOIN (
             SELECT attrelid, string_agg({column}, ', ' ORDER BY attnum) FILTER (WHERE attgenerated = '') AS stored,
                    string_agg(CASE WHEN {reorders} AND ltrim(base.typname, '_') IN ('jsonb', 'hstore', 'tsvector')
                               THEN format('{in_utf8_order}', {column}, base.oid::regtype) ELSE {column} END, ', ' ORDER BY attnum) AS hashed
             FROM pg_attribute LEFT JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_type base ON base.oid = coalesce(nullif(t.typbasetype, 0), t.oid)
             WHERE attrelid >= 16384 AND attnum > 0 AND NOT attisdropped GROUP BY attrelid) a ON a.attrelid = c.oid
         WHERE {OF_USER} AND c.relkind IN ('r', 'p') AND e.extname IS NULL"
    );
    let (in_source, in_target) = tokio::join!(source.query(&sql), target.query(&sql));
    Ok((group_partitions(&in_source?), group_partitions(&in_target?)))
}

fn group_partitions(relations: &[Row]) -> Vec<Table> {
    let alone = |row: &Row| Table {
        name: row.text(0).to_owned(),
        scanned: format!(
            "{}{}",
            if row.flag(3) { "" } else { "ONLY " },
            qualified_name(row.text(6), row.text(9))
        ),
        members: vec![row.text(0).to_owned()],
        stored_columns: row.text(7).to_owned(),
        row_hash: hash_of(&format!("ROW({})::text", row.text(8))),
        is_unlogged: row.flag(4),
        is_large: row.flag(5),
    };
    let (mut trees, mut tables) = (BTreeMap::<&str, Vec<&Row>>::new(), Vec::new());
    for row in relations {
        trees.entry(row.text(1)).or_default().push(row);
    }
    for tree in trees.values() {
        let leaves: Vec<Table> = tree.iter().copied().filter(|row| !row.flag(3)).map(alone).collect();
        let is_unlogged = leaves.iter().any(|leaf| leaf.is_unlogged);
        match tree.iter().find(|row| !row.flag(2)) {
            Some(root) if leaves.iter().all(|leaf| leaf.is_unlogged == is_unlogged) => tables.push(Table {
                members: tree.iter().map(|row| row.text(0).to_owned()).collect(),
                is_unlogged,
                is_large: leaves.iter().any(|leaf| leaf.is_large),
                ..alone(root)
            }),
            _ => tables.extend(leaves),
        }
    }
    tables.sort_by(|a, b| a.name.cmp(&b.name));
    tables
}

/// Returns an expression for 60 bits of the hash of a text.
pub(crate) fn hash_of(text: &str) -> String {
    format!("('x' || left(md5(convert_to({text}, 'UTF8')), 15))::bit(60)::int8")
}

/// Splits tables into the groups that are read in one round trip.
pub(crate) fn batches(tables: &[Table]) -> impl Iterator<Item = &[Table]> {
    tables.chunk_by(|a, b| !a.is_large && !b.is_large).flat_map(|run| run.chunks(BATCH_TABLES))
}

impl Server {
    /// Counts the rows of each table and adds up their hashes, in the open transaction. It locks one table at a time.
    pub(crate) async fn contents(&mut self, tables: &[Table]) -> Result<Vec<Contents>> {
        let read = |Table { row_hash, scanned, .. }: &Table| {
            format!(
                "SAVEPOINT scan; SELECT count(*), coalesce(sum({row_hash}), 0) FROM {scanned}; ROLLBACK TO scan; RELEASE scan;"
            )
        };
        if let Ok(rows) = self.attempt(&tables.iter().map(read).collect::<String>()).await? {
            return Ok(rows.iter().map(Contents::from_row).collect());
        }
        let mut contents = Vec::new();
        for table in tables {
            match self.attempt(&read(table)).await? {
                Ok(rows) => contents.extend(rows.iter().map(Contents::from_row)),
                Err(error) => contents.push(Contents::Unreadable { error }),
            }
        }
        Ok(contents)
    }
}
