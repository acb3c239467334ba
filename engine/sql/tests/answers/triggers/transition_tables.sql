-- Triggers of partitioned and inherited tables that see all rows of a statement.
create function told() returns trigger language plpgsql as $$
declare text text := tg_name || ':';
begin
  if tg_op <> 'INSERT' then text := text || ' old ' || coalesce((select string_agg(o::text, ' ' order by o::text) from old_rows o), '-'); end if;
  if tg_op <> 'DELETE' then text := text || ' new ' || coalesce((select string_agg(n::text, ' ' order by n::text) from new_rows n), '-'); end if;
  insert into heard (said) values (text);
  return null;
end$$;
--> CREATE FUNCTION

create table heard (at serial, said text);
--> CREATE TABLE

create table parts (a int, b text) partition by list (a);
--> CREATE TABLE

create table part_1 partition of parts for values in (1);
--> CREATE TABLE

-- Also run with partitions.
create table part_2 (b text, gone int, a int);
--> CREATE TABLE

alter table part_2 drop column gone;
--> ALTER TABLE

alter table parts attach partition part_2 for values in (2);
--> ALTER TABLE

create trigger came after insert on parts referencing new table as new_rows for each statement execute function told();
--> CREATE TRIGGER

create trigger changed after update on parts referencing old table as old_rows new table as new_rows for each statement execute function told();
--> CREATE TRIGGER

create trigger went after delete on parts referencing old table as old_rows for each statement execute function told();
--> CREATE TRIGGER

create trigger part_went after delete on part_1 referencing old table as old_rows for each statement execute function told();
--> CREATE TRIGGER

insert into parts values (1, 'x'), (2, 'y'), (2, 'z');
--> INSERT 0 3

update parts set b = b || '!' where b <> 'z';
--> UPDATE 2

update parts set a = 3 - a where b in ('x!', 'z');
--> UPDATE 2

delete from parts where a = 2;
--> DELETE 2

delete from part_1 where b = 'z';
--> DELETE 1

insert into parts values (1, 'p') on conflict do nothing;
--> INSERT 0 1

delete from parts;
--> DELETE 1

select said from heard order by at;
--> came: new (1,x) (2,y) (2,z)
--> changed: old (1,x) (2,y) new (1,x!) (2,y!)
--> changed: old (1,x!) (2,z) new (1,z) (2,x!)
--> went: old (2,x!) (2,y!)
--> part_went: old (1,z)
--> came: new (1,p)
--> went: old (1,p)

create trigger wrong after insert on parts referencing new table as new_rows for each row execute function told();
--! 0A000 "parts" is a partitioned table
--. DETAIL: ROW triggers with transition tables are not supported on partitioned tables.

create trigger wrong after insert on part_1 referencing new table as new_rows for each row execute function told();
--! 0A000 ROW triggers with transition tables are not supported on partitions

truncate heard;
--> TRUNCATE TABLE

create table below (c int) inherits (heard);
--> CREATE TABLE

create table mother (a int);
--> CREATE TABLE

create table daughter (b int) inherits (mother);
--> CREATE TABLE

create trigger changed after update on mother referencing old table as old_rows new table as new_rows for each statement execute function told();
--> CREATE TRIGGER

insert into mother values (1);
--> INSERT 0 1

insert into daughter values (2, 3);
--> INSERT 0 1

update mother set a = a + 1;
--> UPDATE 2

select said from only heard order by at;
--> changed: old (1) (2) new (2) (3)

-- SET NULL and SET DEFAULT of some columns.
create table homes (a int, b int, primary key (a, b));
--> CREATE TABLE

-- Also run with partitions.
create table guests (a int, b int default 9, c int, foreign key (a, b) references homes on delete set null (b));
--> CREATE TABLE

-- Also run with partitions.
create table others (a int, b int default 7, foreign key (a, b) references homes on delete set default (b));
--> CREATE TABLE

create table wrong (a int, b int, c int, foreign key (a, b) references homes on delete set null (c));
--! 42P10 column "c" referenced in ON DELETE SET action must be part of foreign key

create table wrong (a int, b int, foreign key (a, b) references homes on update set null (b));
--! 0A000 a column list with SET NULL is only supported for ON DELETE actions

insert into homes values (1, 1), (1, 7), (2, 2);
--> INSERT 0 3

insert into guests values (1, 1, 5), (2, 2, 6);
--> INSERT 0 2

insert into others values (1, 1);
--> INSERT 0 1

delete from homes where a = b;
--> DELETE 2

select * from guests order by c;
--> 1|-|5
--> 2|-|6

select * from others;
--> 1|7

select pg_get_constraintdef(oid), confdelsetcols from pg_constraint where conrelid = 'guests'::regclass;
--> FOREIGN KEY (a, b) REFERENCES homes(a, b) ON DELETE SET NULL (b)|{2}

-- A text that is run can name the tables, and a statement that changes nothing has empty ones.
-- Also run with partitions.
create table few (x int primary key);
--> CREATE TABLE

create function show_few() returns trigger language plpgsql as $$
declare
    n int;
begin
    execute 'select count(*) + $1 from gone' into n using 100;
    raise exception '% rows, % with %', (select count(*) from gone), n, TG_OP;
end $$;
--> CREATE FUNCTION

create trigger show_few after delete on few referencing old table as gone
    for each statement execute function show_few();
--> CREATE TRIGGER

delete from few;
--! P0001 0 rows, 100 with DELETE

insert into few values (1), (2);
--> INSERT 0 2

delete from few where x < 3;
--! P0001 2 rows, 102 with DELETE
