-- The variables of a PL/pgSQL function take the collation of the call's arguments.
create collation insensitive (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

-- Also run with partitions.
create table words (s text collate insensitive, e text collate "en-x-icu", c text collate "C");
--> CREATE TABLE

insert into words values ('a', 'a', 'a');
--> INSERT 0 1

create function through_local(a text) returns text language plpgsql as $$declare x text := a; y text collate "C" := a; begin return (x = 'A', x < 'B', y < 'B'); end$$;
--> CREATE FUNCTION

select through_local(s), through_local(e), through_local(c) from words;
--> (t,t,f)|(f,t,f)|(f,f,f)

create function through_output(a text, out r text, out b bool) language plpgsql as $$begin r := a; b := r = 'A'; end$$;
--> CREATE FUNCTION

select through_output(s), through_output(c) from words;
--> (a,t)|(a,f)

create function result_alias(a anyelement) returns anyelement language plpgsql as $$declare r alias for $0; begin r = a; return r; end$$;
--> CREATE FUNCTION

select result_alias(1), result_alias('a'::text);
--> 1|a

select t > any (array[e, 'B']), v = any (array['x'::varchar, h]), 1 > any (array['0.1', 1.5]) from (values ('a', 'a'::text collate "en-x-icu", 'a '::varchar, 'a'::char(3)) offset 0) c (t, e, v, h);
--> f|f|t
