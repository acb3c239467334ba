-- Without the extension, a function or type of the same name is the user's own.
create function unaccent(text) returns text immutable return 'mine';
--> CREATE FUNCTION

create domain citext as text;
--> CREATE DOMAIN

-- Also run with partitions.
create table t (a citext, b text default unaccent('x'::text), c text generated always as (unaccent(b)) stored);
--> CREATE TABLE

insert into t values ('a') returning a = 'A', b, c;
--> f|mine|mine

create extension unaccent;
--! 42723 function "unaccent" already exists with same argument types

create extension citext;
--! 42710 type "citext" already exists

create schema ext;
--> CREATE SCHEMA

create extension unaccent schema ext;
--> CREATE EXTENSION

create extension citext schema ext;
--> CREATE EXTENSION

create view v as select unaccent('x'::text) a, ext.unaccent('x'::text) b, 'a'::citext = 'A' c, 'a'::ext.citext operator(ext.=) 'A'::ext.citext d;
--> CREATE VIEW

select * from v;
--> mine|x|f|t

set search_path = ext, answers;
--> SET

select unaccent('x'), 'a'::citext = 'A';
--> x|t

select * from v;
--> mine|x|f|t

set search_path = answers;
--> SET

-- An extension's members occupy their names, and compete with other overloads.
create function ext.unaccent(text) returns text return 'other';
--! 42723 function "unaccent" already exists with same argument types

create domain ext.citext as text;
--! 42710 type "citext" already exists

create extension fuzzystrmatch;
--> CREATE EXTENSION

create function levenshtein(varchar, text) returns int return 9;
--> CREATE FUNCTION

create view w as select levenshtein('a', 'b') a, answers.levenshtein('a'::text, 'b'::text) b, levenshtein('a'::varchar, 'b') c;
--> CREATE VIEW

select * from w;
--> 1|1|9

drop function soundex(text);
--! 2BP01 cannot drop function soundex(text) because extension fuzzystrmatch requires it
--. HINT: You can drop extension fuzzystrmatch instead.
