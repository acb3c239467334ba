create table cities (name text primary key, population int default 0 check (population >= 0), altitude int not null);
--> CREATE TABLE

create table capitals (state char(2) unique, name text not null) inherits (cities);
--> CREATE TABLE
--- NOTICE: moving and merging column "name" with inherited definition
--- DETAIL: User-specified column moved to the position of the inherited column.
--+ NOTICE: merging column "name" with inherited definition

insert into cities values ('Las Vegas', 258295, 2174), ('Mariposa', 1200, 1953);
--> INSERT 0 2

insert into capitals (name, population, altitude, state) values ('Madison', 191262, 845, 'WI');
--> INSERT 0 1

insert into capitals (name, altitude, population) values ('Nowhere', 1, -1);
--! 23514 new row for relation "capitals" violates check constraint "cities_population_check"
--. DETAIL: Failing row contains (Nowhere, -1, 1, null).

select name, altitude from cities order by name;
--> Las Vegas|2174
--> Madison|845
--> Mariposa|1953

select name, altitude from only cities order by name;
--> Las Vegas|2174
--> Mariposa|1953

select tableoid::regclass, name from cities order by name;
--> cities|Las Vegas
--> capitals|Madison
--> cities|Mariposa

select c.name, k.state from cities c left join capitals k on c.name = k.name order by 1;
--> Las Vegas|-
--> Madison|WI
--> Mariposa|-

update cities set altitude = altitude + 1 where altitude > 500;
--> UPDATE 3

select name, altitude from cities* order by name;
--> Las Vegas|2175
--> Madison|846
--> Mariposa|1954

update only cities set population = 1;
--> UPDATE 2

select name, population from cities order by name;
--> Las Vegas|1
--> Madison|191262
--> Mariposa|1

delete from cities where name like 'Ma%' returning tableoid::regclass, name;
--> cities|Mariposa
--> capitals|Madison

select count(*) from capitals;
--> 0

alter table cities add column country text default 'US';
--> ALTER TABLE

select * from capitals;

alter table capitals drop column country;
--! 42P16 cannot drop inherited column "country"

alter table cities rename column country to land;
--> ALTER TABLE

alter table cities alter column population type bigint;
--> ALTER TABLE

insert into capitals (name, altitude, state) values ('Boston', 5, 'MA');
--> INSERT 0 1

select * from capitals;
--> Boston|0|5|MA|US

select attname, attinhcount from pg_attribute where attrelid = 'capitals'::regclass and attnum > 0 and not attisdropped order by attnum;
--> name|1
--> population|1
--> altitude|1
--> state|0
--> land|1

select inhrelid::regclass, inhparent::regclass, inhseqno from pg_inherits where inhparent = 'cities'::regclass;
--> capitals|cities|1

select sum(population), count(*) from cities;
--> 1|2

create table notes (id int, at int);
--> CREATE TABLE

alter table notes inherit cities;
--! 42804 child table is missing column "name"

create table places (land text, name text not null, population bigint, altitude int not null, constraint cities_population_check check (population >= 0));
--> CREATE TABLE

alter table places inherit cities;
--> ALTER TABLE

insert into places values ('FR', 'Paris', 2000000, 35);
--> INSERT 0 1

select name, population, land from cities order by name;
--> Boston|0|US
--> Las Vegas|1|US
--> Paris|2000000|FR

alter table places no inherit cities;
--> ALTER TABLE

select name from cities order by name;
--> Boston
--> Las Vegas

create table a (x int, y int);
--> CREATE TABLE

create table b (y int, z int);
--> CREATE TABLE

create table c (w int) inherits (a, b);
--> CREATE TABLE
--. NOTICE: merging multiple inherited definitions of column "y"

select attname from pg_attribute where attrelid = 'c'::regclass and attnum > 0 order by attnum;
--> x
--> y
--> z
--> w

alter table a inherit c;
--! 42P07 circular inheritance not allowed
--. DETAIL: "c" is already a child of "a".

insert into c values (1, 2, 3, 4);
--> INSERT 0 1

select * from a, b;
--> 1|2|2|3

alter table a drop column y;
--> ALTER TABLE

select * from c;
--> 1|2|3|4

drop table cities;
--! 2BP01 cannot drop table cities because other objects depend on it
--. DETAIL: table capitals depends on table cities
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

truncate only a;
--> TRUNCATE TABLE

select count(*) from a;
--> 1

truncate a;
--> TRUNCATE TABLE

select count(*) from a;
--> 0

drop table a, b, c;
--> DROP TABLE

drop table cities cascade;
--> DROP TABLE
--. NOTICE: drop cascades to table capitals

select to_regclass('capitals'), to_regclass('places');
--> -|places

-- What only the child has stays as it is when the parent is updated, and its indexes and triggers see it.
create table stock (id int, n int default 1);
--> CREATE TABLE

create table toys (age int unique, label text default 'new') inherits (stock);
--> CREATE TABLE

insert into stock values (1, 10);
--> INSERT 0 1

