-- CREATE RULE: what a change becomes.
create table stock (item text primary key, amount int not null default 0, price numeric);
--> CREATE TABLE

-- Also run with partitions.
create table diary (at serial, what text, item text, was int, now int);
--> CREATE TABLE

insert into stock values ('nail', 100, 0.10), ('screw', 50, 0.25), ('hammer', 5, 12);
--> INSERT 0 3

create rule noted as on update to stock where new.amount <> old.amount do also insert into diary (what, item, was, now) values ('changed', new.item, old.amount, new.amount);
--> CREATE RULE

update stock set amount = amount - 1 where price < 1;
--> UPDATE 2

update stock set price = price * 2;
--> UPDATE 3

select what, item, was, now from diary order by at;
--> changed|nail|100|99
--> changed|screw|50|49

create rule came as on insert to stock do insert into diary (what, item, now) values ('came', new.item, new.amount);
--> CREATE RULE

insert into stock (item, amount) values ('saw', 3), ('file', 4);
--> INSERT 0 2

insert into stock (item) values ('drill') returning *;
--> drill|0|-

insert into stock (item, amount) select item || 's', amount * 2 from stock where item like 's%';
--> INSERT 0 2

create rule gone as on delete to stock do insert into diary (what, item, was) select 'gone', old.item, old.amount;
--> CREATE RULE

delete from stock where item like '%s' returning item, amount;
--> screws|98
--> saws|6

select what, item, was, now from diary where at > 2 order by at;
--> came|saw|-|3
--> came|file|-|4
--> came|drill|-|0
--> came|screws|-|98
--> came|saws|-|6
--> came|screwss|-|196
--> came|sawss|-|12
--> gone|screws|98|-
--> gone|saws|6|-

-- INSTEAD.
create rule kept as on delete to stock where old.amount > 10 do instead update stock set amount = 0 where item = old.item;
--> CREATE RULE

delete from stock;
--> DELETE 6

select item, amount from stock order by item;

create view cheap as select item, amount from stock where price < 1 with check option;
--> CREATE VIEW

create view totals as select item, amount * price as worth from stock;
--> CREATE VIEW

insert into totals values ('x', 1);
--! 0A000 cannot insert into column "worth" of view "totals"
--. DETAIL: View columns that are not columns of their base relation are not updatable.

create rule into_totals as on insert to totals do instead insert into stock (item, amount, price) values (new.item, 1, new.worth) returning item, price;
--> CREATE RULE

insert into totals values ('lamp', 7.5) returning *;
--> lamp|7.5

insert into totals values ('bulb', 2);
--> INSERT 0 1

update totals set worth = 3 where item = 'lamp';
--! 0A000 cannot update column "worth" of view "totals"
--. DETAIL: View columns that are not columns of their base relation are not updatable.

create rule of_totals as on update to totals do instead (update stock set price = new.worth / amount where item = old.item; insert into diary (what, item) values ('worth', new.item));
--> CREATE RULE

update totals set worth = 30 where item = 'lamp';
--> UPDATE 1

update totals set worth = 30 where item = 'lamp' returning *;
--! 0A000 cannot perform UPDATE RETURNING on relation "totals"
--. HINT: You need an unconditional ON UPDATE DO INSTEAD rule with a RETURNING clause.

select * from totals where item in ('lamp', 'bulb') order by item;
--> bulb|2
--> lamp|30.0000000000000000

create rule out_of_totals as on delete to totals do instead nothing;
--> CREATE RULE

delete from totals;
--> DELETE 0

select count(*) from totals;
--> 2

-- Definitions.
select rulename, definition from pg_rules where schemaname = 'answers' order by tablename, rulename;
--> came|CREATE RULE came AS
-->     ON INSERT TO answers.stock DO  INSERT INTO diary (what, item, now)
-->   VALUES ('came'::text, new.item, new.amount);
--> gone|CREATE RULE gone AS
-->     ON DELETE TO answers.stock DO  INSERT INTO diary (what, item, was)  SELECT 'gone',
-->             old.item,
-->             old.amount;
--> kept|CREATE RULE kept AS
-->     ON DELETE TO answers.stock
-->    WHERE (old.amount > 10) DO INSTEAD  UPDATE stock SET amount = 0
-->   WHERE (stock.item = old.item);
--> noted|CREATE RULE noted AS
-->     ON UPDATE TO answers.stock
-->    WHERE (new.amount <> old.amount) DO  INSERT INTO diary (what, item, was, now)
-->   VALUES ('changed'::text, new.item, old.amount, new.amount);
--> into_totals|CREATE RULE into_totals AS
-->     ON INSERT TO answers.totals DO INSTEAD  INSERT INTO stock (item, amount, price)
-->   VALUES (new.item, 1, new.worth)
-->   RETURNING stock.item,
-->     stock.price;
--> of_totals|CREATE RULE of_totals AS
-->     ON UPDATE TO answers.totals DO INSTEAD ( UPDATE stock SET price = (new.worth / (stock.amount)::numeric)
-->   WHERE (stock.item = old.item);
-->  INSERT INTO diary (what, item)
-->   VALUES ('worth'::text, new.item);
--> );
--> out_of_totals|CREATE RULE out_of_totals AS
-->     ON DELETE TO answers.totals DO INSTEAD NOTHING;

