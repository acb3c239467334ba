//! An open database: its transaction system and its catalog.

pub(crate) mod name;
mod postgres_version;
mod prepared;
mod properties;
pub mod sessions;
pub mod statement_stats;
mod system_settings;

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use sextant_catalog::query_layer::QueryLayer;
use sextant_catalog::replication::Replication;
use sextant_catalog::{BrokenDefinition, Catalog, CatalogSnapshot, DatabaseInfo, Relation, Subscription};
use sextant_logical::{Capture, ChangeCapture, ChangeLog, SubscriptionKey};
use sextant_pages::buffer::BufferPool;
use sextant_pages::space;
use sextant_redo::{FeatureLevel, Lsn};
use sextant_resources::sync::RwLock;
use sextant_tables::spill::Spill;
use sextant_tables::table::{CleanupTarget, TableLookup};
use sextant_tables::txn::{TransactionSystem, TxnError};
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};
use sextant_volume_interface::BoxFuture;

use crate::database::sessions::{Connections, DatabaseSiblings, Databases};
use crate::database::statement_stats::StatementStatsTable;

/// A callback from the SQL layer that runs when a writer opens a database, before any session uses it.
pub type DatabaseOpenHook = for<'a> fn(&'a Arc<OpenDatabase>) -> BoxFuture<'a, SqlResult<()>>;

/// The state of an open database, shared by all its sessions.
// Each statement clones the `Arc`. The alignment keeps its counts out of the cache lines of the fields.
#[repr(align(128))]
pub struct OpenDatabase {
    pub txns: Arc<TransactionSystem>,
    pub catalog: Catalog,
    /// The recording of changes for replication slots, and through it the volume's change log.
    pub changes: ChangeCapture,
    /// Temporary file storage for data that does not fit in a statement's memory.
    pub spill: Arc<Spill>,
    /// The statistics for `pg_stat_statements`.
    pub statements: StatementStatsTable,
    /// The time at which the database was opened, in microseconds since 2000-01-01 UTC.
    pub started: i64,
    /// The name stored in the volume's properties, which is used while the volume has only one database.
    name: RwLock<Option<Arc<str>>>,
    /// The number of times that `name` has changed.
    renames: AtomicU64,
    /// The interface to the other engines of the volume.
    replication: OnceLock<Arc<dyn Replication>>,
    pub siblings: DatabaseSiblings,
    pub(crate) users: Connections,
    prepared: prepared::PreparedTransactions,
    on_open: DatabaseOpenHook,
}

impl OpenDatabase {
    /// Opens the database of a writer, and formats a new volume. `level` is the feature level that all engines of the volume support.
    pub async fn open_writer(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        level: FeatureLevel,
        query_layer: &'static dyn QueryLayer,
        on_open: DatabaseOpenHook,
    ) -> SqlResult<Arc<OpenDatabase>> {
        space::format_if_new(&pool).await.map_err(TxnError::from)?;
        if let Some(format) = space::format_for_level(level) {
            space::raise_format(&pool, format).await.map_err(TxnError::from)?;
        }
        if name::is_new(&pool).await? {
            postgres_version::mark_as_new(&pool).await?;
            name::write(&pool, name::DEFAULT).await?;
        }
        let name = name::read(&pool).await?.map(Arc::from);
        let txns = TransactionSystem::open_with_spill(pool, Spill::new(temp_dir)).await?;
        let spill = txns.spill().clone();
        let catalog = Catalog::open_at_level(txns.clone(), query_layer, level).await?;
        let changes = ChangeCapture::new(ChangeLog::open(txns.clone()).await?, &catalog);
        let database = Arc::new(OpenDatabase {
            changes,
            txns,
            catalog,
            spill,
            statements: StatementStatsTable::default(),
            started: now_micros(),
            name: RwLock::new(name),
            renames: AtomicU64::new(0),
            replication: OnceLock::new(),
            siblings: DatabaseSiblings::First(Databases::default()),
            users: Connections::default(),
            prepared: Default::default(),
            on_open,
        });
        database.clean_up().await?;
        // Prepared transactions may hold locks on roles and databases, so their databases are opened before any session starts.
        for info in database.txns.prepared_transactions() {
            if let Some(listed) = database.catalog.view(None).database(info.database)
                && let Err(error) = database.open_sibling(listed).await
            {
                tracing::warn!(%error, database = listed.name, "a database with a prepared transaction cannot be opened");
            }
        }
        if database.catalog.view(None).has_database_list() {
            tokio::spawn(OpenDatabase::open_all(Arc::downgrade(&database)));
        } else {
            database.txns.declare_all_tables_open();
        }
        Ok(database)
    }

