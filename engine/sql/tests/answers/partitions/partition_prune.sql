create table sale (id int, day date not null, amount int default 1, primary key (id, day)) partition by range (day);
--> CREATE TABLE

create table sale_q1 partition of sale for values from ('2024-01-01') to ('2024-04-01');
--> CREATE TABLE

create table sale_q2 partition of sale for values from ('2024-04-01') to ('2024-07-01');
--> CREATE TABLE

insert into sale values (1, '2024-01-01', 10), (2, '2024-03-31', 20), (3, '2024-04-01', 30) returning *;
--> 1|2024-01-01|10
--> 2|2024-03-31|20
--> 3|2024-04-01|30

insert into sale values (4, '2024-07-01');
--! 23514 no partition of relation "sale" found for row
--. DETAIL: Partition key of the failing row contains (day) = (2024-07-01).

insert into sale values (1, '2024-01-01', 10);
--! 23505 duplicate key value violates unique constraint "sale_q1_pkey"
--. DETAIL: Key (id, day)=(1, 2024-01-01) already exists.

create table sale_rest partition of sale default;
--> CREATE TABLE

insert into sale values (4, '2024-07-01') returning amount;
--> 1

select id, day from sale order by id;
--> 1|2024-01-01
--> 2|2024-03-31
--> 3|2024-04-01
--> 4|2024-07-01

select id from sale_q1 order by id;
--> 1
--> 2

select id from sale where day = '2024-03-31';
--> 2

select id from sale where day >= '2024-04-01' order by id;
--> 3
--> 4

select id from sale where day in ('2024-01-01', '2024-07-01') order by id;
--> 1
--> 4

select id from sale where day < '2024-02-01' or day > '2024-06-01' order by id;
--> 1
--> 4

select count(*), sum(amount) from sale;
--> 4|61

create table sale_bad partition of sale for values from ('2024-05-01') to ('2024-08-01');
--! 42P17 partition "sale_bad" would overlap partition "sale_q2"

create table sale_bad partition of sale for values from ('2024-08-01') to ('2024-08-01');
--! 42P17 empty range bound specified for partition "sale_bad"
--- DETAIL: Specified lower bound ('2024-08-01') is greater than or equal to upper bound ('2024-08-01').

create table sale_bad partition of sale for values from ('2024-07-01') to ('2024-10-01');
--! 23514 updated partition constraint for default partition "sale_rest" would be violated by some row

create table sale_bad partition of sale default;
--! 42P17 partition "sale_bad" conflicts with existing default partition "sale_rest"

create table sale_bad partition of sale for values in (1);
--! 42P16 invalid bound specification for a range partition

insert into sale_q1 values (9, '2024-05-05');
--! 23514 new row for relation "sale_q1" violates partition constraint
--. DETAIL: Failing row contains (9, 2024-05-05, 1).

update sale set day = '2024-04-15' where id = 1 returning *;
--> 1|2024-04-15|10

select id from sale_q2 order by id;
--> 1
--> 3

update sale_q2 set day = '2024-01-15' where id = 1;
--! 23514 new row for relation "sale_q2" violates partition constraint
--. DETAIL: Failing row contains (1, 2024-01-15, 10).

update sale set amount = amount + 1 where day < '2024-04-10' returning id, amount;
--> 2|21
--> 3|31

delete from sale where id = 2 returning *;
--> 2|2024-03-31|21

insert into sale values (3, '2024-04-01', 5) on conflict (id, day) do update set amount = sale.amount + excluded.amount returning *;
--> 3|2024-04-01|36

insert into sale values (3, '2024-04-01', 5) on conflict do nothing;
--> INSERT 0 0

alter table sale add column note text default 'n';
--> ALTER TABLE

select id, note from sale order by id;
--> 1|n
--> 3|n
--> 4|n

create index on sale (amount);
--> CREATE INDEX

alter table sale detach partition sale_q1;
--> ALTER TABLE

insert into sale_q1 values (9, '2024-05-05');
--> INSERT 0 1

alter table sale attach partition sale_q1 for values from ('2024-01-01') to ('2024-04-01');
--! 23514 partition constraint of relation "sale_q1" is violated by some row

delete from sale_q1;
--> DELETE 1

alter table sale attach partition sale_q1 for values from ('2024-01-01') to ('2024-04-01');
--> ALTER TABLE

insert into sale (id, day) values (10, '2024-01-05');
--> INSERT 0 1

select id from sale_q1;
--> 10

