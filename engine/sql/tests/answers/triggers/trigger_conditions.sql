-- WHEN follows the labels that it names, and needs its functions.
create type state as enum ('open', 'done');
--> CREATE TYPE

-- Also run with partitions.
create table t (s state, note text);
--> CREATE TABLE

create function noted() returns trigger language plpgsql as $$ begin new.note := 'fired'; return new; end $$;
--> CREATE FUNCTION

create function ok(text) returns bool language sql as 'select true';
--> CREATE FUNCTION

create trigger noted before insert on t for each row when (new.s = 'done' and new.note <> 'done' and ok(new.note)) execute function noted();
--> CREATE TRIGGER

alter type state rename value 'done' to 'closed';
--> ALTER TYPE

insert into t values ('closed', 'closed'), ('closed', 'done'), ('open', '') returning *;
--> closed|fired
--> closed|done
--> open|

drop function ok;
--! 2BP01 cannot drop function ok(text) because other objects depend on it
--. DETAIL: trigger noted on table t depends on function ok(text)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop function ok cascade;
--> DROP FUNCTION
--. NOTICE: drop cascades to trigger noted on table t

insert into t values ('closed', '') returning *;
--> closed|

-- A policy that is read from its stored form knows its functions by their OIDs.
create function allowed(text) returns bool language sql as 'select true';
--> CREATE FUNCTION

create policy p on t using (allowed(note));
--> CREATE POLICY

alter function allowed rename to permitted;
--> ALTER FUNCTION

select qual from pg_policies where schemaname = 'answers';
--> permitted(note)
