-- Also run with partitions.
create table t (id int primary key);
--> CREATE TABLE

insert into t select generate_series(1, 5);
--> INSERT 0 5

create table calls (a int);
--> CREATE TABLE

create function noted(a int) returns int language plpgsql as $$ begin insert into calls values (a); return a; end $$;
--> CREATE FUNCTION

create function counted() returns bigint language sql as 'with gone as (delete from calls returning 1) select count(*) from gone';
--> CREATE FUNCTION

create sequence s;
--> CREATE SEQUENCE

select case when count(*) = 0 then 0 else (select 1 / count(*) from calls) end from calls;
--> 0

select case when (select count(*) from t) > 1 then -1 else (select id from t) end, coalesce((select 1), (select id from t));
--> -1|1

select case when id < 3 then id else (select id from t) end from t order by id;
--! 21000 more than one row returned by a subquery used as an expression

select id < 9 or id in (select 1 / (id - 3) from t) from t where id = 1;
--> t

select id > 9 or id in (select 1 / (id - 3) from t) from t where id = 1;
--! 22012 division by zero

select 1 from calls where a = (select id from t);

select 1 from t where id = (select id from t);
--! 21000 more than one row returned by a subquery used as an expression

with shared as materialized (select 1 / (id - 3) as a from t) select case when id > 9 then (select sum(a) from shared) end, a from t, shared;
--! 22012 division by zero

select coalesce((select max(id) from t), (select nextval('s'))), nextval('s');
--> 5|1

select case when id > 3 then (select noted(7)) end from t order by id;
--> -
--> -
--> -
--> 7
--> 7

select counted();
--> 1

select case when id > 9 then (select noted(7)) end from t where id = 1;
--> -

select counted();
--> 0

select id from t where noted(id) > 1 limit 2;
--> 2
--> 3

select counted();
--> 3

select exists (select from t where noted(id) = 2);
--> t

select counted();
--> 2

select id from t where nextval('s') > 2 limit 1;
--> 2

select nextval('s');
--> 4

select y from (select x::int as y from (values ('1'), ('a')) as v (x) where x ~ '^\d+$') as numbers where y > 0;
--> 1

select exists (select 1 / (id - 1) from t), exists (select noted(id) from t);
--> t|t

select counted();
--> 0

create function by_number(given text) returns int language plpgsql as $$ begin return (select id from t where given ~ '^\d+$' and id = given::int); end $$;
--> CREATE FUNCTION

select by_number('2'), by_number('x');
--> 2|-

select by_number('99999999999');
--! 22003 value "99999999999" is out of range for type integer

insert into calls values (1), (2), (7);
--> INSERT 0 3

select id from t where (select sum(12 / (a - 7)) from calls where a = id) < 0 order by 1;
--> 1
--> 2

select id from t where (select 12 / sum(a - 7) from calls where a = id) < 0 order by 1;
--> 1
--> 2

select * from (select 1 / (id - id) from t group by 1) q where 1 = 0;

select count(*), max(a.id) from t a join t b on 1 / (a.id - b.id) = 1 where null;
--> 0|-

select a.id, b.id from t a left join (select * from t where false) b on true where a.id = 1 for update of a;
--> 1|-

with gone as (delete from calls where a = 7 returning a) select * from gone where false;

update calls set a = 1 / (a - a) where 1 = 0 returning a;

delete from calls using t where false;
--> DELETE 0

select a from calls where a = 7;

select count(*) from calls group by grouping sets ((), (a)) having false;

select * from calls where false for update;
