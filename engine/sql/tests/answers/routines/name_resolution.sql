create table sales (id int, amount int) partition by range (id);
--> CREATE TABLE

-- Also run with partitions.
create table early_sales (amount int, id int);
--> CREATE TABLE

alter table sales attach partition early_sales default;
--> ALTER TABLE

create function doubled(sales) returns int language sql as 'select $1.amount * 2';
--> CREATE FUNCTION

create function report_sale() returns trigger language plpgsql as $$ begin raise notice '% %', doubled(new), doubled(old); return new; end $$;
--> CREATE FUNCTION

create trigger report_sale before insert on sales for each row execute function report_sale();
--> CREATE TRIGGER

insert into sales values (1, 10), (2, 20), (3, 30);
--> INSERT 0 3
--. NOTICE: 20 <NULL>
--. NOTICE: 40 <NULL>
--. NOTICE: 60 <NULL>

select doubled(e) from early_sales e order by 1;
--> 20
--> 40
--> 60

select (select s.doubled) from sales s order by 1;
--> 20
--> 40
--> 60

create function totals() returns table (parity int, total bigint) language plpgsql as $$ begin return query select id % 2 as parity, sum(amount) as total from sales group by parity; end $$;
--> CREATE FUNCTION

select * from totals() order by 1;
--> 0|20
--> 1|40

create function parities(parity int) returns setof int language sql as 'select id % 2 as parity from sales group by rollup (parity)';
--> CREATE FUNCTION

select * from parities(7) order by 1;
--> 0
--> 1
--> -

select (select count(*) from (select n % 2 as amount from generate_series(1, 5) n group by amount) q) from sales;
--> 2
--> 2
--> 2

create type entry as (quantity int, price numeric(5, 1));
--> CREATE TYPE

create function first_entry() returns text language plpgsql as $$ declare e entry%rowtype; p entry.price%type := 1.26; begin e.price := 2.55; return e::text || p; end $$;
--> CREATE FUNCTION

select first_entry();
--> (,2.6)1.3

alter type entry add attribute note text;
--> ALTER TYPE

select first_entry();
--> (,2.6,)1.3

create procedure pick(a int, out b text) language sql as $$ select 'one result' $$;
--> CREATE PROCEDURE

create procedure pick(a int, inout b int) language sql as 'select a + b';
--> CREATE PROCEDURE

create procedure pick(a bigint, out b text, out c text) language sql as $$ select 'two', 'results' $$;
--> CREATE PROCEDURE

create procedure pick(inout a numeric) language sql as 'select -a';
--> CREATE PROCEDURE

call pick(1, null);
--> one result

call pick(1, 2);
--> 3

call pick(1, null, null);
--> two|results

call pick(c => null, a => 1, b => null);
--> two|results

call pick(1);
--> -1

do $$ declare n int := 5; t text; begin call pick(1, n); call pick(1, t); raise notice '% %', n, t; end $$;
--> DO
--. NOTICE: 6 one result

create trigger large_sale after update on early_sales for each row when (new.amount > 100) execute function report_sale();
--> CREATE TRIGGER

select distinct action_condition from information_schema.triggers where trigger_name = 'large_sale';
--> (new.amount > 100)
