-- The current schemas are those that the search path names, also if the first is pg_temp or pg_catalog.
create function shown() returns text language sql as $$
    select regexp_replace(concat_ws(' ', current_schema, current_schemas(false), current_schemas(true)), '_[0-9]+', '', 'g')
$$;

set search_path = missing, pg_temp, answers;

select answers.shown();

create table t (n int);

select relpersistence from pg_class where oid = 't'::regclass;

set search_path = pg_temp, answers;

select answers.shown();

set search_path = answers;

select answers.shown();

set search_path = pg_catalog, answers, pg_temp;

select answers.shown();

alter function answers.shown set search_path = pg_temp;

select answers.shown();