insert into toys values (2, 20, 3, 'bear'), (3, 30, 6, 'ball');
--> INSERT 0 2

update stock set n = n + 1 returning *;
--> 1|11
--> 2|21
--> 3|31

select * from toys order by id;
--> 2|21|3|bear
--> 3|31|6|ball

update stock set n = n * 2 from (values (2), (3)) as v (id) where v.id = stock.id;
--> UPDATE 2

select * from toys order by id;
--> 2|42|3|bear
--> 3|62|6|ball

select label from toys where age = 3;
--> bear

create function older() returns trigger language plpgsql as $$
begin
    new.label := old.label || old.age;
    return new;
end $$;
--> CREATE FUNCTION

create trigger older before update on toys for each row execute function older();
--> CREATE TRIGGER

update stock set n = 0 where id = 2;
--> UPDATE 1

select * from toys order by id;
--> 2|0|3|bear3
--> 3|62|6|ball

merge into stock using (values (3)) as v (id) on v.id = stock.id when matched then update set n = 7;
--> MERGE 1

select * from toys order by id;
--> 2|0|3|bear3
--> 3|7|6|ball6

-- Also run with partitions.
create table gone (age int, label text);
--> CREATE TABLE

create function note_gone() returns trigger language plpgsql as $$
begin
    insert into gone values (old.age, old.label);
    return old;
end $$;
--> CREATE FUNCTION

create trigger note_gone after delete on toys for each row execute function note_gone();
--> CREATE TRIGGER

delete from stock where id > 1;
--> DELETE 2

select * from gone order by age;
--> 3|bear3
--> 6|ball6

insert into toys values (4, 1, 3, 'again');
--> INSERT 0 1

drop table stock cascade;
--> DROP TABLE
--. NOTICE: drop cascades to table toys

-- A condition that tables below do not have.
create table upper (a int, check (a < 10) no inherit, constraint big check (a > 0));
--> CREATE TABLE

create table lower () inherits (upper);
--> CREATE TABLE

insert into lower values (100);
--> INSERT 0 1

insert into lower values (-1);
--! 23514 new row for relation "lower" violates check constraint "big"
--. DETAIL: Failing row contains (-1).

insert into upper values (100);
--! 23514 new row for relation "upper" violates check constraint "upper_a_check"
--. DETAIL: Failing row contains (100).

alter table upper add constraint odd check (a % 2 = 1) no inherit;
--> ALTER TABLE

insert into lower values (4);
--> INSERT 0 1

select conrelid::regclass, conname, pg_get_constraintdef(oid), connoinherit from pg_constraint where conrelid in ('upper'::regclass, 'lower'::regclass) order by conrelid::regclass::text, 2;
--> lower|big|CHECK ((a > 0))|f
--> upper|big|CHECK ((a > 0))|f
--> upper|odd|CHECK (((a % 2) = 1)) NO INHERIT|t
--> upper|upper_a_check|CHECK ((a < 10)) NO INHERIT|t

alter table lower drop constraint big;
--! 42P16 cannot drop inherited constraint "big" of relation "lower"

drop table upper cascade;
--> DROP TABLE
--. NOTICE: drop cascades to table lower

create table parted (a int not null, b text not null, constraint short check (length(b) < 5)) partition by list (a);
--> CREATE TABLE

create table part_1 partition of parted for values in (1);
--> CREATE TABLE

alter table parted add constraint alone check (a > 0) no inherit;
--! 42P16 cannot add NO INHERIT constraint to partitioned table "parted"

alter table part_1 add column c int;
--! 42809 cannot add column to a partition

alter table part_1 alter column b drop not null;
--! 42P16 column "b" is marked NOT NULL in parent table

alter table part_1 drop constraint short;
--! 42P16 cannot drop inherited constraint "short" of relation "part_1"

alter table only parted drop constraint short;
--! 42P16 cannot remove constraint from only the partitioned table when partitions exist
--- HINT: Do not specify the ONLY keyword.

-- Also run with partitions.
create table part_2 (a int not null, b text not null);
--> CREATE TABLE

alter table parted attach partition part_2 for values in (2);
--! 42804 child table is missing constraint "short"

alter table part_2 add constraint short check (length(b) < 6);
--> ALTER TABLE

alter table parted attach partition part_2 for values in (2);
--! 42804 child table "part_2" has different definition for check constraint "short"

alter table part_2 drop constraint short, add constraint short check (length(b) < 5);
--> ALTER TABLE

alter table parted attach partition part_2 for values in (2);
--> ALTER TABLE

create table from_above () inherits (part_2);
--! 42809 cannot inherit from partition "part_2"

create table plain (a int not null, b text not null, constraint short check (length(b) < 5));
--> CREATE TABLE

create table heir () inherits (plain);
--> CREATE TABLE

alter table parted attach partition plain for values in (3);
--! 42809 cannot attach inheritance parent as partition

alter table parted attach partition heir for values in (3);
--! 42809 cannot attach inheritance child as partition

drop table plain cascade;
--> DROP TABLE
--. NOTICE: drop cascades to table heir

drop table parted;
--> DROP TABLE
