//! The databases of a volume that are open, and who is in them.
//!
//! An engine begins with one of them, whose [`OpenDatabase`] stays even when that database is dropped: it knows what all share. The others are
//! opened when somebody comes, or by and by after a start, so that what sessions have left behind is cleaned up in all of them.
//!
//! What must hold: whoever drops, renames or copies a database keeps sessions out of it from before its look at who is there until that is
//! committed; whoever wants to come in meanwhile waits, and looks up the name again.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use sextant_catalog::{DatabaseInfo, is_template};
use sextant_tables::txn::Isolation;
use sextant_values::{SqlError, SqlResult, sqlstate};
use sextant_volume::BoxFuture;
use tokio::sync::Notify;

use crate::OpenDatabase;

/// How long the sessions of a database may take to go before it counts as in use, as in PostgreSQL.
const PATIENCE: Duration = Duration::from_secs(5);

const NOT_IN_STATE: &str = "55000";
const TOO_MANY_CONNECTIONS: &str = "53300";

/// The error for a name that is no database's.
pub fn undefined_database(name: &str) -> SqlError {
    SqlError::new("3D000", format!("database \"{name}\" does not exist"))
}

/// See the module.
#[derive(Default)]
pub struct Databases {
    /// By OID, without the one that the engine began with.
    open: tokio::sync::Mutex<BTreeMap<u32, Arc<OpenDatabase>>>,
}

/// The others as a database knows them.
pub enum Around {
    /// It is the one that the engine began with.
    First(Databases),
    /// That one.
    Beside(Weak<OpenDatabase>),
}

/// Who is in a database.
#[derive(Debug, Default)]
pub(crate) struct Users {
    count: Mutex<Count>,
    changed: Notify,
    /// It is dropped, or about to be.
    gone: AtomicBool,
}

#[derive(Debug, Default)]
struct Count {
    sessions: usize,
    /// How many keep others out.
    kept_out: usize,
}

/// A database with a session in it, until this is dropped.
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
    /// Resolves when the database is gone: on a replica its writer may drop it under a session.
    pub async fn dropped(&self) {
        self.0.users.until(|| self.0.is_gone()).await;
    }
}

/// Keeps sessions out of a database until it is dropped.
pub struct KeptOut(Arc<OpenDatabase>);

impl Drop for KeptOut {
    fn drop(&mut self) {
        self.0.users.count.lock().kept_out -= 1;
        self.0.users.changed.notify_waiters();
    }
}

/// A database that is being dropped: nothing looks any more into its trees, which may be freed. Once this is dropped it is closed, or
/// goes on if its transaction has not committed.
pub struct Dropping {
    database: Arc<OpenDatabase>,
    /// Who drops it.
    by: Arc<OpenDatabase>,
}

impl Dropping {
    pub fn begin(database: Arc<OpenDatabase>, by: Arc<OpenDatabase>) -> Dropping {
        database.users.set_gone(true);
        Dropping { database, by }
    }
}

impl Drop for Dropping {
    fn drop(&mut self) {
        let own = self.database.catalog.view(None).own_database();
        if self.by.catalog.view(None).database(own).is_some() {
            self.database.users.set_gone(false);
            return;
        }
        // Where somebody has the list right now, the next one who looks there forgets it.
        if let Ok(first) = self.by.first()
            && let Around::First(databases) = &first.around
            && let Ok(mut open) = databases.open.try_lock()
        {
            open.remove(&own);
        }
    }
}

impl Users {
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

    /// Says that the database is dropped, or that it was not after all.
    pub(crate) fn set_gone(&self, gone: bool) {
        self.gone.store(gone, Ordering::Release);
        self.changed.notify_waiters();
    }
}

impl OpenDatabase {
    /// The one that the engine began with.
    pub fn first(self: &Arc<OpenDatabase>) -> SqlResult<Arc<OpenDatabase>> {
        match &self.around {
            Around::First(_) => Ok(self.clone()),
            Around::Beside(first) => {
                first.upgrade().ok_or_else(|| SqlError::internal("the engine's databases are closed"))
            }
        }
    }

    /// Whether it was dropped.
    #[must_use]
    pub fn is_gone(&self) -> bool {
        self.users.gone.load(Ordering::Acquire)
    }

    /// How many sessions it has.
    pub fn sessions(&self) -> usize {
        self.users.count.lock().sessions
    }

