-- A virtual generated column is computed when it is read.
-- Also run with partitions.
create table boxes (id int primary key, side int, area int generated always as (side * side), volume int generated always as (side * side * side) stored);
--> CREATE TABLE

insert into boxes values (1, 2), (2, null);
--> INSERT 0 2

insert into boxes values (3, 3, 9);
--! 428C9 cannot insert a non-DEFAULT value into column "area"
--. DETAIL: Column "area" is a generated column.

insert into boxes values (3, 3, default) returning area, volume;
--> 9|27

select attname, attgenerated from pg_attribute where attrelid = 'boxes'::regclass and attnum > 0 order by attnum;
--> id|
--> side|
--> area|v
--> volume|s

select b, area from boxes b where area is distinct from 4 order by id;
--> (2,,,)|-
--> (3,3,9,27)|9

select n, area, coalesce(area, -1) from generate_series(1, 4) n left join boxes on id = n order by n;
--> 1|4|4
--> 2|-|-1
--> 3|9|9
--> 4|-|-1

update boxes set side = side + 1 where area = 4 returning old.area, new.area;
--> 4|9

insert into boxes values (1, 5) on conflict (id) do update set side = excluded.area + boxes.area returning side;
--> 34

create index on boxes (area);
--! 0A000 indexes on virtual generated columns are not supported

alter table boxes add check (area < 10000);
--> ALTER TABLE

-- Sextant words this error differently.
insert into boxes values (4, 100);
--! 23514 new row for relation "boxes" violates check constraint "boxes_area_check"
--. DETAIL: Failing row contains (4, 100, virtual, 1000000).

alter table boxes drop constraint boxes_area_check;
--> ALTER TABLE

alter table boxes alter area set expression as (side * 2), alter volume set expression as (side * 3);
--> ALTER TABLE

select * from boxes order by id;
--> 1|34|68|102
--> 2|-|-|-
--> 3|3|6|9

alter table boxes add half numeric generated always as (side / 2.0) virtual;
--> ALTER TABLE

create view halves as select id, half from boxes;
--> CREATE VIEW

select * from halves order by id;
--> 1|17.0000000000000000
--> 2|-
--> 3|1.5000000000000000

select area, count(*) from boxes group by area order by 1;
--> 6|1
--> 68|1
--> -|1

alter table boxes drop side;
--! 2BP01 cannot drop column side of table boxes because other objects depend on it
--. DETAIL: column area of table boxes depends on column side of table boxes
--. DETAIL: column volume of table boxes depends on column side of table boxes
--. DETAIL: column half of table boxes depends on column side of table boxes
--. DETAIL: view halves depends on column half of table boxes
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table boxes alter area set not null;
--! 23502 column "area" of relation "boxes" contains null values

delete from boxes where area is null returning id, half;
--> 2|-

alter table boxes alter area set not null;
--> ALTER TABLE

-- Sextant words this error differently.
insert into boxes values (5, null);
--! 23502 null value in column "area" of relation "boxes" violates not-null constraint
--. DETAIL: Failing row contains (5, null, virtual, null, virtual).

merge into boxes using (values (6)) v (wanted) on area = wanted when matched then update set side = 4 returning area;
--> 8

create table prices (net int, gross int generated always as (net * 2), label text generated always as (coalesce(net::text, 'none')));
--> CREATE TABLE

create function tell() returns trigger language plpgsql as $$ begin raise notice '%', tg_name; return new; end $$;
--> CREATE FUNCTION

create trigger changed after update on prices for each row when (old.gross is distinct from new.gross) execute function tell();
--> CREATE TRIGGER

create trigger watched after update of gross on prices for each row execute function tell();
--> CREATE TRIGGER

insert into prices values (1) returning old.label, new.label;
--> -|1

update prices set net = 1;
--> UPDATE 1
--. NOTICE: watched

update prices set net = 2;
--> UPDATE 1
--. NOTICE: changed
--. NOTICE: watched

delete from prices returning old.label, new.label;
--> 2|-

drop trigger changed on prices;
--> DROP TRIGGER

drop trigger watched on prices;
--> DROP TRIGGER

alter table prices alter net type text;
--! 0A000 cannot alter type of a column used by a generated column
--. DETAIL: Column "net" is used by generated column "gross".

alter table prices add copied int;
--> ALTER TABLE

insert into prices values (4);
--> INSERT 0 1

alter table prices alter copied type bigint using gross + 1;
--> ALTER TABLE

select * from prices;
--> 4|8|4|9
