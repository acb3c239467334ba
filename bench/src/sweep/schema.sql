-- The types and tables that all lines may read. {rows} stands for the size.

-- Compiling the short statements of this benchmark would only slow PostgreSQL down.
set jit = off;

create type mood as enum ('sad', 'calm', 'happy');
create type pair as (number int, label text);

create table customers (id int primary key, name text, email text, country int, referrer int);
insert into customers
select g, 'Customer ' || md5(g::text), 'User' || g || '@example.com', g % 40, nullif(g / 3, 0)
from generate_series(1, {rows} / 2) g;
create index on customers (referrer);
create index on customers (lower(email));

create table products (id int primary key, category int, price numeric(10, 2), title text);
insert into products select g, g % 10, 0.99 + g * 1.37, 'Product ' || g from generate_series(1, 200) g;

-- A fifth of the customers have no orders.
create table orders (
    id int primary key, customer int, product int, quantity int, amount numeric(10, 2), status text,
    placed timestamptz, coupon int, note text
);
insert into orders
select g, 1 + g * 7 % ({rows} * 2 / 5), 1 + g * 13 % 200, 1 + g % 12, 0.99 + g * 31 % 9973 * 0.37,
       (array['new', 'paid', 'shipped', 'done', 'done', 'done', 'done'])[1 + g % 7],
       timestamptz '2024-01-01 00:00+00' + g * 97 % ({rows} * 5) * interval '5 minutes',
       case when g % 9 = 0 then g % 1000 end, md5(g::text)
from generate_series(1, {rows} * 5) g;
create index on orders (customer, placed);
create index on orders (product);
create index on orders (placed);
create index on orders (amount) where status = 'new';

create table documents (id int primary key, body jsonb, tags int[], content text, words tsvector);
insert into documents
select g,
       jsonb_build_object('kind', 'k' || g % 20, 'price', g % 1000, 'owner', jsonb_build_object('id', g % 500),
                          'items', jsonb_build_array(jsonb_build_object('sku', g % 97, 'count', g % 5),
                                                     jsonb_build_object('sku', g % 89, 'count', 1))),
       array[g % 10, 10 + g % 100, 200 + g % 997], content, to_tsvector('english', content)
from (select g, (array['quick foxes jump', 'lazy dogs sleep', 'databases store rows'])[1 + g % 3]
                || ' near topic' || g % 50 || ' and word' || g % 1009 as content
      from generate_series(1, {rows}) g) s;

vacuum analyze;
