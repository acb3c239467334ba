-- A statement draws sequence values row by row.
create table t (id serial primary key, a int unique check (a < 5000));
--> CREATE TABLE

-- Also run with partitions.
create table child (parent int references t, seen bigint default lastval());
--> CREATE TABLE

with i as (insert into t (a) values (1), (2), (3) returning id) select id, currval('t_id_seq') from i;
--> 1|1
--> 2|2
--> 3|3

with i as (insert into t (a) select generate_series(4, 6) returning id) insert into child select currval('t_id_seq') from i returning *;
--> 4|4
--> 5|5
--> 6|6

-- The rows that nobody reads are inserted too.
with i as (insert into t (a) select generate_series(6, 9) on conflict do nothing returning id) select id, lastval() from i limit 1;
--> 8|8

with i as (insert into t (a) values (10), (11) returning id), c as (insert into child select id from i) select current_setting('role');
--> none

select * from child order by 1;
--> 4|4
--> 5|5
--> 6|6
--> 11|11
--> 12|12

with u as (update child set seen = nextval('t_id_seq') returning seen) select seen, lastval() from u limit 3;
--> 13|13
--> 14|14
--> 15|15

select count(*), max(id), lastval() from t;
--> 11|12|17

with i as (insert into child values (1, nextval('t_id_seq')), (-1, nextval('t_id_seq')) returning seen) select lastval() from i limit 1;
--! 23503 insert or update on table "child" violates foreign key constraint "child_parent_fkey"
--. DETAIL: Key (parent)=(-1) is not present in table "t".

-- A failing INSERT draws no values for the rows after the failing one.
insert into t (a) values (20), (5000), (21), (22);
--! 23514 new row for relation "t" violates check constraint "t_a_check"
--. DETAIL: Failing row contains (21, 5000).

select currval('t_id_seq'), nextval('t_id_seq');
--> 21|22

insert into t (a) values (20), (1), (21), (5000), (22);
--! 23505 duplicate key value violates unique constraint "t_a_key"
--. DETAIL: Key (a)=(1) already exists.

select currval('t_id_seq'), nextval('t_id_seq');
--> 24|25

insert into t (a) select 100 + g % 300 from generate_series(1, 1000) g;
--! 23505 duplicate key value violates unique constraint "t_a_key"
--. DETAIL: Key (a)=(101) already exists.

select currval('t_id_seq'), nextval('t_id_seq');
--> 326|327

insert into t (a) select generate_series(4700, 5700) returning id;
--! 23514 new row for relation "t" violates check constraint "t_a_check"
--. DETAIL: Failing row contains (628, 5000).

select currval('t_id_seq'), nextval('t_id_seq');
--> 628|629

insert into t (a) values (1), (5000), (21) on conflict do nothing;
--! 23514 new row for relation "t" violates check constraint "t_a_check"
--. DETAIL: Failing row contains (631, 5000).

select currval('t_id_seq'), nextval('t_id_seq');
--> 631|632

insert into t (a) select 600 / (3 - g) from generate_series(1, 9) g;
--! 22012 division by zero

select currval('t_id_seq'), nextval('t_id_seq');
--> 635|636

-- A constant fails before any value is drawn.
insert into t (a) values (20), (5000000000);
--! 22003 integer out of range

insert into t (a) select 1 / 0 from child;
--! 22012 division by zero

select nextval('t_id_seq');
--> 637

-- Two parts of a statement draw from one sequence in turn.
with i as (insert into t (a) values (30), (31) returning id) insert into t (a) select id from i returning *;
--> 639|638
--> 641|640
