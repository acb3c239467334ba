//! Tests that a subscription applies each change to exactly its row, or stops.

use crate::harness::{Migration, Servers, Source};

/// Subscribes the target to the source's publication `p`, and waits for the initial copy.
pub(crate) fn subscribe(pair: &Migration, name: &str) {
    pair.to.sql(&format!("create subscription {name} connection $${}$$ publication p", pair.from.url()));
    pair.to.wait_for("select state = 'streaming' from sextant_subscriptions");
}

/// Creates a database with `schema` on both sides, and a subscription of the same name that copies `rows`.
fn mirrored(servers: &Servers, name: &str, schema: &str, rows: &str) -> Migration {
    let pair = servers.create(name);
    pair.to.sql(schema);
    pair.from.sql(&format!("{schema}; {rows}; create publication p for all tables"));
    subscribe(&pair, name);
    pair
}

#[track_caller]
pub(crate) fn wait_until_equal(pair: &Migration, table: &str) {
    let rows =
        format!("select md5(concat(string_agg(r::text, ' ' order by r::text collate \"C\"))) from {table} r");
    pair.to.wait_for(&format!("({rows}) = '{}'", pair.from.sql(&rows)));
}

#[track_caller]
pub(crate) fn wait_for_error(pair: &Migration, text: &str) {
    pair.to.wait_for(&format!("select strpos(last_error, '{text}') > 0 from sextant_subscriptions"));
}

const USERS: &str =
    "create table users (tenant int, email text, folded text generated always as (lower(email)) stored,
    primary key (tenant, folded))";
const THREE_USERS: &str = "insert into users values (1, 'Ann'), (1, 'Bob'), (1, 'Cy')";
const CHANGE_USERS: &str =
    "delete from users where email = 'Cy'; update users set email = 'BOB' where email = 'Bob';
    update users set email = 'Di' where email = 'BOB'; insert into users values (1, 'Ed')";

#[test]
fn a_full_identity_finds_the_identical_row() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let twins = [
        ("numeric", "1.0", "1.00"),
        ("citext", "a", "A"),
        ("interval", "1 day", "24:00:00"),
        ("float8", "0", "-0"),
        ("bpchar", "a", "a "),
        ("jsonb", "[1.0]", "[1.00]"),
        ("numeric[]", "{1.0}", "{1.00}"),
        ("numrange", "[1.0,2)", "[1.00,2)"),
    ];
    let mut schema = format!(
        "create extension citext; {USERS}; create table large (n int, body text); alter table large alter body set storage external;
        create table parent (n int); create table child () inherits (parent); create table bare ();
        create table parts (n numeric) partition by range (n); create table part partition of parts default"
    );
    let mut rows = format!(
        "{THREE_USERS}; insert into large values (1, repeat('a', 9000)), (1, repeat('b', 9000)); insert into child values (1);
        insert into parent values (1); insert into bare select from generate_series(1, 2); insert into parts values (1.0), (1.00)"
    );
    let mut changes = format!(
        "{CHANGE_USERS}; update large set n = 2 where body ^@ 'b'; delete from only parent; delete from bare where ctid = '(0,1)';
        update parts set n = 2 where n::text = '1.00'"
    );
    let mut tables = ["users", "large", "parent", "child", "bare", "part"].map(str::to_owned).to_vec();
    for (n, (ty, first, second)) in twins.iter().enumerate() {
        schema += &format!("; create table t{n} (v {ty}, n int)");
        rows += &format!("; insert into t{n} values ('{first}'), ('{second}'), ('{second}'), ('{second}')");
        changes +=
            &format!("; delete from t{n} where ctid = '(0,2)'; update t{n} set n = 1 where ctid = '(0,3)'");
        tables.push(format!("t{n}"));
    }
    schema.extend(tables.iter().map(|table| format!("; alter table {table} replica identity full")));
    let pair = mirrored(&servers, "twins", &schema, &rows);
    pair.from.sql(&changes);
    pair.to.wait_for("select count(*) = 1 from bare");
    tables.iter().filter(|table| *table != "bare").for_each(|table| wait_until_equal(&pair, table));
}

