//! Asking deferrable constraints: at the end of a statement, at COMMIT, by SET CONSTRAINTS.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use sextant_tables::turn;
use sextant_tables::txn::Transaction;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;

use super::Cx;
use super::foreign::{must_be_there_if_needed, must_not_be_needed};
use crate::bind::{Binder, Link};
use crate::catalog::{CatalogView, ForeignAction, Relation, relation};
use crate::ddl::before_commit;
use crate::deferred::{Check, Deferred};
use crate::statement::ConstraintSettings;
use crate::{Database, SessionContext};

/// Whether the transaction has deferrable constraints to ask about.
pub(super) fn has_checks(txn: &Transaction) -> bool {
    txn.attached::<Deferred>().is_some()
}

/// What a statement has to ask at its end.
pub(crate) async fn end_statement(cx: &mut Cx<'_>) -> SqlResult<()> {
    let checks = match cx.txn.attached_mut::<Deferred>() {
        None => return Ok(()),
        Some(deferred) => deferred.end_statement(),
    };
    ask(checks, cx).await
}

/// Asks everything that waits for COMMIT, and does to temporary tables what ON COMMIT says. To be called before the
/// transaction commits; after an error it can only be rolled back.
pub fn settle<'a>(
    db: &'a Arc<Database>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        ask_due(db, ctx, txn, true).await?;
        before_commit(db, ctx, txn).await
    })
}

/// SET CONSTRAINTS.
pub fn set_constraints<'a>(
    db: &'a Arc<Database>,
    ctx: &'a SessionContext,
    txn: &'a mut Transaction,
    settings: &'a ConstraintSettings,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(set(db, ctx, txn, settings))
}

async fn set(
    db: &Arc<Database>,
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
        Deferred::of(txn).set(constraint, settings.deferred);
    }
    if settings.deferred { Ok(()) } else { ask_due(db, ctx, txn, false).await }
}

async fn ask_due(
    db: &Arc<Database>,
    ctx: &SessionContext,
    txn: &mut Transaction,
    at_commit: bool,
) -> SqlResult<()> {
    // Triggers may change what is to be asked about then.
    while let Some(deferred) = txn.attached_mut::<Deferred>() {
        let checks = deferred.due(at_commit);
        if checks.is_empty() {
            break;
        }
        txn.begin_statement();
        let snapshot = txn.snapshot();
        ask(checks, &mut Cx::plain(db, ctx, txn, &snapshot)).await?;
    }
    Ok(())
}

async fn ask(checks: Vec<Check>, cx: &mut Cx<'_>) -> SqlResult<()> {
    let mut links = CurrentLinks::default();
    for check in checks {
        turn::give_way().await;
        // What was changed so far is seen.
        cx.txn.begin_statement();
        match check {
            Check::Unique { table, index, row } => {
                let db = cx.db.clone();
                let view = db.catalog.view(Some(cx.txn));
                let Some(table) = view.table(table) else { continue };
                let Some(index) = table.indexes.iter().find(|i| i.oid == index) else { continue };
                relation::ask_unique(cx.txn, table, index, row).await?;
            }
            Check::Refers(link, key) => {
                let Some(current) = links.get(&link, cx)? else { continue };
                must_be_there_if_needed(&current, &current.retyped_key(&link, &key)?, cx).await?;
            }
            Check::Gone(link, key) => {
                let Some(current) = links.get(&link, cx)? else { continue };
                must_not_be_needed(&current, &key, ForeignAction::NoAction, cx).await?;
            }
            Check::Fire(row, n) => row.fire_deferred(n, cx).await?,
        }
    }
    Ok(())
}

/// Foreign keys as the catalog defines them now. The transaction may have altered, truncated or dropped the table at the other end of
/// a key since it queued a check.
#[derive(Default)]
struct CurrentLinks {
    catalog_version: u64,
    /// By constraint, referencing table and referenced table.
    rebound: BTreeMap<(u32, u32, u32), Option<Arc<Link>>>,
}

impl CurrentLinks {
    /// Returns `None` if the constraint no longer exists.
    fn get(&mut self, queued: &Arc<Link>, cx: &mut Cx<'_>) -> SqlResult<Option<Arc<Link>>> {
        let view = cx.db.catalog.view(Some(cx.txn));
        if view.version == queued.catalog_version {
            return Ok(Some(queued.clone()));
        }
        if view.version != self.catalog_version {
            *self = CurrentLinks { catalog_version: view.version, rebound: BTreeMap::new() };
        }
        Ok(match self.rebound.entry((queued.key.oid, queued.child.oid, queued.parent.oid)) {
            Entry::Occupied(known) => known.get().clone(),
            Entry::Vacant(new) => new.insert(Binder::new(cx.db, cx.ctx, view, &[])?.relink(queued)?).clone(),
        })
    }
}

/// The constraints of a name, and whether each is deferrable: those of the first schema of the path that has any.
fn named(
    view: &CatalogView,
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
        for relation in view.relations() {
            let Relation::Table(table) = relation else { continue };
            if table.namespace != namespace {
                continue;
            }
            let keys = table.indexes.iter().filter(|i| i.constraint && i.name == name);
            found.extend(keys.map(|index| (index.oid, index.timing.is_deferrable())));
            let foreign = table.foreign_keys.iter().filter(|key| key.name == name);
            found.extend(foreign.map(|key| (key.oid, key.timing.is_deferrable())));
            found.extend(table.checks.iter().filter(|c| c.name == name).map(|check| (check.oid, false)));
        }
        let of_schema = |oid| view.relation(oid).is_some_and(|relation| relation.name().0 == namespace);
        let triggers = view.triggers().filter(|one| one.constraint.is_some() && one.name == name);
        let triggers = triggers.filter(|one| of_schema(one.relation));
        found.extend(triggers.map(|one| (one.oid, one.timing().is_deferrable())));
        if !found.is_empty() {
            return Ok(found);
        }
    }
    Err(SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("constraint \"{name}\" does not exist")))
}
