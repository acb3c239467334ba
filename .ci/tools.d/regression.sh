# shellcheck shell=bash
# Plays PostgreSQL's regression files about everyday features on Sextant and on PostgreSQL, with the psql of the volume's version.
# A statement counts if PostgreSQL answers it without an error, and agrees if Sextant gives the same rows or the same tag.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
# The files of a later minor release can crash an earlier server.
declare -A debian=([15]=bookworm [18]=forky) release=([15]=15.18 [18]=18) percent_min=([15]=93 [18]=93)
source=$folder/postgresql-${release[$version]}
unpack_source "$source" "${debian[$version]}" "postgresql-$version" "${release[$version]}" '*/src/test/regress'
export PG_ABS_SRCDIR=$source/src/test/regress PGOPTIONS='-c statement_timeout=15s -c client_min_messages=error'
start_postgres "$reference_port"

# In the order of PostgreSQL's schedule. The other files are about storage, plans, rare types, or C functions.
files=(boolean char name varchar text int2 int4 int8 oid float4 float8 bit numeric uuid enum money rangetypes strings md5 numerology date
    time timetz timestamp timestamptz interval inet horology comments expressions copyselect copydml insert insert_conflict
    create_procedure create_table create_schema create_index create_view index_including create_function_sql constraints triggers select
    updatable_views errors select_into select_distinct select_distinct_on select_implicit select_having subselect union case join
    aggregates transactions portals arrays update delete matview rowsecurity identity generated generated_stored merge tsrf create_role
    without_overlaps generated_virtual foreign_key dependency guc window json jsonb jsonb_jsonpath sqljson sqljson_queryfuncs
    sqljson_jsontable limit plpgsql copy2 temp domain rangefuncs prepare truncate alter_table sequence rowtypes returning with
    partition_prune fast_default)

# Prints each statement of file $1 with its answer from port $2, and a line with its time. Tables are loaded through psql, and its
# own descriptions are left out.
play() {
    sed -E -e "s/^COPY (.*) FROM :'filename';/\\\\set load '\\\\\\\\copy \\1 from ' :filename\\n:load/" \
        -e '/^ *\\(d|sf|sv|z|x|a|t|pset|set (VERBOSITY|SHOW_CONTEXT|ECHO))/d' "$PG_ABS_SRCDIR/sql/$1.sql" \
        | psql -XAte -p "$2" -d regression -v VERBOSITY=terse -c '\timing on' -f - 2>&1
}

for port in "$PGPORT" "$reference_port"; do createdb -p "$port" regression; done
for file in test_setup ${ONLY:-${files[*]}}; do
    [ -f "$PG_ABS_SRCDIR/sql/$file.sql" ] || continue
    play "$file" "$reference_port" > "$file.expected" &
    play "$file" "$PGPORT" > "$file.actual" || { echo "$file: psql lost its connection" && exit 1; }
    wait $!
    awk -v name="$file" -f "$root/.ci/tools.d/regression.awk" "$file.expected" "$file.actual" >> shares
done
cat shares
if grep -l 'because of a fault in Sextant' ./*.actual; then exit 1; fi
awk -v least="${percent_min[$version]}" '{ same += $2; all += $4 }
    END { printf "%.1f %% agree (%d of %d statements)\n", 100 * same / all, same, all; exit 100 * same < least * all }' shares
