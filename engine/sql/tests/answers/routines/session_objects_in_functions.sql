-- Prepared statements, cursors and RESET ALL in functions.
-- Not run in mode dumped: the queries use the session's prepared statements and cursors.
create table t (id int primary key, v text);
--> CREATE TABLE

insert into t select n, 'v' || n from generate_series(1, 6) n;
--> INSERT 0 6

create function run(command text) returns bigint language plpgsql as $$declare n bigint; begin execute command; get diagnostics n = row_count; return n; end$$;
--> CREATE FUNCTION

create function rows_of(command text) returns setof t language plpgsql as $$begin return query execute command; end$$;
--> CREATE FUNCTION

select run('prepare p(int) as select * from t where id > $1 order by id');
--> 0

execute p(4);
--> 5|v5
--> 6|v6

select * from rows_of('execute p(''3'')');
--> 4|v4
--> 5|v5
--> 6|v6

select name, parameter_types, from_sql, statement from pg_prepared_statements;
--> p|{integer}|t|prepare p(int) as select * from t where id > $1 order by id

select run('prepare p as select 1');
--! 42P05 prepared statement "p" already exists

select run('execute p');
--! 42601 wrong number of parameters for prepared statement "p"
--. DETAIL: Expected 1 parameters but got 0.

select run('execute p($1)');
--! 42P02 there is no parameter $1

select run('execute nothing');
--! 26000 prepared statement "nothing" does not exist

prepare put(int, text) as insert into t values ($1, $2);
--> PREPARE

select run('execute put(7.2, ''seven'')');
--> 0

select run('create table copied as execute p(5)');
--> 2

select * from copied order by id;
--> 6|v6
--> 7|seven

do $$declare r t; begin execute 'execute p(6)' into r; raise notice '%', r; for r in execute 'execute p(5)' loop raise notice '%', r; end loop; end$$;
--> DO
--. NOTICE: (7,seven)
--. NOTICE: (6,v6)
--. NOTICE: (7,seven)

select run('deallocate p');
--> 0

execute p(1);
--! 26000 prepared statement "p" does not exist

select run('deallocate p');
--! 26000 prepared statement "p" does not exist

do $$begin prepare kept as select 42; deallocate put; raise exception 'failed'; end$$;
--! P0001 failed

execute kept;
--> 42

execute put(8, 'eight');
--! 26000 prepared statement "put" does not exist

create function in_sql() returns void language sql as $$deallocate all; prepare put(int) as insert into t values ($1, 'sql'); execute put(8); declare from_sql cursor for select * from t order by id desc; move 1 in from_sql$$;
--> CREATE FUNCTION

begin;
--> BEGIN

select in_sql();
--> -

fetch 2 from from_sql;
--> 7|seven
--> 6|v6

commit;
--> COMMIT

select name from pg_prepared_statements;
--> put

create function stable_run(command text) returns void stable language plpgsql as $$begin execute command; end$$;
--> CREATE FUNCTION

select stable_run('deallocate put');
--! 0A000 DEALLOCATE is not allowed in a non-volatile function

-- Functions use the cursors of the session, and the reverse.
create function next_id(c refcursor) returns int language plpgsql as $$declare r record; begin fetch c into r; return r.id; end$$;
--> CREATE FUNCTION

begin;
--> BEGIN

declare c scroll cursor for select * from t order by id;
--> DECLARE CURSOR

fetch c;
--> 1|v1

select next_id('c'), next_id('c');
--> 2|3

fetch c;
--> 4|v4

select * from rows_of('fetch backward 2 from c');
--> 3|v3
--> 2|v2

select run('move forward 3 in c');
--> 0

select * from rows_of('fetch 0 from c');
--> 5|v5

select * from rows_of('fetch all from c');
--> 6|v6
--> 7|seven
--> 8|sql

select * from rows_of('fetch absolute 2 from c');
--> 2|v2

do $$declare r t; begin for r in fetch 2 from c loop raise notice '%', r; end loop; end$$;
--> DO
--. NOTICE: (3,v3)
--. NOTICE: (4,v4)

do $$begin perform next_id('c'); raise exception 'undone'; exception when raise_exception then null; end$$;
--> DO

fetch c;
--> 6|v6

declare outer_cursor cursor for select next_id('c');
--> DECLARE CURSOR

fetch outer_cursor;
--> 7

select run('close c');
--> 0

select name from pg_cursors where name <> '' order by 1;
--> outer_cursor

fetch c;
--! 34000 cursor "c" does not exist

rollback;
--> ROLLBACK

begin;
--> BEGIN

declare c cursor for select * from t where id < 3 for update;
--> DECLARE CURSOR

do $$declare r record; k refcursor = 'c'; begin fetch k into r; update t set v = 'changed' where current of k; end$$;
--> DO

select next_id('c');
--> 2

update t set v = 'too' where current of c;
--> UPDATE 1

do $$declare k refcursor = 'c'; begin close k; open k for select 99 as id; end$$;
--> DO

fetch c;
--> 99

commit;
--> COMMIT

select * from t where id < 4 order by id;
--> 1|changed
--> 2|too
--> 3|v3

begin;
--> BEGIN

do $$begin execute 'declare d cursor for select * from t where id > $1 order by id' using 5; end$$;
--> DO

select name, is_holdable, statement from pg_cursors where name <> '';
--> d|f|declare d cursor for select * from t where id > $1 order by id

fetch d;
--> 6|v6

select next_id('d');
--> 7

savepoint s;
--> SAVEPOINT

select run('declare d cursor for select 1');
--! 42P03 cursor "d" already exists

rollback to s;
--> ROLLBACK

select run('declare e cursor with hold for select 1');
--> 0

rollback to s;
--> ROLLBACK

select run('declare held cursor with hold for select * from t order by id');
--> 0

declare d cursor for select 1;
--! 42P03 cursor "d" already exists

rollback to s;
--> ROLLBACK

select run('declare held cursor with hold for select * from t order by id');
--> 0

commit;
--> COMMIT

fetch e;
--! 34000 cursor "e" does not exist

fetch d;
--! 34000 cursor "d" does not exist

fetch held;
--> 1|changed

select next_id('held');
--> 2

-- A held cursor outlives the transactions of a procedure.
do $$begin raise notice '%', next_id('held'); rollback; execute 'declare second cursor with hold for select * from t order by id'; commit; raise notice '% %', next_id('held'), next_id('second'); execute 'declare lost cursor with hold for select 1'; rollback; end$$;
--> DO
--. NOTICE: 3
--. NOTICE: 4 1

select name from pg_cursors where name <> '' order by 1;
--> held
--> second

select next_id('held') / 0;
--! 22012 division by zero

fetch second;
--> 2|too

do $$begin execute 'close all'; end$$;
--> DO

select count(*) from pg_cursors where name <> '';
--> 0

-- RESET ALL applies to the rest of the function, and is undone with it.
set datestyle = 'German';
--> SET

set work_mem = '9MB';
--> SET

do $$begin reset all; raise notice '%', date '2020-01-02'; raise exception 'undone'; exception when raise_exception then raise notice '%', current_setting('work_mem'); end$$;
--> DO
--. NOTICE: 2020-01-02
--. NOTICE: 9MB

show work_mem;
--> 9MB

select run('reset all');
--> 0

select current_setting('work_mem') = '9MB', date '2020-01-02';
--> f|2020-01-02

select run('discard sequences'), run('discard plans'), run('show all') > 50;
--> 0|0|t

select run('discard all');
--! 25001 DISCARD ALL cannot be executed from a function
