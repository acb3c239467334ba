-- Routines that run queries.

-- kind: lookup_per_row
create function tier_of(wanted int) returns int language plpgsql stable as $$
declare result int;
begin
    select tier into result from customers where id = wanted;
    if not found then raise exception 'customer % does not exist', wanted; end if;
    return result;
end $$;
-- timed
select sum(tier_of(customer)) from sales where id <= {rows} / 4;

-- kind: sql_function
create function revenue_of(wanted int) returns numeric language sql stable as $$
    select coalesce(sum(price * quantity), 0) from sales where customer = wanted
$$;
-- timed
select sum(revenue_of(id)) from customers;

-- kind: hierarchy_walk
create function has_gold_referrer(member int) returns boolean language plpgsql as $$
begin
    loop
        member := (select referrer from customers where id = member);
        exit when member is null;
        if exists (select 1 from customers where id = member and tier = 3) then return true; end if;
    end loop;
    return false;
end $$;
-- timed
select count(*) filter (where has_gold_referrer(id)) from customers where id <= {rows} / 25;

-- kind: query_loop
create function peak_balance(out peak numeric, out peak_at int) language plpgsql as $$
declare sale record; balance numeric := 0;
begin
    for sale in select id, price, quantity, region from sales order by id loop
        balance := balance + sale.price * case when sale.region = 'west' then -20 else sale.quantity end;
        if peak is null or balance > peak then peak := balance; peak_at := sale.id; end if;
    end loop;
end $$;
-- timed
select * from peak_balance();

-- kind: cursor_fetch
create function price_rises() returns int language plpgsql as $$
declare
    history cursor for select * from sales order by id;
    sale sales%rowtype; previous sales%rowtype; rises int := 0;
begin
    open history;
    loop
        fetch history into sale;
        exit when not found;
        if sale.price > previous.price then rises := rises + 1; end if;
        previous := sale;
    end loop;
    close history;
    return rises;
end $$;
-- timed
select price_rises();

-- kind: return_query
create function largest_sales(wanted int, n int) returns setof sales language plpgsql stable as $$
begin
    return query select * from sales where customer = wanted order by price desc, id limit n;
end $$;
-- timed
select count(*), sum(s.price) from customers c, largest_sales(c.id, 3) s where c.id <= {rows} / 20;

-- kind: dynamic_sql
create function field_of(relation text, field text, wanted int) returns text language plpgsql as $$
declare result text;
begin
    execute format('select %I from %I where id = $1', field, relation) into result using wanted;
    return result;
end $$;
-- timed
select sum(length(field_of('sales', (array['card', 'region', 'price'])[1 + g % 3], g)))
from generate_series(1, {rows} / 20) g;

-- kind: large_result
create function sales_since(day date) returns setof sales language plpgsql as $$
begin
    return query select * from sales where sold >= day;
end $$;
-- timed
select region, sum(quantity) from sales_since('2024-01-10') group by 1 order by 1;

-- kind: lateral_sql_function
create function sales_of_buyer(buyer int) returns setof sales language sql stable
as 'select * from sales where customer = buyer';
-- timed
select count(*), sum(s.quantity) from customers c, sales_of_buyer(c.id) s;

-- kind: short_cursor
create function has_bought(buyer int) returns boolean language plpgsql as $$
declare
    purchases cursor for select id from sales where customer = buyer;
    first int;
begin
    open purchases;
    fetch purchases into first;
    close purchases;
    return first is not null;
end $$;
-- timed
select count(*) from customers where has_bought(id);
