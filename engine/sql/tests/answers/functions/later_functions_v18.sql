-- The functions and literals that versions 16 to 18 added.
select 1_000, 0xFF, 0o17, 0b101, 1_0.5_0, '0x1_0'::int, '-0b1'::int8, '1_000.5'::numeric;
--> 1000|255|15|5|10.50|16|-1|1000.5

select '1__0'::int;
--! 22P02 invalid input syntax for type integer: "1__0"

select * from (select 1 as a), (select 2 as b);
--> 1|2

select to_bin(5), to_oct(-8), to_bin(-1::int8), crc32('abc'), crc32c('abc'), casefold('ÄB' collate pg_c_utf8), reverse('\x0102'::bytea);
--> 101|37777777770|1111111111111111111111111111111111111111111111111111111111111111|891568578|910901175|äb|\x0201

select array_sort('{3,null,1}'::int[]), array_sort('{3,null,1}'::int[], true, false), array_reverse('{{1,2},{3,4}}'::int[]);
--> {1,3,NULL}|{3,1,NULL}|{{3,4},{1,2}}

select array_sort(array_shuffle('{1,2,3}'::int[])), cardinality(array_sample('{1,2,3}'::int[], 2));
--> {1,2,3}|2

select array_sample('{1}'::int[], 2);
--! 22023 sample size must be between 0 and 1

select random(3, 3), random(1.5, 1.5), random_normal(7, 0), bool_and(random(1, 6) between 1 and 6) from generate_series(1, 100);
--> 3|1.5|7|t

select random(2, 1);
--! 22023 lower bound must be less than or equal to upper bound

select erf(0), erfc(0), gamma(5), lgamma(1);
--> 0|1|24|0

select date_add('2027-03-27 12:00+00', '1 day', 'Europe/Berlin'), date_subtract('2027-03-28 12:00+00', '1 day');
--> 2027-03-28 11:00:00+00|2027-03-27 12:00:00+00

select generate_series('2027-03-27 12:00+00'::timestamptz, '2027-03-29 12:00+00', '1 day', 'Europe/Berlin');
--> 2027-03-27 12:00:00+00
--> 2027-03-28 11:00:00+00
--> 2027-03-29 11:00:00+00

select 'infinity'::interval, -'infinity'::interval, isfinite('infinity'::interval), timestamp '2027-01-01' + interval 'infinity', timestamp 'infinity' - timestamp '2027-01-01';
--> infinity|-infinity|f|infinity|infinity

select interval 'infinity' - interval 'infinity';
--! 22008 interval out of range

select time '12:00' + interval 'infinity';
--! 22008 cannot add infinite interval to time

select sum(i), avg(i), max(i), extract(epoch from max(i)) from (values (interval '1 day'), ('infinity')) v (i);
--> infinity|infinity|infinity|Infinity

select jsonb_path_query('["12", 1.5]', '$[*].number()'), jsonb_path_query('1.5', '$.integer()'), jsonb_path_query('"t"', '$.boolean()');
--> 12|2|true
--> 1.5|-|-

select jsonb_path_query('"2027-01-05 12:00:00.55"', '$.timestamp(1).string()'), jsonb_path_query('12.345', '$.decimal(4, 2)'), '$.date().bigint()'::jsonpath;
--> "2027-01-05T12:00:00.6"|12.35|$.date().bigint()

select jsonb_path_query('"x"', '$.bigint()');
--! 22036 argument "x" of jsonpath item method .bigint() is invalid for type bigint

select jsonb_strip_nulls('[null, {"a": null}]', true), json_strip_nulls('[null, {"a": null}]', false);
--> [{}]|[null,{}]

create domain cents as int8;
--> CREATE DOMAIN

select pg_basetype('cents'::regtype), pg_basetype('text'::regtype);
--> bigint|text

select upper('ß' collate pg_unicode_fast), upper('ß' collate pg_c_utf8), 'a' < 'B' collate pg_c_utf8, 'a' < 'B' collate unicode;
--> SS|ß|f|t

select system_user is null;
--> t

-- Also run with partitions.
create table stock (id int primary key, n int check (n >= 0));
--> CREATE TABLE

