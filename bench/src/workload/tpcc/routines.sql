-- The five transactions as stored routines. They read and write what the terminal's own statements do.

-- Returns the customer with the ID or, without one, the middle customer with the last name.
create or replace function tpcc_customer(w int, d int, id int, last_name text) returns int
language plpgsql as $$
declare ids int[];
begin
    if id is not null then return id; end if;
    ids := array(select c_id from customer where c_w_id = w and c_d_id = d and c_last = last_name
                 order by c_first);
    return ids[(cardinality(ids) + 1) / 2];
end $$;

-- An item that does not exist raises an exception, which rolls the order back.
create or replace function tpcc_new_order(
    w int, d int, c int, items int[], suppliers int[], quantities int[], out order_id int, out total numeric
) language plpgsql as $$
declare
    warehouse_tax numeric; district_tax numeric; discount numeric; last_name text; credit text;
    price numeric; item_name text; item_data text; stock_data text; info text; amount numeric;
begin
    select w_tax into strict warehouse_tax from warehouse where w_id = w;
    update district set d_next_o_id = d_next_o_id + 1 where d_w_id = w and d_id = d
    returning d_next_o_id - 1, d_tax into strict order_id, district_tax;
    select c_discount, c_last, c_credit into strict discount, last_name, credit
    from customer where c_w_id = w and c_d_id = d and c_id = c;
    insert into orders (o_w_id, o_d_id, o_id, o_c_id, o_entry_d, o_ol_cnt, o_all_local)
    values (w, d, order_id, c, now(), cardinality(items), (w = all (suppliers))::int);
    insert into new_order (no_w_id, no_d_id, no_o_id) values (w, d, order_id);
    total := 0;
    for n in 1..cardinality(items) loop
        select i_price, i_name, i_data into price, item_name, item_data from item where i_id = items[n];
        if not found then raise exception 'item % does not exist', items[n]; end if;
        -- Clause 2.4.2.2: stock that would fall below ten is replenished.
        update stock
        set s_quantity = s_quantity - quantities[n] + case when s_quantity >= quantities[n] + 10 then 0 else 91 end,
            s_ytd = s_ytd + quantities[n], s_order_cnt = s_order_cnt + 1,
            s_remote_cnt = s_remote_cnt + (suppliers[n] <> w)::int
        where s_w_id = suppliers[n] and s_i_id = items[n]
        returning s_data,
                  case d when 1 then s_dist_01 when 2 then s_dist_02 when 3 then s_dist_03 when 4 then s_dist_04
                         when 5 then s_dist_05 when 6 then s_dist_06 when 7 then s_dist_07 when 8 then s_dist_08
                         when 9 then s_dist_09 else s_dist_10 end
        into strict stock_data, info;
        amount := price * quantities[n];
        insert into order_line (
            ol_w_id, ol_d_id, ol_o_id, ol_number, ol_i_id, ol_supply_w_id, ol_quantity, ol_amount, ol_dist_info
        ) values (w, d, order_id, n, items[n], suppliers[n], quantities[n], amount, info);
        total := total + amount;
    end loop;
    total := total * (1 - discount) * (1 + warehouse_tax + district_tax);
end $$;

-- Returns the customer's new balance, or null if no customer has the name.
create or replace function tpcc_payment(w int, d int, cw int, cd int, id int, last_name text, amount numeric)
returns numeric language plpgsql as $$
declare c int := tpcc_customer(cw, cd, id, last_name); house record; area record; payer record; shown text;
begin
    if c is null then return null; end if;
    update warehouse set w_ytd = w_ytd + amount where w_id = w
    returning w_name, w_street_1, w_street_2, w_city, w_state, w_zip into strict house;
    update district set d_ytd = d_ytd + amount where d_w_id = w and d_id = d
    returning d_name, d_street_1, d_street_2, d_city, d_state, d_zip into strict area;
    update customer
    set c_balance = c_balance - amount, c_ytd_payment = c_ytd_payment + amount, c_payment_cnt = c_payment_cnt + 1
    where c_w_id = cw and c_d_id = cd and c_id = c
    returning c_credit, c_first, c_middle, c_last, c_street_1, c_street_2, c_city, c_state, c_zip, c_phone,
              c_since, c_credit_lim, c_discount, c_balance
    into strict payer;
    if payer.c_credit = 'BC' then
        update customer set c_data = substr(concat_ws(' ', c, cd, cw, d, w, amount, c_data), 1, 500)
        where c_w_id = cw and c_d_id = cd and c_id = c
        returning substr(c_data, 1, 200) into strict shown;
    end if;
    insert into history (h_c_id, h_c_d_id, h_c_w_id, h_d_id, h_w_id, h_date, h_amount, h_data)
    values (c, cd, cw, d, w, now(), amount, house.w_name || '    ' || area.d_name);
    return payer.c_balance;
end $$;

-- Returns the lines of the customer's last order.
create or replace function tpcc_order_status(w int, d int, id int, last_name text)
returns table (item_id int, supplier int, quantity int, amount numeric, delivered timestamp)
language plpgsql as $$
declare c int := tpcc_customer(w, d, id, last_name); buyer record; order_id int; carrier int; entered timestamp;
begin
    if c is null then return; end if;
    select c_balance, c_first, c_middle, c_last into strict buyer
    from customer where c_w_id = w and c_d_id = d and c_id = c;
    select o_id, o_carrier_id, o_entry_d into order_id, carrier, entered
    from orders where o_w_id = w and o_d_id = d and o_c_id = c order by o_id desc limit 1;
    return query
    select ol_i_id, ol_supply_w_id, ol_quantity, ol_amount::numeric, ol_delivery_d
    from order_line where ol_w_id = w and ol_d_id = d and ol_o_id = order_id;
end $$;

-- Returns the number of districts that had an order to deliver.
create or replace function tpcc_delivery(w int, carrier int) returns int language plpgsql as $$
declare order_id int; c int; amount numeric; delivered int := 0;
begin
    for d in 1..10 loop
        select no_o_id into order_id from new_order where no_w_id = w and no_d_id = d
        order by no_o_id limit 1 for update;
        continue when not found;
        delete from new_order where no_w_id = w and no_d_id = d and no_o_id = order_id;
        update orders set o_carrier_id = carrier where o_w_id = w and o_d_id = d and o_id = order_id
        returning o_c_id into strict c;
        update order_line set ol_delivery_d = now() where ol_w_id = w and ol_d_id = d and ol_o_id = order_id;
        select sum(ol_amount) into amount from order_line where ol_w_id = w and ol_d_id = d and ol_o_id = order_id;
        update customer set c_balance = c_balance + amount, c_delivery_cnt = c_delivery_cnt + 1
        where c_w_id = w and c_d_id = d and c_id = c;
        delivered := delivered + 1;
    end loop;
    return delivered;
end $$;

-- Returns the number of items in the district's last 20 orders that are low in stock.
create or replace function tpcc_stock_level(w int, d int, threshold int) returns bigint language plpgsql as $$
declare next_id int; items int[];
begin
    select d_next_o_id into strict next_id from district where d_w_id = w and d_id = d;
    items := array(select distinct ol_i_id from order_line
                   where ol_w_id = w and ol_d_id = d and ol_o_id >= next_id - 20 and ol_o_id < next_id);
    return (select count(*) from stock where s_w_id = w and s_i_id = any (items) and s_quantity < threshold);
end $$;
