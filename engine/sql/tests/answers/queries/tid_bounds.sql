-- A tid that names no row keeps its value, and can bound a range of rows.
create table t as select generate_series(1, 1000) n;
--> SELECT 1000

select '(0,0)'::tid, '(5,0)'::tid, '(5,300)'::tid, '(5,0)'::tid < '(5,1)', '(5,300)'::tid between '(5,1)' and '(6,0)';
--> (0,0)|(5,0)|(5,300)|t|t

select sum((select count(*) from t where ctid >= format('(%s,0)', b)::tid and ctid < format('(%s,0)', b + 2)::tid))
from generate_series(0, 20, 2) b;
--> 1000
