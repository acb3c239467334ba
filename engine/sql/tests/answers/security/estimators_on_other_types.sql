-- An estimator that is attached to an operator of other types does not misread its operands.
create role tinkerer;
--> CREATE ROLE

create schema bench authorization tinkerer;
--> CREATE SCHEMA

create extension intarray;
--> CREATE EXTENSION

set role tinkerer;
--> SET

create table bench.parts (id int, label text);
--> CREATE TABLE

insert into bench.parts select n, 'part ' || n from generate_series(1, 50) n;
--> INSERT 0 50

analyze bench.parts;
--> ANALYZE

create function bench.near(tid, int) returns bool language plpgsql immutable as 'begin return $2 > 0; end';
--> CREATE FUNCTION

create operator bench.<<< (leftarg = tid, rightarg = int, function = bench.near, restrict = scalarltsel);
--> CREATE OPERATOR

select count(*) from bench.parts where ctid operator(bench.<<<) 5;
--> 50

create function bench.fits(text, int) returns bool language plpgsql immutable as 'begin return length($1) = $2; end';
--> CREATE FUNCTION

create operator bench.@@@ (leftarg = text, rightarg = int, function = bench.fits, restrict = tsmatchsel);
--> CREATE OPERATOR

select count(*) from bench.parts where label operator(bench.@@@) 6;
--> 9

create operator bench.&&& (leftarg = text, rightarg = int, function = bench.fits, restrict = arraycontsel);
--> CREATE OPERATOR

select count(*) from bench.parts where label operator(bench.&&&) 6;
--> 9

reset role;
--> RESET
