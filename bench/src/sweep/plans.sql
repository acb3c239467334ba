-- Plan operators, over the tables of schema.sql. lines.rs describes the format.

-- group
-- line: scan_count
select count(*) from orders;
-- line: scan_filter
select count(*) from orders where quantity > 6 and status <> 'done';
-- line: scan_like
select count(*) from orders where note like '%abc%';
-- line: scan_in_list
select count(*) from orders where coupon in (1, 9, 18, 27, 45, 81, 99, 180, 270, 360, 450, 999);
-- line: scan_expressions
select sum(case when status = 'new' then amount * 1.19 else coalesce(coupon, 0) end), max(greatest(quantity,
    nullif(coupon, 9))) from orders;
-- line: scan_row_comparison
select count(*) from orders where (quantity, note) > (6, '8') and coupon is distinct from 9;
-- line: scan_sample
select count(note) from orders tablesample bernoulli (10);
-- line: scan_values
select count(label) from (values {values}) v (id, label);
-- line: scan_series
select sum(g) from generate_series(1, {rows} * 5) g;
-- line: index_range
select sum(amount) from orders where id between {rows} and {rows} * 2;
-- line: index_secondary_range
select sum(amount) from orders where placed < timestamptz '2024-01-01 00:00+00' + {rows} * interval
    '1 minute';
-- line: index_only
select count(*) from orders where customer < {rows} / 10;
-- line: index_backward
select sum(quantity) from (select quantity from orders order by placed desc limit {rows} / 4) s;
-- line: index_any
select sum(amount) from orders where id = any (array(select g * 7 from generate_series(1, {rows} / 4) g));
-- line: index_partial
select count(note) from orders where status = 'new' and amount < 1000;
-- line: index_expression
select count((select name from customers where lower(email) = 'user' || g || '@example.com')) from
    generate_series(1, {rows} / 4) g;
-- line: index_min_max
select count((select max(placed) from orders where customer = c.id)) from customers c;
-- line: index_keyset
select count(o.id) from customers c, lateral (select id from orders where (customer, placed) > (c.id,
    '2024-01-02') order by customer, placed limit 3) o;
-- line: bitmap_scan
select sum(amount) from orders where product between 10 and 19;
-- line: bitmap_or
select sum(amount) from orders where product = 7 or customer < {rows} / 100;
-- line: bitmap_and
select sum(amount) from orders where product < 20 and customer < {rows} / 25;
-- line: join_inner
select count(c.name) from orders o join customers c on c.id = o.customer;
-- line: join_small_side
select sum(p.price * o.quantity) from orders o join products p on p.id = o.product;
-- line: join_three_tables
select c.country, p.category, sum(o.amount) from orders o join customers c on c.id = o.customer join products
    p on p.id = o.product group by 1, 2;
-- line: join_text_key
select count(*) from orders a join orders b on a.note = b.note where a.quantity < 4;
-- line: join_numeric_key
select count(*) from orders o join products p on p.price = o.amount;
-- line: join_two_keys
select count(*) from orders a join orders b on a.customer = b.customer and a.quantity = b.quantity;
-- line: join_left
select count(o.id), count(*) from customers c left join orders o on o.customer = c.id and o.status = 'new';
-- line: join_right
select count(c.name) from customers c right join orders o on c.id = o.coupon;
-- line: join_full
select count(*) from customers c full join orders o on c.id = o.coupon;
-- line: join_cross
select sum(c.country * p.category) from customers c cross join products p where p.id <= 20;
-- line: join_inequality
select count(*) from customers c join products p on c.country between p.id and p.id + 5;
-- line: join_or
select count(*) from customers c join products p on c.country = p.id or c.referrer = p.id;
-- line: join_in_key_order
select sum(quantity) from (select o.quantity from orders o join documents d using (id) order by id) s;
-- line: join_by_index
select sum(o.amount) from customers c join orders o on o.customer = c.id where c.country = 3;
-- line: join_semi
select count(*) from customers c where exists (select from orders where customer = c.id and quantity > 10);
-- line: join_anti
select count(*) from customers c where not exists (select from orders where customer = c.id);
-- line: lateral_top_n
select sum(o.amount) from customers c, lateral (select amount from orders where customer = c.id order by
    placed desc limit 2) o;
-- line: lateral_aggregate
select max(o.total) from customers c left join lateral (select sum(amount) as total from orders where customer
    = c.id) o on true;
-- line: lateral_unnest
select sum(tag * place) from documents, unnest(tags) with ordinality u (tag, place);
-- line: subquery_in
select count(*) from orders where customer in (select id from customers where country < 10);
-- line: subquery_not_in
select count(*) from orders where customer not in (select id from customers where country < 10);
-- line: subquery_all
select count(*) from orders where amount > all (select price from products where category = 1);
-- line: subquery_scalar
select count(*) from orders where amount > (select avg(amount) from orders);
-- line: subquery_correlated
select count((select title from products where id = o.product)) from orders o;
-- line: subquery_correlated_filter
select count(*) from orders o where id <= {rows} and amount > (select avg(amount) from orders where customer =
    o.customer);
