-- Tenant 1 has a third of the rows, and each other tenant has about seven.
create table tickets (id int primary key, tenant int, title text);

insert into tickets select n, case when n % 3 = 0 then 1 else 2 + n % 601 end, 't' || n from generate_series(1, 6000) n;

create index on tickets (tenant);

analyze tickets;

explain (costs off) select title from tickets where tenant = (select 1) order by id desc limit 5;
--> Limit
-->   ->  Choice
-->         Frequent Key: $0sub
-->         ->  Index Scan Backward using tickets_pkey on tickets
-->               Filter: (tenant = $0sub)
-->         ->  Sort
-->               Sort Key: tickets.id DESC
-->               ->  Index Scan using tickets_tenant_idx on tickets
-->                     Index Cond: (tenant = $0sub)
-->   SubPlan 0
-->     ->  Result

explain (costs off) select title from tickets where tenant = (select 9::bigint) order by id desc limit 5;
--> Limit
-->   ->  Choice
-->         Frequent Key: $0sub
-->         ->  Index Scan Backward using tickets_pkey on tickets
-->               Filter: (tenant = $0sub)
-->         ->  Sort
-->               Sort Key: tickets.id DESC
-->               ->  Index Scan using tickets_tenant_idx on tickets
-->                     Index Cond: (tenant = $0sub)
-->   SubPlan 0
-->     ->  Result

explain (costs off) select c.id, (select max(t.id) from tickets t where t.tenant = c.id) from customers c where c.id <= 3;
--> Index Only Scan using customers_pkey on customers c
-->   Index Cond: (id <= 3)
-->   ->  SubPlan
-->         ->  Choice
-->               Frequent Key: $outer1
-->               ->  Aggregate
-->                     ->  Limit
-->                           ->  Index Scan Backward using tickets_pkey on tickets t
-->                                 Index Cond: (id IS NOT NULL)
-->                                 Filter: (tenant = $outer1)
-->               ->  Aggregate
-->                     ->  Index Scan using tickets_tenant_idx on tickets t
-->                           Index Cond: (tenant = $outer1)

explain (costs off) select c.id, t.title from customers c, lateral (select title from tickets where tenant = c.id order by id limit 2) t where c.id <= 3;
--> Nested Loop
-->   ->  Index Only Scan using customers_pkey on customers c
-->         Index Cond: (id <= 3)
-->   ->  Limit
-->         ->  Choice
-->               Frequent Key: $outer1
-->               ->  Index Scan using tickets_pkey on tickets
-->                     Filter: (tenant = $outer1)
-->               ->  Sort
-->                     Sort Key: tickets.id
-->                     ->  Index Scan using tickets_tenant_idx on tickets
-->                           Index Cond: (tenant = $outer1)

-- A short range is read instead of looking up a value that may be frequent.
explain (costs off) select t.title from tickets t join customers c on c.id = t.tenant where c.mail = 'c1@example.org' and t.id < 100;
--> Hash Join
-->   Hash Cond: (c.id = t.tenant)
-->   ->  Index Scan using customers_mail_key on customers c
-->         Index Cond: (mail = 'c1@example.org')
-->   ->  Index Scan using tickets_pkey on tickets t
-->         Index Cond: (id < 100)