    /// One of the databases that are listed, opened if need be.
    pub fn beside<'a>(
        self: &'a Arc<OpenDatabase>,
        database: &'a DatabaseInfo,
    ) -> BoxFuture<'a, SqlResult<Arc<OpenDatabase>>> {
        Box::pin(async move {
            let first = self.first()?;
            if first.catalog.view(None).own_database() == database.oid {
                return Ok(first);
            }
            let Around::First(databases) = &first.around else { return Ok(first) };
            let mut open = databases.open.lock().await;
            open.retain(|_, other| !other.is_gone());
            if let Some(known) = open.get(&database.oid) {
                return Ok(known.clone());
            }
            let opened = OpenDatabase::open_beside(&first, database).await?;
            open.insert(database.oid, opened.clone());
            Ok(opened)
        })
    }

    /// Opens all that are listed, one by one: what was left behind in them is cleaned up then.
    pub(crate) async fn open_all(first: Weak<OpenDatabase>) {
        let listed = |database: &Arc<OpenDatabase>| -> Vec<Arc<DatabaseInfo>> {
            database.catalog.view(None).databases().cloned().collect()
        };
        let all = first.upgrade().map(|first| listed(&first)).unwrap_or_default();
        for database in all {
            let Some(first) = first.upgrade() else { return };
            // It may be gone by now.
            if let Err(error) = first.beside(&database).await
                && first.catalog.view(None).database(database.oid).is_some()
            {
                tracing::warn!(%error, database = database.name, "a database cannot be opened");
            }
        }
    }

    /// Opens the database that a client asks for, and counts it there. The only database of a volume answers to any name as long as it
    /// has none.
    ///
    /// # Errors
    /// 3D000 for a name that is no database's, 55000 and 53300 where it takes no connections or no more.
    pub fn connect<'a>(
        self: &'a Arc<OpenDatabase>,
        name: &'a str,
        is_superuser: bool,
    ) -> BoxFuture<'a, SqlResult<SessionSlot>> {
        Box::pin(async move {
            loop {
                let view = self.catalog.view(None);
                let (found, limit) = if view.has_several_databases() {
                    let info = view.database_named(name).ok_or_else(|| undefined_database(name))?;
                    if !info.allows_connections {
                        let message = format!("database \"{name}\" is not currently accepting connections");
                        return Err(SqlError::new(NOT_IN_STATE, message));
                    }
                    let limit = usize::try_from(info.connection_limit).ok().filter(|_| !is_superuser);
                    (self.beside(info).await?, limit)
                } else if self.name().is_none_or(|own| *own == *name) {
                    (self.clone(), None)
                } else if is_template(name) && !self.is_replica() {
                    self.list_databases("").await?;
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
                    if count.kept_out == 0 && !found.is_gone() {
                        count.sessions += 1;
                        drop(count);
                        return Ok(SessionSlot(found));
                    }
                }
                found.users.until(|| found.users.count.lock().kept_out == 0).await;
            }
        })
    }

    /// Makes the list of databases, and with it the templates. `name` is for an only database that has none.
    pub async fn list_databases(&self, name: &str) -> SqlResult<()> {
        self.may_list_databases().await?;
        let mut txn = self.txns.begin(Isolation::ReadCommitted);
        txn.begin_statement();
        let name = self.name().unwrap_or_else(|| name.into());
        self.catalog.lock_databases(&mut txn, &name).await?;
        txn.commit().await?;
        Ok(())
    }

    /// 55000 as long as a process of the cluster does not know of several databases.
    pub async fn may_list_databases(&self) -> SqlResult<()> {
        match self.replication() {
            Some(others) => others.adopt_databases().await,
            None => Ok(()),
        }
    }

    /// Bytes of the pages that a database has; the only one has all of the volume's.
    pub async fn size_of(self: &Arc<OpenDatabase>, database: u32) -> SqlResult<u64> {
        let Some(listed) = self.catalog.view(None).database(database).cloned() else {
            return Ok(self.txns.bytes_in_use().await?);
        };
        let measured = self.beside(&listed).await?;
        let mut bytes = 0;
        for tree in measured.catalog.own_trees() {
            bytes += self.txns.bytes_of(tree).await?;
        }
        Ok(bytes)
    }

    /// Keeps sessions out once all but `own` have gone; else says how many others there are.
    pub async fn keep_out(self: &Arc<OpenDatabase>, own: usize) -> Result<KeptOut, usize> {
        self.users.count.lock().kept_out += 1;
        let kept = KeptOut(self.clone());
        let left = self.users.until(|| self.sessions() <= own);
        match tokio::time::timeout(PATIENCE, left).await {
            Ok(()) => Ok(kept),
            Err(_) => Err(self.sessions() - own.min(self.sessions())),
        }
    }

    /// On a replica: the others that are open.
    pub async fn others(&self) -> Option<tokio::sync::MutexGuard<'_, BTreeMap<u32, Arc<OpenDatabase>>>> {
        match &self.around {
            Around::First(databases) => Some(databases.open.lock().await),
            Around::Beside(_) => None,
        }
    }
}

/// 55006 for a database that others are in.
pub fn in_use(message: String, others: usize) -> SqlError {
    let detail = match others {
        1 => "There is 1 other session using the database.".to_owned(),
        more => format!("There are {more} other sessions using the database."),
    };
    SqlError::new(sqlstate::OBJECT_IN_USE, message).detail(detail)
}
