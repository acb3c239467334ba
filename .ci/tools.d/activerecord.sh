# shellcheck shell=bash
# Runs the tests of ActiveRecord 7.2's PostgreSQL adapter, from the source of Rails in Debian 13.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
# Debian 12's own ActiveRecord is not loaded. It brings the libraries that the newer one needs too.
install_packages ruby-activerecord ruby-pg ruby-bcrypt ruby-connection-pool
unpack_source "$folder/rails" trixie rails 2:7.2.2
createdb activerecord_unittest
createdb activerecord_unittest2
out=$PWD
cd "$folder/rails/activerecord"
# The files and tests that are left out name other hosts or sockets.
mapfile -t files < <(find test/cases/adapters/postgresql -name "${ONLY:-*}_test.rb" \
    ! -name dbconsole_test.rb ! -name postgresql_rake_test.rb | sort)
ARCONN=postgresql ruby -W0 -Itest -Ilib -I../activesupport/lib -I../activemodel/lib "${files[@]/#/-r./}" \
    -e '' -- --seed 1 --exclude '/#test_(re)?connection_error$/' > "$out/tests.log" 2>&1 || [ $? -eq 1 ]
sed -nE '/(Failure|Error):$/ { n; s/( \[.*)?:$//p }' "$out/tests.log" | expect_listed_failures
grep -E '^[1-9][0-9]* runs' "$out/tests.log"
