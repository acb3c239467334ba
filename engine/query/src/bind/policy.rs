//! Binds the conditions of row-level security policies. `write_guards` chooses those that apply to a write.
//!
//! A policy reads other tables with the privileges of the role that it applies to.

use std::sync::Arc;

use sextant_catalog::{
    PolicyCommand as Command, PolicyCondition, PolicyInfo, Relation, TableInfo, ViewDefinition,
};
use sextant_expr::Expr;
use sextant_expr::rel::Rel;
use sextant_parser::ast;
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use super::row_filter::RowFilter;
use super::{Binder, DeparseNotes, Scope};

/// A policy condition that a row must satisfy, over the table's columns.
#[derive(Debug, Clone)]
pub struct PolicyCheck {
    /// The name of the restrictive policy, or `None` for the combined condition of the permissive policies.
    pub name: Option<String>,
    pub condition: Expr,
}

/// The row-level security checks of a data-modifying statement.
#[derive(Debug, Default)]
pub struct RowSecurityChecks {
    /// Checks on inserted rows.
    pub inserted_row_checks: Vec<PolicyCheck>,
    /// Checks on the new versions of updated rows.
    pub updated_row_checks: Vec<PolicyCheck>,
    /// Checks on existing rows before ON CONFLICT or MERGE updates them. For ON CONFLICT, the conditions of the views follow.
    pub pre_update_checks: Vec<PolicyCheck>,
    /// Checks on existing rows before MERGE deletes them.
    pub pre_delete_checks: Vec<PolicyCheck>,
}

impl RowSecurityChecks {
    /// Appends the columns that the checks reference to `columns`.
    pub fn collect_columns(&self, columns: &mut Vec<usize>) {
        let all = [
            &self.inserted_row_checks,
            &self.updated_row_checks,
            &self.pre_update_checks,
            &self.pre_delete_checks,
        ];
        all.into_iter().flatten().for_each(|check| check.condition.collect_columns(columns));
    }
}

/// The policies of a table that apply to one role, with a cache of their bound conditions.
pub(super) struct Policies {
    table: Arc<TableInfo>,
    /// The policies, sorted by name.
    all: Vec<Arc<PolicyInfo>>,
    bound: Vec<((u32, bool), Expr)>,
}

impl Policies {
    /// Returns the permissive and the restrictive policies for a command.
    fn for_command(&self, command: Command) -> (Vec<Arc<PolicyInfo>>, Vec<Arc<PolicyInfo>>) {
        let fits =
            |policy: &&Arc<PolicyInfo>| matches!(policy.command, Command::All) || policy.command == command;
        let (mut permissive, restrictive): (Vec<_>, Vec<_>) =
            self.all.iter().filter(fits).cloned().partition(|policy| policy.permissive);
        // PostgreSQL lists permissive policies in reverse name order.
        permissive.reverse();
        (permissive, restrictive)
    }

    /// Binds a policy's USING condition or, with `check`, its WITH CHECK condition if it has one.
    fn condition(
        &mut self,
        binder: &mut Binder<'_>,
        of: &PolicyInfo,
        check: bool,
    ) -> SqlResult<Option<Expr>> {
        let is_check = check && of.check.is_some();
        let Some(condition) = (if is_check { &of.check } else { &of.using }) else { return Ok(None) };
        let key = (of.oid, is_check);
        if let Some((_, known)) = self.bound.iter().find(|(known, _)| *known == key) {
            return Ok(Some(known.clone()));
        }
        let expr = match binder.catalog_snapshot.is_past() {
            true => binder.bind_policy_in_past(&self.table, &of.name, condition)?,
            false => binder.bind_policy_condition(&self.table, condition)?,
        };
        self.bound.push((key, expr.clone()));
        Ok(Some(expr))
    }

