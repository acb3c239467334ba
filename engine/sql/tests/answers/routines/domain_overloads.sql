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

-- The constructs that imply a comparison use the domain's operator too. Several constants in an IN list have the base
-- type, unless all of them have the domain.
create domain digit as int;
--> CREATE DOMAIN

create function same(digit, digit) returns bool language sql as 'select $1::int % 10 = $2::int % 10';
--> CREATE FUNCTION

create function at_least(digit, digit) returns bool language sql as 'select $1::int % 10 >= $2::int % 10';
--> CREATE FUNCTION

create operator = (leftarg = digit, rightarg = digit, function = same);
--> CREATE OPERATOR

create operator >= (leftarg = digit, rightarg = digit, function = at_least);
--> CREATE OPERATOR

create table digits (a digit, b digit, c digit);
--> CREATE TABLE

insert into digits values (1, 11, 12);
--> INSERT 0 1

select a in (b), a in (b, c), a in ('11'), a in ('11', '12'), a in (11, 12), a in (11::digit, 12::digit), a in (select b from digits)
  from digits;
--> t|t|t|f|f|t|t

select a = any (array[b, c]), a = any ('{11}'), a = any (array[11]), a = any (array[b, 11]), a = any (array[11]::digit[]),
    a >= all (select b from digits)
  from digits;
--> t|t|f|f|t|t

select case a when b then 1 else 0 end, case a when '11' then 1 else 0 end, case a when 11 then 1 else 0 end,
    a between b and c, a between 11 and 12, nullif(a, b) is null, a is distinct from b
  from digits;
--> 1|1|0|t|f|t|f

select count(*) from digits join (select 11::digit as a) as other using (a);
--> 1
