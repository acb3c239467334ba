create function plain(mail text) returns text language plpgsql immutable as $$ begin return lower(btrim(mail)); end $$;
--> CREATE FUNCTION

create function grade(n int) returns text language plpgsql immutable as $$ begin if n is null then return 'none'; elsif n < 0 then if n < -5 then return 'far below'; end if; return 'below'; end if; if n = 0 then return 'even'; else return (10 / n)::text; end if; end $$;
--> CREATE FUNCTION

create table t (mail text, n int);
--> CREATE TABLE

create unique index on t (plain(mail));
--> CREATE INDEX

create index on t (grade(n)) where plain(mail) <> 'b';
--> CREATE INDEX

insert into t values (' A', null), ('b', -1), ('c', -9), ('d', 0), ('e', 5);
--> INSERT 0 5

insert into t values ('a ', 1);
--! 23505 duplicate key value violates unique constraint "t_plain_idx"
--- DETAIL: Key (plain(mail))=(a) already exists.
--+ DETAIL: Key (answers.plain(mail))=(a) already exists.

insert into t values ('E', 2) on conflict (plain(mail)) do update set n = excluded.n returning *;
--> e|2

select mail, grade(n) from t order by plain(mail);
-->  A|none
--> b|below
--> c|far below
--> d|even
--> e|5

select mail from t where grade(n) = '5' and plain(mail) <> 'b';
--> e

create function fib(n int) returns int language plpgsql immutable as $$ begin if n < 2 then return n; end if; return fib(n - 1) + fib(n - 2); end $$;
--> CREATE FUNCTION

select fib(10);
--> 55

create function unfinished(n int) returns int language plpgsql immutable as $$ begin if n > 0 then return n; end if; end $$;
--> CREATE FUNCTION

select unfinished(0);
--! 2F005 control reached end of function without RETURN

create function spelled(n int) returns int language plpgsql immutable as $$ begin if n > 0 then return '7'::text; end if; return n; end $$;
--> CREATE FUNCTION

select spelled(1), spelled(0);
--> 7|0

-- Also run with partitions.
create table u (i interval, r timestamptz[], z tstzrange, t time);
--> CREATE TABLE

create index on u ((i::text));
--! 42P17 functions in index expression must be marked IMMUTABLE

create index on u ((r::date[]));
--! 42P17 functions in index expression must be marked IMMUTABLE

create index on u ((z::text));
--! 42P17 functions in index expression must be marked IMMUTABLE

create index on u ((t::timetz));
--! 42P17 functions in index expression must be marked IMMUTABLE

create function either(n int) returns text language plpgsql immutable as $$ begin if n > 0 then return '1.50'; end if; return 2::float8; end $$;
--> CREATE FUNCTION

select either(1), either(0);
--> 1.50|2
