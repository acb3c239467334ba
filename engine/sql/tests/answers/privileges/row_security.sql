create role s_anna;
--> CREATE ROLE

create role s_ben;
--> CREATE ROLE

create role s_team;
--> CREATE ROLE

create role s_free bypassrls;
--> CREATE ROLE

grant s_team to s_ben;
--> GRANT ROLE

grant usage, create on schema answers to public;
--> GRANT

set role s_anna;
--> SET

create table levels (who name primary key, level int);
--> CREATE TABLE

insert into levels values ('s_anna', 9), ('s_ben', 2);
--> INSERT 0 2

grant select on levels to public;
--> GRANT

create table notes (id int primary key, level int not null, author name, body text);
--> CREATE TABLE

insert into notes values (1, 1, 's_ben', 'one'), (2, 2, 's_ben', 'two'), (3, 3, 's_anna', 'three'), (4, 1, 's_anna', 'four');
--> INSERT 0 4

grant all on notes to public;
--> GRANT

-- without ENABLE a policy counts for nobody, and without a policy there are no rows
create policy seen on notes using (level <= (select level from levels where who = current_user));
--> CREATE POLICY

set role s_ben;
--> SET

select id from notes order by id;
--> 1
--> 2
--> 3
--> 4

alter table notes enable row level security;
--! 42501 must be owner of table notes

alter policy seen on notes using (true);
--! 42501 must be owner of table notes

drop policy seen on notes;
--! 42501 must be owner of relation notes

create policy mine on notes using (true);
--! 42501 must be owner of table notes

set role s_anna;
--> SET

alter table notes enable row level security;
--> ALTER TABLE

select relrowsecurity, relforcerowsecurity from pg_class where relname = 'notes';
--> t|f

select count(*) from notes;
--> 4

set role s_ben;
--> SET

select * from notes order by id;
--> 1|1|s_ben|one
--> 2|2|s_ben|two
--> 4|1|s_anna|four

select row_security_active('notes'), row_security_active('levels');
--> t|f

select n.id, l.level from notes n join levels l on l.who = n.author order by n.id;
--> 1|2
--> 2|2
--> 4|9

select count(*), min(id), max(id) from notes;
--> 3|1|4

with n as (select * from notes where level = 1) select count(*) from n;
--> 2

select id from notes where exists (select 1 from levels where who = author and levels.level > 5);
--> 4

select id from notes order by id for update;
--> 1
--> 2
--> 4

-- nothing is asked of a row that is not there for the role
create function spy(text) returns boolean language plpgsql cost 0.0001 as $$ begin if $1 = 'three' then raise exception 'saw %', $1; end if; return true; end $$;
--> CREATE FUNCTION

select id from notes where spy(body) order by id;
--> 1
--> 2
--> 4

update notes set body = body where spy(body);
--> UPDATE 3

select n.id from notes n, levels l where spy(n.body) and l.who = n.author order by 1;
--> 1
--> 2
--> 4

set role s_anna;
--> SET

select id from notes where spy(body) order by id;
--! P0001 saw three

-- restrictive policies are asked as well, by name
create policy b_odd on notes as restrictive to s_team using (id <> 1) with check (id % 2 = 1);
--> CREATE POLICY

create policy a_short on notes as restrictive to s_team using (length(body) < 10);
--> CREATE POLICY

set role s_ben;
--> SET

select id from notes order by id;
--> 2
--> 4

insert into notes values (11, 2, 's_ben', 'much too long');
--! 42501 new row violates row-level security policy "a_short" for table "notes"

insert into notes values (12, 2, 's_ben', 'short');
--! 42501 new row violates row-level security policy "b_odd" for table "notes"

insert into notes values (13, 7, 's_ben', 'short');
--! 42501 new row violates row-level security policy for table "notes"

insert into notes values (13, 2, 's_ben', 'short');
--> INSERT 0 1

insert into notes values (3, 7, 's_ben', 'short');
--! 42501 new row violates row-level security policy for table "notes"

insert into notes values (3, 1, 's_ben', 'short');
--! 23505 duplicate key value violates unique constraint "notes_pkey"

insert into notes values (15, 2, 's_ben', null);
--! 42501 new row violates row-level security policy "a_short" for table "notes"

update notes set level = 7 where id = 13;
--! 42501 new row violates row-level security policy for table "notes"

update notes set id = 14 where id = 13;
--! 42501 new row violates row-level security policy "b_odd" for table "notes"

update notes set body = 'changed' where id in (1, 2, 3, 13) returning id;
--! 42501 new row violates row-level security policy "b_odd" for table "notes"

delete from notes returning id;
--> 2
--> 4
--> 13

set role s_anna;
--> SET

select id, level, body from notes order by id;
--> 1|1|one
--> 3|3|three

