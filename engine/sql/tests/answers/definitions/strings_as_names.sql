-- A string is accepted for a parameter of type name.
select pg_has_role(current_user::text, 'usage'), pg_has_role(current_user::varchar, current_user::text, 'member');
--> t|t

select has_table_privilege(current_user::text, 'pg_class', 'select'), convert_to('a', 'UTF8'::text);
--> t|\x61

create function length_of(name) returns int language sql return length($1);
--> CREATE FUNCTION

select length_of(repeat('x', 70)), length_of('ab  '::char(4));
--> 63|2

create function kind_of(name) returns text language sql return 'name';
--> CREATE FUNCTION

create function kind_of(text) returns text language sql return 'text';
--> CREATE FUNCTION

select kind_of('a'), kind_of('a'::varchar), kind_of('a'::name), kind_of('a'::char(1));
--> text|text|name|text

-- A comparison does not truncate the string.
select repeat('x', 63)::name = repeat('x', 70), repeat('x', 70)::varchar = repeat('x', 63)::name,
    repeat('x', 63)::name in (repeat('x', 70), 'y'), repeat('x', 63)::name < repeat('x', 70);
--> f|f|t|t
