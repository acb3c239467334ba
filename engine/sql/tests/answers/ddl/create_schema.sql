create schema shop create table item (id int primary key, name text) create view cheap as select id from item create index on item (name) create sequence numbers;
--> CREATE SCHEMA

insert into shop.item values (1, 'a');
--> INSERT 0 1

select * from shop.cheap;
--> 1

select nextval('shop.numbers');
--> 1

create schema shop;
--! 42P06 schema "shop" already exists

create schema if not exists shop;
--> CREATE SCHEMA
--. NOTICE: schema "shop" already exists, skipping

create schema pg_mine;
--! 42939 unacceptable schema name "pg_mine"
--. DETAIL: The prefix "pg_" is reserved for system schemas.

create schema mine create table other.t (a int);
--! 42P15 CREATE specifies a schema (other) different from the one being created (mine)

create schema family create table parent (id int primary key) create table child (id int references parent);
--> CREATE SCHEMA

insert into family.child values (1);
--! 23503 insert or update on table "child" violates foreign key constraint "child_id_fkey"
--. DETAIL: Key (id)=(1) is not present in table "parent".

drop schema family;
--! 2BP01 cannot drop schema family because other objects depend on it
--. DETAIL: table family.parent depends on schema family
--. DETAIL: table family.child depends on schema family
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop schema if exists nowhere;
--> DROP SCHEMA
--. NOTICE: schema "nowhere" does not exist, skipping

drop schema nowhere;
--! 3F000 schema "nowhere" does not exist

drop schema family, shop cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to 5 other objects
--. DETAIL: drop cascades to sequence shop.numbers
--. DETAIL: drop cascades to table shop.item
--. DETAIL: drop cascades to view shop.cheap
--. DETAIL: drop cascades to table family.parent
--. DETAIL: drop cascades to table family.child

select * from shop.item;
--! 42P01 relation "shop.item" does not exist
