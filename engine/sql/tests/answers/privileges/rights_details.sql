create role details_anna;
--> CREATE ROLE

grant usage on schema answers to details_anna;
--> GRANT

create function shows(statement text, value text) returns boolean language plpgsql as $$ declare detail text; begin execute statement; exception when integrity_constraint_violation then get stacked diagnostics detail = pg_exception_detail; return strpos(detail, value) > 0; end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table pay (id int check (id < 5), salary int, unique (id, salary));
--> CREATE TABLE

insert into pay values (1, 4711), (2, 4711);
--> INSERT 0 2

grant select (id), update (id) on pay to details_anna;
--> GRANT

create table open (id int primary key, note text check (note <> 'bad'));
--> CREATE TABLE

grant select, insert on open to details_anna;
--> GRANT

-- Also run with partitions.
create table chosen (id int primary key, mine boolean);
--> CREATE TABLE

insert into chosen values (77, false);
--> INSERT 0 1

alter table chosen enable row level security;
--> ALTER TABLE

create policy mine on chosen using (mine);
--> CREATE POLICY

grant all on chosen to details_anna;
--> GRANT

select shows('update pay set id = 9', '4711'), shows('update pay set id = 1', '4711'), shows('insert into chosen values (77, true)', '77');
--> t|t|t

set role details_anna;
--> SET

select shows('update pay set id = 9', '4711'), shows('update pay set id = 1', '4711'), shows('insert into chosen values (77, true)', '77');
--> f|f|f

select shows($$ insert into open values (31, 'bad') $$, '31'), shows('insert into open values (32), (32)', '32');
--> t|t

reset role;
--> RESET

drop table pay, open, chosen;
--> DROP TABLE

revoke usage on schema answers from details_anna;
--> REVOKE

drop role details_anna;
--> DROP ROLE
