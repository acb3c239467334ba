# shellcheck shell=bash disable=SC2154,SC2034
# The cluster of a scenario of deploy/runbooks: its hosts, its client, and what must hold during and after a disaster.

restarts=yes
# The seconds after which a wait fails.
patience=180
# Small files and caches keep a scenario short. Small protection groups give the volume several.
settings=(
    "segment.memory_bytes = 33554432" "segment.page_cache_bytes = 0" "segment.log_file_bytes = 8388608" "segment.log_budget_bytes = 16777216"
    "engine.cache_bytes = 33554432" "engine.connections_max = 100" "engine.pages_per_pg = 256"
)
eventually() { until_true $patience "$@"; }

# --- Hosts.

# each COMMAND...: runs a command for every host, with its name as the last argument.
each() {
    local host
    for host in "${hosts[@]}"; do "$@" "$host"; done
}
data_of() { echo "$work/$1/var/lib/sextant/$2"; }
# node_of HOST FOLDER: prints the number of a storage node.
node_of() { jq -r .node "$(data_of "$1" "$2")/identity.json"; }
start_host() {
    local role
    for role in $(roles_of "$1"); do start_service "$role" "$1"; done
}
# stop_host SIGNAL HOST
stop_host() {
    local role
    for role in router engine segment meta; do stop "$1" "$role" "$2"; done
}
# Destroys a host with its disks, and takes it off the list.
lose_host() {
    ip link set "v$1" down
    stop_host KILL "$1"
    rm -r "${work:?}/$1/var"
    mapfile -t hosts < <(printf '%s\n' "${hosts[@]}" | grep -vx "$1")
}
# empty FOLDER HOST
empty() { find "$(data_of "$2" "$1")" -mindepth 1 -delete; }
# copy_away FOLDER HOST, copy_back FOLDER HOST: take and restore a snapshot of a data folder.
copy_away() { cp -a "$(data_of "$2" "$1")" "$work/$2/snapshot-$1"; }
copy_back() {
    empty "$1" "$2"
    cp -aT "$work/$2/snapshot-$1" "$(data_of "$2" "$1")"
}
# small_disk MIB FOLDER HOST: gives a data folder a file system of its own.
small_disk() {
    local folder
    folder=$(data_of "$3" "$2")
    mkdir -p "$folder"
    truncate -s "$1M" "$work/$3/$2.ext4"
    mkfs.ext4 -q -m 0 -O ^has_journal "$work/$3/$2.ext4"
    mount -o loop "$work/$3/$2.ext4" "$folder"
    rmdir "$folder/lost+found"
}

# Encrypts the disks and the archive of the cluster that is planned next.
encrypt() {
    local key
    for key in disks archive; do
        od -An -N32 -tx1 /dev/urandom | tr -d ' \n' | install -o sextant -m 600 /dev/stdin "$work/$key.key"
    done
    settings+=(
        "segment.encryption_key_file = '$work/disks.key'" "segment.archive_key_file = '$work/archive.key'"
        "engine.encrypted = true" "engine.archive_key_file = '$work/archive.key'"
    )
    variables+=("SEXTANT_ARCHIVE_KEY_FILE=$work/archive.key")
}

# plan_hosts N: plans and installs host N of each zone.
plan_hosts() {
    local zone
    hosts=()
    for zone in 0 1 2; do add_host "$zone" "$1"; done
    plan
    install_hosts "${hosts[@]}"
}

# Starts the cluster and its client. Plans it first, unless the scenario has.
begin() {
    [ ${#hosts[@]} -gt 0 ] || plan_hosts 1
    each start_host
    PGPASSWORD=$(cat "$work/$cluster/superuser-password")
    export PGPASSWORD PGSSLMODE=verify-full PGSSLROOTCERT=$work/$cluster/certs/ca.crt PGPORT=6432 PGUSER=postgres PGCONNECT_TIMEOUT=5
    use_routers
    eventually "SQL is answered" sql "SELECT 1"
    sql "CREATE TABLE ledger (id bigint PRIMARY KEY);
        CREATE TABLE ballast AS SELECT n, repeat(md5(n::text), 30) AS text FROM generate_series(1, 3000) n"
    ballast=$(sql "$ballast_sum")
    : > "$work/acknowledged"
    start_client
    commits_go_on
    eventually "the cluster is healthy" healthy
    say "the cluster is healthy, and a client commits"
}

# replan STEPS_PATTERN [FLAG...]: plans the changed list of hosts, and follows the steps that come before the first one with the pattern.
replan() {
    plan "${@:2}"
    mapfile -t steps < <(planned '.steps[]')
    operator=${hosts[0]}
    use_routers
    follow_steps_until "$1"
}
# follow_steps_until PATTERN: follows the plan's steps up to the next one with the pattern, which is left to the caller, or to their end.
follow_steps_until() {
    local step
    while [ ${#steps[@]} -gt 0 ]; do
        step=${steps[0]} steps=("${steps[@]:1}")
        if [[ -n $1 && $step == *"$1"* ]]; then return; fi
        follow_step "$step"
    done
    [ -z "$1" ] || fail "the plan has no step with \"$1\": $(planned '.steps[]')"
}
follow_step() {
    local copy='^Copy .* run its .install --no-start. as root: (.*)$' run=$'^On ([^`]*), run `([^`]*)`' where command host
    if [[ $1 =~ $copy ]]; then
        read -ra where <<< "${BASH_REMATCH[1]//,/}"
        install_hosts "${where[@]}"
    elif [[ $1 =~ $run ]]; then
        command=${BASH_REMATCH[2]} where=("${BASH_REMATCH[1]%, as the user sextant}")
        read -ra where <<< "${where[0]/any host/$operator}"
        for host in "${where[@]%,}"; do
            if [[ $command == systemctl* ]]; then systemctl_on "$host" "${command#systemctl }"; else type_in "$host" "$command"; fi
        done
        if [[ $1 == *'finds no problem' ]]; then eventually "the cluster is healthy" healthy; fi
    else
        fail "this step of the plan is unknown: $1"
    fi
}
# systemctl_on HOST ARGUMENTS
systemctl_on() {
    local verb=${2%% sextant-*} units unit
    say "$1# systemctl $2"
    read -ra units <<< "${2#"$verb"}"
    for unit in "${units[@]#sextant-}"; do
        case $verb in
            stop) stop TERM "$unit" "$1" ;;
            "enable --now") start_service "$unit" "$1" ;;
            restart)
                stop TERM "$unit" "$1"
                start_service "$unit" "$1"
                ;;
            *) fail "systemctl $verb is unknown" ;;
        esac
    done
}

