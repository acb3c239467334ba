-- A server without an address is this engine, whatever its port.
create extension postgres_fdw;
create table items as select 7 as id;
create server here foreign data wrapper postgres_fdw options (dbname 'near');
create user mapping for current_user server here;
create foreign table mirror (id int) server here options (table_name 'items');
select * from mirror;
