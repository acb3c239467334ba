-- A view with INSTEAD OF triggers takes values like a table.
create domain positive as int not null default 3 check (value > 0);
--> CREATE DOMAIN

-- Also run with partitions.
create table t (a positive default 5, b varchar(2) default 't', c int[]);
--> CREATE TABLE

insert into t values (1);
--> INSERT 0 1

create view v as select *, 1::positive as d from t;
--> CREATE VIEW

create function keep() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger i instead of insert or update on v for each row execute function keep();
--> CREATE TRIGGER

insert into v values (0);
--! 23514 value for domain positive violates check constraint "positive_check"

insert into v (d) select null;
--! 23502 domain positive does not allow null values

update v set a = a - 1;
--! 23514 value for domain positive violates check constraint "positive_check"

update v set d = 0;
--! 23514 value for domain positive violates check constraint "positive_check"

insert into v (b, c[2]) values ('a', 7) returning *;
--> 3|a|[2:2]={7}|3

insert into v values (1, 'a'), (default, 3) returning *;
--> 1|a|-|3
--> 3|3|-|3

insert into v (a, a) values (1, 2);
--! 42701 column "a" specified more than once

insert into v values (1) on conflict (a) do update set b = '';
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

insert into v values (1) on conflict do nothing;
--> INSERT 0 1

update v set a = 1, a = 2;
--! 42601 multiple assignments to same column "a"

update v set c = '{1}'::text;
--! 42804 column "c" is of type integer[] but expression is of type text
--. HINT: You will need to rewrite or cast the expression.

update v set (a, b) = (select n, 'x'), c[n] = a, d = default from (values (2)) s (n) returning *;
--> 2|x|[2:2]={1}|3|2

-- The default of an updatable view's column is its own or that of its domain.
create view u as select * from t;
--> CREATE VIEW

update u set a = default, b = default returning *;
--> 3|-|-

alter view u alter b set default 'u';
--> ALTER VIEW

update u set b = default returning *;
--> 3|u|-

insert into u default values returning *;
--> 3|u|-

alter view u alter a set default 0;
--> ALTER VIEW

insert into u default values;
--! 23514 value for domain positive violates check constraint "positive_check"

update u set a = default;
--! 23514 value for domain positive violates check constraint "positive_check"

alter view u alter a drop default;
--> ALTER VIEW

alter domain positive drop default;
--> ALTER DOMAIN

update u set a = default;
--! 23502 domain positive does not allow null values

insert into u default values returning *;
--> 5|u|-
