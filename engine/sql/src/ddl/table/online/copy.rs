//! The copy of one table in an online rewrite: converts its rows and builds its indexes.

use std::sync::Arc;
use std::time::Instant;

use sextant_catalog::{IndexInfo, RoutineInfo, TableInfo, stored};
use sextant_expr::Expr;
use sextant_query::bind::RowConstraints;
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::stats::rewrite::RewriteReport;
use sextant_tables::table::{Mirror, RowConverter, RowId, WriteThrottle};
use sextant_tables::txn::{Snapshot, Transaction};
use sextant_values::row::has_large_values;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::{Goal, refusal};
use crate::ddl::Ddl;
use crate::ddl::table::rewrite::{check_new_row, with_new_values, without_missing_values};
use crate::routines::plain_cx;

/// The definitions with which rows are converted.
struct Conversion {
    old: Arc<TableInfo>,
    new: TableInfo,
    values: Vec<(usize, Expr)>,
    rules: RowConstraints,
}

impl Conversion {
    fn affects(&self, index: &IndexInfo) -> bool {
        self.values.iter().any(|(n, _)| index.inputs.contains(n))
    }
}

pub(super) struct TableCopy<'a> {
    goal: Goal<'a>,
    conversion: Conversion,
    pub(super) mirror: Mirror,
}

pub(super) fn changed_meanwhile(table: &TableInfo) -> SqlError {
    let message =
        format!("a definition that the online rewrite of table \"{}\" uses has changed", table.name);
    SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
        .detail("The table is unchanged.")
        .hint("Run the statement again.")
}

/// Whether two bindings of the same expressions call the same routines, none of which was replaced in between.
fn have_same_routines(before: &[(usize, Expr)], after: &[(usize, Expr)]) -> bool {
    let called = |values: &[(usize, Expr)]| {
        let mut routines = Vec::new();
        values.iter().for_each(|(_, value)| collect_routines(value, &mut routines));
        routines
    };
    let is_same = |(a, b): (&Arc<RoutineInfo>, &Arc<RoutineInfo>)| {
        (a.oid, &a.body, a.strict, &a.settings) == (b.oid, &b.body, b.strict, &b.settings)
    };
    let (before, after) = (called(before), called(after));
    before.len() == after.len() && before.iter().zip(&after).all(is_same)
}

/// Appends the routines that an expression calls, also from inlined bodies.
fn collect_routines(expr: &Expr, routines: &mut Vec<Arc<RoutineInfo>>) {
    expr.any_subexpr(&mut |part| {
        if let Expr::Routine(call) = part {
            routines.push(call.callee.routine.clone());
            call.callee.inlined_body.iter().for_each(|body| collect_routines(body, routines));
        }
        false
    });
}

/// Gives `changed` the trees of `copy`, which was derived in the same way from an earlier catalog.
pub(super) fn with_trees_of(copy: &TableInfo, changed: TableInfo) -> SqlResult<TableInfo> {
    let shape = |table: &TableInfo| {
        (table.columns.iter().map(|column| column.ty).collect::<Vec<_>>(), table.indexes.len())
    };
    if shape(copy) != shape(&changed) {
        return Err(changed_meanwhile(copy));
    }
    let mut changed = without_missing_values(changed);
    changed.store = copy.store.clone();
    for index in &mut changed.indexes {
        let built = copy
            .indexes
            .iter()
            .find(|built| built.oid == index.oid)
            .ok_or_else(|| changed_meanwhile(copy))?;
        *index = index.with_root_and_columns(built.store.tree.root, &changed.columns);
    }
    Ok(changed)
}

