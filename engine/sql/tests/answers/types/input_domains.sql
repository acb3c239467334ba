-- Rows that are built from JSON satisfy the domains of their columns.
create domain positive as int check (value > 0);
--> CREATE DOMAIN

create domain required as text not null;
--> CREATE DOMAIN

create type pair as (a positive, b required);
--> CREATE TYPE

select * from json_populate_recordset(null::pair, '[{"a": -1, "b": "x"}]');
--! 23514 value for domain positive violates check constraint "positive_check"

select jsonb_populate_recordset(null::pair, '[{"a": 1}]');
--! 23502 domain required does not allow null values

select * from json_populate_recordset(null::pair, '[{"a": 1, "b": "x"}]') with ordinality;
--> 1|x|1

select * from jsonb_to_record('{"a": [-1]}') x (a positive[]);
--! 23514 value for domain positive violates check constraint "positive_check"

select a from (values ('[{"a": 1}]'::jsonb)) v (j), jsonb_to_recordset(j) x (a positive);
--> 1

select * from jsonb_to_recordset('[{"a": -1}]') x (a positive);
--! 23514 value for domain positive violates check constraint "positive_check"

-- A parameter can be an array of a user-defined type.
create type mood as enum ('ok');
--> CREATE TYPE

prepare arrays (positive[], mood[], pair[]) as select $1, $2, $3;
--> PREPARE

execute arrays ('{1}', '{ok}', '{"(1,x)"}');
--> {1}|{ok}|{"(1,x)"}

execute arrays ('{-1}', null, null);
--! 23514 value for domain positive violates check constraint "positive_check"

create function first_of(positive[]) returns int language sql as 'select ($1::positive[])[1]';
--> CREATE FUNCTION

select first_of('{-1}');
--! 23514 value for domain positive violates check constraint "positive_check"
