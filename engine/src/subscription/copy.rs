//! The initial copy. Several helpers take tables from one queue. Each reads from a snapshot of the publisher whose position is known,
//! and stores that position with the table, so that the worker later skips the changes that the copy already has.

use std::sync::Arc;

use sextant_client::{Connection, CopySnapshot, RemoteTable, qualified_name};
use sextant_redo::Lsn;
use sextant_resources::sync::Mutex;
use sextant_sql::catalog::{CatalogSnapshot, SubscribedTable, TableInfo};
use sextant_sql::connect_to_publisher;
use sextant_tables::yielding;
use sextant_values::{SqlError, SqlResult, now_micros, sqlstate};
use tokio::sync::mpsc;

use super::Job;
use super::owner::untrusted_table;
use crate::server::WorkerSession;

/// The number of tables that are copied at once, which is shown as `max_sync_workers_per_subscription`.
const HELPERS: usize = 4;
/// The amount of data that is parsed at once.
const CHUNK_BYTES: usize = 64 << 10;
/// The time for which an error is still shown while rows arrive.
const ERROR_SHOWN_MICROS: i64 = 8_000_000;

type Queue = Mutex<Vec<Arc<TableInfo>>>;

/// Copies the tables that have not been copied yet. If one fails, the others are finished first.
pub(super) async fn copy_new_tables(job: &Arc<Job>, view: &CatalogSnapshot) -> SqlResult<()> {
    let new = view.subscribed_tables(Some(job.subscription.oid)).filter(|one| one.copied_at.is_none());
    let mut tables: Vec<Arc<TableInfo>> = new.filter_map(|one| view.table(one.table).cloned()).collect();
    // Each attempt starts with other tables, so that a few that fail do not keep the rest waiting.
    let (count, attempts) = (tables.len(), job.permit.state.status.borrow().copy_errors as usize);
    tables.rotate_right((attempts * HELPERS).checked_rem(count).unwrap_or(0));
    let (queue, (results, mut finished)) = (Arc::new(Mutex::new(tables)), mpsc::channel(HELPERS));
    for _ in 0..HELPERS.min(count) {
        let (helper_job, queue, results) = (Arc::clone(job), Arc::clone(&queue), results.clone());
        job.server.spawn_worker(async move {
            tokio::select! {
                biased;
                () = results.closed() => {}
                result = Box::pin(run_helper(&helper_job, &queue)) => drop(results.send(result).await),
            }
        });
    }
    drop(results);
    let mut outcome = Ok(());
    while let Some(result) = finished.recv().await {
        outcome = outcome.and(result.inspect_err(|error| job.report(error)));
    }
    outcome
}

async fn run_helper(job: &Job, queue: &Queue) -> SqlResult<()> {
    let mut worker = job.open_session().await?;
    let (pid, supervisor) = (worker.pid(), worker.supervisor());
    let work = async {
        while !copy_from_one_snapshot(job, &mut worker, queue).await? {}
        Ok(())
    };
    let result = supervisor.run(work).await;
    job.permit.state.status.send_modify(|status| _ = status.copying.remove(&pid));
    result
}

/// Copies tables until the queue is empty. Returns false if the next one needs a newer snapshot.
async fn copy_from_one_snapshot(job: &Job, worker: &mut WorkerSession, queue: &Queue) -> SqlResult<bool> {
    let mut publisher = connect_to_publisher(&job.subscription).await?;
    let snapshot = CopySnapshot::begin(&mut publisher)
        .await
        .map_err(|error| error.could_not("take a snapshot of the publisher"))?;
    let published = publisher
        .published_tables(&job.subscription.publications)
        .await
        .map_err(|error| error.could_not("list the published tables"))?;
    while let Some(table) = { queue.lock().pop() } {
        let remote =
            published.iter().find(|remote| (&remote.schema, &remote.name) == (&table.schema, &table.name));
        let remote = remote.cloned().ok_or_else(|| unpublished(&table))?;
        let context = format!("initial copy of table \"{}.{}\"", table.schema, table.name);
        let locked = snapshot.lock(&mut publisher, &remote).await;
        if !locked.map_err(|error| {
            error.could_not("lock a table on the publisher").with_context_line(context.clone())
        })? {
            tracing::info!(
                subscription = job.subscription.name,
                schema = table.schema,
                table = table.name,
                "the publisher has rewritten a table, so its copy takes a new snapshot"
            );
            queue.lock().push(table);
            publisher.close().await;
            return Ok(false);
        }
        let copied = copy_table(job, worker, (&mut publisher, snapshot.position), &table, remote).await;
        copied.map_err(|error| error.with_context_line(context))?;
    }
    publisher.close().await;
    Ok(true)
}

fn unpublished(table: &TableInfo) -> SqlError {
    SqlError::new(
        sqlstate::UNDEFINED_TABLE,
        format!("table \"{}.{}\" is not published by the publisher", table.schema, table.name),
    )
    .hint("Run ALTER SUBSCRIPTION ... REFRESH PUBLICATION.")
}

async fn copy_table(
    job: &Job,
    worker: &mut WorkerSession,
    (publisher, position): (&mut Connection, Lsn),
    table: &TableInfo,
    mut remote: RemoteTable,
) -> SqlResult<()> {
    let (pid, failed) = (worker.pid(), |error: sextant_client::ClientError| {
        error.could_not("receive a table from the publisher")
    });
    let show = |rows: u64| {
        job.permit.state.status.send_modify(|status| {
            status.copying.insert(pid, (table.oid, rows));
            status.last_error.take_if(|(time, _)| rows > 0 && now_micros() - *time > ERROR_SHOWN_MICROS);
        });
    };
    remote.columns.retain(|name| table.column_position(name).is_none_or(|n| !table.columns[n].generated));
    let columns =
        if remote.columns.is_empty() { String::new() } else { format!("({})", remote.column_list()) };
    let sql = format!("COPY {} {columns} FROM STDIN", qualified_name(&table.schema, &table.name));
    let as_owner_of = untrusted_table(&worker.session.catalog_snapshot(), table)?;
    let search_path = worker
        .session
        .search_path_of_owner(&worker.session.catalog_snapshot(), as_owner_of.unwrap_or(table.oid));
    worker.session.use_search_path(&search_path)?;
    let mut load = worker.session.start_load(&sql, as_owner_of).await?;
    publisher.start_copy(&remote.copy_statement()).await.map_err(failed)?;
    let (mut chunk, mut received) = (Vec::with_capacity(2 * CHUNK_BYTES), 0);
    show(0);
    while let Some(data) = publisher.copy_data().await.map_err(failed)? {
        chunk.extend_from_slice(&data);
        if chunk.len() >= CHUNK_BYTES {
            worker.session.load(&mut load, &chunk).await?;
            received += memchr::memchr_iter(b'\n', &chunk).count() as u64;
            show(received);
            chunk.clear();
            yielding::yield_if_due().await;
        }
    }
    worker.session.load(&mut load, &chunk).await?;
    let rows = worker.session.finish_load(load).await?;
    let (copied, txn) = (
        SubscribedTable { subscription: job.subscription.oid, table: table.oid, copied_at: Some(position) },
        worker.session.transaction()?,
    );
    txn.begin_statement();
    worker.database.catalog.put_object(txn, copied.to_catalog_row()).await?;
    worker.session.commit_work().await?;
    tracing::info!(
        subscription = job.subscription.name,
        schema = table.schema,
        table = table.name,
        rows,
        "copied a table from the publisher"
    );
    Ok(())
}
