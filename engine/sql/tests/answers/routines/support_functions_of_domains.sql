-- A cast, operator or aggregate finds its function by the declared types, even if two domains have one base type.
create domain metres as int;
--> CREATE DOMAIN

create domain feet as int;
--> CREATE DOMAIN

create function spelled(metres) returns text language sql as 'select $1 || '' m''';
--> CREATE FUNCTION

create function spelled(feet) returns text language sql as 'select $1 || '' ft''';
--> CREATE FUNCTION

create function joined(metres, metres) returns metres language sql as 'select $1 + $2';
--> CREATE FUNCTION

create function joined(feet, feet) returns feet language sql as 'select $1 * $2';
--> CREATE FUNCTION

create cast (metres as text) with function spelled(metres);
--> CREATE CAST
--. WARNING: cast will be ignored because the source data type is a domain

create cast (feet as text) with function spelled(feet);
--> CREATE CAST
--. WARNING: cast will be ignored because the source data type is a domain

select castsource::regtype::text, castfunc::regprocedure from pg_cast where castsource in ('metres'::regtype, 'feet'::regtype) order by 1;
--> feet|spelled(feet)
--> metres|spelled(metres)

create operator <+> (leftarg = feet, rightarg = feet, function = joined);
--> CREATE OPERATOR

select 2::feet <+> 5::feet, oprcode::oid::regprocedure from pg_operator where oprname = '<+>';
--> 10|joined(feet,feet)

create aggregate total(metres) (stype = metres, sfunc = joined, initcond = '1', finalfunc = spelled);
--> CREATE AGGREGATE

select total(n::metres) from generate_series(2, 3) n;
--> 6 m
