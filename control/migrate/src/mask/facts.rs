//! Reads what a database's plan depends on: its tables, labels and keys.

use std::collections::{BTreeMap, BTreeSet};

use sextant_client::Row;

use super::rule::Rule;
use crate::error::Result;
use crate::server::{OF_EXTENSION, OF_USER, RELATIONS, Server};

/// Selects the relations of extensions whose contents a dump includes, with their WHERE clauses. Jobs must not run in a branch.
pub(super) const DUMPED: &str = "SELECT u.oid, u.condition, e.extname FROM pg_extension e, unnest(e.extconfig, e.extcondition) u (oid, condition)
    WHERE e.extname <> 'pg_cron'";

const COLUMNS: &str = "WITH RECURSIVE domains (oid, base, typmod) AS (
        SELECT oid, typbasetype, typtypmod FROM pg_type WHERE typtype = 'd'
        UNION ALL SELECT d.oid, t.typbasetype, greatest(d.typmod, t.typtypmod) FROM domains d JOIN pg_type t ON t.oid = d.base WHERE t.typtype = 'd'
    )
    SELECT a.attrelid, a.attname, pg_get_expr(g.adbin, g.adrelid), a.attnotnull, t.typcategory,
        format_type(t.oid, coalesce(d.typmod, a.atttypmod)), l.label, a.attnum
    FROM pg_attribute a JOIN pg_class c ON c.oid = a.attrelid
    LEFT JOIN domains d ON d.oid = a.atttypid AND d.base NOT IN (SELECT oid FROM domains)
    JOIN pg_type t ON t.oid = coalesce(d.base, a.atttypid)
    LEFT JOIN pg_attrdef g ON a.attgenerated <> '' AND g.adrelid = a.attrelid AND g.adnum = a.attnum
    LEFT JOIN pg_seclabel l ON l.classoid = 'pg_class'::regclass AND l.objoid = a.attrelid AND l.objsubid = a.attnum
    WHERE c.oid >= 16384 AND c.relkind IN ('r', 'p') AND a.attnum > 0 AND NOT a.attisdropped ORDER BY a.attrelid, a.attnum";

const PARENTS: &str = "SELECT inhrelid, inhparent FROM pg_inherits ORDER BY inhrelid, inhseqno";

/// A key column that is an expression has no name.
const PARTITION_KEYS: &str = "SELECT p.partrelid, p.partstrat = 'h', a.attname
    FROM pg_partitioned_table p CROSS JOIN unnest(p.partattrs::int2[]) k (number)
    LEFT JOIN pg_attribute a ON a.attrelid = p.partrelid AND a.attnum = k.number";

const FOREIGN_KEYS: &str = "SELECT k.oid, k.conname, k.conrelid, k.confrelid, a.attname, r.attname
    FROM pg_constraint k CROSS JOIN unnest(k.conkey, k.confkey) u (own, referenced)
    JOIN pg_attribute a ON a.attrelid = k.conrelid AND a.attnum = u.own
    JOIN pg_attribute r ON r.attrelid = k.confrelid AND r.attnum = u.referenced
    WHERE k.contype = 'f' AND k.conparentid = 0 ORDER BY k.oid";

/// A partial index may cover so few rows that any rule will do.
const UNIQUE_KEYS: &str = "SELECT x.oid, x.relname, i.indrelid, pg_get_indexdef(x.oid, n, false)
    FROM pg_index i JOIN pg_class x ON x.oid = i.indexrelid CROSS JOIN generate_series(1, i.indnkeyatts::int) n
    WHERE x.oid >= 16384 AND i.indisunique AND i.indisvalid AND i.indpred IS NULL AND NOT x.relispartition ORDER BY x.oid";

const RANDOM_FUNCTIONS: &str = "SELECT p.proname FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace
    WHERE n.nspname = 'anon' AND p.provolatile = 'v'";

#[derive(Debug, Default)]
pub(super) struct Facts {
    pub(super) tables: BTreeMap<u32, Table>,
    pub(super) foreign_keys: Vec<ForeignKey>,
    pub(super) unique_keys: Vec<UniqueKey>,
    /// The functions of the extension whose results differ from call to call.
    pub(super) random_functions: BTreeSet<String>,
}

#[derive(Debug, Default)]
pub(super) struct Table {
    /// The qualified and quoted name.
    pub(super) name: String,
    pub(super) columns: Vec<Column>,
    pub(super) parents: Vec<u32>,
    pub(super) is_partition: bool,
    /// `None` unless the table is partitioned.
    pub(super) partitioning: Option<Partitioning>,
    /// The WHERE clause for the table of an extension, or nothing.
    pub(super) condition: String,
    /// Whether it is the list of coordinate systems, which has no personal data.
    pub(super) is_of_postgis: bool,
    pub(super) pages: u64,
}

