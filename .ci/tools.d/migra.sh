# shellcheck shell=bash
# Has migra compare a schema with its twin on PostgreSQL, and migrate it after the twin has changed.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_python migra==3.0.1663481299 sqlalchemy==1.4.54 psycopg2-binary==2.9.13 setuptools==65.5.0
start_postgres "$reference_port"
PGPORT=$reference_port create_ferries ferries
create_ferries ferries
# The status is 2 if the schemas differ.
differences() {
    migra --unsafe --with-privileges "postgresql://$PGUSER@$PGHOST:"{"$1","$2"} || [ $? -eq 2 ]
}
expect '' differences "$PGPORT/ferries" "$reference_port/ferries"
# A script that builds the schema from nothing shows every definition, in the order of their dependencies.
differences "$reference_port/postgres" "$reference_port/ferries" > expected.sql
grep -q 'create table "public"."tickets"' expected.sql
differences "$PGPORT/postgres" "$PGPORT/ferries" | diff expected.sql -

sql -p "$reference_port" -d ferries << 'SQL'
ALTER TABLE ports ADD country char(2) NOT NULL DEFAULT 'NO', ALTER depth TYPE float8;
CREATE TABLE cabins (id serial PRIMARY KEY, ship_id int REFERENCES ships, beds int CHECK (beds IN (2, 4)));
CREATE INDEX ON cabins (ship_id) WHERE beds > 2;
DROP INDEX tickets_deck;
CREATE VIEW beds AS SELECT ship_id, sum(beds) FROM cabins GROUP BY 1;
ALTER POLICY only_active ON customers USING (active AND id > 0);
GRANT INSERT ON cabins TO purser;
SQL
differences "$PGPORT/ferries" "$reference_port/ferries" > migration.sql
sql -d ferries -1 -f migration.sql
expect 3 sql -d ferries -c "SELECT count(*) FROM ports WHERE country = 'NO'"
expect '' differences "$PGPORT/ferries" "$reference_port/ferries"
echo "no differences before and after a migration"
