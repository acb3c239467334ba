# shellcheck shell=bash
# Runs PostgreSQL's own client programs of the volume's version with their usual options. psql and pg_dump must print what they print
# for PostgreSQL, and each server must restore the other's dumps.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
start_postgres "$reference_port"
for port in "$PGPORT" "$reference_port"; do
    PGPORT=$port create_ferries ferries
    sql -p "$port" -d ferries -c 'DROP SUBSCRIPTION weather' -c 'GRANT SET ON PARAMETER log_statement TO purser'
    [ "$version" = 15 ] || sql -p "$port" -d ferries -f "$root/.ci/tools.d/objects18.sql" > /dev/null
done

# Fails unless a command prints the same for both servers.
same() { diff -u --label "PostgreSQL: $*" --label Sextant <(PGPORT=$reference_port "$@" 2>&1) <("$@" 2>&1); }
# PostgreSQL shows the columns of GIN, GiST and hash indexes with the type that they store.
describe() { psql -X -d ferries -c "$1" | sed -E '/Index "public.(customers_tags|quays_pkey|tickets_deck)"/,/^$/d'; }
status=0
for command in '\d' '\d public.*' '\d crew.*' '\da' '\dD' '\ddp' '\des+' '\det+' '\deu+' '\dew+' '\df crew.*' '\df+ gross' '\dF notices' \
    '\dF+ notices' '\dFd plain_words' '\dg' '\di' '\dm' '\dn+' '\do +%' '\dO' '\dp' '\dP' '\drds' '\dRp+' '\dRs' '\ds' '\dt' '\dT+ deck' '\du+' \
    '\dv' '\dX' '\dy+' '\dC place' '\sf refund' '\sv active_customers' '\d+ ships' '\d+ bad_lines' '\d+ takings' '\dconfig+ log_statement'; do
    same describe "$command" || status=1
done
if [ "$version" != 15 ]; then
    for command in '\drg' '\d+ quays' '\d+ moorings'; do same describe "$command" || status=1; done
fi
[ "$status" -eq 0 ]
# These show sizes, or what is built in.
for command in '\d+' '\dA+' '\dAc' '\db+' '\dc' '\dd' '\dfS' '\di+' '\dl' '\dL+' '\doS' '\dt+' '\dTS' '\dx+' '\l+' '\d pg_class' '\conninfo'; do
    psql -X -v ON_ERROR_STOP=1 -d ferries -c "$command" > /dev/null
done

# The header has the server's minor version and a random key, and each server describes its extensions in its own words.
without_header() { grep -vE '^(-- Dumped from|\\(un)?restrict|COMMENT ON EXTENSION)'; }
dump() { pg_dump "$@" | without_header; }
roles() { pg_dumpall --globals-only --no-role-passwords | without_header; }
same dump --schema-only ferries
same dump --schema-only --clean --if-exists --no-owner --no-privileges --table 'crew.*' ferries
same roles
pg_dumpall --clean --file all.sql
pg_dump --quote-all-identifiers --column-inserts --on-conflict-do-nothing --serializable-deferrable --file inserts.sql ferries

# copy FROM TO NAME FORMAT OPTION...: restores a dump of port FROM into a new database at port TO, which must then give the same dump.
copy() {
    pg_dump -p "$1" --format "$4" "${@:5}" --file "$3.dump" ferries
    createdb -p "$2" "$3"
    pg_restore -p "$2" --exit-on-error --jobs 2 --dbname "$3" "$3.dump"
    diff -u <(dump -p "$1" ferries) <(dump -p "$2" "$3")
}
later=()
[ "$version" = 15 ] || later=(--statistics)
copy "$reference_port" "$PGPORT" inward custom "${later[@]}"
copy "$PGPORT" "$reference_port" outward directory --jobs 2 "${later[@]}"
# Prints which entries each entry of an archive waits for. A parallel restore fails only now and then if one of them is missing.
# Default privileges are restored in a later pass.
dependencies() {
    pg_restore --list --verbose "$1" 2> /dev/null | awk '
        /^[0-9]+;/ { id = $1 + 0; $1 = $2 = $3 = ""; name[id] = $0 }
        /^;\tdepends on:/ { for (n = 4; n <= NF; n++) edges[id, $n] }
        END { for (edge in edges) if (split(edge, ends, SUBSEP) && ends[2] in name) print name[ends[1]], "after", name[ends[2]] }
    ' | grep -v '^ *DEFAULT ACL' | sort
}
dependencies inward.dump > inward.order
dependencies outward.dump | diff -u --label PostgreSQL --label Sextant inward.order -
createdb again
pg_restore --single-transaction --no-owner --dbname again inward.dump

for options in --all '--all --analyze-in-stages' '--analyze --jobs 2' --full '--freeze --skip-locked --no-truncate' '--table ships(name) -Z' \
    '--min-xid-age 1' '--parallel 2 --no-index-cleanup --no-process-toast --disable-page-skipping'; do
    # shellcheck disable=SC2086
    PGDATABASE=ferries vacuumdb --quiet $options
done
if [ "$version" != 15 ]; then
    vacuumdb --quiet --schema crew --buffer-usage-limit 1MB ferries
    vacuumdb --quiet --analyze-only --missing-stats-only inward
fi
for options in --all --system '--jobs 2' '--schema crew' '--concurrently --table ships' '--index takings_ship'; do
    # shellcheck disable=SC2086
    PGDATABASE=ferries reindexdb --quiet $options
done
sql -d ferries -c 'ALTER TABLE ships CLUSTER ON ships_pkey'
clusterdb --quiet --all
clusterdb --quiet --table ships ferries
same sql -d ferries -c 'SELECT id, name FROM ships ORDER BY id'

createuser --createdb --connection-limit 3 mate
createdb --owner mate bench
pgbench --quiet --initialize --foreign-keys --partitions 2 bench
pgbench --quiet --initialize --init-steps dtGvp bench
for protocol in simple extended prepared; do pgbench --client 4 --transactions 50 --protocol "$protocol" bench; done
expect t sql -d bench -c 'SELECT (SELECT sum(abalance) FROM pgbench_accounts) = (SELECT sum(bbalance) FROM pgbench_branches)'
dropdb --force bench
dropuser mate
pg_isready
echo "the client programs of $version work"
