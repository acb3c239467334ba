-- An OR over several indexes reads each of them.
explain (costs off) select id from orders where customer = 7 or courier = 14;
--> Bitmap Heap Scan on orders
-->   Filter: ((customer = 7) OR (courier = 14))
-->   ->  BitmapOr
-->         ->  Bitmap Index Scan on orders_customer_placed_id_idx
-->               Index Cond: (customer = 7)
-->         ->  Bitmap Index Scan on orders_courier_idx
-->               Index Cond: (courier = 14)

explain (costs off) update orders set state = 'paid' where id = 7 or courier in (14, 21);
--> Update on orders
-->   ->  Bitmap Heap Scan on orders
-->         Filter: ((id = 7) OR (courier = ANY ('{14,21}'::integer[])))
-->         ->  BitmapOr
-->               ->  Bitmap Index Scan on orders_pkey
-->                     Index Cond: (id = 7)
-->               ->  Bitmap Index Scan on orders_courier_idx
-->                     Index Cond: (courier IN (14, 21))

-- A branch without an index needs the whole table.
explain (costs off) select id from orders where customer = 7 or placed + 1 = 14;
--> Seq Scan on orders
-->   Filter: ((customer = 7) OR ((placed + 1) = 14))

-- A constant operand is computed once, unless it fails.
-- The query fails with 22012
explain (costs off) select id from orders where placed + 1 = abs(7 - 21) or placed + 2 = 1 / 0;
--> Seq Scan on orders
-->   Filter: (((placed + 1) = 14) OR ((placed + 2) = (1 / 0)))

-- An OR within one index keeps its order.
explain (costs off) select customer from orders where customer = 7 or customer in (9, 8) order by customer;
--> Index Only Scan using orders_customer_placed_id_idx on orders
-->   Index Cond: ((customer = 7) OR (customer IN (9, 8)))
-->   Filter: ((customer = 7) OR (customer = ANY ('{9,8}'::integer[])))

explain (costs off) select id from orders where (customer, placed) in ((7, 1), (8, 101));
--> Index Only Scan using orders_customer_placed_id_idx on orders
-->   Index Cond: ((customer = 7 AND placed = 1) OR (customer = 8 AND placed = 101))
-->   Filter: (((customer = 7) AND (placed = 1)) OR ((customer = 8) AND (placed = 101)))

explain (costs off) select id from orders where customer = 7 and (placed, id) < (501, 2007) order by placed desc, id desc limit 3;
--> Limit
-->   ->  Index Only Scan Backward using orders_customer_placed_id_idx on orders
-->         Index Cond: ((customer = 7 AND placed < 501) OR (customer = 7 AND placed = 501 AND id < 2007))
-->         Filter: ((placed < 501) OR ((placed = 501) AND (id < 2007)))

explain (costs off) select id from orders where customer in (7, 8) and placed in (1, 101);
--> Index Only Scan using orders_customer_placed_id_idx on orders
-->   Index Cond: (customer IN (7, 8) AND placed IN (1, 101))

explain (costs off) select id from orders where state = 'paid' and shipped is null;
--> Index Scan using orders_state_shipped_idx on orders
-->   Index Cond: (state = 'paid' AND shipped IS NULL)

explain (costs off) select id from orders where is_gift;
--> Index Scan using orders_is_gift_idx on orders
-->   Index Cond: (is_gift = true)

explain (costs off) select id from orders where not is_gift;
--> Seq Scan on orders
-->   Filter: (NOT is_gift)

-- A skip scan needs a first column with few values.
explain (costs off) select id from orders where shipped = 77;
--> Index Scan using orders_state_shipped_idx on orders
-->   Skip Key: state
-->   Index Cond: (shipped = 77)

explain (costs off) select id from orders where placed = 77;
--> Seq Scan on orders
-->   Filter: (placed = 77)

explain (costs off) select id from customers where starts_with(mail, 'c12');
--> Index Scan using customers_mail_key on customers
-->   Index Cond: (mail >= 'c12' AND mail < 'c13')
-->   Filter: starts_with(mail, 'c12')

