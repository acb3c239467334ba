-- What a column, an expression and a query are ordered by.
create table people (id int, name text collate "de-x-icu", nick text, code varchar(10) collate "C", age int);
--> CREATE TABLE

insert into people values (1, 'Zoë', 'b', 'b', 1), (2, 'ähnlich', 'B', 'B', 2), (3, 'Anna', 'a', 'a', 3), (4, 'anna', 'A', 'A', 4), (5, 'Öl', 'ä', 'ä', 5), (6, 'ohne', null, null, 6);
--> INSERT 0 6

select name from people order by name;
--> ähnlich
--> anna
--> Anna
--> ohne
--> Öl
--> Zoë

select name from people order by name desc limit 2;
--> Zoë
--> Öl

select name from people order by name collate "C";
--> Anna
--> Zoë
--> anna
--> ohne
--> Öl
--> ähnlich

select nick from people order by nick collate "en-x-icu" nulls first, id;
--> -
--> a
--> A
--> ä
--> b
--> B

select code from people order by code;
--> A
--> B
--> a
--> b
--> ä
--> -

select code from people order by code collate "und-x-icu" desc;
--> -
--> B
--> b
--> ä
--> A
--> a

select min(name), max(name), min(name collate "C"), max(name collate "C") from people;
--> ähnlich|Zoë|Anna|ähnlich

select name from people where name < 'b' order by id;
--> ähnlich
--> Anna
--> anna

select name from people where name between 'a' and 'o' order by id;
--> ähnlich
--> Anna
--> anna

select name from people where name collate "C" > 'a' order by id;
--> ähnlich
--> anna
--> Öl
--> ohne

select name from people where name = 'anna';
--> anna

select name from people where name in ('anna', 'Anna') order by name;
--> anna
--> Anna

select greatest(name, 'b'), least(name, 'b') from people order by id;
--> Zoë|b
--> b|ähnlich
--> b|Anna
--> b|anna
--> Öl|b
--> ohne|b

select array_agg(name order by name), string_agg(name, ',' order by name collate "C") from people;
--> {ähnlich,anna,Anna,ohne,Öl,Zoë}|Anna,Zoë,anna,ohne,Öl,ähnlich

select name, rank() over (order by name) from people order by id;
--> Zoë|6
--> ähnlich|1
--> Anna|3
--> anna|2
--> Öl|5
--> ohne|4

select distinct name from people order by name;
--> ähnlich
--> anna
--> Anna
--> ohne
--> Öl
--> Zoë

select name, count(*) from people group by name order by name limit 3;
--> ähnlich|1
--> anna|1
--> Anna|1

select 'a' < 'B', 'a' < 'B' collate "C", 'a' < 'B' collate "en-x-icu", 'Ä' collate "sv-x-icu" > 'Z', 'Ä' collate "de-x-icu" > 'Z';
--> f|f|t|t|f

select array['a', 'B'] < array['a', 'b' collate "en-x-icu"], row('a' collate "en-x-icu", 1) < row('B', 0);
--> f|t

select v from (values ('b' collate "en-x-icu"), ('A'), ('a'), ('B')) as t(v) order by v;
--> a
--> A
--> b
--> B

select name from people union select nick from people order by 1;
--> a
--> A
--> ä
--> ähnlich
--> anna
--> Anna
--> b
--> B
--> ohne
--> Öl
--> Zoë
--> -

-- Which collation counts.
select collation for (name), collation for (nick), collation for (code), collation for ('x'), collation for (name || 'x') from people limit 1;
--> "de-x-icu"|"default"|"C"|-|"de-x-icu"

select collation for (age) from people;
--! 42804 collations are not supported by type integer

select collation for (nick || name), collation for (nick collate "C" || name), collation for (upper(name)), collation for (coalesce(nick, name)) from people limit 1;
--> "de-x-icu"|"C"|"de-x-icu"|"de-x-icu"

select collation for (relname), collation for (name collate pg_catalog."default") from pg_class, people limit 1;
--> "C"|"default"

select name < code from people;
--! 42P22 could not determine which collation to use for string comparison
--. HINT: Use the COLLATE clause to set the collation explicitly.

select name || code from people order by (name || code) collate "C" limit 1;
--> Annaa

select 1 from people where name collate "C" < code collate "POSIX";
--! 42P21 collation mismatch between explicit collations "C" and "POSIX"

