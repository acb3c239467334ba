-- Operators and aggregates are chosen by the domains of their operands, like functions.
create domain metres as int;
--> CREATE DOMAIN

create domain feet as int;
--> CREATE DOMAIN

create table walks (m metres, f feet, n int);
--> CREATE TABLE

insert into walks values (1, 2, 3), (4, 5, 6);
--> INSERT 0 2

create function in_metres(int, int) returns text language sql as 'select $1 + $2 || '' m''';
--> CREATE FUNCTION

create function in_feet(int, int) returns text language sql as 'select $1 + $2 || '' ft''';
--> CREATE FUNCTION

create function joined(metres, metres) returns text language sql as 'select in_metres($1, $2)';
--> CREATE FUNCTION

create function joined(feet, feet) returns text language sql as 'select in_feet($1, $2)';
--> CREATE FUNCTION

create function joined(int, int) returns text language sql as 'select ''plain''';
--> CREATE FUNCTION

create operator <+> (leftarg = metres, rightarg = metres, function = joined);
--> CREATE OPERATOR

create operator <+> (leftarg = feet, rightarg = feet, function = joined);
--> CREATE OPERATOR

create operator <+> (leftarg = int, rightarg = int, function = joined);
--> CREATE OPERATOR

select m <+> m, f <+> f, f <+> '1', n <+> n from walks order by n;
--> 2 m|4 ft|3 ft|plain
--> 8 m|10 ft|6 ft|plain

create aggregate total(metres) (sfunc = int4pl, stype = int, initcond = '0');
--> CREATE AGGREGATE

create aggregate total(feet) (sfunc = int4mi, stype = int, initcond = '0');
--> CREATE AGGREGATE

select total(m), total(f) from walks;
--> 5|-7

select total(f) over (order by n) from walks order by n;
--> -2
--> -7

-- An overload for a domain beats the built-in one for its base type, but only for values of that domain.
create operator + (leftarg = feet, rightarg = feet, function = joined);
--> CREATE OPERATOR

create function abs(feet) returns text language sql as 'select ''own''';
--> CREATE FUNCTION

create aggregate sum(feet) (sfunc = int4mi, stype = int, initcond = '0');
--> CREATE AGGREGATE

select f + f, m + m, f + n, abs(f), abs(m), abs(n) from walks order by n;
--> 4 ft|2|5|own|1|3
--> 10 ft|8|11|own|4|6

select sum(f), sum(m), sum(n) from walks;
--> -7|5|9

create view mixed as select f + f as own_plus, n + n as plus, abs(f) as own_abs, abs(n) from walks;
--> CREATE VIEW

select * from mixed order by plus;
--> 4 ft|6|own|3
--> 10 ft|12|own|6
