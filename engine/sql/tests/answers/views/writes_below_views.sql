-- Writes through updatable views fire the rules and INSTEAD OF triggers below them.
-- Not run in mode dumped: the file drops its roles.
create table a (id int primary key, name text, secret text default 'hidden');
--> CREATE TABLE

create table b (id int, n int);
--> CREATE TABLE

insert into a values (1, 'one'), (2, 'two'), (3, 'three');
--> INSERT 0 3

insert into b values (1, 10), (2, 20), (3, 30);
--> INSERT 0 3

create view joined as select a.id, name, n, secret from a join b using (id);
--> CREATE VIEW

alter view joined alter secret set default 'of joined';
--> ALTER VIEW

create function write_joined() returns trigger language plpgsql as $$begin raise notice '% % %', tg_op, old, new; if tg_op = 'DELETE' then delete from a where id = old.id; return old; elsif tg_op = 'UPDATE' then update b set n = new.n where id = old.id; else insert into a values (new.id, new.name); insert into b values (new.id, new.n); end if; new.name = upper(new.name); return new; end$$;
--> CREATE FUNCTION

create trigger write_joined instead of insert or update or delete on joined for each row execute function write_joined();
--> CREATE TRIGGER

create view middle as select n as amount, id, name, n * 2 as twice from joined where id > 1;
--> CREATE VIEW

create view top as select id as key, twice, amount, name from middle where amount < 100 with check option;
--> CREATE VIEW

alter view middle alter amount set default 7;
--> ALTER VIEW

insert into top (key, name) values (4, 'four') returning *;
--> 4|14|7|FOUR
--. NOTICE: INSERT <NULL> (4,four,7,"of joined")

insert into top (key, amount) select 5, 50;
--> INSERT 0 1
--. NOTICE: INSERT <NULL> (5,,50,"of joined")

insert into middle (id, twice) values (6, 1);
--! 0A000 cannot insert into column "twice" of view "middle"
--. DETAIL: View columns that are not columns of their base relation are not updatable.

insert into top (key, amount) values (6, 600);
--! 44000 new row violates check option for view "top"
--. NOTICE: INSERT <NULL> (6,,600,"of joined")
--- DETAIL: Failing row contains (6, null, 600, of joined).

insert into top (key, amount) values (0, 6);
--! 44000 new row violates check option for view "middle"
--. NOTICE: INSERT <NULL> (0,,6,"of joined")
--- DETAIL: Failing row contains (0, null, 6, of joined).

update top set amount = twice + 1 where key = 2 returning top, twice;
--> (2,82,41,TWO)|82
--. NOTICE: UPDATE (2,two,20,hidden) (2,two,41,hidden)

update top t set amount = x.n from (values (1, 11), (3, 33)) x (id, n) where x.id = t.key returning *;
--> 3|66|33|THREE|3|33
--. NOTICE: UPDATE (3,three,30,hidden) (3,three,33,hidden)

update top set amount = 1 where secret = 'hidden';
--! 42703 column "secret" does not exist

update middle set amount = default where id = 5 returning amount;
--> 7
--. NOTICE: UPDATE (5,,50,hidden) (5,,7,hidden)

delete from top using b where b.id = key and b.n = 33 returning name, b.n;
--> three|33
--. NOTICE: DELETE (3,three,33,hidden) <NULL>

delete from top where key = 1;
--> DELETE 0

select * from joined order by id;
--> 1|one|10|hidden
--> 2|two|41|hidden
--> 4|four|7|hidden
--> 5|-|7|hidden

-- Rules.
create table log (what text);
--> CREATE TABLE

create table t (id int primary key, v text default 'of t', hidden int default 5);
--> CREATE TABLE

insert into t values (1, 'a', 1), (2, 'b', 2), (3, 'c', 3);
--> INSERT 0 3

create view tv as select v as value, id, id + 100 as computed from t where id > 1;
--> CREATE VIEW

create view tw as select id as key, value, computed from tv;
--> CREATE VIEW

create rule log_insert as on insert to t do also insert into log values ('insert ' || new::text);
--> CREATE RULE

create rule log_update as on update to t do also insert into log values ('update ' || old::text || new::text);
--> CREATE RULE

