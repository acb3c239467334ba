-- Also run with partitions.
create table tested (id int primary key, a int, b text);
--> CREATE TABLE

insert into tested select n, nullif(n % 23, 0), nullif('k' || n % 5, 'k0') from generate_series(1, 3000) n;
--> INSERT 0 3000

-- Also run with partitions.
create table listed (a int8, b varchar(5));
--> CREATE TABLE

insert into listed select n, 'k' || n % 3 from generate_series(1, 20) n union all values (21, null), (null, 'k4');
--> INSERT 0 22

select (a, b) in (select a, b from listed) as found, count(*) from tested group by 1 order by 1;
--> f|1278
--> t|366
--> -|1356

select (a, b) not in (select a, b from listed where a < 21) as missing, count(*) from tested group by 1 order by 1;
--> f|366
--> t|2034
--> -|600

select (a, b) <> all (select a, b from listed) as missing, count(*) from tested group by 1 order by 1;
--> f|366
--> t|1278
--> -|1356

select count(*) from tested t where id = 1 or (a, b) in (select l.a + t.id % 2, b from listed l);
--> 366

select n, (select count(*) from tested where id < 200 and (id = 1 or (a, b) in (select a + n, b from listed))) from generate_series(0, 2) n order by 1;
--> 0|24
--> 1|25
--> 2|27

with recursive steps (n, hits) as (select 0, 0::int8 union all select n + 1, (select count(*) filter (where (a, b) in (select a + n, b from listed)) from tested where id < 200) from steps where n < 3) select * from steps order by 1;
--> 0|0
--> 1|24
--> 2|24
--> 3|26

select count(*) filter (where a = any ('{1,2}')), count(*) filter (where a <> all ('{1,2}')), count(*) filter (where a <> all ('{}')), count(*) filter (where not a = any ('{1,null}')), count(*) filter (where b = any ('{k1,k9}')) from tested;
--> 262|2608|3000|0|600

create index on tested (id) where b in ('k1', 'k2');
--> CREATE INDEX

create index on tested (a) where b not in ('k1', 'k2');
--> CREATE INDEX

analyze tested;
--> ANALYZE

select count(*) filter (where b = 'k1'), count(*) from tested where id < 50 and b = any ('{k2,k1}');
--> 10|20

select count(*) from tested where id < 50 and b = 'k1';
--> 10

select count(*) from tested where id < 50 and b in ('k1', 'k3');
--> 20

select count(*) from tested where a = 3 and b <> 'k1';
--> 79

select count(*) from tested where a = 3 and b <> all ('{k1,k3,k2}');
--> 26

select count(*) from tested where a = 3 and b <> all ('{}');
--> 131

select count(*) from listed l left join tested t on t.id = l.a where t.id < 4 and 10 / (t.id - 5) < 0;
--> 3

select count(*) from listed l full join tested t on t.id = l.a left join tested u on u.id = t.a + 1 where l.a < 9 and u.id > 3 and 10 / u.id > l.a - 3;
--> 2
