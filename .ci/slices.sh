# shellcheck shell=bash
# The slices of .ci/long, in the order of its table. A slice that leaves a check out prints a line with "SKIPPED:", and does not pass.
# .ci/long defines $target and `slice`, and calls the functions by name.
# shellcheck disable=SC2154,SC2317

# shellcheck source=.ci/debian.sh
. .ci/debian.sh
last_release=$(cat .ci/last-release)
releases=(3bb25bb d182b5f 49d38ac8 "$last_release")
sextant=$target/release/sextant fire=$target/release/sextant-fire simulator=$target/release/sextant-sim

build_nothing() { :; }
# `--workspace` selects the same dependency features as .ci/run, which avoids a rebuild.
build_tests() {
    .ci/run --install
    cargo test --workspace --no-run
    # Cargo builds a program for the tests only if its own package has integration tests.
    cargo build --workspace --bin sextant-fire --test it
}
build_release() { cargo build --release -p sextant -p sextant-fire -p sextant-sim; }
build_release_and_tests() {
    build_release
    build_tests
}
build_release_tests() {
    .ci/run --install
    cargo test --release --workspace --no-run
}
build_dist() { cargo build --locked --profile dist -p sextant --features clouds; }
build_dist_and_tests() {
    build_dist
    build_tests
}
build_from_git() { .ci/installed --git --build; }
build_features() { cargo clippy --workspace --all-targets --all-features; }
build_fuzzers() {
    command -v cargo-fuzz > /dev/null || cargo install --locked cargo-fuzz
    fuzz build
    cargo build --workspace --bin seeds --test it
}
build_last_release() {
    mkdir -p "$target/$last_release"
    git archive "$last_release" | tar -x -C "$target/$last_release"
    (cd "$target/$last_release" && cargo build --release --locked -p sextant --target-dir target)
    build_release
}
# build_earlier COMMIT: builds a release without optimisation, which is quickest. The releases share their compiled dependencies.
build_earlier() {
    local folder=$target/earlier
    [ ! -x "$folder/sextant-$1" ] || return 0
    rm -rf "$folder/source"
    mkdir -p "$folder/source"
    # The files get the present time, or cargo would reuse the crates of another release.
    git archive "$1" | tar -xm -C "$folder/source"
    (cd "$folder/source" && env -u RUSTC_WORKSPACE_WRAPPER RUSTFLAGS='-Copt-level=0 -Cdebuginfo=0' CARGO_INCREMENTAL=0 \
        cargo build --locked -p sextant --target-dir "$folder")
    mv "$folder/debug/sextant" "$folder/sextant-$1"
}
build_all_releases() {
    local release
    for release in "${releases[@]}"; do build_earlier "$release"; done
    build_tests
}

# Ends the slice as skipped unless these programs are installed.
require() {
    local program
    for program in "$@"; do
        command -v "$program" > /dev/null || { echo "SKIPPED: $program is not installed" && exit 0; }
    done
}
as_root() {
    [ "$(id -u)" -eq 0 ] || { echo "SKIPPED: this slice needs root" && exit 0; }
    "$@"
}

# tests CARGO_ARGUMENT... -- TEST_ARGUMENT...: runs tests of the long tier. Some of them measure speed, so they run one at a time.
tests() { SEXTANT_TEST_TIER=long cargo test --workspace --no-fail-fast "$@" --include-ignored --test-threads 1; }

