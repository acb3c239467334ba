//! Checks that existing rows fit the bounds when a table gains a partition. A table is not read if its
//! constraints prove the result.

use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, KeySource, PartitionBound, Partitioning, RangeLimit, TableInfo};
use sextant_expr::immutable::index_expr_tree;
use sextant_expr::{Expr, RowFacts};
use sextant_tables::txn::TableLock;
use sextant_values::{Comparison, Datum, SqlError, SqlResult, SqlType, sqlstate};

use crate::ddl::Ddl;

const TRUE: Expr = Expr::And(Vec::new());
const FALSE: Expr = Expr::Or(Vec::new());

impl Ddl<'_> {
    /// Fails with 23514 if a row of `table` does not belong in a partition of `parent` with this bound.
    pub(super) async fn check_attached_rows(
        &mut self,
        (parent, by): (&Arc<TableInfo>, &Partitioning),
        table: &TableInfo,
        bound: &PartitionBound,
    ) -> SqlResult<()> {
        let view = self.view();
        let leaves = self.unproven_leaves(table.oid, &|part| belongs_in(&view, parent, bound, part)).await?;
        let others =
            if *bound == PartitionBound::Default { view.partitions_with_pending(parent) } else { None };
        let fits = |key: &[Datum]| match &others {
            Some(others) => others.partition_for_key(key).is_none(),
            None => bound.contains(key, by),
        };
        // The rows must also satisfy the partition bounds of all ancestors.
        let above = self.binder()?.partition_constraint(parent);
        let is_outside = |row: &[Datum]| {
            Ok(!fits(&by.key_values(row)?)
                || !above.as_ref().map_or(Ok(true), |above| above.is_satisfied_by(row))?)
        };
        for leaf in leaves {
            if self.find_leaf_with_row(parent, &leaf, &is_outside).await?.is_some() {
                let message =
                    format!("partition constraint of relation \"{}\" is violated by some row", leaf.name);
                return Err(SqlError::new(sqlstate::CHECK_VIOLATION, message));
            }
        }
        Ok(())
    }

    /// Fails with 23514 if the default partition has rows that belong in the new partition, because they are not moved.
    pub(super) async fn check_default_partition(
        &mut self,
        parent: &TableInfo,
        by: &Partitioning,
        bound: &PartitionBound,
    ) -> SqlResult<()> {
        let Some(default) = self.lock_default_partition(parent.oid).await? else { return Ok(()) };
        let is_inside = |row: &[Datum]| Ok(bound.contains(&by.key_values(row)?, by));
        for leaf in
            self.unproven_leaves(default.oid, &|part| Some(Key::of(parent, part)?.outside(bound))).await?
        {
            if leaf.is_foreign {
                let message = format!(
                    "skipped scanning foreign table \"{}\" which is a partition of default partition \"{}\"",
                    leaf.name, default.name
                );
                let fields = SqlError::new(sqlstate::CHECK_VIOLATION, message);
                self.notices.push(sextant_session::Notice { severity: "WARNING", fields });
            } else if self.find_leaf_with_row(parent, &leaf, &is_inside).await?.is_some() {
                let message = format!(
                    "updated partition constraint for default partition \"{}\" would be violated by some row",
                    leaf.name
                );
                return Err(SqlError::new(sqlstate::CHECK_VIOLATION, message));
            }
        }
        Ok(())
    }

    /// Locks and returns the leaves of a table for which no constraints prove `condition`. The partitions of a
    /// table with a proof have its constraints too, so they are not locked.
    async fn unproven_leaves(
        &mut self,
        table: u32,
        condition: &(dyn Fn(&TableInfo) -> Option<Expr> + Sync),
    ) -> SqlResult<Vec<Arc<TableInfo>>> {
        let (mut pending, mut leaves) = (vec![table], Vec::new());
        while let Some(oid) = pending.pop() {
            self.lock_oid(oid, TableLock::AccessExclusive).await?;
            let view = self.view();
            let Some(table) = view.table(oid).cloned() else { continue };
            // After ALTER TABLE ONLY ... VALIDATE, a constraint is valid for a table but not for its partitions.
            let mut is_proven = true;
            for part in view.table_and_descendants(oid).into_iter().filter_map(|oid| view.table(oid)) {
                let facts = self.row_facts(part)?;
                is_proven = is_proven && condition(part).is_some_and(|condition| facts.prove(&condition));
            }
            if is_proven {
                continue;
            }
            match self.view().partitions_with_pending(&table) {
                Some(below) => pending.extend(below.children.iter().rev().map(|part| part.table.oid)),
                None => leaves.push(table),
            }
        }
        Ok(leaves)
    }
}

