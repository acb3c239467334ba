//! Checks a range of a table's rows, all in one snapshot, against the table's generated columns and constraints.

use std::sync::Arc;

use sextant_catalog::{
    CatalogSnapshot, ColumnInfo, ObjectAddress, RoutineBody, TableInfo, quote_if_needed, stored,
};
use sextant_executor::{
    EnforceConstraints, ExecCx, check_key_visible, check_not_null, enforce_check_constraints, referenced_key,
};
use sextant_expr::{Callee, DomainConstraints, Expr};
use sextant_query::bind::{Binder, ForeignKeyLink, RowConstraints};
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::{Snapshot, TableLock};
use sextant_tables::yielding;
use sextant_values::{Datum, FormatContext, SqlError, SqlResult, SqlType, sqlstate, to_text};

use super::{Finding, as_json, describe, indexes, partitions};
use crate::prepare::lock_tables;
use crate::routines::plain_cx;

/// A table with everything that its rows must satisfy. Constraints that are NOT VALID, or cannot be bound, are left out.
pub(super) struct CheckedTable {
    pub(super) table: Arc<TableInfo>,
    pub(super) view: Arc<CatalogSnapshot>,
    pub(super) rules: RowConstraints,
    has_immutable_domains: bool,
    foreign_keys: Vec<Arc<ForeignKeyLink>>,
}

/// The row that is being checked.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    pub(super) at: RowAddress,
    pub(super) values: &'a [Datum],
    /// The rows whose checks need to know whether this one is kept, because they conflict with it.
    rivals: &'a [RowId],
}

/// The start of a repair that the user must decide on.
const DOUBTFUL: &str = "-- Only if the row is wrong: ";
/// The longest chain of conflicting rows that is followed to find out whether a row is kept.
const RIVALS_MAX: usize = 4;

/// How findings and repairs refer to a row.
#[derive(Clone, Copy)]
pub(super) struct RowAddress {
    pub(super) id: RowId,
    ctid: i64,
    /// Whether an earlier repair updates the row, which changes its `ctid`.
    is_updated: bool,
}

impl RowAddress {
    pub(super) async fn of(table: &TableInfo, id: RowId, snapshot: &Snapshot) -> SqlResult<RowAddress> {
        let ctid = table.store.visible_ctids(snapshot, &[id], &mut Default::default()).await?[0];
        Ok(RowAddress { id, ctid, is_updated: false })
    }

    pub(super) fn ctid(self) -> String {
        to_text(&Datum::Int8(self.ctid), SqlType::TID, &FormatContext::default())
    }

    /// Returns the condition with which a repair finds the row.
    pub(super) fn condition(self) -> String {
        match self.is_updated {
            true => sextant_values::tid::condition_for_any_version(self.id.0),
            false => format!("ctid = '{}'", self.ctid()),
        }
    }
}

/// Names a row for [`Finding::changes`].
pub(super) fn row_name(table: u32, id: RowId) -> String {
    format!("row {table} {}", to_text(&Datum::Int8(id.0 as i64), SqlType::TID, &FormatContext::default()))
}

/// Checks at most `limit` rows, starting at row ID `first`. Returns the number checked, the ID to continue at or NULL, and the
/// findings.
pub(super) async fn check(table: u32, first: i64, limit: i64, cx: &mut ExecCx<'_>) -> SqlResult<Vec<Datum>> {
    let (Ok(first), 1..) = (u64::try_from(first), limit) else {
        let message = "first_row must not be negative, and max_rows must be positive";
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    };
    // Functions with string bodies look their names up when they are bound and run.
    let (mut nested, view) = (cx.ctx.for_nested_call()?, cx.db.catalog.view(Some(cx.txn)));
    nested.use_login_search_path(&view, view.owner_of(ObjectAddress::Relation(table, 0)));
    let (checked, snapshot) =
        CheckedTable::lock(table, &mut plain_cx(cx.db, &nested, cx.txn, cx.snapshot)).await?;
    let owner = nested.restricted_to_owner_of(&checked.view, checked.table.oid)?;
    let mut cx = plain_cx(cx.db, &owner, cx.txn, &snapshot);
    let table = &checked.table;
    let mut scan = TableScan::for_range(snapshot.clone(), RowId(first), RowId(u64::MAX));
    let (mut batch, mut count, mut findings) = (RowBatch::new(), 0, Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            if count == limit {
                return Ok(vec![Datum::Int8(count), Datum::Int8(id.0 as i64), as_json(findings)]);
            }
            count += 1;
            let at = RowAddress::of(table, id, &snapshot).await?;
            match stored::decode(table, id, bytes, |_| true).await {
                Ok(values) => {
                    checked.row(Row { at, values: &values, rivals: &[] }, &mut findings, &mut cx).await?
                }
                Err(error) if error.sqlstate == sqlstate::DATA_CORRUPTED => {
                    findings.push(checked.bad_row("unreadable_row", at, describe(&error)));
                }
                Err(error) => return Err(error),
            }
            yielding::yield_if_due_amortized().await;
        }
    }
    Ok(vec![Datum::Int8(count), Datum::Null, as_json(findings)])
}

