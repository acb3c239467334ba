//! Binds all that views and row-level security demand of a write. Every INSERT, UPDATE, DELETE, MERGE and COPY FROM asks here.
//!
//! As in PostgreSQL, a row meets the guards in this order:
//!
//! 1. An existing row must pass the policies, and then the conditions of the views, innermost first. UPDATE and DELETE skip a row that
//!    fails, and ON CONFLICT DO UPDATE raises an error. The statement's own expressions follow.
//! 2. A new row must pass the policies, after the BEFORE triggers and before the table's constraints.
//! 3. A written row must satisfy the check options of the views.

use std::sync::Arc;

use sextant_catalog::{PolicyCommand as Command, TableInfo};
use sextant_expr::Expr;
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::policy::Policies;
use super::row_filter::RowFilter;
use super::view::DmlTarget;
use super::{Binder, BoundCheck, PolicyCheck, RowSecurityChecks};

/// What a statement does to its target.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Write {
    Insert,
    /// INSERT with ON CONFLICT DO UPDATE.
    Upsert,
    Update,
    Delete,
    Merge {
        has_returning: bool,
    },
}

/// The conditions on the rows of one write, over the table's columns.
#[derive(Default)]
pub(super) struct WriteGuards {
    /// The existing rows that the statement finds.
    pub(super) row_filter: RowFilter,
    /// The checks that fail the statement before a row is written.
    pub(super) policy_checks: RowSecurityChecks,
    /// The checks that fail it afterwards.
    pub(super) view_checks: Vec<BoundCheck>,
}

impl Binder<'_> {
    /// Binds the guards of a write. The rest of the statement must be bound, because the SELECT policies apply if it reads the target.
    pub(super) fn guard_write(&mut self, target: &DmlTarget, write: Write) -> SqlResult<WriteGuards> {
        let mut guards = WriteGuards::default();
        self.with_privileges_of(target.whose, |binder| match binder.policies(&target.table)? {
            Some(mut policies) => {
                let is_read = binder.reads_target(&target.write_path);
                binder.add_policies(&mut policies, (write, is_read), &mut guards)
            }
            None => Ok(()),
        })?;
        let Some(views) = target.views() else { return Ok(guards) };
        views.add_conditions(&mut guards.row_filter);
        if write == Write::Upsert {
            let checks = views.conditions().map(|(view, condition)| refusing_outside(view, condition));
            guards.policy_checks.pre_update_checks.extend(checks);
        }
        if write != Write::Delete {
            guards.view_checks.clone_from(&views.checks);
        }
        Ok(guards)
    }

    fn add_policies(
        &mut self,
        policies: &mut Policies,
        (write, is_read): (Write, bool),
        guards: &mut WriteGuards,
    ) -> SqlResult<()> {
        // If the statement reads the rows that it writes, they must also pass the SELECT policies.
        let with_select =
            |command, is_read: bool| [command].into_iter().chain(is_read.then_some(Command::Select));
        let checks = &mut guards.policy_checks;
        match write {
            Write::Insert => {}
            Write::Upsert => {
                for command in with_select(Command::Update, is_read) {
                    policies.add_existing_row_checks(self, command, &mut checks.pre_update_checks)?;
                }
            }
            Write::Update | Write::Delete => {
                let own = if write == Write::Update { Command::Update } else { Command::Delete };
                for command in with_select(own, is_read) {
                    policies.add_row_filters(self, command, &mut guards.row_filter)?;
                }
            }
            // The action is chosen only after a row is found, so a row that is visible but may not be changed raises an error.
            Write::Merge { .. } => {
                if is_read {
                    policies.add_row_filters(self, Command::Select, &mut guards.row_filter)?;
                }
                policies.add_existing_row_checks(self, Command::Update, &mut checks.pre_update_checks)?;
                policies.add_existing_row_checks(self, Command::Delete, &mut checks.pre_delete_checks)?;
            }
        }
        if matches!(write, Write::Insert | Write::Upsert | Write::Merge { .. }) {
            let is_read = is_read && write != Write::Merge { has_returning: false };
            for command in with_select(Command::Insert, is_read) {
                policies.add_new_row_checks(self, command, &mut checks.inserted_row_checks)?;
            }
        }
        if matches!(write, Write::Upsert | Write::Update | Write::Merge { .. }) {
            for command in with_select(Command::Update, is_read) {
                policies.add_new_row_checks(self, command, &mut checks.updated_row_checks)?;
            }
        }
        Ok(())
    }

    /// Rejects COPY FROM into a table to which row-level security applies.
    pub fn reject_copy_with_row_security(&self, table: &Arc<TableInfo>) -> SqlResult<()> {
        if self.policies(table)?.is_none() {
            return Ok(());
        }
        let message = "COPY FROM not supported with row-level security";
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message).hint("Use INSERT statements instead."))
    }
}

/// Returns the check that a conflicting row is in a view. It raises its own error, which names the view.
fn refusing_outside(view: &str, condition: &Expr) -> PolicyCheck {
    let passes = vec![(condition.clone(), Expr::Const(Datum::Bool(true)))];
    PolicyCheck { name: None, condition: Expr::Case(passes, Box::new(Expr::hidden_conflict_error(view))) }
}
