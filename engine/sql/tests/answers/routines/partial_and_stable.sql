-- The rows that RETURN QUERY produced before a handled error stay in the result.
create function until_error() returns setof int language plpgsql as $$
begin return query select 6 / (4 - g) from generate_series(1, 6) g;
exception when division_by_zero then return next -1; end $$;
--> CREATE FUNCTION

select * from until_error();
--> 2
--> 3
--> 6
--> -1

-- A STABLE trigger function does not see the changes of its statement.
create table t (n int);
--> CREATE TABLE

create function counts() returns trigger stable language plpgsql as $$
begin raise notice '% %', tg_name, (select count(*) from t); return new; end $$;
--> CREATE FUNCTION

create trigger early before insert on t for each row execute function counts();
--> CREATE TRIGGER

create trigger late after insert on t for each row execute function counts();
--> CREATE TRIGGER

create constraint trigger last after insert on t initially deferred for each row execute function counts();
--> CREATE TRIGGER

begin;
--> BEGIN

insert into t values (1), (2);
--> INSERT 0 2
--. NOTICE: early 0
--. NOTICE: early 0
--. NOTICE: late 0
--. NOTICE: late 0

commit;
--> COMMIT
--. NOTICE: last 2
--. NOTICE: last 2

-- A procedure that is called under a handler cannot commit.
create procedure commits() language plpgsql as $$ begin commit; end $$;
--> CREATE PROCEDURE

do $$ begin call commits(); exception when others then raise notice '% %', sqlstate, sqlerrm; end $$;
--> DO
--. NOTICE: 2D000 invalid transaction termination