/// Returns an error caused by a row's values as the inner `Err`. An error that must end the check, such as a
/// cancellation or a failed read, is returned as the outer `Err`.
pub(super) fn violation<T>(outcome: SqlResult<T>) -> SqlResult<Result<T, SqlError>> {
    match outcome {
        Err(error) if !["22", "23", "P0"].iter().any(|class| error.sqlstate.starts_with(class)) => Err(error),
        outcome => Ok(outcome),
    }
}

/// Describes the violation of a constraint by an existing row. The errors are worded for INSERT.
fn of_stored_row(error: &SqlError) -> String {
    describe(error).replacen("new row", "row", 1).replacen("insert or update on", "row of", 1)
}

/// Whether a value satisfies a domain's constraints regardless of the session and of other tables.
fn is_immutable(domain: &DomainConstraints) -> bool {
    let mut nested =
        domain.element_constraints.iter().chain(domain.field_constraints.iter().map(|(_, field)| field));
    domain.checks.iter().all(|(_, check)| is_certain(check)) && nested.all(|inner| is_immutable(inner))
}

/// Whether an expression is immutable. A function's own declaration is not trusted, because a string body is read with the
/// session's settings.
fn is_certain(expr: &Expr) -> bool {
    let is_text = |ty: SqlType| ty.element().unwrap_or(ty).is_string();
    let mut is_doubtful = |part: &Expr| match part {
        Expr::Routine(call) => {
            let Callee { routine, inlined_body, .. } = &*call.callee;
            matches!(routine.body, RoutineBody::Text(_)) || !inlined_body.as_ref().is_some_and(is_certain)
        }
        Expr::Domain(_, domain) => !is_immutable(domain),
        // The text form of many types depends on settings.
        Expr::Cast(cast) => is_text(cast.source_type) != is_text(cast.target_type),
        _ => false,
    };
    expr.has_immutable_value() && !expr.any_subexpr(&mut is_doubtful)
}

/// Comments the repair out if the finding rests on an expression that may depend on the session.
fn with_doubt(mut finding: Finding, is_doubtful: bool) -> Finding {
    if is_doubtful && !finding.is_doubtful {
        finding.problem +=
            " The expression may depend on the session, so the row may have been right when it was written.";
        finding.repair.insert_str(0, DOUBTFUL);
        finding.is_doubtful = true;
    }
    finding
}

impl CheckedTable {
    /// Locks a table and the tables it references against DDL, binds its constraints, and takes the snapshot.
    async fn lock(oid: u32, cx: &mut ExecCx<'_>) -> SqlResult<(CheckedTable, Snapshot)> {
        loop {
            let view = match cx.db.is_replica() {
                // On a replica, use the calling statement's catalog snapshot, because only that one matches the data snapshot.
                true => cx.ctx.catalog_snapshot().cloned().unwrap_or_else(|| cx.db.catalog.view(None)),
                false => cx.db.catalog.view(Some(cx.txn)),
            };
            let missing =
                || SqlError::new(sqlstate::UNDEFINED_TABLE, format!("table with OID {oid} does not exist"));
            let table = view.table(oid).cloned().ok_or_else(missing)?;
            view.require_readable(&table)?;
            let mut binder = Binder::new(cx.db, cx.ctx, view.clone(), &[])?;
            let rules = binder.constraints_to_verify(&table);
            let keys = table
                .foreign_keys
                .iter()
                .filter(|key| key.valid && view.require_referenced_key_loaded(key).is_ok());
            let foreign_keys: Vec<Arc<ForeignKeyLink>> =
                keys.filter_map(|key| binder.bind_foreign_key(table.clone(), key).ok()).collect();
            let parents = foreign_keys.iter().map(|link| link.referenced_table.oid);
            let used = [oid].into_iter().chain(parents).chain(binder.table_locks.iter().map(|(oid, _)| *oid));
            let locks: Vec<(u32, TableLock)> = used.map(|oid| (oid, TableLock::AccessShare)).collect();
            drop(binder);
            lock_tables(cx.txn, &locks).await?;
            let has_immutable_domains = rules.domain_columns.iter().all(|(_, domain)| is_immutable(domain));
            let checked = CheckedTable { table, view, rules, has_immutable_domains, foreign_keys };
            if cx.db.is_replica() {
                return Ok((checked, cx.snapshot.clone()));
            }
            cx.db.catalog.wait_until_durable().await?;
            cx.txn.begin_statement();
            cx.db.catalog.wait_for_rebuilt_indexes(cx.txn).await;
            if cx.db.catalog.version(Some(cx.txn)) == checked.view.version {
                return Ok((checked, cx.txn.snapshot()));
            }
        }
    }

