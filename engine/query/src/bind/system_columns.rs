//! Binds system columns such as `ctid` and `xmin`. Clients use `xmin` to detect that a row has been modified.

use sextant_catalog::query_layer::FIRST_SYSTEM_VIEW_OID;
use sextant_catalog::{FIRST_USER_OID, Relation, row_versions};
use sextant_expr::Expr;
use sextant_values::cast::Context;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::locking::{is_id, is_table};
use super::{Binder, Scope, TypedExpr};

pub(super) const NAMES: [&str; 6] = sextant_functions::SYSTEM_COLUMNS;

/// Whether `name` is the name of a system column, which no table column may use.
pub fn is_system_column(name: &str) -> bool {
    NAMES.contains(&name)
}

/// Whether SQL text has an identifier that is the name of a system column.
pub fn may_mention_system_columns(source: &str) -> bool {
    // Most texts need no tokenizing: such an identifier ends in one of these ways, or has Unicode escapes.
    let is_suspect = |bytes: &[u8]| {
        // Setting this bit turns a letter into lower case, and changes neither `&` nor `"`.
        let lower = [bytes[0] | 0x20, bytes[1] | 0x20, bytes[2] | 0x20, bytes[3] | 0x20];
        matches!(&lower, [b'&', b'"', ..] | b"ctid" | b"eoid" | b"xmin" | b"xmax" | b"cmin" | b"cmax")
    };
    source.as_bytes().windows(4).any(is_suspect)
        && sextant_parser::has_token(source, |token| NAMES.iter().any(|name| token.is_name(name)))
}

