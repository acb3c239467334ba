//! Tests how roles move, and that a cutover notices their later changes.

use crate::harness::{Database, Migration, Servers, Source};

/// Runs in the target the statements with which a cutover is refused, and returns how many there were.
fn remove_drift(migration: &Migration) -> usize {
    let printed = migration.fails("cutover --timeout-s 150", "Run there in BEGIN READ WRITE: ");
    assert!(!printed.contains("SCRAM"), "{printed}");
    let printed = printed.replace("'...'", "'two'");
    let cures: Vec<&str> = printed
        .split("Run there in BEGIN READ WRITE: ")
        .skip(1)
        .filter_map(|rest| rest.split([';', '.']).next())
        .collect();
    migration.to.sql(&format!("begin read write; {}; commit", cures.join(";")));
    cures.len()
}

#[test]
#[ignore = "ci tier"]
fn the_printed_statements_remove_drift_in_both_directions() {
    let Some(servers) = Servers::start(Source::Postgres15, &[]) else { return };
    let migration = servers.create("shop");
    let (old, new) = (&migration.from, &migration.to);
    new.sql("create role neighbour; create role shared createdb");
    old.sql(
        r#"create role shared; create role staff; create role leaver; create role app login password 'one' in role staff;
        alter role app set search_path = "$user", "A b"; alter role app in database shop set "App.Mode" = 'a\b';
        comment on role app is 'the shop'; alter database shop owner to app; alter database shop connection limit 50;
        revoke connect on database shop from public; create table orders (id int primary key)"#,
    );
    migration.succeeds("start");
    old.sql(
        "drop role leaver; create role joiner; revoke staff from app; alter role app password 'two' valid until '2100-01-01';
        alter role app reset search_path; grant connect on database shop to joiner",
    );
    assert_eq!(remove_drift(&migration), 7);
    migration.succeeds("cutover --way-back --timeout-s 150");
    new.sql("grant staff to joiner with admin option; alter database shop set timezone = 'Asia/Tokyo'");
    new.sql("create role keeper superuser login in role staff; create role watcher login in role pg_monitor; create role clerk in role staff");
    assert_eq!(remove_drift(&migration.back()), 4);
    migration.back().succeeds("cutover --timeout-s 150");
}

#[test]
#[ignore = "ci tier"]
fn providers_roles_arrive_without_powers() {
    for source in [Source::Postgres15, Source::Postgres18] {
        let Some(servers) = Servers::start(source, &[]) else { continue };
        let mut migration = servers.create("shop");
        migration
            .from
            .sql(concat!(include_str!("providers/rds.sql"), include_str!("providers/cloud_sql.sql")));
        migration
            .from
            .sql("alter database shop owner to rds_master; grant create on schema public to rds_master");
        migration.from = migration.from.as_user("rds_master");
        migration
            .from
            .sql("create role rds_app login password 'secret'; create table orders (id int primary key)");
        if source == Source::Postgres18 {
            migration.from.sql("create role staff; grant staff to rds_app with inherit false");
        }
        let provider = migration.from.as_user("postgres");
        provider.sql(
            "create materialized view totals as select 1; alter materialized view totals owner to rds_app",
        );
        let printed = migration.succeeds("check");
        assert!(
            printed.contains("anyone who reaches it can log in")
                && printed.contains("GRANT rds_app TO rds_master"),
            "{printed}"
        );
        provider.sql("drop materialized view totals");
        migration.to.sql("alter role postgres password 'root'");
        migration.to.password = Some("root".to_owned());
        let printed = migration.succeeds("start");
        assert!(printed.contains("cannot read pg_authid: cloud_master, rds_app, rds_master."), "{printed}");
        let new = &migration.to;
        let powerful = "select rolname, rolsuper from pg_roles
            where rolsuper or rolcanlogin or rolcreaterole or rolreplication or rolbypassrls or rolconfig is not null order by 1";
        assert_eq!(new.sql(powerful), "cloud_master|f\npostgres|t\nrds_app|f\nrds_master|f");
        assert_eq!(new.sql("select pg_has_role('rds_master', 'pg_monitor', 'usage'), pg_has_role('rds_master', 'rds_app', 'member')"), "t|f");
        let app = Database { password: Some("secret".to_owned()), ..new.as_user("rds_app") };
        assert!(app.try_session().is_err());
        let connected = migration.from.as_user("rds_app").session();
        migration.fails("cutover", "the role rds_app is connected to the source");
        drop(connected);
        new.sql("begin read write; alter role rds_app password 'secret'; commit");
        if source == Source::Postgres18 {
            assert_eq!(
                app.sql("select pg_has_role('staff', 'member'), pg_has_role('staff', 'usage')"),
                "t|f"
            );
            let printed = migration.succeeds("cutover --way-back --timeout-s 150");
            assert!(printed.contains("no password in the target: cloud_master, rds_master."), "{printed}");
            migration = migration.back();
        }
        migration.succeeds("cutover --timeout-s 150");
    }
}

#[test]
#[ignore = "long tier"]
fn a_creator_of_roles_still_manages_them_on_version_18() {
    let Some(servers) = Servers::start(Source::Postgres18, &[]) else { return };
    servers.first_databases().to.sql("select sextant_set_postgres_version(18)");
    let migration = servers.create("shop");
    migration.from.sql("create role manager login createrole; create table orders (id int primary key)");
    migration.from.as_user("manager").sql("create role team; create role clerk; grant team to clerk");
    migration.succeeds("start");
    migration.succeeds("cutover --timeout-s 150");
    migration.to.as_user("manager").sql("revoke team from clerk; drop role clerk");
}
