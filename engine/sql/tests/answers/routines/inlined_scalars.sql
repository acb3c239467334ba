-- The body of a scalar SQL function replaces its call.
-- Also run with partitions.
create table pairs (a int, b int);
--> CREATE TABLE

insert into pairs values (1, 2), (1, null), (null, 3), (4, 4);
--> INSERT 0 4

create function added(x int, y int) returns int strict stable language sql as
    'select x * x + y';
--> CREATE FUNCTION

create function either(x int, y int) returns int strict stable language sql as
    'select coalesce(x, y)';
--> CREATE FUNCTION

create function first_only(x int, y int) returns int stable language sql as
    'select x + 1';
--> CREATE FUNCTION

select added(added(a, 1), b + 1), either(a, b), first_only(a, 0) from pairs order by a, b;
--> 7|1|2
--> -|-|2
--> 294|4|5
--> -|-|-

select added(a, 1), added(count(*)::int, a) from pairs group by added(a, 1), a order by 1;
--> 2|5
--> 17|5
--> -|-

select first_only(a, b) from pairs group by a;
--! 42803 column "pairs.b" must appear in the GROUP BY clause or be used in an aggregate function

select either(generate_series(1, 2), a) from pairs where b = 3;
--> -
--> -

create sequence counter start 3;
--> CREATE SEQUENCE

select added(nextval('counter')::int, 0), currval('counter');
--> 9|3

create function looped() returns int language plpgsql as
    $$ declare s int := 0; begin for i in 1..3 loop s := added(i, s); end loop; return s; end $$;
--> CREATE FUNCTION

select looped();
--> 14

create or replace function added(x int, y int) returns int stable language sql as
    'select x + y';
--> CREATE FUNCTION

select looped();
--> 6

-- Neither a repeated query nor an inlined body keeps the time of an earlier statement.
create function literal_now() returns timestamptz stable language sql as
    $$ select 'now'::timestamptz $$;
--> CREATE FUNCTION

select 'now'::timestamptz = now();
--> t

select 'now'::timestamptz = now();
--> t

select 'now'::timestamptz = now();
--> t

select literal_now() = now();
--> t

select literal_now() = now();
--> t

select literal_now() = now();
--> t
