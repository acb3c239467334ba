set timezone = 'Asia/Tokyo';
--> SET

create view shown as select timestamptz '2020-01-01 00:00' as a, date '01/02/2020' as b, '2020-01-01 00:00' as c, '{01/02/2020}'::date[] as d;
--> CREATE VIEW

-- Also run with partitions.
create table t (a timestamptz default '2020-01-01 00:00', b timestamptz check (b <> '2020-01-01 00:00'), c date default '01/02/2020', made timestamptz default 'now', d boolean generated always as (a < '2020-01-01 01:00' and a > '2019-12-31 23:00') stored);
--> CREATE TABLE

alter table t add e tstzrange default '[2020-01-01,2020-01-02)', add f boolean generated always as (a = '2020-01-01') stored;
--> ALTER TABLE

create index on t (a) where a > '2020-01-01';
--> CREATE INDEX

create domain recent as timestamptz check (value >= '2020-01-01');
--> CREATE DOMAIN

create function given(x timestamptz default '2020-01-01') returns timestamptz language sql as 'select x';
--> CREATE FUNCTION

create materialized view kept as select timestamptz '2020-01-01' as a;
--> SELECT 1

-- Also run with partitions.
create table watched (a timestamptz);
--> CREATE TABLE

create policy late on watched using (a > '2020-01-01');
--> CREATE POLICY

create function refuse() returns trigger language plpgsql as $$ begin raise 'fired'; end $$;
--> CREATE FUNCTION

create trigger first before insert on watched for each row when (new.a = '2020-01-01') execute function refuse();
--> CREATE TRIGGER

-- Also run with partitions.
create table log (a timestamptz);
--> CREATE TABLE

create rule logged as on delete to watched do also insert into log values ('2020-01-01');
--> CREATE RULE

set timezone = 'UTC';
--> SET

set datestyle = 'ISO, DMY';
--> SET

select * from shown;
--> 2019-12-31 15:00:00+00|2020-01-02|2020-01-01 00:00|{2020-01-02}

insert into t default values returning a, c, made < now(), d, e, f;
--> 2019-12-31 15:00:00+00|2020-01-02|t|t|["2019-12-31 15:00:00+00","2020-01-01 15:00:00+00")|t

do $$ begin insert into t (b) values ('2020-01-01 00:00+09'); exception when check_violation then raise 'refused'; end $$;
--! P0001 refused

select pg_get_indexdef('t_a_idx'::regclass) like '%2019-12-31 15:00:00+00%';
--> t

select given(), '2020-01-01 00:00+09'::recent;
--> 2019-12-31 15:00:00+00|2019-12-31 15:00:00+00

refresh materialized view kept;
--> REFRESH MATERIALIZED VIEW

table kept;
--> 2019-12-31 15:00:00+00

select qual from pg_policies where tablename = 'watched';
--> (a > '2019-12-31 15:00:00+00'::timestamp with time zone)

insert into watched values ('2020-01-01 00:00+09');
--! P0001 fired

insert into watched values (null);
--> INSERT 0 1

delete from watched;
--> DELETE 1

table log;
--> 2019-12-31 15:00:00+00