select name collate "C" < code from people where id = 1;
--> t

select id from people order by age collate "C";
--! 42804 collations are not supported by type integer

select id from people order by name collate "nowhere";
--! 42704 collation "nowhere" for encoding "UTF8" does not exist

select id from people order by name collate nowhere."C";
--! 3F000 schema "nowhere" does not exist

select name collate "C" || code collate "de-x-icu" from people;
--! 42P21 collation mismatch between explicit collations "C" and "de-x-icu"

select name from people union select code from people;
--! 42P21 collation mismatch between implicit collations "de-x-icu" and "C"
--. HINT: You can choose the collation by applying the COLLATE clause to one or both expressions.

select name from people union all select code from people order by name;
--! 42P22 could not determine which collation to use for string comparison
--. HINT: Use the COLLATE clause to set the collation explicitly.

select count(*) from (select name from people union all select code from people) as all_names;
--> 12

select case when id = 1 then name else code end < 'x' from people;
--! 42P22 could not determine which collation to use for string comparison
--. HINT: Use the COLLATE clause to set the collation explicitly.

select id from people where name like 'A%' order by id;
--> 3

select id from people where name ilike 'ANNA' order by id;
--> 3
--> 4

select id from people where name ~ '^[aä]' order by id;
--> 2
--> 4

select lower(name || code) from people;
--! 42P22 could not determine which collation to use for lower() function
--. HINT: Use the COLLATE clause to set the collation explicitly.

create table derived as select name, nick, code, name || nick as name_nick from people;
--> SELECT 6

select attname, (select collname from pg_collation where oid = attcollation) from pg_attribute where attrelid = 'derived'::regclass and attnum > 0 order by attnum;
--> name|de-x-icu
--> nick|default
--> code|C
--> name_nick|de-x-icu

create table derived2 as select name || code as name_code from people;
--! 42P22 no collation was derived for column "name_code" with collatable type text
--. HINT: Use the COLLATE clause to set the collation explicitly.

create view shown as select name || code as name_code from people;
--! 42P22 could not determine which collation to use for view column "name_code"
--. HINT: Use the COLLATE clause to set the collation explicitly.

create view ordered as select name, code collate "de-x-icu" as code from people order by code collate "de-x-icu";
--> CREATE VIEW

select code from ordered;
--> a
--> A
--> ä
--> b
--> B
--> -

-- Indexes.
create index people_name on people (name);
--> CREATE INDEX

create index people_name_c on people (name collate "C");
--> CREATE INDEX

create unique index people_nick on people (nick collate "de-x-icu", id desc);
--> CREATE INDEX

select pg_get_indexdef('people_name'::regclass), pg_get_indexdef('people_name_c'::regclass), pg_get_indexdef('people_nick'::regclass);
--> CREATE INDEX people_name ON answers.people USING btree (name)|CREATE INDEX people_name_c ON answers.people USING btree (name COLLATE "C")|CREATE UNIQUE INDEX people_nick ON answers.people USING btree (nick COLLATE "de-x-icu", id DESC)

select (select collname from pg_collation where oid = indcollation[0]) from pg_index where indexrelid = 'people_name_c'::regclass;
--> C

create index people_age on people (age collate "C");
--! 42804 collations are not supported by type integer

set enable_seqscan = off;
--> SET

select name from people where name > 'anna' order by name;
--> Anna
--> ohne
--> Öl
--> Zoë

select name from people where name collate "C" > 'anna' order by name collate "C";
--> ohne
--> Öl
--> ähnlich

select name from people where name >= 'o' and name < 'p' order by name desc;
--> Öl
--> ohne

select name from people where name like 'an%';
--> anna

select max(name), min(name collate "C") from people;
--> Zoë|Anna

reset enable_seqscan;
--> RESET

update people set name = 'Ärger' where id = 1;
--> UPDATE 1

select name from people order by name;
--> ähnlich
--> anna
--> Anna
--> Ärger
--> ohne
--> Öl

alter table people alter name type text collate "C";
--! 0A000 cannot alter type of a column used by a view or rule
--. DETAIL: rule _RETURN on view ordered depends on column "name"

drop view ordered;
--> DROP VIEW

alter table people alter name type text collate "C";
--> ALTER TABLE

