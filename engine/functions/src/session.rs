//! Miscellaneous session functions: notifications, sleeping, blocking sessions, relation sizes and system columns.

use std::time::Duration;

use sextant_catalog::{
    FIRST_USER_OID, ObjectAddress, PrivilegeSet, Relation, fold_int8_for_hash, hash_bytes_extended,
};
use sextant_expr::{EvalCx, Statement, Step, wait};
use sextant_pages::btree::Tree;
use sextant_pages::wait_events::WaitEvent;
use sextant_redo::PAGE_SIZE;
use sextant_session::database::sessions::undefined_database;
use sextant_session::{Notice, SessionContext};
use sextant_tables::table::RowId;
use sextant_tables::txn::{LockOwner, TransactionSystem};
use sextant_values::functions::Function;
use sextant_values::{Array, Datum, SqlError, SqlResult, SqlType, function, now_micros, sqlstate, tid};

use super::{SessionFunction, WaitingFunction};

/// The maximum sleep time in seconds, which is about three centuries.
const SLEEP_MAX_S: f64 = 1e10;
const TERMINATION_POLL: Duration = Duration::from_millis(5);
const USECS_PER_S: f64 = 1e6;

/// Returns the result of a function of type `void`.
pub(super) fn nothing() -> SqlResult<Datum> {
    Ok(Datum::text(""))
}

fn text(datum: &Datum) -> &str {
    datum.as_str().unwrap_or_default()
}

fn oid(datum: &Datum) -> u32 {
    datum.as_i64().and_then(|n| u32::try_from(n).ok()).unwrap_or_default()
}

/// Hashes an integer so that equal values of different widths have the same hash.
fn hash_of_integer(integer: &Datum) -> Datum {
    let folded = fold_int8_for_hash(integer.as_i64().unwrap_or_default());
    Datum::Int4(hash_bytes_extended(&folded.to_le_bytes(), 0) as u32 as i32)
}

fn notify(cx: &EvalCx<'_>, channel: &Datum, payload: &Datum) -> SqlResult<Datum> {
    let channels = cx
        .ctx
        .channels()
        .ok_or_else(|| SqlError::internal("cannot send a notification outside a session"))?;
    channels.notify(text(channel), text(payload))?;
    nothing()
}

fn sleep(seconds: f64) -> Step<Datum> {
    let seconds = if seconds.is_nan() { 0.0 } else { seconds.clamp(0.0, SLEEP_MAX_S) };
    wait(move |_| {
        Box::pin(async move {
            let _waits = WaitEvent::Sleep.begin();
            tokio::time::sleep(Duration::from_secs_f64(seconds)).await;
            nothing()
        })
    })
}

fn warn(ctx: &SessionContext, message: String) {
    ctx.queue_notice(Notice { severity: "WARNING", fields: SqlError::new(sqlstate::WARNING, message) });
}

/// Cancels or terminates a session. A second argument is the number of milliseconds to wait for its end. A
/// statement that signals its own session yields, so that it stops at this call.
fn signal(cx: &EvalCx<'_>, a: &[Datum], terminates: bool) -> Step<Datum> {
    let pid = a[0].as_i64().and_then(|n| i32::try_from(n).ok()).unwrap_or_default();
    let timeout_ms = u64::try_from(a.get(1).and_then(Datum::as_i64).unwrap_or(0))
        .map_err(|_| SqlError::new("22003", "\"timeout\" must not be negative"))?;
    super::privileges::may_signal(cx, pid, if terminates { "terminate" } else { "cancel" })?;
    if !cx.ctx.sessions().is_some_and(|all| if terminates { all.terminate(pid) } else { all.cancel(pid) }) {
        warn(cx.ctx, format!("PID {pid} is not a PostgreSQL backend process"));
        return Ok(Datum::Bool(false));
    }
    if timeout_ms == 0 && pid != cx.ctx.session().backend_pid {
        return Ok(Datum::Bool(true));
    }
    wait(move |host| {
        let ctx = host.statement().ctx;
        Box::pin(async move {
            tokio::task::yield_now().await;
            Ok(Datum::Bool(timeout_ms == 0 || ends_within(ctx, pid, timeout_ms).await))
        })
    })
}

