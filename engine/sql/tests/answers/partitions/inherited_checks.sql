-- A child table's CHECK constraint stands for an inherited one only if both have the same condition.
create table parent (a int, b text);
--> CREATE TABLE

create table child (constraint positive check (a > -10), constraint short check (length(b) < 5)) inherits (parent);
--> CREATE TABLE

alter table parent add constraint positive check (a > 0);
--! 42710 constraint "positive" for relation "child" already exists

alter table parent add constraint short check ((length(parent.b) < 5));
--! 42P01 missing FROM-clause entry for table "parent"

alter table parent add constraint short check ((length(b) < 5));
--> ALTER TABLE
--. NOTICE: merging constraint "short" with inherited definition

alter table child add constraint small check (a < 100) not valid;
--> ALTER TABLE

alter table parent add constraint small check (a < 100);
--! 42P17 constraint "small" conflicts with NOT VALID constraint on relation "child"

alter table parent add constraint small check (a < 100) not valid;
--> ALTER TABLE
--. NOTICE: merging constraint "small" with inherited definition

alter table child add constraint odd check (a % 2 = 1) no inherit;
--> ALTER TABLE

alter table parent add constraint odd check (a % 2 = 1);
--! 42P17 constraint "odd" conflicts with non-inherited constraint on relation "child"

create table base (a int constraint positive check (a > 0));
--> CREATE TABLE

create table loose (a int constraint positive check (a > -10));
--> CREATE TABLE

create table same (b int, a int constraint positive check (same.a > '0'));
--> CREATE TABLE

create table unchecked (a int);
--> CREATE TABLE

alter table unchecked add constraint positive check (a > 0) not valid;
--> ALTER TABLE

create table alone (a int constraint positive check (a > 0) no inherit);
--> CREATE TABLE

create table keyed (a int constraint positive unique);
--> CREATE TABLE

alter table loose inherit base;
--! 42804 child table "loose" has different definition for check constraint "positive"

alter table unchecked inherit base;
--! 42P17 constraint "positive" conflicts with NOT VALID constraint on child table "unchecked"

alter table alone inherit base;
--! 42P17 constraint "positive" conflicts with non-inherited constraint on child table "alone"

alter table keyed inherit base;
--! 42804 child table is missing constraint "positive"

alter table same inherit base;
--> ALTER TABLE

alter table same no inherit base;
--> ALTER TABLE

create table two () inherits (base, loose);
--! 42710 check constraint name "positive" appears multiple times but with different expressions
--. NOTICE: merging multiple inherited definitions of column "a"

create table twin (a int constraint positive check (a > 0));
--> CREATE TABLE

create table two () inherits (base, twin);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "a"

insert into two values (0);
--! 23514 new row for relation "two" violates check constraint "positive"
--. DETAIL: Failing row contains (0).

create table again (constraint positive check (a > 1)) inherits (base);
--! 42710 constraint "positive" for relation "again" already exists

create table again (constraint positive check (again.a > 0)) inherits (base);
--> CREATE TABLE
--. NOTICE: merging constraint "positive" with inherited definition

create table parted (k int, a int, constraint positive check (a > 0)) partition by list (k);
--> CREATE TABLE

create table part (a int, k int, constraint positive check (part.a > '0'), constraint small check (a < 1000));
--> CREATE TABLE

alter table parted attach partition part default;
--> ALTER TABLE

alter table parted add constraint small check (a < 10);
--! 42710 constraint "small" for relation "part" already exists

insert into parted values (1, 50);
--> INSERT 0 1

-- A foreign key gets another name in a partition that has a CHECK constraint of its name.
-- Also run with partitions.
create table target (a int primary key);
--> CREATE TABLE

insert into target values (50);
--> INSERT 0 1

alter table parted add constraint small foreign key (a) references target;
--> ALTER TABLE

insert into parted values (2, 51);
--! 23503 insert or update on table "part" violates foreign key constraint "part_a_fkey"
--. DETAIL: Key (a)=(51) is not present in table "target".

select conrelid::regclass::text, conname from pg_constraint where contype = 'f' and confrelid = 'target'::regclass order by 1;
--> part|part_a_fkey
--> parted|small
