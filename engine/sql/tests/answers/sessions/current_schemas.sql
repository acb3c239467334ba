-- The current schemas are those that the search path names, also if the first is pg_temp or pg_catalog.
create function shown() returns text language sql as $$
    select regexp_replace(concat_ws(' ', current_schema, current_schemas(false), current_schemas(true)), '_[0-9]+', '', 'g')
$$;
--> CREATE FUNCTION

set search_path = missing, pg_temp, answers;
--> SET

select answers.shown();
--> pg_temp {pg_temp,answers} {pg_catalog,pg_temp,answers}

create table t (n int);
--> CREATE TABLE

select relpersistence from pg_class where oid = 't'::regclass;
--> t

set search_path = pg_temp, answers;
--> SET

select answers.shown();
--> pg_temp {pg_temp,answers} {pg_catalog,pg_temp,answers}

set search_path = answers;
--> SET

select answers.shown();
--> answers {answers} {pg_temp,pg_catalog,answers}

set search_path = pg_catalog, answers, pg_temp;
--> SET

select answers.shown();
--> pg_catalog {pg_catalog,answers,pg_temp} {pg_catalog,answers,pg_temp}

alter function answers.shown set search_path = pg_temp;
--> ALTER FUNCTION

select answers.shown();
--> pg_temp {pg_temp} {pg_catalog,pg_temp}
