-- Also run with partitions.
create table t (a int, b int, c text);
--> CREATE TABLE

create statistics one on a, b from t;
--> CREATE STATISTICS

create statistics two (ndistinct) on a, lower(c) from t;
--> CREATE STATISTICS

create statistics three on (a + b) from t;
--> CREATE STATISTICS

select stxname, stxkeys, stxkind, pg_get_statisticsobjdef(oid), pg_get_statisticsobjdef_columns(oid) from pg_statistic_ext where stxrelid = 't'::regclass order by stxname;
--> one|1 2|{d,f,m}|CREATE STATISTICS answers.one ON a, b FROM t|a, b
--> three||{e}|CREATE STATISTICS answers.three ON (a + b) FROM t|(a + b)
--> two|1|{d,e}|CREATE STATISTICS answers.two (ndistinct) ON a, lower(c) FROM t|a, lower(c)

create statistics one on a, b from t;
--! 42710 statistics object "one" already exists

create statistics if not exists one on a, b from t;
--> CREATE STATISTICS
--. NOTICE: statistics object "one" already exists, skipping

create statistics four on a from t;
--! 42P17 extended statistics require at least 2 columns

create statistics four (x) on a, b from t;
--! 42601 unrecognized statistics kind "x"

create statistics four on a, nix from t;
--! 42703 column "nix" does not exist

alter statistics one set statistics 100;
--> ALTER STATISTICS

drop statistics three, nope;
--! 42704 statistics object "nope" does not exist

drop statistics three;
--> DROP STATISTICS

drop statistics if exists nope;
--> DROP STATISTICS
--. NOTICE: statistics object "nope" does not exist, skipping

alter table t drop column b;
--> ALTER TABLE

select stxname from pg_statistic_ext where stxrelid = 't'::regclass;
--> two

drop table t;
--> DROP TABLE

select count(*) from pg_statistic_ext where stxname in ('one', 'two');
--> 0
