# shellcheck shell=bash
# Attaches a database to DuckDB, reads every table with the same result as from PostgreSQL, and writes.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_python duckdb-cli==1.5.5 duckdb-extension-postgres-scanner==1.5.5
extension=$(find "$folder/python/duckdb/" -name postgres_scanner.duckdb_extension)
duck() {
    HOME=$PWD duckdb -bail -list -noheader -c "SET autoinstall_known_extensions = false; LOAD '$extension';
        ATTACH 'host=$PGHOST port=$PGPORT user=$PGUSER dbname=ferries' AS pg (TYPE postgres); USE pg; $1"
}
start_postgres "$reference_port"
PGPORT=$reference_port create_ferries ferries
create_ferries ferries
export PGDATABASE=ferries
reads="SHOW ALL TABLES; $(sql -c "SELECT format('FROM %s ORDER BY ALL;', oid::regclass) FROM pg_class
    WHERE relkind IN ('r', 'p', 'v', 'm') AND relnamespace::regnamespace::text IN ('public', 'crew')")"
PGPORT=$reference_port duck "$reads" > expected.txt
duck "$reads" | diff expected.txt -

duck "CREATE TABLE sales AS SELECT i AS id, i % 7 AS shop, (i / 4)::decimal(12, 2) AS amount, [i, 1] AS parts,
    DATE '2024-01-01' + (i % 366)::int AS sold, md5(i::text) AS note FROM range(100000) t(i)"
sql -c 'ANALYZE sales'
totals='SELECT count(*), count(DISTINCT id) ids, sum(amount) total, max(sold), sum(parts[2]) FROM sales'
expect '100000|100000|1249987500.00|2024-12-31|100000' sql -c "$totals"
# DuckDB divides a table into ranges of ctid, which several connections read in one exported snapshot.
parallel='SET threads = 4; SET pg_pages_per_task = 50'
expect "$(sql -c "$totals")" duck "$parallel; $totals"
expect '1000|1000|124885.00|2024-12-31|1000' duck "$parallel;
    UPDATE sales SET amount = amount + 1 WHERE id < 10; DELETE FROM sales WHERE id >= 1000;
    BEGIN; DELETE FROM sales; ROLLBACK; $totals"
duck "COPY sales TO 'sales.parquet'; COPY sales FROM 'sales.parquet';
    ALTER TABLE sales ADD COLUMN paid boolean; CREATE INDEX sales_shop ON sales (shop)"
expect '2000|1000|249770.0|2024-12-31|2000.0' duck "FROM postgres_query('pg', '$totals')"
echo "reads equal PostgreSQL's, and writes arrive"
