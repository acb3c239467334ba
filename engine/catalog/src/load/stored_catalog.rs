//! A catalog snapshot together with the locations of the rows that it was built from.
//!
//! Advancing it to a later LSN builds only the objects whose rows have changed. Opening a database is the same operation, starting
//! from an empty snapshot, for which every row is new.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use sextant_redo::{Lsn, PageId};
use sextant_tables::table::RowId;
use sextant_tables::txn::{Transaction, TransactionSystem};
use sextant_values::types::FIRST_USER_RANGE_OID;
use sextant_values::{Datum, SqlError, SqlResult};

use super::leaves::{Reader, TableLeaves};
use super::owner::RowOwner;
use super::{Loader, build, system_table};
use crate::query_layer::QueryLayer;
use crate::snapshot::Change;
use crate::system_tables::{self, PG_CLASS, PG_INDEX, SystemRow};
use crate::{CatalogSnapshot, FIRST_USER_OID, builtin, fresh_version, object_tables};

/// The objects to build, and their rows by system table.
#[derive(Default)]
struct Batch {
    owners: BTreeSet<RowOwner>,
    rows: HashMap<u32, BTreeMap<RowId, Vec<Datum>>>,
}

impl Batch {
    fn rows_of(&self, table: &'static system_tables::SystemTable) -> impl Iterator<Item = SystemRow<'_>> {
        self.rows
            .get(&table.oid)
            .into_iter()
            .flat_map(BTreeMap::values)
            .map(move |row| SystemRow { table, row })
    }
}

/// The stored catalog of one database as of one LSN.
pub(crate) struct StoredCatalog {
    /// The root page of pg_class.
    pub(crate) root: PageId,
    at: Lsn,
    /// The system tables, starting with pg_class.
    tables: Vec<TableLeaves>,
    /// Every visible row: its owner, the position of its table in `tables`, and its id.
    rows: BTreeSet<(RowOwner, usize, RowId)>,
    pub(crate) view: Arc<CatalogSnapshot>,
    /// The lowest OID above all that were in use when the catalog was loaded.
    pub(crate) next_oid: u32,
    /// Whether any definition is broken or has an overlong name. Loading such a definition depends on other
    /// objects, so the catalog cannot be reloaded incrementally.
    is_irregular: bool,
}

impl StoredCatalog {
    /// Loads the whole catalog as of LSN `at`, or as of now.
    pub(crate) async fn load(
        system: &Arc<TransactionSystem>,
        root: PageId,
        at: Option<Lsn>,
        query_layer: &'static dyn QueryLayer,
    ) -> SqlResult<StoredCatalog> {
        StoredCatalog::load_counting(system, root, at, (query_layer, Arc::default())).await
    }

