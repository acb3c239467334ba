\connect :far
create type state as enum ('open', 'paid');
create table customers (id int primary key, name text, state state);
insert into customers select n, nullif('name ' || n, 'name 3'), (enum_range(null::state))[1 + n % 2] from generate_series(0, 9) n;
create table orders (id bigint primary key, customer int, amount numeric(6, 2), state text, at timestamp);
insert into orders select n, nullif(n % 12, 1), n / 4.0 - 9, (array['open', 'paid', null])[1 + n % 3], '2027-01-01'::timestamp + n * interval '9 h'
    from generate_series(1, 300) n;

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for current_user server far options (user 'postgres');
import foreign schema public limit to (orders) from server far into public;
create foreign table customers (id int, name text, state text) server far;
create table wanted as select * from (values (7), (7), (null), (1000), (30)) v (id);
analyze wanted;

-- Groups.
select count(*), count(customer), count(distinct state), sum(id), sum(customer), avg(amount), min(at), max(amount), bool_or(id > 299) from orders;
select count(*), sum(id), max(at) from orders where id < 0;
select customer, count(*) filter (where amount > 0), sum(abs(amount)) from orders group by customer having count(*) > 1 order by 1 limit 4;
select state, date_trunc('month', at), count(*) from orders where customer = 2 group by 1, 2 order by 1, 2;
select customer, count(*) from orders where id < 0 group by customer;
select state, count(*), min(name collate "C") from customers group by rollup (state) order by state collate "C";
select max(total) from (select customer, sum(amount) as total from orders group by customer) s;

-- Joins.
select c.name, o.id from customers c join orders o on o.customer = c.id where o.id < 6 order by 2;
select c.id, count(o.id) from customers c left join orders o on o.customer = c.id and o.amount > 60 and c.id < 8 group by 1 order by 1;
select c.id, o.id from customers c full join (select * from orders where id between 9 and 13) o on o.customer = c.id order by 1, 2;
select id from customers c where exists (select from orders o where o.customer = c.id and o.id < 4 + c.id) order by 1;
select id from customers c where not exists (select from orders o where o.customer = c.id) order by 1;
select count(*) from orders a join orders b on b.id = a.customer join customers c on c.id = b.id where c.name ~ '[24]$';
select c.id, o.seen from customers c left join (select id, true as seen from orders) o on o.id = c.id where c.id < 2 order by 1;

-- Lookups for local rows.
select w.id, o.amount from wanted w join orders o on o.id = w.id order by 1;
select w.id, o.amount from wanted w left join orders o on o.id = w.id and o.amount > 0 order by 1;
select id from wanted w where not exists (select from orders o where o.id = w.id) order by 1;
select count(*) from generate_series(1, 200) n join orders o on o.id = n * 2;

-- Functions.
select id from customers where name ~* '^NAME [12]' or split_part(name, ' ', 2) = '9' or name !~ 'name' order by 1;
select id from orders where abs(amount) = 0.25 or -id = -300 or round(amount, 1) = 1.3 order by 1;

-- Columns that have another type on the server.
\connect :far
create table other_types as select (enum_range(null::state))[1 + n % 2] as state, n % 3 = 0 as is_set, '10.0.0.1'::inet as address,
    (n % 50)::text as number, '2027-01-01'::timestamp + n * interval '1 h' as day, n / 100.0 as amount from generate_series(1, 300) n;
create view orders_view as select * from orders;
\connect :near
create foreign table other_types (state text, is_set text, address text, number int, day date, amount numeric(4, 1)) server far;
create table keys as select * from (values ('open', 7, date '2027-01-02', 0.5), ('none', 0, null, null)) v (state, number, day, amount);
analyze keys;
select count(*) from keys join other_types using (state);
select count(*) from keys join other_types using (number);
select count(*) from keys join other_types using (day);
select count(*) from keys join other_types using (amount);
select is_set, address, count(*) from other_types group by 1, 2 order by 1;

-- Plans with parameters leave as much to the server as plans with constants. A view can be changed only by one remote statement.
create foreign table orders_view (id bigint, customer int) server far;
do $$ begin for n in 1..9 loop execute format('update orders_view set customer = customer + %s where id = %s', n, n); end loop; end $$;
select sum(customer) from orders_view where id < 10;
