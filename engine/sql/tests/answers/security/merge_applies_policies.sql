-- Each action of MERGE is checked against the policies of its own command, and an updated row must stay readable.
create role editor;
--> CREATE ROLE

grant usage on schema answers to editor;
--> GRANT

-- Also run with partitions.
create table drafts (id int primary key, state text);
--> CREATE TABLE

insert into drafts values (1, 'open'), (2, 'open'), (3, 'locked');
--> INSERT 0 3

alter table drafts enable row level security;
--> ALTER TABLE

create policy reads on drafts for select using (state <> 'secret');
--> CREATE POLICY

create policy adds on drafts for insert with check (state = 'new');
--> CREATE POLICY

create policy edits on drafts for update using (state = 'open') with check (state in ('open', 'done', 'secret'));
--> CREATE POLICY

create policy removes on drafts for delete using (state = 'done');
--> CREATE POLICY

grant all on drafts to editor;
--> GRANT

-- Also run with partitions.
create table sealed (id int);
--> CREATE TABLE

set role editor;
--> SET

merge into drafts d using (values (1)) s (id) on d.id = s.id when matched then update set state = 'new';
--! 42501 new row violates row-level security policy for table "drafts"

merge into drafts d using (values (1)) s (id) on d.id = s.id when matched then update set state = 'secret';
--! 42501 new row violates row-level security policy for table "drafts"

merge into drafts d using (values (1)) s (id) on d.id = s.id when matched then update set state = 'done';
--> MERGE 1

merge into drafts d using (values (3)) s (id) on d.id = s.id when matched then update set state = 'open';
--! 42501 target row violates row-level security policy (USING expression) for table "drafts"

merge into drafts d using (values (2)) s (id) on d.id = s.id when matched then delete;
--! 42501 target row violates row-level security policy (USING expression) for table "drafts"

merge into drafts d using (values (2), (3)) s (id) on d.id = s.id when matched then do nothing;
--> MERGE 0

merge into drafts d using (values (4)) s (id) on d.id = s.id when not matched then insert values (s.id, 'open');
--! 42501 new row violates row-level security policy for table "drafts"

merge into drafts d using (values (4), (2)) s (id) on d.id = s.id when not matched then insert values (s.id, 'new') when matched then update set state = 'done';
--> MERGE 2

-- A MERGE that does nothing still needs SELECT.
merge into sealed using (values (1)) s (id) on true when matched then do nothing;
--! 42501 permission denied for table sealed

merge into sealed using (values (1)) s (id) on true when not matched then do nothing;
--! 42501 permission denied for table sealed

reset role;
--> RESET

select * from drafts order by id;
--> 1|done
--> 2|done
--> 3|locked
--> 4|new

-- The policies also hold for a row that moves to another partition.
create table tickets (id int, queue int) partition by list (queue);
--> CREATE TABLE

create table tickets_1 partition of tickets for values in (1);
--> CREATE TABLE

create table tickets_other partition of tickets default;
--> CREATE TABLE

insert into tickets values (1, 1), (2, 1);
--> INSERT 0 2

alter table tickets enable row level security;
--> ALTER TABLE

create policy reads on tickets for select using (true);
--> CREATE POLICY

create policy edits on tickets for update using (true) with check (queue < 3);
--> CREATE POLICY

grant all on tickets to editor;
--> GRANT

set role editor;
--> SET

merge into tickets t using (values (1)) s (id) on t.id = s.id when matched then update set queue = 2;
--> MERGE 1

merge into tickets t using (values (2)) s (id) on t.id = s.id when matched then update set queue = 3;
--! 42501 new row violates row-level security policy for table "tickets"

reset role;
--> RESET

select * from tickets order by id;
--> 1|2
--> 2|1
