-- The name of an extension's schema stays a name in the statements that create and move its members.
create schema U&"a\000A""; create table from_the_name (); --";
--> CREATE SCHEMA

create schema U&"b\000A'; create table from_the_name (); /*";
--> CREATE SCHEMA

create extension tablefunc schema U&"a\000A""; create table from_the_name (); --";
--> CREATE EXTENSION

alter extension tablefunc set schema U&"b\000A'; create table from_the_name (); /*";
--> ALTER EXTENSION

alter extension tablefunc set schema U&"a\000A""; create table from_the_name (); --";
--> ALTER EXTENSION

select count(*) from U&"a\000A""; create table from_the_name (); --".normal_rand(2, 0, 1);
--> 2

select count(*) from pg_class where relname = 'from_the_name';
--> 0

drop extension tablefunc;
--> DROP EXTENSION

drop schema U&"a\000A""; create table from_the_name (); --", U&"b\000A'; create table from_the_name (); /*";
--> DROP SCHEMA
