-- Also run with partitions.
create table t (id uuid primary key default gen_random_uuid(), n int);
--> CREATE TABLE

insert into t values ('11111111-1111-1111-1111-111111111111', 1), ('{22222222-2222-2222-2222-222222222222}', 2), ('3f3e3c3b3a3039383736353433a2313e', 3);
--> INSERT 0 3

insert into t values ('11111111-1111-1111-1111-111111111111F', 4);
--! 22P02 invalid input syntax for type uuid: "11111111-1111-1111-1111-111111111111F"

insert into t values ('11+11111-1111-1111-1111-111111111111', 4);
--! 22P02 invalid input syntax for type uuid: "11+11111-1111-1111-1111-111111111111"

insert into t values ('11111111111111111111111111111111', 4);
--! 23505 duplicate key value violates unique constraint "t_pkey"
--. DETAIL: Key (id)=(11111111-1111-1111-1111-111111111111) already exists.

select * from t order by id desc;
--> 3f3e3c3b-3a30-3938-3736-353433a2313e|3
--> 22222222-2222-2222-2222-222222222222|2
--> 11111111-1111-1111-1111-111111111111|1

select n from t where id >= '22222222-2222-2222-2222-222222222222' and id <> '3f3e3c3b-3a30-3938-3736-353433a2313e';
--> 2

insert into t (n) values (4), (5);
--> INSERT 0 2

select count(*), count(distinct id) from t;
--> 5|5

select substring(id::text, 15, 1), length(id::text) from t where n > 3;
--> 4|36
--> 4|36
