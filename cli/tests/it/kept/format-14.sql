-- The kept data folder of format 14 holds an archive with a record of its groups, and a catalog with references and properties.
create unlogged table stock (id int primary key, name text, kind regclass default 'pg_class');
alter table stock alter name set statistics 50, replica identity full;
create index stock_by_name on stock (name text_pattern_ops) with (fillfactor = 70);
create function stocked() returns bigint return (select count(id) from stock);
alter table stock rename column id to number;
insert into stock values (1, 'nail'), (2, 'screw');
\! "$SEXTANT" history keep main --name "end" --data "$DATA"