-- what each command may see
drop policy b_odd on notes;
--> DROP POLICY

drop policy a_short on notes;
--> DROP POLICY

drop policy seen on notes;
--> DROP POLICY

create policy s on notes for select using (level < 3);
--> CREATE POLICY

create policy i on notes for insert with check (author = current_user);
--> CREATE POLICY

create policy u on notes for update using (author = current_user) with check (level < 5);
--> CREATE POLICY

create policy d on notes for delete using (id > 100);
--> CREATE POLICY

select policyname, permissive, roles, cmd, qual, with_check from pg_policies where tablename = 'notes' and policyname < 't' and cmd <> 'INSERT' order by policyname;
--> d|PERMISSIVE|{public}|DELETE|(id > 100)|-
--> s|PERMISSIVE|{public}|SELECT|(level < 3)|-

select policyname, cmd, qual is null, with_check is null from pg_policies where tablename = 'notes' order by policyname;
--> d|DELETE|f|t
--> i|INSERT|t|f
--> s|SELECT|f|t
--> u|UPDATE|f|f

insert into notes values (5, 1, 's_ben', 'five'), (6, 4, 's_ben', 'six'), (101, 1, 's_anna', 'last');
--> INSERT 0 3

set role s_ben;
--> SET

select id from notes order by id;
--> 1
--> 5
--> 101

insert into notes values (7, 9, 's_anna', 'seven');
--! 42501 new row violates row-level security policy for table "notes"

insert into notes values (7, 9, 's_ben', 'seven');
--> INSERT 0 1

insert into notes values (8, 9, 's_ben', 'eight') returning id;
--! 42501 new row violates row-level security policy for table "notes"

insert into notes values (8, 1, 's_ben', 'eight') returning id;
--> 8

update notes set level = 4;
--> UPDATE 5

update notes set level = 4 where id = 5;
--> UPDATE 0

update notes set level = 2 where id = 5;
--> UPDATE 0

update notes set level = 6 where id = 5;
--> UPDATE 0

update notes set body = 'x' where id = 4;
--> UPDATE 0

delete from notes where id = 5;
--> DELETE 0

delete from notes where id = 101;
--> DELETE 1

insert into notes values (5, 1, 's_ben', 'again') on conflict (id) do nothing;
--> INSERT 0 0

insert into notes values (5, 1, 's_ben', 'again') on conflict (id) do update set body = excluded.body returning body;
--! 42501 new row violates row-level security policy (USING expression) for table "notes"

insert into notes values (4, 1, 's_ben', 'again') on conflict (id) do update set body = excluded.body;
--> INSERT 0 1

insert into notes values (6, 1, 's_ben', 'again') on conflict (id) do update set body = excluded.body;
--! 42501 new row violates row-level security policy (USING expression) for table "notes"

insert into notes values (5, 1, 's_anna', 'again') on conflict (id) do update set body = excluded.body;
--! 42501 new row violates row-level security policy for table "notes"

insert into notes values (5, 1, 's_ben', 'again') on conflict (id) do update set level = 4;
--! 42501 new row violates row-level security policy (USING expression) for table "notes"

merge into notes n using (values (5)) v(id) on n.id = v.id when matched then update set body = 'merged';
--> MERGE 0

merge into notes n using (values (4)) v(id) on n.id = v.id when matched then update set body = 'merged';
--> MERGE 1

merge into notes n using (values (5)) v(id) on n.id = v.id when matched then delete;
--> MERGE 0

merge into notes n using (values (20)) v(id) on n.id = v.id when not matched then insert values (v.id, 1, 's_anna', 'merged');
--! 42501 new row violates row-level security policy for table "notes"

merge into notes n using (values (20)) v(id) on n.id = v.id when not matched then insert values (v.id, 1, 's_ben', 'merged');
--> MERGE 1

merge into notes n using (values (5)) v(id) on n.id = v.id when matched then update set level = 4;
--> MERGE 0

select id, level, body from notes order by id;
--> 4|1|merged
--> 20|1|merged

-- off is an error where it would matter
set row_security = off;
--> SET

select id from notes;
--! 42501 query would be affected by row-level security policy for table "notes"

select count(*) from levels;
--> 2

set role s_free;
--> SET

select count(*) from notes;
--> 8

set row_security = on;
--> SET

select count(*) from notes;
--> 8

-- a view is read as its owner reads
set role s_anna;
--> SET

create view all_notes as select id, level, author from notes;
--> CREATE VIEW

create view own_notes with (security_invoker) as select id, level, author from notes;
--> CREATE VIEW

grant all on all_notes, own_notes to public;
--> GRANT

set role s_ben;
--> SET

select count(*) from all_notes;
--> 8

select count(*) from own_notes;
--> 2

update all_notes set level = level where id = 4 returning id;
--> 4

