# shellcheck shell=bash
# Moves a database from MariaDB with the commands of the guide, and checks rows, keys, indexes and sequences.
# shellcheck source=.ci/tools.d/common.sh
. "$(dirname "$0")/common.sh"
install_packages pgloader mariadb-server-core mariadb-client-core
server=(--no-defaults --datadir="$data/mariadb" --user="$(id -un)" --innodb-log-file-size=8M)
mariadb-install-db "${server[@]}" --auth-root-authentication-method=normal --skip-name-resolve > mariadb.log
/usr/sbin/mariadbd "${server[@]}" --bind-address=127.0.0.1 --port="$tool_port" --socket="$data/mariadb.sock" \
    2>> mariadb.log &
maria() {
    mariadb --no-defaults -h 127.0.0.1 -P "$tool_port" -u root --default-character-set=utf8mb4 -Nr "$@"
}
wait_until maria -e 'SELECT 1'
maria < "$root/.ci/tools.d/mariadb.sql"

createdb shop
export OLD=mysql://root@127.0.0.1:$tool_port/shop NEW=postgresql://$PGUSER@$PGHOST:$PGPORT/shop
export PGDATABASE=shop
awk '/^```/ { inside = /sh$/; next } inside' "$root/docs/getting-started/mysql.md" | bash -euo pipefail

for query in 'SELECT id, email, name, born, note FROM customers ORDER BY id' \
    'SELECT id, customer_id, state, total FROM orders ORDER BY id' \
    'SELECT order_id, line, weight, md5(label) FROM order_lines ORDER BY 1, 2'; do
    maria shop -e "$query" | sed 's/0000-00-00/NULL/' > expected.txt
    sql -F $'\t' -P null=NULL -c "$query" | diff expected.txt -
done
expect 't|{mail,phone}|4|2024-02-29 12:00:00.123456+00' \
    sql -c "SELECT active, channels, settings::jsonb ->> 'row', joined FROM customers WHERE id = 1"
expect 'FOREIGN KEY (customer_id) REFERENCES customers(id) ON UPDATE RESTRICT ON DELETE CASCADE
FOREIGN KEY (order_id) REFERENCES orders(id) ON UPDATE RESTRICT ON DELETE CASCADE
PRIMARY KEY (id)
PRIMARY KEY (id)
PRIMARY KEY (order_id, line)' \
    sql -c "SELECT pg_get_constraintdef(oid) FROM pg_constraint
        WHERE connamespace = 'public'::regnamespace AND convalidated ORDER BY 1"
expect "btree (customer_id, state)|f
btree (email)|t
gin (to_tsvector('simple'::regconfig, note))|f" \
    sql -c "SELECT split_part(pg_get_indexdef(indexrelid), 'USING ', 2), indisunique FROM pg_index
        WHERE indrelid IN ('customers'::regclass, 'orders'::regclass) AND NOT indisprimary ORDER BY 1"
expect '20001|new' sql -c 'INSERT INTO orders (customer_id, total) VALUES (1, 1) RETURNING id, state'
expect t sql -c 'UPDATE orders SET total = 2 WHERE id = 1 RETURNING changed = now()'
expect 'People who order' sql -c "SELECT obj_description('customers'::regclass)"
expect 1 sql -c "SELECT id FROM customers WHERE email = 'EVE@example.org'"
expect 20000 sql -c 'DELETE FROM customers WHERE id = 1' -c 'SELECT count(*) FROM order_lines'
echo "rows, keys, indexes and sequences have arrived"
