-- Triggers, and routines that write.

-- kind: before_trigger
create table lines (id int primary key, region text, quantity int, price numeric, total numeric, at timestamptz);
create function complete_line() returns trigger language plpgsql as $$
begin
    if new.quantity <= 0 then raise exception 'line % has no quantity', new.id; end if;
    new.region := upper(new.region);
    new.total := new.quantity * new.price;
    new.at := now();
    return new;
end $$;
create trigger complete before insert on lines for each row execute function complete_line();
-- reset
truncate lines;
-- timed
insert into lines select id, region, quantity, price from sales where id <= {rows} / 2;
-- check
select count(at), sum(total), min(region) from lines;

-- kind: audit_trigger
create table accounts (id int primary key, owner text, balance numeric(12, 2));
create table audit (
    id bigserial primary key, relation text, operation text, old_row jsonb, new_row jsonb,
    at timestamptz default now()
);
create function audit_change() returns trigger language plpgsql as $$
begin
    if new is distinct from old then
        insert into audit (relation, operation, old_row, new_row)
        values (tg_table_name, tg_op, to_jsonb(old), to_jsonb(new));
    end if;
    return null;
end $$;
create trigger audit after update or delete on accounts for each row execute function audit_change();
-- reset
truncate accounts, audit;
insert into accounts select id, name, id % 500 from customers;
-- timed
update accounts set balance = balance * 1.01;
-- check
select count(*), min(operation), sum((new_row ->> 'balance')::numeric - (old_row ->> 'balance')::numeric)
from audit;

-- kind: counter_trigger
create table posts (id int primary key, replies int not null default 0);
create table replies (id int primary key, post int, body text);
create function count_reply() returns trigger language plpgsql as $$
begin
    update posts set replies = replies + 1 where id = new.post;
    return null;
end $$;
create trigger count after insert on replies for each row execute function count_reply();
-- reset
truncate posts, replies;
insert into posts select id from customers;
-- timed
insert into replies select id, 1 + customer / 3, card from sales where id <= {rows} / 10;
-- check
select sum(replies::bigint * id), max(replies) from posts;

-- kind: statement_trigger
create table receipts (id int primary key, day date, amount numeric);
create table daily_totals (day date primary key, amount numeric);
create function roll_up() returns trigger language plpgsql as $$
begin
    insert into daily_totals select day, sum(amount) from added group by day
    on conflict (day) do update set amount = daily_totals.amount + excluded.amount;
    return null;
end $$;
create trigger roll_up after insert on receipts referencing new table as added
for each statement execute function roll_up();
-- reset
truncate receipts, daily_totals;
-- timed
do $$
begin
    for low in 1..{rows} / 5 by 20 loop
        insert into receipts
        select id, date '2024-01-01' + id / 30, price from sales where id between low and low + 19;
    end loop;
end $$;
-- check
select count(*), sum(amount), max(amount) from daily_totals;

-- kind: insert_or_update
create table visits (page int primary key, hits int);
create function visit(wanted int) returns boolean language plpgsql as $$
begin
    insert into visits values (wanted, 1);
    return true;
exception when unique_violation then
    update visits set hits = hits + 1 where page = wanted;
    return false;
end $$;
-- reset
truncate visits;
-- timed
select count(*) filter (where visit(g * 3 / 4)) from generate_series(1, {rows} / 10) g;
-- check
select count(*), sum(hits) from visits;

-- kind: batch_procedure
create table archive (id int primary key, customer int, total numeric);
create procedure archive_sale(sale sales, inout done int) language plpgsql as $$
begin
    insert into archive values (sale.id, sale.customer, sale.price * sale.quantity);
    done := done + 1;
end $$;
create procedure archive_sales(last int) language plpgsql as $$
declare sale sales; done int := 0;
begin
    for sale in select * from sales where id <= last order by id loop
        call archive_sale(sale, done);
        if done % 1000 = 0 then commit; end if;
    end loop;
end $$;
-- reset
truncate archive;
-- timed
call archive_sales({rows} / 5);
-- check
select count(*), sum(total) from archive;

-- kind: indexed_function
create function canonical_email(email text) returns text language plpgsql immutable as $$
begin
    if position('+' in email) = 0 then return lower(trim(email)); end if;
    return lower(trim(split_part(email, '+', 1) || '@' || split_part(email, '@', 2)));
end $$;
create table subscribers (email text);
create unique index on subscribers (canonical_email(email));
-- reset
truncate subscribers;
-- timed
insert into subscribers select g || email from customers, generate_series(1, 2) g;
-- check
select email from subscribers where canonical_email(email) = '2 user.7@example0.com';

-- kind: insert_loop
create table readings (sensor int, taken timestamp, value float8);
create function simulate(count int) returns void language plpgsql as $$
begin
    for n in 1..count loop
        insert into readings values (n % 50, timestamp '2024-01-01' + n * interval '1 second', n % 997);
    end loop;
end $$;
-- reset
truncate readings;
-- timed
select simulate({rows} / 2);
-- check
select count(*), max(taken), sum(value) from readings;

-- kind: delete_trigger
create table sessions (id int primary key, owner text);
create table ended_sessions (operation text, at timestamptz, id int, owner text);
create function keep_session() returns trigger language plpgsql as $$
begin
    insert into ended_sessions select tg_op, now(), old.*;
    return old;
end $$;
create trigger keep before delete on sessions for each row execute function keep_session();
-- reset
truncate sessions, ended_sessions;
insert into sessions select id, region from sales where id <= {rows} / 5;
-- timed
delete from sessions where id % 10 <> 0;
-- check
select count(*), sum(id), min(operation), (select count(*) from sessions) from ended_sessions;