create view low as select id, n from stock where n < 10 with check option;
--> CREATE VIEW

select pg_get_viewdef('low');
-->  SELECT id,
-->     n
-->    FROM stock
-->   WHERE (n < 10);

insert into stock values (1, 5), (2, 50);
--> INSERT 0 2

merge into low using (values (1, 1), (3, 3)) v (id, more) on low.id = v.id when matched then update set n = n + more when not matched then insert values (v.id, more) returning merge_action(), low.*;
--> UPDATE|1|6
--> INSERT|3|3

merge into low using (values (1)) v (id) on low.id = v.id when matched then update set n = 11;
--! 44000 new row violates check option for view "low"
--. DETAIL: Failing row contains (1, 11).

select pg_restore_relation_stats('schemaname', 'answers', 'relname', 'stock', 'reltuples', 1000::real, 'relpages', 10);
--> t

select reltuples from pg_class where oid = 'stock'::regclass;
--> 1000

merge into low using (values (2)) v (id) on low.id = v.id when matched then update set n = 0 when not matched by source and low.id > 1 then delete;
--> MERGE 1

select * from stock order by id;
--> 1|6
--> 2|50

select 258::int2::bytea, (-1)::bytea, '\x0102'::bytea::int, '\xffff'::bytea::int2, ''::bytea::int8;
--> \x0102|\xffffffff|258|-1|0

select '\x010203'::bytea::int2;
--! 22003 smallint out of range

select 'null'::jsonb::int, ('{"a": null}'::jsonb -> 'a')::bool, '1.5'::jsonb::numeric;
--> -|-|1.5

select max(row(a, b)), min(row(a, b)), max(b::bytea) from (values (1, 'x'), (1, 'y'), (0, 'z')) v (a, b);
--> (1,y)|(0,z)|\x7a

select to_timestamp('2027-01-05 11:38 EST', 'YYYY-MM-DD HH24:MI TZ'), to_timestamp('2027-01-05 11:38 -05:30', 'YYYY-MM-DD HH24:MI OF');
--> 2027-01-05 16:38:00+00|2027-01-05 17:08:00+00

select to_number('MCMXCIV', 'RN'), extract(week from interval '15 days'), timezone(timestamptz '2027-01-05 12:00+01'), to_regclass('');
--> 1994|2|2027-01-05 11:00:00|-

select to_number('IIII', 'RN');
--! 22P02 invalid Roman numeral

select jsonb_path_query('"2027-01-05 12:00:00 +5:30"', '$.timestamp_tz()'), jsonb_path_query('"2027-01-05T12:00:00EST"', '$.datetime()');
--> "2027-01-05T12:00:00+05:30"|"2027-01-05T12:00:00-05:00"

select json_exists('"2027-01-05"', '$ ? (@.date() < $day)' passing date '2027-02-01' as day), json_value('1', '$at' passing time '12:30' as at);
--> t|12:30:00

select jsonb_populate_record_valid(null::stock, '{"id": 1}'), jsonb_populate_record_valid(null::stock, '{"id": "x"}');
--> t|f

select t, count(*) over (order by t range between 'infinity' preceding and 'infinity' preceding) from unnest('{-infinity,2027-01-01,infinity}'::timestamp[]) t;
--> -infinity|1
--> 2027-01-01 00:00:00|1
--> infinity|3

create function own_name() returns text language plpgsql as $$ declare own regprocedure; begin get diagnostics own = pg_routine_oid; return own; end $$;
--> CREATE FUNCTION

select own_name();
--> own_name()

create table pins (at point, area box);
--> CREATE TABLE

insert into pins values ('(1,2)', '(0,0),(3,4)'), (null, null);
--> INSERT 0 2

update pins set at[0] = 7, at[1] = null returning at, area[0], area[1], area[2];
--> (7,2)|(3,4)|(0,0)|-
--> -|-|-|-

update pins set at[2] = 7;
--! 2202E array subscript out of range

prepare listed (int) as select at, $1 + 1.5 from pins;
--> PREPARE

select parameter_types, result_types from pg_prepared_statements where name = 'listed';
--> {integer}|{point,numeric}

deallocate listed;
--> DEALLOCATE
