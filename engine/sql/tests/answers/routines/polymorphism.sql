-- What the pseudo-types of a function stand for, each family by itself.
create function pair_of(head anyelement, tail anyarray, one anycompatible, other anycompatible, out joined anyarray, out pair anycompatiblearray) language sql as $$ select head || tail, array[one, other] $$;
--> CREATE FUNCTION

select *, pg_typeof(joined), pg_typeof(pair) from pair_of(true, array[false], 7, 0.25);
--> {t,f}|{7,0.25}|boolean[]|numeric[]

select *, pg_typeof(joined), pg_typeof(pair) from pair_of(5, array[6], circle '<(0,0),1>', circle '<(2,2),3>');
--> {5,6}|{"<(0,0),1>","<(2,2),3>"}|integer[]|circle[]

select *, pg_typeof(joined), pg_typeof(pair) from pair_of(5, '{6}', '<(0,0),1>', circle '<(2,2),3>');
--> {5,6}|{"<(0,0),1>","<(2,2),3>"}|integer[]|circle[]

select joined from pair_of(5, array[0.5], 7, 0.25);
--! 42883 function pair_of(integer, numeric[], integer, numeric) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create function ends(span anycompatiblerange, extra anycompatible) returns anycompatiblearray language sql as $$ select array[extra, upper(span), lower(span)] $$;
--> CREATE FUNCTION

select ends(int8range(100, 250), 8);
--> {8,250,100}

select ends(int8range(100, 250), 0.75);
--! 42883 function ends(int8range, numeric) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

create function both_ends(x anycompatiblemultirange) returns anycompatiblearray language sql as $$ select array[lower(x), upper(x)] $$;
--> CREATE FUNCTION

select both_ends(multirange(int8range(100, 250)));
--> {100,250}

create function no_range(x anyelement) returns anyrange language sql as $$ select null $$;
--! 42P13 cannot determine result data type
--. DETAIL: A result of type anyrange requires at least one input of type anyrange or anymultirange.

create function no_element(x int, out y anyelement) language sql as $$ select 1 $$;
--! 42P13 cannot determine result data type
--. DETAIL: A result of type anyelement requires at least one input of type anyelement, anyarray, anynonarray, anyenum, anyrange, or anymultirange.

create function no_compatible(x anycompatible) returns anycompatiblerange language sql as $$ select null $$;
--! 42P13 cannot determine result data type
--. DETAIL: A result of type anycompatiblerange requires at least one input of type anycompatiblerange or anycompatiblemultirange.

-- A function that takes the arguments one by one is nearer than one that takes them as an array.
create function summed(a int, b int default 2, out total int) language sql as $$ select a + b $$;
--> CREATE FUNCTION

create function summed(variadic a int[]) returns int language sql as $$ select -array_upper($1, 1) $$;
--> CREATE FUNCTION

select summed(10, 20), summed(10, 20, 30);
--> 30|-3

select * from summed(b => 10, a => 20);
--> 30

-- An aggregate whose final function gives what its state is.
create function keep(int[]) returns int[] language sql as $$ select $1 $$;
--> CREATE FUNCTION

create function give(anyarray) returns anyarray language sql as $$ select $1 $$;
--> CREATE FUNCTION

create aggregate kept(*) (sfunc = keep, stype = int[], finalfunc = give, initcond = '{7}');
--> CREATE AGGREGATE

select kept(*), pg_typeof(kept(*)) from generate_series(1, 3);
--> {7}|integer[]

select nothing_there(distinct n) from generate_series(1, 3) n;
--! 42883 function nothing_there(integer) does not exist
--. HINT: No function matches the given name and argument types. You might need to add explicit type casts.

-- A polymorphic type may stand for a domain.
create domain tenths as numeric(3, 1) check (value < 10);
--> CREATE DOMAIN

create function scaled(x anyelement) returns anyelement language plpgsql as $$
begin raise notice '%', pg_typeof(x); return x * 1.11; end $$;
--> CREATE FUNCTION

select scaled(2::tenths), scaled(2.0);
--> 2.2|2.220
--. NOTICE: tenths
--. NOTICE: numeric

select scaled(9.5::tenths);
--! 23514 value for domain tenths violates check constraint "tenths_check"
--. NOTICE: tenths

-- A parameter does not take the length or precision of its argument.
create function grown(inout n numeric, inout v varchar, inout p anyelement) language plpgsql as $$
begin n := n + 0.01; v := v || 'de'; p := p + 0.01; end $$;
--> CREATE FUNCTION

select grown(n, v, n) from (select 1.5::numeric(3, 1) as n, 'abc'::varchar(3) as v) t;
--> (1.51,abcde,1.51)

-- SQL functions keep a domain too, whether they are inlined or not.
create function scaled_inline(x anyelement) returns anyelement language sql as 'select x * 1.11';
--> CREATE FUNCTION

create function scaled_query(x anyelement) returns anyelement language sql as 'select x * 1.11 from generate_series(1, 1)';
--> CREATE FUNCTION

select scaled_inline(2::tenths), scaled_query(2::tenths), scaled_inline(2.0), scaled_query(2.0);
--> 2.2|2.2|2.220|2.220

select scaled_inline(9.5::tenths);
--! 23514 value for domain tenths violates check constraint "tenths_check"

select scaled_query(9.5::tenths);
--! 23514 value for domain tenths violates check constraint "tenths_check"

-- CREATE TABLE AS keeps an array of a domain over an array.
create domain int_list as int[];
--> CREATE DOMAIN

create table int_lists as select array['{1,2}'::int_list, '{3}'::int_list] as lists;
--> SELECT 1

select lists, lists[2], (lists[1])[2], pg_typeof(lists) from int_lists;
--> {"{1,2}","{3}"}|{3}|2|int_list[]