-- line: subquery_exists_or
select count(*) from customers c where country = 1 or exists (select from orders where coupon = c.id);
-- line: subquery_array
select sum(cardinality(array(select id from orders where customer = c.id))) from customers c;
-- line: cte_used_twice
with totals as (select customer, sum(amount) as total from orders group by 1) select count(*) from totals a
    join totals b on b.customer = a.customer + 1 where a.total > b.total;
-- line: recursive_counter
with recursive r (n) as (select 1 union all select n + 1 from r where n < {rows}) select sum(n) from r;
-- line: recursive_tree
with recursive r as (select id, 0 as depth from customers where referrer is null union all select c.id, depth
    + 1 from customers c join r on c.referrer = r.id) select max(depth) from r;
-- line: recursive_union
with recursive r (id) as (select id from customers where country < 20 union select referrer from customers
    join r using (id)) select count(*) from r;
-- line: recursive_cycle
with recursive r as (select id from customers where referrer is null union all select c.id from customers c
    join r on c.referrer = r.id) cycle id set is_cycle using path select count(path) from r;
-- line: union_all
select sum(n) from (select quantity as n from orders union all select country from customers) s;
-- line: union
select count(*) from (select note from orders union select name from customers) s;
-- line: intersect
select count(*) from (select customer from orders intersect select id from customers) s;
-- line: intersect_all
select count(*) from (select customer from orders intersect all select coupon from orders) s;
-- line: except
select count(*) from (select id from orders except select customer from orders) s;
-- line: except_all
select count(*) from (select customer from orders except all select id from customers) s;
-- line: distinct_few
select distinct status, quantity from orders;
-- line: distinct_many
select count(*) from (select distinct note from orders) s;
-- line: distinct_on
select sum(amount) from (select distinct on (customer) amount from orders order by customer, amount desc) s;
-- line: sort_integer
select id from orders order by quantity, coupon offset {rows} * 5 - 1;
-- line: sort_text
select id from orders order by note offset {rows} * 5 - 1;
-- line: sort_numeric
select id from orders order by amount desc offset {rows} * 5 - 1;
-- line: sort_wide_rows
select * from orders order by status, coupon nulls first, placed desc offset {rows} * 5 - 1;
-- line: sort_jsonb
select id from documents order by body offset {rows} - 1;
-- line: sort_incremental
select id from orders order by customer, amount offset {rows} limit 1;
-- line: top_n
select * from orders order by amount desc, id limit 20;
-- line: top_n_with_ties
select id from orders order by amount fetch first 20 rows with ties;
-- line: group_few
select status, count(*), sum(amount), avg(quantity), max(placed) from orders group by 1;
-- line: group_many
select max(total) from (select sum(amount) as total from orders group by customer) s;
-- line: group_text
select count(*) from (select from orders group by note having count(*) = 1) s;
-- line: group_expression
select date_trunc('month', placed), sum(amount) from orders group by 1 order by 1;
-- line: group_filter
select product, count(*) filter (where status = 'new'), sum(amount) filter (where quantity > 6) from orders
    group by 1;
-- line: group_count_distinct
select status, count(distinct customer), count(distinct note) from orders group by 1;
-- line: group_ordered_input
select sum(length(notes)) from (select string_agg(note, ',' order by placed) as notes from orders group by
    customer) s;
-- line: group_json
select count(list) from (select jsonb_agg(jsonb_build_object('id', id, 'amount', amount)) as list from orders
    group by customer) s;
-- line: group_percentiles
select product, percentile_cont(0.5) within group (order by amount), mode() within group (order by status)
    from orders group by 1;
-- line: group_rollup
select status, quantity, sum(amount) from orders group by rollup (status, quantity);
-- line: group_cube
select status, quantity, product % 5, count(*) from orders group by cube (1, 2, 3);
-- line: grouping_sets
select count(total) from (select sum(amount) as total from orders group by grouping sets ((customer),
    (product), (status, quantity))) s;
-- line: window_top_per_group
select count(*) from (select row_number() over (partition by customer order by amount) as place from orders) s
    where place <= 3;
-- line: window_partition_total
select max(v) from (select amount / sum(amount) over (partition by product) as v from orders) s;
-- line: window_running_sum
select max(v) from (select sum(amount) over (order by id) as v from orders) s;
-- line: window_rows_average
select max(v) from (select avg(quantity) over (order by id rows 100 preceding) as v from orders) s;
-- line: window_rows_maximum
select min(v) from (select max(amount) over (order by id rows between 10 preceding and 10 following) as v from
    orders) s;
-- line: window_to_the_end
select max(v) from (select sum(quantity) over (order by id rows between current row and unbounded following)
    as v from orders) s;
-- line: window_range
select max(v) from (select count(*) over (order by placed range interval '1 day' preceding) as v from orders)
    s;
