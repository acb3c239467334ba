-- RESTRICT has an error of its own.
-- Also run with partitions.
create table piers (id int primary key);
--> CREATE TABLE

create table boats (pier int references piers on delete restrict, metres int, tons int, per_metre int generated always as (tons / metres)) with (autovacuum_vacuum_max_threshold = 1000, vacuum_max_eager_freeze_failure_rate = 0.1);
--> CREATE TABLE

insert into piers values (1);
--> INSERT 0 1

insert into boats values (1, 0, 4), (1, 2, 4);
--> INSERT 0 2

delete from piers;
--! 23001 update or delete on table "piers" violates RESTRICT setting of foreign key constraint "boats_pier_fkey" on table "boats"
--. DETAIL: Key (id)=(1) is referenced from table "boats".

update piers set id = 2;
--! 23503 update or delete on table "piers" violates foreign key constraint "boats_pier_fkey" on table "boats"
--. DETAIL: Key (id)=(1) is still referenced from table "boats".

-- A condition guards a virtual column.
select case when metres <> 0 then per_metre end from boats order by metres;
--> -
--> 2

select sum(per_metre) filter (where metres <> 0) from boats;
--> 2

update boats set metres = 1 where metres = 0;
--> UPDATE 1

create statistics on metres, tons from boats;
--> CREATE STATISTICS

create statistics (ndistinct) on metres, (tons + 1) from boats;
--> CREATE STATISTICS

alter statistics boats_metres_tons_stat set statistics default;
--> ALTER STATISTICS

select stxname, stxstattarget from pg_statistic_ext where stxrelid = 'boats'::regclass order by 1;
--> boats_metres_expr_stat|-
--> boats_metres_tons_stat|-

create domain berth as int constraint is_known not null;
--> CREATE DOMAIN

comment on constraint is_known on domain berth is 'always';
--> COMMENT

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'is_known';
--> always

select regexp_like(string => 'Ab', pattern => 'a', flags => 'i'), regexp_count(pattern => 'a', string => 'banana', start => 3), regexp_substr('banana', 'a.', start => 1, "N" => 2);
--> t|2|an

select regexp_replace('banana', 'a', replacement => 'o', flags => 'g'), regexp_replace('banana', 'a', 'o', start => 1, "N" => 2);
--> bonono|banona

create function fleet(first int) returns text language plpgsql as $$ declare lengths boats.metres%type[]; rows piers%rowtype array; firsts first%type[] := array[first]; begin select array_agg(metres order by metres) into lengths from boats; select array_agg(piers) into rows from piers; return format('%s %s %s', lengths, rows, firsts); end $$;
--> CREATE FUNCTION

select fleet(7);
--> {1,2} {(1)} {7}

alter domain berth drop not null;
--> ALTER DOMAIN

alter domain berth add constraint is_known not null;
--> ALTER DOMAIN

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'is_known';
--> -