select name from people order by name;
--> Anna
--> anna
--> ohne
--> Ärger
--> Öl
--> ähnlich

select name from people where name > 'a' order by name;
--> anna
--> ohne
--> Ärger
--> Öl
--> ähnlich

alter table people alter name type varchar(20) collate "sv-x-icu";
--> ALTER TABLE

select name from people order by name;
--> anna
--> Anna
--> ohne
--> ähnlich
--> Ärger
--> Öl

alter table people alter age type int collate "C";
--! 42804 collations are not supported by type integer

alter table people add column more text collate "fr-x-icu" default 'é';
--> ALTER TABLE

select collation for (more) from people limit 1;
--> "fr-x-icu"

-- Domains and types.
create domain word as text collate "de-x-icu" check (value collate "de-x-icu" < 'zz');
--> CREATE DOMAIN

select 'ä'::word < 'b', 'Z'::word;
--> t|Z

create table words (w word, n int collate "C");
--! 42804 collations are not supported by type integer

-- Also run with partitions.
create table words (w word, l word collate "C");
--> CREATE TABLE

insert into words values ('b', 'b'), ('Ä', 'Ä'), ('a', 'a');
--> INSERT 0 3

select w from words order by w;
--> a
--> Ä
--> b

select l from words order by l;
--> a
--> b
--> Ä

create domain number as int collate "C";
--! 42804 collations are not supported by type integer

create type pair as (a text collate "de-x-icu", b int);
--> CREATE TYPE

-- Collations that users make.
create collation phone (provider = icu, locale = 'de-u-co-phonebk');
--> CREATE COLLATION

select '"' || 'a' collate phone || '"', collation for ('a' collate phone);
--> "a"|phone

select v from (values ('Goethe'), ('Göbel'), ('Goldmann'), ('Göthe')) as t(v) order by v collate phone;
--> Göbel
--> Goethe
--> Göthe
--> Goldmann

select v from (values ('Goethe'), ('Göbel'), ('Goldmann'), ('Göthe')) as t(v) order by v collate "de-x-icu";
--> Göbel
--> Goethe
--> Goldmann
--> Göthe

create collation numbers (provider = icu, locale = 'und-u-kn-true');
--> CREATE COLLATION

select v from (values ('v10'), ('v9'), ('v1')) as t(v) order by v collate numbers;
--> v1
--> v9
--> v10

create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

select 'abc' = 'ABC' collate loose, 'abc' = 'abd' collate loose, 'á' = 'a' collate loose;
--> t|f|f

-- Also run with partitions.
create table mails (m text collate loose unique);
--> CREATE TABLE

insert into mails values ('a@x.org'), ('b@x.org');
--> INSERT 0 2

insert into mails values ('A@X.org');
--! 23505 duplicate key value violates unique constraint "mails_m_key"
--. DETAIL: Key (m)=(A@X.org) already exists.

select m from mails where m = 'B@X.ORG';
--> b@x.org

select m from mails where m in ('B@X.ORG', 'c');
--> b@x.org

insert into mails values ('A@X.ORG') on conflict (m) do update set m = 'A@x.org' returning m;
--> A@x.org

select count(distinct v), count(distinct v collate "C") from (values ('x' collate loose), ('X'), ('y')) as t(v);
--> 2|3

select v, count(*) from (values ('x' collate loose), ('x'), ('y')) as t(v) group by v order by v;
--> x|2
--> y|1

select a.m from mails a join mails b on a.m = upper(b.m) order by a.m;
--> A@x.org
--> b@x.org

select m from mails where m like 'a%';
--! 0A000 nondeterministic collations are not supported for LIKE

select m from mails where m ~ 'a';
--! 0A000 nondeterministic collations are not supported for regular expressions

select strpos(m, 'x') from mails;
--! 0A000 nondeterministic collations are not supported for substring searches

select m from mails where m = any (array['B@x.ORG']);
--> b@x.org

select collname, collprovider, collisdeterministic, colliculocale from pg_collation where collname in ('phone', 'loose', 'C', 'de-x-icu') order by collname collate "C";
--> C|c|t|-
--> de-x-icu|i|t|de
--> loose|i|f|und-u-ks-level2
--> phone|i|t|de-u-co-phonebk

create collation phone (provider = icu, locale = 'de');
--! 42710 collation "phone" already exists

