-- Not run in mode migrated: the functions of extensions have privileges only from catalog format 16 on.
alter default privileges revoke execute on functions from public;
--> ALTER DEFAULT PRIVILEGES

alter default privileges grant execute on functions to pg_monitor;
--> ALTER DEFAULT PRIVILEGES

create extension fuzzystrmatch;
--> CREATE EXTENSION

select has_function_privilege('pg_monitor', 'soundex(text)', 'execute'), has_function_privilege('pg_checkpoint', 'soundex(text)', 'execute');
--> t|f

alter default privileges grant execute on functions to public;
--> ALTER DEFAULT PRIVILEGES

alter default privileges revoke execute on functions from pg_monitor;
--> ALTER DEFAULT PRIVILEGES

drop extension fuzzystrmatch;
--> DROP EXTENSION

create extension fuzzystrmatch;
--> CREATE EXTENSION

select proacl from pg_proc where proname = 'soundex';
--> -