/// Waits for the end of a session, and warns if that does not come in time.
async fn ends_within(ctx: &SessionContext, pid: i32, timeout_ms: u64) -> bool {
    let gone = async {
        // Repeating the request changes nothing, and tells whether the session still exists.
        while ctx.sessions().is_some_and(|all| all.terminate(pid)) {
            tokio::time::sleep(TERMINATION_POLL).await;
        }
    };
    let has_ended = tokio::time::timeout(Duration::from_millis(timeout_ms), gone).await.is_ok();
    if !has_ended {
        warn(ctx, format!("backend with PID {pid} did not terminate within {timeout_ms} milliseconds"));
    }
    has_ended
}

fn set_seed(cx: &EvalCx<'_>, seed: &Datum) -> SqlResult<Datum> {
    let Datum::Float8(seed) = seed else { return nothing() };
    if !(-1.0..=1.0).contains(seed) {
        let message = format!("setseed parameter {seed} is out of allowed range [-1,1]");
        return Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message));
    }
    cx.ctx.set_seed(*seed);
    nothing()
}

/// The parts of a relation that a size function counts.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    /// The relation without its indexes.
    Own,
    /// Only the relation's indexes.
    Indexes,
    /// The relation and its indexes.
    All,
}

/// Returns true, or fails for a foreign table.
fn has_system_columns(cx: &EvalCx<'_>, table: u32) -> Step<Datum> {
    let view = cx.catalog_snapshot()?;
    let Some(foreign) = view.table(table).filter(|table| table.is_foreign) else {
        return Ok(Datum::Bool(true));
    };
    let message = format!("a row of foreign table \"{}\" has no system column but tableoid", foreign.name);
    let error = SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message);
    Err(error.hint("Add a condition on the partition key that excludes this partition.").into())
}

fn size(cx: &EvalCx<'_>, relation: u32, part: Part) -> Step<Datum> {
    let view = cx.catalog_snapshot()?;
    let trees: Vec<Tree> = match view.relation(relation) {
        None if relation >= FIRST_USER_OID => return Ok(Datum::Null),
        Some(Relation::Table(table)) if !table.is_foreign => {
            let own = (part != Part::Indexes && table.partitioning.is_none()).then_some(table.store.tree);
            let indexes = table.indexes.iter().filter(|_| part != Part::Own).map(|index| index.store.tree);
            own.into_iter().chain(indexes).collect()
        }
        Some(Relation::Index(index)) if part != Part::Indexes => vec![index.store.tree],
        _ => Vec::new(),
    };
    if trees.is_empty() {
        return Ok(Datum::Int8(0));
    }
    wait(move |host| {
        let db = host.statement().db;
        Box::pin(async move {
            let mut bytes = 0;
            for tree in trees {
                bytes += db.txns.tree_size_bytes(tree).await?;
            }
            Ok(Datum::Int8(bytes as i64))
        })
    })
}

/// Returns `pg_relation_size`. For a table, it is at least the size of the blocks that its values of `ctid` span, because clients
/// derive the ranges for a parallel copy from it.
fn relation_size(cx: &EvalCx<'_>, relation: u32) -> Step<Datum> {
    let table = cx.catalog_snapshot()?.table(relation).cloned();
    let Some(table) = table.filter(|table| !table.is_foreign && table.partitioning.is_none()) else {
        return size(cx, relation, Part::Own);
    };
    wait(move |host| {
        let db = host.statement().db;
        Box::pin(async move {
            let spanned = table.store.ctid_block_count().await? * PAGE_SIZE as u64;
            Ok(Datum::Int8(db.txns.tree_size_bytes(table.store.tree).await?.max(spanned) as i64))
        })
    })
}

