-- Views that show where rows are, and are written through.
-- Not run in mode dumped: a view shows `ctid`, which a restore changes.
create table item (id int primary key, label text default 'none');
--> CREATE TABLE

insert into item select n, 'item ' || n from generate_series(1, 4) n;
--> INSERT 0 4

create view placed as select ctid, id, label from item;
--> CREATE VIEW

select count(distinct ctid) from placed;
--> 4

update placed set label = 'second' where ctid = (select ctid from placed where id = 2);
--> UPDATE 1

delete from placed where ctid = (select ctid from item where id = 3);
--> DELETE 1

insert into placed (id) values (5);
--> INSERT 0 1

insert into placed values (null, 6, 'x');
--! 0A000 cannot insert into column "ctid" of view "placed"
--- DETAIL: View columns that refer to system columns are not updatable.
--+ DETAIL: View columns that are not columns of their base relation are not updatable.

update placed set ctid = null;
--! 0A000 cannot update column "ctid" of view "placed"
--. DETAIL: View columns that refer to system columns are not updatable.

select id, label from placed order by id;
--> 1|item 1
--> 2|second
--> 4|item 4
--> 5|none

update placed p set label = p.label || '!' from item i where i.ctid = p.ctid and i.id = 4 returning p.id, p.label;
--> 4|item 4!

create view above as select id as number, label from placed where id > 1;
--> CREATE VIEW

update above set label = 'above' where number = 5 returning *;
--> 5|above

select column_name, is_updatable from information_schema.columns where table_name = 'placed' order by 1;
--> ctid|NO
--> id|YES
--> label|YES

select table_name, is_insertable_into from information_schema.tables where table_name = 'placed';
--> placed|YES
