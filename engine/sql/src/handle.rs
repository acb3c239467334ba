//! Opens databases and connects sessions to them.

use std::ops::Deref;
use std::path::PathBuf;
use std::sync::Arc;

use sextant_executor::analyze;
use sextant_pages::buffer::BufferPool;
use sextant_redo::{FeatureLevel, Lsn};
use sextant_session::{OpenDatabase, SessionSlot};
use sextant_tables::txn::TxnError;
use sextant_values::SqlResult;
use sextant_volume_interface::{BoxFuture, LogStore};

use crate::ddl::{bind_old_definitions, drop_orphaned_temp_schemas, verify_old_indexes};
use crate::routines::SqlLayer;

/// How long the work at the start of a writer waits for a lock, which only a prepared transaction can hold then.
pub(crate) const STARTUP_LOCK_TIMEOUT: std::time::Duration = std::time::Duration::from_millis(1);

/// A handle to an open database. It dereferences to the database's state, so it can be passed to every function of this crate.
pub struct Database(Arc<OpenDatabase>);

impl Deref for Database {
    type Target = Arc<OpenDatabase>;

    fn deref(&self) -> &Arc<OpenDatabase> {
        &self.0
    }
}

/// Drops orphaned temporary tables, binds the definitions stored by release 0.2.0, and starts the
/// verification of old indexes and automatic ANALYZE.
fn on_open(database: &Arc<OpenDatabase>) -> BoxFuture<'_, SqlResult<()>> {
    Box::pin(async move {
        drop_orphaned_temp_schemas(database).await?;
        if let Err(error) = bind_old_definitions(database).await {
            tracing::warn!(error = ?error.message, "could not upgrade the SQL definitions stored by release 0.2.0; they still look up objects by name at each use");
        }
        verify_old_indexes(database).await;
        analyze::start_auto_analyze(database);
        Ok(())
    })
}

impl Database {
    /// Whether the database has been dropped.
    #[deprecated(since = "0.3.0", note = "renamed to `is_dropped`")]
    #[must_use]
    pub fn is_gone(&self) -> bool {
        self.is_dropped()
    }

    /// Opens the database on a volume, formatting the volume if it is new. `cache_bytes` limits the page cache. Temporary files go
    /// to the system's temporary directory.
    pub fn open(
        store: Arc<dyn LogStore>,
        cache_bytes: usize,
    ) -> BoxFuture<'static, SqlResult<Arc<Database>>> {
        Database::open_with_temp_dir(store, cache_bytes, std::env::temp_dir())
    }

    /// Like [`Database::open`], but creates temporary files in `temp_dir`.
    pub fn open_with_temp_dir(
        store: Arc<dyn LogStore>,
        cache_bytes: usize,
        temp_dir: PathBuf,
    ) -> BoxFuture<'static, SqlResult<Arc<Database>>> {
        Box::pin(async move {
            let pool = BufferPool::new(store, cache_bytes).map_err(TxnError::from)?;
            Database::open_with_pool(pool, temp_dir).await
        })
    }

    /// Opens the database with an existing page cache.
    pub fn open_with_pool(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
    ) -> BoxFuture<'static, SqlResult<Arc<Database>>> {
        Database::open_at_level(pool, temp_dir, FeatureLevel::CURRENT)
    }

    /// Like [`Database::open_with_pool`], for a volume that older engine builds may still use. The catalog is
    /// migrated only as far as feature level `level` allows. The other `open` functions migrate it to the
    /// newest format.
    pub fn open_at_level(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        level: FeatureLevel,
    ) -> BoxFuture<'static, SqlResult<Arc<Database>>> {
        Box::pin(async move {
            Ok(Arc::new(Database(
                OpenDatabase::open_writer(pool, temp_dir, level, &SqlLayer, on_open).await?,
            )))
        })
    }

    /// Opens the database on a read replica. `pool` has applied the writer's log up to `at`, and continues to receive it.
    pub fn open_replica(
        pool: Arc<BufferPool>,
        temp_dir: PathBuf,
        at: Lsn,
    ) -> BoxFuture<'static, SqlResult<Arc<Database>>> {
        Box::pin(async move {
            Ok(Arc::new(Database(OpenDatabase::open_replica(pool, temp_dir, at, &SqlLayer, on_open).await?)))
        })
    }

    /// Opens the database that a client requests and registers the client as one of its sessions. While a volume's only database
    /// has no name, every name refers to that database.
    ///
    /// # Errors
    /// 3D000 for an unknown name, 55000 if the database accepts no connections, 53300 at its connection limit.
    pub fn connect<'a>(
        self: &'a Arc<Database>,
        name: &'a str,
        is_superuser: bool,
    ) -> BoxFuture<'a, SqlResult<DatabaseConnection>> {
        Box::pin(async move {
            let slot = self.0.connect(name, is_superuser).await?;
            let database = if Arc::ptr_eq(&slot, &self.0) {
                self.clone()
            } else {
                Arc::new(Database(Arc::clone(&slot)))
            };
            Ok(DatabaseConnection { database, slot })
        })
    }
}

/// A session's connection to a database. The session counts as connected until this is dropped.
pub struct DatabaseConnection {
    database: Arc<Database>,
    slot: SessionSlot,
}

impl DatabaseConnection {
    /// Resolves when the database is dropped. On a replica, the writer can drop a database that has sessions.
    pub async fn wait_for_database_drop(&self) {
        self.slot.wait_for_database_drop().await;
    }
}

impl Deref for DatabaseConnection {
    type Target = Arc<Database>;

    fn deref(&self) -> &Arc<Database> {
        &self.database
    }
}
