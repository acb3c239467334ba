-- CLUSTER puts rows in the order of an index.
create table person (id int primary key, name text, born date);
--> CREATE TABLE

insert into person select n, chr(97 + n * 7 % 26), date '2000-01-01' + n * 11 % 30 from generate_series(1, 20) n;
--> INSERT 0 20

create index person_name on person (name desc, id);
--> CREATE INDEX

create index person_lower on person (lower(name));
--> CREATE INDEX

create index person_some on person (id) where id > 3;
--> CREATE INDEX

create index person_hash on person using hash (id);
--> CREATE INDEX

select string_agg(name, '') from person;
--> hovcjqxelszgnubipwdk

cluster person;
--! 42704 there is no previously clustered index for table "person"

cluster person using person_name;
--> CLUSTER

select string_agg(name, '') from person;
--> zxwvusqponlkjihgedcb

select indexrelid::regclass, indisclustered from pg_index where indrelid = 'person'::regclass order by indexrelid::regclass::text;
--> person_hash|f
--> person_lower|f
--> person_name|t
--> person_pkey|f
--> person_some|f

insert into person values (21, 'zz');
--> INSERT 0 1

select string_agg(name, ' ') from (select name from person offset 18) x;
--> c b zz

cluster person;
--> CLUSTER

select string_agg(name, ' ') from (select name from person limit 3) x;
--> zz z x

alter table person cluster on person_pkey;
--> ALTER TABLE

select indexrelid::regclass from pg_index where indrelid = 'person'::regclass and indisclustered;
--> person_pkey

cluster;
--> CLUSTER

select string_agg(id::text, ' ') from person;
--> 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21

alter table person set without cluster;
--> ALTER TABLE

select count(*) from pg_index where indrelid = 'person'::regclass and indisclustered;
--> 0

cluster person using person_some;
--! 0A000 cannot cluster on partial index "person_some"

cluster person using person_hash;
--! 0A000 cannot cluster on index "person_hash" because access method does not support clustering

cluster person using nothing;
--! 42704 index "nothing" for table "person" does not exist

alter table person cluster on nothing;
--! 42704 index "nothing" for table "person" does not exist

cluster nobody;
--! 42P01 relation "nobody" does not exist

cluster person using person_lower;
--> CLUSTER

select string_agg(name, '') from person;
--> bcdeghijklnopqsuvwxzzz

select id from person where name = 'zz';
--> 21