/// Returns what `pick` selects from the transaction and command that wrote a row, or 0 if the row is gone.
fn writer(cx: &EvalCx<'_>, a: &[Datum], pick: fn(u32, u32) -> u32) -> Step<Datum> {
    let Some(table) = cx.catalog_snapshot()?.table(oid(&a[0])).cloned() else { return Ok(Datum::Oid(0)) };
    let row = RowId(a[1].as_i64().and_then(tid::row_number).unwrap_or_default());
    wait(move |host| {
        let Statement { txn, snapshot, .. } = host.statement();
        Box::pin(async move {
            let writer = table.store.version_writer(txn, snapshot, row).await?;
            Ok(Datum::Oid(writer.map_or(0, |(id, command)| pick(id.0 as u32, command))))
        })
    })
}

/// Returns the transaction ID under which rows are currently written.
fn write_id() -> Step<Datum> {
    wait(|host| {
        let txn = host.statement().txn;
        Box::pin(async move { Ok(Datum::Oid(txn.id_for_write().await?.0 as u32)) })
    })
}

fn export_snapshot() -> Step<Datum> {
    wait(|host| {
        let Statement { db, txn, .. } = host.statement();
        let name = Datum::text(db.catalog.export_snapshot(txn));
        Box::pin(async move { Ok(name) })
    })
}

/// Returns the OID of the leaf partition that a row belongs to.
fn table_of_row(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    let view = cx.catalog_snapshot()?;
    let partitions = view.table(oid(&a[0])).and_then(|table| view.partitions_with_pending(table));
    partitions.map_or(Ok(Datum::Null), |partitions| Ok(Datum::Oid(partitions.leaf_for_row(&a[1..])?.oid)))
}

/// Implements `pg_database_size`. Fails with 42501 unless the role has CONNECT on the database or is in `pg_read_all_stats`.
fn database_size(cx: &EvalCx<'_>, database: u32) -> Step<Datum> {
    const READ_ALL_STATS: u32 = 3375;
    let (view, role) = (cx.catalog_snapshot()?, cx.ctx.role());
    let may_look =
        view.privileges_on(role, ObjectAddress::Database(database)).contains(PrivilegeSet::CONNECT);
    if !may_look && !view.inherits_privileges(role, READ_ALL_STATS) {
        return Err(cx.ctx.database_permission_error(&view, database).into());
    }
    total_size(vec![database])
}

fn total_size(databases: Vec<u32>) -> Step<Datum> {
    wait(move |host| {
        let db = host.statement().db;
        Box::pin(async move {
            let mut bytes = 0;
            for database in databases {
                bytes += db.database_size(database).await?;
            }
            Ok(Datum::Int8(bytes as i64))
        })
    })
}

/// Returns the size of a tablespace. All databases are in the default one.
fn tablespace_size(cx: &EvalCx<'_>, tablespace: &Datum) -> Step<Datum> {
    match super::privileges::tablespace_oid(tablespace)? {
        Some(crate::DEFAULT_TABLESPACE) => total_size(cx.catalog_snapshot()?.database_oids().collect()),
        Some(_) => Ok(Datum::Int8(0)),
        None => Ok(Datum::Null),
    }
}

/// Finds the sessions for which one is waiting.
type FindBlockers = fn(&TransactionSystem, LockOwner) -> Vec<LockOwner>;

/// Returns the process IDs of the sessions that block the session `pid`. A transaction without a session, such as a prepared one,
/// appears as 0.
fn blocking_pids(cx: &EvalCx<'_>, pid: i64, find: FindBlockers) -> SqlResult<Vec<i32>> {
    let mut sessions = cx.ctx.sessions().map(|sessions| sessions.lock_owners()).unwrap_or_default();
    let Some(&(owner, _)) = sessions.iter().find(|(_, own)| i64::from(*own) == pid) else {
        return Ok(Vec::new());
    };
    sessions.sort_unstable();
    let pid_of = |other: &LockOwner| {
        sessions.binary_search_by_key(other, |(owner, _)| *owner).map_or(0, |at| sessions[at].1)
    };
    Ok(find(&cx.db()?.txns, owner).iter().map(pid_of).collect())
}

