//! The `pg_stat_progress_*` views of COPY, CREATE INDEX, VACUUM and table rewrites.

use sextant_tables::stats::progress::{Command, Progress};
use sextant_values::{Datum, SqlResult};

use super::activity_counters::count;
use super::statistics::null_padded_row;
use super::{Definition, SystemRelation, SystemScanContext};

type Columns = Vec<(&'static str, Datum)>;

pub(super) const ALL: &[Definition] = &[
    (
        12_302,
        "pg_stat_progress_vacuum",
        "pid int4, datid oid, datname name, relid oid, phase text, heap_blks_total int8, heap_blks_scanned int8, \
         heap_blks_vacuumed int8, index_vacuum_count int8, max_dead_tuples int8 ..15, num_dead_tuples int8 ..15, \
         max_dead_tuple_bytes int8 17.., dead_tuple_bytes int8 17.., num_dead_item_ids int8 17.., \
         indexes_total int8 17.., indexes_processed int8 17.., delay_time float8 18..",
        |relation, seen| {
            rows(relation, seen, |progress| vacuum(progress).filter(|_| cluster(progress, seen).is_none()))
        },
    ),
    (
        12_307,
        "pg_stat_progress_cluster",
        "pid int4, datid oid, datname name, relid oid, command text, phase text, cluster_index_relid oid, \
         heap_tuples_scanned int8, heap_tuples_written int8, heap_blks_total int8, heap_blks_scanned int8, \
         index_rebuild_count int8",
        |relation, seen| rows(relation, seen, |progress| cluster(progress, seen)),
    ),
    (
        12_312,
        "pg_stat_progress_create_index",
        "pid int4, datid oid, datname name, relid oid, index_relid oid, command text, phase text, lockers_total int8, \
         lockers_done int8, current_locker_pid int8, blocks_total int8, blocks_done int8, tuples_total int8, \
         tuples_done int8, partitions_total int8, partitions_done int8",
        |relation, seen| rows(relation, seen, create_index),
    ),
    (
        12_322,
        "pg_stat_progress_copy",
        "pid int4, datid oid, datname name, relid oid, command text, type text, bytes_processed int8, bytes_total int8, \
         tuples_processed int8, tuples_excluded int8, tuples_skipped int8 17..",
        |relation, seen| rows(relation, seen, copy),
    ),
];

fn vacuum(progress: &Progress) -> Option<Columns> {
    let (total, done) = (count(progress.blocks_total), count(progress.blocks_done));
    (progress.command == Command::Vacuum).then(|| {
        vec![("heap_blks_total", total), ("heap_blks_scanned", done.clone()), ("heap_blks_vacuumed", done)]
    })
}

fn cluster(progress: &Progress, seen: &SystemScanContext<'_>) -> Option<Columns> {
    let stats = seen.cx.db().ok()?.txns.stats_of_database(progress.database)?;
    let rewrite = stats.rewrite_progress(progress.table).filter(|_| progress.command == Command::Vacuum)?;
    Some(vec![
        ("command", Datum::text(rewrite.command)),
        ("cluster_index_relid", Datum::Oid(rewrite.index)),
        ("heap_tuples_scanned", count(progress.rows_done)),
        ("heap_tuples_written", count(progress.rows_done)),
        ("heap_blks_total", count(progress.blocks_total)),
        ("heap_blks_scanned", count(progress.blocks_done)),
        ("index_rebuild_count", count(rewrite.indexes_built)),
    ])
}

fn create_index(progress: &Progress) -> Option<Columns> {
    let Command::CreateIndex { index, is_concurrent } = progress.command else { return None };
    let command = if progress.is_reindex { "REINDEX" } else { "CREATE INDEX" };
    Some(vec![
        ("index_relid", Datum::Oid(index)),
        ("command", Datum::text(format!("{command}{}", if is_concurrent { " CONCURRENTLY" } else { "" }))),
        ("blocks_total", count(progress.blocks_total)),
        ("blocks_done", count(progress.blocks_done)),
        ("tuples_done", count(progress.rows_done)),
    ])
}

fn copy(progress: &Progress) -> Option<Columns> {
    let command = match progress.command {
        Command::CopyFrom => "COPY FROM",
        Command::CopyTo => "COPY TO",
        _ => return None,
    };
    Some(vec![
        ("command", Datum::text(command)),
        ("type", Datum::text("PIPE")),
        ("bytes_processed", count(progress.bytes)),
        ("tuples_processed", count(progress.rows_done)),
        ("tuples_excluded", count(progress.rows_excluded)),
        ("tuples_skipped", Datum::Null),
    ])
}

/// Returns a row for each session for whose command `columns` has values. Other roles see only the session and its database.
fn rows(
    relation: &SystemRelation,
    seen: &SystemScanContext<'_>,
    columns: impl Fn(&Progress) -> Option<Columns>,
) -> SqlResult<Vec<Vec<Datum>>> {
    let sessions = seen.cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default();
    let row = |session: &sextant_session::SessionState| {
        let progress = session.progress?;
        let mut set = columns(&progress)?;
        let public = [
            ("pid", Datum::Int4(session.pid)),
            ("datid", Datum::Oid(progress.database)),
            ("datname", Datum::text(session.database.as_str())),
        ];
        if !seen.may_see_activity_of(seen.cx.ctx.role_of_session(&seen.view, session)) {
            return Some(null_padded_row(relation, public.map(|(_, value)| value).into()));
        }
        set.extend(public);
        set.extend([("relid", Datum::Oid(progress.table)), ("phase", Datum::text(progress.phase))]);
        Some(relation.row(&set))
    };
    Ok(sessions.iter().filter_map(row).collect())
}
