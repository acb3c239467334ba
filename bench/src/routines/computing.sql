-- Routines that compute with their arguments and variables, and run no SQL statements.

-- kind: integer_loop
create function checksum(n int) returns bigint language plpgsql as $$
declare a bigint := 1; b bigint := 0;
begin
    for i in 1..n loop
        a := (a + i % 251) % 65521;
        if a % 2 = 0 then b := (b + a) % 65521; else b := b + 1; end if;
    end loop;
    return b * 65536 + a;
end $$;
-- timed
select checksum({rows} * 5);

-- kind: loan_interest
create function total_interest(principal numeric, rate numeric, months int) returns numeric
language plpgsql as $$
declare balance numeric(14, 2) := principal; interest numeric; total numeric := 0;
begin
    for month in 1..months loop
        interest := round(balance * rate / 12, 2);
        total := total + interest;
        balance := balance - principal / months;
    end loop;
    return total;
end $$;
-- timed
select sum(total_interest(price * 1000, 0.0475, 120)) from sales where id <= {rows} / 100;

-- kind: distance
create function distance_km(lat1 float8, lon1 float8, lat2 float8, lon2 float8) returns float8
language plpgsql immutable as $$
declare h float8;
begin
    h := sin(radians(lat2 - lat1) / 2) ^ 2
        + cos(radians(lat1)) * cos(radians(lat2)) * sin(radians(lon2 - lon1) / 2) ^ 2;
    return 12742 * asin(sqrt(h));
end $$;
-- timed
select count(*) from sales where distance_km(48.1, 11.6, id % 80, customer % 170) < 3000;

-- kind: price_per_row
create function net_price(price numeric, quantity int, region text) returns numeric language plpgsql as $$
declare discount numeric := 0;
begin
    if quantity >= 10 then discount := 0.1; elsif quantity >= 5 then discount := 0.05; end if;
    case region when 'north', 'east' then discount := discount + 0.02; else null; end case;
    return round(price * quantity * (1 - discount), 2);
end $$;
-- timed
select region, sum(net_price(price, quantity, region)) from sales group by 1 order by 1;

-- kind: nested_calls
create function clamp(value anyelement, low anyelement, high anyelement) returns anyelement
language plpgsql immutable as $$ begin return greatest(low, least(value, high)); end $$;
create function parcels(quantity int) returns int language sql immutable as 'select (quantity + 3) / 4';
create function shipping(quantity int, price numeric) returns numeric language plpgsql as $$
begin
    return clamp(parcels(quantity), 1, 2) * 4.90 + clamp(price * 0.01, 0.50, 3.00);
end $$;
-- timed
select sum(shipping(quantity, price)) from sales;

-- kind: recursion
create function base36(n bigint) returns text language plpgsql as $$
begin
    if n = 0 then return ''; end if;
    return base36(n / 36) || substr('0123456789abcdefghijklmnopqrstuvwxyz', (n % 36)::int + 1, 1);
end $$;
-- timed
select sum(ascii(base36(id * 1000003::bigint))) from sales where id <= {rows} / 5;

-- kind: card_check
create function is_valid_card(number text) returns boolean language plpgsql immutable strict as $$
declare total int := 0; digit int; doubled boolean := false;
begin
    for i in reverse length(number)..1 loop
        digit := substr(number, i, 1)::int;
        if doubled then digit := digit * 2 - case when digit > 4 then 9 else 0 end; end if;
        total := total + digit;
        doubled := not doubled;
    end loop;
    return total % 10 = 0;
end $$;
-- timed
select count(*) filter (where is_valid_card(card)) from sales where id <= {rows} / 5;

-- kind: text_cleaning
create function contact(name text, email text) returns text language plpgsql as $$
declare address text := lower(trim(email)); slug text;
begin
    if address not like '%@%' then return null; end if;
    slug := regexp_replace(lower(name), '[^a-z0-9]+', '-', 'g');
    return format('%s <%s@%s>', slug, replace(split_part(address, '+', 1), '.', ''),
                  split_part(address, '@', 2));
end $$;
-- timed
select sum(length(contact(name, email))) from customers, generate_series(1, 3);

-- kind: string_building
create function csv_line(first int, fields int) returns text language plpgsql as $$
declare line text := '';
begin
    for i in first..first + fields - 1 loop
        line := line || '"' || i || '",';
    end loop;
    return rtrim(line, ',');
end $$;
-- timed
select sum(ascii(md5(csv_line(g, 200)))) from generate_series(1, {rows} / 50) g;

