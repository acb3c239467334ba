-- Also run with partitions.
create table run (laps int[], grid int[], j jsonb);
--> CREATE TABLE

insert into run values ('{10,20,30,40}', '{{1,2,3},{4,5,6},{7,8,9}}', '{"a": [1, {"b": 2}]}');
--> INSERT 0 1

-- A subscript after parentheses applies to the array inside them.
select (laps[1:3])[2:], (laps[2:4])[1], ((laps)[2:4])[2:2], ((laps[2:])[2:])[2] from run;
--> {20,30}|20|{30}|40

select (grid[2:3])[1][2], (grid[2:3][2:3])[2][1], (grid[2:3])[2:2][1:2], grid[2:3][2] from run;
--> 5|8|{{7,8}}|{{4,5},{7,8}}

select (grid[2:3])[1], (laps[9:])[1], (laps[null:2])[1] from run;
--> -|-|-

select (laps[1])[1] from run;
--! 42804 cannot subscript type integer because it does not support subscripting

select (grid[1])[2] from run;
--! 42804 cannot subscript type integer because it does not support subscripting

select (j['a'])[1]['b'], j['a'][1]['b'] from run;
--> 2|2

select (('[5:8]={10,20,30,40}'::int[])[6:7])[1], array_dims((('[5:8]={10,20,30,40}'::int[])[6:8])[2:]);
--> 20|[1:2]

select ((select laps[2:] from run))[1], ((array[1, 2, 3])[2:3])[1], ((string_to_array('a,b,c', ','))[2:])[2];
--> 20|2|c

create view middle as select (laps[2:4])[1] as one, (laps[1:3])[2:] as rest, grid[2:3][1:1] as cells from run;
--> CREATE VIEW

select * from middle;
--> 20|{20,30}|{{4},{7}}

select replace(pg_get_viewdef('middle'), e'\n', ' ');
-->  SELECT (run.laps[2:4])[1] AS one,     (run.laps[1:3])[2:] AS rest,     run.grid[2:3][1:1] AS cells    FROM run;

-- Also run with partitions.
create table kept (a int[] check ((a[2:3])[1] > 0), b int generated always as ((a[2:])[2]) stored);
--> CREATE TABLE

create index on kept (((a[2:3])[2]));
--> CREATE INDEX

insert into kept values ('{-1,2,3}') returning b;
--> 3

insert into kept values ('{1,-2,3}');
--! 23514 new row for relation "kept" violates check constraint "kept_a_check"
--. DETAIL: Failing row contains ({1,-2,3}, 3).

select b from kept where (a[2:3])[2] = 3;
--> 3

create function second(a int[]) returns int language plpgsql as $$ begin return (a[2:])[1]; end $$;
--> CREATE FUNCTION

select second(laps) from run;
--> 20

update run set laps = (laps[1:3])[2:3] returning laps;
--> {20,30}

update run set laps[1:1] = (laps[2:2])[1:1] returning laps;
--> {30,30}

-- Also run with partitions.
create table null_slices (a int[]);
--> CREATE TABLE

insert into null_slices values (null), ('{1}');
--> INSERT 0 2

update null_slices set a[2:3] = null::int[] returning a;
--> {}
--> {1}

SELECT ('1 2 3'::int2vector)[0:1], pg_typeof(('1 2 3'::int2vector)[0:1]), ('7 8 9'::oidvector)[1:], (('1 2 3'::int2vector)[1:2])[1];
--> {1,2}|smallint[]|{8,9}|2

-- A NULL bound gives NULL.
select (array[1, 2, 3])[null:2], (array[1, 2, 3])[1:null], (array[1, 2, 3])[null::int:], (array[[1, 2], [3, 4]])[null][1:2];
--> -|-|-|-

select a[n:2], a[:n], a[null:n] from (values (array[1, 2, 3], null::int), (array[4, 5], 1)) v (a, n);
--> -|-|-
--> {4,5}|{4}|-
