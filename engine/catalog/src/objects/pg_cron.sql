-- The members of the extension pg_cron. The body of each function names its implementation in sextant-sql.

CREATE SCHEMA cron;
CREATE SEQUENCE cron.jobid_seq;
CREATE SEQUENCE cron.runid_seq;

CREATE TABLE cron.job (
    jobid bigint PRIMARY KEY DEFAULT nextval('cron.jobid_seq'),
    schedule text NOT NULL,
    command text NOT NULL,
    nodename text NOT NULL DEFAULT 'localhost',
    nodeport int NOT NULL DEFAULT coalesce(inet_server_port(), 5432),
    database text NOT NULL DEFAULT current_database(),
    username text NOT NULL DEFAULT current_user,
    active boolean NOT NULL DEFAULT true,
    jobname text,
    CONSTRAINT jobname_username_uniq UNIQUE (jobname, username),
    -- Unlike the policy, this also binds a role with BYPASSRLS that may write to the table.
    CONSTRAINT job_of_own_role CHECK (pg_has_role(to_regrole(quote_ident(username))::oid, 'MEMBER'))
);

CREATE TABLE cron.job_run_details (
    jobid bigint,
    runid bigint PRIMARY KEY DEFAULT nextval('cron.runid_seq'),
    job_pid int,
    database text,
    username text,
    command text,
    status text,
    return_message text,
    start_time timestamptz,
    end_time timestamptz
);

-- A job does not run for any scheduled time up to claimed_until. Users delete from job_run_details, so this is kept apart.
-- A job is confirmed once a function of this extension has written it. One that was restored from a dump is not.
CREATE TABLE cron.job_claim (jobid bigint PRIMARY KEY, claimed_until timestamptz NOT NULL, is_confirmed boolean NOT NULL);

ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username = current_user);
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username = current_user);
GRANT SELECT ON cron.job TO PUBLIC;
GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;
GRANT SELECT ON SEQUENCE cron.jobid_seq, cron.runid_seq TO PUBLIC;

CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint
    STRICT LANGUAGE internal AS 'cron_schedule';
CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint
    LANGUAGE internal AS 'cron_schedule';
CREATE FUNCTION cron.schedule_in_database(
    job_name text, schedule text, command text, database text, username text DEFAULT NULL, active boolean DEFAULT true
) RETURNS bigint LANGUAGE internal AS 'cron_schedule';
CREATE FUNCTION cron.alter_job(
    job_id bigint, schedule text DEFAULT NULL, command text DEFAULT NULL, database text DEFAULT NULL,
    username text DEFAULT NULL, active boolean DEFAULT NULL
) RETURNS void LANGUAGE internal AS 'cron_alter_job';
CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean STRICT LANGUAGE internal AS 'cron_unschedule';
CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean STRICT LANGUAGE internal AS 'cron_unschedule';
CREATE FUNCTION cron.enable_jobs(enabled boolean DEFAULT true) RETURNS void STRICT LANGUAGE internal AS 'cron_enable_jobs';
CREATE FUNCTION cron.jobs_enabled() RETURNS boolean LANGUAGE internal AS 'cron_jobs_enabled';
REVOKE ALL ON FUNCTION cron.schedule_in_database, cron.alter_job FROM PUBLIC;
