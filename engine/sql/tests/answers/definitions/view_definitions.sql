-- pg_get_viewdef(): queries as PostgreSQL writes them back.
-- Also run with partitions.
create table people (id int primary key, name text, born date, boss int, pay numeric(8,2));
--> CREATE TABLE

-- Also run with partitions.
create table jobs (person int references people, title varchar(20), since timestamp default now());
--> CREATE TABLE

create view all_of as select * from people;
--> CREATE VIEW

create view a_few as select id, upper(name) as loud, pay * 2 as twice from people p where born > '2000-01-01' and pay is not null order by name desc limit 5;
--> CREATE VIEW

create view joined as select p.name, j.title, b.name as boss from people p left join jobs j on j.person = p.id join people b on b.id = p.boss;
--> CREATE VIEW

create view using_it as select * from people join (select person as id, title from jobs) j using (id);
--> CREATE VIEW

create view grouped as select boss, count(*), sum(pay) filter (where pay > 10), string_agg(distinct name, ', ' order by name) from people group by boss having count(*) > 1;
--> CREATE VIEW

create view windowed as select name, rank() over (partition by boss order by pay desc), sum(pay) over w from people window w as (order by id rows between 1 preceding and current row);
--> CREATE VIEW

create view conditions as select name like 'a%' as a, name not ilike '%b' as b, id in (1, 2, 3) as c, id between 1 and 5 as d, pay is distinct from 3 as e, not id = 1 or id = 2 and id <> 3 as f, name ~ 'x' as g, coalesce(name, 'none') as h, nullif(id, 0) as i, case when id > 1 then 'many' when id = 1 then 'one' end as j, case id when 1 then 2 else 3 end as k from people;
--> CREATE VIEW

create view casts as select id::text, name::varchar(3), '5'::int + id as sum, born + 1 as next, extract(year from born) as year, date_trunc('month', born::timestamp) as month, interval '1 day' as day, array[1, 2] as list, (array['a', 'b'])[1] as first, -id as minus, current_date as today from people;
--> CREATE VIEW

create view subs as select (select max(pay) from people) as most, exists (select 1 from jobs j where j.person = p.id) as works, id in (select person from jobs) as has, pay > all (select pay from people where id < p.id) as best, array(select title from jobs) as titles from people p;
--> CREATE VIEW

create view united as select id from people union all select person from jobs except select 5 order by 1;
--> CREATE VIEW

create view listed as values (1, 'one'), (2, 'two');
--> CREATE VIEW

create view with_it as with recursive up(id, boss) as (select id, boss from people where boss is null union all select p.id, p.boss from people p, up where p.boss = up.id), other as materialized (select 1 as x) select up.id, other.x from up, other;
--> CREATE VIEW

create view called as select g, s.a, s.b from generate_series(1, 3) g, lateral (select g * 2 as a, 'x'::text as b) s, unnest(array[1, 2]) with ordinality as u(v, n);
--> CREATE VIEW

create view named (one, two) as select id, name from people;
--> CREATE VIEW

create view distinct_ones as select distinct on (boss) boss, name from people order by boss, pay desc;
--> CREATE VIEW

