set enable_seqscan = off;

explain (costs off) select id from orders where not is_gift;
--> Index Scan using orders_is_gift_idx on orders
-->   Index Cond: (is_gift = false)

set enable_seqscan = on;

set enable_indexscan = off;

explain (costs off) select id from orders where courier = 14;
--> Bitmap Heap Scan on orders
-->   Filter: (courier = 14)
-->   ->  Bitmap Index Scan on orders_courier_idx
-->         Index Cond: (courier = 14)

set enable_indexscan = on;

set enable_bitmapscan = off;

explain (costs off) select id from orders where customer = 7 or courier = 14;
--> Seq Scan on orders
-->   Filter: ((customer = 7) OR (courier = 14))

set enable_bitmapscan = on;

set enable_tidscan = off;

explain (costs off) select id from orders where ctid = (select ctid from orders where id = 7);
--> Filter
-->   Filter: (#8 = $0sub)
-->   ->  Seq Scan on orders
-->   SubPlan 0
-->     ->  Index Only Scan using orders_pkey on orders
-->           Index Cond: (id = 7)

set enable_tidscan = on;

set enable_sort = off;

explain (costs off) select id from orders order by courier, id;
--> Incremental Sort
-->   Sort Key: courier, id
-->   Presorted Key: courier
-->   ->  Index Scan using orders_courier_idx on orders

set enable_sort = on;

set enable_incremental_sort = off;

explain (costs off) select id from orders order by courier, id limit 3;
--> Limit
-->   ->  Sort
-->         Sort Key: courier, id
-->         ->  Seq Scan on orders

set enable_incremental_sort = on;

set enable_hashjoin = off;

explain (costs off) select o.id from orders o join customers c on c.id = o.customer where o.courier = 14;
--> Nested Loop
-->   ->  Index Scan using orders_courier_idx on orders o
-->         Index Cond: (courier = 14)
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)

set enable_hashjoin = on;

set enable_nestloop = off;

explain (costs off) select o.id from orders o join customers c on c.id = o.customer where o.courier = 14;
--> Hash Join
-->   Hash Cond: (o.customer = c.id)
-->   ->  Index Scan using orders_courier_idx on orders o
-->         Index Cond: (courier = 14)
-->   ->  Seq Scan on customers c

set enable_nestloop = on;

set enable_partition_pruning = off;

explain (costs off) select at from events where at = 7;
--> Append
-->   ->  Index Only Scan using events_1_pkey on events_1 events
-->         Index Cond: (at = 7)
-->   ->  Index Only Scan using events_2_pkey on events_2 events
-->         Index Cond: (at = 7)

set enable_partition_pruning = on;

set enable_indexonlyscan = off;

explain (costs off) select id from orders where id = 14;
--> Index Scan using orders_pkey on orders
-->   Index Cond: (id = 14)
