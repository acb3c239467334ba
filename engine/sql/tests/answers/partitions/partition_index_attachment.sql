-- Each index of a parent has an index of its own in every partition.
create table p (g int, k text) partition by list (g);
--> CREATE TABLE

create index p_plain on p (k);
--> CREATE INDEX

create index p_pattern on p (k text_pattern_ops);
--> CREATE INDEX

create index p_c on p (k collate "C");
--> CREATE INDEX

create index p_filled on p (k) with (fillfactor = 50);
--> CREATE INDEX

create table p1 partition of p for values in (1);
--> CREATE TABLE

select inhparent::regclass::text, count(*) from pg_inherits where inhparent::regclass::text like 'p\_%' group by 1 order by 1;
--> p_c|1
--> p_filled|1
--> p_pattern|1
--> p_plain|1

drop index p_plain;
--> DROP INDEX

select regexp_replace(indexdef, '.* USING ', '') from pg_indexes where tablename = 'p1' order by 1;
--> btree (k COLLATE "C")
--> btree (k text_pattern_ops)
--> btree (k) WITH (fillfactor='50')

-- A constraint does not take over a plain index, and an index made with ONLY takes over none.
create unique index mine on p1 (g, k);
--> CREATE INDEX

alter table p add constraint p_key unique (g, k);
--> ALTER TABLE

alter table p drop constraint p_key;
--> ALTER TABLE

create unique index p_only on only p (g, k);
--> CREATE INDEX

drop index p_only;
--> DROP INDEX

insert into p values (1, 'a'), (1, 'a');
--! 23505 duplicate key value violates unique constraint "mine"
--. DETAIL: Key (g, k)=(1, a) already exists.

-- An index is attached to one parent index at most.
create unique index p_first on only p (g, k);
--> CREATE INDEX

create unique index p_second on only p (g, k);
--> CREATE INDEX

alter index p_first attach partition mine;
--> ALTER INDEX

alter index p_first attach partition mine;
--> ALTER INDEX

alter index p_second attach partition mine;
--! 55000 cannot attach index "mine" as a partition of index "p_second"
--. DETAIL: Index "mine" is already attached to another index.

create unique index another on p1 (g, k);
--> CREATE INDEX

alter index p_first attach partition another;
--! 55000 cannot attach index "another" as a partition of index "p_first"
--. DETAIL: Another index is already attached for partition "p1".

select indexrelid::regclass::text, indisvalid from pg_index where indrelid = 'p'::regclass and indisunique order by 1;
--> p_first|t
--> p_second|f

alter index p_second attach partition another;
--> ALTER INDEX

drop index p_first;
--> DROP INDEX

insert into p values (1, 'a'), (1, 'a');
--! 23505 duplicate key value violates unique constraint "another"
--. DETAIL: Key (g, k)=(1, a) already exists.

-- Deferred and immediate keys do not share an index.
create table s (g int, k text, constraint s_deferred unique (g, k) deferrable initially deferred) partition by list (g);
--> CREATE TABLE

create table s1 partition of s for values in (1);
--> CREATE TABLE

create unique index s_immediate on s (g, k);
--> CREATE INDEX

insert into s values (1, 'a');
--> INSERT 0 1

begin;
--> BEGIN

insert into s values (1, 'a');
--! 23505 duplicate key value violates unique constraint "s1_g_k_idx"
--. DETAIL: Key (g, k)=(1, a) already exists.

rollback;
--> ROLLBACK

drop index s_immediate;
--> DROP INDEX

begin;
--> BEGIN

insert into s values (1, 'a');
--> INSERT 0 1

rollback;
--> ROLLBACK

-- A partition's own constraint is not dropped silently with the index that it is attached to.
create table y (g int, k text) partition by list (g);
--> CREATE TABLE

create unique index y_key on y (g, k);
--> CREATE INDEX

-- Also run with partitions.
create table y1 (g int, k text, constraint y1_own unique (g, k));
--> CREATE TABLE

alter table y attach partition y1 for values in (1);
--> ALTER TABLE

drop index y_key;
--! 2BP01 cannot drop index y_key because other objects depend on it
--. DETAIL: constraint y1_own on table y1 depends on index y_key
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table y detach partition y1;
--> ALTER TABLE

drop index y_key;
--> DROP INDEX

insert into y1 values (1, 'a'), (1, 'a');
--! 23505 duplicate key value violates unique constraint "y1_own"
--. DETAIL: Key (g, k)=(1, a) already exists.

-- A row cannot move out of a partitioned partition that a foreign key references.
create table a (id int, g int, primary key (id, g)) partition by list (g);
--> CREATE TABLE

create table a1 partition of a for values in (1, 2) partition by list (g);
--> CREATE TABLE

create table a11 partition of a1 for values in (1);
--> CREATE TABLE

create table a3 partition of a for values in (3);
--> CREATE TABLE

-- Also run with partitions.
create table f (id int, g int, foreign key (id, g) references a1 on delete cascade on update cascade);
--> CREATE TABLE

insert into a values (1, 1);
--> INSERT 0 1

insert into f values (1, 1);
--> INSERT 0 1

update a set g = 3;
--! 0A000 cannot move tuple across partitions when a non-root ancestor of the source partition is directly referenced in a foreign key
--. DETAIL: A foreign key points to ancestor "a1" but not the root ancestor "a".
--. HINT: Consider defining the foreign key on table "a".

select * from f;
--> 1|1

-- Two equal foreign keys of a parent have a copy each.
-- Also run with partitions.
create table target (id int primary key);
--> CREATE TABLE

create table twice (g int, id int, constraint old_key foreign key (id) references target, constraint new_key foreign key (id) references target) partition by list (g);
--> CREATE TABLE

create table twice1 partition of twice for values in (1);
--> CREATE TABLE

alter table twice drop constraint old_key;
--> ALTER TABLE

insert into twice values (1, 7);
--! 23503 insert or update on table "twice1" violates foreign key constraint "new_key"
--. DETAIL: Key (id)=(7) is not present in table "target".

-- A partition's key shows the constraint that it is attached to.
select conislocal, coninhcount, conparentid = (select oid from pg_constraint where conname = 'a_pkey') from pg_constraint where conname = 'a3_pkey';
--> f|1|t
