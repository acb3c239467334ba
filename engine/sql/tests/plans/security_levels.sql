create role clerk;

grant all on customers, orders, events to clerk;

alter table customers enable row level security;

create policy of_country on customers using (country = current_setting('app.country'));

alter table events enable row level security;

create policy early on events using (of_order < 3000);

create view gifts with (security_barrier) as select o.id, o.placed, 1000 / o.shipped as speed from orders o join parcels p on p.of_order = o.id where o.is_gift;

create function is_small(id int) returns bool language plpgsql stable leakproof as 'begin return id < 600; end';

grant select on gifts to clerk;

set app.country = 'k1';

set role clerk;

-- Leakproof conditions share the scan with the policy, and use its indexes.
explain (costs off) select mail from customers where id = 8;

explain (costs off) select id from customers where mail ^@ 'c8@' for update;

explain (costs off) update customers set mail = null where id in (1, 8);

explain (costs off) select c.mail from orders o join customers c on c.id = o.customer where o.id = 7;

-- Any other condition follows in a node of its own.
explain (costs off) select id from customers where upper(mail) = 'C8@EXAMPLE.ORG';

explain (costs off) select id from customers where id < 10 and mail like 'c8%' for update;

explain (costs off) delete from customers where id = 8 and mail like 'c8%';

-- A leakproof condition enters a barrier view, unless its column is computed by an operation that can fail.
explain (costs off) select placed from gifts where id = 500 and speed = 2;

explain (costs off) select placed from gifts where is_small(id) and id % 4 = 0;

explain (costs off) select of_order from events where at = 7 and of_order % 2 = 0;
