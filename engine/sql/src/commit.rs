//! Pre-commit processing and SET CONSTRAINTS. Both run the deferred constraint checks that are due.

use std::sync::Arc;

use sextant_catalog::deferred::DeferredChecks;
use sextant_catalog::{CatalogSnapshot, ForeignKeyInfo, TableInfo};
use sextant_executor::modify::deferred::run_checks;
use sextant_session::{ConstraintSettings, OpenDatabase, SessionContext, StatementKind};
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::ddl::before_commit;
use crate::routines::plain_cx;
use crate::row_details::reveal_to_session;

/// Does all that must precede a commit: [`run_local_pre_commit`], and then the commits on foreign servers. After an error the
/// transaction can only be rolled back.
pub fn run_pre_commit<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        run_local_pre_commit(db, ctx, txn).await?;
        crate::commit_foreign_transactions(txn).await
    })
}

/// Runs all deferred constraint checks and triggers, and applies the ON COMMIT actions of temporary tables. The caller may do
/// further work, and must then call [`crate::commit_foreign_transactions`].
pub fn run_local_pre_commit<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        run_due_checks(db, ctx, txn, true).await?;
        before_commit(db, ctx, txn).await
    })
}

/// Announces that the transaction commits as a part of the statement that has just run, which ends a simple
/// query. As in PostgreSQL, a deferred STABLE trigger then does not see that statement's changes, unless a
/// later command has begun.
pub fn commit_within_statement(txn: &mut Transaction, kind: &StatementKind) {
    if let Some(deferred) = txn.attached_mut::<DeferredChecks>() {
        deferred.commits_within_statement = kind.write_command_name().is_some()
            || matches!(kind, StatementKind::Query | StatementKind::CopyFrom(_));
    }
}

/// Executes SET CONSTRAINTS.
pub fn set_constraints<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    settings: &'a ConstraintSettings,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(set(db, ctx, txn, settings))
}

async fn set(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    settings: &ConstraintSettings,
) -> SqlResult<()> {
    let mut constraints = Vec::new();
    let view = db.catalog.view(Some(txn));
    for (schema, name) in &settings.names {
        let named = named(&view, ctx, schema.as_deref(), name)?;
        if settings.deferred && named.iter().any(|(_, deferrable)| !deferrable) {
            let message = format!("constraint \"{name}\" is not deferrable");
            return Err(SqlError::new(sqlstate::WRONG_OBJECT_TYPE, message));
        }
        constraints.extend(named.into_iter().map(|(oid, _)| Some(oid)));
    }
    if settings.names.is_empty() {
        constraints.push(None);
    }
    for constraint in constraints {
        DeferredChecks::for_transaction(txn).set_constraint_mode(constraint, settings.deferred);
    }
    if settings.deferred { Ok(()) } else { run_due_checks(db, ctx, txn, false).await }
}

async fn run_due_checks(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    at_commit: bool,
) -> SqlResult<()> {
    // All STABLE triggers use one snapshot. The other checks take their own.
    let mut shared = None;
    // Loop, because deferred triggers may queue further checks.
    while let Some(deferred) = txn.attached_mut::<DeferredChecks>() {
        let checks = deferred.take_due_checks(at_commit);
        if checks.is_empty() {
            break;
        }
        let hidden = deferred.last_client_change.filter(|_| deferred.commits_within_statement);
        let snapshot = shared.get_or_insert_with(|| {
            let hidden = hidden.filter(|command| *command == txn.command_id());
            txn.begin_statement();
            let mut snapshot = txn.snapshot();
            snapshot.command = hidden.unwrap_or(snapshot.command);
            snapshot
        });
        let checked = run_checks(checks, &mut plain_cx(db, ctx, txn, snapshot)).await;
        checked.map_err(|error| reveal_to_session(db, ctx, Some(txn), error))?;
    }
    Ok(())
}

/// Returns the OID and deferrability of each constraint with this name in the first schema on the search path
/// that has one. Also returns the constraints' copies on partitions, which may have other names and schemas.
fn named(
    view: &CatalogSnapshot,
    ctx: &SessionContext,
    schema: Option<&str>,
    name: &str,
) -> SqlResult<Vec<(u32, bool)>> {
    let path = &ctx.session().search_path;
    let schemas: Vec<&str> = match schema {
        Some(schema) => vec![schema],
        None => path.iter().map(String::as_str).collect(),
    };
    for namespace in schemas.into_iter().filter_map(|schema| view.namespace(schema)) {
        let mut found = Vec::new();
        for table in view.owners_of_constraints_named(name).into_iter().filter_map(|oid| view.table(oid)) {
            if table.namespace != namespace {
                continue;
            }
            let keys = table.indexes.iter().filter(|i| i.constraint && i.name == name);
            for index in keys {
                let copies = view.partition_tree(index.oid).into_iter().map(|member| member.oid);
                found.extend(copies.chain([index.oid]).map(|oid| (oid, index.timing.is_deferrable())));
            }
            for key in table.foreign_keys.iter().filter(|key| key.name == name) {
                collect_foreign_key(view, table, key, &mut found);
            }
            found.extend(table.checks.iter().filter(|c| c.name == name).map(|check| (check.oid, false)));
        }
        let of_schema = |oid| view.relation(oid).is_some_and(|relation| relation.name().0 == namespace);
        let triggers = view.triggers_named(name).into_iter().filter(|one| one.constraint.is_some());
        let triggers = triggers.filter(|one| of_schema(one.relation));
        found.extend(triggers.map(|one| (one.oid, one.deferral_mode().is_deferrable())));
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")))
}

/// Appends the OID and deferrability of a foreign key and of its copies on all levels of partitions.
fn collect_foreign_key(
    view: &CatalogSnapshot,
    table: &TableInfo,
    key: &ForeignKeyInfo,
    found: &mut Vec<(u32, bool)>,
) {
    found.push((key.oid, key.timing.is_deferrable()));
    for partition in view.direct_partitions(table.oid) {
        if let Some(copy) = partition.inherited_foreign_key(table, key) {
            collect_foreign_key(view, &partition, copy, found);
        }
    }
}
