-- The operator *< sorts rows by the bytes of their fields.
create function image_order(ty text, items text) returns text language plpgsql as $$
declare sorted text;
begin
  execute format('with v as (select s, row(s::%s) r from string_to_table($1, ''|'') s)
    select string_agg(s, '' < '' order by (select count(*) from v w where w.r *< v.r)) from v', ty)
    into sorted using items;
  return sorted;
end $$;
--> CREATE FUNCTION

select image_order('bool', 't|f');
--> f < t

select image_order('int2', '-1|1|256');
--> 1 < 256 < -1

select image_order('int8', '-1|1|256');
--> 1 < 256 < -1

select image_order('float4', '-1|-2|1.5|0|-0|NaN');
--> 0 < 1.5 < NaN < -0 < -1 < -2

select image_order('float8', '-1|-2|1.5|1.1|0|-0|NaN');
--> 0 < 1.1 < 1.5 < NaN < -0 < -1 < -2

select image_order('date', '1999-01-01|2000-09-13|2000-01-02');
--> 2000-01-02 < 2000-09-13 < 1999-01-01

select image_order('timestamp', '1999-01-01|2020-09-13|2000-01-02');
--> 2000-01-02 < 2020-09-13 < 1999-01-01

select image_order('time', '01:00|02:00|23:00');
--> 01:00 < 02:00 < 23:00

select image_order('timetz', '01:00+01|01:00-03|02:00+00');
--> 02:00+00 < 01:00-03 < 01:00+01

select image_order('interval', '1 day|24 hours|1 month|-1 sec');
--> 1 month < 1 day < 24 hours < -1 sec

select image_order('money', '-1|2.56|0.01');
--> 0.01 < 2.56 < -1

select image_order('oid', '1|256|4000000000');
--> 1 < 256 < 4000000000

select image_order('pg_lsn', '0/1|FFFFFFFF/0|0/100');
--> 0/1 < 0/100 < FFFFFFFF/0

select image_order('tid', '(1,1)|(256,1)|(65536,2)');
--> (256,1) < (1,1) < (65536,2)

select image_order('"char"', 'a|B');
--> B < a

select image_order('name', 'b|ab|a');
--> a < ab < b

select image_order('text', 'b|ab|a|ä');
--> a < ab < b < ä

select image_order('char(3)', 'b|ab|a');
--> a < ab < b

select image_order('bytea', 'b|ab|a');
--> a < ab < b

select image_order('json', '1|[]|{}');
--> 1 < [] < {}

select image_order('inet', '::1|10.0.0.0/8|9.0.0.1');
--> 10.0.0.0/8 < 9.0.0.1 < ::1

select image_order('macaddr8', '01:00:00:00:00:00:00:02|02:00:00:00:00:00:00:01');
--> 01:00:00:00:00:00:00:02 < 02:00:00:00:00:00:00:01

select image_order('varbit', '1|01|00|111111111');
--> 1 < 00 < 01 < 111111111

select image_order('numeric', '0|0.0|1|1.0|1.00|-1|256|10000|0.5|1e300|1e-70|NaN|Infinity|-Infinity');
--> 1e300 < 0 < 256 < 1 < 1.00 < -1 < NaN < Infinity < -Infinity < 10000 < 1e-70 < 0.0 < 1.0 < 0.5

select image_order('point', '(1,2)|(1.1,0)|(-1,2)');
--> (1,2) < (-1,2) < (1.1,0)

select image_order('circle', '<(1,2),3>|<(1,2),0.1>');
--> <(1,2),3> < <(1,2),0.1>

select image_order('path', '[(1,2),(3,4)]|((0,2),(3,4))|[(5,5)]');
--> [(5,5)] < [(1,2),(3,4)] < ((0,2),(3,4))

select image_order('polygon', '((1,2),(3,4))|((0,2),(3.1,4))|((5,5))');
--> ((5,5)) < ((1,2),(3,4)) < ((0,2),(3.1,4))

select image_order('int[]', '{}|{1}|{256}|{0,0}|{NULL,1}|{1,NULL}|{{1}}|[0:0]={9}');
--> {} < [0:0]={9} < {256} < {1} < {0,0} < {1,NULL} < {NULL,1} < {{1}}

select image_order('text[]', '{b}|{aa}|{a,b}|{a,aa}');
--> {b} < {aa} < {a,b} < {a,aa}

select image_order('int4range', 'empty|[1,5)|[256,300)|(,1)|[1,)|(,)');
--> [256,300) < empty < [1,5) < (,1) < [1,) < (,)

select image_order('numrange', '[1,2]|(1,2]|[1.0,2]|[0,3)|empty');
--> empty < [0,3) < (1,2] < [1,2] < [1.0,2]

select a *= b, a *<> b, a *<= a from (select row('1.0'::jsonb) a, row('1'::jsonb) b offset 0) s;
--> f|t|t
