//! Runs the checks of deferrable constraints.

use std::any::Any;
use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use sextant_catalog::deferred::{Deferred, PendingCheck, UniqueCheck};
use sextant_catalog::{ForeignAction, relation};
use sextant_query::bind::{Binder, Link};
use sextant_tables::turn;
use sextant_tables::txn::Transaction;
use sextant_values::{Datum, SqlError, SqlResult};

use super::foreign_keys::{must_be_there_if_needed, must_not_be_needed};
use crate::{ChangedRow, Cx};

/// A queued foreign key check or constraint trigger call.
pub enum Check {
    /// Checks that the key exists in the referenced table, if a row still references it.
    Refers(Arc<Link>, Vec<Datum>),
    /// Checks that no row still references a key that was removed from the referenced table.
    Gone(Arc<Link>, Vec<Datum>),
    /// Fires a constraint trigger for a row. The index selects one of the table's triggers.
    Fire(Arc<ChangedRow>, usize),
}

impl PendingCheck for Check {
    fn constraint(&self) -> u32 {
        match self {
            Check::Refers(link, _) | Check::Gone(link, _) => link.key.oid,
            Check::Fire(row, n) => row.triggers.all[*n].info.oid,
        }
    }

    fn table(&self) -> u32 {
        match self {
            Check::Refers(link, _) => link.child.oid,
            Check::Gone(link, _) => link.parent.oid,
            Check::Fire(row, _) => row.triggers.relation.2,
        }
    }
}

/// Whether the transaction has any state for deferrable constraints.
pub(crate) fn has_checks(txn: &Transaction) -> bool {
    txn.attached::<Deferred>().is_some()
}

/// Runs the queued constraint checks that are due at the end of a statement.
pub async fn end_statement(cx: &mut Cx<'_>) -> SqlResult<()> {
    let checks = match cx.txn.attached_mut::<Deferred>() {
        None => return Ok(()),
        Some(deferred) => deferred.end_statement(),
    };
    ask(checks, cx).await
}

/// Runs checks that have become due.
pub async fn ask(checks: Vec<Arc<dyn PendingCheck>>, cx: &mut Cx<'_>) -> SqlResult<()> {
    let mut links = CurrentLinks::default();
    for check in checks {
        turn::give_way().await;
        // Start a new command, so that the check sees all changes so far.
        cx.txn.begin_statement();
        let check: &(dyn Any + Send + Sync) = &*check;
        if let Some(UniqueCheck { table, index, row }) = check.downcast_ref() {
            let view = cx.db.catalog.view(Some(cx.txn));
            let Some(table) = view.table(*table) else { continue };
            let Some(index) = table.indexes.iter().find(|i| i.oid == *index) else { continue };
            relation::ask_unique(cx.txn, table, index, *row).await?;
            continue;
        }
        match check.downcast_ref().ok_or_else(|| SqlError::internal("unknown kind of deferred check"))? {
            Check::Refers(link, key) => {
                let Some(current) = links.get(link, cx)? else { continue };
                must_be_there_if_needed(&current, &current.retyped_key(link, key)?, cx).await?;
            }
            Check::Gone(link, key) => {
                let Some(current) = links.get(link, cx)? else { continue };
                must_not_be_needed(&current, key, ForeignAction::NoAction, cx).await?;
            }
            Check::Fire(row, n) => row.fire_deferred(*n, cx).await?,
        }
    }
    Ok(())
}

/// Foreign keys as the catalog defines them now. The transaction may have altered, truncated or dropped the table at the other end of
/// a key since it queued a check.
#[derive(Default)]
struct CurrentLinks {
    catalog_version: u64,
    /// The rebound foreign keys, by the OIDs of the constraint, the referencing table and the referenced table.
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
