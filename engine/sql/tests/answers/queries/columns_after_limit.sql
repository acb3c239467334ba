-- Expensive output columns are computed only for the rows that LIMIT reads.
-- Also run with partitions.
create table posts (id int, score int);
--> CREATE TABLE

insert into posts select g, g from generate_series(1, 20) g;
--> INSERT 0 20

create function render(x int) returns int stable language plpgsql as $$ begin raise notice 'render %', x; return -x; end $$;
--> CREATE FUNCTION

select id, render(id) from posts order by score desc limit 2;
--> 20|-20
--> 19|-19
--. NOTICE: render 20
--. NOTICE: render 19

select render(id) from posts order by score desc limit 1 offset 2;
--> -18
--. NOTICE: render 20
--. NOTICE: render 19
--. NOTICE: render 18

select render(id) from posts order by score desc limit (select 1) offset (select 1);
--> -19
--. NOTICE: render 20
--. NOTICE: render 19

select id % 5, render(sum(score)::int) from posts group by 1 order by 1 limit 1;
--> 0|-50
--. NOTICE: render 50

select render(a.id) from posts a join posts b using (id) order by b.score limit 1;
--> -1
--. NOTICE: render 1

select render(id) from posts order by score limit 1 for update;
--> -1
--. NOTICE: render 1

select render(id) from posts order by score fetch first 1 row with ties;
--> -1
--. NOTICE: render 1
--. NOTICE: render 2

create view rendered as select id, score, render(id) as body from posts;
--> CREATE VIEW

select * from rendered where id < 10 order by score desc limit 2;
--> 9|9|-9
--> 8|8|-8
--. NOTICE: render 9
--. NOTICE: render 8

select id, (select x from (values (7, 1), (7, 2), (20, 3)) v(post, x) where post = id) from posts order by score desc limit 2;
--> 20|3
--> 19|-

create function twice(x int) returns setof int stable language plpgsql as
  $$ begin raise notice 'twice %', x; return next x; return next x; end $$;
--> CREATE FUNCTION

select twice(id) from posts order by score desc limit 3;
--> 20
--> 20
--> 19
--. NOTICE: twice 20
--. NOTICE: twice 19

-- A cheap column is computed for every row.
select 1 / (id - 7) from posts order by score desc limit 1;
--! 22012 division by zero

-- A stable routine can supply an index key and select a partition.
create table accounts (id int primary key, name text) partition by range (id);
--> CREATE TABLE

create table accounts_low partition of accounts for values from (0) to (10);
--> CREATE TABLE

create table accounts_high partition of accounts for values from (10) to (30);
--> CREATE TABLE

insert into accounts select id, 'name ' || id from posts;
--> INSERT 0 20

create function best() returns int stable language sql as 'select max(id) from posts';
--> CREATE FUNCTION

select name from accounts where id = best();
--> name 20

select name from accounts where id in (1, best()) or id between best() - 2 and best() - 1 order by id;
--> name 1
--> name 18
--> name 19
--> name 20

update accounts set name = 'best' where id = best() returning id;
--> 20
