# shellcheck shell=bash disable=SC2154,SC2034,SC2016
# The scenarios of deploy/runbooks for docs/operations/disasters.md. Each causes a disaster, and then does what the page's text says
# between its commands. Where hosts are lost, it also follows the steps that the plan prints.

scenario engines "disasters.md: All engines are lost"
play_engines() {
    begin
    each stop KILL engine
    diagnosed no_sql main
    variables+=(CONFIG=/etc/sextant/engine.toml LISTEN=db01:7001 HTTP=db01:7002)
    start_command spare
    commits_go_on
    has_rows_before "$(now)"
    each start_service engine
    recovered
}

member_addresses() { planned '.hosts[] | select(.member) | "\(.ip):5461"' | paste -sd ' '; }
has_no_copies() { sextant node list --output json | jq -e --argjson lost "[${1// /,}]" 'all(.[] | select(.id | IN($lost[])); .copies == 0)'; }

scenario zone-and-node "disasters.md: A zone and one more node are lost"
play_zone_and_node() {
    local lost
    begin
    lost="$(node_of db11 segment) $(node_of db11 segment-2) $(node_of db21 segment-2)"
    stop KILL segment db21
    lose_host db11
    empty segment-2 db21
    start_service segment db21
    diagnosed no_write_quorum main
    add_host 1 2
    replan "sextant node remove" --lost
    variables+=("MEMBERS=$(member_addresses)" "LOST=$lost")
    run_block
    eventually "every group has six copies" has_no_copies "$lost"
    run_block
    follow_steps_until ""
    recovered
}

scenario old-folders "disasters.md: A storage node starts from an old folder"
play_old_folders() {
    local host node nodes=()
    begin
    for host in db01 db11; do
        stop TERM segment $host
        copy_away segment $host
        copy_away segment-2 $host
        start_service segment $host
        nodes+=("$(node_of $host segment)" "$(node_of $host segment-2)")
    done
    commits_go_on
    stop_client
    # The two intact copies then have every commit, so the page promises no loss.
    eventually "all copies are equal" sextant verify
    for host in db01 db11; do stop KILL segment $host; done
    for host in db01 db11; do
        copy_back segment $host
        copy_back segment-2 $host
        start_service segment $host
    done
    for node in "${nodes[@]}"; do diagnosed stale_folder "node $node at"; done
    each stop TERM engine
    take_command
    for node in "${nodes[@]}"; do
        # Once three copies count, the other folders catch up by themselves, possibly between the check and the command.
        if has_finding problems stale_folder "node $node at" > /dev/null; then
            type_in db01 "NODE=$node; $taken" || printed "storage node $node has reported no stale copies"
        fi
    done
    command_done
    eventually "health names no old folder" lacks_finding stale_folder
    each start_service engine
    start_client
    recovered
}
lacks_finding() { ! has_finding problems "$1" ""; }

# Starts the rebuilt member, and the others with empty folders.
start_rebuilt_group() {
    local host
    start_service meta "$operator"
    for host in "${hosts[@]}"; do
        [ "$host" != "$operator" ] || continue
        empty meta "$host"
        start_service meta "$host"
    done
    # This needs the group, unlike the commits of a writer that still runs.
    eventually "the group accepts a change" sextant volume protect main
}

scenario one-member "disasters.md: One metadata member survives"
play_one_member() {
    begin
    stop KILL meta db01
    stop KILL meta db11
    diagnosed no_metadata_leader
    commits_go_on
    stop TERM meta db21
    operator=db21 variables+=(CONFIG=/etc/sextant/meta.toml)
    run_block
    printed "6 of 6 reported"
    start_rebuilt_group
    recovered
}

scenario no-member "disasters.md: No metadata member survives"
play_no_member() {
    encrypt
    begin
    each stop KILL meta
    each empty meta
    diagnosed no_metadata_leader
    commits_go_on
    # Earlier plans left these keys to the unit.
    sed -i -E '/^(id|listen|http) =/d' "$work/db11/etc/sextant/meta.toml"
    operator=db11 variables+=(CONFIG=/etc/sextant/meta.toml)
    run_block
    start_rebuilt_group
    recovered
}

