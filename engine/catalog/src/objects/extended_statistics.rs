//! Extended statistics: what CREATE STATISTICS named, which is kept and shown. Plans do without.
//!
//! They are kept as comments of their table in `pg_description`, under the catalog's table of statistics.

use std::sync::Arc;

use serde_json::{from_str, json};

use super::comment::Commented;
use crate::model::{CatalogView, TableInfo};

/// The catalog's table of them.
pub const PG_STATISTIC_EXT: u32 = 3381;

/// One of them.
#[derive(Debug, Clone)]
pub struct Statistics {
    pub oid: u32,
    pub table: Arc<TableInfo>,
    pub namespace: u32,
    pub name: String,
    /// `d`, `f`, `m` and `e`, as `stxkind` has them.
    pub kinds: String,
    /// Columns from 1.
    pub columns: Vec<i16>,
    /// Expressions, as the catalog keeps them.
    pub expressions: Vec<String>,
}

impl Statistics {
    /// What they are kept under.
    pub fn place(&self) -> Commented {
        Commented::Statistics(self.table.oid, self.oid)
    }

    /// What is kept there.
    pub fn text(&self) -> String {
        json!([self.namespace, self.name, self.kinds, self.columns, self.expressions]).to_string()
    }

    fn read(table: &Arc<TableInfo>, oid: u32, text: &str) -> Option<Statistics> {
        let (namespace, name, kinds, columns, expressions): (u32, String, String, Vec<i16>, Vec<String>) =
            from_str(text).ok()?;
        Some(Statistics { oid, table: table.clone(), namespace, name, kinds, columns, expressions })
    }

    /// Those of a column go with it.
    fn is_whole(&self) -> bool {
        let is_there = |n: &i16| {
            let place = usize::try_from(*n - 1).ok();
            place.and_then(|n| self.table.columns.get(n)).is_some_and(|column| !column.dropped)
        };
        self.columns.iter().all(is_there)
    }
}

impl CatalogView {
    /// All of them, the oldest first.
    pub fn statistics(&self) -> Vec<Statistics> {
        let of = self.comments().filter(|((class, ..), _)| *class == PG_STATISTIC_EXT);
        let read =
            of.filter_map(|((_, table, oid), text)| Statistics::read(self.table(*table)?, *oid as u32, text));
        let mut all: Vec<Statistics> = read.filter(Statistics::is_whole).collect();
        all.sort_by_key(|one| one.oid);
        all
    }
}
