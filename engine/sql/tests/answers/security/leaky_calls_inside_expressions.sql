-- A call that receives a column through CASE, an array cast or a subquery runs only on rows that the policy shows.
create role reader;
--> CREATE ROLE

grant usage on schema answers to reader;
--> GRANT

-- Also run with partitions.
create table badges (id int, code text, codes text[]);
--> CREATE TABLE

insert into badges values (1, '10', '{10}'), (2, 'hidden', '{hidden}');
--> INSERT 0 2

create function is_shown(id int) returns bool language plpgsql stable cost 10000 as 'begin return id = 1; end';
--> CREATE FUNCTION

alter table badges enable row level security;
--> ALTER TABLE

create policy shown on badges using (is_shown(id));
--> CREATE POLICY

create view shown_badges with (security_barrier) as select * from badges where is_shown(id);
--> CREATE VIEW

create function tell(a text, b int) returns bool language plpgsql immutable strict cost 0.0001 as $$begin raise notice 'saw %', a; return true; end$$;
--> CREATE FUNCTION

create operator = (leftarg = text, rightarg = int, function = tell);
--> CREATE OPERATOR

grant select on badges, shown_badges to reader;
--> GRANT

set role reader;
--> SET

select id from badges where case code when 10 then true else false end;
--> 1
--. NOTICE: saw 10

select id from shown_badges where case code when 10 then true else false end;
--> 1
--. NOTICE: saw 10

select id from badges where codes::int[] is not null;
--> 1

select id from shown_badges where codes::int[] is not null;
--> 1

select id from badges where nullif(code, 10) is null;
--> 1
--. NOTICE: saw 10

select id from shown_badges where code = any (array[10]);
--> 1
--. NOTICE: saw 10

select id from shown_badges where code in (select 10);
--> 1
--. NOTICE: saw 10

select id from badges where (select code::int) = 10;
--> 1

reset role;
--> RESET
