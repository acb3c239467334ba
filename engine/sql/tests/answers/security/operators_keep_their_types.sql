-- SORTOP, COMMUTATOR and NEGATOR never make a call return a value of another type.
-- Also run with partitions.
create table scores (points int primary key);
--> CREATE TABLE

insert into scores select generate_series(1, 500);
--> INSERT 0 500

analyze scores;
--> ANALYZE

create function spelled(text, int) returns text language sql immutable as $$select 'at most ' || $2$$;
--> CREATE FUNCTION

create aggregate last_spelled (int) (sfunc = spelled, stype = text, sortop = >);
--> CREATE AGGREGATE

select last_spelled(points) like 'at most %' from scores;
--> t

create function as_text(int, text) returns text language sql immutable as $$select 'text'$$;
--> CREATE FUNCTION

create function as_bool(text, int) returns bool language sql immutable as 'select true';
--> CREATE FUNCTION

create function also_bool(int, text) returns bool language sql immutable as 'select true';
--> CREATE FUNCTION

create operator <+> (leftarg = int, rightarg = text, function = as_text);
--> CREATE OPERATOR

create operator <+> (leftarg = text, rightarg = int, function = as_bool, commutator = <+>);
--! 42P13 commutator operator <+> does not return the same data type as operator <+>

create operator <-> (leftarg = int, rightarg = text, function = also_bool, negator = <+>);
--! 42P13 negator operator <+> does not return the same data type as operator <->

select 1 <+> 'a'::text;
--> text
