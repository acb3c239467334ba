//! The `pg_stat_*` and `pg_statio_*` views of cumulative statistics. A counter that Sextant does not keep is NULL, and one for work
//! that it never does is 0.

use std::sync::Arc;

use sextant_catalog::{PG_CATALOG, Relation, TableInfo};
use sextant_tables::stats::{DatabaseCounter as D, DatabaseStats, RelationCounter as R, RelationStats};
use sextant_values::{Datum, Numeric, SqlResult};

use super::statistics::null_padded_row;
use super::{Definition, SystemRelation, SystemScanContext};

const TABLES: &str = "relid oid, schemaname name, relname name, seq_scan int8, last_seq_scan timestamptz 17.., \
                      seq_tup_read int8, idx_scan int8, last_idx_scan timestamptz 17.., idx_tup_fetch int8, \
                      n_tup_ins int8, n_tup_upd int8, n_tup_del int8, n_tup_hot_upd int8, n_tup_newpage_upd int8 17.., \
                      n_live_tup int8, n_dead_tup int8, n_mod_since_analyze int8, n_ins_since_vacuum int8, \
                      last_vacuum timestamptz, last_autovacuum timestamptz, last_analyze timestamptz, \
                      last_autoanalyze timestamptz, vacuum_count int8, autovacuum_count int8, analyze_count int8, \
                      autoanalyze_count int8, total_vacuum_time float8 18.., total_autovacuum_time float8 18.., \
                      total_analyze_time float8 18.., total_autoanalyze_time float8 18..";
const PAGES: &str = "relid oid, schemaname name, relname name, heap_blks_read int8, heap_blks_hit int8, \
                     idx_blks_read int8, idx_blks_hit int8, toast_blks_read int8, toast_blks_hit int8, \
                     tidx_blks_read int8, tidx_blks_hit int8";

const OF_TRANSACTION: &str = "relid oid, schemaname name, relname name, seq_scan int8, seq_tup_read int8, idx_scan int8, \
                              idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, n_tup_del int8, n_tup_hot_upd int8, \
                              n_tup_newpage_upd int8 17..";
const SEQUENCES: &str = "relid oid, schemaname name, relname name, blks_read int8, blks_hit int8";
const INDEXES: &str = "relid oid, indexrelid oid, schemaname name, relname name, indexrelname name, idx_scan int8, \
                       last_idx_scan timestamptz 17.., idx_tup_read int8, idx_tup_fetch int8";
const INDEX_PAGES: &str = "relid oid, indexrelid oid, schemaname name, relname name, indexrelname name, \
                           idx_blks_read int8, idx_blks_hit int8";

