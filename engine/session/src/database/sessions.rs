//! Tracks the open databases of a volume and the sessions connected to each.
//!
//! An engine starts by opening one database. That [`OpenDatabase`] holds the shared state, so it stays even if the database is
//! dropped. The others are opened on the first connection, or in the background after startup, so that leftovers of earlier
//! sessions are cleaned up in all of them.
//!
//! Invariants: a statement that drops, renames or copies a database blocks new connections from before it checks for sessions
//! until it commits. A connection attempt during that time waits, and then looks up the name again.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use sextant_catalog::{DatabaseInfo, is_template};
use sextant_resources::sync::Mutex;
use sextant_tables::txn::Isolation;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;
use tokio::sync::Notify;

use crate::OpenDatabase;

/// How long to wait for a database's sessions to end before reporting it as in use, as in PostgreSQL.
const SESSION_EXIT_TIMEOUT: Duration = Duration::from_secs(5);
/// The pause before another attempt to open the databases that failed to open.
const REOPEN_PAUSE: Duration = Duration::from_secs(60);

const NOT_IN_STATE: &str = "55000";
const TOO_MANY_CONNECTIONS: &str = "53300";

/// Returns the error (3D000) for a database that does not exist.
pub fn undefined_database(name: &str) -> SqlError {
    SqlError::new("3D000", format!("database \"{name}\" does not exist"))
}

/// The registry of a volume's open databases.
#[derive(Default)]
pub struct Databases {
    /// The open databases by OID, excluding the one that the engine opened first.
    open: tokio::sync::Mutex<BTreeMap<u32, Arc<OpenDatabase>>>,
    /// The same databases, for readers that cannot wait while another one is opened.
    listed: Mutex<Vec<Weak<OpenDatabase>>>,
}

/// How an open database reaches the other databases of its volume.
pub enum DatabaseSiblings {
    /// This is the database that the engine opened first, and it owns the registry.
    First(Databases),
    /// This is another database, with a reference to the first one.
    Secondary(Weak<OpenDatabase>),
}

/// The connection counts and drop state of a database.
#[derive(Debug, Default)]
pub(crate) struct Connections {
    count: Mutex<Count>,
    changed: Notify,
    /// Whether the database has been dropped or is being dropped.
    gone: AtomicBool,
}

#[derive(Debug, Default)]
struct Count {
    sessions: usize,
    /// The number of guards that currently block new connections.
    kept_out: usize,
}

/// A guard that counts one session as connected to a database.
pub struct SessionSlot(Arc<OpenDatabase>);

impl Deref for SessionSlot {
    type Target = Arc<OpenDatabase>;

    fn deref(&self) -> &Arc<OpenDatabase> {
        &self.0
    }
}

impl Drop for SessionSlot {
    fn drop(&mut self) {
        self.0.users.count.lock().sessions -= 1;
        self.0.users.changed.notify_waiters();
    }
}

impl SessionSlot {
    /// Completes when the database is dropped. On a replica, the writer may drop it while sessions are connected.
    pub async fn wait_for_database_drop(&self) {
        self.0.users.until(|| self.0.is_dropped()).await;
    }
}

/// A guard that blocks new connections to a database.
pub struct BlockConnectionsGuard(Arc<OpenDatabase>);

impl Drop for BlockConnectionsGuard {
    fn drop(&mut self) {
        self.0.users.count.lock().kept_out -= 1;
        self.0.users.changed.notify_waiters();
    }
}

/// A guard that marks a database as being dropped, so that nothing reads its trees while they may be freed. When the guard is
/// released, the database is closed, or returns to service if the DROP did not commit.
pub struct DropDatabaseGuard {
    database: Arc<OpenDatabase>,
    /// The database in which DROP DATABASE runs.
    by: Arc<OpenDatabase>,
}

impl DropDatabaseGuard {
    pub fn begin(database: Arc<OpenDatabase>, by: Arc<OpenDatabase>) -> DropDatabaseGuard {
        database.users.set_gone(true);
        DropDatabaseGuard { database, by }
    }
}

impl Drop for DropDatabaseGuard {
    fn drop(&mut self) {
        let own = self.database.catalog.view(None).current_database_oid();
        if self.by.catalog.view(None).database(own).is_some() {
            self.database.users.set_gone(false);
            return;
        }
        // If the registry is locked right now, the next lookup removes the entry.
        if let Ok(first) = self.by.first_opened_database()
            && let DatabaseSiblings::First(databases) = &first.siblings
            && let Ok(mut open) = databases.open.try_lock()
        {
            open.remove(&own);
        }
    }
}

impl Connections {
    async fn until(&self, mut found: impl FnMut() -> bool) {
        loop {
            let notified = self.changed.notified();
            tokio::pin!(notified);
            notified.as_mut().enable();
            if found() {
                return;
            }
            notified.await;
        }
    }

