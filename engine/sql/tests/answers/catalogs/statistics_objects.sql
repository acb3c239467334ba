create table t (a int, b int);
--> CREATE TABLE

insert into t select n % 10, n % 5 from generate_series(1, 1000) n;
--> INSERT 0 1000

create statistics s on a, b from t;
--> CREATE STATISTICS

comment on statistics s is 'a decides b';
--> COMMENT

comment on statistics missing is 'x';
--! 42704 statistics object "missing" does not exist

select obj_description(oid, 'pg_statistic_ext') from pg_statistic_ext;
--> a decides b

analyze t;
--> ANALYZE

select stxname, stxdinherit, stxdndistinct, stxddependencies, stxdmcv is not null from pg_statistic_ext join pg_statistic_ext_data on stxoid = oid;
--> s|f|{"1, 2": 10}|{"1 => 2": 1.000000}|t

alter table t drop column b;
--> ALTER TABLE

select count(*) from pg_description where classoid = 'pg_statistic_ext'::regclass;
--> 0
