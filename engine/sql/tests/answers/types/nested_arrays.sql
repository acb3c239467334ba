-- The elements of an array of a domain over an array are arrays.
create domain pair as int[] check (value[1] < value[2]);
--> CREATE DOMAIN

create type mood as enum ('sad', 'ok');
--> CREATE TYPE

create domain moods as mood[];
--> CREATE DOMAIN

select a, pg_typeof(a)::text, array_dims(a), a[2], pg_typeof(a[2])::text, (a[2])[3], a[2][1], a[2:], to_jsonb(a)
from (select array['{1,2}'::pair, '{3,4,5}'::pair] a) s;
--> {"{1,2}","{3,4,5}"}|pair[]|[1:2]|{3,4,5}|pair|5|-|{"{3,4,5}"}|[[1, 2], [3, 4, 5]]

select '{"{1,2}",NULL}'::pair[], array[]::pair[], array['{ok}'::moods, '{}'::moods], '{"{sad,ok}"}'::moods[];
--> {"{1,2}",NULL}|{}|{"{ok}","{}"}|{"{sad,ok}"}

select '{"{2,1}"}'::pair[];
--! 23514 value for domain pair violates check constraint "pair_check"

select p, pg_typeof(p)::text from unnest('{"{1,2}","{3,4}"}'::pair[]) p;
--> {1,2}|pair
--> {3,4}|pair

select array_append(a, '{5,6}'::pair), a || a, a = a, '{1,2}'::pair = any (a), cardinality(a) from (select '{"{1,2}"}'::pair[] a) s;
--> {"{1,2}","{5,6}"}|{"{1,2}","{1,2}"}|t|t|1

select array(select array[g, 9]::pair from generate_series(1, 2) g);
--> {"{1,9}","{2,9}"}

select distinct array[array[g % 2, 9]::pair] from generate_series(1, 4) g order by 1;
--> {"{0,9}"}
--> {"{1,9}"}

create function twice(x int[]) returns pair[] language plpgsql as $$ begin return array[x::pair, x::pair]; end $$;
--> CREATE FUNCTION

create function first_of(x pair[] default '{"{7,8}"}') returns pair language plpgsql as $$ begin return x[1]; end $$;
--> CREATE FUNCTION

create function last_of(variadic x pair[]) returns pair language sql as 'select x[cardinality(x)]';
--> CREATE FUNCTION

create function with_second(p int[]) returns pair[] language plpgsql as $$ declare a pair[]; begin a[2] := p; return a; end $$;
--> CREATE FUNCTION

select twice('{2,4}'), first_of(twice('{2,4}')), first_of(), last_of('{1,2}', '{3,4,5}'), with_second('{1,2}');
--> {"{2,4}","{2,4}"}|{2,4}|{7,8}|{3,4,5}|[2:2]={"{1,2}"}

select with_second('{2,1}');
--! 23514 value for domain pair violates check constraint "pair_check"

select 'first_of(pair[])'::regprocedure::text, pg_get_function_result('twice'::regproc);
--> first_of(pair[])|pair[]

create function listed(variadic x anycompatiblearray) returns anycompatiblearray language sql as 'select x';
--> CREATE FUNCTION

select listed(1, 2.5), listed(variadic array[1]), provariadic::regtype::text from pg_proc where proname = 'listed';
--> {1,2.5}|{1}|anycompatible
