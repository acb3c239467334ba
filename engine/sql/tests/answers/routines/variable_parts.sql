-- A part of a variable takes what a variable takes.
do $$ declare j jsonb := '{}'; k text := 'b'; begin j['a'][1] := '5'; j[k] = to_jsonb(k); j[(select 'c')] := (select count(*)); j['d'] := null; raise '%', j; end $$;
--! P0001 {"a": [null, 5], "b": "b", "c": 1, "d": null}

do $$ declare a int[]; d date[]; x text := '4'; begin a[1] := '5'; a[2:3] := '{6,7}'; a[4] := x; a[5] := 2.6; d[1] := '2020-01-01'; raise '% %', a, d; end $$;
--! P0001 {5,6,7,4,3} {2020-01-01}

do $$ declare a int[]; begin a[1] := 'x'; end $$;
--! 22P02 invalid input syntax for type integer: "x"

do $$ declare r record; begin select '{}'::jsonb as j into r; r.j['k'] := '1'; raise '%', r; end $$;
--! P0001 ("{""k"": 1}")

-- Also run with partitions.
create table j (doc jsonb);
--> CREATE TABLE

insert into j (doc['a'], doc['b'][0]) values ('1', '2') returning doc;
--> {"a": 1, "b": [2]}

create function stamp() returns trigger language plpgsql as $$ begin new.doc['at']['n'] := '1'; return new; end $$;
--> CREATE FUNCTION

create trigger stamp before update on j for each row execute function stamp();
--> CREATE TRIGGER

update j set doc['b'][2] = '3' returning doc;
--> {"a": 1, "b": [2, null, 3], "at": {"n": 1}}

-- A part of a column does not.
update j set doc['b'] = '3'::text;
--! 42804 subscripted assignment to "doc" requires type jsonb but expression is of type text
--. HINT: You will need to rewrite or cast the expression.

-- Parameters by their numbers.
create function unnamed(out int, out int) returns setof record language plpgsql as $$ begin $1 := -1; $2 := -2; return next; end $$;
--> CREATE FUNCTION

select * from unnamed();
--> -1|-2

create function named(a int, out b int) language plpgsql as $$ begin $1 := $1 + 1; select a into $2; end $$;
--> CREATE FUNCTION

select named(1);
--> 2

create or replace function named(a int) returns int language sql as 'select 5';
--> CREATE FUNCTION
