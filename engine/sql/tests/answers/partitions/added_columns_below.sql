-- The constraints of an added column in partitions and heirs, and the text of partition bounds.
-- Not run in mode dumped: a restore gives an inheritance child another column order, in PostgreSQL too.
create table target (id int primary key);
--> CREATE TABLE

create table whole (id int primary key, v text) partition by range (id);
--> CREATE TABLE

create table part (v text, id int not null);
--> CREATE TABLE

alter table whole attach partition part default;
--> ALTER TABLE

-- Also run with partitions.
create table refers (id int references whole);
--> CREATE TABLE

alter table whole alter v type varchar(20);
--> ALTER TABLE

alter table whole add z int default 7 check (z > 0), add y int references target;
--> ALTER TABLE

select conrelid::regclass::text, conname from pg_constraint where conrelid in ('whole'::regclass, 'part'::regclass) and contype <> 'p' order by 1, 2;
--> part|whole_y_fkey
--> part|whole_z_check
--> whole|whole_y_fkey
--> whole|whole_z_check

alter table whole drop constraint whole_z_check;
--> ALTER TABLE

insert into whole values (1, 'a', -1);
--> INSERT 0 1

insert into whole values (2, 'a', 1, 5);
--! 23503 insert or update on table "part" violates foreign key constraint "whole_y_fkey"
--. DETAIL: Key (y)=(5) is not present in table "target".

alter table whole add if not exists z int check (z > 100);
--> ALTER TABLE
--. NOTICE: column "z" of relation "whole" already exists, skipping

create table base (id int);
--> CREATE TABLE

create table heir (m int) inherits (base);
--> CREATE TABLE

alter table base add u int unique, add f int references target, add c int check (c > 0) no inherit, add m int check (m > 0), add k int primary key;
--> ALTER TABLE
--. NOTICE: merging definition of column "m" for child "heir"

select conrelid::regclass::text, conname from pg_constraint where conrelid in ('base'::regclass, 'heir'::regclass) order by 1, 2;
--> base|base_c_check
--> base|base_f_fkey
--> base|base_m_check
--> base|base_pkey
--> base|base_u_key
--> heir|base_m_check

insert into heir (id) values (1);
--! 23502 null value in column "k" of relation "heir" violates not-null constraint
--. DETAIL: Failing row contains (1, null, null, null, null, null).

create table by_lsn (k pg_lsn) partition by list (k);
--> CREATE TABLE

create table by_lsn_1 partition of by_lsn for values in ('0/1');
--> CREATE TABLE

create table by_bool (k bool) partition by list (k);
--> CREATE TABLE

create table by_bool_1 partition of by_bool for values in (true, null);
--> CREATE TABLE

create table by_numbers (a int, b bigint, c numeric) partition by range (a, b, c);
--> CREATE TABLE

create table by_numbers_1 partition of by_numbers for values from (-1, 0, 1) to (1, 2, 1.5);
--> CREATE TABLE

select relname, pg_get_expr(relpartbound, oid) from pg_class where relname like 'by\_%\_1' order by 1;
--> by_bool_1|FOR VALUES IN (true, NULL)
--> by_lsn_1|FOR VALUES IN ('0/1')
--> by_numbers_1|FOR VALUES FROM ('-1', '0', '1') TO (1, '2', 1.5)

-- A serial column has one sequence for the whole tree.
create table drawn (id int) partition by range (id);
--> CREATE TABLE

create table drawn_1 partition of drawn for values from (0) to (10);
--> CREATE TABLE

create table drawn_2 partition of drawn for values from (10) to (30) partition by range (id);
--> CREATE TABLE

create table drawn_21 partition of drawn_2 for values from (10) to (20);
--> CREATE TABLE

insert into drawn values (1), (2), (11);
--> INSERT 0 3

alter table drawn add z bigserial;
--> ALTER TABLE

create table drawn_22 partition of drawn_2 for values from (20) to (30);
--> CREATE TABLE

insert into drawn values (12), (25);
--> INSERT 0 2

insert into drawn_1 values (3);
--> INSERT 0 1

select id, z from drawn order by id;
--> 1|1
--> 2|2
--> 3|6
--> 11|3
--> 12|4
--> 25|5

select relname from pg_class where relkind = 'S' and relname like 'drawn%';
--> drawn_z_seq

alter table drawn add y int generated always as identity;
--! 42P16 cannot recursively add identity column to table that has child tables

create table drawn_parent (id int);
--> CREATE TABLE

create table drawn_child () inherits (drawn_parent);
--> CREATE TABLE

insert into drawn_parent values (1);
--> INSERT 0 1

insert into drawn_child values (2);
--> INSERT 0 1

alter table drawn_parent add z serial primary key;
--> ALTER TABLE

insert into drawn_child values (3);
--> INSERT 0 1

select id, z from drawn_parent order by id;
--> 1|1
--> 2|2
--> 3|3

alter table drawn_parent drop z;
--> ALTER TABLE

drop table drawn, drawn_child, drawn_parent;
--> DROP TABLE