    /// Marks the database as dropped, or clears the mark after a rollback.
    pub(crate) fn set_gone(&self, gone: bool) {
        self.gone.store(gone, Ordering::Release);
        self.changed.notify_waiters();
    }
}

impl OpenDatabase {
    /// Returns the database that the engine opened first.
    pub fn first_opened_database(self: &Arc<OpenDatabase>) -> SqlResult<Arc<OpenDatabase>> {
        match &self.siblings {
            DatabaseSiblings::First(_) => Ok(self.clone()),
            DatabaseSiblings::Secondary(first) => {
                first.upgrade().ok_or_else(|| SqlError::internal("the engine's databases are closed"))
            }
        }
    }

    /// Whether the database has been dropped or is being dropped.
    #[must_use]
    pub fn is_dropped(&self) -> bool {
        self.users.gone.load(Ordering::Acquire)
    }

    /// Returns the number of connected sessions.
    pub fn session_count(&self) -> usize {
        self.users.count.lock().sessions
    }

    /// Returns a database of the same volume, opening it if necessary.
    pub fn open_sibling<'a>(
        self: &'a Arc<OpenDatabase>,
        database: &'a DatabaseInfo,
    ) -> BoxFuture<'a, SqlResult<Arc<OpenDatabase>>> {
        Box::pin(async move {
            let first = self.first_opened_database()?;
            if first.catalog.view(None).current_database_oid() == database.oid {
                return Ok(first);
            }
            let DatabaseSiblings::First(databases) = &first.siblings else { return Ok(first) };
            let mut open = databases.open.lock().await;
            open.retain(|_, other| !other.is_dropped());
            if let Some(known) = open.get(&database.oid) {
                return Ok(known.clone());
            }
            let opened = OpenDatabase::open_secondary(&first, database).await?;
            open.insert(database.oid, opened.clone());
            *databases.listed.lock() = open.values().map(Arc::downgrade).collect();
            Ok(opened)
        })
    }

    /// Returns this database and, if it is the one that the engine opened first, the other open ones.
    pub async fn open_databases(self: &Arc<OpenDatabase>) -> Vec<Arc<OpenDatabase>> {
        let mut all = vec![Arc::clone(self)];
        if let DatabaseSiblings::First(databases) = &self.siblings {
            all.extend(databases.open.lock().await.values().cloned());
        }
        all.retain(|database| !database.is_dropped());
        all
    }

    /// Calls `visit` for each open database of the volume.
    pub fn for_each_open_database(&self, visit: &mut dyn FnMut(&OpenDatabase)) {
        match &self.siblings {
            DatabaseSiblings::Secondary(first) => {
                first.upgrade().iter().for_each(|first| first.for_each_open_database(visit))
            }
            DatabaseSiblings::First(databases) => {
                let others: Vec<_> = databases.listed.lock().iter().filter_map(Weak::upgrade).collect();
                let all = others.iter().map(Arc::as_ref).chain([self]);
                all.filter(|database| !database.is_dropped()).for_each(visit);
            }
        }
    }

    /// Opens all databases one by one, which cleans up the leftovers of earlier sessions in each and starts its purge.
    pub(crate) async fn open_all(first: Weak<OpenDatabase>) {
        let listed = |database: &Arc<OpenDatabase>| -> Vec<Arc<DatabaseInfo>> {
            database.catalog.view(None).databases().cloned().collect()
        };
        let mut closed = first.upgrade().map(|first| listed(&first)).unwrap_or_default();
        loop {
            for database in std::mem::take(&mut closed) {
                let Some(first) = first.upgrade() else { return };
                let exists = || first.catalog.view(None).database(database.oid).is_some();
                if exists()
                    && let Err(error) = first.open_sibling(&database).await
                    && exists()
                {
                    tracing::warn!(%error, database = database.name, "a database cannot be opened");
                    closed.push(database.clone());
                }
            }
            if closed.is_empty() {
                break;
            }
            tokio::time::sleep(REOPEN_PAUSE).await;
        }
        if let Some(first) = first.upgrade() {
            first.txns.declare_all_tables_open();
        }
    }

    /// Opens the database that a client requests and counts the new session. If the volume's only database has no name, any name
    /// matches.
    ///
    /// # Errors
    /// 3D000 if the database does not exist, 55000 if it does not allow connections, and 53300 if its connection limit is reached.
    pub fn connect<'a>(
        self: &'a Arc<OpenDatabase>,
        name: &'a str,
        is_superuser: bool,
    ) -> BoxFuture<'a, SqlResult<SessionSlot>> {
        Box::pin(async move {
            loop {
                let view = self.catalog.view(None);
                let (found, limit) = if view.has_database_list() {
                    let info = view.database_named(name).ok_or_else(|| undefined_database(name))?;
                    if !info.allows_connections {
                        let message = format!("database \"{name}\" is not currently accepting connections");
                        return Err(SqlError::new(NOT_IN_STATE, message));
                    }
                    let limit = usize::try_from(info.connection_limit).ok().filter(|_| !is_superuser);
                    (self.open_sibling(info).await?, limit)
                } else if self.name().is_none_or(|own| *own == *name) {
                    (self.clone(), None)
                } else if is_template(name) && !self.is_replica() {
                    self.create_database_list("").await?;
                    continue;
                } else {
                    return Err(undefined_database(name));
                };
                {
                    let mut count = found.users.count.lock();
                    if limit.is_some_and(|limit| count.sessions >= limit) {
                        let message = format!("too many connections for database \"{name}\"");
                        return Err(SqlError::new(TOO_MANY_CONNECTIONS, message));
                    }
                    if count.kept_out == 0 && !found.is_dropped() {
                        count.sessions += 1;
                        drop(count);
                        return Ok(SessionSlot(found));
                    }
                }
                found.users.until(|| found.users.count.lock().kept_out == 0).await;
            }
        })
    }

    /// Creates the volume's database list and the template databases. `name` is used for the existing database if that has no
    /// name.
    pub async fn create_database_list(&self, name: &str) -> SqlResult<()> {
        self.check_multiple_databases_supported().await?;
        let mut txn = self.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        let name = self.name().unwrap_or_else(|| name.into());
        self.catalog.lock_databases(&mut txn, &name).await?;
        txn.commit().await?;
        Ok(())
    }

    /// Fails with 55000 while any process in the cluster does not support multiple databases.
    pub async fn check_multiple_databases_supported(&self) -> SqlResult<()> {
        match self.replication() {
            Some(others) => others.adopt_databases().await,
            None => Ok(()),
        }
    }

    /// Returns the size of a database's pages in bytes. If the volume has only one database, this is the size of all pages in use.
    pub async fn database_size(self: &Arc<OpenDatabase>, database: u32) -> SqlResult<u64> {
        let Some(listed) = self.catalog.view(None).database(database).cloned() else {
            return Ok(self.txns.bytes_in_use().await?);
        };
        let measured = self.open_sibling(&listed).await?;
        let mut bytes = 0;
        for tree in measured.catalog.database_local_trees() {
            bytes += self.txns.tree_size_bytes(tree).await?;
        }
        Ok(bytes)
    }

    /// Like [`OpenDatabase::block_connections`], but fails with 55006 and `message` if other sessions or prepared transactions use
    /// the database.
    pub async fn take_over(
        self: &Arc<OpenDatabase>,
        own: usize,
        message: String,
    ) -> SqlResult<BlockConnectionsGuard> {
        let blocked = self.block_connections(own).await;
        let detail = match (self.prepared_count(), blocked) {
            (0, blocked) => return blocked.map_err(|others| database_in_use(message, others)),
            (1, _) => "There is 1 prepared transaction using the database.".to_owned(),
            (more, _) => format!("There are {more} prepared transactions using the database."),
        };
        Err(SqlError::new(sqlstate::OBJECT_IN_USE, message).detail(detail))
    }

    /// Blocks new connections and waits until no more than `own` sessions (the caller's) remain. On timeout, returns the number of
    /// other sessions.
    pub async fn block_connections(
        self: &Arc<OpenDatabase>,
        own: usize,
    ) -> Result<BlockConnectionsGuard, usize> {
        self.users.count.lock().kept_out += 1;
        let kept = BlockConnectionsGuard(self.clone());
        let left = self.users.until(|| self.session_count() <= own);
        match tokio::time::timeout(SESSION_EXIT_TIMEOUT, left).await {
            Ok(()) => Ok(kept),
            Err(_) => Err(self.session_count() - own.min(self.session_count())),
        }
    }

    /// Locks and returns the other open databases, for a replica's catalog reload. Returns `None` unless this is the first
    /// database.
    pub async fn lock_sibling_databases(
        &self,
    ) -> Option<tokio::sync::MutexGuard<'_, BTreeMap<u32, Arc<OpenDatabase>>>> {
        match &self.siblings {
            DatabaseSiblings::First(databases) => Some(databases.open.lock().await),
            DatabaseSiblings::Secondary(_) => None,
        }
    }
}

/// Returns the error (55006) for a database that other sessions are using.
pub fn database_in_use(message: String, others: usize) -> SqlError {
    let detail = match others {
        1 => "There is 1 other session using the database.".to_owned(),
        more => format!("There are {more} other sessions using the database."),
    };
    SqlError::new(sqlstate::OBJECT_IN_USE, message).detail(detail)
}
