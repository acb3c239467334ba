# shellcheck shell=bash
# Runs the usual programs around PostGIS on both servers, which must give the same results, and moves a spatial database between them.
# The steps are called by name.
# shellcheck disable=SC2317
replicas=1
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages postgresql-15-postgis-3 postgis gdal-bin osm2pgsql curl jq
install_python tipg==1.7.0 uvicorn==0.59.1 mapbox-vector-tile==2.3.0
start_postgres "$reference_port"
files=$root/.ci/tools.d/gis
server=postgresql://$PGUSER@$PGHOST

create_spatial() { createdb "$1" && sql -d "$1" -c 'CREATE EXTENSION postgis'; }
create_survey() { create_spatial "$1" && sql -d "$1" -f "$files/survey.sql"; }
answers() { sql -f "$files/answers.sql" "$@"; }
# same_answers DATABASE: fails unless both servers give the same answers about the survey.
same_answers() {
    answers -p "$reference_port" -d "$1" > expected.txt
    answers -d "$1" | diff -u expected.txt -
}
spatial_catalog() {
    sql -c 'SELECT * FROM geometry_columns ORDER BY 2, 3, 4' -c 'SELECT * FROM geography_columns ORDER BY 2, 3, 4' \
        -c "SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1"
}

# Runs a function in a folder and a database of its name on each server. It must print the same, including warnings.
compare() {
    local port
    for port in "$reference_port" "$PGPORT"; do
        mkdir "$port"
        (cd "$port" && PGPORT=$port PGDATABASE=$1 "$1") > "$port.txt" 2>&1
    done
    diff -u --label PostGIS --label Sextant "$reference_port.txt" "$PGPORT.txt"
}

gdal() {
    local copy type table source=PG:dbname=gdal
    create_survey gdal
    features() { ogr2ogr -f CSV /vsistdout/ -lco GEOMETRY=AS_WKT -select name,depth "$@"; }
    for copy in YES NO; do
        for type in geometry geography; do
            table=${type}_${copy,,}
            ogr2ogr --config PG_USE_COPY "$copy" -nln "$table" -lco "GEOM_TYPE=$type" "$source" "$files/harbour.geojson"
            features "$source" "$table" | diff <(features "$files/harbour.geojson") -
            ogr2ogr --config PG_USE_COPY "$copy" -nln "$table" -append "$source" "$files/harbour.geojson"
            sql -c "SELECT * FROM $table ORDER BY 1"
            features -spat 5.25 60.25 5.45 60.45 "$source" "$table" | sort
        done
    done
    ogr2ogr -overwrite -nln geometry_no -t_srs EPSG:25832 -dim XYZ -nlt PROMOTE_TO_MULTI "$source" "$files/harbour.geojson"
    sql -c 'SELECT * FROM geometry_no ORDER BY 1'
    # GDAL adds a row to spatial_ref_sys for a system that it does not find there.
    ogr2ogr -nln local -t_srs '+proj=laea +lat_0=60.25 +lon_0=5.25 +ellps=GRS80' "$source" "$files/harbour.geojson"
    sql -c 'SELECT proj4text FROM spatial_ref_sys WHERE srid = (SELECT ST_SRID(wkb_geometry) FROM local WHERE ogc_fid = 1)'
    ogr2ogr -f PGDump -nln scripted /vsistdout/ "$files/harbour.geojson" | PGOPTIONS='-c client_min_messages=warning' sql
    features "$source" scripted
    features -sql 'SELECT name, depth, ST_Envelope(wkb_geometry) FROM scripted ORDER BY ogc_fid' "$source"
    ogr2ogr survey.gpkg "$source" zones zone_buoys
    ogrinfo -q -al survey.gpkg | sort
    for table in zones geometry_no geography_yes; do
        ogrinfo -so "$source" "$table" | grep -E '^(Geometry|Feature Count|Extent|    ID\[)'
    done
    spatial_catalog
}

