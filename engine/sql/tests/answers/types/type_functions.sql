-- The input, output and modifier functions of types, and cstring.
select typname, typinput, typoutput, typreceive, typsend, typmodin, typmodout from pg_type where typname in ('_numeric', 'aclitem', 'box', 'cstring', 'int4multirange', 'money', 'oidvector', 'pg_class', 'timetz', 'varchar') order by 1;
--> _numeric|array_in|array_out|array_recv|array_send|numerictypmodin|numerictypmodout
--> aclitem|aclitemin|aclitemout|-|-|-|-
--> box|box_in|box_out|box_recv|box_send|-|-
--> cstring|cstring_in|cstring_out|cstring_recv|cstring_send|-|-
--> int4multirange|multirange_in|multirange_out|multirange_recv|multirange_send|-|-
--> money|cash_in|cash_out|cash_recv|cash_send|-|-
--> oidvector|oidvectorin|oidvectorout|oidvectorrecv|oidvectorsend|-|-
--> pg_class|record_in|record_out|record_recv|record_send|-|-
--> timetz|timetz_in|timetz_out|timetz_recv|timetz_send|timetztypmodin|timetztypmodout
--> varchar|varcharin|varcharout|varcharrecv|varcharsend|varchartypmodin|varchartypmodout

select 'array_in(cstring, oid, int)'::regprocedure, 'array_recv'::regproc::regprocedure, pg_get_function_result('int4out'::regproc);
--> array_in(cstring,oid,integer)|array_recv(internal,oid,integer)|cstring

select int4in('12') + 1, textin(numeric_out(1.50)), boolout(true), date_out(date_in('2024-02-29')), int4in(textout('7'));
--> 13|1.50|t|2024-02-29|7

select array_out(array[1, null]), record_out(row(1, 'a b')), range_out(int4range(1, 3)), oidvectorout('1 2');
--> {1,NULL}|(1,"a b")|[1,3)|1 2

select numeric_in('1.005', 0, numerictypmodin('{4,2}')), bpcharin('a', 0, 7) || '|', time_in('01:02:03.456', 0, 1), interval_in('1.5', 0, intervaltypmodin('{1024}'));
--> 1.01|a||01:02:03.5|01:00:00

select varcharin('abc', 0, 6);
--! 22001 value too long for type character varying(2)

select int4in('x');
--! 22P02 invalid input syntax for type integer: "x"

select int4in('1'::text);
--! 42883 function int4in(text) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select pg_typeof('a'::cstring), 'a'::text::cstring, 'a'::cstring::varchar, '{a,b}'::cstring[];
--> cstring|a|a|{a,b}

select 1::cstring;
--! 42846 cannot cast type integer to cstring

select varchartypmodin('{5}'), bittypmodin('{5}'), timestamptztypmodin('{3}'), intervaltypmodin('{32767}'), format_type('interval'::regtype, intervaltypmodin('{7176,2}'));
--> 9|5|3|-1|interval day to second(2)

select numerictypmodout(numerictypmodin('{8,2}')), varchartypmodout(9), varbittypmodout(-1), timetztypmodout(2), timestamptypmodout(-1), intervaltypmodout(intervaltypmodin('{6}'));
--> (8,2)|(5)||(2) with time zone| without time zone| year to month

select numerictypmodin('{0}');
--! 22023 NUMERIC precision 0 must be between 1 and 1000

select numerictypmodin('{a}');
--! 22P02 invalid input syntax for type integer: "a"

select varchartypmodin('{1,2}');
--! 22023 invalid type modifier

select varchartypmodin('{NULL}');
--! 22004 typmod array must not contain nulls

select varchartypmodin('{}');
--! 2202E typmod array must be one-dimensional

select intervaltypmodin('{5}');
--! 22023 invalid INTERVAL type modifier

select oidsend(1), array_send(array[1::int2]), varcharsend('a'), textsend('a'), point_send('(0,0)');
--> \x00000001|\x0000000100000000000000150000000100000001000000020001|\x61|\x61|\x00000000000000000000000000000000

do $$ declare written text := '{6,1}'; parts cstring[] := written; modifier int; begin execute format('select %s(%L)', (select typmodin from pg_type where typname = 'numeric'), parts) into modifier; raise notice '%', format_type('numeric'::regtype, modifier); end $$;
--> DO
--. NOTICE: numeric(6,1)

create table kept (c cstring);
--! 42P16 column "c" has pseudo-type cstring

create table kept as select int4out(1) as c;
--! 42P16 column "c" has pseudo-type cstring

create view kept as select int4out(1) as c;
--! 42P16 column "c" has pseudo-type cstring

-- A list of OIDs equals the same list in a catalog.
select array[25, 23]::oidvector = '25 23', array['int4'::regtype]::oidvector <> '25', array[1]::oidvector < '2';
--> t|t|t

select proname from pg_proc where proname = 'upper' and proargtypes = array['text'::regtype]::oidvector;
--> upper

select array[1, null]::oidvector;
--! 42804 array is not a valid oidvector

-- The text around a tid is ignored.
select '''(3,4)'''::tid, 'row (0,1).'::tid;
--> (3,4)|(0,1)

select ')(0,1)'::tid;
--! 22P02 invalid input syntax for type tid: ")(0,1)"

select '(0,1'::tid;
--! 22P02 invalid input syntax for type tid: "(0,1"
