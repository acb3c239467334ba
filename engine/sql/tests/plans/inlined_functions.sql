-- The caller's conditions and the arguments reach the indexes of a function's tables.
create function orders_of(c int) returns setof orders stable language sql as 'select * from orders where c is null or courier = c';

explain (costs off) select state from orders_of(null) where id = 7;
--> Index Scan using orders_pkey on orders
-->   Index Cond: (id = 7)

explain (costs off) select state from orders_of(14);
--> Index Scan using orders_courier_idx on orders
-->   Index Cond: (courier = 14)

-- A lateral call becomes a join.
create function placed_at(p int) returns setof orders stable language sql as 'select * from orders where placed = p';

explain (costs off) select o.state from customers c, placed_at(c.id) o;
--> Hash Join
-->   Hash Cond: (orders.placed = c.id)
-->   Adaptive: Nested Loop
-->   ->  Seq Scan on orders
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)
-->   ->  Seq Scan on customers c

-- The body of a scalar function is an index condition.
create function same(a int, b int) returns bool strict language sql as 'select a = b';

explain (costs off) select state from orders where same(id, 7);
--> Index Scan using orders_pkey on orders
-->   Index Cond: (id = 7)
