//! The locks that a statement takes before it reads anything.

use sextant_catalog::{CatalogSnapshot, ObjectAddress, PlanValidity, PrivilegeSet, Relation, ViewInfo};
use sextant_parser::ast;
use sextant_parser::ast::TableLockMode as Mode;
use sextant_query::bind::{Binder, undefined_table};
use sextant_session::{OpenDatabase, StatementKind};
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{SqlError, SqlResult, sqlstate};

/// Resolves the relations of LOCK TABLE and checks privileges on them.
pub(super) fn lock_targets(binder: &Binder<'_>, lock: &ast::LockTable) -> SqlResult<Vec<(u32, TableLock)>> {
    let mode = match lock.mode {
        Mode::AccessShare => TableLock::AccessShare,
        Mode::RowShare => TableLock::RowShare,
        Mode::RowExclusive => TableLock::RowExclusive,
        Mode::ShareUpdateExclusive => TableLock::ShareUpdateExclusive,
        Mode::Share => TableLock::Share,
        Mode::ShareRowExclusive => TableLock::ShareRowExclusive,
        Mode::Exclusive => TableLock::Exclusive,
        Mode::AccessExclusive => TableLock::AccessExclusive,
    };
    // Any one of these privileges is sufficient.
    let changes =
        PrivilegeSet::UPDATE | PrivilegeSet::DELETE | PrivilegeSet::TRUNCATE | PrivilegeSet::MAINTAIN;
    let wanted = match mode {
        TableLock::AccessShare => PrivilegeSet::SELECT | PrivilegeSet::MAINTAIN,
        TableLock::RowExclusive => PrivilegeSet::INSERT | changes,
        _ => changes,
    };
    let session = binder.ctx.role();
    let may = |role: u32, oid: u32| {
        let on = ObjectAddress::Relation(oid, 0);
        match (binder.catalog_snapshot.privileges_on(role, on) & wanted).is_empty() {
            true => Err(binder.catalog_snapshot.permission_denied(on)),
            false => Ok(()),
        }
    };
    let one = |target: &ast::RelationName| match binder.find_relation(&target.name)? {
        Some(Relation::Table(table)) if table.materialized.is_none() => may(session, table.oid).map(|()| {
            if target.only {
                vec![table.oid]
            } else {
                binder.catalog_snapshot.table_and_descendants(table.oid)
            }
        }),
        Some(Relation::View(view)) => {
            may(session, view.oid)?;
            let mut found = vec![view.oid];
            read_by(&binder.catalog_snapshot, &view, (session, &may), &mut found)?;
            Ok(found)
        }
        Some(other) => {
            let message = format!("\"{}\" is not a table", other.name().1);
            Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message))
        }
        None => Err(undefined_table(&target.name)),
    };
    let mut found = Vec::new();
    for target in &lock.tables {
        sextant_resources::count_call()?;
        found.extend(one(target)?.into_iter().map(|oid| (oid, mode)));
    }
    Ok(found)
}

/// Collects the tables and views that a view reads, recursively. `may` checks the privilege of a role on each: that of the view's
/// owner, or of the role `session` for a `security_invoker` view.
fn read_by(
    catalog: &CatalogSnapshot,
    view: &ViewInfo,
    (session, may): (u32, &dyn Fn(u32, u32) -> SqlResult<()>),
    found: &mut Vec<u32>,
) -> SqlResult<()> {
    sextant_resources::check_stack()?;
    let role = catalog.view_privilege_role(view).unwrap_or(session);
    for meant in view.definition.references() {
        let is_new = !found.contains(&meant.oid);
        match catalog.relation(meant.oid) {
            Some(Relation::Table(table)) if table.materialized.is_none() => {
                may(role, table.oid)?;
                if is_new {
                    found.extend(catalog.table_and_descendants(table.oid));
                }
            }
            Some(Relation::View(inner)) => {
                may(role, inner.oid)?;
                if is_new {
                    found.push(inner.oid);
                    read_by(catalog, inner, (session, may), found)?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Locks tables until the end of the transaction.
pub(crate) async fn lock_tables(txn: &mut Transaction, tables: &[(u32, TableLock)]) -> SqlResult<()> {
    for (oid, lock) in tables {
        txn.lock_table(*oid, *lock, LockWait::Block).await?;
    }
    Ok(())
}

/// Locks the tables of a bound statement. Returns false if its plan is stale once the locks are held.
pub(super) async fn lock_for_planning(
    db: &OpenDatabase,
    txn: &mut Transaction,
    kind: &StatementKind,
    tables: &[(u32, TableLock)],
    validity: &PlanValidity,
) -> SqlResult<bool> {
    // Skip locking for LOCK TABLE, which takes its locks at execution, and on a replica, where DDL holds no
    // locks.
    if tables.is_empty() || matches!(kind, StatementKind::Lock) || db.is_replica() {
        return Ok(true);
    }
    // As in PostgreSQL, a transaction-level snapshot is taken before waiting for locks.
    if txn.isolation().uses_transaction_snapshot() {
        db.txns.ensure_current_writer().await?;
        db.catalog.ensure_transaction_snapshot(txn).await?;
    }
    lock_tables(txn, tables).await?;
    Ok(validity.is_current(&db.catalog, Some(txn)))
}
