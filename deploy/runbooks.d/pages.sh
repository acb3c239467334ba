# shellcheck shell=bash disable=SC2154
# Reads the code blocks of the manual for deploy/runbooks, runs their commands, and checks that none is left out. A section is named
# "PAGE: HEADING". Each line of a shell block is one command, and so is a whole block in another language.

scenarios=()
declare -A scenario_of=() excuses=()
# scenario NAME SECTION...: declares that the function play_NAME runs all commands of these sections, in the order of the page.
scenario() {
    local section
    scenarios+=("$1")
    for section in "${@:2}"; do scenario_of[$section]=$1; done
}
# excuse SECTION BEGINNING REASON: declares that no scenario runs the block which begins with this text.
excuse() { excuses[$1$'\t'$2]=$3; }

# The section, the block's number and the text of each command.
sections=() blocks=() commands=()
declare -A is_found=()

# add_block SECTION LANGUAGE LINE...
add_block() {
    local section=$1 key line lines=("${@:3}") block=${#commands[@]}
    for key in "${!excuses[@]}"; do
        if [[ $section$'\t'$3 == "$key"* ]]; then
            is_found[$key]=1
            return
        fi
    done
    [ -n "${scenario_of[$section]:-}" ] || fail "no scenario runs the block under \"$section\" that begins with: $3"
    is_found[$section]=1
    [ "$2" = sh ] || lines=("$(printf '%s\n' "${lines[@]}")")
    for line in "${lines[@]}"; do
        sections+=("$section") blocks+=("$block") commands+=("$line")
    done
}

read_page() {
    local line heading='' language lines
    while read -r line; do
        case $line in
            '## '*) heading=${line#'## '} ;;
            '```'*)
                language=${line#'```'} lines=()
                while read -r line && [ "$line" != '```' ]; do
                    [[ -z $line || $line == '#'* ]] || lines+=("$line")
                done
                add_block "$1: $heading" "$language" "${lines[@]}"
                ;;
        esac
    done < <(sed -e ':more' -e '/\\$/ { N; s/\\\n//; b more }' "$root/docs/operations/$1")
}

check_pages() {
    local key
    for key in "${!scenario_of[@]}" "${!excuses[@]}"; do
        [ -n "${is_found[$key]:-}" ] || fail "the manual no longer has the block of \"${key/$'\t'/: }\""
    done
}

# --- Running the commands of one scenario.

# The numbers of the commands that have yet to run.
queue=()
queue_commands() {
    local n
    for n in "${!commands[@]}"; do
        if [ "${scenario_of[${sections[n]}]}" = "$1" ]; then queue+=("$n"); fi
    done
}
check_all_ran() { [ ${#queue[@]} = 0 ] || fail "the scenario has not run this command of the manual: ${commands[queue[0]]}"; }

# take_command [EXAMPLE VALUE]...: sets $taken to the next command, with values in the place of the page's examples.
take_command() {
    [ ${#queue[@]} -gt 0 ] || fail "the manual has fewer commands than the scenario runs"
    taken=${commands[queue[0]]}
    while [ $# -gt 0 ]; do
        [[ $taken == *"$1"* ]] || fail "the manual's command no longer has \"$1\": $taken"
        taken=${taken/"$1"/"$2"}
        shift 2
    done
}
command_done() { queue=("${queue[@]:1}"); }

# The host on which the operator works, and the variables that the operator has set besides META and ARCHIVE.
operator=db01 variables=()
meta_flags() { echo "--meta $(planned .meta) --tls-dir /etc/sextant/tls"; }
# type_in HOST COMMAND: runs a line of shell as the user sextant, and leaves its output in $work/printed.
type_in() {
    say "$1\$ $2"
    on "$1" "META=$(meta_flags)" "ARCHIVE=$(archive)" "${variables[@]}" timeout 300 bash -euo pipefail -c "$2" > "$work/printed" 2>&1 && return
    cat "$work/printed" >&2
    return 1
}
printed() { grep -q -- "$1" "$work/printed" || fail "the command has not printed \"$1\", but: $(cat "$work/printed")"; }

# Runs the next command. If it fails, it stays the next one.
run_command() {
    take_command
    type_in "$operator" "$taken" && command_done
}
# Runs the rest of the current block.
run_block() {
    take_command
    local block=${blocks[queue[0]]}
    while [[ ${#queue[@]} -gt 0 && ${blocks[queue[0]]} == "$block" ]]; do run_command || return; done
}
# start_command NAME [EXAMPLE VALUE]...: starts the next command, which is a server.
start_command() {
    take_command "${@:2}"
    say "$operator\$ $taken &"
    supervise "$1" "$operator" 2 "META=$(meta_flags)" "${variables[@]}" bash -euc "exec $taken"
    command_done
}
