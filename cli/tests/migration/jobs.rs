//! The jobs of pg_cron are active on one side at a time.

use crate::harness::{Servers, Source};

const ACTIVE: &str = "select coalesce(string_agg(coalesce(jobname::text, 'unnamed'), ' ' order by jobname), '') from cron.job where active";

#[test]
#[ignore = "ci tier"]
fn jobs_follow_the_writes_in_and_back() {
    let Some(servers) = Servers::start(Source::Postgres15WithCron, &[]) else { return };
    let migration = servers.first_databases();
    let (old, new) = (&migration.from, &migration.to);
    old.create("other", "");
    old.sql(
        "create extension if not exists pg_cron; create table ticks (id serial primary key);
         select cron.schedule('six', '0 3 31 2 * *', 'select 6'), cron.schedule('0 3 31 2 *', 'select 0');
         select cron.schedule_in_database('foreign', '0 3 31 2 *', 'select 1', 'other');
         select cron.schedule_in_database('off', '* * * * *', 'select 2', 'postgres', active := false);
         insert into cron.job_run_details (jobid, database, username, status, end_time) values (1, 'postgres', 'postgres', 'succeeded', now())",
    );
    assert!(migration.succeeds("start").contains("JOB 3 (foreign): it runs in another database"));
    assert_eq!((old.sql(ACTIVE), new.sql(ACTIVE)), ("foreign six unnamed".into(), String::new()));
    migration.succeeds("verify");
    migration.succeeds("cutover --way-back --timeout-s 150");
    assert_eq!((old.sql(ACTIVE), new.sql(ACTIVE)), ("foreign".into(), "six unnamed".into()));
    assert_eq!(new.sql("select jobid from cron.job_run_details"), "1");

    new.sql("select cron.unschedule('six'), cron.schedule('tick', '1 seconds', 'insert into ticks default values')");
    old.wait_for("select count(*) > 0 from ticks");
    new.sql("select cron.schedule('tick', '* * * * *', 'insert into ticks default values')");
    migration.back().succeeds("cutover --timeout-s 150");
    assert_eq!((old.sql(ACTIVE), new.sql(ACTIVE)), ("foreign tick unnamed".into(), String::new()));
    assert_eq!(old.sql("select nodeport from cron.job where jobname = 'tick'"), old.port.to_string());
}

#[test]
#[ignore = "ci tier"]
fn jobs_of_several_roles_in_another_database_move_without_a_superuser() {
    let Some(servers) = Servers::start(Source::Postgres15WithCron, &["cron.timezone = 'Europe/London'"])
    else {
        return;
    };
    let (home, mut migration) = (servers.first_databases().from, servers.create("shop"));
    home.sql(
        "create extension if not exists pg_cron; create role clerk login;
         create role app login replication in role clerk, pg_monitor, pg_signal_backend;
         alter database shop owner to app; grant usage on schema cron to clerk;
         select cron.schedule_in_database('of_' || role, '0 3 31 2 *', 'select 1', 'shop', role) from unnest('{app,clerk}'::text[]) role",
    );
    migration.from = migration.from.as_user("app");
    migration.from.sql("create unlogged table carts (id int)");
    migration.fails("check", "needs EXECUTE on cron.alter_job");
    home.sql("grant execute on function cron.alter_job to clerk");
    migration.fails("check", "cron.timezone is Europe/London");
    migration.to.sql("alter system set cron.timezone = 'Europe/London'");
    migration.to.sql("select pg_reload_conf()");
    let started = migration.succeeds("start --skip-unsupported");
    assert!(
        started.contains("hides any jobs of postgres") && !started.contains("cron.timezone is Europe"),
        "{started}"
    );

    // This user may not end a superuser's session, so the pause waits for that writer.
    let writer = migration.from.as_user("postgres").session();
    writer.sql("begin; insert into carts values (1)");
    let mut cutover = migration.command("cutover --timeout-s 150").spawn().unwrap();
    home.wait_for("select not bool_or(active) from cron.job");
    cutover.kill().unwrap();
    cutover.wait().unwrap();
    migration.fails("cutover --timeout-s 2", "accepts writes");
    assert_eq!((home.sql(ACTIVE), migration.to.sql(ACTIVE)), ("of_app of_clerk".into(), String::new()));

    // A large object that commits in the pause is carried too.
    let mut cutover = migration.command("cutover --timeout-s 150").spawn().unwrap();
    home.wait_for("select not bool_or(active) from cron.job");
    writer.sql("set local role app; select lo_from_bytea(5001, 'a'); commit");
    assert!(cutover.wait().unwrap().success());
    assert_eq!((home.sql(ACTIVE), migration.to.sql(ACTIVE)), (String::new(), "of_app of_clerk".into()));
    assert_eq!(migration.to.sql("select id, length(lo_get(5001)) from carts"), "1|1");
}
