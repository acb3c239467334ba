//! Online rewrites. With `sextant.online_rewrite`, ALTER COLUMN TYPE and VACUUM FULL copy a table under SHARE UPDATE EXCLUSIVE, and
//! take ACCESS EXCLUSIVE only to swap it for the copy ([decision 79](../../../../../../docs/decisions/0079-online-rewrites.md)).
//!
//! | module | contents |
//! | --- | --- |
//! | `target` | the new definition of a table, and what rules an online rewrite out |
//! | `copy` | the copy of one table |
//! | `swap` | catching up, and the attempts to lock |
//! | `patience` | the time limits of those attempts |
//! | `obstacle` | the reports of their failure |
//!
//! A rewrite is one transaction. Unless it commits, the table is untouched and the pending drop list frees the copy.

mod copy;
mod obstacle;
mod patience;
mod swap;
mod target;

use std::collections::HashMap;
use std::sync::Arc;

use sextant_catalog::{Relation, TableInfo};
use sextant_parser::ast::{AlterTable, AlterTableAction as Action, ObjectKind, Statement};
use sextant_redo::Lsn;
use sextant_tables::stats::rewrite::RewriteReport;
use sextant_tables::table::{WriteThrottle, paced};
use sextant_tables::txn::{TableLock, TransactionAttachment};
use sextant_values::{SqlError, SqlResult, sqlstate};

use self::copy::{TableCopy, with_trees_of};
use crate::ddl::locks::run_attempts;
use crate::ddl::{Ddl, DdlInput};

fn refusal(table: &TableInfo, reason: &str) -> SqlError {
    SqlError::new(
        sqlstate::FEATURE_NOT_SUPPORTED,
        format!("cannot rewrite table \"{}\" online: {reason}", table.name),
    )
    .detail("The table is unchanged.")
    .hint(
        "With sextant.online_rewrite off, the statement blocks reads and writes of the table while it runs.",
    )
}

/// The statement that a rewrite serves.
#[derive(Clone, Copy)]
enum Goal<'a> {
    Alter(&'a AlterTable, DdlInput<'a>),
    VacuumFull,
}

/// The rewrite of a table and its descendants.
struct Rewrite<'a> {
    goal: Goal<'a>,
    /// The OIDs of the tables, parents first.
    tables: Vec<u32>,
    /// The sequences of the retyped identity columns, which the swap changes too.
    sequences: Vec<u32>,
    /// The copies of those tables that need more than a catalog change.
    copies: Vec<TableCopy<'a>>,
    throttle: WriteThrottle,
    report: RewriteReport,
}

/// The tables that the running ALTER TABLE swaps, each with its complete copy if it needs one.
struct Swapped(HashMap<u32, Option<TableInfo>>);

impl TransactionAttachment for Swapped {
    fn committed(&mut self, _lsn: Lsn) {}

    fn mark(&self) -> usize {
        0
    }

    fn rollback_to(&mut self, _mark: usize) {}
}

