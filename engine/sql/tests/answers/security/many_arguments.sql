-- A call with more arguments than any routine can have is an error.
create function total(variadic n int[]) returns int language sql as 'select cardinality(n)';
--> CREATE FUNCTION

create function refusal(command text) returns bool language plpgsql as $$begin execute command; return false; exception when too_many_arguments or undefined_function or syntax_error then return true; end$$;
--> CREATE FUNCTION

create function list(item text, count int) returns text language sql as $$select string_agg(format(item, n), ', ') from generate_series(1, count) n$$;
--> CREATE FUNCTION

select refusal(format('select total(%s)', list('%s', 100)));
--> f

select refusal(format('select total(%s)', list('a%s => 1', 3000)));
--> t

select refusal(format('select sum(%s)', list('%s', 3000)));
--> t

select refusal(format('select rank(%s) within group (order by 1)', list('%s', 3000)));
--> t

select refusal(format('create function wide(%s) returns int language sql return 1', list('a%s int', 3000)));
--> t

select refusal(format('create aggregate wide(%s) (sfunc = int4pl, stype = int)', list('a%s int', 3000)));
--> t

select refusal(format('drop function total(%s)', list('a%s int', 3000)));
--> t
