create domain pos as int check (value > 0);
--> CREATE DOMAIN

create domain code as varchar(3) not null;
--> CREATE DOMAIN

create domain poss as pos[];
--> CREATE DOMAIN

create type pair as (a pos, b text);
--> CREATE TYPE

create type outer_pair as (p pair, q pos[]);
--> CREATE TYPE

-- Also run with partitions.
create table t (id int, p pair, ps pair[], ds pos[]);
--> CREATE TABLE

create table coded (id pos, c code);
--> CREATE TABLE

select row(0, 'x')::pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select '(0,x)'::pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select '(0,x)'::text::pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select '(1,x)'::pair, row(2, 'y')::pair, null::pair, null::coded;
--> (1,x)|(2,y)|-|-

select '("(0,x)",)'::outer_pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select '(,"{1,0}")'::outer_pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select row(row(0, 'x'), null)::outer_pair;
--! 23514 value for domain pos violates check constraint "pos_check"

select '{"(1,x)","(0,y)"}'::pair[];
--! 23514 value for domain pos violates check constraint "pos_check"

select '{1,0}'::poss;
--! 23514 value for domain pos violates check constraint "pos_check"

select '(1,)'::coded;
--! 23502 domain code does not allow null values

insert into t (p) values ((0, 'x'));
--! 23514 value for domain pos violates check constraint "pos_check"

insert into t (p.a) values (0);
--! 23514 value for domain pos violates check constraint "pos_check"

insert into t (ps) values ('{"(0,x)"}');
--! 23514 value for domain pos violates check constraint "pos_check"

insert into t values (1, (1, 'x'), '{"(1,x)"}', '{1}');
--> INSERT 0 1

update t set p.a = 0;
--! 23514 value for domain pos violates check constraint "pos_check"

update t set ps[1].a = 0;
--! 23514 value for domain pos violates check constraint "pos_check"

update t set p.a = 5, ps[1].a = 6 returning *;
--> 1|(5,x)|{"(6,x)"}|{1}

select json_populate_record(null::pair, '{"a": 0}');
--! 23514 value for domain pos violates check constraint "pos_check"

select json_populate_record(null::pair, '{"a": 1}');
--> (1,)

create function scalar(n int) returns pos language plpgsql as $$ begin return n; end $$;
--> CREATE FUNCTION

select scalar(1);
--> 1

select scalar(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function queried(n int) returns pos language sql as $$ select n from t $$;
--> CREATE FUNCTION

select queried(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function several(n int) returns setof pos language plpgsql as $$ begin return next 1; return next n; end $$;
--> CREATE FUNCTION

select * from several(2);
--> 1
--> 2

select * from several(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function outs(n int, out a pos, out b text) language plpgsql as $$ begin a := n; end $$;
--> CREATE FUNCTION

select * from outs(1);
--> 1|-

select * from outs(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function built(n int) returns pair language plpgsql as $$ declare r pair; begin r.a := n; return r; end $$;
--> CREATE FUNCTION

select built(1);
--> (1,)

select built(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function selected(n int) returns pair language plpgsql as $$ declare r pair; begin select n, 'x' into r; return r; end $$;
--> CREATE FUNCTION

select selected(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function listed(n int) returns pair language sql as $$ select n, 'x' from t $$;
--> CREATE FUNCTION

select listed(1);
--> (1,x)

select listed(0);
--! 23514 value for domain pos violates check constraint "pos_check"

create function partly() returns coded language plpgsql as $$ declare r coded; begin r.id := 1; return r; end $$;
--> CREATE FUNCTION

select partly();
--> (1,)

create function unmatched() returns setof coded language sql as $$ select coded.* from t left join coded on false $$;
--> CREATE FUNCTION

select * from unmatched();
--> -|-

create function changed(n pos) returns int language plpgsql as $$ begin n := n - 1; return n; end $$;
--> CREATE FUNCTION

select changed(2);
--> 1

select changed(1);
--! 23514 value for domain pos violates check constraint "pos_check"

create function shown(c code) returns text language plpgsql as $$ begin return c; end $$;
--> CREATE FUNCTION

select shown('abc');
--> abc

select shown('abcd');
--! 22001 value too long for type character varying(3)

create function too_long() returns code language plpgsql as $$ begin return 'abcd'; end $$;
--> CREATE FUNCTION

select too_long();
--! 22001 value too long for type character varying(3)

do $$ declare v pos[] := '{1}'; begin v[2] := 0; end $$;
--! 23514 value for domain pos violates check constraint "pos_check"

create function lower_id() returns trigger language plpgsql as $$ begin new.id := new.id - 1; return new; end $$;
--> CREATE FUNCTION

create trigger lowering before insert on coded for each row execute function lower_id();
--> CREATE TRIGGER

insert into coded values (2, 'a') returning *;
--> 1|a

insert into coded values (1, 'a');
--! 23514 value for domain pos violates check constraint "pos_check"

alter domain pos add check (value < 100);
--! 0A000 cannot alter type "pos" because column "t.ds" uses it

select row(100, 'x')::pair;
--> (100,x)

select built(100);
--> (100,)
