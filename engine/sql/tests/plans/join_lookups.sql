explain (costs off) select o.id, e.at from orders o join events e on e.of_order = o.id where o.courier = 14;
--> Hash Join
-->   Hash Cond: (o.id = #2)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using orders_courier_idx on orders o
-->         Index Cond: (courier = 14)
-->   ->  Append
-->         ->  Index Scan using events_1_of_order_idx on events_1 e
-->               Index Cond: (of_order = $outer1)
-->         ->  Index Scan using events_2_of_order_idx on events_2 e
-->               Index Cond: (of_order = $outer1)
-->   ->  Append
-->         ->  Seq Scan on events_1 e
-->         ->  Seq Scan on events_2 e

explain (costs off) select c.id, u.id from customers c join (select id from orders union all select of_order from parcels) u on u.id = c.id where c.mail = 'c8@example.org';
--> Hash Join
-->   Hash Cond: (c.id = #1)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = 'c8@example.org')
-->   ->  Append
-->         ->  Index Only Scan using orders_pkey on orders
-->               Index Cond: (id = $outer1)
-->         ->  Index Only Scan using parcels_pkey on parcels
-->               Index Cond: (of_order = $outer1)
-->   ->  Append
-->         ->  Seq Scan on orders
-->         ->  Seq Scan on parcels

explain (costs off) select c.id, n.count from customers c left join (select customer, count(*) from orders group by customer) n on n.customer = c.id where c.mail = 'c8@example.org';
--> Hash Left Join
-->   Hash Cond: (c.id = orders.customer)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = 'c8@example.org')
-->   ->  HashAggregate
-->         Group Key: orders.customer
-->         ->  Index Only Scan using orders_customer_placed_id_idx on orders
-->               Index Cond: (customer = $outer1)
-->   ->  HashAggregate
-->         Group Key: orders.customer
-->         ->  Seq Scan on orders

explain (costs off) select c.id, o.id, p.weight from customers c left join (orders o left join parcels p on p.of_order = o.id) on o.customer = c.id where c.mail = 'c9@example.org';
--> Hash Left Join
-->   Hash Cond: (c.id = o.customer)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = 'c9@example.org')
-->   ->  Hash Left Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Only Scan using orders_customer_placed_id_idx on orders o
-->               Index Cond: (customer = $outer1)
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p
-->   ->  Hash Left Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Seq Scan on orders o
-->         ->  Index Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

explain (costs off) select c.id from orders o join customers c on upper(c.mail) = 'C' || o.id || '@EXAMPLE.ORG' where o.id = 8;
--> Hash Join
-->   Hash Cond: ((('C' || (o.id)::text) || '@EXAMPLE.ORG') = upper(c.mail))
-->   Adaptive: Nested Loop
-->   ->  Index Only Scan using orders_pkey on orders o
-->         Index Cond: (id = 8)
-->   ->  Index Scan using customers_upper_idx on customers c
-->         Index Cond: (upper(mail) = (('C' || ($outer1)::text) || '@EXAMPLE.ORG'))
-->   ->  Seq Scan on customers c

explain (costs off) select o.id from parcels p join orders o on o.id between p.of_order and p.of_order + 1 where p.of_order = 8;
--> Nested Loop
-->   ->  Index Only Scan using parcels_pkey on parcels p
-->         Index Cond: (of_order = 8)
-->   ->  Index Only Scan using orders_pkey on orders o
-->         Index Cond: (id >= $outer1 AND id <= ($outer1 + 1))

explain (costs off) select o.id from customers c join orders o on o.customer = c.id or o.courier = c.id where c.id = 7;
--> Nested Loop
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id = 7)
-->   ->  Bitmap Heap Scan on orders o
-->         Filter: ((customer = $outer1) OR (courier = $outer1))
-->         ->  BitmapOr
-->               ->  Bitmap Index Scan on orders_customer_placed_id_idx
-->                     Index Cond: (customer = $outer1)
-->               ->  Bitmap Index Scan on orders_courier_idx
-->                     Index Cond: (courier = $outer1)

-- A large IN subquery is not read whole.
explain (costs off) select id from customers where mail = 'c8@example.org' and id in (select distinct customer from orders);
--> Hash Semi Join
-->   Hash Cond: (customers.id = orders.customer)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using customers_mail_key on customers
-->         Index Cond: (mail = 'c8@example.org')
-->   ->  Index Only Scan using orders_customer_placed_id_idx on orders
-->         Index Cond: (customer = $outer1)
-->   ->  Seq Scan on orders

explain (costs off) select c.id from unnest(array['C8@example.org']) m join customers c on upper(c.mail) = upper(m);
--> Hash Join
-->   Hash Cond: (upper(#1) = upper(c.mail))
-->   Adaptive: Nested Loop
-->   ->  Function Scan on unnest
-->   ->  Index Scan using customers_upper_idx on customers c
-->         Index Cond: (upper(mail) = upper($outer1))
-->   ->  Seq Scan on customers c

-- The key of a join is not evaluated if the other side has no rows.
create table nobody (id int);

select count(*) from customers c where exists (select from nobody where id = c.mail::int);