    /// Creates the database in which functions compute keys. It has the types and routines of `view`, but no
    /// relations or sessions, so a key cannot depend on who computes it or on stored rows.
    pub fn for_keys(view: &CatalogSnapshot) -> SqlResult<Arc<OpenDatabase>> {
        let (catalog, txns) = Catalog::frozen(view)
            .ok_or_else(|| SqlError::internal("a key was computed after its database was closed"))?;
        Ok(Arc::new(OpenDatabase {
            changes: ChangeCapture::new(ChangeLog::on_replica(txns.clone()), &catalog),
            spill: txns.spill().clone(),
            txns,
            catalog,
            statements: StatementStatsTable::default(),
            started: now_micros(),
            name: RwLock::new(None),
            renames: AtomicU64::new(0),
            replication: OnceLock::new(),
            siblings: DatabaseSiblings::First(Databases::default()),
            users: Connections::default(),
            prepared: Default::default(),
            on_open: |_| Box::pin(async { Ok(()) }),
        }))
    }

    /// Opens another database of the same volume.
    pub(crate) async fn open_secondary(
        first: &Arc<OpenDatabase>,
        database: &DatabaseInfo,
    ) -> SqlResult<Arc<OpenDatabase>> {
        // The list of databases shows a commit as soon as it is logged, but the catalog is loaded from the durable rows.
        if !first.is_replica() {
            first.catalog.wait_until_durable().await?;
        }
        let txns = first.txns.for_database(database.oid).ok_or_else(|| {
            SqlError::new(sqlstate::PROGRAM_LIMIT, "too many databases are open")
                .hint("Restart the engine. It reopens only the databases that still exist.")
        })?;
        let catalog = first.catalog.open_other_database(txns.clone(), database).await?;
        let (replication, spill) = (OnceLock::new(), txns.spill().clone());
        if let Some(known) = first.replication() {
            let _ = catalog.replication.set(known.clone());
            let _ = replication.set(known.clone());
        }
        let opened = Arc::new(OpenDatabase {
            changes: ChangeCapture::new(first.changes.log.clone(), &catalog),
            txns,
            catalog,
            spill,
            statements: StatementStatsTable::default(),
            started: first.started,
            name: RwLock::new(None),
            renames: AtomicU64::new(0),
            replication,
            siblings: DatabaseSiblings::Secondary(Arc::downgrade(first)),
            users: Connections::default(),
            prepared: Default::default(),
            on_open: first.on_open,
        });
        if !first.is_replica() {
            opened.clean_up().await?;
        }
        Ok(opened)
    }

    /// Recovers prepared transactions, removes objects left over from earlier sessions, logs unusable definitions, and starts subscriptions and purge.
    async fn clean_up(self: &Arc<OpenDatabase>) -> SqlResult<()> {
        self.recover_prepared()?;
        (self.on_open)(self).await?;
        self.warn_about_outdated_indexes();
        self.log_broken_definitions();
        for subscription in self.subscriptions(&self.catalog.view(None)).filter(|one| one.is_enabled) {
            self.changes.log.workers.request(self.subscription_key(subscription.oid));
        }
        let weak = Arc::downgrade(self);
        self.txns.purge_in_background(move |oid| {
            weak.upgrade().map_or(TableLookup::Unknown, |database| database.table_to_purge(oid))
        });
        Ok(())
    }

    /// Returns the stored definitions that could not be loaded in any open database of the volume, each with the name of its
    /// database.
    #[must_use]
    pub fn broken_definitions(&self) -> Vec<(Arc<str>, BrokenDefinition)> {
        let view = self.catalog.view(None);
        let name_of = |oid: u32| match view.database(oid) {
            Some(listed) => Some(listed.name.as_str().into()),
            // The database has been dropped.
            None if view.has_database_list() => None,
            None => Some(self.name().unwrap_or_else(|| name::DEFAULT.into())),
        };
        let all = self.catalog.broken_definitions_in_all_databases().into_iter();
        all.filter_map(|(database, broken)| Some((name_of(database)?, broken))).collect()
    }

    fn log_broken_definitions(&self) {
        let database = self.name().unwrap_or_default();
        for BrokenDefinition { object_description: object, cause, effect, repair_statement: repair } in
            self.catalog.view(None).broken_definitions()
        {
            tracing::error!(
                database = &*database,
                object,
                cause,
                effect,
                repair,
                "a stored definition cannot be loaded"
            );
        }
    }

    /// Logs a warning for each index that is unusable because it was built with other rules.
    fn warn_about_outdated_indexes(&self) {
        let view = self.catalog.view(None);
        let database = self.name().unwrap_or_default();
        for relation in view.relations() {
            if let Relation::Index(index) = relation
                && index.is_outdated()
                && !(index.valid && index.awaits_verification())
            {
                let version = index.version.as_deref().unwrap_or_default();
                let needed = index.missing_rule_versions().collect::<Vec<_>>().join(" ");
                tracing::warn!(
                    index = index.name,
                    database = &*database,
                    version,
                    needed,
                    "index was built with a different collation version or other rules and is not used until REINDEX"
                );
            }
        }
    }

