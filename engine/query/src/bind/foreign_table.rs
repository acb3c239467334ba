//! Binds foreign tables and foreign partitions in FROM, and as the targets of INSERT, UPDATE and DELETE.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_expr::Expr;
use sextant_expr::foreign::{ForeignRelation, ForeignScan};
use sextant_expr::rel::Rel;
use sextant_tables::txn::TableLock;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::locking::Locks;
use super::returning::Returning;
use super::{Binder, Scope, TypedExpr};

/// Returns the error for something that only local tables support. `what` completes "is not supported for foreign tables".
pub(super) fn unsupported_for(what: &str, table: &TableInfo) -> SqlError {
    let message = format!("{what} is not supported for foreign tables");
    SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).table(table.name.clone())
}

impl Binder<'_> {
    /// Resolves a foreign table for the role whose privileges apply to the part that is being bound.
    pub fn foreign_relation(&mut self, table: &Arc<TableInfo>) -> SqlResult<Arc<ForeignRelation>> {
        let view = &self.catalog_snapshot;
        if self.notes.is_none() {
            self.ctx.check_foreign_tables_allowed()?;
        }
        // The binder does not keep the role of a superuser, who has all privileges.
        let owner =
            || view.view_privilege_role(self.within.last()?).filter(|owner| view.is_superuser(*owner));
        let role = self.whose.or_else(owner).unwrap_or(self.ctx.role());
        let relation = ForeignRelation::new(view, table.clone(), role)?;
        Ok(Arc::new(ForeignRelation { domains: self.column_domains(table)?, ..relation }))
    }

    /// Returns `table` if it is a foreign table, or else its foreign partitions.
    fn foreign_tables_in(&self, table: &Arc<TableInfo>) -> Vec<Arc<TableInfo>> {
        match self.catalog_snapshot.partitions(table) {
            Some(partitions) => partitions.foreign_leaves(),
            None => table.is_foreign.then(|| table.clone()).into_iter().collect(),
        }
    }

    pub(super) fn foreign_relations_in(
        &mut self,
        table: &Arc<TableInfo>,
    ) -> SqlResult<Vec<Arc<ForeignRelation>>> {
        self.foreign_tables_in(table).iter().map(|one| self.foreign_relation(one)).collect()
    }

    /// Makes a system column of the table `oid` fail for the rows of its foreign partitions. `partition` is a row's `tableoid`.
    pub(super) fn refused_for_foreign_rows(
        &mut self,
        column: TypedExpr,
        oid: u32,
        partition: TypedExpr,
    ) -> SqlResult<TypedExpr> {
        if self.catalog_snapshot.table(oid).is_none_or(|table| self.foreign_tables_in(table).is_empty()) {
            return Ok(column);
        }
        let is_local = self.call("_has_system_columns", vec![partition])?.expr;
        let guarded = Expr::Case(vec![(is_local, column.expr)], Box::new(Expr::Const(Datum::Null)));
        Ok(TypedExpr::new(guarded, column.ty))
    }

    /// Adds the scans of foreign partitions to that of their partitioned table, which stands only for the local ones.
    pub(super) fn with_foreign_partitions(
        &mut self,
        mut local: Rel,
        lock: TableLock,
        scans: impl Iterator<Item = ForeignScan>,
    ) -> Rel {
        let Rel::Partitions { of, inputs, width } = &mut local else { return local };
        for scan in scans {
            let (leaf, null) = (&scan.relation.table, || Expr::Const(Datum::Null));
            let places = of.parent_table.column_map_to(leaf);
            let mut columns: Vec<Expr> = places.iter().map(|at| at.map_or_else(null, Expr::Column)).collect();
            if *width > columns.len() {
                let location = if scan.with_id { Expr::Column(leaf.columns.len()) } else { null() };
                columns.extend([location, Expr::Const(Datum::Int8(leaf.oid.into()))]);
            }
            // The planner's locks cover only scans of local tables.
            let levels = self.catalog_snapshot.partition_ancestors(leaf.oid).into_iter();
            self.table_locks
                .extend(levels.take_while(|oid| *oid != of.parent_table.oid).map(|oid| (oid, lock)));
            inputs.push(Rel::Project(Box::new(scan.into_rel()), columns));
        }
        local
    }

    /// Binds a scan of a foreign table. The server takes the row locks.
    pub(super) fn foreign_rows(
        &mut self,
        table: &Arc<TableInfo>,
        alias: &str,
        locks: &Locks<'_>,
    ) -> SqlResult<(Rel, Scope)> {
        let scan = ForeignScan::new(self.foreign_relation(table)?, alias.to_owned(), locks.lock_for(alias));
        Ok((scan.into_rel(), Scope::for_table(table, alias)))
    }
}

impl super::view::DmlTarget {
    /// Returns the target if it is a foreign table, or else one of its foreign partitions.
    pub(super) fn foreign_target(&self, returning: &Returning) -> SqlResult<Option<Arc<ForeignRelation>>> {
        match self.table.is_foreign && returning.has_versions {
            true => Err(unsupported_for("OLD or NEW in RETURNING", &self.table)),
            false => Ok(self.foreign.first().cloned()),
        }
    }
}
