-- Casts that users make.
create type mood as enum ('sad', 'fine');
--> CREATE TYPE

-- Also run with partitions.
create table t (m mood, v varchar);
--> CREATE TABLE

insert into t values ('sad', 'fine'), ('fine', 'fine');
--> INSERT 0 2

insert into t (m) select v from t;
--! 42804 column "m" is of type mood but expression is of type character varying
--. HINT: You will need to rewrite or cast the expression.

select count(*) from t where m = v;
--! 42883 operator does not exist: mood = character varying
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

create cast (varchar as mood) with inout as implicit;
--> CREATE CAST

insert into t (m) select v from t where m = 'sad';
--> INSERT 0 1

select m, v from t where m = v order by 1, 2;
--! 42883 operator does not exist: mood = character varying
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

update t set m = v where v is not null;
--> UPDATE 2

select m, count(*) from t group by m order by m;
--> fine|3

select castcontext, castmethod, castfunc, castsource::regtype, casttarget::regtype from pg_cast where casttarget = 'mood'::regtype;
--> i|i|0|character varying|mood

create function to_mood(int) returns mood language sql immutable as $$ select (enum_range(null::mood))[$1] $$;
--> CREATE FUNCTION

create cast (int as mood) with function to_mood(int);
--> CREATE CAST

select 1::mood, cast(2 as mood), 3::mood;
--> sad|fine|-

insert into t (m) values (1);
--! 42804 column "m" is of type mood but expression is of type integer
--. HINT: You will need to rewrite or cast the expression.

create cast (int as mood) with function to_mood(int) as assignment;
--! 42710 cast from type integer to type mood already exists

drop function to_mood(int);
--! 2BP01 cannot drop function to_mood(integer) because other objects depend on it
--. DETAIL: cast from integer to mood depends on function to_mood(integer)
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop cast (int as mood);
--> DROP CAST

create cast (int as mood) with function to_mood(int) as assignment;
--> CREATE CAST

insert into t (m) values (1);
--> INSERT 0 1

select m = 1 from t;
--! 42883 operator does not exist: mood = integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

create cast (text as text) without function;
--! 42P17 source data type and target data type are the same

create cast (bigint as mood) with function to_mood(int);
--! 42P17 argument of cast function must match or be binary-coercible from source data type

comment on cast (int as mood) is 'by number';
--> COMMENT

drop cast (bigint as mood);
--! 42704 cast from type bigint to type mood does not exist

drop cast if exists (bigint as mood);
--> DROP CAST
--- NOTICE: cast from type pg_catalog.int8 to type mood does not exist, skipping
--+ NOTICE: cast from type bigint to type mood does not exist, skipping

drop type mood cascade;
--> DROP TYPE
--. NOTICE: drop cascades to 4 other objects
--. DETAIL: drop cascades to column m of table t
--. DETAIL: drop cascades to cast from character varying to mood
--. DETAIL: drop cascades to function to_mood(integer)
--. DETAIL: drop cascades to cast from integer to mood
