# The routes of pgAdmin's object tree. A node has a type, a name that includes its ancestors, and their ids.

def is_folder: .type | startswith("coll-");

def route($action):
    "browser/\(.type | ltrimstr("coll-"))/\($action)/\(.ids | join("/"))\(if is_folder then "/" else "" end)";

def expansion: select(.inode) | .url = route(if is_folder then "nodes" else "children" end);

# Leaves out the system catalogs, the other databases and the built-in roles.
def children:
    if .status != 200 then error("\(.url): \(.reply)") else . end
    | . as $parent
    # A partition takes the place of its table in the routes below it.
    | (if .type == "partition" then .ids | del(.[-2]) else .ids end) as $ids
    | .reply.data[]
    | select(._type != "coll-catalog" and (._type != "database" or .label == "ferries"))
    | select(._type != "role" or (.label | startswith("pg_") | not))
    | {type: ._type, inode, name: "\($parent.name)/\(.label)", ids: ($ids + [._id])}
    | if is_folder then .ids = $ids | .name = $parent.name else . end;

def tabs:
    if is_folder then
        select(.type != "coll-constraints") | .tab = ("obj", "stats") | .url = route(.tab)
    elif .type == "server" then
        (.tab = ("activity", "locks", "prepared", "config") | .url = "dashboard/\(.tab)/\(.ids[1])"),
        (.tab = "stats" | .url = route(.tab)),
        (.tab = "charts" | .url = "dashboard/dashboard_stats/\(.ids[1])"
            + "?chart_names=session_stats,tps_stats,ti_stats,to_stats,bio_stats")
    else
        .tab = ("obj", "sql", "stats", "dependency", "dependent") | .url = route(.tab)
    end;

# Prints what a tab shows, without OIDs. Of statistics and folders, only the status is compared.
def facts:
    # pgAdmin answers 404 or 406 for a tab that a kind of object does not have.
    select(.status != 404 and .status != 406)
    | "\(.type) \(.tab)" as $kind
    | .name as $name
    | if .status != 200 or is_folder or .type == "server" or .tab == "stats" then
        "\($kind) status\t\($name)\t\(.status) \(.reply.errormsg? // "" | tojson)"
    elif .tab == "obj" then
        .reply | paths(type != "array" and type != "object") as $path
        | ($path | map(strings) | last) as $field
        | select($field != "xmin")
        | "property \($field)\t\($name) \($path | map(strings) | join("."))\t\(getpath($path) | tojson)"
    elif .tab == "sql" then "\($kind)\t\($name)\t\(.reply | tojson)"
    else .reply[] | "\($kind) \(.type)\t\($name)\t\(.name) \(.field)"
    end
    | gsub("(?<![0-9])[0-9]{5,}"; "N");
