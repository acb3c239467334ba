create table t (a int, b int, v text) partition by range (a);
--> CREATE TABLE

create table mid partition of t for values from (0) to (10) partition by list (b);
--> CREATE TABLE

create table low partition of mid for values in (1);
--> CREATE TABLE

create table rest partition of mid default;
--> CREATE TABLE

create table high partition of t for values from (10) to (20);
--> CREATE TABLE

insert into mid values (15, 1, 'x');
--! 23514 new row for relation "mid" violates partition constraint
--. DETAIL: Failing row contains (15, 1, x).

insert into mid values (5, 1, 'x'), (6, 2, 'y');
--> INSERT 0 2

update mid set a = 15;
--! 23514 new row for relation "mid" violates partition constraint
--. DETAIL: Failing row contains (15, 1, x).

update mid set b = 3 where a = 5;
--> UPDATE 1

update rest set a = 15;
--! 23514 new row for relation "rest" violates partition constraint
--. DETAIL: Failing row contains (15, 2, y).

merge into mid using (values (1)) s (n) on false when not matched then insert values (15, 1, 'm');
--! 23514 new row for relation "mid" violates partition constraint
--. DETAIL: Failing row contains (15, 1, m).

merge into mid using (values (1)) s (n) on true when matched then update set a = 15;
--! 23514 new row for relation "mid" violates partition constraint
--. DETAIL: Failing row contains (15, 2, y).

insert into mid values (15, 1, 'x') on conflict do nothing;
--! 23514 new row for relation "mid" violates partition constraint
--. DETAIL: Failing row contains (15, 1, x).

-- Also run with partitions.
create table outside (a int, b int, v text);
--> CREATE TABLE

insert into outside values (15, 7, 'o');
--> INSERT 0 1

alter table mid attach partition outside for values in (7);
--! 23514 partition constraint of relation "outside" is violated by some row

create table sub (a int, b int, v text) partition by list (b);
--> CREATE TABLE

create table sub1 partition of sub default;
--> CREATE TABLE

insert into sub values (40, 1, 's');
--> INSERT 0 1

alter table t attach partition sub for values from (20) to (30);
--! 23514 partition constraint of relation "sub1" is violated by some row

truncate only t;
--! 42809 cannot truncate only a partitioned table
--. HINT: Do not specify the ONLY keyword, or use TRUNCATE ONLY on the partitions directly.

create function shift() returns trigger language plpgsql as $$ begin new.a := new.a + 10; return new; end $$;
--> CREATE FUNCTION

create trigger shift before insert on high for each row execute function shift();
--> CREATE TRIGGER

update t set a = 11 where a = 5;
--! 23514 new row for relation "high" violates partition constraint
--. DETAIL: Failing row contains (21, 3, x).

insert into t values (11, 1, 'x');
--! 23514 new row for relation "high" violates partition constraint
--. DETAIL: Failing row contains (21, 1, x).

drop trigger shift on high;
--> DROP TRIGGER

create table odd (gone int, v text, b int, a int);
--> CREATE TABLE

alter table odd drop gone;
--> ALTER TABLE

alter table t attach partition odd for values from (50) to (60);
--> ALTER TABLE

create function same() returns trigger language plpgsql as $$ begin return new; end $$;
--> CREATE FUNCTION

create trigger same before update on odd for each row execute function same();
--> CREATE TRIGGER

insert into t values (55, 1, repeat('large', 9000));
--> INSERT 0 1

update t set a = 12 where a = 55;
--> UPDATE 1

select tableoid::regclass, a, b, length(v) from t order by a;
--> rest|5|3|1
--> rest|6|2|1
--> high|12|1|45000

create table u (k int, j int, w int) partition by list (k);
--> CREATE TABLE

create table u1 partition of u for values in (1) partition by list (j);
--> CREATE TABLE

create table u11 partition of u1 default;
--> CREATE TABLE

create table u2 partition of u for values in (2);
--> CREATE TABLE

insert into u values (1, 1, 1), (2, 2, 2);
--> INSERT 0 2

create view validity as select relname, indisvalid from pg_index join pg_class on oid = indexrelid where relname like 'u%key' order by 1;
--> CREATE VIEW

create unique index u_key on only u (k, j);
--> CREATE INDEX

create unique index u1_key on only u1 (k, j);
--> CREATE INDEX

alter index u_key attach partition u1_key;
--> ALTER INDEX

select * from validity;
--> u1_key|f
--> u_key|f

insert into u values (1, 1, 1) on conflict (k, j) do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

create table child (k int, j int, foreign key (k, j) references u (k, j));
--! 42830 there is no unique constraint matching given keys for referenced table "u"

reindex index u_key;
--> REINDEX

create index u2_other on u2 (k, j);
--> CREATE INDEX

alter index u_key attach partition u2_other;
--! 42P17 cannot attach index "u2_other" as a partition of index "u_key"
--. DETAIL: The index definitions do not match.

