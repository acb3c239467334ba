-- The body of a set-returning SQL function in FROM becomes part of the calling statement.
-- Also run with partitions.
create table items (id int primary key, kind int, name varchar(8));
--> CREATE TABLE

insert into items select n, n % 3, 'n' || n from generate_series(1, 9) n;
--> INSERT 0 9

create function of_kind(k int) returns setof items stable language sql as
    'select * from items where k is null or kind = k order by id desc';
--> CREATE FUNCTION

select * from of_kind(1);
--> 7|1|n7
--> 4|1|n4
--> 1|1|n1

select i from of_kind(null) i where id = 5;
--> (5,2,n5)

select * from of_kind(2) with ordinality;
--> 8|2|n8|1
--> 5|2|n5|2
--> 2|2|n2|3

select k, i.id from generate_series(2, 3) k left join of_kind(k) i on i.id > 2 order by 1, 2;
--> 2|5
--> 2|8
--> 3|-

select k, (select sum(id) from of_kind(k + 1)) from generate_series(0, 2) k;
--> 0|12
--> 1|15
--> 2|-

select id from of_kind((select min(id) from items));
--> 7
--> 4
--> 1

select a.id, b.id from items a, of_kind(a.kind) b where a.id = 1 order by 2 for update;
--> 1|1
--> 1|4
--> 1|7

-- The body sees none of the caller's names.
with items as (select 100 as id, 1 as k) select i.id from items, of_kind(0) i order by 1;
--> 3
--> 6
--> 9

-- Arguments in aggregates, subqueries, WITH, frames and LIMIT.
create function totals(k int) returns table (a bigint, b bigint, c bigint, d numeric) stable language sql as
    $$ with own as materialized (select * from items where kind = k)
    select sum(k), (select sum(k) from items), (select max(own.id + k)), (select count(*) from items) from own $$;
--> CREATE FUNCTION

select k, (select 7), t.*, (select 8) from generate_series(0, 3) k, totals(k) t order by 1;
--> 0|7|0|0|9|9|8
--> 1|7|3|9|8|9|8
--> 2|7|6|18|10|9|8
--> 3|7|-|27|-|9|8

create function firsts(n int) returns setof bigint stable language sql as
    'select sum(id) over (order by id rows n preceding) from items order by id limit n + 1';
--> CREATE FUNCTION

select n, f from generate_series(0, 2) n, firsts(n) f order by 1, 2;
--> 0|1
--> 1|1
--> 1|3
--> 2|1
--> 2|3
--> 2|6

create function counted(n int) returns setof int stable language sql as
    'with recursive r (i) as (select n union all select i + 1 from r where i < n * 2) select i from r';
--> CREATE FUNCTION

select n, c from generate_series(1, 2) n, counted(n) c order by 1, 2;
--> 1|1
--> 1|2
--> 2|2
--> 2|3
--> 2|4

create function siblings(i items) returns setof int stable language sql as
    'select id from of_kind(i.kind) where id <> i.id';
--> CREATE FUNCTION

select id, s from items, siblings(items) s where id < 3 order by 1, 2;
--> 1|4
--> 1|7
--> 2|5
--> 2|8

create function twice(anyelement) returns setof anyelement stable language sql as
    'values ($1), ($1)';
--> CREATE FUNCTION

select * from twice(1.50) a, twice('x'::text) b;
--> 1.50|x
--> 1.50|x
--> 1.50|x
--> 1.50|x

create function pairs() returns setof record stable language sql as
    'select id, name from items';
--> CREATE FUNCTION

select * from pairs() p (a bigint, b text) where a = 2;
--> 2|n2

-- A volatile argument is evaluated once.
create sequence counter;
--> CREATE SEQUENCE

select * from twice(nextval('counter'));
--> 1
--> 1

create domain small as int check (value < 5);
--> CREATE DOMAIN

create function smalls(n int) returns setof small stable language sql as
    'select id from items where id = n';
--> CREATE FUNCTION

select s, pg_typeof(s) from smalls(4) s;
--> 4|small

select * from smalls(5);
--! 23514 value for domain small violates check constraint "small_check"

-- Plans follow the function, and views keep the call.
create view ones as select id from of_kind(1);
--> CREATE VIEW

select pg_get_viewdef('ones');
-->  SELECT of_kind.id
-->    FROM of_kind(1) of_kind(id, kind, name);

prepare listed (int) as select count(*) from of_kind($1);
--> PREPARE

execute listed (1);
--> 3

create or replace function of_kind(k int) returns setof items stable language sql as
    'select * from items where kind <> k';
--> CREATE FUNCTION

execute listed (1);
--> 6

select count(*) from ones;
--> 6

drop function of_kind;
--! 2BP01 cannot drop function of_kind(integer) because other objects depend on it
--. DETAIL: view ones depends on function of_kind(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

create table copied as select * from of_kind(0);
--> SELECT 6

update items set name = 'changed' from of_kind(0) o where o.id = items.id + 5;
--> UPDATE 2

-- Even inside a view, the body has the privileges and policies of the current role.
create role inlining_reader;
--> CREATE ROLE

grant usage on schema answers to inlining_reader;
--> GRANT

grant select on ones to inlining_reader;
--> GRANT

set role inlining_reader;
--> SET

select count(*) from ones;
--! 42501 permission denied for table items

execute listed (1);
--! 42501 permission denied for table items

reset role;
--> RESET

grant select on items to inlining_reader;
--> GRANT

alter table items enable row level security;
--> ALTER TABLE

create policy low on items using (id < 4);
--> CREATE POLICY

set role inlining_reader;
--> SET

select count(*) from ones;
--> 2

execute listed (1);
--> 2

reset role;
--> RESET

execute listed (1);
--> 6

revoke execute on function of_kind from public;
--> REVOKE

set role inlining_reader;
--> SET

execute listed (1);
--! 42501 permission denied for function of_kind

reset role;
--> RESET

drop owned by inlining_reader;
--> DROP OWNED

drop role inlining_reader;
--> DROP ROLE

-- A lateral call that no index serves.
create table many as select n as id, n % 2000 as kind from generate_series(1, 6000) n;
--> SELECT 6000

analyze many;
--> ANALYZE

create function many_of(k int) returns setof many stable language sql as
    'select * from many where kind = k and id > 10';
--> CREATE FUNCTION

select k, m.id from (values (1), (1), (null), (2000)) v (k) left join many_of(k) m on true order by 1, 2;
--> 1|2001
--> 1|2001
--> 1|4001
--> 1|4001
--> 2000|-
--> -|-

select sum(m.id) from items, many_of(items.id) m;
--> 54090
