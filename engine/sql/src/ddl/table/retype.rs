//! Column type changes for which PostgreSQL does not rewrite the table, so that older snapshots still see their rows.
//!
//! Most leave the stored bytes unchanged and are fast, such as a longer `varchar` or a wider `numeric`. The others, such as
//! `integer` to `oid`, are binary coercible only in PostgreSQL, and every row version is encoded again.

use std::sync::Arc;

use sextant_catalog::TableInfo;
use sextant_catalog::stored_expr::parse_stored_expression;
use sextant_expr::Expr;
use sextant_query::bind::Scope;
use sextant_values::{Datum, SqlResult, SqlType, TimeZone, oids};

use crate::ddl::Ddl;
use crate::routines::plain_cx;

/// Whether the same stored bytes compare in the same way as values of either type.
pub(super) fn compares_alike(from: SqlType, to: SqlType) -> bool {
    let comparison = |ty: SqlType| match ty.oid {
        oids::VARCHAR => (oids::TEXT, ty.text_order()),
        oids::CIDR => (oids::INET, ty.text_order()),
        oid => (oid, ty.text_order()),
    };
    comparison(from) == comparison(to)
}

/// Whether every value of one type is stored with the same bytes after a cast to another.
fn keeps_bytes(from: SqlType, to: SqlType, is_utc: bool) -> bool {
    use oids::{CIDR, CITEXT, INET, TEXT, TIMESTAMP, TIMESTAMPTZ, VARBIT, VARCHAR};
    let is_same_kind = match (from.oid, to.oid) {
        (TEXT | VARCHAR | CITEXT, TEXT | VARCHAR | CITEXT) | (CIDR, INET) | (oids::BIT, VARBIT) => true,
        (oids::XML, TEXT | VARCHAR) => true,
        (TIMESTAMP, TIMESTAMPTZ) | (TIMESTAMPTZ, TIMESTAMP) => is_utc,
        (from, to) => from == to,
    };
    if !is_same_kind || from.typmod == to.typmod {
        return is_same_kind;
    }
    // The low 16 bits of a type modifier hold the fractional-second precision. For intervals, the high bits hold the field mask.
    // Only the smallest field truncates a value. These are the bits from SECOND to YEAR.
    let smallest = |ty: SqlType| {
        [12, 11, 10, 3, 1, 2].into_iter().position(|bit: i32| (ty.typmod >> (16 + bit)) & 1 != 0)
    };
    let digits = |ty: SqlType| (ty.typmod & 0xffff).min(6);
    match to.oid {
        // The padding of char(n) is derived from the declared length, so the same stored bytes could read as
        // a different value.
        _ if to.element().unwrap_or(to).oid == oids::BPCHAR => false,
        _ if to.typmod < 0 => true,
        TIMESTAMP | TIMESTAMPTZ | oids::TIME | oids::TIMETZ => digits(to) >= digits(from),
        oids::INTERVAL => {
            smallest(to) <= smallest(from) && (smallest(from) > Some(0) || digits(to) >= digits(from))
        }
        VARCHAR | VARBIT => from.typmod >= 0 && to.typmod >= from.typmod,
        oids::NUMERIC => from
            .precision_and_scale()
            .zip(to.precision_and_scale())
            .is_some_and(|(old, new)| old.1 == new.1 && old.0 <= new.0),
        _ => false,
    }
}

/// Whether PostgreSQL converts between two types without a function, although Sextant stores their values differently.
fn is_relabeling(from: SqlType, to: SqlType) -> bool {
    let is_oid = |ty: SqlType| ty.oid == oids::OID || ty.is_oid_alias();
    let is_unlimited_bpchar = to.oid == oids::BPCHAR && to.typmod < 0;
    is_oid(from) && (is_oid(to) || to.oid == oids::INT4)
        || from.oid == oids::INT4 && is_oid(to)
        || from.is_string() && is_unlimited_bpchar
        || (from.oid, to.oid, to.typmod) == (oids::VARBIT, oids::BIT, -1)
}

/// The work that a change of a column's type needs, from the least to the most.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Conversion {
    /// The stored bytes stay as they are.
    Unchanged,
    /// The values stay the same, but are stored differently.
    Reencode,
    /// New values must be computed, which rewrites the table.
    Rewrite,
}

