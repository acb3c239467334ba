-- The roles of Cloud SQL for PostgreSQL, for a stock server of version 15 or later. The customer's administrator is cloud_master.
--
-- Sources:
--   https://cloud.google.com/sql/docs/postgres/users
--   https://cloud.google.com/sql/docs/postgres/replication/configure-logical-replication
-- The internal roles' attributes and the grants follow published output of pg_dumpall.
--
-- A stock server cannot imitate these:
--   * cloudsqlsuperuser can create extensions, event triggers and replication users. Here it cannot, and the administrator
--     has REPLICATION from the start.
--   * It can create subscriptions. Here that takes version 16 and pg_create_subscription.
--   * cloudsqladmin is the only superuser, and the administrator is named postgres.

create role cloudsqladmin superuser createdb createrole login replication bypassrls;
create role cloudsqlsuperuser createdb createrole login in role pg_monitor, pg_signal_backend;
create role cloudsqlagent createdb createrole login in role cloudsqlsuperuser;
create role cloudsqlimportexport createdb createrole login in role cloudsqlsuperuser;
create role cloudsqllogical replication in role cloudsqlsuperuser;
create role cloudsqlreplica login replication in role pg_monitor;
create role cloudsqliamserviceaccount;
create role cloudsqliamuser;

do $$ begin
    if current_setting('server_version_num')::int >= 160000 then
        grant pg_create_subscription to cloudsqlsuperuser;
    end if;
end $$;

create role cloud_master login createdb createrole replication in role cloudsqlsuperuser;

-- The rest applies to the current database.
alter schema public owner to cloudsqlsuperuser;
grant execute on function pg_replication_origin_create, pg_replication_origin_drop, pg_replication_origin_advance,
    pg_show_replication_origin_status to cloudsqlsuperuser;
