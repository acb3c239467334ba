-- Also run with partitions.
create table t (s text check (s not like 'a!%%' escape '!'));
--> CREATE TABLE

insert into t values ('abc'), (U&'a\0301');
--> INSERT 0 2

select s is normalized, s is not normalized, s is not nfd normalized from t order by 1;
--> f|t|f
--> t|f|f

create view v as select count(*) from t where s is not normalized;
--> CREATE VIEW

select * from v;
--> 1

-- A dump calls like_escape for ESCAPE.
select like_escape('a!%b\c!!!\', '!'), like_escape('a\b', ''), like_escape('a\%', '\'), 'a%' ~~ like_escape('a!%', '!');
--> a\%b\\c\!\\|a\\b|a\%|t

select like_escape('a', 'xy');
--! 22025 invalid escape string
--. HINT: Escape string must be empty or one character.

-- "$user" in the search path follows the current role.
create role answers_u1;
--> CREATE ROLE

create role answers_u2;
--> CREATE ROLE

create schema answers_u1 authorization answers_u1 create table w (a int);
--> CREATE SCHEMA

create schema answers_u2 authorization answers_u2 create table w (a int);
--> CREATE SCHEMA

insert into answers_u1.w values (1);
--> INSERT 0 1

insert into answers_u2.w values (2);
--> INSERT 0 1

create function public.whose() returns text security definer language plpgsql as 'begin return current_schema || (select a from w); end';
--> CREATE FUNCTION

create function public.whose_with_path() returns text security definer set search_path = "$user" language sql as 'select current_schema::text';
--> CREATE FUNCTION

alter function public.whose owner to answers_u2;
--> ALTER FUNCTION

alter function public.whose_with_path owner to answers_u2;
--> ALTER FUNCTION

set search_path = "$user", public;
--> SET

set role answers_u1;
--> SET

select whose(), whose_with_path(), (select a from w);
--> answers_u22|answers_u2|1

reset role;
--> RESET

set search_path = answers;
--> SET

drop owned by answers_u1, answers_u2;
--> DROP OWNED

drop role answers_u1, answers_u2;
--> DROP ROLE

select c in ('a '::name, 'x'::name), c in ('a ', 'b'::name), c not in ('a '::name, 'b'::char(3)), c in ('a'::name, 'b') from (values ('a'::char(5))) as padded (c);
--> f|f|t|t