create unique index u2_key on u2 (k, j);
--> CREATE INDEX

alter index u1_key attach partition u2_key;
--! 55000 cannot attach index "u2_key" as a partition of index "u1_key"
--. DETAIL: Index "u2_key" is not an index on any partition of table "u1".

alter index u_key attach partition u2_key;
--> ALTER INDEX

select * from validity;
--> u1_key|f
--> u2_key|t
--> u_key|f

create unique index u11_key on u11 (k, j);
--> CREATE INDEX

alter index u1_key attach partition u11_key;
--> ALTER INDEX

select * from validity;
--> u11_key|t
--> u1_key|t
--> u2_key|t
--> u_key|t

insert into u values (1, 1, 5) on conflict (k, j) do update set w = excluded.w returning *;
--> 1|1|5

insert into u values (1, 1, 5) on conflict (k, j) do update set k = 2;
--! 0A000 invalid ON UPDATE specification
--. DETAIL: The result tuple would appear in a different partition than the original tuple.

reindex table u;
--> REINDEX

create unique index u2_partial on u2 (w) where w > 0;
--> CREATE INDEX

insert into u values (2, 3, 2) on conflict do nothing returning *;

insert into u values (2, 3, 2) on conflict (k, j) do nothing;
--! 23505 duplicate key value violates unique constraint "u2_partial"
--. DETAIL: Key (w)=(2) already exists.

alter table u11 add unique (w) deferrable;
--> ALTER TABLE

insert into u values (2, 4, 4) on conflict do nothing returning *;
--> 2|4|4

insert into u values (1, 4, 4) on conflict do nothing;
--! 55000 ON CONFLICT does not support deferrable unique constraints/exclusion constraints as arbiters

alter table u add primary key using index u_key;
--! 0A000 ALTER TABLE / ADD CONSTRAINT USING INDEX is not supported on partitioned tables

create table pk (k int not null) partition by list (k);
--> CREATE TABLE

create table pk1 partition of pk for values in (1);
--> CREATE TABLE

alter table only pk add primary key (k);
--> ALTER TABLE

create table to_pk (k int references pk);
--! 42704 there is no primary key for referenced table "pk"

insert into pk values (1) on conflict on constraint pk_pkey do nothing;
--! 42P10 there is no unique or exclusion constraint matching the ON CONFLICT specification

create table pk2 partition of pk for values in (2);
--> CREATE TABLE

alter table only pk1 add primary key (k);
--> ALTER TABLE

alter index pk_pkey attach partition pk1_pkey;
--> ALTER INDEX

-- Also run with partitions.
create table to_pk (k int references pk);
--> CREATE TABLE

create table f (k int constraint f_key references pk) partition by list (k);
--> CREATE TABLE

create table f1 (k int constraint f_key check (k > 0)) partition by list (k);
--> CREATE TABLE

create table f11 partition of f1 default;
--> CREATE TABLE

insert into f1 values (1);
--> INSERT 0 1

alter table f attach partition f1 for values in (1, 2);
--! 23503 insert or update on table "f11" violates foreign key constraint "f1_k_fkey"
--. DETAIL: Key (k)=(1) is not present in table "pk".

insert into pk values (1);
--> INSERT 0 1

alter table f attach partition f1 for values in (1, 2);
--> ALTER TABLE

insert into f11 values (2);
--! 23503 insert or update on table "f11" violates foreign key constraint "f1_k_fkey"
--. DETAIL: Key (k)=(2) is not present in table "pk".

do $$ begin delete from pk; raise 'the key is gone'; exception when foreign_key_violation then null; end $$;
--> DO

create table g (k int constraint positive check (k > 0)) partition by list (k);
--> CREATE TABLE

-- Also run with partitions.
create table g1 (k int);
--> CREATE TABLE

alter table g1 add constraint positive check (k > 0) not valid;
--> ALTER TABLE

alter table g attach partition g1 default;
--! 42P17 constraint "positive" conflicts with NOT VALID constraint on child table "g1"

create table undetached (id int) partition by list (id);
--> CREATE TABLE

create table undetached_1 partition of undetached for values in (1);
--> CREATE TABLE

alter table undetached detach partition undetached_1 finalize;
--! 55000 cannot complete detaching partition "undetached_1"
--. DETAIL: There's no pending concurrent detach.

insert into undetached values (1);
--> INSERT 0 1

create table nullable (id int, v int) partition by list (v);
--> CREATE TABLE

create table nullable_1 partition of nullable default;
--> CREATE TABLE

alter table only nullable add primary key (id, v);
--! 42P16 constraint must be added to child tables too
--. DETAIL: Column "id" of relation "nullable_1" is not already NOT NULL.
--. HINT: Do not specify the ONLY keyword.

alter table nullable alter id set not null, alter v set not null;
--> ALTER TABLE

alter table only nullable add primary key (id, v);
--> ALTER TABLE
