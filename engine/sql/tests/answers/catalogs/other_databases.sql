-- A name that is qualified with another database never means an object of this one.
create table orders (id serial, doubled int generated always as (id * 2) stored);
--> CREATE TABLE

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
    'drop function %I.answers.answer()'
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

copy elsewhere.answers.orders from stdin;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.

copy elsewhere.answers.orders to stdout;
--! 0A000 cross-database references are not implemented: "elsewhere.answers.orders"
--+ HINT: Connect to that database, or read its tables with postgres_fdw.
