//! System relations for PostgreSQL features that Sextant lacks. They exist so that clients can query them, and are always empty.

/// The OID, name and column list of each empty relation.
pub(super) const ALL: &[(u32, &str, &str)] = &[
    (
        2602,
        "pg_amop",
        "oid oid, amopfamily oid, amoplefttype oid, amoprighttype oid, amopstrategy int2, amoppurpose char, amopopr oid, \
         amopmethod oid, amopsortfamily oid",
    ),
    (
        2603,
        "pg_amproc",
        "oid oid, amprocfamily oid, amproclefttype oid, amprocrighttype oid, amprocnum int2, amproc regproc",
    ),
    (
        2607,
        "pg_conversion",
        "oid oid, conname name, connamespace oid, conowner oid, conforencoding int4, contoencoding int4, conproc regproc, \
         condefault bool",
    ),
    (2613, "pg_largeobject", "loid oid, pageno int4, data bytea"),
    (2995, "pg_largeobject_metadata", "oid oid, lomowner oid, lomacl _aclitem"),
    (3576, "pg_transform", "oid oid, trftype oid, trflang oid, trffromsql regproc, trftosql regproc"),
    (3592, "pg_shseclabel", "objoid oid, classoid oid, provider text, label text"),
    (
        12_275,
        "pg_stat_user_functions",
        "funcid oid, schemaname name, funcname name, calls int8, total_time float8, self_time float8",
    ),
    (6000, "pg_replication_origin", "roident oid, roname text"),
    (
        12_063,
        "pg_stats_ext_exprs",
        "schemaname name, tablename name, statistics_schemaname name, statistics_name name, statistics_owner name, expr text, \
         inherited bool, null_frac float4, avg_width int4, n_distinct float4, most_common_vals _text, \
         most_common_freqs _float4, histogram_bounds _text, correlation float4, most_common_elems _text, \
         most_common_elem_freqs _float4, elem_count_histogram _float4",
    ),
    (
        12_232,
        "pg_stat_slru",
        "name text, blks_zeroed int8, blks_hit int8, blks_read int8, blks_written int8, blks_exists int8, flushes int8, \
         truncates int8, stats_reset timestamptz",
    ),
    (
        12_240,
        "pg_stat_recovery_prefetch",
        "stats_reset timestamptz, prefetch int8, hit int8, skip_init int8, skip_new int8, skip_fpw int8, skip_rep int8, \
         wal_distance int4, block_distance int4, io_depth int4",
    ),
    (12_134, "pg_shmem_allocations", "name text, off int8, size int8, allocated_size int8"),
    (
        12_262,
        "pg_stat_replication_slots",
        "slot_name text, spill_txns int8, spill_count int8, spill_bytes int8, stream_txns int8, stream_count int8, \
         stream_bytes int8, total_txns int8, total_bytes int8, stats_reset timestamptz",
    ),
    (
        12_280,
        "pg_stat_xact_user_functions",
        "funcid oid, schemaname name, funcname name, calls int8, total_time float8, self_time float8",
    ),
    (
        12_297,
        "pg_stat_progress_analyze",
        "pid int4, datid oid, datname name, relid oid, phase text, sample_blks_total int8, sample_blks_scanned int8, \
         ext_stats_total int8, ext_stats_computed int8, child_tables_total int8, child_tables_done int8, \
         current_child_table_relid oid, delay_time float8 18..",
    ),
    (
        12_317,
        "pg_stat_progress_basebackup",
        "pid int4, phase text, backup_total int8, backup_streamed int8, tablespaces_total int8, tablespaces_streamed int8",
    ),
    (12_413, "pg_shmem_allocations_numa", "name text 18.., numa_node int4 18.., size int8 18.."),
    (
        12_414,
        "pg_aios",
        "pid int4 18.., io_id int4 18.., io_generation int8 18.., state text 18.., operation text 18.., off int8 18.., \
         length int8 18.., target text 18.., handle_data_len int2 18.., raw_result int4 18.., result text 18.., \
         target_desc text 18.., f_sync bool 18.., f_localmem bool 18.., f_buffered bool 18..",
    ),
    (
        12_332,
        "pg_replication_origin_status",
        "local_id oid, external_id text, remote_lsn pg_lsn, local_lsn pg_lsn",
    ),
];