create rule log_view as on update to tv do also insert into log values ('view ' || old.computed || new.value);
--> CREATE RULE

create rule log_top as on update to tw do also insert into log values ('top ' || old.key);
--> CREATE RULE

insert into tw (key) values (4) returning *;
--> 4|of t|104

alter view tv alter value set default 'of tv';
--> ALTER VIEW

insert into tw values (5), (6);
--> INSERT 0 2

update tw set value = value || computed where key < 4 returning *;
--> 2|b102|102
--> 3|c103|103

prepare change(text, int) as update tw w set value = $1 from b where w.key = b.id and b.id = $2;
--> PREPARE

execute change('prepared', 4);
--> UPDATE 1

select * from log order by what collate "C";
--> insert (4,"of t",5)
--> insert (5,"of tv",5)
--> insert (6,"of tv",5)
--> top 2
--> top 3
--> top 4
--> update (2,b,2)(2,b102,2)
--> update (3,c,3)(3,c103,3)
--> update (4,"of t",5)(4,prepared,5)
--> view 102b102
--> view 103c103
--> view 104prepared

insert into tw values (1) on conflict do nothing;
--! 0A000 INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules

create rule soft as on delete to t do instead update t set hidden = -1 where id = old.id returning t.*;
--> CREATE RULE

delete from tw where key < 4 returning value, key + 1;
--> b102|3
--> c103|4

delete from tv;
--> DELETE 0

select * from t order by id;
--> 1|a|1
--> 2|b102|-1
--> 3|c103|-1
--> 4|prepared|-1
--> 5|of tv|-1
--> 6|of tv|-1

create view ruled as select a.id, name, n from a join b using (id);
--> CREATE VIEW

create rule put as on insert to ruled do instead insert into a values (new.id, new.name) returning id, name, 0;
--> CREATE RULE

create view over_ruled as select name, id from ruled;
--> CREATE VIEW

insert into over_ruled values ('nine', 9) returning *;
--> nine|9

with added as (insert into over_ruled values ('ten', 10) returning id) select * from added;
--> 10

update over_ruled set name = 'x';
--! 55000 cannot update view "ruled"
--. DETAIL: Views that do not select from a single table or view are not automatically updatable.
--. HINT: To enable updating the view, provide an INSTEAD OF UPDATE trigger or an unconditional ON UPDATE DO INSTEAD rule.

select c.relname, pg_relation_is_updatable(c.oid, true), pg_relation_is_updatable(c.oid, false), pg_column_is_updatable(c.oid, 2::int2, true) from pg_class c where relkind = 'v' and relnamespace = 'answers'::regnamespace order by 1;
--> joined|28|0|t
--> middle|28|0|t
--> over_ruled|8|8|f
--> ruled|8|8|f
--> top|28|0|f
--> tv|28|28|t
--> tw|28|28|t

-- The user needs privileges on the upper view, and its owner on the relation below.
create role below_owner;
--> CREATE ROLE

create role below_user;
--> CREATE ROLE

grant usage on schema answers to below_owner, below_user;
--> GRANT

alter view over_ruled owner to below_owner;
--> ALTER VIEW

alter view middle owner to below_owner;
--> ALTER VIEW

alter function write_joined() security definer;
--> ALTER FUNCTION

grant insert, update, select on over_ruled, middle to below_user;
--> GRANT

grant select on joined to below_owner;
--> GRANT

set role below_user;
--> SET

insert into over_ruled values ('eleven', 11);
--! 42501 permission denied for view ruled

update middle set amount = 1 where id = 2;
--! 42501 permission denied for view joined

delete from middle;
--! 42501 permission denied for view middle

reset role;
--> RESET

grant insert on ruled to below_owner;
--> GRANT

grant update on joined to below_owner;
--> GRANT

set role below_user;
--> SET

insert into over_ruled values ('eleven', 11);
--> INSERT 0 1

update middle set amount = 1 where id = 2;
--> UPDATE 1
--. NOTICE: UPDATE (2,two,41,hidden) (2,two,1,hidden)

reset role;
--> RESET

reassign owned by below_owner to current_user;
--> REASSIGN OWNED

drop owned by below_owner, below_user;
--> DROP OWNED

drop role below_owner, below_user;
--> DROP ROLE
