-- An upsert neither changes nor examines a conflicting row that a view or a policy hides.
create role lodger;
--> CREATE ROLE

grant usage on schema answers to lodger;
--> GRANT

-- Also run with partitions.
create table rooms (number int primary key, tenant text, code text);
--> CREATE TABLE

insert into rooms values (1, 'lodger', '11'), (2, 'other', 'hidden');
--> INSERT 0 2

create view my_rooms with (security_barrier) as select * from rooms where tenant = current_user;
--> CREATE VIEW

grant all on my_rooms to lodger;
--> GRANT

set role lodger;
--> SET

insert into my_rooms values (1, 'lodger', '12') on conflict (number) do update set code = excluded.code returning *;
--> 1|lodger|12

insert into my_rooms values (2, 'lodger', '22') on conflict (number) do update set tenant = excluded.tenant returning *;
--! 55000 conflicting row is not visible through view "my_rooms"

insert into my_rooms values (2, 'lodger', '22') on conflict (number) do update set code = '0' where my_rooms.code::int > 0;
--! 55000 conflicting row is not visible through view "my_rooms"

insert into my_rooms values (2, 'lodger', '22') on conflict do nothing;
--> INSERT 0 0

reset role;
--> RESET

alter table rooms enable row level security;
--> ALTER TABLE

create policy own on rooms using (tenant = current_user);
--> CREATE POLICY

grant all on rooms to lodger;
--> GRANT

set role lodger;
--> SET

insert into rooms values (2, 'lodger', '22') on conflict (number) do update set code = '0' where rooms.code::int > 0;
--! 42501 new row violates row-level security policy (USING expression) for table "rooms"

insert into rooms values (2, 'lodger', '22') on conflict (number) do update set code = '0' where false;
--! 42501 new row violates row-level security policy (USING expression) for table "rooms"

reset role;
--> RESET

select * from rooms order by number;
--> 1|lodger|12
--> 2|other|hidden
