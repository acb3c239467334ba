-- A CTE with one reader joins the group of its query.
explain (costs off) with placed as (select o.id, c.mail from orders o join customers c on c.id = o.customer) select mail from placed join parcels p on p.of_order = placed.id where p.of_order = 8;
--> Hash Join
-->   Hash Cond: (o.customer = c.id)
-->   Adaptive: Nested Loop
-->   ->  Hash Join
-->         Hash Cond: (p.of_order = o.id)
-->         Adaptive: Nested Loop
-->         ->  Index Only Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = 8)
-->         ->  Index Scan using orders_pkey on orders o
-->               Index Cond: (id = $outer1)
-->         ->  Seq Scan on orders o
-->   ->  Index Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)
-->   ->  Seq Scan on customers c

-- A window that nothing reads does not hold up a condition.
explain (costs off) select id from (select id, sum(placed) over (order by courier) from orders) x where id = 7;
--> Sort
-->   Sort Key: courier
-->   ->  Index Scan using orders_pkey on orders
-->         Index Cond: (id = 7)

-- A condition passes a grouping, DISTINCT and UNION ALL, and removes the branch that it contradicts.
explain (costs off) select n from (select customer, kind, count(*) as n from (select distinct customer, 1 as kind from orders union all select id, 2 from customers) u group by 1, 2) g where customer = 7 and kind = 2;
--> HashAggregate
-->   Group Key: #1, #2
-->   ->  Append
-->         ->  HashAggregate
-->               ->  Result
-->                     One-Time Filter: false
-->         ->  Index Only Scan using customers_pkey on customers
-->               Index Cond: (id = 7)
-->               Filter: (2 = 2)

-- A join input is rewritten again with the conditions that the join gives it.
explain (costs off) select x.id from states s join (select o.id, o.state, p.weight from orders o left join parcels p on p.of_order = o.id) x on x.state = s.name where x.weight = 3 and x.id < 30;
--> Hash Join
-->   Hash Cond: (o.state = s.name)
-->   Adaptive: Nested Loop
-->   ->  Hash Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using orders_pkey on orders o
-->               Index Cond: (id < 30)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->               Filter: (weight = 3)
-->         ->  Seq Scan on parcels p
-->               Filter: (weight = 3)
-->   ->  Index Only Scan using states_pkey on states s
-->         Index Cond: (name = $outer1)
-->   ->  Seq Scan on states s

explain (costs off) select x.id from states s join (select id, state, row_number() over (order by id) as n from orders) x on x.state = s.name where x.n < 3;
--> Hash Join
-->   Hash Cond: (s.name = orders.state)
-->   ->  Seq Scan on states s
-->   ->  Filter
-->         Filter: (#8 < 3)
-->         ->  WindowAgg
-->               ->  Limit
-->                     ->  Index Scan using orders_pkey on orders

-- A condition that can fail stays above the join that another condition has reduced.
explain (costs off) select o.id from orders o left join parcels p on p.of_order = o.id where p.weight = 3 and 6 / p.weight = 2 and o.id < 30;
--> Filter
-->   Filter: ((6 / p.weight) = 2)
-->   ->  Hash Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Only Scan using orders_pkey on orders o
-->               Index Cond: (id < 30)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->               Filter: (weight = 3)
-->         ->  Seq Scan on parcels p
-->               Filter: (weight = 3)

-- A full join becomes a left join with its sides exchanged, also below another join.
explain (costs off) select c.id from customers c full join orders o on o.customer = c.id left join states s on s.name = o.state where o.id = 7;
--> Hash Left Join
-->   Hash Cond: (o.customer = c.id)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using orders_pkey on orders o
-->         Index Cond: (id = 7)
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)
-->   ->  Seq Scan on customers c

-- Removing a join frees the columns of its condition, so the join below it goes too.
explain (costs off) select p.weight from parcels p left join orders o on o.id = p.of_order left join customers c on c.id = o.customer where p.of_order = 8;
--> Index Scan using parcels_pkey on parcels p
-->   Index Cond: (of_order = 8)

-- The rows of a window are not sorted again by its own keys or by its rank.
explain (costs off) select courier, rank() over (order by courier) as r from orders where state = 'paid' order by r limit 1;
--> Limit
-->   ->  WindowAgg
-->         ->  Index Scan using orders_courier_idx on orders
-->               Filter: (state = 'paid'::text)
