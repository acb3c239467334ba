//! Tests masked and schema-only branches.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | what a branch gets and does not get, and the guide |
//! | `functions` | the functions of the extension |
//! | `kept` | the kept data folder of format 32 |
//! | `markers` | searches all that is stored of a branch for planted values |
//! | `failures` | jobs that fail or are killed, while clients try to connect |

mod failures;
mod functions;
mod kept;
mod markers;

use serde_json::Value;
use sextant_testkit::cluster::Cluster;
use sextant_testkit::installed;
use tokio_postgres::Client;

use crate::branches::{connect, done, refused, run_guide};
use crate::kept_data::check;
use crate::replicas::{run, text};

/// Returns a cluster whose volume `main` has run `sql`, or `None` if the jobs' programs are missing.
async fn with_parent(options: &[&str], sql: &str) -> Option<(Cluster, Client)> {
    if !installed("pg_dump") || !installed("pg_dumpall") {
        return None;
    }
    let mut cluster = Cluster::new();
    cluster.start(options);
    let main = cluster.connect().await;
    run(&main, "create extension anon").await;
    run(&main, sql).await;
    Some((cluster, main))
}

/// Returns the statements that set labels, from lines of the form `table.column rule`.
fn labels(lines: &str) -> String {
    let label =
        |(column, rule)| format!("security label for anon on column {column} is $label${rule}$label$;");
    lines.lines().filter_map(|line| line.trim().split_once(' ')).map(label).collect()
}

/// Returns the names of all volumes, including hidden ones.
fn volumes(cluster: &Cluster) -> String {
    let status = cluster.status();
    let names =
        status["volumes"].as_array().expect("volumes").iter().filter_map(|volume| volume["name"].as_str());
    names.collect::<Vec<_>>().join(" ")
}

const SHOP: &str = "create type tier as enum ('basic', 'gold');
    create domain mail as varchar(50) check (value like '%@%');
    create table users (id serial primary key, email mail not null unique, name text, tier tier, boss int references users,
        shout text generated always as (upper(name)) stored);
    create table orders (id int generated always as identity, buyer int references users, contact text references users (email),
        region text, cents int check (cents > 0), primary key (id, region)) partition by list (region);
    create table orders_a partition of orders for values in ('a');
    create table orders_rest partition of orders default;
    create table notes (body text); create table old_notes (kept text) inherits (notes); create table nothing ();
    insert into users (email, name, tier, boss) select 'secret' || n || '@mail.test', 'secret', 'gold', nullif(n - 1, 0) from generate_series(1, 500) n;
    insert into orders (buyer, contact, region, cents) select id, case when id % 2 = 0 then email end, 'secret', id from users;
    insert into old_notes values ('secret', 'public'); insert into nothing default values;
    create materialized view names as select distinct name from users;
    create function same(text) returns text immutable language sql as 'select $1';
    create function calls_same(text) returns text immutable language plpgsql as 'begin return same($1); end';
    create index on users (calls_same(name)); alter table users add check (calls_same(name) <> '');
    create role clerk; grant select on users to clerk;
    alter table users enable row level security, force row level security; create policy none on users using (false);
    create function refuse() returns trigger language plpgsql as $$ begin raise 'a trigger fired'; end $$;
    create trigger refuse before insert on orders for each row execute function refuse();
    select sextant_add_extension('own', '{\"own.control\": \"default_version = 1\", \"own--1.sql\": \"create view one as select 1 n\"}');
    create extension own;";
