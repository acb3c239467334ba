# shellcheck shell=bash
# Runs those of GeoAlchemy2's tests that use PostgreSQL, without raster.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages postgresql-15-postgis-3
geoalchemy=0.21.0
install_python "geoalchemy2==$geoalchemy" sqlalchemy==2.0.59 alembic==1.21.0 shapely==2.2.0 psycopg2-binary==2.9.13 \
    'psycopg[binary]==3.3.4' pytest==9.2.0 pytest-timeout==2.4.0
source=$(unpack_python_source geoalchemy2 "$geoalchemy")
sql -c 'CREATE ROLE gis SUPERUSER LOGIN' -c 'CREATE DATABASE gis OWNER gis'
sql -d gis -U gis -c 'CREATE EXTENSION postgis' -c 'CREATE SCHEMA gis'
out=$PWD
cd "$source"
export PYTEST_POSTGRESQL_DB_URL=postgresql+psycopg2://gis@$PGHOST:$PGPORT/gis
# These tests have raster columns.
raster='raster|summary_stats_agg|test_create_drop_tables|TestReflection::test_(view_)?reflection\[|test_all_indexes'
# Each test has a variant for each database system. Those of the others would connect to their default ports.
python -m pytest --collect-only -q --ignore tests/benchmarks --ignore-glob '*raster*' -k "${ONLY:-test}" \
    | grep -E '\[(.*-)?postgresql[]-]' | grep -viE "$raster" > "$out/selected.txt"
python -m pytest -q -rfE --tb=short --timeout 120 -p no:cacheprovider "@$out/selected.txt" > "$out/tests.log" 2>&1 || [ $? -eq 1 ]
sed -nE 's/^(FAILED|ERROR) tests\/(.*)/\2/p' "$out/tests.log" | sed 's/ - .*//' | expect_listed_failures
tail -n 1 "$out/tests.log" | grep ' passed'
