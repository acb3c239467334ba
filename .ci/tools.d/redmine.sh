# shellcheck shell=bash
# Installs Redmine with its migrations and default data, and uses it over HTTP.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
# With dbconfig-no-thanks, the package does not set up a database of its own.
install_packages dbconfig-no-thanks redmine-pgsql redmine curl jq
createdb redmine
# A copy keeps the instance's files out of the system's folders.
tar -chC /usr/share/redmine --ignore-failed-read --exclude={./instances,Gemfile.lock,database.yml} . | tar -x
mkdir -p instances/default/{config,log,tmp}
echo "production: {adapter: postgresql, host: $PGHOST, port: $PGPORT, database: redmine}" \
    | tee config/database.yml > instances/default/config/database.yml
echo 'production: {email_delivery: {delivery_method: ":test", perform_deliveries: false}}' \
    > instances/default/config/configuration.yml
echo "$SRANDOM$SRANDOM$SRANDOM$SRANDOM" > instances/default/config/secret_key.txt
printf 'gem "%s"\n' pg webrick > Gemfile.local
export RAILS_ENV=production REDMINE_LANG=en PGDATABASE=redmine
bundle install --local --quiet
bundle exec rake db:migrate > migrate.log
bundle exec rake redmine:load_default_data
expect "$(find db/migrate -name '*.rb' | wc -l)" sql -c 'SELECT count(*) FROM schema_migrations'
sql -c "INSERT INTO settings (name, value) VALUES ('rest_api_enabled', '1')" \
    -c 'UPDATE users SET must_change_passwd = false'
bundle exec rackup -s webrick -E production -o 127.0.0.1 -p "$tool_port" > server.log 2>&1 &
site=http://127.0.0.1:$tool_port
wait_until curl -s "$site"

# send STATUS METHOD PATH JSON
send() {
    expect "$1" curl -sS -u admin:admin -o reply.json -w '%{http_code}' \
        -X "$2" "$site/$3.json" --json "${4:-}"
}
get() { curl -fsSg -u admin:admin "$site/$1" | jq -c "$2"; }
send 201 POST projects '{"project": {"name": "Ferries", "identifier": "ferries"}}'
send 201 POST projects '{"project": {"name": "Docks", "identifier": "docks", "parent_id": 1}}'
send 201 POST users '{"user": {"login": "ada", "firstname": "A", "lastname": "L", "mail": "a@example.org"}}'
send 201 POST projects/1/memberships "$(jq '{membership: {user_id: .user.id, role_ids: [3]}}' reply.json)"
send 422 POST users '{"user": {"login": "ADA", "firstname": "A", "lastname": "L", "mail": "A@example.org"}}'
expect 2 jq '.errors | map(select(test("already been taken"))) | length' reply.json
send 201 POST projects/1/versions '{"version": {"name": "Summer"}}'
send 201 POST issues '{"issue": {"project_id": 1, "subject": "Paint the hull", "fixed_version_id": 1}}'
for side in port starboard; do
    send 201 POST issues \
        '{"issue": {"project_id": 1, "subject": "'$side'", "parent_issue_id": 1, "estimated_hours": 4}}'
done
send 201 POST issues/2/relations '{"relation": {"issue_to_id": 3, "relation_type": "blocks"}}'
send 204 PUT issues/2 '{"issue": {"status_id": 5, "notes": "The HULL is now blå."}}'
send 201 POST time_entries '{"time_entry": {"issue_id": 2, "hours": 2.5, "activity_id": 9}}'
send 201 PUT projects/1/wiki/Wiki '{"wiki_page": {"text": "Colours"}}'
send 204 PUT projects/1/wiki/Wiki '{"wiki_page": {"text": "Colours of the hull"}}'
expect '[50,8,2.5]' get issues/1.json '.issue | [.done_ratio, .total_estimated_hours, .total_spent_hours]'
expect '[1,3]' get 'issues.json?status_id=o&sort=total_spent_hours:desc' '[.issues[].id]'
expect '["issue","issue-closed","wiki-page"]' get 'search.json?q=hull' '[.results[].type] | sort'
while read -r page text; do
    curl -fsSg "$site/projects/ferries/$page" > page.html
    grep -q "$text" page.html || { echo "$page lacks \"$text\""; exit 1; }
done << 'PAGES'
activity blå
roadmap Summer
issues?set_filter=1&group_by=tracker&t[]=spent_hours starboard
issues.csv starboard
issues/gantt starboard
issues/calendar starboard
issues/report Summer
time_entries/report?criteria[]=activity&columns=week Development
wiki/Wiki/diff?version=2 hull
PAGES
send 204 DELETE projects/1
expect '0|0' sql -c 'SELECT count(*), (SELECT count(*) FROM projects) FROM issues'
echo "$(grep -c ': migrated' migrate.log) migrations, and projects, issues, time, wiki and search work"
