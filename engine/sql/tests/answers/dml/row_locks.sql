-- FOR UPDATE beside what has no rows of its own, and over tables that lie in parts.
-- Also run with partitions.
create table jobs (id int primary key, queue int);
--> CREATE TABLE

insert into jobs select n, n % 3 from generate_series(1, 6) n;
--> INSERT 0 6

create table berths (id int, part int, primary key (id, part)) partition by list (part);
--> CREATE TABLE

create table berths_1 partition of berths for values in (1);
--> CREATE TABLE

create table berths_2 partition of berths for values in (2);
--> CREATE TABLE

insert into berths select n, 1 + n % 2 from generate_series(1, 6) n;
--> INSERT 0 6

create table above (a int);
--> CREATE TABLE

create table heir (b int) inherits (above);
--> CREATE TABLE

insert into above values (1);
--> INSERT 0 1

insert into heir values (2, 3);
--> INSERT 0 1

select * from berths order by id limit 1 for update skip locked;
--> 1|2

select * from berths order by id desc limit 2 for share;
--> 6|1
--> 5|2

select * from jobs j, generate_series(1, 2) n where j.id = n order by 1 for update;
--> 1|1|1
--> 2|2|2

select * from jobs j join (values (1), (3)) v(x) on v.x = j.id order by 1 for update skip locked;
--> 1|1|1
--> 3|0|3

select * from jobs j join (values (1), (3)) v(x) on v.x = j.id order by 1 for update of j;
--> 1|1|1
--> 3|0|3

select * from jobs j left join berths on berths.id = j.id and part = 1 where j.id < 3 order by 1 for update of j;
--> 1|1|-|-
--> 2|2|2|1

select * from berths join jobs using (id) where part = 1 order by 1 limit 2 for update;
--> 2|1|2
--> 4|1|1

update jobs set queue = 9 where id in (select id from berths where part = 1 order by id limit 2 for update) returning *;
--> 2|9
--> 4|9

with next as (select id from berths order by id limit 2 for update) select * from next;
--> 1
--> 2

with first as (select 1 as one) select * from jobs, first where id = one for update;
--> 1|1|1

select * from above order by a for update;
--> 1
--> 2

select * from above order by a desc limit 1 for no key update;
--> 2

create view both_of as select jobs.id, queue, part from jobs join berths using (id);
--> CREATE VIEW

select * from both_of order by id limit 1 for update;
--> 1|1|2

select * from generate_series(1, 2) n for update;
--> 1
--> 2

select * from jobs, generate_series(1, 2) n for update of n;
--! 0A000 FOR UPDATE cannot be applied to a function

select * from jobs, (values (1)) v(x) order by id for update of v;
--> 1|1|1
--> 2|9|1
--> 3|0|1
--> 4|9|1
--> 5|2|1
--> 6|0|1

select * from jobs, (select count(*) from berths) counted for update;
--! 0A000 FOR UPDATE is not allowed with aggregate functions

-- A locking query skips a row that its own transaction changed after the query began.
-- Also run with partitions.
create table own_changes (id int primary key, v int);
--> CREATE TABLE

insert into own_changes values (1, 1), (2, 2), (3, 3);
--> INSERT 0 3

begin;
--> BEGIN

declare locking cursor for select * from own_changes order by id for update;
--> DECLARE CURSOR

update own_changes set v = 100 where id = 2;
--> UPDATE 1

fetch all from locking;
--> 1|1
--> 3|3

rollback;
--> ROLLBACK

do $$
declare r record;
begin
    for r in select * from own_changes order by id for update loop
        update own_changes set v = v + 100 where id = 2;
        insert into own_changes values (r.id + 10, r.v);
    end loop;
end $$;
--> DO

select * from own_changes order by id;
--> 1|1
--> 2|202
--> 3|3
--> 11|1
--> 13|3

-- Inside a transaction block the loop has read its first rows before the body runs.
begin;
--> BEGIN

do $$
declare r record;
begin
    for r in select * from own_changes where id < 10 order by id for update loop
        update own_changes set v = v + 100 where id = 2;
        insert into own_changes values (r.id + 20, r.v);
    end loop;
end $$;
--> DO

select * from own_changes where id > 20 order by id;
--> 21|1
--> 22|202
--> 23|3

rollback;
--> ROLLBACK