fn blocking(cx: &EvalCx<'_>, pid: i64, find: FindBlockers) -> SqlResult<Datum> {
    let pids = blocking_pids(cx, pid, find)?.into_iter().map(Datum::Int4).collect();
    Ok(Datum::array(Array::from_items(SqlType::INT4, pids)))
}

/// Implements `pg_isolation_test_session_is_blocked`: tests whether one of the sessions in the array `others` blocks the session
/// `pid`, or it waits for a safe snapshot.
fn is_blocked_by(cx: &EvalCx<'_>, pid: i64, others: &Datum) -> SqlResult<Datum> {
    let others = others.as_array().map_or(&[][..], |array| &array.items[..]);
    let others: Option<Vec<i64>> = others.iter().map(Datum::as_i64).collect();
    let others = others.ok_or_else(|| SqlError::new("XX000", "array must not contain nulls"))?;
    let blockers = blocking_pids(cx, pid, TransactionSystem::blocking_owners)?;
    let is_blocked = blockers.into_iter().any(|blocker| others.contains(&i64::from(blocker)))
        || !blocking_pids(cx, pid, TransactionSystem::safe_snapshot_blockers)?.is_empty();
    Ok(Datum::Bool(is_blocked))
}

fn listening(cx: &EvalCx<'_>) -> SqlResult<Datum> {
    let channels = cx.ctx.channels().map(|channels| channels.listening()).unwrap_or_default();
    let channels = channels.into_iter().map(Datum::text).collect();
    Ok(Datum::array(Array::from_items(SqlType::TEXT, channels)))
}

const INT4_ARRAY: SqlType = SqlType::from_oid_unchecked(1007);
const TEXT_ARRAY: SqlType = SqlType::from_oid_unchecked(1009);