impl<'a> TableCopy<'a> {
    /// Creates the empty copy of a locked table. Returns `None` if the goal needs only a catalog change.
    pub(super) async fn begin(
        ddl: &mut Ddl<'_>,
        oid: u32,
        goal: Goal<'a>,
        throttle: &WriteThrottle,
    ) -> SqlResult<Option<TableCopy<'a>>> {
        let old = ddl.locked_table(oid)?;
        ddl.refuse_others_temporary(&old)?;
        let (new, values) = ddl.online_target(&old, goal).await?;
        if matches!(goal, Goal::Alter(..)) && !ddl.type_change_reads_rows(&old, &new, &values) {
            return Ok(None);
        }
        let new = ddl.db.catalog.create_empty_copy(ddl.txn, &old, without_missing_values(new)).await?;
        let rules = ddl.rules_of_rewrite(&new, &values)?;
        let mirror = Mirror::begin(&old.store, &new.store, throttle).await?;
        Ok(Some(TableCopy { goal, conversion: Conversion { old, new, values, rules }, mirror }))
    }

    pub(super) fn definition(&self) -> &TableInfo {
        &self.conversion.new
    }

    /// Copies the rows and builds the indexes.
    pub(super) async fn fill(
        &mut self,
        ddl: &mut Ddl<'_>,
        report: &RewriteReport,
        throttle: &WriteThrottle,
    ) -> SqlResult<()> {
        report.begin_scan();
        // Under an old snapshot, every version that a writer adds ahead of the scan must be copied too.
        throttle.set(true);
        self.copy_rows(ddl, None).await?;
        throttle.set(false);
        for index in &self.conversion.new.indexes {
            if !index.ready {
                continue;
            }
            let mut unchecked = IndexInfo::clone(index);
            unchecked.store.unique = false;
            let table = TableInfo { indexes: vec![Arc::new(unchecked)], ..self.conversion.new.clone() };
            ddl.txn.begin_statement();
            let build = ddl.db.catalog.fill_indexes(ddl.txn, &table, ddl.ctx.maintenance_memory());
            report.build_indexes(1, Box::pin(build)).await?;
            ddl.txn.end_statement();
            self.mirror
                .add_index(&index.store, index.unique && index.valid && self.conversion.affects(index))
                .await?;
        }
        Ok(())
    }

    /// Copies the rows that have changed so far. Returns false if `deadline` came first.
    pub(super) async fn catch_up(&mut self, ddl: &mut Ddl<'_>, deadline: Option<Instant>) -> SqlResult<bool> {
        self.mirror.begin_round();
        if !self.copy_rows(ddl, deadline).await? {
            return Ok(false);
        }
        let Some((oid, row)) = self.mirror.find_duplicate(ddl.txn).await? else { return Ok(true) };
        let table = self.definition();
        let index =
            table.indexes.iter().find(|index| index.oid == oid).ok_or_else(|| changed_meanwhile(table))?;
        Err(ddl.db.catalog.not_unique(ddl.txn, table, index, row.0).await)
    }

    async fn copy_rows(&mut self, ddl: &mut Ddl<'_>, deadline: Option<Instant>) -> SqlResult<bool> {
        while self.mirror.has_work() {
            if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
                return Ok(false);
            }
            ddl.txn.begin_statement();
            let snapshot = ddl.txn.latest_snapshot();
            Box::pin(self.follow_catalog(ddl)).await?;
            let converter =
                Converter { db: ddl.db, ctx: ddl.ctx, snapshot: &snapshot, conversion: &self.conversion };
            ddl.txn.take_last_locked_relation();
            let step = Box::pin(self.mirror.step(ddl.txn, &snapshot, &converter, deadline)).await;
            // A function locks whatever it reads, regardless of the volatility that it declares.
            if let Some(relation) = ddl.txn.take_last_locked_relation() {
                return Err(self.reads_other_data(ddl, relation));
            }
            step?;
        }
        Ok(true)
    }

    /// Returns the error for a conversion that reads a relation. No state of it suits all rows: the newest one may lack what an
    /// old row refers to, and the first one what a row refers to that is written during the rewrite.
    fn reads_other_data(&self, ddl: &mut Ddl<'_>, relation: u32) -> SqlError {
        let view = ddl.view();
        let name =
            view.relation(relation).map_or_else(|| relation.to_string(), |read| read.name().1.to_owned());
        let reason = format!(
            "a function in the conversion or in a constraint reads \"{name}\", which can change meanwhile"
        );
        refusal(&self.conversion.old, &reason)
    }

    /// Binds the conversion again if the table's definition was reloaded. The lock does not prevent that: an enum can gain a
    /// label, for example, which later rows then have.
    async fn follow_catalog(&mut self, ddl: &mut Ddl<'_>) -> SqlResult<()> {
        let old = ddl.locked_table(self.conversion.old.oid)?;
        if Arc::ptr_eq(&old, &self.conversion.old) {
            return Ok(());
        }
        let (new, values) = ddl.online_target(&old, self.goal).await?;
        let new = with_trees_of(&self.conversion.new, new)?;
        let rules = ddl.rules_of_rewrite(&new, &values)?;
        if !have_same_routines(&self.conversion.values, &values) {
            return Err(changed_meanwhile(&old));
        }
        new.indexes.iter().for_each(|index| self.mirror.replace_index(&index.store));
        self.conversion = Conversion { old, new, values, rules };
        Ok(())
    }
}

struct Converter<'a> {
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    snapshot: &'a Snapshot,
    conversion: &'a Conversion,
}

impl RowConverter for Converter<'_> {
    fn convert<'a>(
        &'a self,
        txn: &'a mut Transaction,
        id: RowId,
        bytes: &'a [u8],
        previous: Option<&'a [u8]>,
    ) -> BoxFuture<'a, SqlResult<Vec<u8>>> {
        Box::pin(async move {
            let Conversion { old, new, values, rules } = self.conversion;
            let is_live = |n: usize| old.columns.get(n).is_some_and(|column| !column.dropped);
            let row = stored::decode(old, id, bytes, is_live).await?;
            let mut cx = plain_cx(self.db, self.ctx, txn, self.snapshot);
            let row = with_new_values(&mut cx, &row, new, values).await?;
            check_new_row(&mut cx, &row, new, rules).await?;
            for index in &new.indexes {
                // The mirror computes keys from stored rows, which hides the errors of expressions.
                if index.ready && self.conversion.affects(index) && index.plain_columns().is_none() {
                    index.encode_key(&row, &mut Vec::new())?;
                    index.method_keys(new, &row)?;
                }
            }
            let Some(previous) = previous.filter(|previous| has_large_values(previous)) else {
                return stored::encode_new_row(cx.txn, new, id, &row).await;
            };
            let before = stored::decode(new, id, previous, |_| true).await?;
            stored::encode_changed(cx.txn, new, id, &before, &row).await
        })
    }
}