scenario old-metadata "disasters.md: The metadata is restored from an old copy"
play_old_metadata() {
    begin
    each stop TERM meta
    each copy_away meta
    each start_service meta
    eventually "the volume gets more groups" sql "CREATE TABLE more AS TABLE ballast"
    each stop KILL meta
    each copy_back meta
    each start_service meta
    diagnosed old_metadata
    each stop TERM meta
    # Root may run the command too, and must leave a folder that the service can use.
    take_command
    as_root_on db01 CONFIG=/etc/sextant/meta.toml "ARCHIVE=$(archive)" bash -euc "$taken"
    command_done
    start_rebuilt_group
    recovered
    [ "$(sql "SELECT count(*) FROM more")" = 3000 ] || fail "the groups that the old metadata lacked are lost"
}

scenario two-hosts "disasters.md: Fewer than three copies survive"
play_two_hosts() {
    local lost node salvage
    begin
    lost=("$(node_of db01 segment)" "$(node_of db01 segment-2)" "$(node_of db21 segment)" "$(node_of db21 segment-2)")
    # A commit that only the lost copies have may be lost. The survivors have all that were acknowledged before they were compared.
    moment=$(now)
    eventually "all copies are equal" sextant verify
    commits_go_on
    lose_host db01
    lose_host db21
    diagnosed no_metadata_leader
    stop_client
    forget_since "$moment"
    add_host 0 2
    add_host 2 2
    replan "sextant salvage" --lost
    diagnosed no_read_quorum main
    eventually "six storage nodes run" has_live_nodes 6
    run_block
    printed "MAY BE LOST"
    run_block
    follow_steps_until "before-salvage"
    start_client
    commits_go_on
    salvage=$(sextant volume list --output json | jq -r '.. | strings | select(startswith("main.before-salvage-"))')
    type_in "$operator" "sextant volume drop $salvage --yes --no-wait \$META"
    for node in "${lost[@]}"; do type_in "$operator" "sextant node remove $node \$META"; done
    follow_steps_until ""
    recovered
}
has_live_nodes() { sextant node list --output json | jq -e "map(select(.alive)) | length == $1"; }

scenario snapshot "disasters.md: All disks return to a snapshot"
play_snapshot() {
    local folder snapshot archived
    begin
    stop_client
    each stop_host KILL
    for folder in meta segment segment-2; do each copy_away $folder; done
    snapshot=$(now)
    each start_host
    start_client
    commits_go_on
    stop_client
    archive_now
    archived=$(now)
    each stop_host KILL
    diagnosed no_metadata_leader
    for folder in meta segment segment-2; do each copy_back $folder; done
    each start_host
    is_as_of "$snapshot"
    # Nothing is left to repair, so this is a notice.
    eventually "health mentions the new timeline" has_finding notices new_timeline ""
    run_block
    in_volume abandoned has_rows_before "$archived"
    sextant volume drop abandoned --yes > /dev/null
    forget_since "$snapshot"
    start_client
    recovered
}

# set_clock SECONDS: overwrites the offset in place, because the processes have mapped its file.
set_clock() { perl -e 'print pack "q", shift' -- "$1" 1<> "$work/offset"; }

scenario clock "disasters.md: A clock is wrong"
play_clock() {
    plan_hosts 1
    cc -shared -fPIC -o "$work/clock.so" "$root/testing/testkit/src/faults/clock.c"
    set_clock 0
    printf '%s\n' "LD_PRELOAD=$work/clock.so" "SEXTANT_TEST_CLOCK=$work/offset" > "$work/db11/environment"
    begin
    [ "$(writer)" = db11 ] || sextant instance switchover --to db11 > /dev/null
    set_clock 86400
    diagnosed clock_skew db11
    # The agreed time is only as exact as a round trip to the members, so no commit may be near the time that is restored.
    commits_go_on
    stop_client
    sleep 2
    moment=$(now) TIME=$(date -u '+%F %T.%6N+00')
    sleep 2
    start_client
    commits_go_on
    set_clock 0
    archive_now
    run_block
    printed main
    PGOPTIONS="-c sextant.as_of=${TIME/ /T}" is_as_of "$moment"
    recovered
}
writer() { sextant instance list --output json | jq -r '.[] | select(.role == "writer") | .instance'; }

