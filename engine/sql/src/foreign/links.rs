//! Finds the link for a server and a role, and ties it to the local transaction.
//!
//! A link is either idle in its session's pool, or held by the one transaction that has used it.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use sextant_catalog::{CatalogSnapshot, ForeignKind, ForeignObject, PUBLIC_GRANTEE};
use sextant_expr::foreign::boolean_option;
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_session::{Notice, SessionContext};
use sextant_tables::txn::{Isolation, Transaction, TransactionAttachment};
use sextant_values::{Datum, SqlError, SqlResult, sqlstate};

use super::link::{Link, LocalState};
use super::options::{connection_options, password_required, require_handler};

type Pool = Arc<Mutex<Vec<Arc<Link>>>>;

fn pool_of(ctx: &SessionContext) -> &Pool {
    ctx.foreign_connections().get_or_init(Pool::default)
}

/// The links that a transaction has used. Dropping it rolls back those that have not committed.
struct UsedLinks {
    pool: Pool,
    links: Vec<Arc<Link>>,
    /// The mark of the latest savepoint.
    last_mark: AtomicUsize,
}

impl TransactionAttachment for UsedLinks {
    fn committed(&mut self, _: Lsn) {}

    fn mark(&self) -> usize {
        self.last_mark.fetch_add(1, Ordering::Relaxed) + 1
    }

    fn rollback_to(&mut self, mark: usize) {
        for link in &self.links {
            if link.transaction.lock().rollback_to(mark) {
                link.undo_in_background();
            }
        }
    }
}

impl Drop for UsedLinks {
    fn drop(&mut self) {
        for link in self.links.drain(..) {
            if link.transaction.lock().rollback() {
                link.undo_in_background();
            }
            self.pool.lock().extend(link.is_kept.then_some(link));
        }
    }
}

/// A role's right to use a link in the current transaction.
pub(super) struct Access {
    pub(super) link: Arc<Link>,
    needs_password: bool,
}

impl Access {
    /// Finds the link through which `role` reaches a server. Nothing is connected yet.
    pub(super) fn open(
        ctx: &SessionContext,
        txn: &mut Transaction,
        view: &CatalogSnapshot,
        (server, role): (&ForeignObject, u32),
    ) -> SqlResult<Access> {
        require_handler(view, server)?;
        if view.is_past() {
            return Err(SqlError::unsupported("a foreign table in a query of the past")
                .hint("Its server has only the present rows."));
        }
        let user = ctx.role_display_name(view, role);
        let mapping =
            view.user_mapping(role, server.oid).or_else(|| view.user_mapping(PUBLIC_GRANTEE, server.oid));
        let mapping = mapping.ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("user mapping not found for \"{user}\""))
        })?;
        let is_waived = mapping.options.get("password_required").and_then(boolean_option) == Some(false);
        let needs_password = !is_waived && !view.is_superuser(role);
        // Without this rule, a role would connect with the engine's own address, files and certificates.
        if needs_password && mapping.options.get("password").is_none_or(str::is_empty) {
            return Err(password_required("Non-superusers must provide a password in the user mapping."));
        }
        if txn.attached::<UsedLinks>().is_none() {
            let used =
                UsedLinks { pool: pool_of(ctx).clone(), links: Vec::new(), last_mark: AtomicUsize::new(0) };
            txn.attach_below_savepoints(Box::new(used));
        }
        let used = txn
            .attached_mut::<UsedLinks>()
            .ok_or_else(|| SqlError::internal("the transaction lost its links"))?;
        // A transaction keeps its connection even if the options change.
        if let Some(link) = used.links.iter().find(|link| link.mapping == mapping.oid) {
            return Ok(Access { link: link.clone(), needs_password });
        }
        let link = {
            let mut pool = used.pool.lock();
            pool.retain(|link| is_current(ctx, view, link));
            let idle = pool.iter().position(|link| link.mapping == mapping.oid);
            idle.map_or_else(|| Arc::new(new_link(ctx, view, server, &mapping)), |n| pool.swap_remove(n))
        };
        used.links.push(link.clone());
        Ok(Access { link, needs_password })
    }

    pub(super) fn local_state(&self, txn: &Transaction) -> LocalState {
        LocalState {
            savepoints: txn.savepoint_marks::<UsedLinks>(),
            is_serializable: txn.isolation() == Isolation::Serializable,
            needs_password: self.needs_password,
        }
    }
}

fn new_link(
    ctx: &SessionContext,
    view: &CatalogSnapshot,
    server: &ForeignObject,
    mapping: &ForeignObject,
) -> Link {
    let is_kept = server.options.get("keep_connections").and_then(boolean_option) != Some(false);
    Link::new(
        (mapping.oid, server.oid),
        server.name.clone(),
        connection_options(ctx, view, server, mapping),
        is_kept,
    )
}

/// Whether a new link for the same user mapping would be alike.
fn is_current(ctx: &SessionContext, view: &CatalogSnapshot, link: &Link) -> bool {
    let server = view.foreign_object(ForeignKind::Server, link.server);
    let now = server.zip(view.foreign_object(ForeignKind::UserMapping, link.mapping));
    now.map(|(server, mapping)| new_link(ctx, view, &server, &mapping)).is_some_and(|new| {
        (new.is_kept, &new.server_name, new.options.to_connection_string())
            == (link.is_kept, &link.server_name, link.options.to_connection_string())
    })
}

fn used_links(txn: &Transaction) -> Vec<Arc<Link>> {
    txn.attached::<UsedLinks>().map_or_else(Vec::new, |used| used.links.clone())
}

/// Whether the transaction has used a foreign table.
#[must_use]
pub fn has_foreign_transactions(txn: &Transaction) -> bool {
    txn.attached::<UsedLinks>().is_some()
}

/// Commits the transaction's work on foreign servers, one after another. Call this last before the local commit,
/// which is still rolled back after an error.
pub async fn commit_foreign_transactions(txn: &mut Transaction) -> SqlResult<()> {
    let links = used_links(txn);
    for link in &links {
        link.check_can_commit().await?;
    }
    for link in &links {
        link.commit().await?;
    }
    Ok(())
}

/// Returns the rows of `postgres_fdw_get_connections`.
pub(crate) fn connections(
    ctx: &SessionContext,
    txn: &Transaction,
    view: &CatalogSnapshot,
) -> Vec<Vec<Datum>> {
    let (used, mut pool) = (used_links(txn), pool_of(ctx).lock());
    pool.retain(|link| is_current(ctx, view, link));
    let row = |link: &Arc<Link>| {
        let server = view.foreign_object(ForeignKind::Server, link.server);
        vec![
            server.map_or(Datum::Null, |server| Datum::text(server.name)),
            Datum::Bool(is_current(ctx, view, link)),
        ]
    };
    used.iter().chain(pool.iter()).filter(|link| link.is_connected()).map(row).collect()
}

/// Closes the idle connections to one server, or to all. Returns whether there were any.
pub(crate) fn disconnect(ctx: &SessionContext, txn: &Transaction, server: Option<u32>) -> bool {
    let is_meant =
        |link: &Arc<Link>| server.is_none_or(|server| link.server == server) && link.is_connected();
    for link in used_links(txn).iter().filter(|link| is_meant(link)) {
        let message =
            format!("cannot close connection for server \"{}\" because it is still in use", link.server_name);
        ctx.queue_notice(Notice { severity: "WARNING", fields: SqlError::new(sqlstate::WARNING, message) });
    }
    let mut pool = pool_of(ctx).lock();
    let before = pool.len();
    pool.retain(|link| !is_meant(link));
    pool.len() < before
}
