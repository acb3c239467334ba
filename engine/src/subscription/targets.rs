//! Maps the publisher's tables to local ones by name, and passes each change to its table.

use std::collections::BTreeMap;
use std::sync::Arc;

use sextant_client::pgoutput::{Message, Relation, RowChange};
use sextant_logical::RowAction;
use sextant_redo::Lsn;
use sextant_sql::catalog::{ObjectAddress, Subscription};
use sextant_tables::txn::{LockWait, TableLock};
use sextant_values::{SqlError, SqlResult, sqlstate};

use super::metrics;
use super::schedule::Combining;
use super::target::Target;
use crate::session::Session;

/// The start of the names of the subscriptions of `sextant migrate`. Their tables are exact copies, so a missing row means that data
/// has been lost. Other subscriptions skip its change, as in PostgreSQL.
const MIGRATION_PREFIX: &str = "sextant_migrate";

/// The tables that the publisher has described, by their OID there.
pub(super) struct Targets {
    subscription: (u32, String),
    tables: foldhash::HashMap<u32, (Relation, Option<Target>)>,
}

/// Fails if an UPDATE or DELETE has changed several rows, or none although it `needs_row`. The caller then rolls back.
fn check_row_count(count: u64, needs_row: bool) -> SqlResult<()> {
    let (message, detail) = match count {
        0 if needs_row => (
            "the row that the publisher changed does not exist here".to_owned(),
            "The table differs from the publisher's, or a trigger has suppressed the change.",
        ),
        0 | 1 => return Ok(()),
        _ => (
            format!("the key that the publisher sent matches {count} rows"),
            "No row was changed. The key is not unique here, or it has a generated column that is not published.",
        ),
    };
    Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message).detail(detail))
}

impl Targets {
    pub(super) fn new(subscription: &Subscription) -> Targets {
        Targets {
            subscription: (subscription.oid, subscription.name.clone()),
            tables: foldhash::HashMap::default(),
        }
    }

    pub(super) fn describe(&mut self, relation: &Relation) {
        if self.tables.get(&relation.oid).is_none_or(|(known, _)| known != relation) {
            self.tables.insert(relation.oid, (relation.clone(), None));
        }
    }

    /// Returns a remote table with its local one as the session's catalog has it now.
    fn resolve(&mut self, session: &Session, oid: u32) -> SqlResult<(&Relation, &mut Target)> {
        let undescribed = || {
            SqlError::new(
                sqlstate::CONNECTION_FAILURE,
                format!("the publisher has not described its table {oid}"),
            )
        };
        let (remote, known) = self.tables.get_mut(&oid).ok_or_else(undescribed)?;
        if known.as_ref().is_none_or(|target| target.view.version != session.catalog_version()) {
            let mut target = Target::new(session, remote, self.subscription.0)?;
            let owner = |target: &Target| {
                target.as_owner_of.map(|oid| target.view.owner_of(ObjectAddress::Relation(oid, 0)))
            };
            let is_same = |old: &Target| {
                Arc::ptr_eq(&old.table, &target.table)
                    && old.identity.columns == target.identity.columns
                    && old.identity.is_whole_row == target.identity.is_whole_row
                    && old.search_path == target.search_path
                    && owner(old) == owner(&target)
            };
            target.statements = known.take().filter(is_same).map(|old| old.statements).unwrap_or_default();
            *known = Some(target);
        }
        Ok((remote, known.as_mut().ok_or_else(undescribed)?))
    }

    /// Returns how a table's changes may be combined in commits from `from` on. `is_recorded` tells whether the database has a slot.
    pub(super) fn combining(
        &mut self,
        session: &Session,
        oid: u32,
        from: Lsn,
        is_recorded: bool,
    ) -> Combining {
        match self.resolve(session, oid) {
            Ok((remote, target)) if target.applies_from.is_some_and(|copied| from >= copied) => {
                target.combining(remote, is_recorded)
            }
            // An error is reported when the change is applied.
            _ => Combining::Never,
        }
    }