# Adds about 2 MiB, which cannot be compressed, to the table big.
load_noise() {
    sql "CREATE TABLE IF NOT EXISTS big (noise bytea); INSERT INTO big SELECT substr(noise, n % 16 * 992 + 1, 992)
        FROM (SELECT string_agg(sha256(i::text::bytea), '') AS noise FROM generate_series(1, 496) i) once, generate_series(1, 2000) n"
}
load_until_gap() { load_noise && load_noise && has_finding problems archive_gap ""; }

scenario archive-gap "disasters.md: The archive lacks log"
play_archive_gap() {
    settings+=("segment.archive_hold_bytes = 8388608")
    begin
    archive_now
    chmod 0 "$(archive)"
    diagnosed archive_away
    eventually "the nodes free log that is not archived" load_until_gap
    diagnosed archive_gap
    chmod 755 "$(archive)"
    moment=$(now)
    eventually "the present can be restored" run_block
    diagnosed past_archive_gap
    recovered past_archive_gap
    type_in db01 'sextant clone main --to copy --restore-point "after the gap" --archive "$ARCHIVE" $META'
    in_volume copy has_rows_before "$moment"
}

load_until_full() { ! load_noise 2> "$work/refusal" && grep -i "disk\|space" "$work/refusal"; }

scenario full-disks "disasters.md: Disks are full"
play_full_disks() {
    plan_hosts 1
    each small_disk 64 segment
    each small_disk 64 segment-2
    begin
    eventually "the volume is full" load_until_full
    diagnosed disk_full
    has_rows_before "$(now)"
    variables+=("URL=$(planned .url)?sslmode=verify-full&sslrootcert=/etc/sextant/tls/ca.crt" "PGPASSWORD=$PGPASSWORD" TABLE=big)
    run_block
    eventually "there is room for new rows" load_noise
    sql "DROP TABLE big"
    recovered
}

scenario hung-disk "disasters.md: A disk hangs"
play_hung_disk() {
    local node folder
    settings+=("meta.replace_after_s = 10")
    more_keys[db11]=", drives = ['/var/lib/sextant/segment', '/var/lib/sextant/segment-2', '/var/lib/sextant/spare']"
    plan_hosts 1
    for folder in segment segment-2; do small_disk 200 $folder db11; done
    begin
    # A node that has registered late may have no copy, but then the other two have.
    folder=segment
    if has_no_copies "$(node_of db11 $folder)" > /dev/null; then folder=segment-2; fi
    node=$(node_of db11 $folder)
    frozen=("$(data_of db11 $folder)")
    fsfreeze --freeze "${frozen[0]}"
    diagnosed disk_hung "node $node at"
    commits_go_on
    eventually "its copies are replaced" has_no_copies "$node"
    variables+=("NODE=$node")
    run_block
    recovered
}

# overwrite FILE BLOCK COUNT: fills blocks of 4 KiB with noise.
overwrite() { dd if=/dev/urandom of="$1" bs=4096 seek="$2" count="$3" conv=nocreat,notrunc,fsync status=none; }
has_repaired() {
    curl -sS --max-time 10 --noproxy '*' --cacert "$work/certificate/ca.crt" --cert "$work/certificate/node.crt" --key "$work/certificate/node.key" \
        "https://$1:5481/metrics" | grep '^sextant_segment_damage_repaired_total.* [1-9]'
}
repairs_damage() { overwrite "$(data_of "$1" segment)/pages.sxp" 0 512 && sleep 3 && type_in db01 "$taken" && has_repaired "$1"; }

scenario damage "disasters.md: Stored data is damaged"
play_damage() {
    local node
    settings+=("meta.replace_after_s = 10")
    begin
    stop_client
    # A node turns its log into pages only once it is quiet, and damage before then hits unused space.
    take_command
    eventually "the node has repaired pages" repairs_damage db21
    run_block
    start_client
    commits_go_on

    # Damage that is repaired at once is no finding, unlike damage that a node finds at its start.
    node=$(node_of db11 segment)
    eventually "the node has a checkpoint" test -e "$(data_of db11 segment)/checkpoint.sxc"
    stop KILL segment db11
    overwrite "$(data_of db11 segment)/checkpoint.sxc" 0 1
    start_service segment db11
    diagnosed disk_hung "checkpoint.sxc is damaged"
    stop TERM segment db11
    empty segment db11
    start_service segment db11
    eventually "its copies are replaced" has_no_copies "$node"
    type_in db01 "sextant node remove $node \$META"
    recovered
}