impl Ddl<'_> {
    /// Whether the session asks for online rewrites, and other sessions can use the table.
    pub(crate) fn must_stay_online(&mut self, table: &TableInfo) -> bool {
        self.ctx.setting("sextant.online_rewrite").as_deref() == Some("on")
            && !self.is_temporary_schema(table.namespace)
            && self.db.catalog.view(None).table(table.oid).is_some()
    }

    /// Rejects a rewrite that has no online form, if the table must stay online.
    pub(crate) fn refuse_blocking_rewrite(&mut self, table: &TableInfo) -> SqlResult<()> {
        match self.must_stay_online(table) {
            true => Err(refusal(table, "only ALTER COLUMN TYPE and VACUUM FULL can run online")),
            false => Ok(()),
        }
    }

    /// Runs the statement if it is an ALTER COLUMN TYPE that must run online, and returns whether it was.
    pub(crate) async fn alter_types_online(&mut self, given: DdlInput<'_>) -> SqlResult<bool> {
        let Statement::AlterTable(alter) = given.statement else { return Ok(false) };
        let name = &alter.table.name;
        if alter.kind != ObjectKind::Table
            || !alter.actions.iter().any(|action| matches!(action, Action::SetType { .. }))
        {
            return Ok(false);
        }
        let Some(Relation::Table(table)) = self.find(name)? else { return Ok(false) };
        if table.materialized.is_some() || !self.must_stay_online(&table) {
            return Ok(false);
        }
        self.refuse_in_block("ALTER COLUMN TYPE with sextant.online_rewrite")?;
        target::refuse_other_actions(&table, &alter.actions)?;
        self.txn.continue_as_read_committed();
        let table = self.lock(name, TableLock::ShareUpdateExclusive).await?;
        self.lock_tree(table.oid, TableLock::ShareUpdateExclusive).await?;
        for action in &alter.actions {
            if alter.table.only {
                self.check_alter_only(name, action)?;
            }
            self.refuse_on_inherited(name, action)?;
            self.check_row_type_changeable(name, action)?;
        }
        Box::pin(self.rewrite_online(&table, Goal::Alter(alter, given))).await.map(|()| true)
    }

    /// Runs VACUUM FULL on a table that is locked in SHARE UPDATE EXCLUSIVE mode.
    pub(crate) async fn vacuum_full_online(&mut self, table: &TableInfo) -> SqlResult<()> {
        Box::pin(self.rewrite_online(table, Goal::VacuumFull)).await
    }

    async fn rewrite_online(&mut self, root: &TableInfo, goal: Goal<'_>) -> SqlResult<()> {
        let (command, tables) = match goal {
            Goal::Alter(..) => ("ALTER TABLE", self.view().table_and_descendants(root.oid)),
            Goal::VacuumFull => ("VACUUM FULL", vec![root.oid]),
        };
        let (report, throttle) = (RewriteReport::begin(&root.store, command, 0), WriteThrottle::default());
        self.txn.set_yields_in_deadlocks(true);
        let mut copies = Vec::new();
        for oid in &tables {
            // The swap must not wait for ALTER INDEX while it blocks the table.
            self.lock_indexes(*oid, TableLock::ShareUpdateExclusive).await?;
            copies.extend(TableCopy::begin(self, *oid, goal, &throttle).await?);
        }
        for copy in &mut copies {
            paced(Box::pin(copy.fill(self, &report, &throttle))).await?;
        }
        let sequences = self.retyped_sequences(root, goal);
        Rewrite { goal, tables, sequences, copies, throttle, report }.swap(self, &root.name).await
    }

    fn locked_table(&mut self, oid: u32) -> SqlResult<Arc<TableInfo>> {
        self.view().table(oid).cloned().ok_or_else(|| SqlError::internal("a locked table was dropped"))
    }

    /// Changes the catalog, once the tables are locked and their copies complete.
    async fn install_copies(&mut self, rewrite: &Rewrite<'_>) -> SqlResult<()> {
        let Goal::Alter(_, given) = rewrite.goal else {
            for copy in &rewrite.copies {
                let table = self.locked_table(copy.definition().oid)?;
                let changed = with_trees_of(copy.definition(), TableInfo::clone(&table))?;
                self.db.catalog.alter_table(self.txn, &table, changed).await?;
            }
            return Ok(());
        };
        let mut swapped: HashMap<_, _> = rewrite.tables.iter().map(|oid| (*oid, None)).collect();
        for copy in &rewrite.copies {
            swapped.insert(copy.definition().oid, Some(copy.definition().clone()));
        }
        self.txn.attach(Box::new(Swapped(swapped)));
        Box::pin(run_attempts(self.db, self.ctx, self.txn, given, self.notices)).await?;
        let swapped = self.txn.attached_mut::<Swapped>().map(|swapped| std::mem::take(&mut swapped.0));
        // The old trees are freed at commit. The statement's name may refer to another table by now.
        for copy in swapped.unwrap_or_default().into_values().flatten() {
            if self.locked_table(copy.oid)?.store.tree != copy.store.tree {
                return Err(copy::changed_meanwhile(&copy));
            }
        }
        Ok(())
    }

    /// Whether the statement completes an online rewrite of the table, which has shown that its foreign keys still hold.
    pub(crate) fn is_swapping(&self, table: u32) -> bool {
        self.txn.attached::<Swapped>().is_some_and(|swapped| swapped.0.contains_key(&table))
    }

    /// Returns `changed` with the trees that an online rewrite has filled for it, if there are any.
    pub(crate) fn with_online_copy(&self, changed: &TableInfo) -> SqlResult<Option<TableInfo>> {
        let copy = self.txn.attached::<Swapped>().and_then(|swapped| swapped.0.get(&changed.oid)?.as_ref());
        copy.map(|copy| with_trees_of(copy, changed.clone())).transpose()
    }
}
