# shellcheck shell=bash
# Runs planned hosts on one machine, for deploy/rehearse and deploy/runbooks. Each host is a network namespace on one bridge, and dbZN is
# host N of zone Z. A host has its own /etc/sextant, units and data folders, which lie in $work/HOST. Its files are installed by the plan's
# script and are not edited, and its services run as the user sextant. The functions here take the place of systemd.

fail() {
    echo "${0##*/}: $*" >&2
    exit 1
}
say() { printf '%4d s  %s\n' $SECONDS "$*"; }

# until_true SECONDS WHAT COMMAND...
until_true() {
    local limit=$((SECONDS + $1)) what=$2
    shift 2
    until "$@" > "$work/last" 2>&1; do
        if [ $SECONDS -ge $limit ]; then
            cat "$work/last" >&2
            fail "timed out waiting until: $what"
        fi
        sleep 0.5
    done
}

# has_flag PROGRAM COMMAND... FLAG
has_flag() { grep -qE -- "^ +--${*: -1}( |\$)" <<< "$("${@:1:$#-1}" --help)"; }

# --- The machine.

# in_namespaces SCRIPT ARGUMENT...: runs a script that calls `set_up`, and removes all that it leaves. The kernel kills all processes in a
# PID namespace when its first process exits.
in_namespaces() (
    scratch=$(mktemp -d -p "${TMPDIR:-/tmp}" sextant-hosts-XXXX) || exit
    trap 'rm -rf --one-file-system "$scratch"' EXIT
    SEXTANT_HOSTS_DIR=$scratch unshare --mount --net --pid --fork --kill-child=TERM --mount-proc "$(realpath "$1")" "${@:2}"
)

# share PROGRAM NAME: makes a program available to all hosts, wherever it was built.
share() {
    touch "$work/bin/$2"
    mount --bind "$1" "$work/bin/$2"
}

# The folders of which each host has its own.
host_folders=(/etc/sextant /etc/systemd/system /var/lib/sextant /var/cache/sextant)

# set_up PROGRAM: prepares the namespaces. Changes to the system's folders stay in them.
set_up() {
    local folder
    [ $$ = 1 ] || fail "--inside is only for the script's own namespaces"
    work=${SEXTANT_HOSTS_DIR:?}
    trap 'exit 1' INT TERM
    trap 'leave $?' EXIT
    umask 022
    chmod 755 "$work"
    mkdir "$work/bin"
    share "$1" sextant
    printf '#!/bin/sh\n[ "$*" = daemon-reload ]\n' > "$work/bin/systemctl"
    chmod 755 "$work/bin/systemctl"
    PATH=$work/bin:$PATH

    mount -t tmpfs none /run
    for folder in /etc /var/lib /var/cache; do
        mkdir -p "/run/changes$folder"/{upper,work}
        mount -t overlay -o "lowerdir=$folder,upperdir=/run/changes$folder/upper,workdir=/run/changes$folder/work" none "$folder"
    done
    mkdir -p "${host_folders[@]}"
    id sextant > /dev/null 2>&1 || useradd --system --user-group --no-log-init sextant

    ip link set lo up
    # A bridge without an address of its own changes it whenever a host with a lower one is added.
    ip link add zones address 02:00:00:00:00:01 type bridge
    ip link set zones up
    assign 255 1 zones
}

# The file systems that are frozen. A process that waits for one cannot be killed.
frozen=()
leave() {
    local folder
    for folder in "${frozen[@]}"; do fsfreeze --unfreeze "$folder" || true; done
    if [ "$1" != 0 ]; then
        sextant health 2>&1 | tail -60 >&2 || true
        grep -H '^error\|ERROR\|panicked' "$work"/db*/*.log 2> /dev/null | sed "s#^$work/##" | tail -20 >&2 || true
        # These lines tell why the writer changed.
        grep -H 'epoch granted\| lease' "$work"/db*/{meta,engine}.log 2> /dev/null | sed "s#^$work/##" | sort -t : -k 2 | tail -30 >&2 || true
    fi
    exit "$1"
}

# --- Hosts.

# address ZONE N
address() { if [ -n "${ipv6:-}" ]; then echo "fd00::$1:$2"; else echo "10.0.$1.$2"; fi; }
# assign ZONE N DEVICE [IP OPTIONS]
assign() {
    if [ -n "${ipv6:-}" ]; then
        ip "${@:4}" addr add "$(address "$1" "$2")/64" dev "$3" nodad
    else
        ip "${@:4}" addr add "$(address "$1" "$2")/16" dev "$3"
    fi
}

# The hosts that the next plan lists.
hosts=()
# add_host ZONE N
add_host() {
    local host=db$1$2
    ip netns add "$host"
    ip link add "v$host" type veth peer name eth0 netns "$host"
    ip link set "v$host" master zones up
    ip -n "$host" link set lo up
    ip -n "$host" link set eth0 up
    assign "$1" "$2" eth0 -n "$host"
    echo "$(address "$1" "$2") $host" >> /etc/hosts
    mkdir -p "${host_folders[@]/#/$work/$host}"
    hosts+=("$host")
}

# exec_as USER HOST [VARIABLE=VALUE...] COMMAND...: replaces the shell with a command on a host, in an empty environment.
exec_as() {
    # shellcheck disable=SC2016 # The inner shell expands them.
    exec ip netns exec "$2" sh -ec 'for folder in $2; do mount --rbind "$1$folder" "$folder"; done; shift 2; cd /; exec "$@"' \
        sh "$work/$2" "${host_folders[*]}" setpriv --reuid "$1" --regid "$1" --clear-groups env -i "PATH=$PATH" "USER=$1" "${@:3}"
}
# on HOST COMMAND...
on() { (exec_as sextant "$@"); }
as_root_on() { (exec_as root "$@"); }

# --- The plan.

# The name of the cluster that the functions work on, which is also that of its plan's folder.
cluster=plan
# The lines that follow the list of hosts, and further keys of single hosts.
settings=()
declare -A more_keys=()

archive() { echo "$work/$cluster-archive"; }
# plan [FLAG...]: plans the hosts, which are listed by name.
plan() {
    local host
    [ -e "$work/$cluster.json" ] || install -d -o sextant -g sextant "$(archive)"
    {
        echo "archive = \"$(archive)\""
        echo "hosts = ["
        for host in "${hosts[@]}"; do echo "  { name = \"$host\", zone = ${host:2:1}${more_keys[$host]:-} },"; done
        echo "]"
        printf '%s\n' "${settings[@]}"
    } > "$work/$cluster.toml"
    command sextant deploy plan "$work/$cluster.toml" --dir "$work/$cluster" --output json "$@" > "$work/$cluster.json"
    [ -e "$work/certificate" ] || cp -r "$work/$cluster/certs/${hosts[0]}" "$work/certificate"
}
install_hosts() {
    local host
    for host in "$@"; do as_root_on "$host" sh "$work/$cluster/hosts/$host/install" --no-start; done
}
planned() { jq -r "$@" "$work/$cluster.json"; }
# running ROLE [ZONE]: lists the hosts that have a role.
running() { planned ".hosts[] | select((.roles | index(\"$1\")) and .az == ${2:-.az}) | .name"; }
roles_of() { planned ".hosts[] | select(.name == \"$1\") | .roles[]"; }

# Runs an administration command outside the hosts.
sextant() { command sextant "$@" --meta "$(planned .meta)" --tls-dir "$work/certificate"; }
# All hosts share this machine's disk, whose free space is not what is tested.
healthy() { sextant health --disk-free 1; }
sql() { timeout 120 psql -X -qAt -v ON_ERROR_STOP=1 -c "$1"; }

# longest_wait SINCE: reads the logs that pgbench has written to $work/latencies.*, from a Unix time on. Prints the milliseconds of the
# longest transaction or, if that is longer, of the longest time without a commit, which includes reconnecting.
longest_wait() {
    sort -k5,5n -k6,6n "$work"/latencies.* | awk -v since="$1" '$5 >= since {
        at = $5 * 1000 + $6 / 1000
        if (last && at - last > most) most = at - last
        if ($3 / 1000 > most) most = $3 / 1000
        last = at
    } END { printf "%d\n", most }'
}

# --- Services.

# If this is set, a service that exits is started again, as its unit says.
restarts=''

# unit_key KEY ROLE HOST
unit_key() { sed -n "s/^$1=//p" "$work/$3/etc/systemd/system/sextant-$2.service"; }
# command_of ROLE HOST: prints the command of a unit, with the host's variables filled in.
command_of() {
    local command name value
    command=$(unit_key ExecStart "$1" "$2")
    while IFS='=' read -r name value; do
        command=${command//"\${$name}"/$value}
    done < <(grep -v '^#' "$work/$2/etc/sextant/host.env")
    echo "$command"
}

# start_service ROLE HOST [COMMAND]: starts a unit unless it runs. The file $work/HOST/environment may list variables for it.
start_service() {
    local state=$work/$2/$1 folder words variables=()
    [ ! -e "$state.wanted" ] || return 0
    for folder in $(unit_key StateDirectory "$1" "$2"); do install -d -o sextant -g sextant -m 700 "$work/$2/var/lib/$folder"; done
    [ ! -e "$work/$2/environment" ] || mapfile -t variables < "$work/$2/environment"
    read -ra words <<< "${3:-$(command_of "$1" "$2")}"
    supervise "$1" "$2" "$(unit_key RestartPreventExitStatus "$1" "$2")" "${variables[@]}" "${words[@]}"
}

# supervise NAME HOST FINAL_EXIT_CODE COMMAND...: runs a command in the background until `stop`.
supervise() {
    local state=$work/$2/$1 code
    touch "$state.wanted"
    : > "$state.pid"
    while [ -e "$state.wanted" ]; do
        exec_as sextant "$2" "${@:4}" &
        echo $! > "$state.pid"
        code=0
        wait $! || code=$?
        : > "$state.pid"
        if [[ -z $restarts || $code == "$3" || ! -e $state.wanted ]]; then break; fi
        sleep 1
    done >> "$state.log" 2>&1 &
    echo $! > "$state.supervisor"
}

# stop SIGNAL NAME HOST: sends the signal and waits for the process to exit.
stop() {
    local state=$work/$3/$2 pid signalled='' limit=$((SECONDS + 60))
    [ -e "$state.wanted" ] || return 0
    rm "$state.wanted"
    while kill -0 "$(< "$state.supervisor")" 2> /dev/null; do
        pid=$(< "$state.pid")
        if [[ -n $pid && $pid != "$signalled" ]]; then
            kill "-$1" "$pid" 2> /dev/null || true
            signalled=$pid
        fi
        [ $SECONDS -lt $limit ] || fail "the $2 on $3 does not stop"
        sleep 0.05
    done
}