select viewname, definition from pg_views where schemaname = 'answers' order by viewname;
--> a_few| SELECT p.id,
-->     upper(p.name) AS loud,
-->     (p.pay * (2)::numeric) AS twice
-->    FROM people p
-->   WHERE ((p.born > '2000-01-01'::date) AND (p.pay IS NOT NULL))
-->   ORDER BY p.name DESC
-->  LIMIT 5;
--> all_of| SELECT people.id,
-->     people.name,
-->     people.born,
-->     people.boss,
-->     people.pay
-->    FROM people;
--> called| SELECT g.g,
-->     s.a,
-->     s.b
-->    FROM generate_series(1, 3) g(g),
-->     LATERAL ( SELECT (g.g * 2) AS a,
-->             'x'::text AS b) s,
-->     unnest(ARRAY[1, 2]) WITH ORDINALITY u(v, n);
--> casts| SELECT (people.id)::text AS id,
-->     (people.name)::character varying(3) AS name,
-->     (5 + people.id) AS sum,
-->     (people.born + 1) AS next,
-->     EXTRACT(year FROM people.born) AS year,
-->     date_trunc('month'::text, (people.born)::timestamp without time zone) AS month,
-->     '1 day'::interval AS day,
-->     ARRAY[1, 2] AS list,
-->     (ARRAY['a'::text, 'b'::text])[1] AS first,
-->     (- people.id) AS minus,
-->     CURRENT_DATE AS today
-->    FROM people;
--> conditions| SELECT (people.name ~~ 'a%'::text) AS a,
-->     (people.name !~~* '%b'::text) AS b,
-->     (people.id = ANY (ARRAY[1, 2, 3])) AS c,
-->     ((people.id >= 1) AND (people.id <= 5)) AS d,
-->     (people.pay IS DISTINCT FROM (3)::numeric) AS e,
-->     ((NOT (people.id = 1)) OR ((people.id = 2) AND (people.id <> 3))) AS f,
-->     (people.name ~ 'x'::text) AS g,
-->     COALESCE(people.name, 'none'::text) AS h,
-->     NULLIF(people.id, 0) AS i,
-->         CASE
-->             WHEN (people.id > 1) THEN 'many'::text
-->             WHEN (people.id = 1) THEN 'one'::text
-->             ELSE NULL::text
-->         END AS j,
-->         CASE people.id
-->             WHEN 1 THEN 2
-->             ELSE 3
-->         END AS k
-->    FROM people;
--> distinct_ones| SELECT DISTINCT ON (people.boss) people.boss,
-->     people.name
-->    FROM people
-->   ORDER BY people.boss, people.pay DESC;
--> grouped| SELECT people.boss,
-->     count(*) AS count,
-->     sum(people.pay) FILTER (WHERE (people.pay > (10)::numeric)) AS sum,
-->     string_agg(DISTINCT people.name, ', '::text ORDER BY people.name) AS string_agg
-->    FROM people
-->   GROUP BY people.boss
-->  HAVING (count(*) > 1);
--> joined| SELECT p.name,
-->     j.title,
-->     b.name AS boss
-->    FROM ((people p
-->      LEFT JOIN jobs j ON ((j.person = p.id)))
-->      JOIN people b ON ((b.id = p.boss)));
--> listed| VALUES (1,'one'::text), (2,'two'::text);
--> named| SELECT people.id AS one,
-->     people.name AS two
-->    FROM people;
--> subs| SELECT ( SELECT max(people.pay) AS max
-->            FROM people) AS most,
-->     (EXISTS ( SELECT 1
-->            FROM jobs j
-->           WHERE (j.person = p.id))) AS works,
-->     (p.id IN ( SELECT jobs.person
-->            FROM jobs)) AS has,
-->     (p.pay > ALL ( SELECT people.pay
-->            FROM people
-->           WHERE (people.id < p.id))) AS best,
-->     ARRAY( SELECT jobs.title
-->            FROM jobs) AS titles
-->    FROM people p;
--> united|(
-->          SELECT people.id
-->            FROM people
-->         UNION ALL
-->          SELECT jobs.person AS id
-->            FROM jobs
--> ) EXCEPT
-->  SELECT 5 AS id
-->   ORDER BY 1;
--> using_it| SELECT people.id,
-->     people.name,
-->     people.born,
-->     people.boss,
-->     people.pay,
-->     j.title
-->    FROM (people
-->      JOIN ( SELECT jobs.person AS id,
-->             jobs.title
-->            FROM jobs) j USING (id));
--> windowed| SELECT people.name,
-->     rank() OVER (PARTITION BY people.boss ORDER BY people.pay DESC) AS rank,
-->     sum(people.pay) OVER w AS sum
-->    FROM people
-->   WINDOW w AS (ORDER BY people.id ROWS BETWEEN 1 PRECEDING AND CURRENT ROW);
--> with_it| WITH RECURSIVE up(id, boss) AS (
-->          SELECT people.id,
-->             people.boss
-->            FROM people
-->           WHERE (people.boss IS NULL)
-->         UNION ALL
-->          SELECT p.id,
-->             p.boss
-->            FROM people p,
-->             up up_1
-->           WHERE (p.boss = up_1.id)
-->         ), other AS MATERIALIZED (
-->          SELECT 1 AS x
-->         )
-->  SELECT up.id,
-->     other.x
-->    FROM up,
-->     other;

