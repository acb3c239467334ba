-- A rollback, or the end of a function's SET clause, restores both the session's user and its role.
create role porter;
--> CREATE ROLE

create role guest;
--> CREATE ROLE

grant usage on schema answers to porter, guest;
--> GRANT

create function as_guest() returns text language sql set session_authorization = guest as $$select session_user || ' ' || current_user$$;
--> CREATE FUNCTION

set role porter;
--> SET

begin;
--> BEGIN

set session authorization guest;
--> SET

select session_user, current_user, current_setting('role');
--> guest|guest|none

rollback;
--> ROLLBACK

select session_user, current_user, current_setting('role');
--> postgres|porter|porter

begin;
--> BEGIN

set local session authorization guest;
--> SET

commit;
--> COMMIT

select session_user, current_user, current_setting('role');
--> postgres|porter|porter

begin;
--> BEGIN

savepoint before;
--> SAVEPOINT

set session authorization guest;
--> SET

rollback to before;
--> ROLLBACK

select session_user, current_user, current_setting('role');
--> postgres|porter|porter

commit;
--> COMMIT

do $$begin perform set_config('session_authorization', 'guest', false); raise exception 'undo'; exception when raise_exception then null; end$$;
--> DO

select session_user, current_user, current_setting('role');
--> postgres|porter|porter

select as_guest();
--> guest guest

select session_user, current_user, current_setting('role');
--> postgres|porter|porter

reset role;
--> RESET

-- Parallel workers see the role too.
create table crowd as select n from generate_series(1, 2000) n;
--> SELECT 2000

grant select on crowd to porter;
--> GRANT

set role porter;
--> SET

select count(*) from crowd where current_setting('role') || n = 'porter' || n;
--> 2000

set session authorization guest;
--> SET

select session_user, current_user, current_setting('role');
--> guest|guest|none

reset session authorization;
--> RESET

select session_user, current_user, current_setting('role');
--> postgres|postgres|none