    /// Combines the permissive policies with OR. `None` means that no policy grants access to any row.
    fn granted(
        &mut self,
        binder: &mut Binder<'_>,
        permissive: &[Arc<PolicyInfo>],
        check: bool,
    ) -> SqlResult<Option<Expr>> {
        let mut any = Vec::new();
        for policy in permissive {
            any.extend(self.condition(binder, policy, check)?);
        }
        Ok(if any.len() > 1 { Some(Expr::Or(any)) } else { any.pop() })
    }

    /// Adds the USING conditions that filter the existing rows for a command: the restrictive ones, and then the permissive ones.
    pub(super) fn add_row_filters(
        &mut self,
        binder: &mut Binder<'_>,
        command: Command,
        filter: &mut RowFilter,
    ) -> SqlResult<()> {
        let (permissive, restrictive) = self.for_command(command);
        let Some(granted) = self.granted(binder, &permissive, false)? else {
            filter.add_policy(Expr::Const(Datum::Bool(false)));
            return Ok(());
        };
        for policy in &restrictive {
            self.condition(binder, policy, false)?.into_iter().for_each(|own| filter.add_policy(own));
        }
        filter.add_policy(granted);
        Ok(())
    }

    /// Appends the checks of a command on a row that it has found.
    pub(super) fn add_existing_row_checks(
        &mut self,
        binder: &mut Binder<'_>,
        command: Command,
        checks: &mut Vec<PolicyCheck>,
    ) -> SqlResult<()> {
        self.checks(binder, command, false, checks)
    }

    /// Appends the checks of a command on a row that is about to be written.
    pub(super) fn add_new_row_checks(
        &mut self,
        binder: &mut Binder<'_>,
        command: Command,
        checks: &mut Vec<PolicyCheck>,
    ) -> SqlResult<()> {
        self.checks(binder, command, command != Command::Select, checks)
    }

    /// Appends the per-row checks for a command: WITH CHECK conditions if `new` is set, otherwise USING conditions.
    fn checks(
        &mut self,
        binder: &mut Binder<'_>,
        command: Command,
        new: bool,
        checks: &mut Vec<PolicyCheck>,
    ) -> SqlResult<()> {
        let (permissive, restrictive) = self.for_command(command);
        // Skip a condition that another command of the statement has already added.
        let mut ask = |name: Option<&String>, condition| {
            if !checks.iter().any(|known| known.condition == condition) {
                checks.push(PolicyCheck { name: name.cloned(), condition });
            }
        };
        let Some(condition) = self.granted(binder, &permissive, new)? else {
            ask(None, Expr::Const(Datum::Bool(false)));
            return Ok(());
        };
        ask(None, condition);
        for policy in &restrictive {
            if let Some(condition) = self.condition(binder, policy, new)? {
                ask(Some(&policy.name), condition);
            }
        }
        Ok(())
    }
}

