-- Aggregates that users make.
create function add_up(state bigint, n int) returns bigint language plpgsql as $$ begin return state + n; end $$;
--> CREATE FUNCTION

create aggregate total (int) (sfunc = add_up, stype = bigint, initcond = '0');
--> CREATE AGGREGATE

-- Also run with partitions.
create table t (g int, n int, s text);
--> CREATE TABLE

insert into t values (1, 1, 'a'), (1, 2, 'b'), (2, 3, 'c'), (2, 3, 'd'), (3, null, null);
--> INSERT 0 5

select total(n) from t where g < 3;
--> 9

select g, total(n) from t group by g order by g;
--> 1|3
--> 2|6
--> 3|-

select total(distinct n), total(n) filter (where g = 1), total(n) from t where g < 3;
--> 6|3|9

select total(n) from t where false;
--> 0

select n, total(n) over (order by n rows between 1 preceding and current row) from t where g < 3 order by n;
--> 1|1
--> 2|3
--> 3|5
--> 3|6

select g from t group by g having total(n) > 3;
--> 2

select total(total(n)::int) from t;
--! 42803 aggregate function calls cannot be nested

select total() from t;
--! 42883 function total() does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

select total('x') from t;
--! 22P02 invalid input syntax for type integer: "x"

-- A strict function without a first state takes the first value as that.
create aggregate product (int) (sfunc = int4mul, stype = int4);
--> CREATE AGGREGATE

select product(n), product(n) filter (where n is null) from t;
--> 18|-

-- In SQL, of any type, with a function for the end.
create function keep_first(anyelement, anyelement) returns anyelement language sql immutable strict as 'select $1';
--> CREATE FUNCTION

create aggregate first_of (anyelement) (sfunc = keep_first, stype = anyelement, parallel = safe);
--> CREATE AGGREGATE

select first_of(s order by s desc), first_of(n order by n), first_of(array[n] order by n) from t;
--> d|1|{1}

create aggregate listed (anycompatible) (sfunc = array_append, stype = anycompatiblearray, initcond = '{}');
--> CREATE AGGREGATE

select listed(n order by n), listed(s order by s) from t where g < 3;
--> {1,2,3,3}|{a,b,c,d}

select g, listed(distinct n) from t group by g order by g;
--> 1|{1,2}
--> 2|{3}
--> 3|{NULL}

create function shown(text[]) returns text language sql as $$ select array_to_string($1, '+') $$;
--> CREATE FUNCTION

create aggregate joined (text) (sfunc = array_append, stype = text[], finalfunc = shown, initcond = '{}');
--> CREATE AGGREGATE

select joined(s order by n desc, s) from t;
--> c+d+b+a

-- A state of several fields.
create type mean as (total bigint, count bigint);
--> CREATE TYPE

create function to_mean(state mean, n int) returns mean language plpgsql as $$
begin
  if n is null then return state; end if;
  return row(state.total + n, state.count + 1)::mean;
end $$;
--> CREATE FUNCTION

create function of_mean(state mean) returns numeric language sql as 'select round($1.total::numeric / nullif($1.count, 0), 2)';
--> CREATE FUNCTION

create aggregate average (int) (sfunc = to_mean, stype = mean, finalfunc = of_mean, initcond = '(0,0)');
--> CREATE AGGREGATE

select g, average(n) from t group by g order by g;
--> 1|1.50
--> 2|3.00
--> 3|-

-- Several arguments, none, and any number.
create aggregate weighed (x int, weight int) (sfunc = weigh, stype = int, initcond = '0');
--! 42883 function weigh(integer, integer, integer) does not exist
--+ HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create function weigh(int, int, int) returns int language sql as 'select $1 + $2 * $3';
--> CREATE FUNCTION

create aggregate weighed (x int, weight int) (sfunc = weigh, stype = int, initcond = '0');
--> CREATE AGGREGATE

select weighed(n, g) from t where n is not null;
--> 15

