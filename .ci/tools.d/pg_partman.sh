# shellcheck shell=bash
# Installs pg_partman with CREATE EXTENSION, and runs its own tests of declarative partitioning, and two of
# partitioning with triggers.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages postgresql-15-partman postgresql-15-pgtap
unpack_source "$folder/pg_partman" bookworm pg-partman 4.7.2 '*/test'
add_extension pgtap
add_extension pg_partman
sql -c 'CREATE EXTENSION pgtap; CREATE SCHEMA partman; CREATE EXTENSION pg_partman SCHEMA partman'
touch failures
for file in "$folder"/pg_partman/test/{test_native/*,test-id,test-time-monthly}.sql; do
    name=$(basename "$file" .sql)
    [[ $name == *${ONLY:-}* ]] || continue
    # This test passes only in one half of each minute.
    [ "$name" != test-time-custom-30sec-native ] || continue
    sql -f "$file" > "$name.out" 2>&1 || echo "$name" >> failures
    held=$(grep -cE '^ok |^not ok .*will fail in PG11' "$name.out") || true
    grep -qxF "1..$held" "$name.out" || echo "$name" >> failures
done
expect_listed_failures < failures

# The procedures commit, so the tests above, which roll back, cannot call them.
sql << 'SQL'
CREATE TABLE events (id bigint PRIMARY KEY) PARTITION BY RANGE (id);
SELECT partman.create_parent('public.events', 'id', 'native', '100', p_premake := 1);
INSERT INTO events SELECT generate_series(1, 450);
CALL partman.partition_data_proc('public.events', p_wait := 0);
UPDATE partman.part_config SET retention = '200', retention_keep_table = false;
CALL partman.run_maintenance_proc();
SQL
expect "$(printf 'events_p%s\n' 200 300 400 500)" \
    sql -c "SELECT partition_tablename FROM partman.show_partitions('public.events')"
expect '251|0' sql -c 'SELECT count(*), (SELECT count(*) FROM events_default) FROM events'
echo "$(cat ./*.out | grep -c '^ok ') assertions hold"