    pub(super) fn finding(
        &self,
        kind: &'static str,
        at: RowAddress,
        problem: String,
        repair: String,
    ) -> Finding {
        let mut changes = vec![row_name(self.table.oid, at.id)];
        if matches!(kind, "wrong_partition" | "wrong_generated_value") && repair != self.deletion(at) {
            changes.push(self.keys_name(self.table.oid));
        }
        Finding {
            kind,
            changes,
            rests_on: None,
            only_indexes_row: false,
            is_doubtful: false,
            object: format!("table {}", self.table.qualified_name()),
            row: Some(at.ctid()),
            problem,
            repair,
        }
    }

    /// Names the keys in a table's partition tree, for [`Finding::changes`].
    fn keys_name(&self, table: u32) -> String {
        format!("keys {}", self.view.partition_ancestors(table).pop().unwrap_or(table))
    }

    /// Builds a finding whose repair is to delete the row.
    pub(super) fn bad_row(&self, kind: &'static str, at: RowAddress, problem: String) -> Finding {
        self.finding(kind, at, problem, self.deletion(at))
    }

    /// Whether row `id`, which conflicts with `rival`, stays as it is: no repair deletes, moves or recomputes it.
    pub(super) async fn is_kept(&self, id: RowId, rival: Row<'_>, cx: &mut ExecCx<'_>) -> SqlResult<bool> {
        if rival.rivals.contains(&id) {
            // The rows conflict in a cycle, and the earlier one is kept.
            return Ok(id < rival.at.id);
        }
        let mut bytes = Vec::new();
        if rival.rivals.len() == RIVALS_MAX || !self.table.store.get(cx.snapshot, id, &mut bytes).await? {
            return Ok(true);
        }
        let values = stored::decode(&self.table, id, &bytes, |_| true).await?;
        let (rivals, mut findings) = ([rival.rivals, &[rival.at.id]].concat(), Vec::new());
        let at = RowAddress::of(&self.table, id, cx.snapshot).await?;
        Box::pin(self.row(Row { at, values: &values, rivals: &rivals }, &mut findings, cx)).await?;
        let changes = |finding: &Finding| matches!(finding.kind, "wrong_partition" | "wrong_generated_value");
        Ok(!self.deletes(&findings, at) && !findings.iter().any(changes))
    }

    fn deletes(&self, findings: &[Finding], at: RowAddress) -> bool {
        findings.iter().any(|finding| finding.repair == self.deletion(at))
    }

    /// Returns the statement that removes a row.
    fn deletion(&self, at: RowAddress) -> String {
        let (oid, name) = (self.table.oid, self.table.qualified_name());
        let delete = format!("DELETE FROM ONLY {name} WHERE {};", at.condition());
        match self.table.materialized {
            Some(_) => format!("REFRESH MATERIALIZED VIEW {name};"),
            None if self.view.referencing_foreign_keys(oid).is_empty()
                && self.view.rules_on(oid).is_empty() =>
            {
                delete
            }
            // Disable rules, and ON DELETE actions, which would also affect rows that reference another row with the same key.
            None => without_triggers(&delete),
        }
    }

    /// Checks a row as the repairs of its generated columns and of its placement will leave it.
    async fn row(&self, row: Row<'_>, findings: &mut Vec<Finding>, cx: &mut ExecCx<'_>) -> SqlResult<()> {
        let first = findings.len();
        let recomputed = self.generated_columns(row, findings, cx).await?;
        let is_doubtful = findings[first..].iter().any(|finding| finding.is_doubtful);
        let at = RowAddress { is_updated: recomputed.is_some(), ..row.at };
        let row = Row { at, values: recomputed.as_deref().unwrap_or(row.values), ..row };
        let mut found = Vec::from_iter(partitions::check(self, row, cx).await?);
        let is_moved = !found.is_empty() && !self.deletes(&found, row.at);
        // A row that is moved has been checked against the constraints of its right partition.
        if !is_moved {
            self.constraints(row, &mut found, cx).await?;
        }
        self.foreign_keys(row, is_moved, &mut found, cx).await?;
        if !is_moved && (row.rivals.is_empty() || !self.deletes(&found, row.at)) {
            indexes::check(self, row, &mut found, cx).await?;
        }
        // The UPDATE that recomputes the row also adds its index entries.
        found.retain(|finding| recomputed.is_none() || !finding.only_indexes_row);
        findings.extend(found.into_iter().map(|finding| with_doubt(finding, is_doubtful)));
        Ok(())
    }