    /// Opens the database of a replica. `pool` has applied the writer's log up to `at` and continues to receive it.
    pub fn open_replica(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        at: Lsn,
        query_layer: &'static dyn QueryLayer,
        on_open: DatabaseOpenHook,
    ) -> BoxFuture<'static, SqlResult<Arc<OpenDatabase>>> {
        Box::pin(async move {
            let name = name::read(&pool).await?.map(Arc::from);
            let txns = TransactionSystem::open_replica(pool, Spill::new(temp_dir)).await?;
            let spill = txns.spill().clone();
            let catalog = Catalog::open_replica(txns.clone(), at, query_layer).await?;
            let statements = StatementStatsTable::default();
            let (name, replication, started) = (RwLock::new(name), OnceLock::new(), now_micros());
            let (around, users) = (DatabaseSiblings::First(Databases::default()), Connections::default());
            Ok(Arc::new(OpenDatabase {
                changes: ChangeCapture::new(ChangeLog::on_replica(txns.clone()), &catalog),
                txns,
                catalog,
                spill,
                statements,
                started,
                name,
                renames: AtomicU64::new(0),
                replication,
                siblings: around,
                users,
                prepared: Default::default(),
                on_open,
            }))
        })
    }

    /// Reloads a replica's catalog as of `at`, after the writer has changed it. `show` runs when the new catalog becomes visible
    /// to statements.
    pub fn reload_catalog_at<'a>(
        &'a self,
        at: Lsn,
        show: impl FnOnce() + Send + 'a,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let name = name::read(self.txns.pool()).await?.map(Arc::from);
            let mut others = self.lock_sibling_databases().await;
            let catalogs: Vec<&Catalog> =
                others.iter().flat_map(|all| all.values()).map(|other| &other.catalog).collect();
            self.catalog.reload_at(&catalogs, at, show).await?;
            self.set_name(name);
            let view = self.catalog.view(None);
            let is_gone = |oid: u32| view.has_database_list() && view.database(oid).is_none();
            self.users.set_gone(is_gone(view.current_database_oid()));
            if let Some(others) = &mut others {
                others.retain(|oid, other| {
                    other.users.set_gone(is_gone(*oid));
                    !is_gone(*oid)
                });
            }
            Ok(())
        })
    }

    /// Replaces the in-memory catalog with one built from its stored rows, as on a replica. For tests only: no DDL may commit meanwhile.
    pub fn reload_catalog(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move { self.catalog.reload_at(&[], self.txns.pool().store().vdl(), || ()).await })
    }

    /// Sets the interface to the other engines of the volume. Call this once, before the first session starts.
    pub fn set_replication(&self, replication: Arc<dyn Replication>) {
        let _ = self.catalog.replication.set(replication.clone());
        let _ = self.replication.set(replication);
    }

    /// Returns the interface to the other engines of the volume, or `None` if there can be no other engines.
    #[must_use]
    pub fn replication(&self) -> Option<&Arc<dyn Replication>> {
        self.replication.get()
    }

    /// Returns the interface through which statements report the rows that they change.
    pub fn capture(&self) -> Capture<'_> {
        self.changes.with(&self.catalog)
    }

    /// Returns the subscriptions in `view`. Those that were copied from another volume or database are disabled and have no slot.
    pub fn subscriptions(&self, view: &CatalogSnapshot) -> impl Iterator<Item = Subscription> {
        let home = self.changes.home();
        view.subscriptions().map(move |one| one.in_home(&home))
    }

    pub fn subscription_key(&self, subscription: u32) -> SubscriptionKey {
        SubscriptionKey { database: self.changes.database_oid(), subscription }
    }

    /// Whether this engine is a read replica.
    #[must_use]
    pub fn is_replica(&self) -> bool {
        self.catalog.is_replica()
    }

    /// Returns the name that clients must connect to. `None` means that the volume predates database names and accepts any name.
    #[must_use]
    pub fn name(&self) -> Option<Arc<str>> {
        let view = self.catalog.view(None);
        match view.database(view.current_database_oid()) {
            Some(listed) => Some(listed.name.as_str().into()),
            None => self.name.read().clone(),
        }
    }

    /// Returns a counter that increases when the only database of a volume is renamed, which leaves the catalog unchanged.
    #[must_use]
    pub fn rename_count(&self) -> u64 {
        self.renames.load(Ordering::Acquire)
    }

    fn set_name(&self, name: Option<Arc<str>>) {
        if std::mem::replace(&mut *self.name.write(), name.clone()) != name {
            self.renames.fetch_add(1, Ordering::Release);
        }
    }

    /// Durably renames the only database of a volume.
    pub fn rename<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            name::write(self.txns.pool(), name).await?;
            self.set_name(Some(name.into()));
            Ok(())
        })
    }

    fn table_to_purge(&self, oid: u32) -> TableLookup {
        if self.is_dropped() {
            return TableLookup::Unknown;
        }
        self.catalog.view(None).table(oid).map_or(TableLookup::Absent, |table| {
            TableLookup::Found(CleanupTarget {
                table: table.store.clone(),
                indexes: table.indexes_to_vacuum(),
            })
        })
    }
}
