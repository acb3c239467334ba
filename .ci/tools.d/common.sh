# shellcheck shell=bash
# Starts the server for a tool of .ci/tools, and changes into an empty folder for its output. The tool's file
# fails at its first failed command, and its last line of output is its summary.
set -euo pipefail
shopt -s inherit_errexit
root=${root:?run this file through .ci/tools} folder=${folder:?} program=${program?}
# shellcheck source=.ci/debian.sh
. "$root/.ci/debian.sh"
# The defaults: version 15, and the name of the script that reads this file.
export SEXTANT_POSTGRES_VERSION=${SEXTANT_POSTGRES_VERSION:-15}
tool=${tool:-$(basename "$0")} version=$SEXTANT_POSTGRES_VERSION
export LC_ALL=C.UTF-8 TZ=UTC PGHOST=127.0.0.1 PGPORT=${SEXTANT_BASE_PORT:-24800}
export PGUSER=postgres PGDATABASE=postgres
# The ports of the PostgreSQL server that a tool compares with, and of the tool's own server.
export reference_port=$((PGPORT + 98)) tool_port=$((PGPORT + 99))
postgres=$(install_postgres "$version")
PATH=$postgres:$PATH

sql() { psql -XqAt -v ON_ERROR_STOP=1 "$@"; }

# Fails unless the command in the further arguments succeeds and prints $1.
expect() {
    local actual
    actual=$("${@:2}")
    diff -u --label expected --label "${*:2}" <(echo "$1") <(echo "$actual")
}

# Prints the tool's lines in expected.txt. PostgreSQL is expected to have no failures.
listed_failures() { [ -z "$program" ] || sed -n "s/^$tool //p" "$root/.ci/tools.d/expected.txt"; }

# Fails unless the lines on stdin are the listed ones.
expect_listed_failures() {
    sort -u | diff -U0 --label expected --label failed <(listed_failures | sort -u) -
}

# Repeats a command until it succeeds, for at most five minutes.
wait_until() {
    local deadline=$((SECONDS + 300))
    until "$@" > /dev/null 2>&1; do
        [ $SECONDS -lt $deadline ] || { echo "timed out: $*"; return 1; }
        sleep 1
    done
}

# Installs Python packages into an environment of the tool's own, and puts its programs on the PATH.
install_python() {
    [ -x "$folder/python/$tool/bin/pip" ] || python3 -m venv --clear "$folder/python/$tool"
    PATH=$folder/python/$tool/bin:$PATH
    python -m pip install --quiet --disable-pip-version-check --no-compile "$@"
}

# unpack_python_source PACKAGE VERSION: unpacks a source distribution, and prints its folder.
unpack_python_source() {
    if [ ! -d "$folder/$1-$2" ]; then
        python -m pip download --quiet --disable-pip-version-check --no-deps --no-binary "$1" --dest "$data" "$1==$2" >&2
        tar -xf "$data/$1-$2.tar.gz" -C "$folder"
    fi
    echo "$folder/$1-$2"
}

# Makes the files of an installed extension available to CREATE EXTENSION.
add_extension() {
    [ -z "$program" ] || "$program" extension add "/usr/share/postgresql/15/extension/$1.control" \
        --data "$data/sextant"
}

# Creates the database $1 with an object of each kind.
create_ferries() {
    createdb "$1"
    sql -d "$1" -f "$root/cli/tests/clients/business.sql" -f "$root/.ci/tools.d/objects.sql" > /dev/null
}

# PostgreSQL refuses to run as root.
unprivileged() { if [ "$(id -u)" -eq 0 ]; then (cd / && runuser -u postgres -- env "PATH=$PATH" "$@"); else "$@"; fi; }

# Starts PostgreSQL on port $1.
start_postgres() {
    unprivileged initdb -N -A trust -U postgres -E UTF8 --locale C --lc-ctype C.UTF-8 \
        "$data/postgres-$1" > /dev/null
    PGPORT=$1 unprivileged pg_ctl start -s -D "$data/postgres-$1" -l "$data/$1.log" \
        -o "-h $PGHOST -k '' -c fsync=off -c jit=off -c wal_level=logical -c max_prepared_transactions=2"
}

stop_servers() {
    local server
    jobs -pr | xargs -r kill 2> /dev/null || true
    wait
    for server in "$data"/postgres-*/postmaster.pid; do
        [ ! -f "$server" ] || unprivileged pg_ctl stop -s -m immediate -D "${server%/*}"
    done
    [ -z "$program" ] || "$program" dev stop --data "$data/sextant" > /dev/null
    rm -rf "$data"
}

data=$(mktemp -d)
[ "$(id -u)" -ne 0 ] || chown postgres "$data"
trap stop_servers EXIT
if [ -n "$program" ]; then
    # A tool may set $replicas before it reads this file.
    "$program" dev --detach --data "$data/sextant" --base-port "$PGPORT" --replicas "${replicas:-0}" > /dev/null
else
    start_postgres "$PGPORT"
fi
rm -rf "$folder/out/$tool"
mkdir -p "$folder/out/$tool"
cd "$folder/out/$tool"
