-- Also run with partitions.
create table checked (a int check (a is not null and a > 0), b int check (b > 0), c int, d int check (d is not null or a > 0));
--> CREATE TABLE

insert into checked values (1, null, null, null);
--> INSERT 0 1

alter table checked add check (c is not null) not valid;
--> ALTER TABLE

alter table checked alter a set not null;
--> ALTER TABLE

alter table checked alter b set not null;
--! 23502 column "b" of relation "checked" contains null values

alter table checked alter c set not null;
--! 23502 column "c" of relation "checked" contains null values

alter table checked alter d set not null;
--! 23502 column "d" of relation "checked" contains null values

select attname, attnotnull from pg_attribute where attrelid = 'checked'::regclass and attnum > 0 order by 1;
--> a|t
--> b|f
--> c|f
--> d|f