scenario lost-archive "disasters.md: The archive is lost"
play_lost_archive() {
    begin
    archive_now
    mv "$(archive)" "$work/lost"
    install -d -o sextant -g sextant "$(archive)"
    diagnosed archive_away
    run_block
    moment=$(now)
    eventually "backups work again" type_in db01 'sextant clone main --to copy --archive "$ARCHIVE" $META'
    in_volume copy has_rows_before "$moment"
    sextant volume drop copy --yes > /dev/null
    recovered
}

# A statement that a client may run is no fault, so `sextant health` has nothing to report.
scenario mistake "disasters.md: Data is deleted by mistake"
play_mistake() {
    local aside
    begin
    mark_time
    stop_client
    sql "DROP TABLE ballast"
    variables+=("TIME=$TIME")
    run_block
    eventually "the table is back" sql "TABLE ballast LIMIT 1"
    is_as_of "$moment"
    aside=$(sextant volume list --output json | jq -r '.. | strings | select(startswith("main.before-rewind-"))')
    in_volume "$aside" eventually "the volume that was set aside is read" read_ledger
    [ -z "$(comm -23 <(rows_before "$(now)") "$work/ledger")" ] || fail "$aside lacks later commits"
    forget_since "$moment"
    start_client
    recovered
}

scenario whole-cluster "disasters.md: The whole cluster is lost"
play_whole_cluster() {
    local host zone minute=60000000
    encrypt
    begin
    # Nothing hurries the archive here, so this tests the page's bound on the loss.
    eventually "rows are older than a minute" has_commit_after $(($(now) + minute))
    moment=$(($(now) - minute))
    for host in "${hosts[@]}"; do lose_host "$host"; done
    diagnosed no_metadata_leader
    stop_client
    forget_since $moment
    for zone in 0 1 2; do add_host $zone 2; done
    replan "sextant restore" --lost
    eventually "six storage nodes run" has_live_nodes 6
    variables+=(NAME=main)
    run_block
    follow_steps_until ""
    start_client
    recovered
}

# Starts a second cluster that follows the first, as docs/operations/deployment.md describes it.
begin_two_regions() {
    local source
    begin
    source=$(planned .meta)
    mkdir -p "$work/follower/certs"
    cp "$work"/plan/certs/ca.{crt,key} "$work/follower/certs"
    cp "$work"/plan/{http-token,superuser-password} "$work/follower"
    archive_now
    cluster=follower
    plan_hosts 2
    each start_service meta
    each start_service segment
    eventually "six storage nodes run" has_live_nodes 6
    type_in db02 "sextant region follow main --from $source --archive $work/plan-archive \$META"
    each start_host
    eventually "the follower is healthy" healthy
}
has_row() { [ "$(sql "SELECT count(*) FROM ledger WHERE id = $1")" = 1 ]; }
# Sets a bound on loss of zero, and waits until the follower has a commit that was made under it.
bound_loss() {
    cluster=plan sextant region bound main 0s > /dev/null
    mark_time
    PGHOST=db02 PGPORT=5432 eventually "the follower has caught up" has_row "$(rows_after "$moment" | head -1)"
}

scenario writing-region "disasters.md: The writing region is lost"
play_writing_region() {
    local host
    begin_two_regions
    bound_loss
    for host in db01 db11 db21; do lose_host $host; done
    diagnosed region_lags main
    operator=db02
    run_block
    use_routers
    recovered
}

scenario following-region "disasters.md: The following region is lost"
play_following_region() {
    local host
    begin_two_regions
    bound_loss
    for host in "${hosts[@]}"; do lose_host "$host"; done
    cluster=plan hosts=(db01 db11 db21)
    diagnosed region_bound main
    run_command
    commits_go_on
    diagnosed region_lags main
    run_command
    recovered
}