-- line: window_groups
select max(v) from (select sum(quantity) over (order by customer groups 2 preceding) as v from orders) s;
-- line: window_exclude
select max(v) from (select sum(quantity) over (order by id rows between 3 preceding and 3 following exclude
    current row) as v from orders) s;
-- line: window_several
select max(a + b) from (select rank() over (partition by status order by amount) as a, lag(quantity) over
    (partition by customer order by placed) as b from orders) s;
-- line: jsonb_field_filter
select count(*) from documents where body ->> 'kind' = 'k3' and (body -> 'owner' ->> 'id')::int < 250;
-- line: jsonb_containment_filter
select count(*) from documents where body @> '{"items": [{"sku": 5}]}';
-- line: jsonb_path_filter
select count(*) from documents where body @? '$.items[*] ? (@.count > 2 && @.sku < 50)';
-- line: jsonb_subscript
select count(body['owner']['id']) from documents;
-- line: jsonb_to_recordset
select sum(sku) from documents, jsonb_to_recordset(body -> 'items') as item (sku int, count int);
-- line: jsonb_populate_record
select count((jsonb_populate_record(null::products, body)).price) from documents;
-- line: jsonb_of_rows
select count(to_jsonb(o)) from orders o where id <= {rows};
-- line: text_search_stored
select count(*) from documents where words @@ to_tsquery('english', 'fox & topic3');
-- line: text_search_computed
select count(*) from documents where to_tsvector('english', content) @@ phraseto_tsquery('english',
    'lazy dogs');
-- line: large_array
select count(*) from unnest((select array_remove(array_agg(id), 7) from orders));
-- line: large_array_subscripts
select sum(list[g]) from (select array_agg(quantity) as list from orders) s, generate_series(1, {rows}) g;
-- line: large_string
select cardinality(string_to_array(replace(upper(string_agg(note, ' ')), 'A', 'bc'), ' ')) from orders;
-- line: large_string_regexp
select length(regexp_replace(string_agg(note, ' '), '[0-9]{5,}', '#', 'g')) from orders where id <= {rows};
-- line: large_jsonb
select count(*) from jsonb_each((select jsonb_object_agg(id, body)::text::jsonb from documents));
-- line: return_narrow_rows
select id, quantity from orders;
-- line: return_wide_rows
select * from orders;
-- line: return_documents
select * from documents;
-- line: return_from_cursor
declare sweep cursor for select * from orders; fetch {rows} from sweep; close sweep;
-- line: lock_rows
select count(*) from (select id from orders where id <= {rows} for update) s;

-- group
create table indexed_documents as select * from documents;
create index on indexed_documents using gin (body);
create index on indexed_documents using gin (tags);
create index on indexed_documents using gin (words);
analyze indexed_documents;
-- line: gin_jsonb
select count(*) from indexed_documents where body @> '{"kind": "k3"}';
-- line: gin_jsonb_lookups
select sum((select count(*) from indexed_documents where body @> jsonb_build_object('price', g))) from
    generate_series(1, 100) g;
-- line: gin_array_contains
select count(*) from indexed_documents where tags @> array[3, 13];
-- line: gin_array_overlaps
select count(*) from indexed_documents where tags && array[11, 12, 13, 250];
-- line: gin_text_search
select count(*) from indexed_documents where words @@ to_tsquery('english', 'fox & topic3');
-- line: gin_text_prefix
select count(*) from indexed_documents where words @@ to_tsquery('english', 'word10:*');
-- line: gin_text_ranked
select id from indexed_documents, to_tsquery('english', 'topic3 | topic4') query where words @@ query order by
    ts_rank(words, query) desc, id limit 10;

-- group
create table places as
select g as id, point(g * 37 % 1009, g * 101 % 997) as place, int4range(g, g + 20) as period
from generate_series(1, {rows}) g;
create index on places using gist (place);
create index on places using gist (period);
analyze places;
-- line: gist_nearest
select count(p.id) from generate_series(1, {rows} / 50) g, lateral (select id from places order by place <->
    point(g % 1000, 500) limit 5) p;
-- line: gist_overlaps
select sum((select count(*) from places where period && int4range(g * 10, g * 10 + 5))) from
    generate_series(1, {rows} / 10) g;

-- group
create table split_orders (id int, customer int, amount numeric(10, 2)) partition by hash (customer);
create table split_orders_0 partition of split_orders for values with (modulus 4, remainder 0);
create table split_orders_1 partition of split_orders for values with (modulus 4, remainder 1);
create table split_orders_2 partition of split_orders for values with (modulus 4, remainder 2);
create table split_orders_3 partition of split_orders for values with (modulus 4, remainder 3);
insert into split_orders select id, customer, amount from orders;
create index on split_orders (customer);
analyze split_orders;
-- line: partitions_scan
select sum(amount) from split_orders;
-- line: partitions_lookups
select count((select sum(amount) from split_orders where customer = c.id)) from customers c;
-- line: partitions_in_order
select id from split_orders order by customer offset {rows} limit 1;
-- line: partitions_join
select count(c.name) from split_orders o join customers c on c.id = o.customer;
