-- A variable is assigned with the columns and constraints that its type has at that time.
-- Also run with partitions.
create table t (id int, a int, b int, n numeric(6, 0));
--> CREATE TABLE

insert into t values (1, 10, 20, 30);
--> INSERT 0 1

do $$declare r t; begin
  alter table t drop a, alter n type numeric(6, 2), add z int default 9;
  update t set n = 1.25;
  select * into r from t;
  raise notice '% % %', r.b, r.n, r.z;
  r := '(2,3,4.5,6)';
  raise notice '%', r;
end$$;
--> DO
--. NOTICE: 20 1.25 9
--. NOTICE: (2,3,4.50,6)

create domain d as int;
--> CREATE DOMAIN

do $$declare v d; begin v := 7; alter domain d add check (value < 5); v := 8; end$$;
--! 23514 value for domain d violates check constraint "d_check"
