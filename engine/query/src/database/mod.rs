//! A database: its transactions and its catalog.

pub(crate) mod name;
pub mod sessions;
pub mod statement_stats;

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use parking_lot::RwLock;
use sextant_catalog::replication::Replication;
use sextant_catalog::{BrokenDefinition, Catalog, DatabaseInfo, Relation};
use sextant_pages::buffer::BufferPool;
use sextant_pages::space;
use sextant_redo::Lsn;
use sextant_tables::spill::Spill;
use sextant_tables::table::Cleanable;
use sextant_tables::txn::{TransactionSystem, TxnError};
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};
use sextant_volume::BoxFuture;

use crate::bound_catalog::BoundCatalog;
use crate::database::sessions::{Around, Databases, Users};
use crate::database::statement_stats::Statements;

/// The sql crate's work when a writer opens a database, before any session uses it.
pub type OnOpen = for<'a> fn(&'a Arc<OpenDatabase>) -> BoxFuture<'a, SqlResult<()>>;

/// One open database.
pub struct OpenDatabase {
    /// Its transactions.
    pub txns: Arc<TransactionSystem>,
    /// Its catalog.
    pub catalog: BoundCatalog,
    /// Room for what statements cannot hold in memory.
    pub spill: Arc<Spill>,
    /// What its statements took.
    pub statements: Statements,
    /// When it was opened, microseconds since 2000-01-01 UTC.
    pub(crate) started: i64,
    /// The name in the volume's properties, which counts as long as there is one database.
    name: RwLock<Option<Arc<str>>>,
    /// The other engines of the volume.
    replication: OnceLock<Arc<dyn Replication>>,
    pub around: Around,
    pub(crate) users: Users,
    on_open: OnOpen,
}

impl OpenDatabase {
    /// Opens the database of a writer, and formats a new volume.
    pub async fn start(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        on_open: OnOpen,
    ) -> SqlResult<Arc<OpenDatabase>> {
        space::format_if_new(&pool).await.map_err(TxnError::from)?;
        if name::is_new(&pool).await? {
            name::write(&pool, name::DEFAULT).await?;
        }
        let name = name::read(&pool).await?.map(Arc::from);
        let spill = Spill::new(temp_dir);
        let txns = TransactionSystem::open_with(pool, spill.clone()).await?;
        let catalog = BoundCatalog::open(txns.clone()).await?;
        let database = Arc::new(OpenDatabase {
            txns,
            catalog,
            spill,
            statements: Statements::default(),
            started: now_micros(),
            name: RwLock::new(name),
            replication: OnceLock::new(),
            around: Around::First(Databases::default()),
            users: Users::default(),
            on_open,
        });
        database.clean_up().await?;
        if database.catalog.view(None).has_several_databases() {
            tokio::spawn(OpenDatabase::open_all(Arc::downgrade(&database)));
        }
        Ok(database)
    }

    /// Opens another database of the same volume.
    pub(crate) async fn open_beside(
        first: &Arc<OpenDatabase>,
        database: &DatabaseInfo,
    ) -> SqlResult<Arc<OpenDatabase>> {
        let txns = first.txns.beside(database.oid).ok_or_else(|| {
            SqlError::new(sqlstate::PROGRAM_LIMIT, "too many databases are open")
                .hint("Restart the engine: it opens again those that are left.")
        })?;
        let catalog = BoundCatalog(first.catalog.beside(txns.clone(), database).await?);
        let replication = OnceLock::new();
        if let Some(known) = first.replication() {
            let _ = catalog.others.set(known.clone());
            let _ = replication.set(known.clone());
        }
        let opened = Arc::new(OpenDatabase {
            txns,
            catalog,
            spill: first.spill.clone(),
            statements: Statements::default(),
            started: first.started,
            name: RwLock::new(None),
            replication,
            around: Around::Beside(Arc::downgrade(first)),
            users: Users::default(),
            on_open: first.on_open,
        });
        if !first.is_replica() {
            opened.clean_up().await?;
        }
        Ok(opened)
    }

    /// Drops what sessions have left behind, and has garbage removed from now on.
    async fn clean_up(self: &Arc<OpenDatabase>) -> SqlResult<()> {
        (self.on_open)(self).await?;
        self.name_old_indexes();
        self.log_broken_definitions();
        let weak = Arc::downgrade(self);
        let tables = move || weak.upgrade().map(|database| database.cleanable()).unwrap_or_default();
        self.txns.clean_in_background(Box::new(tables));
        Ok(())
    }

    /// The stored definitions that could not be loaded, in all open databases of the volume, each with the name of its database.
    #[must_use]
    pub fn broken_definitions(&self) -> Vec<(Arc<str>, BrokenDefinition)> {
        let view = self.catalog.view(None);
        let name_of = |oid: u32| match view.database(oid) {
            Some(listed) => Some(listed.name.as_str().into()),
            // The database has been dropped.
            None if view.has_several_databases() => None,
            None => Some(self.name().unwrap_or_else(|| name::DEFAULT.into())),
        };
        let all = self.catalog.broken_in_all_databases().into_iter();
        all.filter_map(|(database, broken)| Some((name_of(database)?, broken))).collect()
    }

