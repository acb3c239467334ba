create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
--> CREATE COLLATION

create table t (a int, b int, loose text collate any_case, plain text);
--> CREATE TABLE

insert into t values (1, 2, 'a', 'a'), (2, 1, 'A', 'A'), (3, 1, 'i', 'i'), (1, 1, 'a', 'a');
--> INSERT 0 4

-- One column under two collations is two keys.
select count(*) from t group by loose, loose collate "C" order by 1;
--> 1
--> 1
--> 2

select count(*) from t group by plain collate any_case, plain order by 1;
--> 1
--> 1
--> 2

select count(*) from (select distinct on (loose collate "C") loose from t) x;
--> 3

select count(*) from (select distinct on (plain collate any_case) plain from t) x;
--> 2

-- Keys of DISTINCT ON that ORDER BY does not name are sorted after those that it names.
select distinct on (a, b) a, b from t order by a desc;
--> 3|1
--> 2|1
--> 1|1
--> 1|2

-- Aggregates that differ in the sign of a zero are different.
select max(a * '-0'::float8), max(a * '0'::float8) from t;
--> -0|0
