-- A rewrite evaluates only the CHECK constraints of the columns that it changes.
create function noted(what text) returns bool language plpgsql as $$ begin raise notice '%', what; return true; end $$;
--> CREATE FUNCTION

-- Also run with partitions.
create table t (i int check (noted('i') and i > 0), w int check (w < 2));
--> CREATE TABLE

insert into t values (1, 1);
--> INSERT 0 1
--. NOTICE: i

alter table t alter w type bigint;
--> ALTER TABLE

alter table t add z serial;
--> ALTER TABLE

alter table t alter w type int using w + 1;
--! 23514 check constraint "t_w_check" of relation "t" is violated by some row

-- An exclusion constraint cannot use an operator that it could not evaluate.
create function equal(a int, b int) returns bool language plpgsql as 'begin return a = b; end';
--> CREATE FUNCTION

create operator public.=== (leftarg = int, rightarg = int, function = equal, commutator = ===);
--> CREATE OPERATOR

do $$ begin create table e (i int, exclude (i with ===)); exception when wrong_object_type then raise notice 'refused'; end $$;
--> DO
--. NOTICE: refused

drop operator public.=== (int, int);
--> DROP OPERATOR