create table listed (a int, b text) partition by list (b);
--> CREATE TABLE

create table listed_ab partition of listed for values in ('a', 'b');
--> CREATE TABLE

create table listed_null partition of listed for values in (null, 'z');
--> CREATE TABLE

insert into listed values (1, 'a'), (2, null), (3, 'z');
--> INSERT 0 3

insert into listed values (4, 'q');
--! 23514 no partition of relation "listed" found for row
--. DETAIL: Partition key of the failing row contains (b) = (q).

select a from listed where b = 'a';
--> 1

select a from listed where b is null;
--> 2

select a from listed where b > 'b';
--> 3

create table listed_c partition of listed for values in ('c', 'b');
--! 42P17 partition "listed_c" would overlap partition "listed_ab"

create table hashed (a int, b text) partition by hash (a);
--> CREATE TABLE

create table hashed_0 partition of hashed for values with (modulus 3, remainder 0);
--> CREATE TABLE

create table hashed_1 partition of hashed for values with (modulus 3, remainder 1);
--> CREATE TABLE

create table hashed_2 partition of hashed for values with (modulus 3, remainder 2);
--> CREATE TABLE

insert into hashed select n, 'x' from generate_series(1, 30) n;
--> INSERT 0 30

select count(*) from hashed_0;
--> 11

select a from hashed_1 order by a;
--> 3
--> 7
--> 10
--> 13
--> 14
--> 21
--> 25
--> 26

select b from hashed where a = 17;
--> x

create table hashed_3 partition of hashed for values with (modulus 3, remainder 2);
--! 42P17 partition "hashed_3" would overlap partition "hashed_2"

create table hashed_3 partition of hashed default;
--! 42P16 a hash-partitioned table may not have a default partition

create table deep (a int, b int) partition by range (a, b);
--> CREATE TABLE

create table deep_1 partition of deep for values from (minvalue, minvalue) to (10, 5) partition by list (b);
--> CREATE TABLE

create table deep_1_a partition of deep_1 for values in (1, 2, 3);
--> CREATE TABLE

-- Also run with partitions.
create table deep_2 (b int, a int);
--> CREATE TABLE

alter table deep attach partition deep_2 for values from (10, 5) to (maxvalue, maxvalue);
--> ALTER TABLE

insert into deep values (1, 1), (10, 3), (10, 5), (11, 1) returning *;
--> 1|1
--> 10|3
--> 10|5
--> 11|1

insert into deep values (1, 9);
--! 23514 no partition of relation "deep_1" found for row
--. DETAIL: Partition key of the failing row contains (b) = (9).

select * from deep where a = 10 order by b;
--> 10|3
--> 10|5

select * from deep_2 order by a;
--> 5|10
--> 1|11

update deep set a = 1, b = 2 where a = 11 returning *;
--> 1|2

truncate deep;
--> TRUNCATE TABLE

select count(*) from deep_1_a;
--> 0

create table keyless (a int primary key, b int) partition by list (b);
--! 0A000 unique constraint on partitioned table must include all partitioning columns
--. DETAIL: PRIMARY KEY constraint on table "keyless" lacks column "b" which is part of the partition key.

create table nokey (a int) partition by range (nothing);
--! 42703 column "nothing" named in partition key does not exist

create table nokey (a int) partition by other (a);
--! 22023 unrecognized partitioning strategy "other"

create table other partition of listed_ab for values in (1);
--! 42P17 "listed_ab" is not partitioned

drop table sale, deep;
--> DROP TABLE

select * from sale_q1;
--! 42P01 relation "sale_q1" does not exist

select * from deep_2;
--! 42P01 relation "deep_2" does not exist

create table ring (a int) partition by list (a);
--> CREATE TABLE

create table ring_1 partition of ring for values in (1) partition by list (a);
--> CREATE TABLE

alter table ring attach partition ring for values in (2);
--! 42P07 circular inheritance not allowed
--. DETAIL: "ring" is already a child of "ring".

alter table ring_1 attach partition ring for values in (1);
--! 42P07 circular inheritance not allowed
--. DETAIL: "ring_1" is already a child of "ring".

alter table only ring add column b int;
--! 42P16 column must be added to child tables too

alter table ring drop column a;
--! 42P16 cannot drop column "a" because it is part of the partition key of relation "ring"

alter table ring alter column a type text;
--! 42P16 cannot alter column "a" because it is part of the partition key of relation "ring"

drop table ring;
--> DROP TABLE