impl Ddl<'_> {
    /// Changes a locked table's definition to `changed`. `values` holds the conversions of the retyped columns.
    pub(crate) async fn convert_columns(
        &mut self,
        table: &Arc<TableInfo>,
        changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        // The expressions of statistics objects must still be valid, or they could not be dumped.
        for text in self.view().extended_statistics_on(table.oid).iter().flat_map(|of| &of.expressions) {
            let (expr, scope) = (parse_stored_expression(text)?, Scope::for_table(&changed, &changed.name));
            self.binder()?.bind_row_expression(&expr, &scope)?;
        }
        if let Some(copied) = self.with_online_copy(&changed)? {
            return self.db.catalog.alter_table(self.txn, table, copied).await;
        }
        let needed = values.iter().map(|(n, value)| self.stored_conversion(table, &changed, *n, value)).max();
        match needed {
            None | Some(Conversion::Unchanged) => self.retype(table, changed, values).await,
            Some(Conversion::Reencode) => {
                let changed = self.reencode(table, changed, values).await?;
                let columns: Vec<usize> = values.iter().map(|(n, _)| *n).collect();
                self.validate_checks_on(&changed, &columns).await?;
                Ok(changed)
            }
            Some(Conversion::Rewrite) => self.rewrite(table, changed, values).await,
        }
    }

    /// Whether column `n` keeps its stored bytes and the way they compare.
    pub(super) fn keeps_values(
        &self,
        table: &TableInfo,
        changed: &TableInfo,
        n: usize,
        value: &Expr,
    ) -> bool {
        self.stored_conversion(table, changed, n, value) == Conversion::Unchanged
            && compares_alike(table.columns[n].ty, changed.columns[n].ty)
    }

    /// Whether [`Ddl::convert_columns`] may have to copy rows, validate a CHECK constraint or rebuild an index.
    pub(super) fn type_change_reads_rows(
        &self,
        table: &TableInfo,
        changed: &TableInfo,
        values: &[(usize, Expr)],
    ) -> bool {
        values.iter().any(|(n, value)| {
            let is_used =
                !table.checks.is_empty() || table.indexes.iter().any(|index| index.inputs.contains(n));
            let is_alike =
                self.keeps_values(table, changed, *n, value) && table.columns[*n].ty.oid != oids::CIDR;
            self.stored_conversion(table, changed, *n, value) != Conversion::Unchanged || is_used && !is_alike
        })
    }

    /// Like [`Ddl::conversion`], but also considers how `changed` stores the column.
    fn stored_conversion(
        &self,
        table: &TableInfo,
        changed: &TableInfo,
        n: usize,
        value: &Expr,
    ) -> Conversion {
        // The cast from char(n) to bpchar changes no value, but the rows must be encoded again, because only
        // bpchar stores the padding.
        let is_padded = |of: &TableInfo, n: usize| {
            of.columns[n].ty.element().unwrap_or(of.columns[n].ty).is_blank_padded()
        };
        match self.conversion(table, n, value) {
            Conversion::Unchanged if is_padded(table, n) != is_padded(changed, n) => Conversion::Reencode,
            conversion => conversion,
        }
    }

    /// Returns the kind of conversion that column `n` needs, given the expression `value` for its new value.
    fn conversion(&self, table: &TableInfo, n: usize, value: &Expr) -> Conversion {
        let zone = TimeZone::parse(&self.ctx.setting("timezone").unwrap_or_default());
        let is_utc = zone.is_ok_and(|zone| zone.has_offsets_of(&TimeZone::default()));
        let (mut value, mut conversion) = (value, Conversion::Unchanged);
        // The values already satisfy the constraints of the column's present domain.
        let declared = table.columns[n].declared.as_ref().map(|info| info.oid);
        while let Expr::Domain(checked, rules) = value
            && (rules.is_empty()
                || Some(rules.element_constraints.as_ref().filter(|_| rules.oid == 0).unwrap_or(rules).oid)
                    == declared)
        {
            value = checked;
        }
        while let Expr::Cast(cast) = value {
            if !keeps_bytes(cast.source_type, cast.target_type, is_utc) {
                if !is_relabeling(cast.source_type, cast.target_type) {
                    break;
                }
                conversion = Conversion::Reencode;
            }
            value = &cast.expr;
        }
        if *value == Expr::Column(n) { conversion } else { Conversion::Rewrite }
    }

    /// Validates the CHECK constraints that read one of `columns`, except NOT VALID ones.
    async fn validate_checks_on(&mut self, table: &TableInfo, columns: &[usize]) -> SqlResult<()> {
        for check in self.binder()?.bind_row_constraints(table)?.checks {
            let mut read = Vec::new();
            check.condition.collect_columns(&mut read);
            let is_valid = table.checks.iter().any(|stored| stored.name == check.name && stored.valid);
            if is_valid && read.iter().any(|n| columns.contains(n)) {
                self.validate_check(table, &check).await?;
            }
        }
        Ok(())
    }

    /// Changes the definition without touching the rows.
    async fn retype(
        &mut self,
        table: &Arc<TableInfo>,
        mut changed: TableInfo,
        values: &[(usize, Expr)],
    ) -> SqlResult<Arc<TableInfo>> {
        let snapshot = self.txn.snapshot();
        let mut cx = plain_cx(self.db, self.ctx, self.txn, &snapshot);
        let missing: Vec<Datum> = table.columns.iter().map(|column| column.missing.clone()).collect();
        for (n, value) in values {
            changed.columns[*n].missing = cx.value(value, &missing).await?;
        }
        changed.layout = TableInfo::row_layout_for(&changed.columns);
        for index in &mut changed.indexes {
            *index = index.with_root_and_columns(index.store.tree.root, &changed.columns);
        }
        // Find the columns that may now compare differently: their constraints and indexes must be checked or rebuilt.
        let differs = |n: &usize| !compares_alike(table.columns[*n].ty, changed.columns[*n].ty);
        let others: Vec<usize> = values.iter().map(|(n, _)| *n).filter(differs).collect();
        // A cidr value compares as an inet value, but functions such as `abbrev` tell them apart.
        let was_cidr =
            |n: &usize| (table.columns[*n].ty.oid, changed.columns[*n].ty.oid) == (oids::CIDR, oids::INET);
        let computed: Vec<usize> =
            values.iter().map(|(n, _)| *n).filter(|n| differs(n) || was_cidr(n)).collect();
        self.validate_checks_on(&changed, &computed).await?;
        let changed = self.db.catalog.alter_table(self.txn, table, changed).await?;
        let stale = changed.indexes.iter().filter(|index| {
            let columns = if index.plain_columns().is_some() { &others } else { &computed };
            index.inputs.iter().any(|n| columns.contains(n))
        });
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
