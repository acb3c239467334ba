-- Partition keys follow renamed columns and tables; actions follow keys that are equal but written differently.
create table s (a int, b int) partition by list ((a - b));
--> CREATE TABLE

create table s1 partition of s for values in (1);
--> CREATE TABLE

create table s2 partition of s default partition by range (abs(s2.b));
--> CREATE TABLE

create table s21 partition of s2 default;
--> CREATE TABLE

insert into s values (2, 1), (1, 2);
--> INSERT 0 2

alter table s rename a to x;
--> ALTER TABLE

alter table s rename b to a;
--> ALTER TABLE

alter table s rename x to b;
--> ALTER TABLE

alter table s2 rename to other;
--> ALTER TABLE

select pg_get_partkeydef('s'::regclass), pg_get_partkeydef('other'::regclass);
--> LIST (((b - a)))|RANGE (abs(a))

insert into s values (5, 4), (4, 5);
--> INSERT 0 2

select tableoid::regclass::text, * from s where a - b = 1 order by 2;
--> s21|1|2
--> s21|4|5

select tableoid::regclass::text, * from s where b - a = 1 order by 2;
--> s1|2|1
--> s1|5|4

-- Also run with partitions.
create table prices (n numeric primary key);
--> CREATE TABLE

-- Also run with partitions.
create table follows (n numeric references prices on update cascade);
--> CREATE TABLE

-- Also run with partitions.
create table holds (n numeric references prices on update restrict);
--> CREATE TABLE

insert into prices values (1.0), (2.0);
--> INSERT 0 2

insert into follows values (1.0);
--> INSERT 0 1

insert into holds values (2.0);
--> INSERT 0 1

update prices set n = n;
--> UPDATE 2

update prices set n = 1.00 where n = 1;
--> UPDATE 1

select n from follows;
--> 1.00

update prices set n = 2.00 where n = 2;
--! 23503 update or delete on table "prices" violates foreign key constraint "holds_n_fkey" on table "holds"
--. DETAIL: Key (n)=(2.0) is still referenced from table "holds".

create table nothing ();
--> CREATE TABLE

insert into nothing default values;
--> INSERT 0 1

select count(*) from (select * from nothing) q;
--> 1

create function after_a() returns text language plpgsql as $$
declare
    v text collate "de-x-icu" = 'B';
    u text;
    w u%type collate "de-x-icu" = 'B';
begin
    return (v > 'a') || ' ' || (w > 'a');
end
$$;
--> CREATE FUNCTION

select after_a();
--> true true