    fn log_broken_definitions(&self) {
        let database = self.name().unwrap_or_default();
        for BrokenDefinition { object, cause, effect, repair } in self.catalog.view(None).broken_definitions()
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

    /// Says which indexes are not read, because another version of the rules has put their text in order.
    fn name_old_indexes(&self) {
        let view = self.catalog.view(None);
        let database = self.name().unwrap_or_default();
        for relation in view.relations() {
            if let Relation::Index(index) = relation
                && index.has_other_rules()
            {
                let version = index.version.as_deref().unwrap_or_default();
                tracing::warn!(
                    index = index.name,
                    database = &*database,
                    version,
                    "an index has the order of another version of the rules for text, and is not read until REINDEX"
                );
            }
        }
    }

    /// Opens the database of a replica: `pool` has the writer's log up to `at`, and goes on getting it.
    pub fn follow(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        at: Lsn,
        on_open: OnOpen,
    ) -> BoxFuture<'static, SqlResult<Arc<OpenDatabase>>> {
        Box::pin(async move {
            let name = name::read(&pool).await?.map(Arc::from);
            let spill = Spill::new(temp_dir);
            let txns = TransactionSystem::follow(pool, spill.clone()).await?;
            let catalog = BoundCatalog::follow(txns.clone(), at).await?;
            let statements = Statements::default();
            let (name, replication, started) = (RwLock::new(name), OnceLock::new(), now_micros());
            let (around, users) = (Around::First(Databases::default()), Users::default());
            Ok(Arc::new(OpenDatabase {
                txns,
                catalog,
                spill,
                statements,
                started,
                name,
                replication,
                around,
                users,
                on_open,
            }))
        })
    }

    /// On a replica, after the writer has changed the catalog: reads it as of `at`. `show` runs when statements are given it.
    pub fn read_catalog<'a>(
        &'a self,
        at: Lsn,
        show: impl FnOnce() + Send + 'a,
    ) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            let name = name::read(self.txns.pool()).await?.map(Arc::from);
            let mut others = self.others().await;
            let catalogs: Vec<&Catalog> =
                others.iter().flat_map(|all| all.values()).map(|other| &*other.catalog).collect();
            self.catalog.read_again(&catalogs, at, show).await?;
            *self.name.write() = name;
            let view = self.catalog.view(None);
            let is_gone = |oid: u32| view.has_several_databases() && view.database(oid).is_none();
            self.users.set_gone(is_gone(view.own_database()));
            if let Some(others) = &mut others {
                others.retain(|oid, other| {
                    other.users.set_gone(is_gone(*oid));
                    !is_gone(*oid)
                });
            }
            Ok(())
        })
    }

    /// Replaces the in-memory catalog by what its stored rows say, as a restart would. For tests: no DDL may commit meanwhile.
    pub fn reload_catalog(&self) -> BoxFuture<'_, SqlResult<()>> {
        Box::pin(async move { self.catalog.read_again(&[], self.txns.pool().store().vdl(), || ()).await })
    }

    /// Says, before the first session, how the other engines of the volume are asked. Once.
    pub fn set_replication(&self, replication: Arc<dyn Replication>) {
        let _ = self.catalog.others.set(replication.clone());
        let _ = self.replication.set(replication);
    }

    /// The other engines of the volume; `None` where there can be none.
    #[must_use]
    pub fn replication(&self) -> Option<&Arc<dyn Replication>> {
        self.replication.get()
    }

    /// Whether another engine writes it.
    #[must_use]
    pub fn is_replica(&self) -> bool {
        self.catalog.follows()
    }

    /// The name that clients have to ask for; `None` in a volume that answers to any, because it is older than names.
    #[must_use]
    pub fn name(&self) -> Option<Arc<str>> {
        let view = self.catalog.view(None);
        match view.database(view.own_database()) {
            Some(listed) => Some(listed.name.as_str().into()),
            None => self.name.read().clone(),
        }
    }

    /// Gives the only database of a volume a name, for every engine to come.
    pub fn rename<'a>(&'a self, name: &'a str) -> BoxFuture<'a, SqlResult<()>> {
        Box::pin(async move {
            name::write(self.txns.pool(), name).await?;
            *self.name.write() = Some(name.into());
            Ok(())
        })
    }

    /// Every table with its indexes, as committed.
    fn cleanable(&self) -> Vec<Cleanable> {
        if self.is_gone() {
            return Vec::new();
        }
        let view = self.catalog.view(None);
        let tables = view.relations().filter_map(|relation| match relation {
            Relation::Table(table) => Some(table),
            _ => None,
        });
        tables
            .map(|table| Cleanable { table: table.store.clone(), indexes: table.indexes_to_vacuum() })
            .collect()
    }
}
