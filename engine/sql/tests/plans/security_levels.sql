create role clerk_k1;

grant all on customers, orders, events to clerk_k1;

alter table customers enable row level security;

create policy of_country on customers using (country = right(current_user, 2));

alter table events enable row level security;

create policy early on events using (of_order < 3000);

create view gifts with (security_barrier) as select o.id, o.placed, 1000 / o.shipped as speed from orders o join parcels p on p.of_order = o.id where o.is_gift;

create function is_small(id int) returns bool language plpgsql stable leakproof as 'begin return id < 600; end';

grant select on gifts to clerk_k1;

set role clerk_k1;

-- Leakproof conditions share the scan with the policy, and use its indexes.
explain (costs off) select mail from customers where id = 8;
--> Index Scan using customers_pkey on customers
-->   Index Cond: (id = 8)
-->   Filter: (country = right(CURRENT_USER, 2))

explain (costs off) select id from customers where mail ^@ 'c8@' for update;
--> Index Scan using customers_mail_key on customers
-->   Index Cond: (mail >= 'c8@' AND mail < 'c8A')
-->   Filter: ((country = right(CURRENT_USER, 2)) AND (mail ^@ 'c8@'::text))

explain (costs off) update customers set mail = null where id in (1, 8);
--> Update on customers
-->   ->  Index Scan using customers_pkey on customers
-->         Index Cond: (id IN (1, 8))
-->         Filter: (country = right(CURRENT_USER, 2))

explain (costs off) select c.mail from orders o join customers c on c.id = o.customer where o.id = 7;
--> Hash Join
-->   Hash Cond: (o.customer = c.id)
-->   Adaptive: Nested Loop
-->   ->  Index Scan using orders_pkey on orders o
-->         Index Cond: (id = 7)
-->   ->  Index Scan using customers_pkey on customers c
-->         Index Cond: (id = $outer1)
-->         Filter: (country = right(CURRENT_USER, 2))
-->   ->  Seq Scan on customers c
-->         Filter: (country = right(CURRENT_USER, 2))

-- Any other condition follows in a node of its own.
explain (costs off) select id from customers where upper(mail) = 'C8@EXAMPLE.ORG';
--> Filter
-->   Filter: (upper(mail) = 'C8@EXAMPLE.ORG'::text)
-->   ->  Seq Scan on customers
-->         Filter: (country = right(CURRENT_USER, 2))

explain (costs off) select id from customers where id < 10 and mail like 'c8%' for update;
--> LockRows
-->   ->  Filter
-->         Filter: (mail ~~ 'c8%'::text)
-->         ->  Index Scan using customers_pkey on customers
-->               Index Cond: (id < 10)
-->               Filter: (country = right(CURRENT_USER, 2))

explain (costs off) delete from customers where id = 8 and mail like 'c8%';
--> Delete on customers
-->   ->  Filter
-->         Filter: (mail ~~ 'c8%'::text)
-->         ->  Index Scan using customers_pkey on customers
-->               Index Cond: (id = 8)
-->               Filter: (country = right(CURRENT_USER, 2))

-- One without columns is evaluated once, so that its error does not depend on a hidden row.
explain (costs off) select id from customers where id = 8 and 8 / length(current_user) > 0;
--> Filter
-->   Filter: ((8 / length(CURRENT_USER)) > 0)
-->   ->  Index Scan using customers_pkey on customers
-->         Index Cond: (id = 8)
-->         Filter: (country = right(CURRENT_USER, 2))

-- A leakproof condition enters a barrier view, unless its column is computed by an operation that can fail.
explain (costs off) select placed from gifts where id = 500 and speed = 2;
--> Filter
-->   Filter: ((1000 / o.shipped) = 2)
-->   ->  Hash Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using orders_pkey on orders o
-->               Index Cond: (id = 500)
-->               Filter: is_gift
-->         ->  Index Only Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

explain (costs off) select placed from gifts where is_small(id) and id % 4 = 0;
--> Filter
-->   Filter: ((o.id % 4) = 0)
-->   ->  Hash Join
-->         Hash Cond: (o.id = p.of_order)
-->         Adaptive: Nested Loop
-->         ->  Index Scan using orders_is_gift_idx on orders o
-->               Index Cond: (is_gift = true)
-->               Filter: is_small(id)
-->         ->  Index Only Scan using parcels_pkey on parcels p
-->               Index Cond: (of_order = $outer1)
-->         ->  Seq Scan on parcels p

explain (costs off) select of_order from events where at = 7 and of_order % 2 = 0;
--> Filter
-->   Filter: ((of_order % 2) = 0)
-->   ->  Index Scan using events_1_pkey on events_1 events
-->         Index Cond: (at = 7)
-->         Filter: (of_order < 3000)

reset role;

create index large on customers (country) where id % 100 = 8;

create function own_mail() returns text language plpgsql stable as 'begin return ''c8@example.org''; end';

create view loud with (security_barrier) as select id, upper(mail) as mail from customers where country <> 'k0';

grant select on loud to clerk_k1;

set role clerk_k1;

-- A condition of any level proves the predicate of a partial index.
explain (costs off) select mail from customers where id % 100 = 8;
--> Filter
-->   Filter: ((id % 100) = 8)
-->   ->  Index Scan using large on customers
-->         Index Cond: (country = right(CURRENT_USER, 2))

-- The leakproof parts of an OR use indexes, and so does a routine that reads no column.
explain (costs off) select mail from customers where id = 1 and mail like 'c%' or id = 8 and mail like '%g';
--> Filter
-->   Filter: (((id = 1) AND (mail ~~ 'c%'::text)) OR ((id = 8) AND (mail ~~ '%g'::text)))
-->   ->  Index Scan using customers_pkey on customers
-->         Index Cond: ((id = 1) OR (id = 8))
-->         Filter: ((country = right(CURRENT_USER, 2)) AND ((id = 1) OR (id = 8)))

explain (costs off) select country from customers where id = 1 or mail = own_mail();
--> Bitmap Heap Scan on customers
-->   Filter: ((country = right(CURRENT_USER, 2)) AND ((id = 1) OR (mail = own_mail())))
-->   ->  BitmapOr
-->         ->  Bitmap Index Scan on customers_pkey
-->               Index Cond: (id = 1)
-->         ->  Bitmap Index Scan on customers_mail_key
-->               Index Cond: (mail = own_mail())

-- An index shows that the expression of a view's column fails for no row.
explain (costs off) select id from loud where mail = 'C8@EXAMPLE.ORG';
--> Index Scan using customers_upper_idx on customers
-->   Index Cond: (upper(mail) = 'C8@EXAMPLE.ORG')
-->   Filter: (country <> 'k0'::text)
