-- The roles of Amazon RDS for PostgreSQL and of Aurora PostgreSQL, for a stock server of version 15 or later. The customer's
-- administrator is rds_master.
--
-- Sources:
--   https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/Appendix.PostgreSQL.CommonDBATasks.Roles.rds_superuser.html
--   "Understanding PostgreSQL roles and permissions" in the Aurora User Guide (github.com/awsdocs/amazon-aurora-user-guide)
-- The internal roles, their settings, and the grants of version 15 and later follow published output of pg_dumpall.
--
-- A stock server cannot imitate these:
--   * Membership in rds_replication allows logical replication. Here the administrator has REPLICATION instead.
--   * rds_superuser passes some checks for a superuser, such as that for extensions. Here it passes none.
--   * rdsadmin is the only superuser, and the administrator is usually named postgres.
--   * rds_superuser has pg_read_all_data and pg_write_all_data. They are left out, because here they would open pg_authid.

create role rdsadmin superuser createdb createrole login replication bypassrls valid until 'infinity';
create role rdsrepladmin noinherit replication;
create role rdstopmgr login;
create role rds_ad;
create role rds_iam;
create role rds_password;
create role rds_replication;
create role rds_superuser;

alter role rdsadmin set timezone = 'utc';
alter role rdsadmin set role = 'rdsadmin';
alter role rdsadmin set log_min_messages = 'panic';
alter role rdsadmin set default_transaction_read_only = off;
alter role rdsadmin set pg_hint_plan.enable_hint = off;

grant pg_monitor, pg_signal_backend, pg_checkpoint, rds_password, rds_replication to rds_superuser with admin option;

do $$ begin
    if current_setting('server_version_num')::int >= 170000 then
        grant pg_create_subscription, pg_maintain, pg_use_reserved_connections to rds_superuser with admin option;
        alter role rdsadmin set event_triggers = on;
    end if;
end $$;

create role rds_master login createdb createrole replication valid until 'infinity' in role rds_superuser;
