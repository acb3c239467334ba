# shellcheck shell=bash
# Installs pgTAP with CREATE EXTENSION, and compares the output of its own tests with what they expect.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages postgresql-15-pgtap
unpack_source "$folder/pgtap" bookworm pgtap 1.2.0 '*/test'
add_extension pgtap
sql -c 'CREATE EXTENSION pgtap'
touch failures
for file in "$folder"/pgtap/test/sql/${ONLY:-*}.sql; do
    name=$(basename "$file" .sql)
    # These two assert on elapsed time.
    [[ $name != performs_* ]] || continue
    (cd "$folder/pgtap" && psql -Xaq < "$file") > "$name.out" 2>&1 || true
    # A test may have several correct outputs.
    for expected in "$folder/pgtap/test/expected/$name"{_?,}.out; do
        if diff "$expected" "$name.out" > "$name.diff" 2>&1; then continue 2; fi
    done
    echo "$name differs in $(grep -c '^[<>]' "$name.diff") lines" >> failures
done
expect_listed_failures < failures
echo "$(cat ./*.out | grep -c '^ok ') assertions hold"
