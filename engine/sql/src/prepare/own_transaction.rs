//! Statements that manage their own transactions and so cannot run inside a transaction block.

use std::sync::Arc;
use std::time::Duration;

use sextant_parser::ast;
use sextant_session::{Notice, OpenDatabase, ParsedStatement, SessionContext};
use sextant_values::{SqlError, SqlResult};
use sextant_volume_interface::BoxFuture;

use crate::ddl;
use crate::ddl::{create_concurrently, detach_concurrently, drop_concurrently};
use crate::row_details::reveal_to_session;

/// Runs CREATE INDEX, DROP INDEX or DETACH PARTITION with CONCURRENTLY, and returns its notices. Must be called outside a
/// transaction. `lock_timeout` limits each lock wait.
pub fn run_concurrent_index_ddl<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    statement: &'a ParsedStatement,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<Vec<Notice>>> {
    Box::pin(async move {
        run_concurrently(db, ctx, statement, lock_timeout)
            .await
            .map_err(|error| reveal_to_session(db, ctx, None, error))
    })
}

/// Runs CREATE or DROP DATABASE in its own transaction and returns its notices.
///
/// # Errors
/// The same errors as in PostgreSQL.
pub fn create_or_drop_database<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    statement: &'a ParsedStatement,
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<Vec<Notice>>> {
    Box::pin(async move {
        let mut notices = Vec::new();
        if let Some(tree) = statement.tree.as_deref() {
            let given = (tree, &*statement.source);
            ddl::change_databases(db, ctx, given, lock_timeout, &mut notices).await?;
        }
        Ok(notices)
    })
}

/// Creates a database on behalf of the engine's operator, without a client session.
///
/// # Errors
/// The same errors as CREATE DATABASE.
pub fn create_database<'a>(db: &'a Arc<OpenDatabase>, name: &'a str) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        let create = ast::CreateDatabase { name: name.to_owned(), options: Vec::new() };
        let create = ast::Statement::CreateDatabase(Box::new(create));
        let ctx = SessionContext::new("", "");
        ddl::change_databases(db, &ctx, (&create, ""), None, &mut Vec::new()).await
    })
}

/// Runs ALTER DATABASE RENAME in its own transaction.
///
/// # Errors
/// The same errors as in PostgreSQL.
pub fn rename_database<'a>(
    db: &'a Arc<OpenDatabase>,
    ctx: &'a SessionContext,
    names: (&'a str, &'a str),
    lock_timeout: Option<Duration>,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(ddl::rename_database(db, ctx, names, lock_timeout))
}

async fn run_concurrently(
    db: &Arc<OpenDatabase>,
    ctx: &SessionContext,
    statement: &ParsedStatement,
    lock_timeout: Option<Duration>,
) -> SqlResult<Vec<Notice>> {
    let mut notices = Vec::new();
    match statement.tree.as_deref() {
        Some(tree @ ast::Statement::CreateIndex(create)) => {
            create_concurrently(db, ctx, (tree, create, &statement.source), lock_timeout, &mut notices)
                .await?;
        }
        Some(tree @ ast::Statement::Drop(drop)) => {
            drop_concurrently(db, ctx, (tree, drop), lock_timeout, &mut notices).await?;
        }
        Some(tree @ ast::Statement::AlterTable(alter)) => {
            Box::pin(detach_concurrently(
                db,
                ctx,
                (tree, alter, &statement.source),
                lock_timeout,
                &mut notices,
            ))
            .await?;
        }
        _ => return Err(SqlError::internal("expected a statement with CONCURRENTLY")),
    }
    Ok(notices)
}
