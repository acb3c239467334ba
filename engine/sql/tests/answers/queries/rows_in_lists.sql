-- Also run with partitions.
create table t (a int, b text default 'd');
--> CREATE TABLE

-- Also run with partitions.
create table kept (op text, a int, b text);
--> CREATE TABLE

create function keep() returns trigger language plpgsql as $$ begin insert into kept values (tg_op, new.*); execute 'insert into kept values (''again'', $1.*)' using new; return null; end $$;
--> CREATE FUNCTION

create trigger keep after update on t for each row execute function keep();
--> CREATE TRIGGER

insert into t values (generate_series(1, 3)) returning *;
--> 1|d
--> 2|d
--> 3|d

insert into t (b, a) values (default, unnest(array[7, 8]) + generate_series(10, 30, 10)) returning *;
--> 17|d
--> 28|d
--> -|d

insert into t values (generate_series(1, 2)), (3);
--! 0A000 set-returning functions are not allowed in VALUES

insert into t values ((row(4, 'x')::t).*), (5, 'y') returning *;
--> 4|x
--> 5|y

insert into t values ((row(4, 'x')::t).*), (5);
--! 42601 VALUES lists must all be the same length

insert into t values (1, (row(4, 'x')::t).*);
--! 42601 INSERT has more expressions than target columns

update t set (a, b) = row(v.*) from (values (1, 'q')) v (i, t) where a = v.i returning t.*;
--> 1|q

table kept;
--> UPDATE|1|q
--> again|1|q

select * from t, lateral (values (t.*), (0, 'z')) v where a = 1;
--> 1|q|1|q
--> 1|q|0|z

select * from unnest(array[row(1, 'a'::text), null, row(2, 'b'::text)]) as u (a int, b text);
--> 1|a
--> -|-
--> 2|b

select * from unnest(array[row(1, 'a'::text)]) as u (a int, b int);
--! 42804 function return row and query-specified return row do not match
--. DETAIL: Returned type text at ordinal position 2, but query expects integer.

select * from unnest(array[row(1, 'a'::text)]) as u (a int);
--! 42804 function return row and query-specified return row do not match
--. DETAIL: Returned row contains 2 attributes, but query expects 1.

select * from json_populate_recordset(row(1, 2), '[{"f1": 0}]') as u (a int, b int);
--> 0|2

select unnest(array[row(1, 2), row(3, 4)]);
--> (1,2)
--> (3,4)

select json_to_record('{}');
--! 0A000 could not determine row type for result of json_to_record
--. HINT: Provide a non-null record argument, or call the function in the FROM clause using a column definition list.

select (x).key, (x).value from (select jsonb_each_text('{"k": 1, "l": [2]}') x) s;
--> k|1
--> l|[2]

with c as (select jsonb_each('{"a": 1}') e) select (e).* from (select * from c) s;
--> a|1

select (r).f2 + 1 from (select row('a'::text, a) r from t where a = 1 group by 1) s;
--> 2

select r from (select row(1, 2) r union select row(3, 4) union select null) s order by 1;
--> (1,2)
--> (3,4)
--> -

with recursive w (n, r) as (select 1, row(1, 'a'::text) union all select n + 1, coalesce(r, row(n, 'b'::varchar)) from w where n < 2) select * from w;
--> 1|(1,a)
--> 2|(1,a)

create type inner_row as (a text, b int);
--> CREATE TYPE

create type outer_row as (n int, r inner_row);
--> CREATE TYPE

select json_populate_record(row(1, row('x', 3))::outer_row, '{"r": {"a": "y"}}');
--> (1,"(y,3)")

select format('a', variadic null::int[]), concat(variadic null::int[]);
--> a|-

select (-1.0) ^ 1000000000000001, (-1.0) ^ 1000000000000000;
--> -1.0000000000000000|1.0000000000000000

select to_char(interval '-1 month', 'rm'), to_char(interval '-13 months', 'rm'), to_char(interval '-11 months', 'rm'), to_char(interval '11 months', 'rm');
--> xii |xii |ii  |xi  

select jsonb_path_query_array('["a word", "swords", "aa"]', '$[*] ? (@ like_regex "\\yword\\y|^(a)\\1$")');
--> ["a word", "aa"]

select jsonb_path_query_array('["a\nb"]', '$[*] ? (@ like_regex "a.b")'), jsonb_path_query_array('["a\nb"]', '$[*] ? (@ like_regex "a.^b" flag "sm")');
--> []|["a\nb"]

-- Also run with partitions.
create table checked (a int not null constraint positive check (a > 0));
--> CREATE TABLE

select check_clause from information_schema.check_constraints natural join information_schema.table_constraints where table_name = 'checked' order by 1;
--> ((a > 0))
--> a IS NOT NULL

select * from json_populate_recordset(row(1, 2), '[]') as u (a int);
--! 42804 function return row and query-specified return row do not match
--. DETAIL: Returned row contains 2 attributes, but query expects 1.

-- A row comparison with a NULL field is NULL, also as the operand of another operator.
select ((1, x) < (1, 2)) < true, ((1, x) = (1, 2)) = false, ((1, x) <> (2, 2)) = true, ((1, x) = (select 1, 2)) <> true from (values (null::int)) v (x);
--> -|-|t|-