pub(super) const ALL: &[Definition] = &[
    (12_142, "pg_stat_all_tables", TABLES, tables),
    (12_161, "pg_stat_user_tables", TABLES, tables),
    (12_170, "pg_statio_all_tables", PAGES, stored_tables),
    (12_179, "pg_statio_user_tables", PAGES, stored_tables),
    (12_147, "pg_stat_xact_all_tables", OF_TRANSACTION, uncounted_tables),
    (12_166, "pg_stat_xact_user_tables", OF_TRANSACTION, uncounted_tables),
    (12_209, "pg_statio_all_sequences", SEQUENCES, sequences),
    (12_218, "pg_statio_user_sequences", SEQUENCES, sequences),
    (12_152, "pg_stat_sys_tables", TABLES, of_the_system),
    (12_157, "pg_stat_xact_sys_tables", OF_TRANSACTION, of_the_system),
    (12_175, "pg_statio_sys_tables", PAGES, of_the_system),
    (12_188, "pg_stat_sys_indexes", INDEXES, of_the_system),
    (12_201, "pg_statio_sys_indexes", INDEX_PAGES, of_the_system),
    (12_214, "pg_statio_sys_sequences", SEQUENCES, of_the_system),
    (12_183, "pg_stat_all_indexes", INDEXES, indexes),
    (12_192, "pg_stat_user_indexes", INDEXES, indexes),
    (12_196, "pg_statio_all_indexes", INDEX_PAGES, indexes),
    (12_205, "pg_statio_user_indexes", INDEX_PAGES, indexes),
    (
        12_266,
        "pg_stat_database",
        "datid oid, datname name, numbackends int4, xact_commit int8, xact_rollback int8, blks_read int8, blks_hit int8, \
         tup_returned int8, tup_fetched int8, tup_inserted int8, tup_updated int8, tup_deleted int8, conflicts int8, \
         temp_files int8, temp_bytes int8, deadlocks int8, checksum_failures int8, checksum_last_failure timestamptz, \
         blk_read_time float8, blk_write_time float8, session_time float8, active_time float8, \
         idle_in_transaction_time float8, sessions int8, sessions_abandoned int8, sessions_fatal int8, \
         sessions_killed int8, parallel_workers_to_launch int8 18.., parallel_workers_launched int8 18.., \
         stats_reset timestamptz",
        databases,
    ),
    (
        12_271,
        "pg_stat_database_conflicts",
        "datid oid, datname name, confl_tablespace int8, confl_lock int8, confl_snapshot int8, confl_bufferpin int8, \
         confl_deadlock int8, confl_active_logicalslot int8 17..",
        |relation, seen| {
            let row = |(oid, name, stats): (u32, &str, Arc<DatabaseStats>)| {
                relation.row(&[
                    ("datid", Datum::Oid(oid)),
                    ("datname", Datum::text(name)),
                    ("confl_snapshot", count(stats.get(D::Conflicts))),
                ])
            };
            Ok(database_stats(seen)?.into_iter().map(row).collect())
        },
    ),
    (
        12_285,
        "pg_stat_archiver",
        "archived_count int8, last_archived_wal text, last_archived_time timestamptz, failed_count int8, \
         last_failed_wal text, last_failed_time timestamptz, stats_reset timestamptz",
        |relation, seen| engine_row(relation, seen, Vec::new()),
    ),
    (
        12_289,
        "pg_stat_bgwriter",
        "checkpoints_timed int8 ..15, checkpoints_req int8 ..15, checkpoint_write_time float8 ..15, \
         checkpoint_sync_time float8 ..15, buffers_checkpoint int8 ..15, buffers_clean int8, maxwritten_clean int8, \
         buffers_backend int8 ..15, buffers_backend_fsync int8 ..15, buffers_alloc int8, stats_reset timestamptz",
        |relation, seen| {
            engine_row(
                relation,
                seen,
                vec![("buffers_alloc", count(seen.cx.db()?.txns.pool().stats().misses))],
            )
        },
    ),
    (
        12_410,
        "pg_stat_checkpointer",
        "num_timed int8 17.., num_requested int8 17.., num_done int8 18.., restartpoints_timed int8 17.., \
         restartpoints_req int8 17.., restartpoints_done int8 17.., write_time float8 17.., sync_time float8 17.., \
         buffers_written int8 17.., slru_written int8 18.., stats_reset timestamptz 17..",
        |relation, seen| engine_row(relation, seen, Vec::new()),
    ),
    (
        12_411,
        "pg_stat_io",
        "backend_type text 17.., object text 17.., context text 17.., reads int8 17.., read_bytes numeric 18.., \
         read_time float8 17.., writes int8 17.., write_bytes numeric 18.., write_time float8 17.., \
         writebacks int8 17.., writeback_time float8 17.., extends int8 17.., extend_bytes numeric 18.., \
         extend_time float8 17.., op_bytes int8 17..17, hits int8 17.., evictions int8 17.., reuses int8 17.., \
         fsyncs int8 17.., fsync_time float8 17.., stats_reset timestamptz 17..",
        page_cache,
    ),
    (
        12_293,
        "pg_stat_wal",
        "wal_records int8, wal_fpi int8, wal_bytes numeric, wal_buffers_full int8, wal_write int8 ..17, \
         wal_sync int8 ..17, wal_write_time float8 ..17, wal_sync_time float8 ..17, stats_reset timestamptz",
        |relation, seen| {
            let bytes = Numeric::from(seen.cx.db()?.txns.pool().store().vdl().0.cast_signed());
            engine_row(
                relation,
                seen,
                vec![("wal_records", Datum::Null), ("wal_bytes", Datum::numeric(bytes))],
            )
        },
    ),
];

pub(super) fn count(n: u64) -> Datum {
    Datum::Int8(n.cast_signed())
}

/// Returns the only row of a view about the whole engine. The counters that are not `set` are 0.
fn engine_row(
    relation: &SystemRelation,
    seen: &SystemScanContext<'_>,
    mut set: Vec<(&str, Datum)>,
) -> SqlResult<Vec<Vec<Datum>>> {
    set.push(("stats_reset", Datum::TimestampTz(seen.cx.db()?.started)));
    Ok(vec![relation.row(&set)])
}

