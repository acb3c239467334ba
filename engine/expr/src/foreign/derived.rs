//! Joins and groupings that a server computes. The result is a scan of a table that exists only in the plan, so it can be joined,
//! grouped and limited again. Its columns are named `c1`, `c2` and so on, and its inputs are subqueries, which the server flattens.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_catalog::{ColumnInfo, ForeignTable, TableInfo};
use sextant_values::{Datum, SqlType};

use super::remote_sql::Conversion;
use super::{ForeignRelation, ForeignScan, RemoteSql};
use crate::Expr;
use crate::rel::{AggregateCall, JoinKind};

fn column_name(n: usize) -> String {
    format!("c{}", n + 1)
}

/// Returns the list of aliases for these zero-based columns, or nothing if there are none.
fn aliases(columns: impl Iterator<Item = usize>) -> String {
    let names: Vec<String> = columns.map(column_name).collect();
    if names.is_empty() { String::new() } else { format!("({})", names.join(", ")) }
}

impl ForeignScan {
    /// Whether the rows need nothing that a larger query would lose: locks, row locations or checks of domains.
    fn can_be_input(&self) -> bool {
        self.locking.is_none() && !self.with_id && self.relation.domains.is_empty()
    }

    fn column_types(&self) -> impl Iterator<Item = SqlType> {
        self.relation.table.columns.iter().map(|column| column.ty)
    }

    /// Returns a relation on this scan's server that has columns of these types.
    fn derived_relation(&self, name: String, types: impl Iterator<Item = SqlType>) -> ForeignRelation {
        let column = |(n, ty)| ColumnInfo {
            name: column_name(n),
            ty,
            declared: None,
            not_null: false,
            default: None,
            generated: false,
            identity: None,
            missing: Datum::Null,
            dropped: false,
            merged: false,
        };
        let (own, columns) = (&self.relation, types.enumerate().map(column).collect());
        ForeignRelation {
            table: Arc::new(TableInfo { name, columns, statistics: None, ..TableInfo::clone(&own.table) }),
            definition: ForeignTable { column_options: BTreeMap::new(), ..own.definition.clone() },
            server: own.server.clone(),
            role: own.role,
            domains: Vec::new(),
        }
    }

    fn derived(relation: ForeignRelation, source: RemoteSql, columns: Vec<usize>) -> ForeignScan {
        let alias = relation.table.name.clone();
        ForeignScan {
            columns,
            clauses: source,
            is_derived: true,
            ..ForeignScan::new(Arc::new(relation), alias, None)
        }
    }

    /// Appends the scan as a subquery, whose columns follow `before` others.
    fn write_as_input(&self, alias: &str, before: usize, sql: &mut RemoteSql) {
        sql.push_text(format!("({}", self.query_head("")));
        sql.append(&self.clauses);
        sql.push_text(format!(") {alias}{}", aliases(self.columns.iter().map(|n| before + n))));
    }

    /// Returns the join with `right` as one scan, if their server can compute it. Its rows have the columns of both scans, which
    /// `keys` and `filter` refer to. The rows of a semi or anti join have NULL in those of `right`.
    #[must_use]
    pub fn joined(
        &self,
        right: &ForeignScan,
        kind: JoinKind,
        keys: &[(Expr, Expr, SqlType)],
        filter: Option<&Expr>,
    ) -> Option<ForeignScan> {
        let session = |scan: &ForeignScan| (scan.relation.server.oid, scan.relation.role);
        // A join without an equality may have far more rows than its inputs.
        (self.can_be_input() && right.can_be_input() && session(self) == session(right) && !keys.is_empty())
            .then_some(())?;
        let name = format!("({}) JOIN ({})", self.relation.table.name, right.relation.table.name);
        let relation = self.derived_relation(name, self.column_types().chain(right.column_types()));
        let [start, between, on, end] = match kind {
            JoinKind::Inner => ["", " JOIN ", " ON ", ""],
            JoinKind::Left => ["", " LEFT JOIN ", " ON ", ""],
            JoinKind::Full => ["", " FULL JOIN ", " ON ", ""],
            JoinKind::Semi => ["(SELECT * FROM ", " WHERE EXISTS (SELECT 1 FROM ", " WHERE ", ")) r"],
            JoinKind::Anti => ["(SELECT * FROM ", " WHERE NOT EXISTS (SELECT 1 FROM ", " WHERE ", ")) r"],
        };
        let mut sql = RemoteSql::default();
        sql.push_text(start);
        self.write_as_input("r1", 0, &mut sql);
        sql.push_text(between);
        right.write_as_input("r2", self.width(), &mut sql);
        for (n, (left, right, ty)) in keys.iter().enumerate() {
            sql.push_text(if n == 0 { on } else { " AND " });
            sql.push_key(left, *ty, (&relation, Conversion::Cast)).then(|| sql.push_text(" = "))?;
            sql.push_key(right, *ty, (&relation, Conversion::Cast)).then_some(())?;
        }
        filter.is_none_or(|filter| sql.push_join_filter(filter, &relation)).then(|| sql.push_text(end))?;
        let of_right = right.columns.iter().filter(|_| !kind.outputs_left_only()).map(|n| self.width() + n);
        Some(ForeignScan::derived(relation, sql, self.columns.iter().copied().chain(of_right).collect()))
    }

    /// Returns the groups of this scan's rows as one scan, if the server can compute them. Its rows have the keys and then the
    /// results of the calls. Without keys, there is always one row.
    #[must_use]
    pub fn grouped(&self, keys: &[(Expr, SqlType)], calls: &[AggregateCall]) -> Option<ForeignScan> {
        let width = keys.len() + calls.len();
        (self.can_be_input() && width > 0).then_some(())?;
        let (input, mut sql) =
            (self.derived_relation(String::new(), self.column_types()), RemoteSql::default());
        for n in 0..width {
            sql.push_text(if n == 0 { "(SELECT " } else { ", " });
            let is_written = match keys.get(n) {
                Some((key, ty)) => sql.push_key(key, *ty, (&input, Conversion::Output)),
                None => sql.push_aggregate(&calls[n - keys.len()], &input),
            };
            is_written.then_some(())?;
        }
        sql.push_text(" FROM ");
        self.write_as_input("r1", 0, &mut sql);
        (1..=keys.len())
            .for_each(|n| sql.push_text(format!("{}{n}", if n == 1 { " GROUP BY " } else { ", " })));
        sql.push_text(format!(") r{}", aliases(0..width)));
        let types = keys.iter().map(|(_, ty)| *ty).chain(calls.iter().map(|call| call.result_type));
        let name = format!("Aggregate on ({})", self.relation.table.name);
        let relation = self.derived_relation(name, types.map(SqlType::without_modifier));
        Some(ForeignScan::derived(relation, sql, (0..width).collect()))
    }
}