/// Returns a condition under which a row of `table` is within `bound` of `parent`, and within the bounds of its ancestors.
pub(super) fn belongs_in(
    view: &CatalogSnapshot,
    parent: &TableInfo,
    bound: &PartitionBound,
    table: &TableInfo,
) -> Option<Expr> {
    let (mut parent, mut bound, mut all) = (parent, bound, Vec::new());
    loop {
        let key = Key::of(parent, table)?;
        if *bound == PartitionBound::Default {
            let siblings = view.direct_partitions(parent.oid);
            let bounds = siblings.iter().filter_map(|part| Some(&part.partition_of.as_ref()?.bound));
            all.extend(bounds.filter(|other| *other != bound).map(|other| key.outside(other)));
        } else {
            all.push(key.inside(bound));
        }
        let Some(of) = &parent.partition_of else { return Some(Expr::And(all)) };
        (parent, bound) = (&**view.table(of.parent)?, &of.bound);
    }
}

/// The expressions and types of a partition key. Its conditions are sufficient, and false where they are unknown.
struct Key(Vec<(Expr, SqlType)>);

impl Key {
    /// Returns the key of `parent` over the columns of `table`, unless nothing can be proved about it.
    fn of(parent: &TableInfo, table: &TableInfo) -> Option<Key> {
        let mut parts = Vec::new();
        for key in &parent.partitioning.as_ref()?.keys {
            let mut expr = match &key.source {
                // IS NULL is also true for a composite value whose fields are all NULL.
                _ if key.ty.is_row() => return None,
                KeySource::Column(n) => Expr::Column(*n),
                KeySource::Expr(formula) if formula.is_broken() => return None,
                KeySource::Expr(formula) => index_expr_tree(formula).clone(),
            };
            expr.shift_columns(&|n| table.column_position(&parent.columns[n].name).unwrap_or(usize::MAX));
            parts.push((expr, key.ty));
        }
        (!parts.is_empty()).then_some(Key(parts))
    }

    fn inside(&self, bound: &PartitionBound) -> Expr {
        match bound {
            PartitionBound::In(values) => Expr::Or(self.compare_each(Comparison::Eq, values)),
            PartitionBound::Range(from, to) => {
                Expr::And(self.null_tests(false).chain([self.at_least(0, from), self.below(0, to)]).collect())
            }
            _ => FALSE,
        }
    }

    fn outside(&self, bound: &PartitionBound) -> Expr {
        match bound {
            PartitionBound::In(values) => {
                let differs = Expr::And(self.compare_each(Comparison::Ne, values));
                match values.iter().any(Datum::is_null) {
                    true => differs,
                    false => Expr::Or(self.null_tests(true).chain([differs]).collect()),
                }
            }
            PartitionBound::Range(from, to) => {
                Expr::Or(self.null_tests(true).chain([self.below(0, from), self.at_least(0, to)]).collect())
            }
            _ => FALSE,
        }
    }

    fn null_tests(&self, is_null: bool) -> impl Iterator<Item = Expr> {
        self.0.iter().map(move |(expr, _)| RowFacts::null_test(expr, is_null))
    }

    fn compare(&self, n: usize, op: Comparison, value: &Datum) -> Expr {
        let (expr, ty) = &self.0[n];
        match value {
            Datum::Null => RowFacts::null_test(expr, op == Comparison::Eq),
            _ => RowFacts::comparison(expr, op, value.clone(), *ty),
        }
    }

    fn compare_each(&self, op: Comparison, values: &[Datum]) -> Vec<Expr> {
        values.iter().map(|value| self.compare(0, op, value)).collect()
    }

    /// Returns the condition that the key's columns from `n` on do not sort before those of `limits`.
    fn at_least(&self, n: usize, limits: &[RangeLimit]) -> Expr {
        match limits.get(n) {
            None | Some(RangeLimit::Least) => TRUE,
            Some(RangeLimit::Greatest) => FALSE,
            Some(RangeLimit::At(value)) => Expr::Or(vec![
                self.compare(n, Comparison::Gt, value),
                Expr::And(vec![self.compare(n, Comparison::Ge, value), self.at_least(n + 1, limits)]),
            ]),
        }
    }

    /// Returns the condition that the key's columns from `n` on sort before those of `limits`.
    fn below(&self, n: usize, limits: &[RangeLimit]) -> Expr {
        match limits.get(n) {
            None | Some(RangeLimit::Least) => FALSE,
            Some(RangeLimit::Greatest) => TRUE,
            Some(RangeLimit::At(value)) => Expr::Or(vec![
                self.compare(n, Comparison::Lt, value),
                Expr::And(vec![self.compare(n, Comparison::Le, value), self.below(n + 1, limits)]),
            ]),
        }
    }
}