    /// Checks a row against the table's NOT NULL, domain and CHECK constraints.
    async fn constraints(
        &self,
        row: Row<'_>,
        findings: &mut Vec<Finding>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let (table, values) = (&self.table, row.values);
        let columns: Vec<usize> = self.rules.domain_columns.iter().map(|(n, _)| *n).collect();
        // A stored NULL is no fault in a virtual column, or under a constraint that is NOT VALID.
        let as_checked = |(n, value): (usize, &Datum)| match value {
            Datum::Null if table.columns[n].not_null && !self.view.stores_no_null(table, n) => {
                Datum::text("null")
            }
            _ => value.clone(),
        };
        let not_null = check_not_null(table, values).or_else(|_| {
            check_not_null(table, &values.iter().enumerate().map(as_checked).collect::<Vec<_>>())
        });
        let mut outcomes = vec![
            ("not_null_violation", true, not_null),
            (
                "domain_violation",
                self.has_immutable_domains,
                self.rules.check_domain_constraints(&columns, values, cx).await,
            ),
        ];
        for check in &self.rules.checks {
            outcomes.push((
                "check_violation",
                is_certain(&check.condition),
                enforce_check_constraints(table, std::slice::from_ref(check), values, cx).await,
            ));
        }
        for (kind, is_immutable, outcome) in outcomes {
            if let Err(error) = violation(outcome)? {
                findings.push(with_doubt(self.bad_row(kind, row.at, of_stored_row(&error)), !is_immutable));
            }
        }
        Ok(())
    }

    /// Checks a row against the table's foreign keys or, if it `is_moved`, against those that all partitions share.
    async fn foreign_keys(
        &self,
        row: Row<'_>,
        is_moved: bool,
        findings: &mut Vec<Finding>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<()> {
        let root = self.rules.topmost_ancestor(|_| true).map(|(root, ..)| &root.parent_table);
        let is_shared =
            |parent: u32| root.is_some_and(|root| root.foreign_keys.iter().any(|key| key.parent == parent));
        for link in self.foreign_keys.iter().filter(|link| !is_moved || is_shared(link.referenced_table.oid))
        {
            let outcome = match referenced_key(link, row.values) {
                Ok(Some(key)) => check_key_visible(link, &key, cx.snapshot).await,
                other => other.map(drop),
            };
            if let Err(error) = violation(outcome)? {
                let finding = self.bad_row("foreign_key_violation", row.at, of_stored_row(&error));
                findings
                    .push(Finding { rests_on: Some(self.keys_name(link.referenced_table.oid)), ..finding });
            }
        }
        Ok(())
    }

    /// Reports wrong generated values. Returns the row with the right ones, if there are any.
    async fn generated_columns(
        &self,
        row: Row<'_>,
        findings: &mut Vec<Finding>,
        cx: &mut ExecCx<'_>,
    ) -> SqlResult<Option<Vec<Datum>>> {
        let mut recomputed = None;
        let is_stored = |(n, _): &&(usize, Expr)| !self.view.is_virtual_column(&self.table, *n);
        for (n, expr) in self.rules.generated_columns.iter().filter(is_stored) {
            let (column, stored) = (&self.table.columns[*n], &row.values[*n]);
            let (name, text) = (quote_if_needed(&column.name), |value: &Datum| shown(value, column));
            let computed = cx.value(expr, row.values).await;
            let at = RowAddress { is_updated: recomputed.is_some(), ..row.at };
            match violation(computed)? {
                Ok(computed) if text(&computed) == text(stored) => {}
                Ok(computed) => {
                    let problem = format!(
                        "generated column {name} is {}, but its expression gives {}",
                        text(stored),
                        text(&computed)
                    );
                    recomputed.get_or_insert_with(|| row.values.to_vec())[*n] = computed;
                    let (table, condition) = (self.table.qualified_name(), at.condition());
                    let repair = format!("UPDATE ONLY {table} SET {name} = DEFAULT WHERE {condition};");
                    findings.push(with_doubt(
                        self.finding("wrong_generated_value", at, problem, repair),
                        !is_certain(expr),
                    ));
                }
                Err(error) => {
                    let problem = format!("generated column {name} cannot be computed: {}", error.message);
                    findings.push(with_doubt(
                        self.bad_row("wrong_generated_value", at, problem),
                        !is_certain(expr),
                    ));
                }
            }
        }
        Ok(recomputed)
    }
}

/// Wraps a statement in a transaction in which neither triggers nor foreign key actions run.
pub(super) fn without_triggers(statement: &str) -> String {
    format!("BEGIN; SET LOCAL session_replication_role = replica; {statement} COMMIT;")
}

pub(super) fn shown(value: &Datum, column: &ColumnInfo) -> String {
    match value {
        Datum::Null => "null".to_owned(),
        value => to_text(value, column.ty, &FormatContext::default()),
    }
}