    async fn load_counting(
        system: &Arc<TransactionSystem>,
        root: PageId,
        at: Option<Lsn>,
        (query_layer, work): (&'static dyn QueryLayer, Arc<AtomicU64>),
    ) -> SqlResult<StoredCatalog> {
        let mut reader = Reader::new(system, at);
        let mut stored = StoredCatalog {
            root,
            at: reader.lsn(),
            tables: vec![TableLeaves::new(&PG_CLASS, system_table(system, &PG_CLASS, root))],
            rows: BTreeSet::new(),
            view: Arc::default(),
            next_oid: 0,
            is_irregular: false,
        };
        let mut batch = Batch::default();
        stored.read_changes(0, &mut reader, &mut batch).await?;
        stored.add_system_tables(system, &batch)?;
        for table in 1..stored.tables.len() {
            stored.read_changes(table, &mut reader, &mut batch).await?;
        }
        let mut view = CatalogSnapshot::default();
        (view.query_layer, view.work) = (Some(query_layer), work);
        view.system = Arc::downgrade(system);
        view.count_work(reader.rows_read);
        reader.finish();
        let last_oid = stored.build(system, batch, &mut view, None)?;
        let types = view.types().map(|info| info.oid).filter(|oid| *oid < FIRST_USER_RANGE_OID);
        stored.next_oid = types.fold(last_oid, u32::max).max(view.max_oid_in_object_rows()) + 1;
        stored.set_view(builtin::add(view)?);
        Ok(stored)
    }

    /// Returns the catalog as of the later LSN `at`. Its snapshot stays the same if no row has changed.
    pub(crate) async fn advance(
        mut self,
        system: &Arc<TransactionSystem>,
        at: Lsn,
    ) -> SqlResult<StoredCatalog> {
        if at >= self.at && self.load_changes(system, at).await? {
            return Ok(self);
        }
        let inherited = (self.view.query_layer()?, self.view.work.clone());
        StoredCatalog::load_counting(system, self.root, Some(at), inherited).await
    }

    /// Builds the objects that have changed. Returns false if the whole catalog must be loaded instead.
    async fn load_changes(&mut self, system: &Arc<TransactionSystem>, at: Lsn) -> SqlResult<bool> {
        let (mut reader, mut batch) = (Reader::new(system, Some(at)), Batch::default());
        self.at = at;
        self.read_changes(0, &mut reader, &mut batch).await?;
        // A system table has been added.
        if batch.owners.first().is_some_and(|first| *first < RowOwner::Definition(FIRST_USER_OID)) {
            return Ok(false);
        }
        for table in 1..self.tables.len() {
            self.read_changes(table, &mut reader, &mut batch).await?;
        }
        if batch.owners.is_empty() || self.is_irregular {
            return Ok(batch.owners.is_empty());
        }
        self.apply_batch(system, reader, batch, None).await?;
        Ok(!self.is_irregular)
    }

    /// Returns the changes that lead from this catalog to the one that `observer` sees at the same LSN.
    pub(crate) async fn changes_seen_by(
        mut self,
        system: &Arc<TransactionSystem>,
        observer: Transaction,
    ) -> SqlResult<Vec<Change>> {
        let (mut reader, mut batch) = (Reader::in_transaction(observer, Some(self.at)), Batch::default());
        for table in 0..self.tables.len() {
            self.read_changes(table, &mut reader, &mut batch).await?;
        }
        let mut changes = Vec::new();
        self.apply_batch(system, reader, batch, Some(&mut changes)).await?;
        Ok(changes)
    }

    /// Replaces the objects of a batch in the snapshot. Appends the changes to `applied`, if that is given.
    async fn apply_batch(
        &mut self,
        system: &Arc<TransactionSystem>,
        mut reader: Reader,
        mut batch: Batch,
        mut applied: Option<&mut Vec<Change>>,
    ) -> SqlResult<()> {
        self.complete(&mut reader, &mut batch).await?;
        let mut view = CatalogSnapshot::clone(&self.view);
        view.count_work(reader.rows_read);
        reader.finish();
        for owner in &batch.owners {
            let exists =
                self.rows_of(*owner).any(|(table, _)| owner.is_defined_by(self.tables[table].def.oid));
            // Remove dropped objects. Remove changed types too, so that a type that contains one is not
            // rebuilt from its old definition.
            let is_due = |change: &Change| !exists || matches!(change, Change::RemoveType(_));
            for change in owner.removal(&view).into_iter().filter(is_due) {
                view.apply(&change);
                if let Some(applied) = applied.as_mut().filter(|_| !exists) {
                    applied.push(change);
                }
            }
        }
        self.build(system, batch, &mut view, applied)?;
        self.set_view(view);
        Ok(())
    }

    fn set_view(&mut self, mut view: CatalogSnapshot) {
        view.version = fresh_version();
        self.view = Arc::new(view);
    }

    /// Finds the other system tables in the rows of pg_class.
    fn add_system_tables(&mut self, system: &Arc<TransactionSystem>, batch: &Batch) -> SqlResult<()> {
        let listed = batch.rows_of(&PG_CLASS).filter(|row| row.oid("oid") < FIRST_USER_OID);
        let roots: HashMap<u32, PageId> =
            listed.map(|row| (row.oid("oid"), PageId(row.number("relroot") as u64))).collect();
        // A volume may predate a system table, which is then created after loading.
        let later = [
            &system_tables::MULTI_DATABASE_TABLES[..],
            &object_tables::ALL,
            &crate::replication_tables::ALL,
            &crate::objects::text_search::TABLES,
            &crate::objects::foreign_data::TABLES,
            &crate::packages::TABLES,
        ]
        .concat();
        let optional = [system_tables::added_after_first_format(), &later].concat();
        for def in system_tables::ALL.into_iter().chain(later) {
            match roots.get(&def.oid) {
                Some(_) if def.oid == PG_CLASS.oid || system_tables::is_read_on_demand(def.oid) => {}
                Some(root) => self.tables.push(TableLeaves::new(def, system_table(system, def, *root))),
                None if optional.iter().any(|other| other.oid == def.oid) => {}
                None => {
                    return Err(SqlError::corrupt(format!(
                        "system table {} is missing from the catalog",
                        def.name
                    )));
                }
            }
        }
        Ok(())
    }

    /// Adds the changed rows of one system table, and their owners, to the batch.
    async fn read_changes(&mut self, table: usize, reader: &mut Reader, batch: &mut Batch) -> SqlResult<()> {
        let changes = self.tables[table].advance(reader).await?;
        for (id, owner) in changes.removed {
            self.rows.remove(&(owner, table, id));
            batch.owners.insert(owner);
        }
        let rows = batch.rows.entry(self.tables[table].def.oid).or_default();
        for (id, owner, values) in changes.added {
            self.rows.insert((owner, table, id));
            batch.owners.insert(owner);
            rows.insert(id, values);
        }
        Ok(())
    }

    /// Returns the table position and id of each row of an object.
    fn rows_of(&self, owner: RowOwner) -> impl Iterator<Item = (usize, RowId)> {
        self.rows
            .range((owner, 0, RowId(0))..(owner, usize::MAX, RowId(0)))
            .map(|(_, table, id)| (*table, *id))
    }

    /// Adds the objects that must be loaded with the changed ones, and the unchanged rows of all of them.
    async fn complete(&self, reader: &mut Reader, batch: &mut Batch) -> SqlResult<()> {
        let mut pending: Vec<RowOwner> = batch.owners.iter().copied().collect();
        while let Some(owner) = pending.pop() {
            let mut others = owner.holders(&self.view);
            for (table, id) in self.rows_of(owner).collect::<Vec<_>>() {
                let TableLeaves { def, table, .. } = &self.tables[table];
                let rows = batch.rows.entry(def.oid).or_default();
                if !rows.contains_key(&id) {
                    rows.extend(reader.row(table, id).await?.map(|values| (id, values)));
                }
                if let Some(row) = rows.get(&id).filter(|_| def.oid == PG_INDEX.oid) {
                    others.push(RowOwner::Definition(SystemRow { table: def, row }.oid("indexrelid")));
                }
            }
            pending.extend(others.into_iter().filter(|other| batch.owners.insert(*other)));
        }
        Ok(())
    }

    /// Builds the objects of a batch into `view`, and returns the highest OID in their rows.
    fn build(
        &mut self,
        system: &Arc<TransactionSystem>,
        mut batch: Batch,
        view: &mut CatalogSnapshot,
        applied: Option<&mut Vec<Change>>,
    ) -> SqlResult<u32> {
        let rows = self.tables.iter().flat_map(|table| {
            let own = batch.rows.remove(&table.def.oid).unwrap_or_default();
            own.into_values().map(move |values| (table.def, values))
        });
        let loader =
            Loader { applied: applied.as_ref().map(|_| RefCell::default()), ..Loader::new(system, rows) };
        let last_oid = build(&loader, self.root, view)?;
        if let Some((applied, built)) = applied.zip(loader.applied.as_ref()) {
            applied.append(&mut built.borrow_mut());
        }
        self.is_irregular = loader.has_long_names.get() || !view.load_failures.is_empty();
        Ok(last_oid)
    }
}
