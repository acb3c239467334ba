-- ON CONFLICT DO UPDATE tests the policies, then the views from the inside out, and only then its own WHERE.
create role upsert_writer;
--> CREATE ROLE

grant usage on schema answers to upsert_writer;
--> GRANT

-- Also run with partitions.
create table ticket (id int primary key, team text, subject text);
--> CREATE TABLE

insert into ticket values (1, 'red', 'open'), (2, 'blue', 'secret'), (3, null, 'unowned'), (4, 'red', 'archived');
--> INSERT 0 4

create view red as select * from ticket where team = 'red';
--> CREATE VIEW

create view red_current as select * from red where subject <> 'archived';
--> CREATE VIEW

create view red_checked with (security_barrier) as select * from red with cascaded check option;
--> CREATE VIEW

create view red_listed as select * from ticket t where exists (select from (values ('red')) teams (name) where name = t.team);
--> CREATE VIEW

insert into red values (1, 'red', 'edited') on conflict (id) do update set subject = excluded.subject returning *;
--> 1|red|edited

insert into red values (2, 'red', 'taken') on conflict (id) do update set team = excluded.team returning subject;
--! 55000 conflicting row is not visible through view "red"

insert into red values (2, 'red', '') on conflict (id) do update set subject = '' where false;
--! 55000 conflicting row is not visible through view "red"

insert into red values (2, 'red', '') on conflict (id) do update set subject = '' where red.subject::int > 0;
--! 55000 conflicting row is not visible through view "red"

insert into red values (3, 'red', '') on conflict (id) do update set subject = '';
--! 55000 conflicting row is not visible through view "red"

insert into red values (2, 'red', '') on conflict (id) do nothing;
--> INSERT 0 0

insert into red_current values (2, 'red', '') on conflict (id) do update set subject = '';
--! 55000 conflicting row is not visible through view "red"

insert into red_current values (4, 'red', '') on conflict (id) do update set subject = '';
--! 55000 conflicting row is not visible through view "red_current"

insert into red_checked values (2, 'red', '') on conflict (id) do update set team = 'red';
--! 55000 conflicting row is not visible through view "red"

insert into red_checked values (1, 'red', '') on conflict (id) do update set team = 'blue';
--! 44000 new row violates check option for view "red"
--. DETAIL: Failing row contains (1, blue, edited).

insert into red_listed values (1, 'red', 'listed') on conflict (id) do update set subject = excluded.subject returning *;
--> 1|red|listed

insert into red_listed values (2, 'red', '') on conflict (id) do update set subject = '';
--! 55000 conflicting row is not visible through view "red_listed"

insert into red select n, 'red', 'bulk' from generate_series(200, 1, -1) n on conflict (id) do update set team = excluded.team;
--! 55000 conflicting row is not visible through view "red"

with taken as (insert into red values (2, 'red', '') on conflict (id) do update set team = 'red' returning subject) select * from taken;
--! 55000 conflicting row is not visible through view "red"

alter table ticket enable row level security;
--> ALTER TABLE

create policy own on ticket using (team = 'red');
--> CREATE POLICY

grant all on ticket to upsert_writer;
--> GRANT

create view invoked with (security_invoker) as select * from ticket where subject <> 'secret';
--> CREATE VIEW

grant all on invoked to upsert_writer;
--> GRANT

set role upsert_writer;
--> SET

insert into ticket values (2, 'red', '') on conflict (id) do update set subject = '' where ticket.subject = 'secret';
--! 42501 new row violates row-level security policy (USING expression) for table "ticket"

insert into ticket values (2, 'red', '') on conflict (id) do update set subject = '' where ticket.subject = 'other';
--! 42501 new row violates row-level security policy (USING expression) for table "ticket"

insert into ticket values (2, 'red', '') on conflict (id) do update set subject = '' where ticket.subject::int > 0;
--! 42501 new row violates row-level security policy (USING expression) for table "ticket"

insert into ticket select n, 'red', '' from generate_series(1, 50) n on conflict (id) do update set subject = '' where false;
--! 42501 new row violates row-level security policy (USING expression) for table "ticket"

insert into invoked values (2, 'red', '') on conflict (id) do update set subject = '';
--! 42501 new row violates row-level security policy (USING expression) for table "ticket"

reset role;
--> RESET

select * from ticket order by id;
--> 1|red|listed
--> 2|blue|secret
--> 3|-|unowned
--> 4|red|archived

drop owned by upsert_writer;
--> DROP OWNED

drop role upsert_writer;
--> DROP ROLE
