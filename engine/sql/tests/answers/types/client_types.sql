-- Not run in mode migrated: the extension bloom needs format 20.
create domain age as int check (value >= 0);
--> CREATE DOMAIN

create table people (id int primary key, years age, all_years age[]);
--> CREATE TABLE

insert into people values (1, 3, '{4}');
--> INSERT 0 1

select pg_typeof(years), pg_typeof(all_years), pg_typeof(years + 1), pg_typeof(3::age) from people;
--> age|age[]|integer|age

prepare ask as insert into people values ($1, $2, $3);
--> PREPARE

prepare compare as select $1::age, $2::int::age from people where years = $3;
--> PREPARE

select name, parameter_types from pg_prepared_statements where name in ('ask', 'compare') order by 1;
--> ask|{integer,age,age[]}
--> compare|{age,integer,integer}

execute ask(2, -1, null);
--! 23514 value for domain age violates check constraint "age_check"

select 'postgres=wr*/postgres'::aclitem, pg_typeof(acldefault('r', 10)), pg_typeof(makeaclitem(0, 10, 'SELECT', false));
--> postgres=r*w/postgres|aclitem[]|aclitem

select 'nobody_here=r/postgres'::aclitem;
--! 42704 role "nobody_here" does not exist

select pg_typeof(relacl), pg_typeof(relpartbound) from pg_class where oid = 'people'::regclass;
--> aclitem[]|pg_node_tree

create view adults as select years as "in years", id + 1 as next from people;
--> CREATE VIEW

select ev_action::text like '%:resname in\\ years :ressortgroupref 0 :resorigtbl ' || 'people'::regclass::oid || ' :resorigcol 2 %' from pg_rewrite where ev_class = 'adults'::regclass;
--> t

select typname, pg_type_is_visible(oid) from pg_type where typname in ('people', '_people', 'adults', '_age') order by 1;
--> _age|t
--> _people|t
--> adults|t
--> people|t

select ('x' || md5('lock'))::bit(32)::int, 'xff'::text::bit(16), '101'::text::varbit(2);
--> -588790761|1111111100000000|10

-- Also run with partitions.
create table vacant (n int);
--> CREATE TABLE

select n from vacant where 7 / 0 = 1;
--! 22012 division by zero

select n from vacant where false and 7 / 0 = 1;

create function twice(id int) returns table (id int, doubled int) language sql as 'select id, id * 2';
--> CREATE FUNCTION

select * from twice(4);
--> 4|8

create function clash(id int) returns table (id int) language plpgsql as 'begin end';
--! 42P13 parameter name "id" used more than once

select '{1,2}'::int[]::anyarray, has_column_privilege('pg_default_acl'::regclass, 'oid', 'select'), has_column_privilege('pg_class', 2::int2, 'select');
--> {1,2}|t|t

select * from people where 1 / 0 = 1;
--! 22012 division by zero

select pg_tablespace_size('pg_default') > 0, pg_tablespace_size(1::oid);
--> t|-

create extension bloom;
--> CREATE EXTENSION

create index signature on people using bloom (id) with (length = 80, col1 = 2);
--> CREATE INDEX

select pg_get_indexdef('signature'::regclass), (select id from people where id = 1);
--> CREATE INDEX signature ON answers.people USING bloom (id) WITH (length='80', col1='2')|1

select count(*) from pg_class c where relkind in ('r', 'v') and not exists (select from pg_type t where t.oid = c.reltype and t.typrelid = c.oid);
--> 0

select typname, typtype, format_type(oid, null) from pg_type where typname in ('pg_locks', '_pg_locks', 'pg_roles') order by 1;
--> _pg_locks|b|pg_locks[]
--> pg_locks|c|pg_locks
--> pg_roles|c|pg_roles

select 'pg_stat_activity'::regtype;
--> pg_stat_activity

create extension pg_trgm;
--> CREATE EXTENSION

select 'word' <<<-> 'two words', 'two words' <->>> 'word', array['postgres=rw/postgres'::aclitem] @> 'postgres=r/postgres'::aclitem, array['postgres=r/postgres'::aclitem] @> 'postgres=r*/postgres'::aclitem;
--> 0.4285714|0.4285714|t|f

create type pair as (n int, word text);
--> CREATE TYPE

create function word_of(p pair) returns text language sql stable as 'select coalesce(p.word, ''none'')';
--> CREATE FUNCTION

select (select word_of(l)), (select (l).n), (select w from word_of(l) w) from (select (t::pair).* from unnest(array['(1,a)', '(2,b)']) t) l order by 2;
--> a|1|a
--> b|2|b

select k, word_of(l) from (values (1), (2)) v (k) left join (select 1 as n, 'a'::text as word) l on l.n = k order by 1;
--> 1|a
--> 2|none
