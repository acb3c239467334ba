//! The SQL side of the extension `pg_cron`. The engine's scheduler decides when jobs are due, and runs them.
//!
//! | module | job |
//! | --- | --- |
//! | here | access to the extension's tables, and the rules for the role and database of a job |
//! | `schedule` | the syntax and meaning of schedules |
//! | `functions` | `cron.schedule` and the other SQL functions |
//! | `runs` | the scheduler's reads and writes |
//!
//! Invariant: the owner of `cron.job` can put any row there. So a job may do only what that owner may, and every statement on the
//! extension's tables runs as that owner.

mod functions;
mod runs;
mod schedule;

use std::sync::Arc;

pub(crate) use functions::call;
pub use runs::{ClaimedRun, ListedJob, RunChange, claim_run, list_jobs, record_run, recover};
pub use schedule::{Calendar, Schedule};
use sextant_catalog::{CatalogSnapshot, Extension, ObjectAddress, ObjectId, Property};
use sextant_session::{OpenDatabase, SessionContext};
use sextant_tables::txn::{LockWait, TableLock, Transaction};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use crate::prepare::{execute, prepare};

pub(crate) const EXTENSION: &str = "pg_cron";
/// The most jobs that a database can have. The scheduler reads them every second.
const JOBS_MAX: usize = 10_000;

/// The extension as it is installed in one database. Dropping and creating the extension gives another value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Installation {
    /// The OID of `cron.job`.
    jobs: u32,
}

impl Installation {
    /// Returns `None` if the extension is not installed.
    #[must_use]
    pub fn find(view: &CatalogSnapshot) -> Option<Installation> {
        Some(Installation { jobs: view.script_relation(Extension::by_name(EXTENSION)?, "job")?.oid() })
    }

    /// Returns the OID of the role that owns `cron.job`.
    #[must_use]
    pub fn owner(self, view: &CatalogSnapshot) -> u32 {
        view.owner_of(ObjectAddress::Relation(self.jobs, 0))
    }

    /// Whether jobs run in this database. They do not in a copy of it, until they are enabled there.
    fn is_enabled(self, db: &OpenDatabase, view: &CatalogSnapshot) -> bool {
        view.property(self.jobs, 0, Property::JobsHome).is_some_and(|home| home == db.changes.home())
    }

    /// Keeps the extension from being dropped, and returns a catalog in which it exists.
    async fn lock(
        self,
        db: &OpenDatabase,
        txn: &mut Transaction,
        wait: LockWait,
    ) -> SqlResult<Arc<CatalogSnapshot>> {
        let view = db.catalog.view(Some(txn));
        let members: Vec<ObjectId> = Extension::by_name(EXTENSION)
            .into_iter()
            .flat_map(|extension| view.script_members(extension))
            .collect();
        for member in members {
            if let ObjectId::Relation(oid) = member {
                txn.lock_table(oid, TableLock::AccessShare, wait).await?;
            }
        }
        let view = db.catalog.snapshot_for(Some(txn));
        if Installation::find(&view) == Some(self) { Ok(view) } else { Err(not_installed()) }
    }

    /// Fails unless a job of this installation may run as the role `user` in the database `database`.
    fn check_authority(
        self,
        db: &OpenDatabase,
        view: &CatalogSnapshot,
        user: &str,
        database: &str,
    ) -> SqlResult<()> {
        let role = view.role_named(user).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("role \"{user}\" does not exist"))
        })?;
        let owner = self.owner(view);
        if view.is_superuser(owner) {
            return Ok(());
        }
        let owner_name = view.role(owner).map_or("", |owner| &owner.name);
        let refused = |message: String, hint: &str| {
            let detail = format!("The table cron.job belongs to \"{owner_name}\", which is not a superuser.");
            Err(SqlError::new(sqlstate::INSUFFICIENT_PRIVILEGE, message).detail(detail).hint(hint))
        };
        if role.superuser || !view.is_member(owner, role.oid) {
            let hint = "Only that role, and roles that it is a member of and that are not superusers, can have jobs here.";
            return refused(format!("permission denied to run a job as role \"{user}\""), hint);
        }
        if db.name().is_some_and(|own| *own != *database) {
            let hint = "Create the extension in that database, and schedule the job there.";
            return refused(format!("permission denied to run a job in database \"{database}\""), hint);
        }
        Ok(())
    }
}

fn not_installed() -> SqlError {
    SqlError::new(sqlstate::UNDEFINED_TABLE, "the table cron.job of the extension pg_cron does not exist")
}

/// Lets the jobs run in this database of this volume, or nowhere.
pub(crate) async fn set_enabled(db: &OpenDatabase, txn: &mut Transaction, is_enabled: bool) -> SqlResult<()> {
    let jobs = Installation::find(&db.catalog.view(Some(txn))).ok_or_else(not_installed)?.jobs;
    txn.lock_table(jobs, TableLock::ShareUpdateExclusive, LockWait::Block).await?;
    txn.begin_statement();
    let home = if is_enabled { db.changes.home() } else { String::new() };
    db.catalog.set_property(txn, (jobs, 0), Property::JobsHome, &home).await
}

/// Runs statements on the extension's tables as their owner.
struct Tables<'a> {
    db: &'a Arc<OpenDatabase>,
    caller: &'a SessionContext,
    txn: &'a mut Transaction,
    view: Arc<CatalogSnapshot>,
    installation: Installation,
}

impl<'a> Tables<'a> {
    async fn open(
        (db, caller, txn): (&'a Arc<OpenDatabase>, &'a SessionContext, &'a mut Transaction),
        installation: Installation,
        wait: LockWait,
    ) -> SqlResult<Tables<'a>> {
        let view = installation.lock(db, txn, wait).await?;
        Ok(Tables { db, caller, txn, view, installation })
    }

    /// Runs one statement and returns its rows. A parameter that is NULL gets its type from the statement.
    async fn query(&mut self, sql: &str, parameters: &[Datum]) -> SqlResult<Vec<Vec<Datum>>> {
        let restricted = self.caller.restricted_to_owner_of(&self.view, self.installation.jobs)?;
        let mut ctx = SessionContext::clone(&restricted);
        ctx.use_system_search_path();
        let type_of = |value: &Datum| match value {
            Datum::Null => 0,
            Datum::Bool(_) => SqlType::BOOL.oid,
            Datum::Int8(_) => SqlType::INT8.oid,
            Datum::TimestampTz(_) => SqlType::TIMESTAMPTZ.oid,
            _ => SqlType::TEXT.oid,
        };
        let types: Vec<u32> = parameters.iter().map(type_of).collect();
        let statement = crate::parse(sql)?.pop().ok_or_else(|| SqlError::internal("a statement is empty"))?;
        let plan = prepare(self.db, &ctx, Some(self.txn), &statement, &types).await?;
        let (mut execution, mut rows) =
            (execute(self.db, &ctx, self.txn, &plan, parameters.to_vec()), Vec::new());
        while let Some(batch) = execution.next_batch(self.txn).await? {
            rows.extend(batch.into_rows());
        }
        Ok(rows)
    }
}