select pg_get_ruledef(oid, true) from pg_rewrite where rulename = 'of_totals';
--> CREATE RULE of_totals AS
-->     ON UPDATE TO totals DO INSTEAD ( UPDATE stock SET price = new.worth / stock.amount::numeric
-->   WHERE stock.item = old.item;
-->  INSERT INTO diary (what, item)
-->   VALUES ('worth'::text, new.item);
--> );

select ev_type, ev_enabled, is_instead from pg_rewrite where rulename in ('kept', 'came') order by rulename;
--> 3|O|f
--> 4|O|t

alter table stock disable rule came;
--> ALTER TABLE

insert into stock (item) values ('rope');
--> INSERT 0 1

select count(*) from diary where item = 'rope';
--> 0

alter table stock enable rule came;
--> ALTER TABLE

alter rule came on stock rename to arrived;
--> ALTER RULE

insert into stock (item) values ('wire');
--> INSERT 0 1

select count(*) from diary where item = 'wire';
--> 1

drop rule came on stock;
--! 42704 rule "came" for relation "stock" does not exist

drop rule arrived on stock;
--> DROP RULE

drop rule if exists arrived on stock;
--> DROP RULE
--. NOTICE: rule "arrived" for relation "stock" does not exist, skipping

-- Renamed columns and tables are followed.
alter table stock rename column amount to pieces;
--> ALTER TABLE

alter table stock rename to store;
--> ALTER TABLE

update store set pieces = 8 where item = 'rope';
--> UPDATE 1

select what, item, was, now from diary where item = 'rope';
--> changed|rope|0|8

select definition from pg_rules where rulename = 'noted';
--> CREATE RULE noted AS
-->     ON UPDATE TO answers.store
-->    WHERE (new.pieces <> old.pieces) DO  INSERT INTO diary (what, item, was, now)
-->   VALUES ('changed'::text, new.item, old.pieces, new.pieces);

-- What is refused.
create rule loop as on insert to diary do instead insert into diary (what) values (new.what);
--> CREATE RULE

insert into diary (what) values ('again');
--! 42P17 infinite recursion detected in rules for relation "diary"

drop rule loop on diary;
--> DROP RULE

create rule wrong as on insert to diary do also select old.what;
--! 42P17 ON INSERT rule cannot use OLD

create rule wrong as on update to diary where other > 1 do nothing;
--! 42703 column "other" does not exist

create rule wrong as on update to nowhere do nothing;
--! 42P01 relation "nowhere" does not exist

create rule "_RETURN" as on insert to diary do nothing;
--! 42P17 non-view rule for "diary" must not be named "_RETURN"

create rule noted as on update to store do nothing;
--! 42710 rule "noted" for relation "store" already exists

create or replace rule noted as on update to store do nothing;
--> CREATE RULE

insert into store (item) values ('rope') on conflict do nothing;
--! 0A000 INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules

create rule came as on insert to store do also nothing;
--> CREATE RULE

insert into store (item) values ('rope') on conflict do nothing;
--! 0A000 INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules

with changed as (delete from store returning item) select * from changed;
--! 0A000 cannot perform DELETE RETURNING on relation "store"
--. HINT: You need an unconditional ON DELETE DO INSTEAD rule with a RETURNING clause.

drop table store;
--! 2BP01 cannot drop table store because other objects depend on it
--. DETAIL: view cheap depends on table store
--. DETAIL: view totals depends on table store
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop table store cascade;
--> DROP TABLE
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to view cheap
--. DETAIL: drop cascades to view totals

-- Parameters.
-- Also run with partitions.
create table told (a int, b text);
--> CREATE TABLE

-- Also run with partitions.
create table heard (a int, b text);
--> CREATE TABLE

create rule telling as on insert to told do instead insert into heard values (new.a + 1, new.b);
--> CREATE RULE

create function tell(n int) returns void language plpgsql as $$begin insert into told values (n, 'number ' || n); end$$;
--> CREATE FUNCTION

select tell(5);

select * from heard order by a;
--> 6|number 5

-- Values of a length of their own, names without a row, DEFAULT, and what an action names that gets another name.
-- Also run with partitions.
create table staff (name char(10), flags bit(3), pay money);
--> CREATE TABLE

-- Also run with partitions.
create table staff_log (name char(10), flags bit(3), what char(6) default 'none', n serial);
--> CREATE TABLE

create rule hired as on insert to staff where pay > '1' do insert into staff_log values (new.name, new.flags, 'hired', default);
--> CREATE RULE

create rule all_hired as on insert to staff do insert into staff_log values (new.name, new.flags, default, default), (null, null, default, default);
--> CREATE RULE

create rule ambiguous as on update to staff where pay > '1' do nothing;
--! 42702 column reference "pay" is ambiguous

insert into staff values ('gates', '101', '80'), ('wiecc', '011', '1');
--> INSERT 0 2

select name, flags, what from staff_log order by n;
--> gates     |101|none  
--> -|-|none  
--> wiecc     |011|none  
--> -|-|none  
--> gates     |101|hired 

alter table staff_log rename column what to event;
--> ALTER TABLE

insert into staff values ('meyer', '111', '7');
--> INSERT 0 1

select name, event from staff_log where name = 'meyer' order by n;
--> meyer     |none  
--> meyer     |hired 

select definition from pg_rules where rulename = 'hired';
--> CREATE RULE hired AS
-->     ON INSERT TO answers.staff
-->    WHERE (new.pay > '$1.00'::money) DO  INSERT INTO staff_log (name, flags, event, n)
-->   VALUES (new.name, new.flags, 'hired'::bpchar, DEFAULT);

drop table staff, staff_log;
--> DROP TABLE
