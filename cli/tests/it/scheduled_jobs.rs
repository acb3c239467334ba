//! Tests the jobs of `pg_cron`: their runs, their privileges, failover and clones.

use std::time::Duration;

use sextant_testkit::cluster::Volume;
use sextant_testkit::{any_engine, connect_to, signal};
use tokio_postgres::Client;

use crate::replicas::{run, text, until};

/// Schedules a job that notes the scheduled time for which it runs.
const TICKING: &str = "create extension pg_cron; create table ticks (due timestamptz);
    select cron.schedule('tick', '1 second', 'insert into ticks select claimed_until from cron.job_claim where jobid = 1')";

async fn expect(client: &Client, answers: &[(&str, &str)]) {
    for (query, expected) in answers {
        assert_eq!(text(client, query).await, *expected, "{query}");
    }
}

/// Returns a query for the status and message of a job's last finished run.
fn outcome(job: &str) -> String {
    format!(
        "select coalesce((select status || ': ' || return_message from cron.job_run_details join cron.job using (jobid)
            where jobname = '{job}' and end_time is not null order by runid desc limit 1), '')"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn jobs_go_on_after_a_failover_and_no_time_runs_twice() {
    let mut volume = Volume::with_replicas(1, &[]);
    let (replica, writer) = (any_engine(volume.port() + 1).await, volume.connect().await);
    run(&writer, TICKING).await;
    run(&writer, "select cron.schedule('slow', '1 second', 'select pg_sleep(600)')").await;
    until(&replica, "select count(*) >= 3 from ticks", "t").await;
    expect(&replica, &[("select cron.jobs_enabled()", "t")]).await;
    let slow = "select string_agg(concat_ws(' ', status, return_message), ', ' order by runid) from cron.job_run_details where jobid = 2";
    until(&replica, slow, "running").await;
    signal(volume.engine().pid.expect("runs"), libc::SIGKILL);
    let writer = connect_to(volume.port() + 1).await;
    until(&writer, slow, "failed server restarted, running").await;
    let before = text(&writer, "select count(*) from ticks").await;
    until(&writer, &format!("select count(*) >= {before} + 2 from ticks"), "t").await;
    expect(&writer, &[("select count(*) - count(distinct due) from ticks", "0")]).await;
    run(&writer, "select pg_terminate_backend(job_pid) from cron.job_run_details where jobid = 2 and status = 'running'").await;
    until(&writer, &outcome("slow"), "failed: FATAL:  terminating connection due to administrator command")
        .await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_clone_runs_no_jobs_until_they_are_enabled() {
    let mut volume = Volume::started();
    let original = volume.connect().await;
    run(&original, TICKING).await;
    until(&original, "select count(*) > 0 from ticks", "t").await;
    volume.sextant(&["clone", volume.name(), "--to", "without-jobs"]).expect("cloned");
    let (engine, port) = volume.engine_for("without-jobs", "without-jobs", 1, &["--must-exist"]);
    let copy = connect_to(port).await;
    let before = text(&copy, "select count(*) from ticks").await;
    tokio::time::sleep(Duration::from_secs(3)).await;
    expect(&copy, &[("select cron.jobs_enabled()", "f"), ("select count(*) from ticks", &before)]).await;
    expect(&original, &[("select cron.jobs_enabled()", "t")]).await;
    run(&copy, "select cron.enable_jobs()").await;
    until(&copy, &format!("select count(*) > {before} from ticks"), "t").await;
    engine.stop();
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_runs_like_a_query_of_its_role_and_with_no_more_privileges() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    run(
        &client,
        "create role tenant login; create role app login role tenant; create role stranger login;
         grant create on database postgres to tenant; grant create on schema public to tenant; set role tenant;
         create extension pg_cron; grant usage on schema cron to public; create table log (who text); grant insert on log to app;
         create procedure twice() language plpgsql as 'begin insert into log values (1); commit; insert into log values (2); end';
         select cron.schedule(name, '1 second', command) from (values ('vacuum', 'vacuum log'), ('call', 'call twice()'),
            ('open', 'begin'), ('error', 'select 1 / 0'), ('rows', 'select 1; select generate_series(1, 50000)')) as jobs (name, command);
         set role app; select cron.schedule('app', '1 second', 'reset role; insert into log values (session_user)')",
    )
    .await;
    let refusals = [
        ("select string_agg(jobname, ',') from cron.job", "app"),
        ("select cron.unschedule(1)", "42704"),
        ("select cron.unschedule('vacuum')", "42704"),
        ("select cron.enable_jobs(false)", "42501"),
        ("update cron.job set username = 'postgres'", "42501"),
        ("select cron.schedule('61 * * * *', 'select')", "22023"),
    ];
    expect(&client, &refusals).await;
    run(&client, "set role tenant").await;
    let refusals = [
        ("select cron.alter_job(1, username => 'postgres')", "42501"),
        ("select cron.alter_job(1, database => 'template1')", "42501"),
        ("update cron.job set username = 'stranger' where jobid = 1", "23514"),
    ];
    expect(&client, &refusals).await;
    run(
        &client,
        "alter table cron.job drop constraint job_of_own_role;
         insert into cron.job (jobname, schedule, command, username) values ('forged', '1 second', 'select', 'stranger')",
    )
    .await;
    let forged = "failed: FATAL:  permission denied to run a job as role \"stranger\"\n\
        DETAIL:  The table cron.job belongs to \"tenant\", which is not a superuser.";
    for (job, expected) in [
        ("vacuum", "succeeded: VACUUM"),
        ("call", "succeeded: CALL"),
        ("open", "failed: the job left a transaction open, which was rolled back"),
        ("error", "failed: ERROR:  division by zero"),
        ("rows", "succeeded: 50000 rows"),
        ("app", "succeeded: INSERT 0 1"),
        ("forged", forged),
    ] {
        until(&client, &outcome(job), expected).await;
    }
    expect(&client, &[("select string_agg(distinct who, ',' order by who) from log", "1,2,app")]).await;
    run(&client, "reset role; alter role app nologin").await;
    until(&client, &outcome("app"), "failed: FATAL:  role \"app\" is not permitted to log in").await;
    run(&client, "set role tenant; drop extension pg_cron").await;
    expect(&client, &[("select count(*) from pg_namespace where nspname = 'cron'", "0")]).await;
    volume.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_job_runs_in_another_database_only_once_it_is_confirmed() {
    let mut volume = Volume::started();
    let client = volume.connect().await;
    run(&client, "create database other").await;
    let restore = "create extension pg_cron; insert into cron.job (jobname, schedule, command, database)
        values ('here', '1 second', 'select 1', 'postgres'), ('there', '1 second', 'select 1', 'other')";
    run(&client, restore).await;
    until(&client, &outcome("here"), "succeeded: 1 row").await;
    until(&client, &format!("select ({}) like 'failed: %names another database%'", outcome("there")), "t")
        .await;
    run(&client, "select cron.enable_jobs()").await;
    until(&client, &outcome("there"), "succeeded: 1 row").await;
    volume.stop();
}
