-- Order entry in stored procedures, for ten warehouses with ten districts each. A loop on the server takes
-- the orders and commits fifty at a time, so that the time is that of the routines and not of the commits.

-- kind: order_entry
create table districts (warehouse int, id int, tax numeric(4, 4), next_order int, primary key (warehouse, id));
create table products (id int primary key, price numeric(7, 2));
create table stock (warehouse int, product int, quantity int, sold int, primary key (warehouse, product));
create table balances (customer int primary key, owed numeric(14, 2));
create table orders (
    warehouse int, district int, id int, customer int, entered timestamptz,
    primary key (warehouse, district, id)
);
create table order_lines (
    warehouse int, district int, order_id int, line int, product int, quantity int, amount numeric(9, 2),
    primary key (warehouse, district, order_id, line)
);
insert into products select g, 1 + g % 97 * 1.03 from generate_series(1, 1000) g;

create procedure new_order(w int, d int, buyer int, wanted int[], quantities int[], out total numeric)
language plpgsql as $$
declare number int; rate numeric; discount numeric; cost numeric;
begin
    select tier * 0.02 into strict discount from customers where id = buyer;
    update districts set next_order = next_order + 1 where warehouse = w and id = d
    returning next_order - 1, tax into number, rate;
    insert into orders values (w, d, number, buyer, now());
    total := 0;
    for i in 1..cardinality(wanted) loop
        select price * quantities[i] into cost from products where id = wanted[i];
        if not found then raise exception 'product % does not exist', wanted[i]; end if;
        update stock
        set quantity = quantity - quantities[i] + case when quantity < quantities[i] + 10 then 91 else 0 end,
            sold = sold + quantities[i]
        where warehouse = w and product = wanted[i];
        insert into order_lines values (w, d, number, i, wanted[i], quantities[i], cost);
        total := total + cost;
    end loop;
    total := round(total * (1 - discount) * (1 + rate), 2);
end $$;

create function charge(buyer int, amount numeric) returns void language plpgsql as $$
begin
    update balances set owed = owed + amount where customer = buyer;
    if not found then insert into balances values (buyer, amount); end if;
end $$;

create procedure take_orders(count int) language plpgsql as $$
declare wanted int[]; quantities int[]; buyer int; total numeric;
begin
    for n in 1..count loop
        buyer := 1 + n * 13 % 100;
        wanted := '{}';
        quantities := '{}';
        for i in 1..5 + n % 11 loop
            wanted := wanted || 1 + (n * 37 + i * 101) % 1000;
            quantities := quantities || 1 + (n + i) % 10;
        end loop;
        -- One order in a hundred names an unknown product and is rolled back.
        if n % 100 = 7 then wanted[5] := 0; end if;
        begin
            call new_order(1 + n % 10, 1 + n / 10 % 10, buyer, wanted, quantities, total);
            perform charge(buyer, total);
        exception when raise_exception then
            null;
        end;
        if n % 50 = 0 then commit; end if;
    end loop;
end $$;
-- reset
truncate districts, stock, balances, orders, order_lines;
insert into districts select w, d, 0.01 * d, 1 from generate_series(1, 10) w, generate_series(1, 10) d;
insert into stock select w, id, 10 + id % 90, 0 from generate_series(1, 10) w, products;
analyze districts, products, stock;
-- timed
call take_orders({rows} / 100);
-- check
select (select count(*) from orders), (select sum(amount) from order_lines), (select sum(owed) from balances),
       (select sum(quantity + sold) from stock), (select sum(next_order) from districts);
