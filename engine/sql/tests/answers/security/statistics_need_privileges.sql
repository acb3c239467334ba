-- Only a table's owner sees its extended statistics, which can hold values of columns that others may not read.
create role payroll;
--> CREATE ROLE

create role visitor;
--> CREATE ROLE

create schema office authorization payroll;
--> CREATE SCHEMA

create schema closed;
--> CREATE SCHEMA

grant usage on schema office, closed to payroll, visitor;
--> GRANT

set role payroll;
--> SET

create table office.wages (grade int, team int, pay int);
--> CREATE TABLE

insert into office.wages select n % 3, n % 3, 1000 * (n % 3) from generate_series(1, 90) n;
--> INSERT 0 90

create statistics office.by_team on grade, team from office.wages;
--> CREATE STATISTICS

create statistics office.by_pay on (pay / 10), grade from office.wages;
--> CREATE STATISTICS

analyze office.wages;
--> ANALYZE

grant select (grade, team) on office.wages to visitor;
--> GRANT

select count(*) > 0 from pg_stats_ext where tablename = 'wages';
--> t

-- Statistics need CREATE on their schema.
create statistics closed.elsewhere on grade, pay from office.wages;
--! 42501 permission denied for schema closed

set role visitor;
--> SET

select count(*) from pg_stats_ext where tablename = 'wages';
--> 0

select count(*) from pg_stats_ext_exprs where tablename = 'wages';
--> 0

select attname from pg_stats where tablename = 'wages' order by 1;
--> grade
--> team

select count(*) from pg_statistic_ext_data;
--! 42501 permission denied for table pg_statistic_ext_data

reset role;
--> RESET

grant select on office.wages to visitor;
--> GRANT

set role visitor;
--> SET

select count(*) from pg_stats_ext where tablename = 'wages';
--> 0

reset role;
--> RESET

alter table office.wages enable row level security;
--> ALTER TABLE

set role visitor;
--> SET

select count(*) from pg_stats where tablename = 'wages';
--> 0

reset role;
--> RESET

-- A change of a column's type leaves the statistics with their owner.
alter table office.wages alter grade type bigint;
--> ALTER TABLE

select stxname, stxowner::regrole from pg_statistic_ext order by 1;
--> by_pay|payroll
--> by_team|payroll

-- An expression must have a type that a column could have.
create statistics office.of_rows on (row(grade, team)) from office.wages;
--! 42P16 expression has pseudo-type record

create statistics office.of_arrays on (array[row(grade, team)]), pay from office.wages;
--! 42P16 expression has pseudo-type record[]
