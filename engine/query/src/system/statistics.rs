//! PostgreSQL's statistics views, with a row for every table, index and database. Counters that Sextant does not track, or exposes
//! only as metrics, are NULL.

use sextant_catalog::stored_expr::list_to_stored;
use sextant_catalog::{
    ExtendedStatistics, ObjectAddress, PG_CATALOG, PG_STATISTIC_EXT, PrivilegeSet, Relation,
};
use sextant_values::{Array, Datum, FormatContext, SqlResult, SqlType, decode_text, to_text};

use super::{Definition, SystemRelation, SystemScanContext};

const TABLES: &str = "relid oid, schemaname name, relname name, seq_scan int8, seq_tup_read int8, idx_scan int8, \
                      idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, n_tup_del int8, n_tup_hot_upd int8, \
                      n_live_tup int8, n_dead_tup int8, n_mod_since_analyze int8, n_ins_since_vacuum int8, \
                      last_vacuum timestamptz, last_autovacuum timestamptz, last_analyze timestamptz, \
                      last_autoanalyze timestamptz, vacuum_count int8, autovacuum_count int8, analyze_count int8, \
                      autoanalyze_count int8";
const PAGES: &str = "relid oid, schemaname name, relname name, heap_blks_read int8, heap_blks_hit int8, \
                     idx_blks_read int8, idx_blks_hit int8, toast_blks_read int8, toast_blks_hit int8, \
                     tidx_blks_read int8, tidx_blks_hit int8";

const OF_TRANSACTION: &str = "relid oid, schemaname name, relname name, seq_scan int8, seq_tup_read int8, idx_scan int8, \
                              idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, n_tup_del int8, n_tup_hot_upd int8";
const SEQUENCES: &str = "relid oid, schemaname name, relname name, blks_read int8, blks_hit int8";
const INDEXES: &str = "relid oid, indexrelid oid, schemaname name, relname name, indexrelname name, idx_scan int8, \
                       idx_tup_read int8, idx_tup_fetch int8";
const INDEX_PAGES: &str = "relid oid, indexrelid oid, schemaname name, relname name, indexrelname name, \
                           idx_blks_read int8, idx_blks_hit int8";

pub(super) const ALL: &[Definition] = &[
    (
        PG_STATISTIC_EXT,
        "pg_statistic_ext",
        "oid oid, stxrelid oid, stxname name, stxnamespace oid, stxowner oid, stxstattarget int4, stxkeys int2vector, \
         stxkind _char, stxexprs text",
        extended,
    ),
    (
        3429,
        "pg_statistic_ext_data",
        "stxoid oid, stxdinherit bool, stxdndistinct text, stxddependencies text, stxdmcv text, stxdexpr _text",
        super::joint_statistics::data_rows,
    ),
    (
        12_053,
        "pg_stats",
        "schemaname name, tablename name, attname name, inherited bool, null_frac float4, avg_width int4, n_distinct float4, \
         most_common_vals _text, most_common_freqs _float4, histogram_bounds _text, correlation float4, \
         most_common_elems _text, most_common_elem_freqs _float4, elem_count_histogram _float4",
        columns,
    ),
    (
        12_058,
        "pg_stats_ext",
        "schemaname name, tablename name, statistics_schemaname name, statistics_name name, statistics_owner name, \
         attnames _name, exprs _text, kinds _char, inherited bool, n_distinct text, dependencies text, \
         most_common_vals _text, most_common_val_nulls _bool, most_common_freqs _float8, most_common_base_freqs _float8",
        super::joint_statistics::rows,
    ),
    (12_142, "pg_stat_all_tables", TABLES, tables),
    (12_161, "pg_stat_user_tables", TABLES, tables),
    (12_170, "pg_statio_all_tables", PAGES, tables),
    (12_179, "pg_statio_user_tables", PAGES, tables),
    (12_147, "pg_stat_xact_all_tables", OF_TRANSACTION, tables),
    (12_166, "pg_stat_xact_user_tables", OF_TRANSACTION, tables),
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
         sessions_killed int8, stats_reset timestamptz",
        |relation, seen| {
            let sessions = seen.cx.ctx.sessions().map(|sessions| sessions.all()).unwrap_or_default();
            let row = |(oid, name): (u32, &str)| {
                let there = sessions.iter().filter(|session| session.database == name).count();
                null_padded_row(relation, vec![Datum::Oid(oid), Datum::text(name), Datum::Int4(there as i32)])
            };
            let all = seen.view.databases().map(|database| (database.oid, database.name.as_str()));
            let only = (seen.view.current_database_oid(), seen.cx.ctx.session().database.as_str());
            let only = (!seen.view.has_database_list()).then_some(only);
            Ok(only.into_iter().chain(all).map(row).collect())
        },
    ),
    (
        12_285,
        "pg_stat_archiver",
        "archived_count int8, last_archived_wal text, last_archived_time timestamptz, failed_count int8, \
         last_failed_wal text, last_failed_time timestamptz, stats_reset timestamptz",
        uncounted,
    ),
    (
        12_289,
        "pg_stat_bgwriter",
        "checkpoints_timed int8, checkpoints_req int8, checkpoint_write_time float8, checkpoint_sync_time float8, \
         buffers_checkpoint int8, buffers_clean int8, maxwritten_clean int8, buffers_backend int8, \
         buffers_backend_fsync int8, buffers_alloc int8, stats_reset timestamptz",
        uncounted,
    ),
    (
        12_293,
        "pg_stat_wal",
        "wal_records int8, wal_fpi int8, wal_bytes numeric, wal_buffers_full int8, wal_write int8, wal_sync int8, \
         wal_write_time float8, wal_sync_time float8, stats_reset timestamptz",
        uncounted,
    ),
];

