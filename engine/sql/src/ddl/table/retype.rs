//! Column type changes that leave the stored bytes unchanged, such as a longer `varchar` or a wider `numeric`.
//!
//! They need no table rewrite, so they are fast and older snapshots still see their rows. PostgreSQL skips the rewrite for the
//! same changes.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_query::expr::Expr;
use sextant_values::{Datum, SqlResult, SqlType, oids};

use crate::ddl::Ddl;
use crate::routines::plain_cx;

/// Time zones, in lower case, that never had an offset from UTC.
const ALWAYS_UTC: [&str; 6] = ["utc", "etc/utc", "gmt", "etc/gmt", "uct", "zulu"];

/// Whether every value of one type is stored with the same bytes after a cast to another.
fn keeps_bytes(from: SqlType, to: SqlType, is_utc: bool) -> bool {
    use oids::{CIDR, CITEXT, INET, TEXT, TIMESTAMP, TIMESTAMPTZ, VARBIT, VARCHAR};
    let is_same_kind = match (from.oid, to.oid) {
        (TEXT | VARCHAR | CITEXT, TEXT | VARCHAR | CITEXT) | (CIDR, INET) | (oids::BIT, VARBIT) => true,
        (TIMESTAMP, TIMESTAMPTZ) | (TIMESTAMPTZ, TIMESTAMP) => is_utc,
        (from, to) => from == to,
    };
    if !is_same_kind || from.typmod == to.typmod {
        return is_same_kind;
    }
    // The low 16 bits of a type modifier hold the fractional-second precision. For intervals, the high bits hold the field mask.
    let fields = |ty: SqlType| (ty.typmod >> 16) & 0x7fff;
    let digits = |ty: SqlType| (ty.typmod & 0xffff).min(6);
    match to.oid {
        // The padding of char(n) is not stored but derived from the declared length.
        _ if to.element().unwrap_or(to).oid == oids::BPCHAR => false,
        _ if to.typmod < 0 => true,
        TIMESTAMP | TIMESTAMPTZ | oids::TIME | oids::TIMETZ => digits(to) >= digits(from),
        oids::INTERVAL => fields(from) & !fields(to) == 0 && digits(to) >= digits(from),
        VARCHAR | VARBIT => from.typmod >= 0 && to.typmod >= from.typmod,
        oids::NUMERIC => {
            from.precision().zip(to.precision()).is_some_and(|(old, new)| old.1 == new.1 && old.0 <= new.0)
        }
        _ => false,
    }
}

impl Ddl<'_> {
    /// Whether `value`, the new value of column `n`, always has the same stored bytes as the old value.
    pub(crate) fn keeps_stored_bytes(&self, n: usize, value: &Expr) -> bool {
        let zone = self.ctx.setting("timezone").unwrap_or_default().to_ascii_lowercase();
        let mut value = value;
        while let Expr::Cast(cast) = value
            && keeps_bytes(cast.from, cast.to, ALWAYS_UTC.contains(&zone.as_str()))
        {
            value = &cast.expr;
        }
        *value == Expr::Column(n)
    }

    /// Changes a locked table's definition to `changed` without rewriting its rows. `values` holds the conversions of the retyped
    /// columns.
    pub(crate) async fn retype(
        &mut self,
        table: &Arc<TableInfo>,
        mut changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        let snapshot = self.txn.snapshot();
        let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let missing: Vec<Datum> = table.columns.iter().map(|column| column.missing.clone()).collect();
        for (n, value) in values {
            changed.columns[*n].missing =
                cx.eval_with_retry(&mut |eval| Ok(value.eval(&missing, eval)?.into_owned())).await?;
        }
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        for index in &mut changed.indexes {
            *index = index.with_root_and_columns(index.store.tree.root, &changed.columns);
        }
        // Find the columns that may now compare differently: their constraints and indexes must be checked or rebuilt.
        let compares =
            |ty: SqlType| (if ty.oid == oids::VARCHAR { oids::TEXT } else { ty.oid }, ty.text_order());
        let differs = |n: &usize| compares(table.columns[*n].ty) != compares(changed.columns[*n].ty);
        let others: Vec<usize> = values.iter().map(|(n, _)| *n).filter(differs).collect();
        for check in self.binder()?.row_constraints(&changed)?.checks {
            let mut columns = Vec::new();
            check.condition.collect_columns(&mut columns);
            let is_valid = changed.checks.iter().any(|stored| stored.name == check.name && stored.valid);
            if is_valid && columns.iter().any(|n| others.contains(n)) {
                self.validate_check(&changed, &check).await?;
            }
        }
        let changed = self.db.catalog.alter_table(self.txn, table, changed).await?;
        let stale = changed.indexes.iter().filter(|index| index.inputs.iter().any(|n| others.contains(n)));
        let stale: Vec<u32> = stale.map(|index| index.oid).collect();
        if !stale.is_empty() && changed.partitioning.is_none() {
            self.db
                .catalog
                .rebuild_indexes(self.txn, &changed, &stale, self.ctx.maintenance_memory())
                .await?;
        }
        Ok(self.view().table(table.oid).cloned().unwrap_or(changed))
    }
}