create function one_more(int) returns int language sql as 'select $1 + 1';
--> CREATE FUNCTION

create aggregate rows_there (*) (sfunc = one_more, stype = int, initcond = '0');
--> CREATE AGGREGATE

select rows_there(*), rows_there(*) filter (where g = 1) from t;
--> 5|2

select rows_there() from t;
--! 42809 rows_there(*) must be used to call a parameterless aggregate function

create function longest(int, variadic text[]) returns int language sql as 'select greatest($1, (select max(length(x)) from unnest($2) x))';
--> CREATE FUNCTION

create aggregate longest_of (variadic text[]) (sfunc = longest, stype = int);
--> CREATE AGGREGATE

select longest_of(s, 'xyz'), longest_of(variadic array[s, 'vwxyz']) from t;
--> 3|5

-- One that can take rows out again.
create function noted(text, int) returns text language sql immutable as $$ select coalesce($1, '') || '*' || coalesce($2::text, '-') $$;
--> CREATE FUNCTION

create function noted_in(text, int) returns text language sql immutable as $$ select coalesce($1, '') || '+' || coalesce($2::text, '-') $$;
--> CREATE FUNCTION

create function noted_out(text, int) returns text language sql immutable as $$ select $1 || '-' || coalesce($2::text, '-') $$;
--> CREATE FUNCTION

create aggregate notes (int) (sfunc = noted, stype = text, msfunc = noted_in, minvfunc = noted_out, mstype = text, minitcond = 'M');
--> CREATE AGGREGATE

select n, notes(n) over (order by n, s rows between unbounded preceding and current row), notes(n) over (order by n, s rows between 1 preceding and current row) from t where g < 3 order by n, s;
--> 1|*1|M+1
--> 2|*1*2|M+1+2
--> 3|*1*2*3|M+1+2-1+3
--> 3|*1*2*3*3|M+1+2-1+3-2+3

-- Mistakes.
create aggregate broken (int) (stype = int);
--! 42P13 aggregate sfunc must be specified

create aggregate broken (int) (sfunc = int4pl);
--! 42P13 aggregate stype must be specified

create aggregate broken (int) (sfunc = nothing_like_it, stype = int);
--! 42883 function nothing_like_it(integer, integer) does not exist
--+ HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create aggregate broken (int) (sfunc = add_up, stype = int, initcond = '0');
--! 42804 function add_up(bigint, integer) requires run-time type coercion

create aggregate broken (int) (sfunc = int4pl, stype = int, initcond = 'x');
--! 22P02 invalid input syntax for type integer: "x"

create aggregate broken (text) (sfunc = array_append, stype = anyarray);
--! 42P13 cannot determine transition data type
--- DETAIL: A result of type anyarray requires at least one input of type anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange.

create aggregate broken (int) (sfunc = int4pl, stype = int, mstype = int);
--! 42P13 aggregate msfunc must be specified when mstype is specified

create aggregate total (int) (sfunc = add_up, stype = bigint, initcond = '0');
--! 42723 function "total" already exists with same argument types

create or replace aggregate total (int) (sfunc = add_up, stype = bigint, initcond = '10');
--> CREATE AGGREGATE

select total(n) from t where g < 3;
--> 19

create function total(text) returns text language sql as 'select $1';
--> CREATE FUNCTION

select total('x'::text), total('y'), add_up(1, 2);
--> x|y|3

select total(n) from t where g < 3;
--> 19

drop function total(text);
--> DROP FUNCTION

drop function total(int);
--! 42809 "total" is an aggregate function
--. HINT: Use DROP AGGREGATE to drop aggregate functions.

