# shellcheck shell=bash disable=SC2154,SC2034,SC2016
# The scenarios of deploy/runbooks for docs/operations/backup.md.

excuse "backup.md: Enabling backups" 'archive = ' "The plan writes these keys, and the slice s3 tests an archive in a bucket."
excuse "backup.md: Point-in-time recovery" 'sextant dev ' "It is about sextant dev. The scenario whole-cluster restores on planned hosts."

example_time="2026-12-20 22:15:00"

# run_example [EXAMPLE VALUE]...: runs the next command. The page's examples omit the cluster and its archive, so this adds them.
run_example() {
    local words
    take_command "$@"
    read -ra words <<< "${taken%% #*}"
    taken=${words[*]}
    if has_flag "$work/bin/sextant" "${words[@]:1:2}" meta; then taken+=' $META'; fi
    type_in "$operator" "$taken"' --archive "$ARCHIVE"'
    command_done
}

scenario clones "backup.md: Cloning a volume" "backup.md: Querying past data" "backup.md: Named restore points" "backup.md: Verifying backups"
play_clones() {
    local before
    begin
    mark_time
    before=$(now)
    run_example
    run_example "--to test" "--to earlier" "$example_time" "$TIME"
    start_command test 127.0.0.1:6001 db01:6001 127.0.0.1:6002 db01:6002 "--meta HOST:PORT" '$META --config /etc/sextant/engine.toml'
    PGHOST=db01 PGPORT=6001 has_rows_before "$before"
    stop TERM test db01
    in_volume earlier is_as_of "$moment"

    take_command "$example_time" "$TIME" "accounts WHERE id = 7" "ledger ORDER BY id"
    psql -XqAt -v ON_ERROR_STOP=1 <<< "$taken" > "$work/past"
    command_done
    cmp "$work/past" "$work/ledger" || fail "the past differs from the clone of that time"

    before=$(now)
    run_example
    moment=$(now)
    commits_go_on
    run_example
    printed "before release 7"
    run_example
    in_volume old has_rows_before "$before"
    [ -z "$(comm -12 <(rows_after "$moment") "$work/ledger")" ] || fail "the restore point has later commits"
    run_example

    run_example
    printed main
    run_example
    recovered
}

has_table() { [ "$(sql "SELECT to_regclass('$1') IS NOT NULL")" = "$2" ]; }

scenario rewind "backup.md: Rewinding a volume"
play_rewind() {
    begin
    mark_time
    stop_client
    sql "CREATE TABLE later ()"
    run_example 10m "'$TIME'"
    has_rows_before "$(now)"
    run_example 10m "'$TIME'"
    eventually "the earlier state is served" has_table later f
    is_as_of "$moment"
    run_example
    eventually "the later state is served" has_table later t
    start_client
    recovered
}

scenario salvage "backup.md: Salvaging a volume"
play_salvage() {
    local host
    begin
    stop_client
    eventually "all copies are equal" sextant verify
    each stop TERM engine
    for host in db01 db11; do stop KILL segment $host; done
    for host in db01 db11; do
        empty segment $host
        empty segment-2 $host
        start_service segment $host
    done
    diagnosed no_read_quorum main
    eventually "six storage nodes run" has_live_nodes 6
    run_example
    printed "MAY BE LOST"
    run_example
    in_volume saved has_rows_before "$(now)"
}

scenario removal "backup.md: Removing data from the archive" "backup.md: Who needs an archive"
play_removal() {
    begin
    archive_now
    run_example
    type_in db01 'sextant clone main --to old --archive "$ARCHIVE" $META'
    in_volume old eventually "the clone is changed" sql "DELETE FROM ballast"
    type_in db01 'sextant volume drop old --yes --archive "$ARCHIVE" $META'
    run_example
    run_example
    type_in db01 'sextant clone main --to dependent --archive "$ARCHIVE" $META'
    run_example
    printed dependent
    type_in db01 'sextant history verify --archive "$ARCHIVE"'
    moment=$(now)
    archive_now
    type_in db01 'sextant restore main --to restored --no-endpoint --archive "$ARCHIVE" $META'
    in_volume restored has_rows_before "$moment"
    recovered
}
