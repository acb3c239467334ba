-- Each query is planned with its rewrite, and then without it.
explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where o.id = 7;
--> Index Only Scan using orders_pkey on orders o
-->   Index Cond: (id = 7)

explain (costs off) select id from (select id, row_number() over (order by id desc) as n from orders) x where n <= 3;
--> Filter
-->   Filter: (#8 <= 3)
-->   ->  WindowAgg
-->         ->  Limit
-->               ->  Index Only Scan Backward using orders_pkey on orders

explain (costs off) select id from (select id, rank() over (order by courier) as n from orders) x where n < 3 order by id;
--> Sort
-->   Sort Key: id
-->   ->  Filter
-->         Filter: (#8 < 3)
-->         ->  WindowAgg
-->               ->  Limit
-->                     ->  Index Scan using orders_courier_idx on orders

explain (costs off) select max(courier) from orders;
--> Aggregate
-->   ->  Limit
-->         ->  Index Only Scan Backward using orders_courier_idx on orders
-->               Index Cond: (courier IS NOT NULL)

explain (costs off) select id from orders o where exists (select from customers c where c.id = o.customer and c.mail = 'c7@example.org');
--> Hash Join
-->   Hash Cond: (c.id = o.customer)
-->   Adaptive: Nested Loop
-->   ->  HashAggregate
-->         ->  Index Scan using customers_mail_key on customers c
-->               Index Cond: (mail = 'c7@example.org')
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->         Index Cond: (customer = $outer1)
-->   ->  Seq Scan on orders o

set sextant.debug_skip_rewrites = 'remove_left_join, limit_window, min_max, drive_semi_join';

explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where o.id = 7;
--> Hash Left Join
-->   Hash Cond: (o.id = p.of_order)
-->   Adaptive: Nested Loop
-->   ->  Index Only Scan using orders_pkey on orders o
-->         Index Cond: (id = 7)
-->   ->  Index Only Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = $outer1)
-->   ->  Seq Scan on parcels p

explain (costs off) select id from (select id, row_number() over (order by id desc) as n from orders) x where n <= 3;
--> Filter
-->   Filter: (#2 <= 3)
-->   ->  WindowAgg
-->         ->  Index Only Scan Backward using orders_pkey on orders

explain (costs off) select max(courier) from orders;
--> Aggregate
-->   ->  Seq Scan on orders

explain (costs off) select id from orders o where exists (select from customers c where c.id = o.customer and c.mail = 'c7@example.org');
--> Hash Semi Join
-->   Hash Cond: (o.customer = c.id)
-->   Adaptive: Nested Loop
-->   ->  Seq Scan on orders o
-->   ->  Index Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)
-->         Filter: (mail = 'c7@example.org'::text)
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = 'c7@example.org')

set sextant.debug_skip_rewrites = 'join_subquery, reduce_outer_joins';

explain (costs off) select id from orders o where o.id = 8 and exists (select from parcels p where p.of_order = o.id);
--> Filter
-->   Filter: SubPlan(id)
-->   ->  Index Only Scan using orders_pkey on orders o
-->         Index Cond: (id = 8)
-->   ->  SubPlan
-->         ->  Index Only Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)

explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where p.weight = 1 and o.id = 2;
--> Filter
-->   Filter: (p.weight = 1)
-->   ->  Hash Left Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Only Scan using orders_pkey on orders o
-->               Index Cond: (id = 2)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

set sextant.debug_skip_rewrites = '';

-- A window function that reads later rows prevents the limit.
explain (costs off) select id, total from (select id, row_number() over (order by id) as n, lead(id) over (order by id) as total from orders) x where n <= 3;
--> Filter
-->   Filter: (#2 <= 3)
-->   ->  WindowAgg
-->         ->  Index Only Scan using orders_pkey on orders
