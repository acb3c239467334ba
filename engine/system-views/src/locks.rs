//! The `pg_locks`, `pg_prepared_xacts` and `pg_stat_statements` views.

use std::collections::HashMap;

use sextant_catalog::CatalogSnapshot;
use sextant_catalog::rows::BOOTSTRAP_OWNER;
use sextant_tables::txn::{LockObject, LockOwner, LockStatus, LockTarget, PreparedInfo};
use sextant_values::{Datum, SqlResult};

use super::cluster::INSUFFICIENT_PRIVILEGE_TEXT;
use super::{Definition, SystemRelation, SystemScanContext};

pub(super) const ALL: &[Definition] = &[
    (
        12_073,
        "pg_locks",
        "locktype text, database oid, relation oid, page int4, tuple int2, virtualxid text, transactionid xid, classid oid, \
         objid oid, objsubid int2, virtualtransaction text, pid int4, mode text, granted bool, fastpath bool, \
         waitstart timestamptz",
        locks,
    ),
    (
        12_090,
        "pg_prepared_xacts",
        "transaction xid, gid text, prepared timestamptz, owner name, database name",
        prepared,
    ),
    (
        12_300,
        "pg_stat_statements",
        "userid oid, dbid oid, toplevel bool, queryid int8, query text, plans int8, total_plan_time float8, \
         min_plan_time float8, max_plan_time float8, mean_plan_time float8, stddev_plan_time float8, calls int8, \
         total_exec_time float8, min_exec_time float8, max_exec_time float8, mean_exec_time float8, \
         stddev_exec_time float8, rows int8, shared_blks_hit int8, shared_blks_read int8, shared_blks_dirtied int8, \
         shared_blks_written int8, local_blks_hit int8, local_blks_read int8, local_blks_dirtied int8, \
         local_blks_written int8, temp_blks_read int8, temp_blks_written int8, blk_read_time float8 ..15, \
         blk_write_time float8 ..15, shared_blk_read_time float8 17.., shared_blk_write_time float8 17.., \
         local_blk_read_time float8 17.., local_blk_write_time float8 17.., temp_blk_read_time float8, \
         temp_blk_write_time float8, wal_records int8, wal_fpi int8, wal_bytes numeric, wal_buffers_full int8 18.., \
         jit_functions int8, jit_generation_time float8, jit_inlining_count int8, jit_inlining_time float8, \
         jit_optimization_count int8, jit_optimization_time float8, jit_emission_count int8, jit_emission_time float8, \
         jit_deform_count int8 17.., jit_deform_time float8 17.., parallel_workers_to_launch int8 18.., \
         parallel_workers_launched int8 18.., stats_since timestamptz 17.., minmax_stats_since timestamptz 17..",
        statements,
    ),
    (12_412, "pg_stat_statements_info", "dealloc int8, stats_reset timestamptz", |_, seen| {
        let db = seen.cx.db()?;
        let (evictions, reset_at) = db.statements.evictions_and_reset_time();
        Ok(vec![vec![Datum::Int8(evictions), Datum::TimestampTz(reset_at)]])
    }),
];

/// The nominal number of rows per page, used to show a row ID as a page and tuple number.
const ROWS: u64 = 1 << 15;

fn locks(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let sessions = seen.cx.ctx.sessions().map(|sessions| sessions.lock_owners()).unwrap_or_default();
    let pids: HashMap<_, i32> = sessions.into_iter().collect();
    let row = |lock: LockStatus| {
        let mut set = object_columns(lock.object);
        set.extend([
            ("locktype", Datum::text(lock.object.type_name())),
            ("virtualtransaction", virtual_id(lock.owner)),
            ("pid", pids.get(&lock.owner).map_or(Datum::Null, |pid| Datum::Int4(*pid))),
            ("mode", Datum::text(lock.mode)),
            ("granted", Datum::Bool(lock.granted)),
            ("fastpath", Datum::Bool(lock.is_fast_path)),
            ("waitstart", lock.waiting_since.map_or(Datum::Null, Datum::TimestampTz)),
        ]);
        // The first value for a column counts, so these fill only those that the object lacks.
        set.extend(
            ["database", "relation", "page", "tuple", "classid", "objid", "objsubid"]
                .map(|name| (name, Datum::Null)),
        );
        relation.row(&set)
    };
    let mut all = seen.cx.db()?.txns.lock_status();
    let on_indexes: Vec<LockStatus> =
        all.iter().flat_map(|lock| on_covered_indexes(*lock, &seen.view)).collect();
    all.extend(on_indexes);
    // No DDL can change this view, so its reader takes no lock. Monitors such as check_postgres rely on that
    // lock's row, and take a database without any for an error.
    let reader = pids.iter().find(|(_, pid)| **pid == seen.cx.ctx.session().backend_pid);
    let database = seen.view.current_database_oid();
    all.extend(reader.map(|(owner, _)| LockStatus::of_reader(*owner, database, relation.oid)));
    Ok(all.into_iter().map(row).collect())
}

