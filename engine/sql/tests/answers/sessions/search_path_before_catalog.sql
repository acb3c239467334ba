-- A schema that the search path lists before pg_catalog hides built-in functions, and stored definitions keep their choice.
create function lower(text) returns text immutable language sql as $$select 'k'$$;
--> CREATE FUNCTION

create table t (x text, built_in text default lower('B'));
--> CREATE TABLE

create view built_in as select lower('A');
--> CREATE VIEW

set search_path = answers, pg_catalog;
--> SET

select current_schemas(true), current_schemas(false), lower('A');
--> {answers,pg_catalog}|{answers,pg_catalog}|k

create view own as select lower('A');
--> CREATE VIEW

create unique index on t (lower(x));
--> CREATE INDEX

insert into t values ('a'), ('b') on conflict do nothing returning *;
--> a|b

select count(*) from t where lower(x) = 'k';
--> 1

select * from own, built_in;
--> k|a

set search_path = answers;
--> SET

select lower('A'), * from own, built_in;
--> a|k|a

insert into t values ('b') on conflict do nothing;
--> INSERT 0 0
