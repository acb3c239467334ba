-- A condition that rejects NULL makes a left join an inner join, which moves before the other left join.
explain (costs off) select o.id, p.weight from orders o left join parcels p on p.of_order = o.id left join customers c on c.id = o.customer where c.mail = 'c7@example.org';
--> Hash Left Join
-->   Hash Cond: (o.id = p.of_order)
-->   Adaptive: Nested Loop
-->   ->  Hash Join
-->         Hash Cond: (c.id = o.customer)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using customers_mail_key on customers c
-->               Index Cond: (mail = 'c7@example.org')
-->         ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->               Index Cond: (customer = $outer1)
-->         ->  Seq Scan on orders o
-->   ->  Index Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = $outer1)
-->   ->  Seq Scan on parcels p

explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where p.weight is null and o.courier = 7;
--> Filter
-->   Filter: (p.weight IS NULL)
-->   ->  Hash Left Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using orders_courier_idx on orders o
-->               Index Cond: (courier = 7)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

explain (costs off) select o.id from orders o full join parcels p on p.of_order = o.id where o.courier = 14 and p.weight >= 0;
--> Hash Join
-->   Hash Cond: (o.id = p.of_order)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using orders_courier_idx on orders o
-->         Index Cond: (courier = 14)
-->   ->  Index Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = $outer1)
-->         Filter: (weight >= 0)
-->   ->  Seq Scan on parcels p
-->         Filter: (weight >= 0)

-- An unused left join is removed only if it matches at most one row.
explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id left join customers c on c.id = o.customer where o.id = 7;
--> Index Only Scan using orders_pkey on orders o
-->   Index Cond: (id = 7)

explain (costs off) select c.id from customers c left join orders o on o.customer = c.id where c.id = 7;
--> Hash Left Join
-->   Hash Cond: (c.id = o.customer)
-->   Adaptive: Nested Loop
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id = 7)
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->         Index Cond: (customer = $outer1)
-->   ->  Seq Scan on orders o

-- A selective subquery drives the join.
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

explain (costs off) select id from orders where (customer, placed) in (select id, 1 from customers where mail = 'c7@example.org');
--> Hash Join
-->   Hash Cond: (customers.id = orders.customer)
-->   Adaptive: Nested Loop
-->   ->  HashAggregate
-->         ->  Index Scan using customers_mail_key on customers
-->               Index Cond: (mail = 'c7@example.org')
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders
-->         Index Cond: (customer = $outer1 AND placed = 1)
-->   ->  Seq Scan on orders
-->         Filter: (placed = 1)

explain (costs off) select id from orders o where o.id = 8 and exists (select from parcels p where p.of_order = o.id);
--> Hash Semi Join
-->   Hash Cond: (o.id = p.of_order)
-->   Adaptive: Nested Loop
-->   ->  Index Only Scan using orders_pkey on orders o
-->         Index Cond: (id = 8)
-->   ->  Index Only Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = $outer1)
-->   ->  Seq Scan on parcels p

explain (costs off) select id from orders o where exists (select from customers c join parcels p on p.of_order = c.id where c.id = o.customer and c.mail = 'c8@example.org');
--> Hash Join
-->   Hash Cond: (c.id = o.customer)
-->   Adaptive: Nested Loop
-->   ->  HashAggregate
-->         ->  Hash Join
-->               Hash Cond: (c.id = p.of_order)
-->               Adaptive: Nested Loop
-->               ->  Index Scan using customers_mail_key on customers c
-->                     Index Cond: (mail = 'c8@example.org')
-->               ->  Index Only Scan using parcels_pkey on parcels p
-->                     Index Cond: (of_order = $outer1)
-->               ->  Seq Scan on parcels p
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->         Index Cond: (customer = $outer1)
-->   ->  Seq Scan on orders o

-- A condition that can fail is not evaluated for rows without a match.
explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where o.id = 2 and 1 / p.weight = 1;
--> Filter
-->   Filter: ((1 / p.weight) = 1)
-->   ->  Hash Left Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Only Scan using orders_pkey on orders o
-->               Index Cond: (id = 2)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

-- A full join whose rows must have a right side becomes a left join with its sides exchanged.
explain (costs off) select p.weight, o.id, o.state from parcels p full join orders o on p.of_order = o.id where o.id in (7, 8);
--> Hash Left Join
-->   Hash Cond: (o.id = p.of_order)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using orders_pkey on orders o
-->         Index Cond: (id IN (7, 8))
-->   ->  Index Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = $outer1)
-->   ->  Seq Scan on parcels p

explain (costs off) select o.id from orders o left join customers c on c.id = o.customer where c.mail = any ('{c7@example.org,c8@example.org}');
--> Hash Join
-->   Hash Cond: (c.id = o.customer)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = ANY ('{c7@example.org,c8@example.org}'))
-->         Fallback: Seq Scan
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->         Index Cond: (customer = $outer1)
-->   ->  Seq Scan on orders o

-- The cost of the driven side is estimated without any of its columns.
explain (costs off) select c.id from customers c left join parcels p on p.of_order < 5 and p.weight = (select min(weight) from parcels q where q.of_order = p.of_order) where exists (select from orders o where o.customer = c.id and o.id = 7);
--> Nested Loop Left Join
-->   ->  Hash Join
-->         Hash Cond: (o.customer = c.id)
-->         Adaptive: Nested Loop
-->         ->  HashAggregate
-->               ->  Index Scan using orders_pkey on orders o
-->                     Index Cond: (id = 7)
-->         ->  Index Only Scan using customers_pkey on customers c
-->               Index Cond: (id = $outer1)
-->         ->  Seq Scan on customers c
-->   ->  Filter
-->         Filter: (p.weight = SubPlan(p.of_order))
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order < 5)
-->         ->  SubPlan
-->               ->  Aggregate
-->                     ->  Index Scan using parcels_pkey on parcels q
-->                           Index Cond: (of_order = $outer1)

explain (costs off) select o.id from orders o left join customers c on c.id = o.customer where c.id = 5 and 10 / length(c.mail) = 0;
--> Filter
-->   Filter: ((10 / length(c.mail)) = 0)
-->   ->  Hash Join
-->         Hash Cond: (c.id = o.customer)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using customers_pkey on customers c
-->               Index Cond: (id = 5)
-->         ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->               Index Cond: (customer = $outer1)
-->         ->  Seq Scan on orders o

-- A subquery computes the join key once for each customer.
explain (costs off) select o.courier from customers c left join orders o on o.id = (select max(id) from orders x where x.customer = c.id);
--> Hash Left Join
-->   Hash Cond: (SubPlan(c.id) = o.id)
-->   Adaptive: Nested Loop
-->   ->  Seq Scan on customers c
-->         ->  SubPlan
-->               ->  Aggregate
-->                     ->  Index Only Scan using orders_customer_placed_id_idx on orders x
-->                           Index Cond: (customer = $outer1)
-->   ->  Index Scan using orders_pkey on orders o
-->         Index Cond: (id = $outer1)
-->   ->  Seq Scan on orders o

-- A subquery computes the index key before each scan.
explain (costs off) select (select courier from orders o where o.id = (select max(id) from orders x where x.customer = c.id)) from customers c;
--> Seq Scan on customers c
-->   ->  SubPlan
-->         ->  Nested Loop
-->               ->  Result
-->                     ->  SubPlan
-->                           ->  Aggregate
-->                                 ->  Index Only Scan using orders_customer_placed_id_idx on orders x
-->                                       Index Cond: (customer = $outer1)
-->               ->  Index Scan using orders_pkey on orders o
-->                     Index Cond: (id = $outer1)
