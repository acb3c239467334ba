//! The catalog changes of a prepared transaction.
//!
//! The changes in memory do not survive a restart, so PREPARE keeps only the OIDs of the changed objects. COMMIT PREPARED loads these
//! objects from the rows that the transaction has written, as a replica would.

use std::collections::HashSet;
use std::sync::atomic::Ordering;

use sextant_redo::codec::{Reader, put_varint};
use sextant_tables::txn::{PreparedTransaction, Transaction};
use sextant_values::types::FIRST_USER_RANGE_OID;
use sextant_values::{SqlError, SqlResult, sqlstate};

use crate::load::{StoredCatalog, with_runtime_state};
use crate::snapshot::{Change, Overlay};
use crate::{Catalog, FIRST_USER_OID, Relation, TEMP_SCHEMA_PREFIX, is_temporary, system_tables};

/// Marks a held OID in the record. Earlier builds cut it to 32 bits, and get a subject that is no OID.
const HELD: u64 = 3 << 31;

/// Returns the next free OID at the time of PREPARE, the subjects of the changes, and the held OIDs.
fn decode(state: &[u8]) -> SqlResult<(u32, HashSet<u32>, Vec<u32>)> {
    let (mut fields, mut numbers, mut held) = (Reader::new(state), Vec::new(), Vec::new());
    while !fields.is_empty() {
        let number = fields
            .varint()
            .map_err(|_| SqlError::corrupt("the record of a prepared transaction is damaged"))?;
        match number.checked_sub(HELD) {
            Some(oid) => held.push(oid as u32),
            None => numbers.push(number as u32),
        }
    }
    Ok((numbers.pop().unwrap_or_default(), numbers.into_iter().collect(), held))
}

impl Catalog {
    /// Returns the bytes to store with a transaction that is being prepared. Fails with 0A000 if it has used a temporary object.
    pub fn state_for_prepare(&self, txn: &Transaction) -> SqlResult<Vec<u8>> {
        let refused = |what: &str| {
            SqlError::new(
                sqlstate::FEATURE_NOT_SUPPORTED,
                format!("cannot PREPARE a transaction that has {what}"),
            )
        };
        let changes = txn.attached::<Overlay>().map_or(&[][..], |overlay| &overlay.changes);
        let views = [self.snapshot_for(Some(txn)), self.snapshot_for(None)];
        let is_temporary_object = |oid: u32| {
            views.iter().any(|view| {
                let schema = view
                    .routine(oid)
                    .map(|routine| routine.namespace)
                    .or(view.type_info(oid).map(|info| info.namespace));
                is_temporary(view, oid)
                    || schema
                        .and_then(|oid| view.namespace_name(oid))
                        .is_some_and(|name| name.starts_with(TEMP_SCHEMA_PREFIX))
            })
        };
        let creates_temporary_schema = |change: &Change| matches!(change, Change::PutNamespace(name, _) if name.starts_with(TEMP_SCHEMA_PREFIX));
        if txn.locked_relations().chain(changes.iter().map(Change::subject)).any(is_temporary_object)
            || changes.iter().any(creates_temporary_schema)
        {
            return Err(refused("operated on temporary objects"));
        }
        if changes
            .iter()
            .any(|change| matches!(change, Change::Put(relation) if relation.oid() < FIRST_USER_OID))
        {
            return Err(refused("created a system table")
                .hint("Create the database's first object of this kind in an ordinary transaction."));
        }
        // Rows may hold OIDs too, such as those of large objects.
        let mut state = Vec::new();
        if let Some(overlay) = txn.attached::<Overlay>().filter(|_| !changes.is_empty()) {
            overlay.held.lock().iter().for_each(|oid| put_varint(&mut state, HELD + u64::from(*oid)));
        }
        let subjects: HashSet<u32> = changes.iter().map(Change::subject).collect();
        subjects
            .into_iter()
            .chain([self.shared.oids.next()])
            .for_each(|number| put_varint(&mut state, number.into()));
        Ok(state)
    }

    /// Keeps new objects from getting the OIDs of a prepared transaction of an earlier writer, whose rows are not visible.
    pub fn reserve_oids_of_prepared(&self, state: &[u8]) -> SqlResult<()> {
        let (next, subjects, held) = decode(state)?;
        if held.is_empty() && !subjects.is_empty() {
            self.leftovers.kept_below.fetch_max(next, Ordering::AcqRel);
        }
        self.shared.oids.inherited.lock().extend(subjects.iter().chain(&held));
        // The counter may have wrapped around since the transaction took an OID.
        let allocated = held.into_iter().filter(|oid| *oid < FIRST_USER_RANGE_OID);
        self.shared.oids.avoid_below(allocated.fold(next, |end, oid| end.max(oid + 1)));
        Ok(())
    }

    /// Gives a prepared transaction its catalog changes back, just before it commits.
    pub async fn restore_prepared_changes(&self, prepared: &mut PreparedTransaction) -> SqlResult<()> {
        let (_, subjects, _) = decode(&prepared.state.catalog)?;
        if subjects.is_empty() || prepared.transaction().attached::<Overlay>().is_some() {
            return Ok(());
        }
        let (mut observer, committed) = (prepared.begin_observer(), self.view(None));
        let root = self.system_table(&system_tables::PG_CLASS, &mut observer)?.store.tree.root;
        let stored = StoredCatalog::load(
            &self.system,
            root,
            Some(observer.latest_snapshot().lsn),
            committed.query_layer()?,
        )
        .await?;
        let before = stored.view.clone();
        let mut changes = stored.changes_seen_by(&self.system, observer).await?;
        // A table keeps an index that is removed only after the table's own change.
        changes.sort_by_key(|change| !matches!(change, Change::Remove(_)));
        // The objects that were loaded along with the changed ones are not locked, so others may be changing them.
        for change in changes.into_iter().filter(|change| subjects.contains(&change.subject())) {
            let is_own = match &change {
                Change::Put(Relation::Index(index)) => {
                    if before.stored_index(index.oid).is_some_and(|old| old.name != index.name) {
                        self.change(prepared.transaction(), Change::IndexName(index.oid, index.name.clone()));
                    }
                    subjects.contains(&index.table)
                }
                Change::IndexClauses(oid, clauses) => {
                    before.index_definition_clauses(*oid).to_stored() != clauses.to_stored()
                }
                _ => true,
            };
            if is_own {
                self.change(prepared.transaction(), with_runtime_state(change, &committed));
            }
        }
        Ok(())
    }
}
