-- Rows that OFFSET, LIMIT or DISTINCT ON discard are dropped early or decoded in part. The other rows must be whole.
create table events (id int primary key, account int, score int, title text, tags int[]);
--> CREATE TABLE

insert into events select n, n % 7, n * 7919 % 6007, 'title ' || n, array[n, n + 1] from generate_series(1, 6000) n;
--> INSERT 0 6000

create index on events (score) where account < 5;
--> CREATE INDEX

create index on events (lower(title));
--> CREATE INDEX

analyze events;
--> ANALYZE

-- These changes leave index entries that no longer match their rows.
update events set id = id + 10000, score = score + 1, title = 'Moved ' || id where id % 10 = 3 and id < 400;
--> UPDATE 40

delete from events where id % 10 = 5 and id < 400;
--> DELETE 40

select * from events order by id offset 16 limit 2;
--> 21|0|4110|title 21|{21,22}
--> 22|1|15|title 22|{22,23}

select * from events order by id offset 271 limit 3;
--> 340|4|1324|title 340|{340,341}
--> 341|5|3236|title 341|{341,342}
--> 342|6|5148|title 342|{342,343}

select title, tags from events order by id desc offset 39 limit 2;
--> Moved 3|{3,4}
--> title 6000|{6000,6001}

select title from events where account = 2 and title like '%1%' order by id offset 40 limit 2;
--> title 1024
--> title 1031

select id, tags from events where account < 5 order by score, id offset 30 limit 2;
--> 5652|{5652,5653}
--> 5253|{5253,5254}

select id, tags from events where lower(title) > 'moved' order by lower(title) offset 39 limit 2;
--> 10093|{93,94}
--> 1|{1,2}

select title || '!', tags from events order by id offset 50 limit 1;
--> title 64!|{64,65}

select count(*), count(title), count(tags) from (select * from events offset 1000) s;
--> 4960|4960|4960

select count(*), count(title), count(tags) from (select * from events where account = 1 offset 500) s;
--> 352|352|352

select count(*), count(tags) from (select * from events where (select length(title)) = 9 order by id offset 100) s;
--> 770|770

select title from (select * from events order by id offset 20 limit 50) s offset 48;
--> title 87
--> title 88

-- The select list is evaluated for discarded rows too.
select 1 / (score - 1912), title from events order by id offset 20 limit 1;
--! 22012 division by zero

select g, s.* from generate_series(0, 40, 10) g, lateral (select title from events where id > g order by id offset 40 - g limit 1) s order by g;
--> 0|title 51
--> 10|title 49
--> 20|title 47
--> 30|title 44
--> 40|title 41

select distinct on (account) account, id, title from events order by account, id desc;
--> 0|10343|Moved 343
--> 1|10393|Moved 393
--> 2|10373|Moved 373
--> 3|10353|Moved 353
--> 4|10333|Moved 333
--> 5|10383|Moved 383
--> 6|10363|Moved 363

select distinct on (account) account, score, tags from events order by account desc, score, id;
--> 6|76|{5718,5719}
--> 5|61|{5696,5697}
--> 4|46|{5674,5675}
--> 3|31|{5652,5653}
--> 2|16|{5630,5631}
--> 1|1|{5608,5609}
--> 0|91|{5740,5741}

select count(*), sum(id) from (select distinct on (id % 2, nullif(account, 3)) id from events order by nullif(account, 3), id % 2, title collate "C") s;
--> 14|75929

-- Most groups have one row.
select count(*), sum(id + g) from (select distinct on (score, g / 2) id, g from events, generate_series(1, 4) g order by score, g / 2, id desc, g) s;
--> 17763|54547730

-- The bound of a top-N sort reaches each input of an append.
select * from (select score, id from events union all select id, score from events) s order by 1 desc, 2 limit 3;
--> 10393|542
--> 10383|5450
--> 10373|4351

select * from (select score, id from events union all select id, nullif(score, 1912) from events) s order by 2 desc, 1 offset 2500 limit 2;
--> 1388|4769
--> 5709|4769

-- A recursive CTE runs again with the nodes of its previous run.
select g, (with recursive up as (select id, title from events where id = g union all select e.id, e.title from events e join up on e.id = up.id / 2)
select count(*) || ' ' || sum(id) from up) from unnest('{4096, 1000, 4096, 77, 6000, 2}'::int[]) g;
--> 4096|13 8191
--> 1000|3 1750
--> 4096|13 8191
--> 77|7 150
--> 6000|4 11250
--> 2|2 3

select g, (with c as materialized (select a.id from (select * from events where id < 200) a join (select * from events where id < 100) b
on b.id = a.score % 100 where a.account = g and b.account < g)
select (select count(*) from c) + (select coalesce(max(id), 0) from c)) from generate_series(0, 6) g;
--> 0|0
--> 1|145
--> 2|160
--> 3|200
--> 4|186
--> 5|207
--> 6|176