/// Computes `pg_stat_io`. Its only row describes the page cache, which writes no pages.
fn page_cache(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    const PAGE_BYTES: u64 = 8192;
    let stats = seen.cx.db()?.txns.pool().stats();
    let bytes = |pages: u64| Datum::numeric(Numeric::from((pages * PAGE_BYTES).cast_signed()));
    let mut set = vec![
        ("backend_type", Datum::text("client backend")),
        ("object", Datum::text("relation")),
        ("context", Datum::text("normal")),
        ("reads", count(stats.misses)),
        ("read_bytes", bytes(stats.misses)),
        ("write_bytes", bytes(0)),
        ("op_bytes", count(PAGE_BYTES)),
        ("hits", count(stats.hits)),
        ("evictions", count(stats.evictions)),
    ];
    set.extend(["read_time", "extends", "extend_time", "reuses"].map(|column| (column, Datum::Null)));
    engine_row(relation, seen, set)
}

/// Returns the OID, name and statistics of each database. One that is not open has counted nothing.
fn database_stats<'s>(seen: &'s SystemScanContext<'_>) -> SqlResult<Vec<(u32, &'s str, Arc<DatabaseStats>)>> {
    let txns = &seen.cx.db()?.txns;
    let describe = |oid| {
        (oid, seen.cx.ctx.database_name(&seen.view, oid), txns.stats_of_database(oid).unwrap_or_default())
    };
    Ok(seen.view.database_oids().map(describe).collect())
}

fn databases(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let sessions = seen.cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default();
    let row = |(oid, name, stats): (u32, &str, Arc<DatabaseStats>)| {
        let totals = stats.relation_totals();
        let millis = |counters: &[D]| {
            Datum::Float8(counters.iter().map(|counter| stats.get(*counter) as f64 / 1000.0).sum())
        };
        let mut set = vec![
            ("datid", Datum::Oid(oid)),
            ("datname", Datum::text(name)),
            (
                "numbackends",
                Datum::Int4(sessions.iter().filter(|session| session.database == name).count() as i32),
            ),
            ("session_time", millis(&[D::ActiveMicros, D::IdleMicros, D::IdleInTransactionMicros])),
            ("active_time", millis(&[D::ActiveMicros])),
            ("idle_in_transaction_time", millis(&[D::IdleInTransactionMicros])),
            ("stats_reset", time(stats.reset_at())),
        ];
        let own = [
            ("xact_commit", D::Commits),
            ("xact_rollback", D::Rollbacks),
            ("conflicts", D::Conflicts),
            ("temp_files", D::TempFiles),
            ("temp_bytes", D::TempBytes),
            ("deadlocks", D::Deadlocks),
            ("sessions", D::Sessions),
        ];
        set.extend(own.map(|(column, counter)| (column, count(stats.get(counter)))));
        let summed = [
            ("blks_read", R::BlocksRead),
            ("blks_hit", R::BlocksHit),
            ("tup_returned", R::RowsRead),
            ("tup_fetched", R::RowsFetched),
            ("tup_inserted", R::Inserted),
            ("tup_updated", R::Updated),
            ("tup_deleted", R::Deleted),
        ];
        set.extend(summed.map(|(column, counter)| (column, count(totals.get(counter)))));
        set.extend(
            ["checksum_failures", "sessions_abandoned", "sessions_fatal", "sessions_killed"]
                .into_iter()
                .chain(["parallel_workers_to_launch", "parallel_workers_launched"])
                .map(|column| (column, Datum::Null)),
        );
        relation.row(&set)
    };
    Ok(database_stats(seen)?.into_iter().map(row).collect())
}

fn time(micros: i64) -> Datum {
    if micros == 0 { Datum::Null } else { Datum::TimestampTz(micros) }
}

/// Returns no rows. System relations are computed when they are read, so they have no statistics.
fn of_the_system(_: &SystemRelation, _: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(Vec::new())
}

fn user_tables<'s>(
    seen: &'s SystemScanContext<'_>,
) -> impl Iterator<Item = (&'s Arc<TableInfo>, Vec<Datum>)> {
    seen.relations().filter_map(|relation| match relation {
        Relation::Table(table) if table.namespace != PG_CATALOG && !table.is_foreign => Some((
            table,
            vec![Datum::Oid(table.oid), Datum::text(table.schema.as_str()), Datum::text(table.name.as_str())],
        )),
        _ => None,
    })
}

fn uncounted_tables(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(user_tables(seen).map(|(_, names)| null_padded_row(relation, names)).collect())
}

fn tables(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(table_rows(relation, user_tables(seen)))
}

