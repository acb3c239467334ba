//! Builds the scope of a query, and finds the columns in it.

use sextant_catalog::{ColumnInfo, TableInfo};
use sextant_expr::Expr;
use sextant_session::ValueDomain;
use sextant_values::{SqlError, SqlResult, SqlType, sqlstate};

use super::{Scope, ScopeColumn, TypedExpr, undefined_column};

impl ScopeColumn {
    /// Returns a column that no name resolves to.
    pub(super) fn unnamed(ty: SqlType) -> ScopeColumn {
        ScopeColumn {
            table_alias: String::new(),
            name: String::new(),
            ty,
            table_oid: 0,
            item_oid: 0,
            attnum: 0,
            is_qualified_only: true,
            is_function_value: false,
            target_use: None,
            virtual_value: None,
            domain: ValueDomain::Base,
        }
    }
}

impl Scope {
    /// Returns the scope of a table's columns under an alias.
    pub fn for_table(table: &TableInfo, alias: &str) -> Scope {
        Scope::of_columns(&table.columns, alias, table.oid)
    }

    /// Returns the scope of a list of column definitions under an alias.
    pub(crate) fn of_columns(columns: &[ColumnInfo], alias: &str, oid: u32) -> Scope {
        let columns = columns.iter().enumerate().map(|(n, c)| ScopeColumn {
            table_alias: alias.to_owned(),
            name: if c.dropped { String::new() } else { c.name.clone() },
            ty: c.ty,
            table_oid: oid,
            item_oid: oid,
            attnum: n as i16 + 1,
            is_qualified_only: c.dropped,
            is_function_value: false,
            target_use: None,
            virtual_value: None,
            domain: ValueDomain::declared(c.declared.as_deref()),
        });
        Scope { columns: columns.collect(), ..Scope::default() }
    }

    /// Returns the columns that `*` expands to.
    pub(super) fn star_columns(&self) -> Vec<usize> {
        let all = || (0..self.columns.len()).filter(|n| !self.columns[*n].is_qualified_only).collect();
        self.order.clone().unwrap_or_else(all)
    }

    /// Moves `first` to the start of the expansion of `*`, and omits the columns that were merged into them.
    pub(super) fn show_first(&mut self, first: Vec<usize>) {
        let shown = self
            .star_columns()
            .into_iter()
            .filter(|n| !self.columns[*n].is_qualified_only && !first.contains(n));
        let order = first.iter().copied().chain(shown.collect::<Vec<_>>()).collect();
        self.order = Some(order);
    }

    /// Concatenates the scopes of two relations.
    pub(super) fn beside(mut self, right: Scope) -> Scope {
        if self.order.is_some() || right.order.is_some() {
            let (width, mut order) = (self.columns.len(), self.star_columns());
            order.extend(right.star_columns().into_iter().map(|n| n + width));
            self.order = Some(order);
        }
        self.columns.extend(right.columns);
        self.nullable_tables.extend(right.nullable_tables);
        self
    }

    /// Finds a hidden column of a table, if the scan includes it.
    pub(super) fn hidden(&self, table: Option<&str>, is_it: fn(&ScopeColumn) -> bool) -> Option<usize> {
        let is_its = |column: &ScopeColumn| table.is_none_or(|table| column.table_alias == table);
        self.columns.iter().position(|column| is_it(column) && is_its(column))
    }

    /// Resolves a column name, optionally qualified by a table, to its position.
    pub fn resolve_column(&self, table: Option<&str>, name: &str) -> SqlResult<usize> {
        let fits = |c: &ScopeColumn| match table {
            Some(table) => c.table_alias == table && c.name == name,
            None => c.name == name && !c.is_qualified_only,
        };
        let mut found = self.columns.iter().enumerate().filter(|(_, c)| fits(c)).map(|(n, _)| n);
        match (found.next(), found.next(), table) {
            (Some(n), None, _) => Ok(n),
            (Some(_), Some(_), _) => Err(SqlError::new(
                sqlstate::AMBIGUOUS_COLUMN,
                format!("column reference \"{name}\" is ambiguous"),
            )),
            (None, _, None) => Err(undefined_column(name)),
            (None, _, Some(table)) if self.columns.iter().any(|c| c.table_alias == table) => Err(
                SqlError::new(sqlstate::UNDEFINED_COLUMN, format!("column {table}.{name} does not exist")),
            ),
            (None, _, Some(table)) => Err(SqlError::new(
                sqlstate::UNDEFINED_TABLE,
                format!("missing FROM-clause entry for table \"{table}\""),
            )),
        }
    }

    /// Returns the OID of the named table or, without a name, of the only table in scope. Returns `None` if that is not unique.
    pub fn table_oid(&self, table: Option<&str>) -> Option<u32> {
        let is_meant =
            |c: &&ScopeColumn| c.table_oid != 0 && table.is_none_or(|table| c.table_alias == table);
        let mut found = self.columns.iter().filter(is_meant);
        let first = found.next()?;
        found
            .all(|c| (c.table_oid, &c.table_alias) == (first.table_oid, &first.table_alias))
            .then_some(first.table_oid)
    }

    /// Returns a typed reference to column `n`.
    pub fn column_ref(&self, n: usize) -> TypedExpr {
        let column = &self.columns[n];
        let value = column.virtual_value.as_ref().map_or(Expr::Column(n), |value| value.at(n));
        TypedExpr::new(value, column.ty).with_domain(column.domain)
    }
}
