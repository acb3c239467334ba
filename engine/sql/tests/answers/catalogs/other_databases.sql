-- A name that is qualified with another database never means an object of this one.
create table orders (id serial primary key, doubled int generated always as (id * 2) stored);
--> CREATE TABLE

create type mood as enum ('fine');
--> CREATE TYPE

create function answer() returns int language sql as 'select 42';
--> CREATE FUNCTION

create function outcome(statement text, db text) returns text language plpgsql as $$
begin
    execute format(statement, db);
    return 'done';
exception when others then
    return sqlstate;
end $$;
--> CREATE FUNCTION

select n, outcome(statement, 'elsewhere'), outcome(statement, current_database()::text) from unnest(array[
    'insert into %I.answers.orders default values',
    'select * from %I.answers.orders',
    'update %I.answers.orders set id = 2',
    'delete from %I.answers.orders',
    'truncate %I.answers.orders',
    'lock %I.answers.orders',
    'select %I.answers.answer()',
    'select ''%I.answers.orders''::regclass',
    'select nextval(''%I.answers.orders_id_seq''::text)',
    'create table %I.answers.notes (id int)',
    'alter table %I.answers.notes add words text',
    'drop table if exists %I.answers.notes',
    'drop function %I.answers.answer()',
    'select 1::%I.pg_catalog.int4',
    'select ''a'' collate %I.pg_catalog."C"',
    'select %I.answers.orders.id from orders',
    'select %I.answers.orders.* from orders',
    'select from %I.pg_catalog.pg_class',
    'select to_regclass(''%I.answers.orders'')',
    'select ''%I.answers.mood''::regtype',
    'analyze %I.answers.orders',
    'reindex table %I.answers.orders',
    'create table moods (m %I.answers.mood)',
    'comment on type %I.answers.mood is ''how''',
    'drop table %I.answers.moods',
    'drop type %I.answers.mood'
]) with ordinality as tried (statement, n) order by n;
--> 1|0A000|done
--> 2|0A000|done
--> 3|0A000|done
--> 4|0A000|done
--> 5|0A000|done
--> 6|0A000|done
--> 7|0A000|done
--> 8|0A000|done
--> 9|0A000|done
--> 10|0A000|done
--> 11|0A000|done
--> 12|0A000|done
--> 13|0A000|done
--> 14|0A000|done
--> 15|0A000|done
--> 16|0A000|done
--> 17|0A000|done
--> 18|0A000|done
--> 19|0A000|done
--> 20|0A000|done
--> 21|0A000|done
--> 22|0A000|done
--> 23|0A000|done
--> 24|0A000|done
--> 25|0A000|done
--> 26|0A000|done

copy elsewhere.answers.orders to stdout;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

copy elsewhere.answers.orders from stdin;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

vacuum elsewhere.answers.orders;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

reindex table elsewhere.answers.orders;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.
