-- The name of a function in FROM stands for its value if the function returns a scalar, whatever the column is called.
-- Also run with partitions.
create table d (id int, j jsonb);
--> CREATE TABLE

insert into d values (1, '[1, "a", {"k": 2}]'), (2, '[]');
--> INSERT 0 2

select id, e, e->>'k', pg_typeof(e), to_json(e.*), e.value from d, jsonb_array_elements(j) e order by 1, 2;
--> 1|"a"|-|jsonb|"a"|"a"
--> 1|1|-|jsonb|1|1
--> 1|{"k": 2}|2|jsonb|{"k": 2}|{"k": 2}

select id, e, e is null from d left join lateral jsonb_array_elements_text(j) e on true order by 1, 2;
--> 1|1|f
--> 1|a|f
--> 1|{"k": 2}|f
--> 2|-|t

select array(select e from jsonb_array_elements_text(j) e where e <> 'a') from d order by id;
--> {1,"{\"k\": 2}"}
--> {}

select (select e + 1) from unnest(array[1]) e (x);
--> 2

select e, count(*) from unnest(array[1, 1]) e (x) group by e;
--> 1|2

select jsonb_array_elements from jsonb_array_elements('[1]');
--> 1

create function one_column(out v int) returns setof int language sql as 'select 1';
--> CREATE FUNCTION

create function one_field() returns table (v int) language sql as 'select 1';
--> CREATE FUNCTION

create type single as (v int);
--> CREATE TYPE

create function one_row() returns setof single language sql as 'select 1';
--> CREATE FUNCTION

select a, b, c from one_column() a, one_field() b, one_row() c;
--> 1|1|(1)

-- These items are rows.
select e from unnest(array[1]) with ordinality e;
--> 1

select e from rows from (unnest(array[1]), unnest(array[2])) e;
--> (1,2)

select e from jsonb_to_record('{"v": 1}') e (v int);
--> (1)

select e from (select * from unnest(array[1]) u (x)) e;
--> (1)

select j from (unnest(array[1]) a (x) join unnest(array[1]) b (x) using (x)) j;
--> (1)

create view elements as select id, e, e->>'k' as k from d, jsonb_array_elements(j) e;
--> CREATE VIEW

select * from elements order by 1, 2;
--> 1|"a"|-
--> 1|1|-
--> 1|{"k": 2}|2

select pg_get_viewdef('elements');
-->  SELECT d.id,
-->     e.value AS e,
-->     (e.value ->> 'k'::text) AS k
-->    FROM d,
-->     LATERAL jsonb_array_elements(d.j) e(value);

update d set j = (select jsonb_agg(e) from jsonb_array_elements(j) e where e::text <> '"a"') where id = 1 returning j;
--> [1, {"k": 2}]

-- Also run with partitions.
create table seen (v text);
--> CREATE TABLE

create rule noted as on insert to d do also insert into seen select e from jsonb_array_elements_text(new.j) e;
--> CREATE RULE

create function total(a int[]) returns bigint return (select sum(e) from unnest(a) e (x));
--> CREATE FUNCTION

insert into d values (3, '["x"]');
--> INSERT 0 1

alter table d add e int;
--> ALTER TABLE

select *, total(array[1, 2]) from seen;
--> x|3

select * from elements order by 1, 2;
--> 1|1|-
--> 1|{"k": 2}|2
--> 3|"x"|-

select row(e.*), (select row(e.*, 2)) from unnest(array[1]) e;
--> (1)|(1,2)

select t, to_json(t) from unnest(array[1], array['a']) t (a);
--> (1,a)|{"a":1,"unnest":"a"}
