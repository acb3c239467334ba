#!/usr/bin/env bash
# Runs a server's init scripts in one shell, so that a sourced script can set variables for later ones.
# The first argument is a file that names the running script, and is empty at the end. The others are the scripts.
set -Eeo pipefail
sextant_progress=$1
sextant_scripts=("${@:2}")
set --

# Scripts that were written for the postgres image call this function by name.
docker_process_sql() {
    PGDATABASE=$POSTGRES_DB psql --no-psqlrc --no-password --set ON_ERROR_STOP=1 --username "$POSTGRES_USER" "$@"
}

for sextant_script in "${sextant_scripts[@]}"; do
    printf %s "$sextant_script" > "$sextant_progress"
    case $sextant_script in
        *.sh | *.sql | *.sql.gz | *.sql.xz | *.sql.zst) echo "running $sextant_script" ;;
        *) echo "ignoring $sextant_script, which is neither a shell script nor SQL" ;;
    esac
    case $sextant_script in
        *.sh)
            if [[ $(head -n 1 "$sextant_script") = *$'\r' ]]; then
                echo "$sextant_script has Windows line ends, which the shell cannot read. Save it with LF" >&2
                exit 1
            elif [ -x "$sextant_script" ]; then
                "$sextant_script"
            else
                # shellcheck source=/dev/null
                source "$sextant_script"
            fi
            ;;
        *.sql) docker_process_sql --file "$sextant_script" ;;
        *.sql.gz) gzip -dc "$sextant_script" | docker_process_sql ;;
        *.sql.xz) xz -dc "$sextant_script" | docker_process_sql ;;
        *.sql.zst) zstd -dc "$sextant_script" | docker_process_sql ;;
    esac
done
: > "$sextant_progress"