# --- The client. It commits rows through the routers, and notes each acknowledged one with the time, in microseconds.

ballast_sum="SELECT md5(string_agg(text, '' ORDER BY n)) FROM ballast"
now() { echo "${EPOCHREALTIME/[.,]/}"; }
use_routers() {
    PGHOST=$(running router | paste -sd ,)
    export PGHOST
    echo "$PGHOST" > "$work/routers"
}
start_client() {
    local id
    touch "$work/writing"
    while [ -e "$work/writing" ]; do
        id=$(now)
        if PGHOST=$(< "$work/routers") timeout 10 psql -Xqc "INSERT INTO ledger VALUES ($id)"; then echo "$id $(now)" >> "$work/acknowledged"; fi
        sleep 0.5
    done > "$work/client.log" 2>&1 &
    client=$!
}
stop_client() {
    rm "$work/writing"
    wait "$client"
}
has_commit_after() { awk -v time="$1" '$1 > time { found = 1 } END { exit !found }' "$work/acknowledged"; }
commits_go_on() { eventually "a new row is acknowledged" has_commit_after "$(now)"; }
# Sets $moment and $TIME, which is for the commands, to a time between two commits.
mark_time() {
    commits_go_on
    moment=$(now)
    TIME=$(date -u -d "@${moment:0:-6}.${moment: -6}" '+%F %T.%6N+00')
    commits_go_on
}

# Prints the rows that were acknowledged before a time, and those whose statement began after it.
rows_before() { awk -v time="$1" '$2 < time { print $1 }' "$work/acknowledged"; }
rows_after() { awk -v time="$1" '$1 > time { print $1 }' "$work/acknowledged"; }
read_ledger() { sql "SELECT id FROM ledger ORDER BY id" > "$work/ledger"; }
# has_rows_before TIME: checks the database that psql connects to.
has_rows_before() {
    local missing
    rows_before "$1" > "$work/expected"
    [ -s "$work/expected" ] || fail "no row was acknowledged before $1"
    eventually "the ledger is read" read_ledger
    missing=$(comm -23 "$work/expected" "$work/ledger")
    [ -z "$missing" ] || fail "these acknowledged rows are lost: $missing"
    [ "$(sql "$ballast_sum")" = "$ballast" ] || fail "the table ballast has changed"
    say "all $(wc -l < "$work/expected") expected rows are present"
}
# is_as_of TIME: checks that the database has exactly the commits of that time.
is_as_of() {
    has_rows_before "$1"
    [ -n "$(rows_after "$1")" ] || fail "no row was acknowledged after $1"
    [ -z "$(comm -12 <(rows_after "$1") "$work/ledger")" ] || fail "rows from after $1 are present"
}
# Accepts the loss of the rows that were acknowledged from a time on. The client must be stopped.
forget_since() {
    awk -v time="$1" '$2 < time' "$work/acknowledged" > "$work/kept"
    mv "$work/kept" "$work/acknowledged"
}
# in_volume NAME COMMAND...: runs a check with an engine for another volume.
in_volume() {
    supervise extra "$operator" 2 sextant engine --config /etc/sextant/engine.toml --volume "$1" --must-exist --instance extra \
        --listen "$operator:7001" --http "$operator:7002"
    PGHOST=$operator PGPORT=7001 "${@:2}"
    stop TERM extra "$operator"
}

# --- What must hold.

# has_finding LIST KIND TEXT
has_finding() {
    local code=0
    sextant health --disk-free 1 --output json > "$work/health.json" || code=$?
    [[ $1 == notices || $code == 1 ]] && jq -er --arg kind "$2" --arg text "$3" \
        "first(.$1[] | select(.kind == \$kind) | \"\\(.who): \\(.what)\" | select(contains(\$text)))" "$work/health.json"
}
# diagnosed KIND [TEXT]: waits until `sextant health` fails, with a problem of this kind whose subject or description has the text.
diagnosed() {
    eventually "health reports $*" has_finding problems "$1" "${2:-}"
    say "health: $(cat "$work/last")"
}
has_no_problem_but() { { sextant health --disk-free 1 --output json || true; } | jq -e --arg kind "$1" 'all(.problems[]; .kind == $kind)'; }
# recovered [KIND]: checks that the cluster commits, has every acknowledged row and is healthy, except for a warning that is meant to stay.
recovered() {
    commits_go_on
    has_rows_before "$(now)"
    eventually "the cluster is healthy" has_no_problem_but "${1:-}"
}
# Archives all commits now, instead of within a minute.
archive_now() { eventually "the log is archived" type_in "$operator" "sextant history keep main --name $(now) --archive \$ARCHIVE \$META"; }
