-- RESET ALL keeps the session's role, and the setting that describes it.
create role reset_tenant;
--> CREATE ROLE

set role reset_tenant;
--> SET

reset all;
--> RESET

select current_user, current_setting('is_superuser');
--> reset_tenant|off

reset role;
--> RESET

-- The role of the session replaces an equal one of the transaction.
begin;
--> BEGIN

set local role reset_tenant;
--> SET

set role reset_tenant;
--> SET

commit;
--> COMMIT

select current_user, current_setting('is_superuser');
--> reset_tenant|off

reset role;
--> RESET

drop role reset_tenant;
--> DROP ROLE