impl Binder<'_> {
    /// Returns the aliases of the FROM items that have system columns and match the qualifier `table`.
    fn tables_with_system_columns<'s>(&self, table: Option<&str>, scope: &'s Scope) -> Vec<&'s str> {
        // OLD and NEW in RETURNING do not make an unqualified name ambiguous.
        let is_row_version =
            |c: &super::ScopeColumn| c.is_qualified_only && scope.nullable_tables.contains(&c.table_alias);
        let named = scope.columns.iter().filter(|c| {
            !c.name.is_empty() && table.map_or_else(|| !is_row_version(c), |table| c.table_alias == table)
        });
        let mut items: Vec<_> = named
            .filter(|c| c.item_oid != 0 && c.item_oid == c.table_oid)
            .map(|c| (c.table_alias.as_str(), c.item_oid))
            .collect();
        items.sort_unstable();
        items.dedup();
        // A built-in view may stand for one of PostgreSQL's catalog tables.
        if !matches!(items[..], [(_, oid)] if oid < FIRST_USER_OID) {
            items.retain(|(_, oid)| !matches!(self.catalog_snapshot.relation(*oid), Some(Relation::View(_))));
        }
        items.into_iter().map(|(alias, _)| alias).collect()
    }

    /// Binds a system column of a table in `scope`. Returns `None` if the name does not refer to one.
    pub(super) fn system_column(
        &mut self,
        (table, name): (Option<&str>, &str),
        scope: &Scope,
    ) -> Option<SqlResult<TypedExpr>> {
        if !NAMES.contains(&name) {
            return None;
        }
        let table = match self.tables_with_system_columns(table, scope)[..] {
            [only] => Some(only),
            // Earlier releases stored definitions with such references, and a rule reads its table through a subquery.
            _ if self.source.is_none() || self.has_rule_text => table,
            [] => return None,
            _ => {
                let message = format!("column reference \"{name}\" is ambiguous");
                return Some(Err(SqlError::new(sqlstate::AMBIGUOUS_COLUMN, message)));
            }
        };
        // In a null-extended row of an outer join, the row ID is NULL and so are the system columns.
        let nullable_id = scope
            .hidden(table, is_id)
            .filter(|n| scope.nullable_tables.contains(&scope.columns[*n].table_alias));
        let constant = |datum, ty| {
            let Some(id) = nullable_id else { return Some(Ok(TypedExpr::new(Expr::Const(datum), ty))) };
            let when = (Expr::IsNull(true, Box::new(Expr::Column(id))), Expr::Const(datum));
            Some(Ok(TypedExpr::new(Expr::Case(vec![when], Box::new(Expr::Const(Datum::Null))), ty)))
        };
        let owner = scope.table_oid(table);
        if let Some(of) = owner.and_then(|oid| self.catalog_snapshot.table(oid))
            && of.is_foreign
            && name != "tableoid"
        {
            return Some(Err(super::foreign_table::unsupported_for(
                &format!("the system column {name}"),
                of,
            )));
        }
        // A policy needs no privileges on the columns of its table, and clears their numbers.
        let of_owner = || scope.columns.iter().filter(|c| Some(c.table_oid) == owner && c.attnum > 0);
        if let Some(beside) =
            of_owner().find(|c| Some(&*c.table_alias) == table).or_else(|| of_owner().next())
        {
            self.use_system_column(beside);
        }
        if let (Some(owner), true) = (owner, self.sees_inserted) {
            match name {
                "xmin" => return Some(self.call("_xmin_of_new_row", Vec::new())),
                "xmax" => return Some(self.call("_xmax_of_new_row", Vec::new())),
                "tableoid" => return Some(self.table_of_new_row(owner)),
                "ctid" => return Some(self.call("_ctid_of_new_row", Vec::new())),
                _ => return Some(self.command_of_new_row(owner)),
            }
        }
        if name == "tableoid" {
            return match (scope.hidden(table, is_table), owner) {
                (Some(n), _) => Some(self.coerce(scope.column_ref(n), SqlType::OID, Context::Explicit)),
                (None, Some(oid)) if scope.lacks_table_oid => Some(self.table_of_stored_row(oid)),
                (None, Some(oid)) => constant(Datum::Oid(oid), SqlType::OID),
                (None, None) => None,
            };
        }
        let Some(place) = scope.hidden(table, is_id) else {
            return self.catalog_version_column((table?, name), scope);
        };
        let of = match scope.hidden(table, is_table) {
            Some(n) => match self.coerce(scope.column_ref(n), SqlType::OID, Context::Explicit) {
                Ok(typed) => typed,
                Err(error) => return Some(Err(error)),
            },
            None => TypedExpr::new(Expr::Const(Datum::Oid(scope.columns[place].table_oid)), SqlType::OID),
        };
        let value = match name {
            "ctid" => Ok(TypedExpr::new(Expr::Column(place), SqlType::TID)),
            "xmin" => self.call("_xmin_of_row", vec![of.clone(), scope.column_ref(place)]),
            "cmin" | "cmax" => self.call("_cmin_of_row", vec![of.clone(), scope.column_ref(place)]),
            _ => return constant(Datum::Oid(0), SqlType::XID),
        };
        Some(value.and_then(|value| self.refused_for_foreign_rows(value, scope.columns[place].table_oid, of)))
    }

    /// Binds `xmin`, `xmax`, `cmin` or `cmax` of a system catalog. Its rows are computed, so they have no `ctid`.
    fn catalog_version_column(
        &mut self,
        (table, name): (&str, &str),
        scope: &Scope,
    ) -> Option<SqlResult<TypedExpr>> {
        let is_its = |c: &super::ScopeColumn| {
            c.table_alias == table && c.attnum > 0 && (1..FIRST_SYSTEM_VIEW_OID).contains(&c.item_oid)
        };
        let first = scope.columns.iter().position(is_its).filter(|_| name != "ctid")?;
        if name == "xmax" {
            let when = (Expr::IsNull(true, Box::new(Expr::Column(first))), Expr::Const(Datum::Oid(0)));
            return Some(Ok(TypedExpr::new(
                Expr::Case(vec![when], Box::new(Expr::Const(Datum::Null))),
                SqlType::XID,
            )));
        }
        let catalog = scope.columns[first].item_oid;
        let columns = self
            .catalog_snapshot
            .query_layer()
            .ok()?
            .relation_columns_in(self.catalog_version().unwrap_or_default(), catalog)
            .unwrap_or_default();
        // The query may have given the columns other names.
        let place = |key: &&str| {
            let number = columns.iter().position(|(name, _)| name == key)? as i16 + 1;
            scope.columns.iter().position(|c| is_its(c) && c.attnum == number)
        };
        let mut key: Vec<usize> = row_versions::key_columns(catalog).iter().map_while(place).collect();
        if key.is_empty() {
            key.push(first);
        }
        let catalog = TypedExpr::constant(Datum::Oid(catalog), SqlType::OID);
        let args = std::iter::once(catalog).chain(key.into_iter().map(|n| scope.column_ref(n))).collect();
        Some(self.call(if name == "xmin" { "_xmin_of_catalog_row" } else { "_cmin_of_catalog_row" }, args))
    }

    /// Binds `tableoid` for an inserted row. For a partitioned table, this is the partition that the row is routed to.
    fn table_of_new_row(&mut self, owner: u32) -> SqlResult<TypedExpr> {
        let table = TypedExpr::new(Expr::Const(Datum::Oid(owner)), SqlType::OID);
        let Some(divided) = self.catalog_snapshot.table(owner).filter(|table| table.partitioning.is_some())
        else {
            return Ok(table);
        };
        let values = divided.columns.iter().enumerate().map(|(n, c)| TypedExpr::new(Expr::Column(n), c.ty));
        self.call("_table_of_new_row", [table].into_iter().chain(values).collect())
    }

    /// Binds `cmin` or `cmax` for an inserted row.
    fn command_of_new_row(&mut self, owner: u32) -> SqlResult<TypedExpr> {
        let (table, id) = (self.table_of_new_row(owner)?, self.call("_ctid_of_new_row", Vec::new())?);
        self.call("_cmin_of_row", vec![table, TypedExpr::new(id.expr, SqlType::INT8)])
    }

    /// Derives `tableoid` from the values of a row. These identify a partition, but not a child table.
    fn table_of_stored_row(&mut self, owner: u32) -> SqlResult<TypedExpr> {
        let hierarchy = self.catalog_snapshot.table(owner).and_then(|table| self.visible_hierarchy(table));
        if hierarchy.is_some_and(|hierarchy| hierarchy.is_inheritance) {
            return Err(SqlError::unsupported("tableoid in a policy on a table with child tables"));
        }
        self.table_of_new_row(owner)
    }
}
