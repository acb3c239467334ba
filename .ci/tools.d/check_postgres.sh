# shellcheck shell=bash
# Runs the checks of check_postgres on a healthy database, and after causing the trouble that each looks for.
# Those that read the server's folders, or ask other programs and web sites, are left out.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages check-postgres
create_ferries ferries
createdb -T ferries twin
export PGDATABASE=ferries
# check PATTERN ACTION [OPTION...] notes a failure unless the report matches the pattern from its status on.
check() {
    local report
    report=$(check_postgres --no-check_postgresrc -H "$PGHOST" -p "$PGPORT" -db ferries \
        --action "${@:2}" 2>&1) || true
    echo "$report" | tee -a reports
    [[ $report =~ ^POSTGRES_[A-Z_]+\ $1 ]] || echo "$2 $1" >> failures
}
touch failures
sql -c 'VACUUM ANALYZE'
for action in connection backends autovac_freeze bloat disabled_triggers locks prepared_txns sequence \
    txn_wraparound; do
    check OK "$action"
done
for action in {database,relation,table,index,indexes,total_relation}_size; do
    check OK "$action" --critical '1 GB'
    check CRITICAL "$action" --critical '1 kB'
done
for action in last_analyze last_vacuum; do check OK "$action" --critical '1 hour' --include ships; done
for action in query_time txn_time txn_idle; do check OK "$action" --critical '1 hour'; done
for action in commitratio hitratio; do check OK "$action" --critical 1% --include ferries; done
for action in wal_files archive_ready; do check OK "$action" --critical 100; done
check OK timesync --critical 60
check OK version --critical "$(sql -c 'SHOW server_version' | cut -d ' ' -f 1)"
check OK query_runtime --queryname next_crossings --critical 60
check 'UNKNOWN.*checksum: [0-9a-f]{32}' settings_checksum --critical 0
check CRITICAL custom_query --query 'SELECT count(*) AS result FROM ships' --critical 2
check OK same_schema -db twin

sql << 'SQL'
ALTER TABLE ships DISABLE TRIGGER tidy;
SELECT setval('ships_id_seq', 2147483000);
SELECT pg_create_logical_replication_slot('forgotten', 'pgoutput');
BEGIN;
INSERT INTO cargo SELECT n, n FROM generate_series(1, 1000) n;
COMMIT;
BEGIN;
DELETE FROM cargo;
PREPARE TRANSACTION 'forgotten';
SQL
exec 3> >(sql)
echo 'BEGIN; LOCK berths;' >&3
wait_until expect 1 sql -c "SELECT count(*) FROM pg_locks WHERE relation = 'berths'::regclass"
sql -c 'SELECT FROM berths' 3>&- &
blocked=$!
wait_until expect 1 sql -c "SELECT count(*) FROM pg_stat_activity
    WHERE wait_event_type = 'Lock' AND query_start < now() - interval '3 s'"
check 'CRITICAL.*ships.*tidy' disabled_triggers
check 'CRITICAL.*ships_id_seq' sequence
check 'CRITICAL.*forgotten' replication_slots --critical '1 kB'
check CRITICAL prepared_txns --critical 1
check 'CRITICAL.*waiting' locks --critical waiting=1
check CRITICAL backends --warning 1 --critical 2
for action in query_time txn_time txn_idle; do check CRITICAL "$action" --critical '2 seconds'; done
echo '\q' >&3
wait "$blocked"
check 'CRITICAL.*tgenabled' same_schema -db twin
expect_listed_failures < failures
echo "$(grep -c ^POSTGRES_ reports) checks ran"