const SHOP_RULES: &str = "users.id MASKED WITH FUNCTION anon.pseudo_shift(id)
    users.email MASKED WITH FUNCTION anon.pseudo_email(users.email)
    users.name MASKED WITH FUNCTION anon.fake_first_name()
    orders.region MASKED WITH VALUE 'a'
    notes.body MASKED WITH VALUE NULL";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_masked_branch_keeps_its_keys_and_is_masked_again_by_a_reset() {
    let Some((mut cluster, main)) =
        with_parent(&["--encrypt"], &(SHOP.to_owned() + &labels(SHOP_RULES))).await
    else {
        return;
    };
    refused(&cluster, "branch create staging --masked", "may hold personal data: public.old_notes.kept.");
    let plan = cluster.json(&["branch", "create", "staging", "--masked", "--dry-run"]);
    let fate = |name: &str| {
        let found = plan["columns"]
            .as_array()
            .expect("columns")
            .iter()
            .find(|one| one["column"] == format!("public.{name}"));
        found.map_or(Value::Null, |one| one["fate"].clone())
    };
    let fates =
        ["orders.contact", "users.boss", "users.tier", "users.shout", "old_notes.body", "old_notes.kept"]
            .map(fate);
    assert_eq!(fates, ["masked", "masked", "kept", "generated", "masked", "unlabelled"]);
    assert_eq!((fate("orders_a.region"), volumes(&cluster)), (Value::Null, "main".to_owned()));

    run(&main, &labels("old_notes.kept NOT MASKED")).await;
    for statement in [
        "create database other locale 'C' template template0",
        "alter database other set default_transaction_read_only = on",
    ] {
        run(&main, statement).await;
    }
    run(&main, "begin; lock notes; delete from notes; prepare transaction 'open'").await;
    let key = cluster.folder().join("key");
    std::fs::write(&key, "a key\r\n").expect("written");
    let url =
        done(&cluster, &format!("branch create staging --masked --replicas 1 --key-file {}", key.display()));
    run(&main, "rollback prepared 'open'").await;
    let staging = connect(&url).await;
    run(&main, "set anon.salt = 'a key'").await;
    let first = text(&main, "select anon.pseudo_email('secret1@mail.test')").await;
    let answers = [
        (
            "select count(*), count(contact), sum(cents) from orders_a o join users u on u.id = buyer and coalesce(contact, email) = email",
            "500|250|125250",
        ),
        (
            "select count(*) from users u join users b on b.id = u.boss and b.id = u.id - 1 where u.shout = upper(u.name)",
            "499",
        ),
        ("select email from users order by id limit 1", &first),
        (
            "select count(*) from (select u::text from users u union all select name from names) s (t) where t ilike '%secret%'",
            "0",
        ),
        (
            "select (select count(*) > 9 from names), body is null, kept, (select count(*) from nothing), (table one) from old_notes",
            "t|t|public|1|1",
        ),
        ("select count(*) > 0 from pg_stats where tablename = 'users'", "t"),
        (
            "select datcollate, setconfig from pg_database d join pg_db_role_setting on setdatabase = d.oid",
            "C|{default_transaction_read_only=on}",
        ),
    ];
    check(&staging, &answers).await;
    check(&staging, &[("select nextval('users_id_seq') = (select max(id) + 1 from users), nextval('orders_id_seq') > 500", "t|t")]).await;
    assert!(
        done(&cluster, "branch diff staging").contains("the same schema"),
        "labels are dumped and restored too"
    );
    check(&connect(&done(&cluster, "branch create child --from staging")).await, &answers).await;

    run(&staging, "delete from old_notes").await;
    refused(&cluster, "branch reset staging", "--key-file");
    run(&main, "alter table users add phone text default 'secret'").await;
    let reset = format!("branch reset staging --key-file {}", key.display());
    refused(&cluster, &reset, "public.users.phone");
    check(&staging, &[("select count(*) from notes", "0")]).await;
    run(&main, &labels("users.phone MASKED WITH FUNCTION anon.random_phone()")).await;
    assert_eq!(done(&cluster, &reset), url);
    check(&connect(&url).await, &answers).await;
    let listed = cluster.json(&["branch", "url", "staging"]);
    assert_eq!(
        (&listed["masked"], &listed["schema_only"], &listed["parent"]),
        (&true.into(), &false.into(), &"main".into())
    );
    assert_eq!(volumes(&cluster), "main child staging");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn secrets_are_copied_only_on_request_and_the_superuser_gets_a_new_password() {
    let secrets = "create extension postgres_fdw; create server remote foreign data wrapper postgres_fdw;
        create user mapping for public server remote options (password 'remote');
        create role app login password 'app'; alter role app set anon.salt = 'key'; alter role app set work_mem = '9MB';
        alter database postgres set anon.salt = 'key'; select lo_from_bytea(0, 'secret'); alter role postgres password 'parent'";
    let Some((mut cluster, _main)) = with_parent(&[], secrets).await else { return };
    let state = "select (select count(*) from pg_user_mappings), (select rolpassword is not null from pg_authid where rolname = 'app'),
        (select array_agg(setconfig) from pg_db_role_setting), (select count(*) from pg_largeobject_metadata)";
    let create = |words: &str| {
        let mut command = sextant_testkit::tool_command(sextant_testkit::program());
        let (status, printed) = sextant_testkit::output(
            command.args(words.split(' ')).arg("--data").arg(cluster.data()).env("PGPASSWORD", "parent"),
        );
        assert!(status.success(), "{words}: {printed}");
        printed.lines().find(|line| line.starts_with("postgresql://")).expect("a URL").to_owned()
    };
    for (name, flag) in [("masked", "--masked"), ("bare", "--schema-only")] {
        let url = create(&format!("branch create {name} {flag}"));
        let plain = done(&cluster, &format!("branch url {name}"));
        assert_eq!(create(&format!("branch reset {name}")), plain);
        check(&connect(&url).await, &[(state, "0|f|{{work_mem=9MB}}|0")]).await;
        for wrong in [
            plain.clone(),
            plain.replace("postgres@", "postgres:parent@"),
            plain.replace("postgres@", "sextant_job@"),
        ] {
            assert!(tokio_postgres::connect(&wrong, tokio_postgres::NoTls).await.is_err(), "{wrong}");
        }
    }
    let renewed = create("branch reset masked --new-password");
    assert!(renewed.starts_with("postgresql://postgres:"), "{renewed}");
    connect(&renewed).await;
    let url = create("branch create whole --schema-only --keep-passwords --keep-user-mappings");
    check(
        &connect(&url.replace("postgres@", "postgres:parent@")).await,
        &[(state, "1|t|{{work_mem=9MB}}|0")],
    )
    .await;
    let (status, printed) = cluster.run(&["branch", "diff", "bare", "whole", "--output", "json"]);
    assert!(
        status.code() == Some(1) && printed.contains("USER MAPPING") && printed.contains("(not shown)"),
        "{printed}"
    );
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_present_rules_mask_a_past_state_and_a_dry_run_tries_them() {
    let sql = "drop extension anon; create table pay (id int2, card int8, holder varchar(9) unique);
        insert into pay select n, 4111, 'secret' || n from generate_series(1, 999) n";
    let Some((mut cluster, main)) = with_parent(&[], sql).await else { return };
    let at = text(&main, "select clock_timestamp()").await.replace(' ', "T");
    run(
        &main,
        "create extension anon; alter table pay rename card to number; alter table pay rename to payments",
    )
    .await;
    let rules = "payments.id MASKED WITH FUNCTION anon.pseudo_shift(id)
        payments.holder MASKED WITH FUNCTION anon.pseudo_email(holder)";
    run(&main, &labels(rules)).await;
    let problems =
        cluster.json(&["branch", "create", "past", "--masked", "--dry-run"])["problems"].to_string();
    assert!(
        problems.contains("payments.id failed with SQLSTATE 22003")
            && problems.contains("violate the unique key"),
        "{problems}"
    );
    let rules = "payments.id NOT MASKED
        payments.number MASKED WITH VALUE number % 10
        payments.holder MASKED WITH FUNCTION anon.hash(holder)";
    run(&main, &(labels(rules) + "delete from payments")).await;
    let past = connect(&done(&cluster, &format!("branch create past --masked --at {at}"))).await;
    check(
        &past,
        &[("select count(*), max(card), count(*) filter (where holder like 'secret%') from pay", "999|1|0")],
    )
    .await;
    assert_eq!(volumes(&cluster), "main past");
    cluster.stop();
}

#[test]
#[ignore = "ci tier"]
fn the_guide_works() {
    if installed("psql") && installed("pg_dump") {
        let mut cluster = Cluster::started();
        let printed = run_guide(
            &cluster,
            "masking.md",
            &["Rules", "A nightly copy with a branch for each pull request"],
        );
        assert!(
            printed.contains("added   COLUMN public.orders.price, type numeric")
                && printed.contains("@example."),
            "{printed}"
        );
        assert_eq!(volumes(&cluster), "main staging");
        cluster.stop();
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_objects_of_a_migration_stay_out_of_a_branch() {
    let way_back = "create table t (id int primary key); insert into t values (1); create publication own for table t;
        create schema sextant_migrate; create publication sextant_migrate_postgres for table t;
        create function sextant_migrate.fence() returns trigger language plpgsql as 'begin return null; end';
        create trigger sextant_migrate_fence before insert on t execute function sextant_migrate.fence();
        create function sextant_migrate.guard() returns event_trigger language plpgsql as 'begin end';
        create event trigger sextant_migrate_guard on ddl_command_end execute function sextant_migrate.guard()";
    let Some((cluster, _main)) = with_parent(&[], way_back).await else { return };
    for (kind, rows) in [("masked", "1"), ("schema-only", "0")] {
        let branch = connect(&done(&cluster, &format!("branch create {kind} --{kind}"))).await;
        let publications = ("select pubname, tablename from pg_publication_tables", "own|t");
        check(&branch, &[("select count(*) from t", rows), publications]).await;
        done(&cluster, &format!("branch diff {kind}"));
    }
}
