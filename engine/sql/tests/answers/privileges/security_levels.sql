-- A condition that is not leakproof sees a row only after the policies and the barrier views below it. Hidden values begin with "x".
create role levels_reader;
--> CREATE ROLE

grant usage, create on schema answers to levels_reader;
--> GRANT

-- Also run with partitions.
create table invoice (id int primary key, owner name, is_shared bool, code text, amount numeric, tags text[]);
--> CREATE TABLE

insert into invoice values (1, 'levels_reader', false, '11', 1.5, '{a}'), (2, 'other', false, 'x27', 99.5, '{x}'), (3, 'other', true, '33', 3.5, '{b}');
--> INSERT 0 3

create index on invoice (amount);
--> CREATE INDEX

create index on invoice (lower(code));
--> CREATE INDEX

-- Also run with partitions.
create table member (invoice int, login name);
--> CREATE TABLE

insert into member values (1, 'levels_reader'), (2, 'other'), (3, 'levels_reader');
--> INSERT 0 3

-- Also run with partitions.
create table probe (id int, pattern text);
--> CREATE TABLE

insert into probe values (1, 'x2\'), (2, 'x2\'), (3, 'x2\');
--> INSERT 0 3

create function guard(value text) returns bool language plpgsql stable cost 0.001 as $$begin if value like 'x%' then raise 'saw %', value; end if; return true; end$$;
--> CREATE FUNCTION

grant all on invoice, member, probe to levels_reader;
--> GRANT

alter table invoice enable row level security;
--> ALTER TABLE

create policy own on invoice using (upper(owner::text) = upper(current_user::text) or is_shared);
--> CREATE POLICY

set role levels_reader;
--> SET

select id from invoice where code like 'x2\' and 6 / id > 0;

select id from invoice where guard(code) order by id;
--> 1
--> 3

select id from invoice where code::int > 0 and id < 3;
--> 1

select id from invoice where 1 / (amount - 99.5) < 0 order by id;
--> 1
--> 3

select id from invoice where id = 2 and guard(code) for update;

select id from invoice where code::int = 11 for update;
--> 1

select id from invoice tablesample bernoulli (100) where code::int > 0 order by id;
--> 1
--> 3

select i.id from probe p join invoice i on i.id = p.id and i.code like p.pattern;

select p.id, i.id from probe p left join invoice i on i.code::int = p.id * 11 order by 1;
--> 1|1
--> 2|-
--> 3|3

select id from probe p where exists (select from invoice i where i.id = p.id and i.code::int > 0) order by id;
--> 1
--> 3

select id from invoice order by code::int limit 1;
--> 1

select min(code::int) from invoice where id > 0;
--> 11

update invoice set amount = amount where code like 'x2\' and 6 / id > 0;
--> UPDATE 0

update invoice set amount = amount where id = 2 and code::int > 0;
--> UPDATE 0

update invoice i set amount = amount from probe p where i.id = p.id and i.code::int > 0;
--> UPDATE 2

delete from invoice where code::int < 0;
--> DELETE 0

merge into invoice i using probe p on i.code::int = p.id * 11 when matched then update set amount = i.amount;
--> MERGE 2

reset role;
--> RESET

-- A restrictive policy precedes the permissive ones, however much it costs.
drop policy own on invoice;
--> DROP POLICY

create policy a_member on invoice as restrictive using (exists (select from member m where m.invoice = id and m.login = current_user));
--> CREATE POLICY

create policy b_numbered on invoice using (code::int > 0);
--> CREATE POLICY

set role levels_reader;
--> SET

select id from invoice where guard(code) order by id;
--> 1
--> 3

select id from invoice where id = 2 for share;

update invoice set amount = amount where id = 2;
--> UPDATE 0

reset role;
--> RESET

alter table invoice disable row level security;
--> ALTER TABLE

-- The joins and semi joins of a barrier view precede the conditions of its reader.
create view joined with (security_barrier) as select i.* from invoice i join member m on m.invoice = i.id where m.login = current_user;
--> CREATE VIEW

create view tested with (security_barrier) as select * from invoice i where exists (select from member m where m.invoice = i.id and m.login = current_user);
--> CREATE VIEW

create view inner_plain as select * from invoice where upper(owner::text) = upper(current_user::text) or is_shared;
--> CREATE VIEW

create view outer_barrier with (security_barrier) as select * from inner_plain;
--> CREATE VIEW

grant all on joined, tested, outer_barrier to levels_reader;
--> GRANT

set role levels_reader;
--> SET

select id from joined where code like 'x2\';

select id from joined where id = 2 and guard(code);

select id from tested t where exists (select from probe p where p.id = t.id and t.code like 'x2\');

select id from outer_barrier where code::int > 0 order by id;
--> 1
--> 3

update tested set amount = amount where code::int > 0;
--> UPDATE 2

-- The reader's own view above a barrier has no more rights than the reader.
create view own_view as select * from tested where code::int > 0;
--> CREATE VIEW

create view own_barrier with (security_barrier) as select * from tested where code like 'x2\' and 6 / id > 0;
--> CREATE VIEW

update own_view set amount = amount;
--> UPDATE 2

delete from own_barrier;
--> DELETE 0

reset role;
--> RESET

-- Partitions get the same order, and are still pruned by a condition that is not leakproof.
create table payment (amount numeric, owner name, code text) partition by range (amount);
--> CREATE TABLE

create table payment_small partition of payment for values from (0) to (10);
--> CREATE TABLE

-- Also run with partitions.
create table payment_large (code text, owner name, amount numeric);
--> CREATE TABLE

alter table payment attach partition payment_large for values from (10) to (100);
--> ALTER TABLE

insert into payment values (1, 'levels_reader', '1'), (2, 'other', 'x2'), (20, 'levels_reader', '20'), (21, 'other', 'x21');
--> INSERT 0 4

alter table payment enable row level security;
--> ALTER TABLE

create policy own on payment using (upper(owner::text) = upper(current_user::text));
--> CREATE POLICY

grant all on payment to levels_reader;
--> GRANT

set role levels_reader;
--> SET

select amount from payment where code::int > 0 order by amount;
--> 1
--> 20

select code from payment where amount > 10 and code like 'x2\' is not true;
--> 20

update payment set amount = amount + 10 where code::int = 1 returning amount;
--> 11

reset role;
--> RESET

-- The catalog tells which built-in functions are leakproof.
select proname, bool_and(proleakproof) from pg_proc where proname in ('int4eq', 'int48lt', 'texteq', 'uuid_eq', 'md5', 'starts_with', 'numeric_eq', 'textlike', 'lower', 'jsonb_contains', 'date_lt_timestamp', 'enum_eq', 'int4pl') group by 1 order by 1;
--> date_lt_timestamp|f
--> enum_eq|f
--> int48lt|t
--> int4eq|t
--> int4pl|f
--> jsonb_contains|f
--> lower|f
--> md5|t
--> numeric_eq|f
--> starts_with|t
--> texteq|t
--> textlike|f
--> uuid_eq|t

drop owned by levels_reader;
--> DROP OWNED

drop role levels_reader;
--> DROP ROLE
