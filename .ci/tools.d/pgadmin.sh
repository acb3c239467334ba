# shellcheck shell=bash
# Walks pgAdmin's object tree through its HTTP routes, opens every tab of every object, and compares the
# replies with those for PostgreSQL.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages curl jq
install_python pgadmin4==9.18
start_postgres "$reference_port"
PGPORT=$reference_port create_ferries ferries
# PostgreSQL 15.20 stores an internal version in the options of every column, which pgAdmin would show. A composite
# type keeps it, because its stored values carry it too.
sql -p "$reference_port" -d ferries -c "UPDATE pg_attribute SET attoptions = nullif(
    ARRAY(SELECT o FROM unnest(attoptions) o WHERE split_part(o, '=', 1) <> 'pg_attver'), '{}')
    WHERE attoptions IS NOT NULL AND attrelid NOT IN (SELECT oid FROM pg_class WHERE relkind = 'c')"
create_ferries ferries
cat > settings.py << SETTINGS
DATA_DIR = "$PWD/data"
DEFAULT_SERVER_PORT = $tool_port
SERVER_MODE = MASTER_PASSWORD_REQUIRED = USE_OS_SECRET_STORAGE = False
UPGRADE_CHECK_ENABLED = AUTO_DISCOVER_SERVERS = SHOW_GRAVATAR_IMAGE = LLM_ENABLED = False
SETTINGS
CONFIG_DISTRO_FILE_PATH=$PWD/settings.py pgadmin4 > server.log 2>&1 &
site=http://127.0.0.1:$tool_port
wait_until curl -fsL -c cookies "$site/browser/"
token=$(curl -fsS -b cookies -c cookies "$site/browser/js/utils.js" \
    | sed -n "s/.*\['csrf_token'\] = '\(.*\)'.*/\1/p")
request() { curl -sS -b cookies -H "X-pgA-CSRFToken: $token" "$@"; }
filter() { jq -L "$root/.ci/tools.d" "${@:2}" "include \"pgadmin\"; $1"; }

# Requests the url of each object in the file $1, and prints the objects with the status and the reply.
fetch() {
    jq -r --arg site "$site" '"url = \($site)/\(.url)"' "$1" | request -K - -w '\r%{http_code}\r' \
        | tr '\n\r' ' \n' \
        | jq -cnR --slurpfile asked "$1" \
            '$asked[] | .reply = [input | fromjson?][0] | .status = (input | tonumber)'
}

# Registers the server on port $1, and prints a line for each fact that pgAdmin shows.
browse() {
    request -f "$site/browser/server/obj/1/" --json '{"name": "server", "host": "127.0.0.1", "port": '"$1"',
        "db": "ferries", "username": "postgres", "role": null, "connect_now": true,
        "connection_params": []}' \
        | jq -c '{name: "", type: "server", ids: [1, .node._id], inode: true}' > level
    while cat level && filter expansion -c < level > asked && [ -s asked ]; do
        fetch asked | filter children -c > level
    done > "nodes-$1"
    filter tabs -c < "nodes-$1" > asked
    fetch asked | tee "tabs-$1" | filter facts -r | sed "s/\b$1\b/PORT/g" | sort
}
browse "$reference_port" > expected.txt
browse "$PGPORT" > actual.txt
grep -q 'CREATE OR REPLACE TRIGGER tidy' actual.txt
diff expected.txt actual.txt | grep '^[<>]' > differences.txt || true
# The list has patterns. Each difference must match one, and each pattern a difference.
{
    grep -vEf <(listed_failures) differences.txt || true
    listed_failures | while read -r pattern; do ! grep -qE "$pattern" differences.txt || echo "$pattern"; done
} | expect_listed_failures
echo "$(wc -l < asked) tabs of $(jq .type "nodes-$PGPORT" | grep -v coll- | sort -u | wc -l) kinds of objects"