pub(super) static ALL: &[SessionFunction] = &[
    Function {
        strict: false,
        ..function!(volatile "pg_notify", [TEXT, TEXT] -> VOID, |cx, a| notify(cx, &a[0], &a[1]))
    },
    function!(volatile "pg_notification_queue_usage", [] -> FLOAT8, |cx, _| {
        Ok(Datum::Float8(cx.ctx.channels().map_or(0.0, |channels| channels.usage())))
    }),
    // `pg_listening_channels` returns an array here, which the binder expands into rows.
    Function {
        result: TEXT_ARRAY,
        ..function!(stable "pg_listening_channels", [] -> TEXT, |cx, _| listening(cx))
    },
    function!(volatile "setseed", [FLOAT8] -> VOID, |cx, a| set_seed(cx, &a[0])),
    function!(volatile "random", [] -> FLOAT8, |cx, _| Ok(Datum::Float8(cx.ctx.random()))),
    // TABLESAMPLE ... REPEATABLE calls this with a row ID and the seed.
    function!("_chance_of_row", [INT8, FLOAT8] -> FLOAT8, |_, a| {
        let Datum::Float8(seed) = a[1] else { return Ok(Datum::Null) };
        let place = a[0].as_i64().unwrap_or_default();
        let hash = hash_bytes_extended(&place.to_le_bytes(), seed.to_bits());
        Ok(Datum::Float8((hash >> 12) as f64 / (1_u64 << 52) as f64))
    }),
    function!("hashtext", [TEXT] -> INT4, |cx, a| {
        sextant_expr::pure_part("hashtext", cx, a, |a| {
            Ok(Datum::Int4(hash_bytes_extended(text(&a[0]).as_bytes(), 0) as u32 as i32))
        })
    }),
    function!("hashint2", [INT2] -> INT4, |_, a| Ok(hash_of_integer(&a[0]))),
    function!("hashint4", [INT4] -> INT4, |_, a| Ok(hash_of_integer(&a[0]))),
    function!("hashint8", [INT8] -> INT4, |_, a| Ok(hash_of_integer(&a[0]))),
    function!("hashtextextended", [TEXT, INT8] -> INT8, |cx, a| {
        let seed = a[1].as_i64().unwrap_or_default() as u64;
        sextant_expr::pure_part("hashtextextended", cx, a, move |a| {
            Ok(Datum::Int8(hash_bytes_extended(text(&a[0]).as_bytes(), seed) as i64))
        })
    }),
    function!("to_ascii", [TEXT] -> TEXT, |_, _| {
        let message = "encoding conversion from UTF8 to ASCII not supported";
        Err(SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message))
    }),
    // The `tableoid` of a new row. The arguments are the partitioned table and the row's values.
    function!(stable "_table_of_new_row", variadic [OID, ANY] -> OID, |cx, a| table_of_row(cx, a)),
    // The executor replaces the `ctid` of a new row in RETURNING. It is not available to the check option of a view.
    function!(volatile "_ctid_of_new_row", [] -> TID, |_, _| {
        Err(SqlError::unsupported("reading the ctid of a row that is being inserted"))
    }),
    // The `xmax` of a new row is 0 if INSERT ... ON CONFLICT inserts it. For a row that is updated instead, the executor replaces
    // the call.
    function!(volatile "_xmax_of_new_row", [] -> XID, |_, _| Ok(Datum::Oid(0))),
    function!(stable "pg_relation_filenode", [REGCLASS] -> OID, |cx, a| {
        Ok(cx.catalog_snapshot()?.filenode(oid(&a[0])).map_or(Datum::Null, Datum::Oid))
    }),
    Function {
        result: INT4_ARRAY,
        ..function!(volatile "pg_blocking_pids", [INT4] -> INT4, |cx, a| blocking(cx, a[0].as_i64().unwrap_or_default(), TransactionSystem::blocking_owners))
    },
    Function {
        result: INT4_ARRAY,
        ..function!(volatile "pg_safe_snapshot_blocking_pids", [INT4] -> INT4, |cx, a| {
            blocking(cx, a[0].as_i64().unwrap_or_default(), TransactionSystem::safe_snapshot_blockers)
        })
    },
    Function {
        args: &[SqlType::INT4, INT4_ARRAY],
        ..function!(volatile "pg_isolation_test_session_is_blocked", [] -> BOOL, |cx, a| {
            is_blocked_by(cx, a[0].as_i64().unwrap_or_default(), &a[1])
        })
    },
    function!(volatile "pg_stat_statements_reset", [] -> VOID, reset_statements),
    function!(volatile "pg_stat_statements_reset", [OID, OID, INT8] -> VOID, reset_statements),
    function!(volatile "pg_stat_statements_reset", [OID, OID, INT8, BOOL] -> VOID, reset_statements),
];

/// Implements `pg_stat_statements_reset` for a role, a database and a query ID, of which 0 selects all.
fn reset_statements(cx: &EvalCx<'_>, a: &[Datum]) -> SqlResult<Datum> {
    super::privileges::require_execute(cx, "pg_stat_statements_reset")?;
    let [role, oid, id] = [0, 1, 2].map(|n| a.get(n).and_then(Datum::as_i64).unwrap_or_default());
    if role != 0 || a.get(3).is_some_and(Datum::is_true) {
        return Err(SqlError::unsupported("pg_stat_statements_reset for a role or with minmax_only"));
    }
    cx.db()?.for_each_open_database(&mut |database| match id {
        _ if oid != 0 && oid != i64::from(database.catalog.view(None).current_database_oid()) => {}
        0 => database.statements.reset(),
        id => database.statements.reset_statement(id),
    });
    nothing()
}