drop function add_up(bigint, int);
--! 2BP01 cannot drop function add_up(bigint,integer) because other objects depend on it
--. DETAIL: function total(integer) depends on function add_up(bigint,integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter function total(int) stable;
--! 42809 "total" is an aggregate function

-- Views, and what comes of them when the aggregate gets another name.
create view totals as select g, total(n) as n from t group by g;
--> CREATE VIEW

alter aggregate total(int) rename to sum_up;
--> ALTER AGGREGATE

select * from totals where g < 3 order by g;
--> 1|13
--> 2|16

select total(n) from t;
--! 42883 function total(integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

drop aggregate sum_up(int);
--! 2BP01 cannot drop function sum_up(integer) because other objects depend on it
--. DETAIL: view totals depends on function sum_up(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

comment on aggregate sum_up(int) is 'adds';
--> COMMENT

select obj_description('sum_up'::regproc, 'pg_proc');
--> adds

select p.prokind, a.aggkind, a.aggtransfn, a.aggfinalfn, a.aggtranstype::regtype, a.agginitval, pg_get_function_arguments(p.oid), pg_get_function_result(p.oid) from pg_aggregate a join pg_proc p on p.oid = a.aggfnoid where p.proname in ('sum_up', 'joined', 'first_of', 'rows_there') order by p.proname;
--> a|n|keep_first|-|anyelement|-|anyelement|anyelement
--> a|n|array_append|shown|text[]|{}|text|text
--> a|n|one_more|-|integer|0||integer
--> a|n|add_up|-|bigint|10|integer|bigint

drop aggregate sum_up(int) cascade;
--> DROP AGGREGATE
--. NOTICE: drop cascades to view totals

drop aggregate sum_up(int);
--! 42883 aggregate sum_up(integer) does not exist

drop aggregate if exists sum_up(int), rows_there(*);
--> DROP AGGREGATE
--- NOTICE: aggregate sum_up(pg_catalog.int4) does not exist, skipping
--+ NOTICE: aggregate sum_up(integer) does not exist, skipping

drop aggregate nothing(*);
--! 42883 aggregate nothing(*) does not exist

drop aggregate add_up(bigint, int);
--! 42809 function add_up(bigint, integer) is not an aggregate

-- The old way to say it.
create aggregate old_sum (basetype = int, sfunc = int4pl, stype = int, initcond = '0');
--> CREATE AGGREGATE

create aggregate old_count (basetype = 'any', sfunc = one_more, stype = int, initcond = '0');
--> CREATE AGGREGATE

select old_sum(n), old_count(*) from t;
--> 9|5

create aggregate old_sum (sfunc = int4pl, stype = int, initcond = '0');
--! 42P13 aggregate input type must be specified

-- WITHIN GROUP: the first arguments are the same for a whole group.
create function nth_of(int[], int) returns int language sql as 'select (select array_agg(x order by x) from unnest($1) x)[$2]';
--> CREATE FUNCTION

create aggregate nth_least(int order by int) (sfunc = array_append, stype = int[], finalfunc = nth_of, initcond = '{}');
--> CREATE AGGREGATE

select nth_least(2) within group (order by x) from (values (5), (3), (9), (1)) v (x);
--> 3

select g, nth_least(g) within group (order by x), nth_least(1) within group (order by x) filter (where x > 3) from (values (1, 5), (2, 3), (2, 9), (1, 1)) v (g, x) group by g order by g;
--> 1|1|5
--> 2|9|9

select nth_least(2, x) from (values (5)) v (x);
--! 42809 WITHIN GROUP is required for ordered-set aggregate nth_least

select nth_least(x) within group (order by x) from (values (5)) v (x);
--! 42803 column "v.x" must appear in the GROUP BY clause or be used in an aggregate function
--. DETAIL: Direct arguments of an ordered-set aggregate must use only grouped columns.

select aggkind, aggnumdirectargs, pg_get_function_arguments(aggfnoid), aggfinalfn from pg_aggregate where aggfnoid = 'nth_least'::regproc;
--> o|1|integer ORDER BY integer|nth_of

drop aggregate nth_least(int order by int);
--> DROP AGGREGATE