explain (costs off) select id from customers where mail like 'c1' || '2%';
--> Index Scan using customers_mail_key on customers
-->   Index Cond: (mail >= 'c12' AND mail < 'c13')
-->   Filter: (mail ~~ 'c12%'::text)

explain (costs off) select id from orders where ctid in (select ctid from orders where courier = 14);
--> Filter
-->   Filter: (#8 IN (SubPlan 0))
-->   ->  Tid Scan on orders
-->         TID Cond: (ctid IN (SubPlan 0))
-->   SubPlan 0
-->     ->  Index Only Scan using orders_courier_idx on orders
-->           Index Cond: (courier = 14)

explain (costs off) delete from orders where ctid = any (array(select ctid from orders where courier = 14));
--> Delete on orders
-->   ->  Filter
-->         Filter: (#8 = ANY ($0sub))
-->         ->  Tid Scan on orders
-->               TID Cond: (ctid = ANY ($0sub))
-->   SubPlan 0
-->     ->  Index Only Scan using orders_courier_idx on orders
-->           Index Cond: (courier = 14)

create view paid with (security_barrier) as select * from orders where state = 'paid';

-- Lists and NULL tests leak nothing, so they may pass a security barrier.
explain (costs off) select id from paid where id in (1, 4);
--> Index Scan using orders_pkey on orders
-->   Index Cond: (id IN (1, 4))
-->   Filter: (state = 'paid'::text)

-- A regular expression with a literal start is a range.
explain (costs off) select id from customers where mail ~ '^c123?@';
--> Index Scan using customers_mail_key on customers
-->   Index Cond: (mail >= 'c12' AND mail < 'c13')
-->   Filter: (mail ~ '^c123?@'::text)

explain (costs off) select id from customers where mail ~ '^c12@|^c7@';
--> Seq Scan on customers
-->   Filter: (mail ~ '^c12@|^c7@'::text)

create index unsent on orders (placed) where state in ('new', 'paid');

explain (costs off) select id from orders where state = 'paid' and placed = 7;
--> Index Scan using unsent on orders
-->   Index Cond: (placed = 7)
-->   Filter: (state = 'paid'::text)

explain (costs off) select id from orders where state = any ('{paid,new}') and placed = 7;
--> Index Scan using unsent on orders
-->   Index Cond: (placed = 7)

explain (costs off) select id from orders where state in ('paid', 'sent') and placed = 7;
--> Seq Scan on orders
-->   Filter: ((state = ANY ('{paid,sent}'::text[])) AND (placed = 7))

-- A routine that is not inlined can supply a key, or be one.
create table pages (id int primary key, title text);

create function slug(title text) returns text immutable language plpgsql as 'begin return lower(title); end';

create function last_page() returns int stable language sql as 'select max(id) from pages';

create index on pages (slug(title));

insert into pages values (1, 'Home'), (2, 'About');

explain (costs off) select * from pages where id = last_page();
--> Index Scan using pages_pkey on pages
-->   Index Cond: (id = last_page())

explain (costs off) select * from pages where slug(title) = slug('Home');
--> Index Scan using pages_slug_idx on pages
-->   Index Cond: (slug(title) = slug('Home'))

explain (costs off) select * from pages order by slug(title) limit 1;
--> Limit
-->   ->  Index Scan using pages_slug_idx on pages

explain (costs off) select * from pages a join pages b using (id) where slug(a.title) = 'home';
--> Hash Join
-->   Hash Cond: (a.id = b.id)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using pages_slug_idx on pages a
-->         Index Cond: (slug(title) = 'home')
-->   ->  Index Scan using pages_pkey on pages b
-->         Index Cond: (id = $outer1)
-->   ->  Seq Scan on pages b

explain (costs off) delete from pages where slug(title) = 'home';
--> Delete on pages
-->   ->  Index Scan using pages_slug_idx on pages
-->         Index Cond: (slug(title) = 'home')
