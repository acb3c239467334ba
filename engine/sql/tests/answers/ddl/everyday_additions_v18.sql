-- RESTRICT has an error of its own.
create table piers (id int primary key);

create table boats (pier int references piers on delete restrict, metres int, tons int, per_metre int generated always as (tons / metres)) with (autovacuum_vacuum_max_threshold = 1000, vacuum_max_eager_freeze_failure_rate = 0.1);

insert into piers values (1);

insert into boats values (1, 0, 4), (1, 2, 4);

delete from piers;

update piers set id = 2;

-- A condition guards a virtual column.
select case when metres <> 0 then per_metre end from boats order by metres;

select sum(per_metre) filter (where metres <> 0) from boats;

create statistics on metres, tons from boats;

create statistics (ndistinct) on metres, (tons + 1) from boats;

alter statistics boats_metres_tons_stat set statistics default;

select stxname, stxstattarget from pg_statistic_ext where stxrelid = 'boats'::regclass order by 1;

create domain berth as int constraint is_known not null;

comment on constraint is_known on domain berth is 'always';

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'is_known';

select regexp_like(string => 'Ab', pattern => 'a', flags => 'i'), regexp_count(pattern => 'a', string => 'banana', start => 3), regexp_substr('banana', 'a.', start => 1, "N" => 2);

select regexp_replace('banana', 'a', replacement => 'o', flags => 'g'), regexp_replace('banana', 'a', 'o', start => 1, "N" => 2);

create function fleet(first int) returns text language plpgsql as $$ declare lengths boats.metres%type[]; rows piers%rowtype array; firsts first%type[] := array[first]; begin select array_agg(metres order by metres) into lengths from boats; select array_agg(piers) into rows from piers; return format('%s %s %s', lengths, rows, firsts); end $$;

select fleet(7);

alter domain berth drop not null;

alter domain berth add constraint is_known not null;

select obj_description(oid, 'pg_constraint') from pg_constraint where conname = 'is_known';