pub(super) static WAITING: &[WaitingFunction] = &[
    function!(volatile "pg_cancel_backend", [INT4] -> BOOL, |cx, a| signal(cx, a, false)),
    function!(volatile "pg_terminate_backend", [INT4] -> BOOL, |cx, a| signal(cx, a, true)),
    function!(volatile "pg_terminate_backend", [INT4, INT8] -> BOOL, |cx, a| signal(cx, a, true)),
    function!(volatile "pg_sleep", [FLOAT8] -> VOID, |_, a| {
        sleep(if let Datum::Float8(seconds) = a[0] { seconds } else { 0.0 })
    }),
    function!(volatile "pg_sleep_for", [INTERVAL] -> VOID, |_, a| {
        let Datum::Interval(time) = &a[0] else { return Ok(Datum::Null) };
        let days = f64::from(time.months) * 30.0 + f64::from(time.days);
        sleep(days * 86_400.0 + time.micros as f64 / USECS_PER_S)
    }),
    function!(volatile "pg_sleep_until", [TIMESTAMPTZ] -> VOID, |_, a| {
        let Datum::TimestampTz(end) = a[0] else { return Ok(Datum::Null) };
        sleep((end as f64 - now_micros() as f64) / USECS_PER_S)
    }),
    // The binder rewrites system columns such as `xmin` to these calls. The arguments are the table and the row ID.
    function!(stable "_xmin_of_row", [OID, INT8] -> XID, |cx, a| writer(cx, a, |id, _| id)),
    function!(stable "_cmin_of_row", [OID, INT8] -> CID, |cx, a| writer(cx, a, |_, command| command)),
    // This guards the system columns of a table with foreign partitions.
    function!(stable "_has_system_columns", [OID] -> BOOL, |cx, a| has_system_columns(cx, oid(&a[0]))),
    // The `xmin` of a row that the current statement writes.
    function!(volatile "_xmin_of_new_row", [] -> XID, |_, _| write_id()),
    function!(volatile "pg_export_snapshot", [] -> TEXT, |_, _| export_snapshot()),
    function!(volatile "pg_relation_size", [REGCLASS] -> INT8, |cx, a| relation_size(cx, oid(&a[0]))),
    function!(volatile "pg_relation_size", [REGCLASS, TEXT] -> INT8, |cx, a| match text(&a[1]) {
        "main" => relation_size(cx, oid(&a[0])),
        "fsm" | "vm" | "init" => Ok(Datum::Int8(0)),
        _ => Err(SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, "invalid fork name")
            .hint("Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".").into()),
    }),
    function!(volatile "pg_table_size", [REGCLASS] -> INT8, |cx, a| size(cx, oid(&a[0]), Part::Own)),
    function!(volatile "pg_indexes_size", [REGCLASS] -> INT8, |cx, a| size(cx, oid(&a[0]), Part::Indexes)),
    function!(volatile "pg_total_relation_size", [REGCLASS] -> INT8, |cx, a| size(cx, oid(&a[0]), Part::All)),
    function!(volatile "pg_database_size", [OID] -> INT8, |cx, a| {
        let (view, database) = (cx.catalog_snapshot()?, oid(&a[0]));
        match database == view.current_database_oid() || view.database(database).is_some() {
            true => database_size(cx, database),
            false => Ok(Datum::Null),
        }
    }),
    function!(volatile "pg_database_size", [NAME] -> INT8, |cx, a| {
        let found = cx.ctx.database_oid_by_name(&*cx.catalog_snapshot()?, text(&a[0]));
        database_size(cx, found.ok_or_else(|| undefined_database(text(&a[0])))?)
    }),
    function!(volatile "pg_tablespace_size", [OID] -> INT8, |cx, a| tablespace_size(cx, &a[0])),
    function!(volatile "pg_tablespace_size", [NAME] -> INT8, |cx, a| tablespace_size(cx, &a[0])),
];
