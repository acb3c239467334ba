create table p (a int, b int, c int, constraint pos check (a > 0), constraint small check (a < 9));
--> CREATE TABLE

create table q (c int, a int, constraint small check (a < 9));
--> CREATE TABLE

create table said (b int, constraint pos check (a > 0)) inherits (p);
--> CREATE TABLE
--- NOTICE: moving and merging column "b" with inherited definition
--- DETAIL: User-specified column moved to the position of the inherited column.
--. NOTICE: merging constraint "pos" with inherited definition
--+ NOTICE: merging column "b" with inherited definition

create table plain () inherits (p);
--> CREATE TABLE

create table two () inherits (p, q);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "c"
--. NOTICE: merging multiple inherited definitions of column "a"

create table joined (a int, b int, c int, constraint pos check (a > 0), constraint small check (a < 9));
--> CREATE TABLE

alter table joined inherit p;
--> ALTER TABLE

create table below () inherits (said);
--> CREATE TABLE

create view columns as select relname, attname, attislocal, attinhcount from pg_attribute a join pg_class c on c.oid = attrelid where attnum > 0 and not attisdropped and relname in ('said', 'plain', 'two', 'joined', 'below') order by 1, 2;
--> CREATE VIEW

create view checks as select relname, conname, conislocal, coninhcount from pg_constraint k join pg_class c on c.oid = conrelid where relname in ('said', 'plain', 'two', 'joined', 'below') order by 1, 2;
--> CREATE VIEW

table columns;
--> below|a|f|1
--> below|b|f|1
--> below|c|f|1
--> joined|a|t|1
--> joined|b|t|1
--> joined|c|t|1
--> plain|a|f|1
--> plain|b|f|1
--> plain|c|f|1
--> said|a|f|1
--> said|b|t|1
--> said|c|f|1
--> two|a|f|2
--> two|b|f|1
--> two|c|f|2

table checks;
--> below|pos|f|1
--> below|small|f|1
--> joined|pos|t|1
--> joined|small|t|1
--> plain|pos|f|1
--> plain|small|f|1
--> said|pos|t|1
--> said|small|f|1
--> two|pos|f|1
--> two|small|f|2

insert into said values (1, 2, 3);
--> INSERT 0 1

alter table p drop column b, drop constraint pos, drop constraint small;
--> ALTER TABLE

table said;
--> 1|2|3

insert into said values (0, 2, 3);
--! 23514 new row for relation "said" violates check constraint "pos"
--. DETAIL: Failing row contains (0, 2, 3).

table checks;
--> below|pos|f|1
--> joined|pos|t|0
--> joined|small|t|0
--> said|pos|t|0
--> two|small|f|1

alter table plain add column d int, add constraint odd check (a % 2 = 1);
--> ALTER TABLE

alter table p add column d int, add constraint odd check (a % 2 = 1);
--> ALTER TABLE
--. NOTICE: merging definition of column "d" for child "plain"
--. NOTICE: merging constraint "odd" with inherited definition

alter table p drop column d, drop constraint odd;
--> ALTER TABLE

alter table only q drop column c;
--> ALTER TABLE

alter table p drop column c;
--> ALTER TABLE

table columns;
--> below|a|f|1
--> below|b|f|1
--> joined|a|t|1
--> joined|b|t|0
--> joined|c|t|0
--> plain|a|f|1
--> plain|d|t|0
--> said|a|f|1
--> said|b|t|0
--> two|a|f|2
--> two|c|t|0

table checks;
--> below|pos|f|1
--> joined|pos|t|0
--> joined|small|t|0
--> plain|odd|t|0
--> said|pos|t|0
--> two|small|f|1

alter table joined no inherit p;
--> ALTER TABLE

select * from columns where relname = 'joined';
--> joined|a|t|0
--> joined|b|t|0
--> joined|c|t|0