# shard K N CARGO_ARGUMENT... -- TEST_ARGUMENT...: runs every Nth of the selected tests, from the Kth on.
shard() {
    local all argument binaries=()
    mapfile -t all < <(tests "${@:3}" --list | sed -n 's/: test$//p' | awk -v k="$1" -v n="$2" 'NR % n == k % n')
    [ ${#all[@]} -gt 0 ]
    for argument in "${@:3}"; do
        [ "$argument" != -- ] || break
        binaries+=("$argument")
    done
    tests "${binaries[@]}" -- --exact "${all[@]}"
}

# Runs the test binaries that no other slice names, so that a new one is not forgotten.
other_binaries() {
    local all
    mapfile -t all < <(cargo metadata --format-version 1 --no-deps | jq -r '[.packages[].targets[] | select(.kind == ["test"]).name]
        - ["answers", "it", "migration", "models", "server", "sql"] | unique[] | "--test=\(.)"')
    tests "${all[@]}" --
}

# with VARIABLE=VALUE COMMAND...: like `env`, for functions.
with() {
    export "${1?}"
    "${@:2}"
}

# Runs a command whose tests use PostgreSQL 18. They print SKIPPED if it cannot be installed.
with_postgres_18() {
    local folder
    if folder=$(install_postgres 18); then export PG18_BIN=$folder; fi
    "$@"
}

# Installs pg_cron from Debian and PostgreSQL 18 from conda-forge. The tests of a source that is still missing print SKIPPED.
migrations() {
    local sudo=()
    [ "$(id -u)" -eq 0 ] || sudo=(sudo -n)
    if [ ! -e /usr/lib/postgresql/15/lib/pg_cron.so ] && ! {
        "${sudo[@]}" apt-get update -qq \
            && "${sudo[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends postgresql-15-cron
    }; then
        echo "long: cannot install pg_cron" >&2
    fi
    RUST_TEST_NOCAPTURE=1 with_postgres_18 tests --test migration -- "$@"
}

# Checks the generator itself on PostgreSQL first. Releases before 15.20 have leaks that it finds.
tenants() {
    local minor
    minor=$(/usr/lib/postgresql/15/bin/postgres --version 2> /dev/null | sed -nE 's/^[^0-9]*15\.([0-9]+).*/\1/p') || true
    if [ "${minor:-20}" -ge 20 ]; then
        SEXTANT_TENANT_POSTGRES=1 tests --test answers -- generated_tenants
    else
        echo "SKIPPED: the generator's check on PostgreSQL needs 15.20 or later, not 15.$minor"
    fi
    tests --test answers -- generated_tenants
}

# Runs the tutorial, the clients and a minute of fault injection on an optimised program.
shipped() {
    export SEXTANT_PROGRAM=$1 SEXTANT_TEST_TIER=ci
    cargo test --workspace --test it -- tutorial:: --include-ignored
    cargo test --workspace --test clients -- --include-ignored
    "$target/debug/sextant-fire" --sextant "$1" --seconds 60
}

# with_processors N COMMAND...: every process of the command counts N processors, and sizes its threads and tables for them.
with_processors() {
    require cc
    cc -shared -fPIC -o "$target/long/processors.so" testing/testkit/src/faults/processors.c
    export LD_PRELOAD=$target/long/processors.so SEXTANT_TEST_PROCESSORS=$1
    "${@:2}"
}
# Runs the quick tier and a minute of fault injection.
quick_tests_and_fire() {
    local status=0
    cargo test --workspace --no-fail-fast --jobs 2 || status=$?
    "$target/debug/sextant-fire" --sextant "$target/debug/sextant" --seconds 60
    return "$status"
}

# Runs the README's test command while another process keeps one processor busy.
readme_tests() {
    sha256sum /dev/zero &
    busy=$!
    trap 'kill "$busy"' EXIT
    cargo test --release --workspace --no-fail-fast
}

earlier_releases() {
    local release
    for release in "${releases[@]}"; do .ci/earlier-release "$target/earlier/sextant-$release" "$target/debug/sextant"; done
}

fire_with_backups() {
    "$fire" --backups --seconds 180
    "$fire" --backups --tls --seconds 180 --seed 2
}
simulator_scenarios() {
    "$simulator" --scenarios
    "$simulator" --mutants
}
# fuzz COMMAND ARGUMENT...: runs cargo-fuzz, whose coverage instrumentation needs unstable options of the compiler.
fuzz() {
    RUSTC_BOOTSTRAP=1 cargo fuzz "$1" --fuzz-dir testing/fuzz --target-dir "$target/fuzz" --sanitizer none --codegen-units 16 "${@:2}"
}
# Runs each fuzz target for a minute. The corpus grows from run to run.
fuzzers() {
    local name all status=0
    "$target/debug/seeds" testing/fuzz/corpus
    all=$(cargo fuzz list --fuzz-dir testing/fuzz)
    for name in $all; do fuzz run "$name" -- -max_total_time=60 -timeout=30 -verbosity=0 -print_final_stats=1 || status=1; done
    return "$status"
}
systemd() {
    require debootstrap systemd-nspawn
    deploy/test-systemd "$sextant"
}
kubernetes() {
    require helm kubectl
    deploy/test-kubernetes "$sextant"
}

# Suites that others wrote.
for suite in asyncpg psycopg sqlalchemy django; do
    slice "suites-$suite" release .ci/suites "$sextant" "$suite"
done
for suite in isolation plpgsql contrib; do
    slice "postgres-suites-$suite" release .ci/postgres-suites "$sextant" "$suite"
done
for tool in pgloader duckdb migra check_postgres pgtap pg_partman redmine activerecord pgadmin geodjango geoalchemy gis_programs \
    {programs,regression}{15,18}; do
    slice "tools-$tool" release .ci/tools "$sextant" "$tool"
done
for clients in logins web-clients read-routing; do
    slice "$clients" release ".ci/$clients" "$sextant"
done
for mode in shapes bench; do
    slice "postgis-$mode" release .ci/postgis "$sextant" "$mode"
done
slice word-lists release .ci/word-lists "$sextant"
slice own-text release .ci/own-text "$sextant"

# What ships.
slice readme-tests release_tests readme_tests
slice shipped-release release_and_tests shipped "$sextant"
slice shipped-dist dist_and_tests shipped "$target/dist/sextant"
slice installed-path nothing .ci/installed
slice installed-git from_git .ci/installed --git
slice s3 dist .ci/packaged-s3 "$target/dist/sextant"
slice package release as_root .ci/packaged "$sextant"
slice rehearsal release as_root deploy/rehearse "$sextant"
slice growth release as_root deploy/rehearse-growth "$sextant"
slice runbooks release as_root deploy/runbooks "$sextant"
slice systemd release as_root systemd
slice kubernetes release as_root kubernetes
slice side-by-side last_release .ci/side-by-side "$target/$last_release/target/release/sextant" "$sextant"
slice rolling-upgrade last_release as_root deploy/rehearse --short --hosts 3 "$target/$last_release/target/release/sextant" "$sextant"
slice upgraded-archive last_release .ci/upgraded-archive "$target/$last_release/target/release/sextant" "$sextant"
slice earlier-releases all_releases earlier_releases
slice features features cargo clippy --workspace --all-targets --all-features -- --deny warnings

# Faults and load.
slice soak release "$sextant" bench soak --period-seconds 240
minutes=75 slice soak-hour release "$sextant" bench soak
slice simulator-1 release "$simulator" --seeds 0..500
slice simulator-2 release "$simulator" --seeds 500..1000
slice simulator-scenarios release simulator_scenarios
slice fire-kills release "$fire" --kills 100
slice fire-backups release fire_with_backups
# Any twelve consecutive seeds start with every disaster.
slice disasters-1 release .ci/disasters "$fire" "$target/disasters" {1..17}
slice disasters-2 release .ci/disasters "$fire" "$target/disasters" {18..34}
slice disasters-3 release .ci/disasters "$fire" "$target/disasters" {35..50}
slice router release "$fire" --switchovers 100 --kills 100
slice online-rewrite release .ci/online-rewrite "$sextant" 20
slice masking-bench release .ci/masking-bench "$sextant"
slice large-calls release_tests env SEXTANT_TEST_TIER=long SEXTANT_ARGUMENT_MIB=64 cargo test --release --workspace --test it large_calls
slice mutants tests .ci/models-bite
slice fuzzers fuzzers fuzzers
for n in 32 96; do
    slice "processors-$n" tests with_processors "$n" quick_tests_and_fire
done

# The long tier of the tests. Together these slices run each test once.
slice crash-points tests tests --lib -- faults::
for n in 1 2 3; do
    slice "units-$n" tests shard "$n" 3 --lib --bins -- --skip faults::
done
for n in 1 2 3 4; do
    slice "models-$n" tests shard "$n" 4 --test models --
done
for level in read_committed repeatable_read serializable; do
    slice "isolation-$level" tests tests --test server -- "isolation::append::run::$level"
done
for n in 1 2 3 4; do
    slice "isolation-schedules-$n" tests with "SEXTANT_SCHEDULES=$((60 * n - 60))..$((60 * n))" tests --test server -- isolation::schedules::
done
slice isolation-scripts tests tests --test server -- isolation:: --skip isolation::schedules:: \
    --skip append::run::read_committed --skip append::run::repeatable_read --skip append::run::serializable
slice server tests tests --test server -- --skip isolation::
for n in 1 2 3; do
    slice "queries-$n" tests with "SEXTANT_QUERY_SEEDS=$((200 * n - 200))..$((200 * n))" tests --test sql -- generated_statements
done
slice queries-indexed tests tests --test sql -- indexed_plans
slice sql tests tests --test sql -- --skip generated_statements --skip indexed_plans
for n in 1 2; do
    slice "routines-$n" tests with "SEXTANT_ROUTINE_SEEDS=$((2500 * n - 2492))..$((2500 * n + 8))" tests --test answers -- generated_routines
done
slice tenants tests tenants
slice calls tests with_postgres_18 tests --test answers -- generated_calls
slice dumps tests with_postgres_18 tests --test answers -- ::dumped
for condition in tiny_cache old_snapshot policy restart; do
    slice "crossing-$condition" tests tests --test answers -- "crossing::$condition"
done
for condition in replica routing websocket http pool branch switchover pairs; do
    for n in 1 2 3; do
        slice "crossing-$condition-$n" tests with "SEXTANT_CROSSING_PART=$n/3" tests --test answers -- "crossing::$condition"
    done
done
slice answers tests tests --test answers -- --skip ::dumped --skip crossing:: --skip generated_routines --skip generated_tenants \
    --skip generated_calls
for n in 1 2 3 4; do
    slice "migrations-$n" tests with "SEXTANT_MIGRATION_SEEDS=$((25 * n - 25))..$((25 * n))" migrations seeded::
done
slice migrations-18 tests with SEXTANT_POSTGRES_VERSION=18 with SEXTANT_MIGRATION_SEEDS=0..10 migrations seeded::
slice migrations-cases tests migrations --skip seeded::
for n in 1 2 3; do
    slice "benchmarks-$n" tests shard "$n" 3 --test it -- bench::
done
slice logical tests tests --test it -- logical::subscribing
slice every-second tests tests --test it -- every_second
slice masking tests tests --test it -- masking::
for n in 1 2 3 4; do
    slice "schema-diff-$n" tests with "SEXTANT_SEED=$n" tests --test it -- schema_diff::
done
slice processors-idle tests tests --test it -- many_processors::
slice borders-32-bits tests tests --test it -- borders:: --skip 128_tib
slice borders-128-tib tests tests --test it -- borders::a_volume_passes_128_tib
for n in {1..9}; do
    slice "cluster-$n" tests shard "$n" 9 --test it -- --skip bench:: --skip logical::subscribing --skip every_second \
        --skip many_processors:: --skip borders:: --skip masking:: --skip schema_diff::
done
slice other-binaries tests other_binaries
