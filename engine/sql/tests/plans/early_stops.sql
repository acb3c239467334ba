-- A condition that most rows meet is checked in the order of the key, and a selective one uses its own index.
explain (costs off) select id from orders where state = 'paid' order by id desc limit 5;
--> Limit
-->   ->  Index Scan Backward using orders_pkey on orders
-->         Filter: (state = 'paid'::text)

explain (costs off) select id from orders where courier = 14 order by id desc limit 2;
--> Limit
-->   ->  Sort
-->         Sort Key: id DESC
-->         ->  Index Scan using orders_courier_idx on orders
-->               Index Cond: (courier = 14)

explain (costs off) select o.id, c.mail from orders o join customers c on c.id = o.customer order by o.id desc limit 5;
--> Limit
-->   ->  Nested Loop
-->         ->  Index Scan Backward using orders_pkey on orders o
-->         ->  Index Scan using customers_pkey on customers c
-->               Index Cond: (id = $outer1)

explain (costs off) select o.id, c.mail from orders o left join customers c on c.id = o.customer order by o.id limit 5;
--> Limit
-->   ->  Nested Loop Left Join
-->         ->  Index Scan using orders_pkey on orders o
-->         ->  Index Scan using customers_pkey on customers c
-->               Index Cond: (id = $outer1)

explain (costs off) select id from orders o where not exists (select from parcels p where p.of_order = o.id) order by id limit 5;
--> Limit
-->   ->  Nested Loop Anti Join
-->         ->  Index Only Scan using orders_pkey on orders o
-->         ->  Index Only Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)

-- A selective condition on the other table leads the join.
explain (costs off) select o.id from orders o join customers c on c.id = o.customer where c.mail = 'c7@example.org' order by o.id limit 5;
--> Limit
-->   ->  Sort
-->         Sort Key: o.id
-->         ->  Hash Join
-->               Hash Cond: (c.id = o.customer)
-->               Adaptive: Nested Loop
-->               ->  Index Scan using customers_mail_key on customers c
-->                     Index Cond: (mail = 'c7@example.org')
-->               ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->                     Index Cond: (customer = $outer1)
-->               ->  Seq Scan on orders o

explain (costs off) select id from orders order by courier, id desc limit 5;
--> Limit
-->   ->  Incremental Sort
-->         Sort Key: courier, id DESC
-->         Presorted Key: courier
-->         ->  Index Scan using orders_courier_idx on orders

explain (costs off) select customer, count(*) from orders group by customer order by customer limit 5;
--> Limit
-->   ->  GroupAggregate
-->         Group Key: customer
-->         Presorted Key: customer
-->         ->  Index Only Scan using orders_customer_placed_id_idx on orders

explain (costs off) select distinct c.id from customers c left join orders o on o.customer = c.id order by c.id limit 5;
--> Limit
-->   ->  Unique
-->         Presorted Key: c.id
-->         ->  Nested Loop Left Join
-->               ->  Index Only Scan using customers_pkey on customers c
-->               ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->                     Index Cond: (customer = $outer1)

explain (costs off) select id from customers order by upper(mail) limit 5;
--> Limit
-->   ->  Index Scan using customers_upper_idx on customers

-- A sort key that a condition fixes needs no sort.
explain (costs off) select id from orders where customer = 7 order by customer, placed, id;
--> Index Only Scan using orders_customer_placed_id_idx on orders
-->   Index Cond: (customer = 7)

explain (costs off) select at from events order by at desc limit 5;
--> Limit
-->   ->  Merge Append
-->         Sort Key: events.at DESC
-->         ->  Index Only Scan Backward using events_1_pkey on events_1 events
-->         ->  Index Only Scan Backward using events_2_pkey on events_2 events

explain (costs off) select max(at) from events;
--> Aggregate
-->   ->  Limit
-->         ->  Merge Append
-->               Sort Key: events.at DESC
-->               ->  Index Only Scan Backward using events_1_pkey on events_1 events
-->                     Index Cond: (at IS NOT NULL)
-->               ->  Index Only Scan Backward using events_2_pkey on events_2 events
-->                     Index Cond: (at IS NOT NULL)

explain (costs off) select id from (select id from orders union all select at from events) u order by id limit 5;
--> Limit
-->   ->  Merge Append
-->         Sort Key: orders.id
-->         ->  Index Only Scan using orders_pkey on orders
-->         ->  Merge Append
-->               Sort Key: events.at
-->               ->  Index Only Scan using events_1_pkey on events_1 events
-->               ->  Index Only Scan using events_2_pkey on events_2 events

-- A subquery is assumed to have few values.
explain (costs off) select id from orders where courier in (select id from customers where country = 'k1') order by id limit 5;
--> Limit
-->   ->  Sort
-->         Sort Key: id
-->         ->  Index Scan using orders_courier_idx on orders
-->               Index Cond: (courier IN (SubPlan 0))
-->               Fallback: Index Scan using orders_pkey
-->               Filter: (courier IN (SubPlan 0))
-->   SubPlan 0
-->     ->  Seq Scan on customers
-->           Filter: (country = 'k1'::text)

explain (costs off) select min(id) from orders where state = 'paid';
--> Aggregate
-->   ->  Limit
-->         ->  Index Scan using orders_pkey on orders
-->               Index Cond: (id IS NOT NULL)
-->               Filter: (state = 'paid'::text)

explain (costs off) select distinct on (customer) id from orders order by customer, placed desc, id limit 2;
--> Limit
-->   ->  Unique
-->         ->  Incremental Sort
-->               Sort Key: customer, placed DESC, id
-->               Presorted Key: customer
-->               ->  Index Only Scan using orders_customer_placed_id_idx on orders

-- Each of few states contributes only its first rows, however many it has.
explain (costs off) select o.id, s.label from orders o join states s on s.name = o.state where s.label = 'Paid' order by o.shipped limit 1 offset 1;
--> Limit
-->   ->  Sort
-->         Sort Key: o.shipped
-->         ->  Nested Loop
-->               ->  Seq Scan on states s
-->                     Filter: (label = 'Paid'::text)
-->               ->  Limit
-->                     ->  Index Scan using orders_state_shipped_idx on orders o
-->                           Index Cond: (state = $outer1)

explain (costs off) select o.id from states s, orders o where s.name = o.state and s.label in ('New', 'Sent') and o.courier <> length(s.label) order by o.shipped limit 2;
--> Limit
-->   ->  Sort
-->         Sort Key: o.shipped
-->         ->  Nested Loop
-->               ->  Seq Scan on states s
-->                     Filter: (label = ANY ('{New,Sent}'::text[]))
-->               ->  Limit
-->                     ->  Index Scan using orders_state_shipped_idx on orders o
-->                           Index Cond: (state = $outer1)
-->                           Filter: (courier <> length($outer2))