impl Binder<'_> {
    /// Returns the table's policies for the effective role, or `None` if row-level security does not apply.
    pub(super) fn policies(&self, table: &Arc<TableInfo>) -> SqlResult<Option<Policies>> {
        let Some(role) = self.whose.filter(|_| !self.describe_only) else {
            return Ok(None);
        };
        let Some(owns) = self.catalog_snapshot.row_security_applies(table, role) else { return Ok(None) };
        if self.ctx.applies_for_superuser(&self.catalog_snapshot) {
            return Ok(None);
        }
        if !self.ctx.row_security_enabled() {
            let message =
                format!("query would be affected by row-level security policy for table \"{}\"", table.name);
            let error = SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message);
            return Err(match owns {
                true => error.hint(
                    "To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.",
                ),
                false => error,
            });
        }
        let is_for = |to: &u32| *to == 0 || self.catalog_snapshot.inherits_privileges(role, *to);
        let all = self
            .catalog_snapshot
            .effective_policies(table.oid)
            .iter()
            .filter(|policy| policy.roles.iter().any(is_for));
        Ok(Some(Policies { table: table.clone(), all: all.cloned().collect(), bound: Vec::new() }))
    }

    /// Filters a scan to the rows that the effective role may see. Locked rows must also pass the UPDATE policies.
    pub(super) fn apply_row_security(
        &mut self,
        mut rel: Rel,
        table: &Arc<TableInfo>,
        is_locked: bool,
    ) -> SqlResult<Rel> {
        let policies = self.policies(table)?;
        if policies.is_some() || self.within.iter().any(|view| view.is_security_barrier()) {
            rel.mark_hidden_rows();
        }
        let Some(mut policies) = policies else { return Ok(rel) };
        let mut filter = RowFilter::default();
        if is_locked {
            policies.add_row_filters(self, Command::Update, &mut filter)?;
        }
        policies.add_row_filters(self, Command::Select, &mut filter)?;
        Ok(filter.above_scan(rel))
    }

    /// Binds a stored policy condition over the table's row.
    pub fn bind_policy_condition(
        &mut self,
        table: &Arc<TableInfo>,
        condition: &PolicyCondition,
    ) -> SqlResult<Expr> {
        if self.within.iter().any(|outer| outer.oid == table.oid) {
            let message = format!("infinite recursion detected in policy for relation \"{}\"", table.name);
            return Err(SqlError::new(sqlstate::INVALID_OBJECT_DEFINITION, message));
        }
        let (expr, shown) = condition.definition.policy_condition()?;
        self.with_recorded_names(condition, |binder| {
            let mut scope = binder.scope_of_stored_row(table, shown)?;
            scope.lacks_table_oid = true;
            binder.apply_recorded_column_names(table.oid, &mut scope);
            // A policy needs no column privileges on its own table.
            scope.columns.iter_mut().for_each(|column| column.attnum = 0);
            let typed = binder.expr(expr, &scope)?;
            binder.condition(typed, "POLICY")
        })
    }

    /// Returns the deparse annotations of a policy condition, and the table's columns under the names that the policy uses.
    pub(crate) fn notes_of_policy(
        &mut self,
        table: &Arc<TableInfo>,
        condition: &PolicyCondition,
        expr: &ast::Expr,
    ) -> SqlResult<(DeparseNotes, Vec<(String, SqlType)>)> {
        let mut scope = Scope::for_table(table, condition.definition.policy_condition()?.1);
        let notes = self.with_privileges_of(None, |binder| {
            binder.with_recorded_names(condition, |binder| {
                binder.apply_recorded_column_names(table.oid, &mut scope);
                binder.notes_of_expression(expr, &scope)
            })
        })?;
        Ok((notes, scope.columns.into_iter().map(|column| (column.name, column.ty)).collect()))
    }

    /// Binds the condition of a new policy, and returns it in the form that the catalog stores.
    pub fn bind_new_policy_condition(
        &mut self,
        table: &Arc<TableInfo>,
        expr: &ast::Expr,
    ) -> SqlResult<ViewDefinition> {
        let scope = Scope::for_table(table, &table.name);
        self.no_aggregate = "aggregate functions are not allowed in policy expressions";
        self.no_sets = "set-returning functions are not allowed in policy expressions";
        let (_, meant) = self.recording_dependencies(|binder| {
            binder.note_relation(None, &table.name, &Relation::Table(table.clone()));
            let why = "window functions are not allowed in policy expressions";
            binder.with_privileges_of(None, |binder| {
                binder.without_windows(why, |binder| {
                    let typed = binder.expr(expr, &scope)?;
                    binder.condition(typed, "POLICY")
                })
            })
        })?;
        let name = ast::ObjectName { parts: vec![table.name.clone()], at: expr.at };
        let relation = ast::RelationName { name, only: false };
        let select = ast::Select {
            targets: vec![ast::Target { value: expr.clone(), alias: None }],
            from: vec![ast::FromItem::Table { relation, alias: None, sample: None }],
            ..ast::Select::default()
        };
        let query = ast::Query {
            with: None,
            body: ast::QueryBody::Select(Box::new(select)),
            order_by: Vec::new(),
            limit: None,
            offset: None,
            locking: Vec::new(),
            at: expr.at,
        };
        ViewDefinition::new(
            &self.resolutions.clone().unwrap_or_default().with_normalized_literals(&query),
            meant,
        )
    }
}