select pg_get_viewdef('conditions'::regclass, true);
-->  SELECT people.name ~~ 'a%'::text AS a,
-->     people.name !~~* '%b'::text AS b,
-->     people.id = ANY (ARRAY[1, 2, 3]) AS c,
-->     people.id >= 1 AND people.id <= 5 AS d,
-->     people.pay IS DISTINCT FROM 3::numeric AS e,
-->     NOT people.id = 1 OR people.id = 2 AND people.id <> 3 AS f,
-->     people.name ~ 'x'::text AS g,
-->     COALESCE(people.name, 'none'::text) AS h,
-->     NULLIF(people.id, 0) AS i,
-->         CASE
-->             WHEN people.id > 1 THEN 'many'::text
-->             WHEN people.id = 1 THEN 'one'::text
-->             ELSE NULL::text
-->         END AS j,
-->         CASE people.id
-->             WHEN 1 THEN 2
-->             ELSE 3
-->         END AS k
-->    FROM people;

select pg_get_viewdef('joined'::regclass, true);
-->  SELECT p.name,
-->     j.title,
-->     b.name AS boss
-->    FROM people p
-->      LEFT JOIN jobs j ON j.person = p.id
-->      JOIN people b ON b.id = p.boss;

select pg_get_viewdef('a_few'::regclass, 40);
-->  SELECT p.id, upper(p.name) AS loud,
-->     p.pay * 2::numeric AS twice
-->    FROM people p
-->   WHERE p.born > '2000-01-01'::date AND p.pay IS NOT NULL
-->   ORDER BY p.name DESC
-->  LIMIT 5;

alter table people rename column name to called;
--> ALTER TABLE

alter table people rename to folk;
--> ALTER TABLE

create schema elsewhere;
--> CREATE SCHEMA

alter table jobs set schema elsewhere;
--> ALTER TABLE

select pg_get_viewdef('joined'::regclass);
-->  SELECT p.called AS name,
-->     j.title,
-->     b.called AS boss
-->    FROM ((folk p
-->      LEFT JOIN elsewhere.jobs j ON ((j.person = p.id)))
-->      JOIN folk b ON ((b.id = p.boss)));

select pg_get_viewdef('all_of'::regclass);
-->  SELECT folk.id,
-->     folk.called AS name,
-->     folk.born,
-->     folk.boss,
-->     folk.pay
-->    FROM folk;

select pg_get_ruledef(oid) from pg_rewrite where ev_class = 'named'::regclass;
--> CREATE RULE "_RETURN" AS
-->     ON SELECT TO answers.named DO INSTEAD  SELECT folk.id AS one,
-->     folk.called AS two
-->    FROM folk;

drop schema elsewhere cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 5 other objects
--. DETAIL: drop cascades to table elsewhere.jobs
--. DETAIL: drop cascades to view joined
--. DETAIL: drop cascades to view using_it
--. DETAIL: drop cascades to view subs
--. DETAIL: drop cascades to view united

-- What ANY looks at has the type of its elements.
-- Also run with partitions.
create table priced (id int, price numeric(8, 2), what text);
--> CREATE TABLE

create view some_prices as select id from priced where price = any (array[(1)::numeric, (2)::numeric]) or price in (3, 4) or what = any (array['a', 'b']) or id <> all (array[1, 2]);
--> CREATE VIEW

select pg_get_viewdef('some_prices');
-->  SELECT priced.id
-->    FROM priced
-->   WHERE ((priced.price = ANY (ARRAY[(1)::numeric, (2)::numeric])) OR (priced.price = ANY (ARRAY[(3)::numeric, (4)::numeric])) OR (priced.what = ANY (ARRAY['a'::text, 'b'::text])) OR (priced.id <> ALL (ARRAY[1, 2])));

alter view some_prices alter column id set default 7;
--> ALTER VIEW

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'some_prices'::regclass;
--> 7

create rule quiet as on delete to priced do instead nothing;
--> CREATE RULE

comment on rule quiet on priced is 'nothing goes';
--> COMMENT

select description from pg_description where classoid = 'pg_rewrite'::regclass and objoid = (select oid from pg_rewrite where rulename = 'quiet');
--> nothing goes