-- kind: array_filling
create function sum_of_primes(n int) returns bigint language plpgsql as $$
declare sieve boolean[]; primes int[] := '{}'; prime int; total bigint := 0;
begin
    for i in 1..n loop sieve[i] := true; end loop;
    for i in 2..n loop
        continue when not sieve[i];
        primes := array_append(primes, i);
        for multiple in 2 * i..n by i loop sieve[multiple] := false; end loop;
    end loop;
    foreach prime in array primes loop total := total + prime; end loop;
    return total;
end $$;
-- timed
select sum_of_primes({rows} * 2);

-- kind: edit_distance
create function edit_distance(a text, b text) returns int language plpgsql immutable as $$
declare above int[]; here int[];
begin
    for j in 0..length(b) loop above[j] := j; end loop;
    for i in 1..length(a) loop
        here[0] := i;
        for j in 1..length(b) loop
            here[j] := least(above[j] + 1, here[j - 1] + 1,
                             above[j - 1] + (substr(a, i, 1) <> substr(b, j, 1))::int);
        end loop;
        above := here;
    end loop;
    return above[length(b)];
end $$;
-- timed
select sum(edit_distance(name, 'Costumer No 17 and Son')) from customers where id <= {rows} / 200;

-- kind: records
create type invoice_line as (label text, net numeric, tax numeric, gross numeric);
create function line_of(sale sales) returns invoice_line language plpgsql as $$
declare line invoice_line;
begin
    line.label := sale.region || '/' || sale.id;
    line.net := sale.price * sale.quantity;
    line.tax := round(line.net * 0.19, 2);
    line.gross := line.net + line.tax;
    return line;
end $$;
-- timed
select sum((line_of(sales)).gross) from sales;

-- kind: business_days
create function add_business_days(day date, days int) returns date language plpgsql as $$
begin
    while days > 0 loop
        day := day + 1;
        if extract(isodow from day) < 6 then days := days - 1; end if;
    end loop;
    return day;
end $$;
-- timed
select sum(add_business_days(sold, quantity) - sold) from sales where id <= {rows} / 4;

-- kind: json_documents
create function enriched(event jsonb) returns jsonb language plpgsql as $$
declare total numeric := (event ->> 'price')::numeric * (event ->> 'quantity')::int;
begin
    if event ? 'card' then event := jsonb_set(event, '{card}', to_jsonb(right(event ->> 'card', 4))); end if;
    return event - 'customer' || jsonb_build_object('total', total, 'large', total > 1000);
end $$;
-- timed
select sum(length(enriched(to_jsonb(sales))::text)) from sales where id <= {rows} / 5;

-- kind: safe_cast
create function int_or_null(input text) returns int language plpgsql as $$
begin
    return input::int;
exception when invalid_text_representation or numeric_value_out_of_range then
    return null;
end $$;
-- timed
select sum(int_or_null(case when id % 5 = 0 then region else right(card, 6) end))
from sales where id <= {rows} / 2;

-- kind: return_next
create function instalments(total numeric, parts int) returns table (part int, amount numeric)
language plpgsql as $$
begin
    for i in 1..parts loop
        part := i;
        amount := round(total / (parts - i + 1), 2);
        total := total - amount;
        return next;
    end loop;
end $$;
-- timed
select count(*), sum(part * amount) from sales, instalments(price, quantity) where id <= {rows} / 5;

-- kind: custom_aggregate
create function smooth(state numeric, value numeric) returns numeric language plpgsql immutable strict as $$
begin
    return round(state * 0.9 + value * 0.1, 4);
end $$;
create aggregate moving_average(numeric) (sfunc = smooth, stype = numeric);
-- timed
select region, moving_average(price order by id) from sales group by 1 order by 1;

-- kind: array_argument
create function push(stack int[], item int) returns int[] language plpgsql as $$
begin
    return stack || item;
end $$;
create function multiples(factor int) returns int[] language plpgsql as $$
declare stack int[];
begin
    for n in 1..500 loop
        stack := push(stack, n * factor);
    end loop;
    return stack;
end $$;
-- timed
select sum((multiples(g))[1 + g % 500]) from generate_series(1, {rows} / 500) g;

-- kind: select_into
create function boxes_needed(items int) returns int language plpgsql as $$
declare filled int; rest int;
begin
    select items / 5, items % 5 into filled, rest;
    return filled + least(rest, 1);
end $$;
-- timed
select sum(boxes_needed(quantity)) from sales;