/// Computes `pg_statistic_ext`, which lists the objects of CREATE STATISTICS.
fn extended(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: ExtendedStatistics| {
        let keys = of.attnums.iter().map(i16::to_string).collect::<Vec<_>>().join(" ");
        let keys = decode_text(&keys, SqlType::INT2VECTOR, &FormatContext::default())?;
        let kinds = of.kind_letters.chars().map(|kind| Datum::text(kind.to_string())).collect();
        let expressions = (!of.expressions.is_empty()).then(|| Datum::text(list_to_stored(&of.expressions)));
        Ok(relation.row(&[
            ("oid", Datum::Oid(of.oid)),
            ("stxrelid", Datum::Oid(of.table.oid)),
            ("stxname", Datum::text(of.name.as_str())),
            ("stxnamespace", Datum::Oid(of.namespace_oid)),
            ("stxowner", Datum::Oid(seen.view.owner_of(ObjectAddress::Relation(of.table.oid, 0)))),
            ("stxstattarget", Datum::Int4(seen.view.extended_statistics_target(of.table.oid, of.oid))),
            ("stxkeys", keys),
            ("stxkind", Datum::array(Array::from_items(SqlType::CHAR, kinds))),
            ("stxexprs", expressions.unwrap_or_default()),
        ]))
    };
    seen.select(|| seen.view.extended_statistics(), |table| seen.view.extended_statistics_on(table))
        .map(row)
        .collect()
}

/// Returns a single row of NULLs.
fn uncounted(relation: &SystemRelation, _: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(vec![null_padded_row(relation, Vec::new())])
}

/// Returns no rows. System relations are computed when they are read, so they have no statistics.
fn of_the_system(_: &SystemRelation, _: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    Ok(Vec::new())
}

/// Builds a row from its leading `values`, and fills the remaining columns with NULL.
pub(super) fn null_padded_row(relation: &SystemRelation, values: Vec<Datum>) -> Vec<Datum> {
    values.into_iter().chain(std::iter::repeat(Datum::Null)).take(relation.columns.len()).collect()
}

/// Computes `pg_stats`: the ANALYZE statistics of the columns that the role may read.
fn columns(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let tables = seen.relations().filter_map(|of| match of {
        Relation::Table(table) => Some((table, table.table_statistics()?)),
        _ => None,
    });
    let role = seen.cx.ctx.role();
    let may_read = |table: u32, column: usize| {
        [0, column as i32 + 1].into_iter().any(|part| {
            seen.view.privileges_on(role, ObjectAddress::Relation(table, part)).contains(PrivilegeSet::SELECT)
        })
    };
    let mut rows = Vec::new();
    for (table, known) in tables.filter(|(table, _)| seen.view.row_security_applies(table, role).is_none()) {
        for of in known
            .columns
            .iter()
            .filter(|of| may_read(table.oid, of.column) && table.column_statistics(of.column).is_some())
        {
            // Values of any type are shown as text.
            let list = |values: Vec<&Datum>| {
                let text = |value: &Datum| Datum::text(to_text(value, of.ty, &FormatContext::default()));
                let texts: Vec<Datum> = values.into_iter().map(text).collect();
                if texts.is_empty() {
                    Datum::Null
                } else {
                    Datum::array(Array::from_items(SqlType::TEXT, texts))
                }
            };
            let shares: Vec<Datum> =
                of.common.iter().map(|(_, share)| Datum::Float4(*share as f32)).collect();
            let shares = if shares.is_empty() {
                Datum::Null
            } else {
                Datum::array(Array::from_items(SqlType::FLOAT4, shares))
            };
            let values = [
                Datum::text(table.schema.as_str()),
                Datum::text(table.name.as_str()),
                Datum::text(table.columns[of.column].name.as_str()),
                Datum::Bool(false),
                Datum::Float4(of.nulls as f32),
                Datum::Int4(of.width.round() as i32),
                Datum::Float4(of.distinct as f32),
                list(of.common.iter().map(|(value, _)| value).collect()),
                shares,
                list(of.histogram.iter().collect()),
                Datum::Float4(of.correlation as f32),
            ];
            rows.push(self::null_padded_row(relation, values.into()));
        }
    }
    Ok(rows)
}

fn tables(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: &Relation| match of {
        Relation::Table(table) if table.namespace != PG_CATALOG => {
            let (schema, name) = (Datum::text(table.schema.as_str()), Datum::text(table.name.as_str()));
            let mut row = null_padded_row(relation, vec![Datum::Oid(table.oid), schema, name]);
            let mut put = |column: &str, value: Datum| super::put(relation, &mut row, column, value);
            put("n_live_tup", Datum::Int8(table.estimated_row_count() as i64));
            if let Some(known) = table.table_statistics() {
                let since = table.store.allocated_row_id_count().saturating_sub(known.ids)
                    + table.activity.change_count();
                put("n_mod_since_analyze", Datum::Int8(since as i64));
                let at = if known.by_itself { "last_autoanalyze" } else { "last_analyze" };
                put(at, Datum::TimestampTz(known.at));
            }
            Some(row)
        }
        _ => None,
    };
    Ok(seen.relations().filter_map(row).collect())
}

fn indexes(relation: &SystemRelation, seen: &SystemScanContext<'_>) -> SqlResult<Vec<Vec<Datum>>> {
    let row = |of: &Relation| {
        let Relation::Index(index) = of else { return None };
        let table = seen.view.table(index.table).filter(|table| table.namespace != PG_CATALOG)?;
        let name = |name: &str| Datum::text(name);
        let names = [name(&table.schema), name(&table.name), name(&index.name)];
        let oids = [Datum::Oid(table.oid), Datum::Oid(index.oid)];
        Some(null_padded_row(relation, oids.into_iter().chain(names).collect()))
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
