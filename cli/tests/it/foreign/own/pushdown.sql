\connect :far
create table items (id int primary key, name text, price numeric);
insert into items values (1, 'one', 1), (2, 'two', 2);
create table parts (k int, v int) partition by list (k);
create table parts_1 partition of parts for values in (1);
create table parts_2 partition of parts for values in (2);
insert into parts values (1, 10), (2, 20);

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for postgres server far;
import foreign schema public from server far into public;
create function twice(int) returns int language plpgsql as 'begin return 2 * $1; end';

explain (verbose, costs off) select name from items where id = 1 and price > 0;
explain (verbose, costs off) select id from items order by id desc limit 5;
explain (verbose, costs off) select id from items where twice(id) = 2 limit 5;
explain (verbose, costs off) select k, sum(v) from parts where abs(v) > 1 group by k;
explain (verbose, costs off) select count(*) from parts left join items on id = k and name ~ '^o';
explain (verbose, costs off) select name from (values (1), (2)) wanted (k) join items on id = k;
create view guarded with (security_barrier) as select * from items where id > 1;
explain (verbose, costs off) select count(*) from guarded join parts on id = k;
explain (verbose, costs off) update items set price = price + 1 where id = 1;
explain (verbose, costs off) update items set name = 'x' where id = 1;
explain (verbose, costs off) delete from items where twice(id) = 2;

-- Both rows have the same ctid, in different partitions.
update parts set v = twice(v) where twice(k) = 2;
select * from parts order by k;

-- What is not supported is refused.
create table whole (k int) partition by list (k);
create foreign table child () inherits (parts) server far;
merge into items using whole on false when not matched then do nothing;
select ctid from items;
alter server far options (service 'other');
begin;
select count(*) from items;
prepare transaction 'never';
