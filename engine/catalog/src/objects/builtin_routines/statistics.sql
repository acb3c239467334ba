-- PostgreSQL builds its statistics views from these functions. Here the functions read the views.

CREATE FUNCTION pg_stat_get_last_vacuum_time(oid) RETURNS timestamptz
AS $$ SELECT last_vacuum FROM pg_catalog.pg_stat_all_tables WHERE relid = $1 $$;
CREATE FUNCTION pg_stat_get_last_autovacuum_time(oid) RETURNS timestamptz
AS $$ SELECT last_autovacuum FROM pg_catalog.pg_stat_all_tables WHERE relid = $1 $$;
CREATE FUNCTION pg_stat_get_last_analyze_time(oid) RETURNS timestamptz
AS $$ SELECT last_analyze FROM pg_catalog.pg_stat_all_tables WHERE relid = $1 $$;
CREATE FUNCTION pg_stat_get_last_autoanalyze_time(oid) RETURNS timestamptz
AS $$ SELECT last_autoanalyze FROM pg_catalog.pg_stat_all_tables WHERE relid = $1 $$;
CREATE FUNCTION pg_stat_get_ins_since_vacuum(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT n_ins_since_vacuum FROM pg_catalog.pg_stat_all_tables WHERE relid = $1),
    0) $$;
CREATE FUNCTION pg_stat_get_mod_since_analyze(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT n_mod_since_analyze FROM pg_catalog.pg_stat_all_tables WHERE relid = $1),
    0) $$;