/// Repeats the table lock of a query or a write for each index of the table, because that lock is what keeps DDL off the indexes.
fn on_covered_indexes(lock: LockStatus, view: &CatalogSnapshot) -> Vec<LockStatus> {
    let LockObject::InDatabase(database, LockTarget::Table(oid)) = lock.object else { return Vec::new() };
    let covers = lock.granted
        && database == view.current_database_oid()
        && matches!(lock.mode, "AccessShareLock" | "RowShareLock" | "RowExclusiveLock");
    let table = view.table(oid).filter(|table| covers && table.partitioning.is_none());
    let on_index = |oid: u32| {
        let mut covered = lock;
        covered.object = LockObject::InDatabase(database, LockTarget::Table(oid));
        covered
    };
    table.iter().flat_map(|table| &table.indexes).map(|index| on_index(index.oid)).collect()
}

fn virtual_id(owner: LockOwner) -> Datum {
    Datum::text(format!("{}/0", owner.0))
}

/// Returns the columns of `pg_locks` that identify an object.
fn object_columns(object: LockObject) -> Vec<(&'static str, Datum)> {
    let (database, target) = match object {
        LockObject::InDatabase(database, target) => (("database", Datum::Oid(database)), target),
        LockObject::Transaction(id) => return vec![("transactionid", Datum::Oid(id.0 as u32))],
        LockObject::Session(owner) => return vec![("virtualxid", virtual_id(owner))],
        _ => return Vec::new(),
    };
    match target {
        LockTarget::Table(oid) => vec![database, ("relation", Datum::Oid(oid))],
        LockTarget::Row(oid, row) => vec![
            database,
            ("relation", Datum::Oid(oid)),
            ("page", Datum::Int4((row / ROWS) as i32)),
            ("tuple", Datum::Int2((row % ROWS) as i16)),
        ],
        LockTarget::Advisory(is_pair, n) => vec![
            database,
            ("classid", Datum::Oid((n >> 32) as u32)),
            ("objid", Datum::Oid(n as u32)),
            ("objsubid", Datum::Int2(if is_pair { 2 } else { 1 })),
        ],
    }
}

fn prepared(_: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |info: PreparedInfo| {
        let database =
            seen.view.database(info.database).map_or(&seen.cx.ctx.session().database, |listed| &listed.name);
        let owner = seen
            .view
            .role(info.owner)
            .map(|_| Datum::text(seen.cx.ctx.role_display_name(&seen.view, info.owner)));
        vec![
            Datum::Oid(info.id.0 as u32),
            Datum::text(info.gid),
            Datum::TimestampTz(info.time),
            owner.unwrap_or_default(),
            Datum::text(database.as_str()),
        ]
    };
    Ok(seen.cx.db()?.txns.prepared_transactions().into_iter().map(row).collect())
}

fn statements(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let mut all = Vec::new();
    seen.cx.db()?.for_each_open_database(&mut |database| {
        let oid = database.catalog.view(None).current_database_oid();
        all.extend(database.statements.all().into_iter().map(|tally| (oid, tally)));
    });
    let may_watch = seen.may_see_activity_of(BOOTSTRAP_OWNER);
    let row = |(database, tally): &(
        u32,
        std::sync::Arc<sextant_session::database::statement_stats::StatementStatsEntry>,
    )| {
        let counts = tally.counters();
        relation.row(&[
            ("userid", Datum::Oid(BOOTSTRAP_OWNER)),
            ("dbid", Datum::Oid(*database)),
            ("toplevel", Datum::Bool(true)),
            ("queryid", if may_watch { Datum::Int8(tally.id) } else { Datum::Null }),
            ("query", Datum::text(if may_watch { tally.text.as_str() } else { INSUFFICIENT_PRIVILEGE_TEXT })),
            ("total_plan_time", Datum::Float8(0.0)),
            ("min_plan_time", Datum::Float8(0.0)),
            ("max_plan_time", Datum::Float8(0.0)),
            ("mean_plan_time", Datum::Float8(0.0)),
            ("stddev_plan_time", Datum::Float8(0.0)),
            ("calls", Datum::Int8(counts.calls as i64)),
            ("total_exec_time", Datum::Float8(counts.total)),
            ("min_exec_time", Datum::Float8(counts.min_time)),
            ("max_exec_time", Datum::Float8(counts.max_time)),
            ("mean_exec_time", Datum::Float8(counts.mean())),
            ("stddev_exec_time", Datum::Float8(counts.deviation())),
            ("rows", Datum::Int8(counts.rows as i64)),
            ("wal_bytes", Datum::numeric(sextant_values::Numeric::from(0_i64))),
            ("stats_since", Datum::TimestampTz(tally.since())),
            ("minmax_stats_since", Datum::TimestampTz(tally.since())),
        ])
    };
    Ok(all.iter().map(row).collect())
}