create collation if not exists phone (provider = icu, locale = 'de');
--> CREATE COLLATION
--. NOTICE: collation "phone" already exists, skipping

create collation copied from phone;
--> CREATE COLLATION

create collation copied2 from "default";
--! 42P17 collation "default" cannot be copied

create collation wrong (provider = icu);
--! 42P17 parameter "locale" must be specified

create collation wrong (provider = other, locale = 'de');
--! 42P17 unrecognized collation provider: other

create collation wrong (provider = icu, locale = 'de', colour = 'red');
--! 42601 collation attribute "colour" not recognized

create collation wrong (locale = 'C', lc_collate = 'C');
--! 42601 conflicting or redundant options
--. DETAIL: LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.

create collation wrong (locale = 'C', deterministic = false);
--! 0A000 nondeterministic collations not supported with this provider

create collation plain (locale = 'C');
--> CREATE COLLATION

alter collation phone refresh version;
--> ALTER COLLATION
--. NOTICE: version has not changed

alter collation copied rename to phone;
--! 42710 collation "phone" already exists in schema "answers"

alter collation copied rename to copied3;
--> ALTER COLLATION

comment on collation copied3 is 'a copy';
--> COMMENT

select obj_description(oid, 'pg_collation') from pg_collation where collname = 'copied3';
--> a copy

drop collation loose;
--! 2BP01 cannot drop collation loose because other objects depend on it
--. DETAIL: column m of table mails depends on collation loose
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop collation copied3, plain;
--> DROP COLLATION

drop collation copied3;
--! 42704 collation "copied3" for encoding "UTF8" does not exist

drop collation if exists copied3;
--> DROP COLLATION
--- NOTICE: collation "copied3" does not exist, skipping
--+ NOTICE: collation "copied3" for encoding "UTF8" does not exist, skipping

-- Also run with partitions.
create table kept (a text check (a collate phone < 'z'), b text default 'x' collate phone);
--> CREATE TABLE

drop collation phone;
--! 2BP01 cannot drop collation phone because other objects depend on it
--. DETAIL: column b of table kept depends on collation phone
--. DETAIL: constraint kept_a_check on table kept depends on collation phone
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

insert into kept values ('ä');
--> INSERT 0 1

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'kept'::regclass;
--> CHECK (((a COLLATE phone) < 'z'::text))

drop collation phone cascade;
--> DROP COLLATION
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to column b of table kept
--. DETAIL: drop cascades to constraint kept_a_check on table kept

insert into kept (a) values ('zz');
--> INSERT 0 1

-- Partitions by text.
create table parts (k text collate "de-x-icu", n int) partition by range (k);
--> CREATE TABLE

create table parts_a partition of parts for values from ('a') to ('m');
--> CREATE TABLE

create table parts_z partition of parts for values from ('m') to (maxvalue);
--> CREATE TABLE

insert into parts values ('ä', 1), ('B', 2), ('Öl', 3), ('z', 4);
--> INSERT 0 4

select tableoid::regclass, k from parts order by n;
--> parts_a|ä
--> parts_a|B
--> parts_z|Öl
--> parts_z|z

select k from parts where k < 'c' order by k;
--> ä
--> B

-- What is sorted or grouped has to have one collation.
-- Also run with partitions.
create table two_ways (a text collate "C", b text collate "POSIX");
--> CREATE TABLE

select a || b from two_ways order by a || b;
--! 42P21 collation mismatch between implicit collations "C" and "POSIX"
--. HINT: You can choose the collation by applying the COLLATE clause to one or both expressions.

select distinct a || b from two_ways;
--! 42P21 collation mismatch between implicit collations "C" and "POSIX"
--. HINT: You can choose the collation by applying the COLLATE clause to one or both expressions.

select count(distinct a || b) from two_ways;
--! 42P21 collation mismatch between implicit collations "C" and "POSIX"
--. HINT: You can choose the collation by applying the COLLATE clause to one or both expressions.

select row_number() over (partition by a || b) from two_ways;
--! 42P21 collation mismatch between implicit collations "C" and "POSIX"
--. HINT: You can choose the collation by applying the COLLATE clause to one or both expressions.

select a from two_ways union all select b from two_ways order by 1;
--! 42P22 could not determine which collation to use for string comparison
--. HINT: Use the COLLATE clause to set the collation explicitly.