#[test]
#[ignore = "ci tier"]
fn a_change_that_does_not_identify_one_row_stops_the_subscription() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let pair = mirrored(&servers, "partial", USERS, THREE_USERS);
    pair.from.sql("delete from users where email = 'Cy'");
    wait_for_error(&pair, "did not send the generated column \"folded\"");
    pair.to.sql("alter table users drop constraint users_pkey");
    wait_for_error(&pair, "matches 3 rows");
    assert_eq!(pair.to.sql("select count(*) from users"), "3");

    let lose_row = |name| {
        let pair = mirrored(&servers, name, "create table t (n int primary key)", "insert into t values (1)");
        pair.to.sql("delete from t");
        pair.from.sql("update t set n = 2; insert into t values (3)");
        pair
    };
    lose_row("ordinary").to.wait_for("select sum(n) = 3 from t");
    let pair = lose_row("sextant_migrate_shop");
    wait_for_error(&pair, "does not exist here");
    pair.to.sql("insert into t values (1)");
    wait_until_equal(&pair, "t");

    let pair = servers.create("filtered");
    let schema =
        "create table t (n int primary key, body text); alter table t alter body set storage external";
    pair.to.sql(schema);
    pair.from.sql(&format!("{schema}; insert into t values (0, repeat('a', 9000)); create publication p for table t where (n > 0)"));
    subscribe(&pair, "filtered");
    pair.from.sql("update t set n = 1");
    wait_for_error(&pair, "did not send column \"body\"");
}

#[test]
#[ignore = "ci tier"]
fn functions_get_the_search_path_of_the_tables_owner() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let schema = "create role app; create function lowest() returns int language sql as 'select 0';
        create function is_valid(n int) returns bool language plpgsql as 'begin return n > lowest(); end';
        create table of_admin (n int primary key check (is_valid(n)));
        create table of_app (like of_admin including all); alter table of_app owner to app";
    let pair =
        mirrored(&servers, "paths", schema, "insert into of_admin values (1); insert into of_app values (1)");
    pair.from.sql("update of_admin set n = 2; update of_app set n = 2");
    wait_until_equal(&pair, "of_admin");
    // A superuser's path leaves out a schema in which another role can create functions.
    pair.to.sql("grant create on schema public to app");
    pair.from.sql("update of_app set n = 3");
    wait_until_equal(&pair, "of_app");
    pair.from.sql("update of_admin set n = 3");
    wait_for_error(&pair, "function lowest() does not exist");
    pair.to.sql("alter function is_valid set search_path = public");
    wait_until_equal(&pair, "of_admin");
}

#[test]
#[ignore = "ci tier"]
fn version_18_publishes_generated_keys_whatever_its_settings() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    let first = servers.first_databases();
    let pair = Migration {
        from: first.from.create("latin", "template template0 encoding LATIN1 locale 'C'"),
        ..first
    };
    let schema = format!("{USERS}; create table notes (body text, day date, ratio float8)");
    let note = "insert into notes values ('grüß', '2020-03-04', 1 / 3::float8)";
    pair.to.sql(&schema);
    let source = pair.from.session();
    source.sql(&format!(
        "{schema}; {THREE_USERS}; {note}; create role copier superuser login;
        create publication p for all tables with (publish_generated_columns = stored)"
    ));
    for setting in [
        "transaction_timeout = '1s'",
        "lock_timeout = 1",
        "wal_sender_timeout = 1",
        "client_encoding = LATIN1",
        "datestyle = German",
        "extra_float_digits = -5",
    ] {
        source.sql(&format!("alter role copier set {setting}"));
    }
    // The creation of the slot waits for this transaction, for longer than the timeouts allow.
    source.sql("begin; select pg_current_xact_id()");
    let copier = Migration { from: pair.from.as_user("copier"), ..servers.first_databases() };
    let subscribing = std::thread::spawn(move || subscribe(&copier, "s"));
    pair.from.wait_for("exists (select from pg_locks where waitstart < now() - interval '1.5 s')");
    source.sql("commit");
    subscribing.join().expect("a subscription");
    source.sql(&format!("{CHANGE_USERS}; {note}"));
    wait_until_equal(&pair, "users");
    assert_eq!(pair.to.sql("table notes"), source.sql("table notes"));
}

#[test]
#[ignore = "ci tier"]
fn a_table_that_is_rewritten_before_its_turn_is_copied_whole() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let pair = servers.first_databases();
    // Each of the four helpers waits at its first row until the gate opens.
    let gate = pair.to.session();
    gate.sql(
        "select pg_advisory_lock(1); create function wait() returns bool language plpgsql
        as 'begin perform pg_advisory_xact_lock_shared(1); return true; end'",
    );
    for n in 0..5 {
        pair.from.sql(&format!("create table t{n} as select 1 as n"));
        pair.to.sql(&format!("create table t{n} (n int8 check (wait()))"));
    }
    pair.from.sql("create publication p for all tables");
    pair.to.sql(&format!("create subscription s connection $${}$$ publication p", pair.from.url()));
    pair.to.wait_for("select count(*) = 4 from pg_locks where not granted");
    let last = pair.from.sql("select relname from pg_stat_user_tables where not exists (select from pg_locks where relation = relid)");
    pair.from.sql(&format!("alter table {last} alter n type int8"));
    gate.sql("select pg_advisory_unlock(1)");
    wait_until_equal(&pair, &last);
}