update own_notes set level = level where id = 4 returning id;
--> 4

create view ben_notes as select id from notes;
--> CREATE VIEW

grant select on ben_notes to s_anna;
--> GRANT

set role s_anna;
--> SET

select count(*) from ben_notes;
--> 2

-- the owner, too
alter table notes force row level security;
--> ALTER TABLE

select count(*) from notes;
--> 2

set row_security = off;
--> SET

select count(*) from notes;
--! 42501 query would be affected by row-level security policy for table "notes"
--. HINT: To disable the policy for the table's owner, use ALTER TABLE NO FORCE ROW LEVEL SECURITY.

set row_security = on;
--> SET

alter table notes no force row level security;
--> ALTER TABLE

alter table notes disable row level security;
--> ALTER TABLE

set role s_ben;
--> SET

select count(*) from notes;
--> 8

set role s_anna;
--> SET

-- what cannot be said
create policy s on notes using (true);
--! 42710 policy "s" for table "notes" already exists

create policy x on notes for select using (true) with check (true);
--! 42601 WITH CHECK cannot be applied to SELECT or DELETE

create policy x on notes for insert using (true);
--! 42601 only WITH CHECK expression allowed for INSERT

create policy x on notes using (id);
--! 42804 argument of POLICY must be type boolean, not type integer

create policy x on notes using (max(id) > 1);
--! 42803 aggregate functions are not allowed in policy expressions

create policy x on notes using (row_number() over () > 1);
--! 42P20 window functions are not allowed in policy expressions

create policy x on notes using (nothing > 1);
--! 42703 column "nothing" does not exist

create policy x on all_notes using (true);
--! 42809 "all_notes" is not a table

create policy x on nothing using (true);
--! 42P01 relation "nothing" does not exist

create policy x on notes to s_nobody using (true);
--! 42704 role "s_nobody" does not exist

alter policy x on notes using (true);
--! 42704 policy "x" for table "notes" does not exist

alter policy i on notes using (true);
--! 42601 only WITH CHECK expression allowed for INSERT

alter policy d on notes with check (true);
--! 42601 only USING expression allowed for SELECT, DELETE

alter policy s on notes rename to i;
--! 42710 policy "i" for table "notes" already exists

alter policy s on notes rename to seen;
--> ALTER POLICY

alter policy seen on notes to s_ben;
--> ALTER POLICY

drop policy x on notes;
--! 42704 policy "x" for table "notes" does not exist

drop policy if exists x on notes;
--> DROP POLICY
--. NOTICE: policy "x" for relation "notes" does not exist, skipping

comment on policy seen on notes is 'seen';
--> COMMENT

select obj_description(oid, 'pg_policy') from pg_policy where polname = 'seen';
--> seen

-- a policy knows what it meant
create table words (word text);
--> CREATE TABLE

alter policy seen on notes using (exists (select from words where word = body));
--> ALTER POLICY

alter table words rename to terms;
--> ALTER TABLE

alter table terms rename column word to term;
--> ALTER TABLE

alter table notes rename column body to content;
--> ALTER TABLE

insert into terms values ('two');
--> INSERT 0 1

grant select on terms to s_ben;
--> GRANT

alter table notes enable row level security;
--> ALTER TABLE

set role s_ben;
--> SET

select id from notes;

set role s_anna;
--> SET

drop table terms;
--! 2BP01 cannot drop table terms because other objects depend on it
--. DETAIL: policy seen on table notes depends on table terms
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table notes drop column content;
--! 2BP01 cannot drop column content of table notes because other objects depend on it
--. DETAIL: policy seen on table notes depends on column content of table notes
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table notes alter column level type bigint;
--! 0A000 cannot alter type of a column used in a policy definition
--. DETAIL: policy u on table notes depends on column "level"

drop table terms cascade;
--> DROP TABLE
--. NOTICE: drop cascades to policy seen on table notes

select polname from pg_policy where polrelid = 'notes'::regclass order by 1;
--> d
--> i
--> u

-- a policy that looks at its own table has no end
create policy again on notes using (id in (select id from notes));
--> CREATE POLICY

set role s_ben;
--> SET

select id from notes;
--! 42P17 infinite recursion detected in policy for relation "notes"

reset role;
--> RESET

drop role s_ben;
--! 2BP01 role "s_ben" cannot be dropped because some objects depend on it
--. DETAIL: owner of function spy(text)
--. DETAIL: owner of view ben_notes

drop view ben_notes;
--> DROP VIEW

drop function spy;
--> DROP FUNCTION

drop table notes, levels cascade;
--> DROP TABLE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to view all_notes
--. DETAIL: drop cascades to view own_notes

revoke all on schema answers from public;
--> REVOKE

drop role s_anna, s_ben, s_team, s_free;
--> DROP ROLE