    /// Starts to read the pages that the changes in `messages` will need.
    pub(super) async fn prefetch(
        &mut self,
        session: &mut Session,
        messages: &[Message<'_>],
    ) -> SqlResult<()> {
        let mut by_table = BTreeMap::<u32, Vec<&Message<'_>>>::new();
        for (message, change) in messages.iter().filter_map(|message| Some((message, message.row_change()?)))
        {
            by_table.entry(change.relation).or_default().push(message);
        }
        let mut lookups = Vec::new();
        for (oid, changes) in by_table {
            let Ok((_, target)) = self.resolve(session, oid) else { continue };
            let txn = session.transaction()?;
            let is_locked =
                txn.lock_table(target.table.oid, TableLock::AccessShare, LockWait::NoWait).await.is_ok();
            if !is_locked || session.catalog_version() != target.view.version {
                continue;
            }
            for (index, is_lookup, keys) in target.index_keys(&changes) {
                target.table.store.prefetch_entries(&index.store, &keys).await?;
                lookups.extend(is_lookup.then(|| (Arc::clone(&target.table), index, keys)));
            }
        }
        for (table, index, keys) in lookups {
            table.store.prefetch_rows(&index.store, &keys).await?;
        }
        Ok(())
    }

    /// Applies a change of the remote transaction that commits at `commit`, or a group of insertions into one table.
    pub(super) async fn change_rows(
        &mut self,
        session: &mut Session,
        action: RowAction,
        changes: &[&RowChange<'_>],
        commit: Lsn,
    ) -> SqlResult<()> {
        let Some(change) = changes.first() else { return Ok(()) };
        let needs_row = self.subscription.1.starts_with(MIGRATION_PREFIX);
        loop {
            let (remote, target) = self.resolve(session, change.relation)?;
            if target.applies_from.is_none_or(|from| commit < from) {
                return Ok(());
            }
            let applied = match target.apply(session, action, changes).await {
                Ok(Some(count)) if action != RowAction::Insert => {
                    check_row_count(count, needs_row).map(|()| Some(count))
                }
                other => other,
            };
            let described = || {
                let verb = ["INSERT", "UPDATE", "DELETE"][action as usize];
                format!(
                    "applying {verb} to table \"{}.{}\"{}",
                    remote.schema,
                    remote.name,
                    target.key_text(remote, change)
                )
            };
            match applied.map_err(|error| error.with_context_line(described()))? {
                None => continue,
                Some(0) if action != RowAction::Insert => {
                    metrics::MISSING_ROWS.inc();
                    let change = described();
                    tracing::warn!(
                        subscription = self.subscription.1,
                        change,
                        "skipped a replicated change because its row does not exist"
                    );
                }
                Some(_) => {}
            }
            return Ok(());
        }
    }

    pub(super) async fn truncate(
        &mut self,
        session: &mut Session,
        relations: &[u32],
        restarts_identity: bool,
        commit: Lsn,
    ) -> SqlResult<()> {
        let mut names = Vec::new();
        for oid in relations {
            let (_, target) = self.resolve(session, *oid)?;
            names.extend(target.applies_from.filter(|from| commit >= *from).map(|_| target.name()));
        }
        if names.is_empty() {
            return Ok(());
        }
        let sql = format!(
            "TRUNCATE {}{}",
            names.join(", "),
            if restarts_identity { " RESTART IDENTITY" } else { "" }
        );
        session.use_search_path("")?;
        // Only triggers run an owner's code here, and TRUNCATE fires each as the owner of its table.
        let plan = session.prepare_plan(&sql, &[], None).await?;
        session
            .run_plan(&plan, Vec::new(), None)
            .await
            .map(drop)
            .map_err(|error| error.with_context_line(format!("applying {sql}")))
    }
}
