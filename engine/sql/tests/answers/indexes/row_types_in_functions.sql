-- Indexed functions that use the row types of tables, %TYPE and EXECUTE.
create table prices (id int, amount numeric(6, 1));
--> CREATE TABLE

-- Also run with partitions.
create table later (id int, code char(3));
--> CREATE TABLE

create function rounded(n numeric) returns numeric language plpgsql immutable as $$
declare v prices.amount%type := n; begin return v; end $$;
--> CREATE FUNCTION

create function as_row(n int) returns later language plpgsql immutable as $$
declare r later%rowtype; begin r.id := n / 10; r.code := 'x'; return r; end $$;
--> CREATE FUNCTION

create function label(n int) returns text language plpgsql immutable as $$
begin return (answers.as_row(n)).id || '/' || answers.as_row(n)::text; end $$;
--> CREATE FUNCTION

alter function rounded set search_path = answers;
--> ALTER FUNCTION

alter function as_row set search_path = answers;
--> ALTER FUNCTION

insert into prices values (10, 1), (20, 2);
--> INSERT 0 2

create unique index by_third on prices (rounded(amount / 3));
--> CREATE INDEX

create unique index by_label on prices (label(id));
--> CREATE INDEX

insert into prices values (30, 0.9) on conflict do nothing;
--> INSERT 0 0

insert into prices values (11, 5) on conflict do nothing;
--> INSERT 0 0

-- The rewrite computes keys while it holds the strongest lock on the table.
alter table prices alter amount type numeric(6, 2);
--> ALTER TABLE

insert into prices values (30, 3);
--> INSERT 0 1

set enable_seqscan = off;
--> SET

select id from prices where rounded(amount / 3) = rounded(1 / 3.0);
--> 10

select id from prices where label(id) = label(25);
--> 20

alter table later add more int;
--> ALTER TABLE

reindex index by_label;
--> REINDEX

select id, label(id) from prices where label(id) = label(35);
--> 30|3/(3,"x  ",)

create function halved(n int) returns int language plpgsql immutable as $$ begin return n / 2; end $$;
--> CREATE FUNCTION

create function computed(n int) returns int language plpgsql immutable as $$
begin execute format('select answers.halved(%s)', n) into n; return n; end $$;
--> CREATE FUNCTION

create index on prices (computed(id));
--> CREATE INDEX

select id from prices where computed(id) = 10;
--> 20