/// Like [`tables`], without the partitioned ones, which have no pages.
fn stored_tables(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(table_rows(relation, user_tables(seen).filter(|(table, _)| table.partitioning.is_none())))
}

fn table_rows<'s>(
    relation: &SystemRelation,
    tables: impl Iterator<Item = (&'s Arc<TableInfo>, Vec<Datum>)>,
) -> Vec<Vec<Datum>> {
    let row = |(table, names): (&Arc<TableInfo>, Vec<Datum>)| {
        let mut row = null_padded_row(relation, names);
        let mut put = |column: &str, value: Datum| super::put(relation, &mut row, column, value);
        let stats = &table.store.stats.table;
        let counters = [
            ("seq_scan", R::Scans),
            ("seq_tup_read", R::RowsRead),
            ("n_tup_ins", R::Inserted),
            ("n_tup_upd", R::Updated),
            // An update never moves a row.
            ("n_tup_hot_upd", R::Updated),
            ("n_tup_del", R::Deleted),
            ("n_ins_since_vacuum", R::InsertedSinceVacuum),
            ("vacuum_count", R::Vacuums),
            ("autovacuum_count", R::AutoVacuums),
            ("analyze_count", R::Analyzes),
            ("autoanalyze_count", R::AutoAnalyzes),
            ("heap_blks_read", R::BlocksRead),
            ("heap_blks_hit", R::BlocksHit),
        ];
        counters.into_iter().for_each(|(column, counter)| put(column, count(stats.get(counter))));
        if !table.indexes.is_empty() {
            let indexes: Vec<Arc<RelationStats>> =
                table.indexes.iter().map(|index| table.store.stats.index(index.oid)).collect();
            let sum = |counter: R| indexes.iter().map(|index| index.get(counter)).sum::<u64>();
            put("idx_scan", count(sum(R::Scans)));
            put("last_idx_scan", time(indexes.iter().map(|index| index.last_scan()).max().unwrap_or(0)));
            put("idx_tup_fetch", count(sum(R::RowsFetched) + stats.get(R::RowsFetched)));
            put("idx_blks_read", count(sum(R::BlocksRead)));
            put("idx_blks_hit", count(sum(R::BlocksHit)));
        }
        put("last_seq_scan", time(stats.last_scan()));
        put("n_tup_newpage_upd", count(0));
        put("last_vacuum", time(stats.get(R::LastVacuum).cast_signed()));
        put("last_autovacuum", time(stats.get(R::LastAutoVacuum).cast_signed()));
        put("last_analyze", time(stats.get(R::LastPartitionedAnalyze).cast_signed()));
        put("n_live_tup", sextant_functions::live_tuples(table));
        put("n_dead_tup", count(table.store.garbage_count()));
        let known = table.table_statistics();
        put("n_mod_since_analyze", count(table.changes_since_analyze()));
        if let Some(known) = known {
            put(
                if known.by_itself { "last_autoanalyze" } else { "last_analyze" },
                Datum::TimestampTz(known.at),
            );
        }
        row
    };
    tables.map(row).collect()
}

fn indexes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: &Relation| {
        let Relation::Index(index) = of else { return None };
        let has_pages =
            |table: &&Arc<TableInfo>| table.namespace != PG_CATALOG && table.partitioning.is_none();
        let table = seen.view.table(index.table).filter(has_pages)?;
        let stats = table.store.stats.index(index.oid);
        Some(relation.row(&[
            ("relid", Datum::Oid(table.oid)),
            ("indexrelid", Datum::Oid(index.oid)),
            ("schemaname", Datum::text(table.schema.as_str())),
            ("relname", Datum::text(table.name.as_str())),
            ("indexrelname", Datum::text(index.name.as_str())),
            ("idx_scan", count(stats.get(R::Scans))),
            ("last_idx_scan", time(stats.last_scan())),
            ("idx_tup_read", count(stats.get(R::RowsRead))),
            ("idx_tup_fetch", count(stats.get(R::RowsFetched))),
            ("idx_blks_read", count(stats.get(R::BlocksRead))),
            ("idx_blks_hit", count(stats.get(R::BlocksHit))),
        ]))
    };
    Ok(seen.relations().filter_map(row).collect())
}

fn sequences(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: &Relation| {
        let (namespace, name) = of.name();
        let schema = seen.view.namespace_name(namespace).filter(|_| matches!(of, Relation::Sequence(_)))?;
        Some(null_padded_row(relation, vec![Datum::Oid(of.oid()), Datum::text(schema), Datum::text(name)]))
    };
    Ok(seen.relations().filter_map(row).collect())
}
