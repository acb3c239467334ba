-- Not run in mode literal: only the planner moves a guard with a subquery forward.
-- A cheaper condition guards a costlier one that is written before it, even if it could fail itself.
-- Also run with partitions.
create table ev (id int, j jsonb, val text, n int, d int);
--> CREATE TABLE

insert into ev values (1, '{"v": 200, "kind": "num"}', '200', 4, 3), (2, '{"v": "x"}', 'x', 4, 1);
--> INSERT 0 2

select count(*) from ev where val::int > 100 and val ~ '^\d+$';
--> 1

select count(*) from ev where (j ->> 'v')::int > 100 and jsonb_typeof(j -> 'v') = 'number';
--> 1

select count(*) from ev where (j ->> 'v')::int > 100 and j ->> 'kind' = 'num';
--> 1

select count(*) from ev where n / (d - 1) > 1 and d - 1 <> 0;
--> 1

select count(*) from ev where n / (d - 1) = 2 and abs(d - 1) > 0;
--> 1

select count(*) from ev where n / (d - 1) > 1 and abs(d - 1) > 0;
--! 22012 division by zero

select count(*) from ev where val::int > 100 and val ~ '.';
--! 22P02 invalid input syntax for type integer: "x"

select val::int > 100 and val ~ '^\d+$' from ev;
--! 22P02 invalid input syntax for type integer: "x"

select a.id from ev a join ev b using (id) where b.val::int > 100 and b.val ~ '^\d+$';
--> 1

update ev set n = 5 where val::int > 100 and val ~ '^\d+$';
--> UPDATE 1

delete from ev where val::int > 100 and val ~ '^\d+$';
--> DELETE 1

-- An uncorrelated subquery counts as a constant.
-- Also run with partitions.
create table fields (kind int, val text);
--> CREATE TABLE

insert into fields values (1, 'x'), (2, '200');
--> INSERT 0 2

select val from fields where val::int > 100 and kind = (select max(kind) from fields);
--> 200

select val from fields where val::int > (select 100) and val ~ '^[0-9]';
--> 200

select val from fields where val::int > (select 100) and val ~ '.';
--! 22P02 invalid input syntax for type integer: "x"

select val from fields where val::int > (select 1 / (min(kind) - 1) from fields) and val ~ '^[0-9]';
--! 22012 division by zero

delete from fields where val::int > 100 and kind = (select 2);
--> DELETE 1
