-- A prepared statement applies the policies of the role that executes it, wherever in the statement the table is.
create role north;
--> CREATE ROLE

create role south;
--> CREATE ROLE

grant usage on schema answers to north, south;
--> GRANT

-- Also run with partitions.
create table parcels (id int, depot text);
--> CREATE TABLE

insert into parcels values (1, 'north'), (2, 'south'), (3, 'south');
--> INSERT 0 3

alter table parcels enable row level security;
--> ALTER TABLE

create policy of_north on parcels to north using (depot = 'north');
--> CREATE POLICY

create policy of_south on parcels to south using (depot = 'south');
--> CREATE POLICY

create view as_invoker with (security_invoker) as select * from parcels;
--> CREATE VIEW

-- Also run with partitions.
create table tally (n bigint);
--> CREATE TABLE

grant all on parcels, as_invoker, tally to north, south;
--> GRANT

create function listed() returns setof parcels language sql stable as 'select * from parcels';
--> CREATE FUNCTION

create function atomic_listed() returns setof parcels language sql stable begin atomic select * from parcels; end;
--> CREATE FUNCTION

create function widened() returns table (id bigint, depot varchar) language sql stable as 'select id, depot from parcels order by id';
--> CREATE FUNCTION

create function in_cte() returns setof int language sql stable as 'with p as materialized (select id from parcels) select id from p';
--> CREATE FUNCTION

create function summed() returns bigint language plpgsql as 'begin return (select sum(id) from listed()); end';
--> CREATE FUNCTION

prepare everywhere as with p as materialized (select id from parcels) select (select sum(id) from p), (select sum(id) from (select id from parcels offset 0) s), 2 in (select id from parcels), (select sum(id) from as_invoker);
--> PREPARE

prepare inlined as select sum(id) from listed();
--> PREPARE

prepare atomic_body as select sum(id) from atomic_listed();
--> PREPARE

prepare coerced as select sum(id) from widened();
--> PREPARE

prepare nested as select sum(i) from in_cte() i;
--> PREPARE

prepare written as insert into tally select sum(id) from listed() returning n;
--> PREPARE

set role north;
--> SET

execute everywhere;
--> 1|1|f|1

execute inlined;
--> 1

execute atomic_body;
--> 1

execute coerced;
--> 1

execute nested;
--> 1

execute written;
--> 1

select summed();
--> 1

set role south;
--> SET

execute everywhere;
--> 5|5|t|5

execute inlined;
--> 5

execute atomic_body;
--> 5

execute coerced;
--> 5

execute nested;
--> 5

execute written;
--> 5

select summed();
--> 5

reset role;
--> RESET

execute inlined;
--> 6

select summed();
--> 6

-- The role also changes within one statement.
create function summed_as_north() returns bigint language plpgsql security definer as 'begin return summed(); end';
--> CREATE FUNCTION

alter function summed_as_north owner to north;
--> ALTER FUNCTION

set role south;
--> SET

select summed(), summed_as_north(), summed();
--> 5|1|5

set row_security = off;
--> SET

execute inlined;
--! 42501 query would be affected by row-level security policy for table "parcels"

reset row_security;
--> RESET

reset role;
--> RESET
