-- CREATE TABLE AS in a routine reads the routine's variables and sets ROW_COUNT. DDL leaves FOUND alone.
-- Also run with partitions.
create table t (id int, v int);
--> CREATE TABLE

insert into t values (1, 10), (2, 20), (3, 30);
--> INSERT 0 3

create function copied(p int) returns text language plpgsql as $$
declare r record; n bigint; was boolean;
begin
    select 15 as low into r;
    create temp table x as select id, v + p as v from t where id >= p and v > r.low;
    get diagnostics n = row_count;
    perform 1;
    create index on x (id);
    was := found;
    return n || ' ' || was || ' ' || (select sum(v) from x);
end $$;
--> CREATE FUNCTION

select copied(2);
--> 2 true 54

drop table x;
--> DROP TABLE

select copied(3);
--> 1 true 33

create function preferred(id int) returns bigint language plpgsql as $$
#variable_conflict use_variable
begin
    create temp table y as select * from t where t.id = id;
    return (select count(*) from y);
end $$;
--> CREATE FUNCTION

select preferred(1);
--> 1

create function ambiguous(id int) returns void language plpgsql as $$ begin create temp table z as select * from t where id = 1; end $$;
--> CREATE FUNCTION

select ambiguous(1);
--! 42702 column reference "id" is ambiguous
--. DETAIL: It could refer to either a PL/pgSQL variable or a table column.

create function in_sql(p int, q int) returns void language sql as $$ create table w as select $2 as second, v from t where id = p $$;
--> CREATE FUNCTION

select in_sql(3, 7);
--> -

select * from w;
--> 7|30

do $$ begin for i in 1..2 loop drop table if exists u; create table u as select i * 2 as twice; end loop; end $$;
--> DO
--. NOTICE: table "u" does not exist, skipping

select * from u;
--> 4

do $$ declare k int := 1; begin create view never as select k; end $$;
--! 42703 column "k" does not exist