CREATE FUNCTION pg_stat_get_db_numbackends(oid) RETURNS integer
AS $$ SELECT coalesce((SELECT numbackends FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_xact_commit(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT xact_commit FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_xact_rollback(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT xact_rollback FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_blocks_fetched(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT blks_read + blks_hit FROM pg_catalog.pg_stat_database WHERE datid = $1),
    0) $$;
CREATE FUNCTION pg_stat_get_db_blocks_hit(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT blks_hit FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_tuples_returned(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT tup_returned FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_tuples_fetched(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT tup_fetched FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_tuples_inserted(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT tup_inserted FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_tuples_updated(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT tup_updated FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_tuples_deleted(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT tup_deleted FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_conflict_all(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT conflicts FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_deadlocks(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT deadlocks FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_temp_files(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT temp_files FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_temp_bytes(oid) RETURNS bigint
AS $$ SELECT coalesce((SELECT temp_bytes FROM pg_catalog.pg_stat_database WHERE datid = $1), 0) $$;
CREATE FUNCTION pg_stat_get_db_stat_reset_time(oid) RETURNS timestamptz
AS $$ SELECT stats_reset FROM pg_catalog.pg_stat_database WHERE datid = $1 $$;

-- The ID of a backend is its process ID.
CREATE FUNCTION pg_stat_get_backend_idset() RETURNS SETOF integer
AS $$ SELECT pid FROM pg_catalog.pg_stat_activity $$;
CREATE FUNCTION pg_stat_get_backend_pid(integer) RETURNS integer
AS $$ SELECT pid FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_dbid(integer) RETURNS oid
AS $$ SELECT datid FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_userid(integer) RETURNS oid
AS $$ SELECT usesysid FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_activity(integer) RETURNS text
AS $$ SELECT query FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_wait_event_type(integer) RETURNS text
AS $$ SELECT wait_event_type FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_wait_event(integer) RETURNS text
AS $$ SELECT wait_event FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_activity_start(integer) RETURNS timestamptz
AS $$ SELECT query_start FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_xact_start(integer) RETURNS timestamptz
AS $$ SELECT xact_start FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_start(integer) RETURNS timestamptz
AS $$ SELECT backend_start FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_client_addr(integer) RETURNS inet
AS $$ SELECT client_addr FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;
CREATE FUNCTION pg_stat_get_backend_client_port(integer) RETURNS integer
AS $$ SELECT client_port FROM pg_catalog.pg_stat_activity WHERE pid = $1 $$;

CREATE FUNCTION pg_stat_get_activity(pid integer, OUT datid oid, OUT pid integer, OUT usesysid oid,
    OUT application_name text, OUT state text, OUT query text, OUT wait_event_type text,
    OUT wait_event text, OUT xact_start timestamptz, OUT query_start timestamptz,
    OUT backend_start timestamptz, OUT state_change timestamptz, OUT client_addr inet,
    OUT client_hostname text, OUT client_port integer, OUT backend_xid xid, OUT backend_xmin xid,
    OUT backend_type text, OUT ssl boolean, OUT sslversion text, OUT sslcipher text, OUT sslbits integer,
    OUT ssl_client_dn text, OUT ssl_client_serial numeric, OUT ssl_issuer_dn text, OUT gss_auth boolean,
    OUT gss_princ text, OUT gss_enc boolean, OUT leader_pid integer, OUT query_id bigint) RETURNS SETOF
    record CALLED ON NULL INPUT
AS $$ SELECT datid, a.pid, usesysid, application_name, state, query, wait_event_type, wait_event,
    xact_start, query_start, backend_start, state_change, client_addr, client_hostname, client_port,
    backend_xid, backend_xmin, backend_type, ssl, version, cipher, bits, client_dn, client_serial,
    issuer_dn, false, NULL::text, false, leader_pid, query_id FROM pg_catalog.pg_stat_activity a LEFT JOIN
    pg_catalog.pg_stat_ssl s ON s.pid = a.pid WHERE $1 IS NULL OR a.pid = $1 $$;

CREATE FUNCTION pg_get_replication_slots(OUT slot_name name, OUT plugin name, OUT slot_type text,
    OUT datoid oid, OUT temporary boolean, OUT active boolean, OUT active_pid integer, OUT xmin xid,
    OUT catalog_xmin xid, OUT restart_lsn pg_lsn, OUT confirmed_flush_lsn pg_lsn, OUT wal_status text,
    OUT safe_wal_size bigint, OUT two_phase boolean) RETURNS SETOF record
AS $$ SELECT slot_name, plugin, slot_type, datoid, temporary, active, active_pid, xmin, catalog_xmin,
    restart_lsn, confirmed_flush_lsn, wal_status, safe_wal_size, two_phase
    FROM pg_catalog.pg_replication_slots $$;
CREATE FUNCTION pg_stat_get_wal_senders(OUT pid integer, OUT state text, OUT sent_lsn pg_lsn,
    OUT write_lsn pg_lsn, OUT flush_lsn pg_lsn, OUT replay_lsn pg_lsn, OUT write_lag interval,
    OUT flush_lag interval, OUT replay_lag interval, OUT sync_priority integer, OUT sync_state text,
    OUT reply_time timestamptz) RETURNS SETOF record
AS $$ SELECT pid, state, sent_lsn, write_lsn, flush_lsn, replay_lsn, write_lag, flush_lag, replay_lag,
    sync_priority, sync_state, reply_time FROM pg_catalog.pg_stat_replication $$;
CREATE FUNCTION pg_stat_get_wal_receiver(OUT pid integer, OUT status text, OUT receive_start_lsn pg_lsn,
    OUT receive_start_tli integer, OUT written_lsn pg_lsn, OUT flushed_lsn pg_lsn, OUT received_tli integer,
    OUT last_msg_send_time timestamptz, OUT last_msg_receipt_time timestamptz, OUT latest_end_lsn pg_lsn,
    OUT latest_end_time timestamptz, OUT slot_name text, OUT sender_host text, OUT sender_port integer,
    OUT conninfo text)
AS $$ SELECT pid, status, receive_start_lsn, receive_start_tli, written_lsn, flushed_lsn, received_tli,
    last_msg_send_time, last_msg_receipt_time, latest_end_lsn, latest_end_time, slot_name, sender_host,
    sender_port, conninfo FROM pg_catalog.pg_stat_wal_receiver $$;
-- The view also has a row for each subscription without a worker.
CREATE FUNCTION pg_stat_get_subscription(subid oid, OUT subid oid, OUT relid oid, OUT pid integer,
    OUT received_lsn pg_lsn, OUT last_msg_send_time timestamptz, OUT last_msg_receipt_time timestamptz,
    OUT latest_end_lsn pg_lsn, OUT latest_end_time timestamptz) RETURNS SETOF record CALLED ON NULL INPUT
AS $$ SELECT s.subid, relid, pid, received_lsn, last_msg_send_time, last_msg_receipt_time, latest_end_lsn,
    latest_end_time FROM pg_catalog.pg_stat_subscription s
    WHERE pid IS NOT NULL AND ($1 IS NULL OR s.subid = $1) $$;
CREATE FUNCTION pg_stat_get_subscription_stats(subid oid, OUT subid oid, OUT apply_error_count bigint,
    OUT sync_error_count bigint, OUT stats_reset timestamptz)
AS $$ SELECT $1, coalesce(apply_error_count, 0), coalesce(sync_error_count, 0), stats_reset
    FROM (SELECT) AS one LEFT JOIN pg_catalog.pg_stat_subscription_stats s ON s.subid = $1 $$;
