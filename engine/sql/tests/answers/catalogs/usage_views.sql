-- The views of information_schema that list what routines, views and constraints use.
create function small(int) returns bool immutable return $1 < 9;
--> CREATE FUNCTION

create sequence ticket;
--> CREATE SEQUENCE

-- Also run with partitions.
create table box (side int check (small(side)), area int generated always as (side * side) stored, label text default 'x');
--> CREATE TABLE

create view small_boxes as select small(side) from box;
--> CREATE VIEW

create function next_box() returns bigint begin atomic select nextval('ticket') from box where small(side); end;
--> CREATE FUNCTION

select constraint_name, specific_name like 'small\_%' from information_schema.check_constraint_routine_usage where constraint_schema = 'answers';
--> box_side_check|t

select table_name, column_name, dependent_column from information_schema.column_column_usage where table_schema = 'answers';
--> box|side|area

select table_name, specific_name like 'small\_%' from information_schema.view_routine_usage where table_schema = 'answers';
--> small_boxes|t

select routine_name, table_name from information_schema.routine_table_usage where routine_schema = 'answers';
--> next_box|box

select routine_name, table_name, column_name from information_schema.routine_column_usage where routine_schema = 'answers';
--> next_box|box|side

select routine_name, sequence_name from information_schema.routine_sequence_usage where routine_schema = 'answers';
--> next_box|ticket

select specific_name like 'next\_box\_%', routine_name like 'small\_%' from information_schema.routine_routine_usage where routine_schema = 'answers';
--> t|t

select count(*) from information_schema.transforms;
--> 0

-- The statistics of ANALYZE are also in pg_statistic.
create table sample as select case when n < 4 then 0 else n end as n from generate_series(1, 6) n;
--> SELECT 6

analyze sample;
--> ANALYZE

select staattnum, stanullfrac, stakind1, staop1::regoperator, stanumbers1, stavalues1::text, stakind2, stavalues2::text, stakind3, stakind4 from pg_statistic where starelid = 'sample'::regclass;
--> 1|0|1|=(integer,integer)|{0.5}|{0}|2|{4,5,6}|3|0