#[derive(Debug, Default)]
pub(super) struct Partitioning {
    pub(super) is_by_hash: bool,
    /// The key's columns. `None` stands for an expression.
    pub(super) columns: Vec<Option<String>>,
}

#[derive(Debug, Default)]
pub(super) struct Column {
    pub(super) name: String,
    pub(super) number: u32,
    /// For a generated column, the columns from which it is computed.
    pub(super) generated_from: Option<BTreeSet<String>>,
    pub(super) is_not_null: bool,
    /// The `typcategory` of the type, or of a domain's base type.
    pub(super) category: String,
    pub(super) base_type: String,
    pub(super) label: Option<String>,
}

#[derive(Debug)]
pub(super) struct ForeignKey {
    pub(super) name: String,
    pub(super) table: u32,
    pub(super) referenced: u32,
    /// Each referencing column with the column that it references.
    pub(super) columns: Vec<(String, String)>,
}

#[derive(Debug)]
pub(super) struct UniqueKey {
    pub(super) name: String,
    pub(super) table: u32,
    /// The key's columns, including those in its expressions.
    pub(super) columns: BTreeSet<String>,
}

fn oid(row: &Row, column: usize) -> u32 {
    row.text(column).parse().unwrap_or_default()
}

/// Groups rows by their first column.
fn groups(rows: &[Row]) -> impl Iterator<Item = (&Row, &[Row])> {
    rows.chunk_by(|a, b| a.text(0) == b.text(0)).map(|group| (&group[0], group))
}

impl Server {
    pub(super) async fn masking_facts(&mut self) -> Result<Facts> {
        let tables = self.tables_to_copy().await?;
        let foreign_key = |(first, all): (&Row, &[Row])| ForeignKey {
            name: first.text(1).to_owned(),
            table: oid(first, 2),
            referenced: oid(first, 3),
            columns: all.iter().map(|row| (row.text(4).to_owned(), row.text(5).to_owned())).collect(),
        };
        let unique_key = |(first, all): (&Row, &[Row])| UniqueKey {
            name: first.text(1).to_owned(),
            table: oid(first, 2),
            columns: all
                .iter()
                .filter_map(|row| Rule::of_expression(row.text(3)))
                .flat_map(|key| key.columns)
                .collect(),
        };
        let foreign_keys = groups(&self.query(FOREIGN_KEYS).await?).map(foreign_key).collect();
        let unique_keys = groups(&self.query(UNIQUE_KEYS).await?).map(unique_key).collect();
        let random_functions = self.column(RANDOM_FUNCTIONS).await?.into_iter().collect();
        Ok(Facts { tables, foreign_keys, unique_keys, random_functions })
    }

    async fn tables_to_copy(&mut self) -> Result<BTreeMap<u32, Table>> {
        let sql = format!(
            "SELECT c.oid, format('%I.%I', n.nspname, c.relname), c.relispartition, d.condition, d.extname = 'postgis', c.relpages
             FROM {RELATIONS} LEFT JOIN ({DUMPED}) d ON d.oid = c.oid
             WHERE c.relkind IN ('r', 'p') AND {OF_USER} AND (d.oid IS NOT NULL OR NOT {OF_EXTENSION})"
        );
        let table = |row: &Row| Table {
            name: row.text(1).to_owned(),
            is_partition: row.flag(2),
            condition: row.text(3).to_owned(),
            is_of_postgis: row.flag(4),
            pages: row.text(5).parse().unwrap_or_default(),
            ..Table::default()
        };
        let mut tables: BTreeMap<u32, Table> =
            self.query(&sql).await?.iter().map(|row| (oid(row, 0), table(row))).collect();
        let mut add = |rows: Vec<Row>, to: fn(&mut Table, &Row)| {
            for row in &rows {
                tables.get_mut(&oid(row, 0)).into_iter().for_each(|table| to(table, row));
            }
        };
        add(self.query(COLUMNS).await?, |table, row| {
            table.columns.push(Column {
                name: row.text(1).to_owned(),
                number: oid(row, 7),
                generated_from: row
                    .get(2)
                    .map(|sql| Rule::of_expression(sql).map(|of| of.columns).unwrap_or_default()),
                is_not_null: row.flag(3),
                category: row.text(4).to_owned(),
                base_type: row.text(5).to_owned(),
                label: row.get(6).map(str::to_owned),
            });
        });
        add(self.query(PARENTS).await?, |table, row| table.parents.push(oid(row, 1)));
        add(self.query(PARTITION_KEYS).await?, |table, row| {
            let partitioning = table.partitioning.get_or_insert_default();
            partitioning.is_by_hash = row.flag(1);
            partitioning.columns.push(row.get(2).map(str::to_owned));
        });
        Ok(tables)
    }
}
