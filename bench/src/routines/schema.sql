-- Compiling the short statements of this benchmark would only slow PostgreSQL down.
set jit = off;

create table customers (id int primary key, name text, email text, tier int, referrer int);
insert into customers
select g, 'Customer No. ' || g || ' & Sons', ' User.' || g || '+news@Example' || g % 7 || '.COM ', g % 4,
       nullif(g / 3, 0)
from generate_series(1, {rows} / 10) g;

create table sales (
    id int primary key, customer int, quantity int, price numeric(10, 2), region text, sold date, card text
);
insert into sales
select g, 1 + g * 7 % ({rows} / 10), 1 + g % 12, 0.99 + g % 977 * 0.37,
       (array['north', 'south', 'east', 'west'])[1 + g % 4], date '2024-01-01' + g % 700,
       (4000000000000000 + g * 7919::bigint)::text
from generate_series(1, {rows}) g;
create index on sales (customer);