shapefiles() {
    local options table=0
    create_survey shapefiles
    pgsql2shp -f zones -u "$PGUSER" shapefiles zones
    pgsql2shp -f buoys -u "$PGUSER" -g geog -b shapefiles buoys
    pgsql2shp -f cables -u "$PGUSER" shapefiles 'SELECT * FROM cables WHERE id = 1'
    for options in '-s 4326 -I zones' '-s 4326 -D -S zones' '-G -I buoys' '-s 4326 -w zones' '-s 990001 -I cables'; do
        table=$((table + 1))
        # shellcheck disable=SC2086
        shp2pgsql $options "loaded_$table" | sql
        sql -c "SELECT * FROM loaded_$table ORDER BY gid"
    done
    shp2pgsql -d -s 4326:3857 zones loaded_1 | sql
    sql -c 'SELECT id, ST_AsEWKT(ST_SnapToGrid(geom, 1)) FROM loaded_1 ORDER BY gid'
    pgsql2shp -f again -u "$PGUSER" shapefiles loaded_2
    cmp zones.shp again.shp
    md5sum ./*.shp
    gdalsrsinfo -o epsg zones.prj
    spatial_catalog
}

openstreetmap() {
    create_spatial openstreetmap
    sql -c 'CREATE EXTENSION hstore'
    map() {
        local table
        osm2pgsql --slim --hstore --database openstreetmap "$@" 2>> osm2pgsql.log
        for table in point line roads polygon; do sql -c "SELECT t::text FROM planet_osm_$table t ORDER BY 1"; done
    }
    map --create "$files/town.osm"
    map --append "$files/town.osc"
    expect church sql -c 'SELECT building FROM planet_osm_polygon WHERE osm_id = 5'
    spatial_catalog
}

tipg() {
    local url=http://$PGHOST:$tool_port/collections tile query
    create_survey tipg
    # TiPg would publish the extension's set-returning functions too, which are not the same.
    DATABASE_URL=$server:$PGPORT/tipg TIPG_DB_EXCLUDE_FUNCTION_SCHEMAS='["public"]' \
        uvicorn tipg.main:app --host "$PGHOST" --port "$tool_port" > tipg.log 2>&1 &
    process=$!
    trap 'kill "$process" && wait' EXIT
    get() { curl --silent --show-error --fail-with-body --noproxy '*' "$url$1"; }
    wait_until grep -qE 'Uvicorn running|startup failed' tipg.log
    get '' | jq -c '.collections | sort_by(.id)[] | [.id, (.extent.spatial.bbox[0] // [] | map(. * 1e6 | round))]'
    get /public.zones/queryables | jq -cS .properties
    for query in 'buoys/items?bbox=5.1,60.1,5.2,60.3&limit=100' 'buoys/items/7?geom-column=geog' 'zones/items?limit=5&offset=2&simplify=0.01' \
        'zones/items?bbox-only=true' 'zones/items?filter=S_INTERSECTS(geom,POINT(5.125%2060.2))' 'cables/items/1'; do
        get "/public.$query" | jq -cS 'del(.. | .links?)'
    done
    for tile in buoys/tiles/WebMercatorQuad/8/131/73 'buoys/tiles/WebMercatorQuad/9/263/147?geom-column=geog' \
        zones/tiles/WebMercatorQuad/{6/32/18,9/263/147} zone_buoys/tiles/WorldCRS84Quad/6/65/10; do
        get "/public.$tile" > "${tile//\//-}.mvt"
    done
}

tiles() {
    compare tipg
    python "$files/same_tiles.py" "$reference_port" "$PGPORT"
}

# Each server must write the same dump, and restore the other's.
dumps() {
    PGPORT=$reference_port create_survey dumps
    create_survey dumps
    same_answers dumps
    dump() { pg_dump --schema-only "$@" | grep -vE '^(-- Dumped from|\\(un)?restrict|COMMENT ON EXTENSION)'; }
    copy() {
        pg_dump -p "$1" --format custom --file "$3.dump" dumps
        createdb -p "$2" "$3"
        pg_restore -p "$2" --exit-on-error --jobs 2 --dbname "$3" "$3.dump"
        answers -p "$2" -d "$3" | sed "s/^$3|/dumps|/" | diff -u expected.txt -
        diff -u <(dump -p "$reference_port" dumps) <(dump -p "$2" "$3")
    }
    copy "$reference_port" "$PGPORT" inward
    copy "$PGPORT" "$reference_port" outward
    diff -u <(dump -p "$reference_port" dumps) <(dump dumps)
}

# box2d and box3d have no binary format.
subscriptions() {
    local binary
    for binary in false true; do
        PGPORT=$reference_port create_survey "binary_$binary"
        create_survey "binary_$binary"
        export PGDATABASE=binary_$binary
        sql -c 'TRUNCATE buoys, zones, cables'
        sql -p "$reference_port" -c 'ALTER TABLE cables REPLICA IDENTITY FULL' -c 'CREATE PUBLICATION survey FOR TABLE buoys, zones, cables'
        if [ "$binary" = false ]; then
            sql -c 'TRUNCATE sketches'
            sql -p "$reference_port" -c 'ALTER PUBLICATION survey ADD TABLE sketches'
        else
            sql -c "UPDATE sketches SET frame = 'BOX(0 0, 1 1)' WHERE id = 8"
        fi
        sql -c "CREATE SUBSCRIPTION $PGDATABASE CONNECTION '$server:$reference_port/$PGDATABASE' PUBLICATION survey WITH (binary = $binary)"
        wait_until is_copied
        sql -p "$reference_port" -f "$files/changes.sql"
        wait_until same_answers "$PGDATABASE"
        sql -c "DROP SUBSCRIPTION $PGDATABASE"
    done
}
is_copied() { expect 0 sql -c "SELECT count(*) FROM pg_subscription_rel WHERE srsubstate <> 'r'"; }

migration() {
    local old=$server:$reference_port/migration new=$server:$PGPORT/migration
    PGPORT=$reference_port create_survey migration
    createdb migration
    sql -d "$old" -c 'CREATE TABLE bends (id int PRIMARY KEY, typed geometry(CircularString), untyped geometry)' \
        -c "INSERT INTO bends VALUES (1, 'CIRCULARSTRING(0 0, 1 1, 2 0)', 'CIRCULARSTRING(0 0, 1 1, 2 0)')"
    if "$program" migrate check --from "$old" --to "$new" > check.txt; then echo "the check accepts curves" && false; fi
    grep 'bends.*circularstring' check.txt
    grep 'COLUMN public.bends.untyped' check.txt
    sql -d "$old" -c 'DROP TABLE bends'
    "$program" migrate check --from "$old" --to "$new"
    "$program" migrate start --from "$old" --to "$new"
    sql -d "$old" -f "$files/changes.sql" -c "INSERT INTO spatial_ref_sys SELECT 990002, auth_name, 2, srtext, proj4text
        FROM spatial_ref_sys WHERE srid = 990001"
    "$program" migrate verify --from "$old" --to "$new"
    "$program" migrate cutover --from "$old" --to "$new" --way-back
    same_answers migration
    sql -d "$new" -f "$files/changes.sql"
    wait_until same_answers migration
    "$program" migrate cancel --from "$new" --to "$old"
}

replica_and_branch() {
    local branch
    PGPORT=$reference_port create_survey copies
    create_survey copies
    on_replica() { PGPORT=$((PGPORT + 1)) PGOPTIONS='-c sextant.read_consistency=global' "$@"; }
    expect t on_replica sql -c 'SELECT pg_is_in_recovery()'
    on_replica same_answers copies
    branch=$("$program" branch create survey --data "$data/sextant")
    branch=${branch/\/postgres\?//copies?}
    answers -d "$branch" | diff -u expected.txt -
    sql -d "$branch" -f "$files/changes.sql"
    same_answers copies
    sql -p "$reference_port" -d copies -f "$files/changes.sql"
    sql -d copies -f "$files/changes.sql"
    on_replica same_answers copies
    answers -d "$branch" | diff -u expected.txt -
}

steps=('compare '{gdal,shapefiles,openstreetmap} tiles dumps subscriptions)
[ -z "$program" ] || steps+=(migration replica_and_branch)
touch failures
count=0
for step in "${steps[@]}"; do
    name=${step#* }
    [[ $name =~ ${ONLY:-.} ]] || continue
    echo "== $name"
    mkdir "$name"
    # A step runs as a job, because a condition would turn off errexit within it.
    (cd "$name" && $step) &
    wait $! || echo "$name" >> failures
    count=$((count + 1))
done
expect_listed_failures < failures
echo "$((count - $(wc -l < failures))) of $count steps give PostGIS's results"
