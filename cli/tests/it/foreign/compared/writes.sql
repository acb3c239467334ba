\set VERBOSITY sqlstate
\connect :far
create table accounts (id int primary key, owner text default 'remote', cents int check (cents >= 0));
create table parts (k int, v int) partition by list (k);
create table parts_1 partition of parts for values in (1);
create table parts_2 partition of parts for values in (2);
insert into parts values (1, 10), (2, 20);

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for public server far options (user 'postgres');
create foreign table accounts (id int, owner text default 'local', cents int) server far;
create foreign table parts (k int, v int) server far;
create function twice(int) returns int language plpgsql as 'begin return 2 * $1; end';

insert into accounts values (1, 'ann', 100), (2, 'bob''s \', 200);
insert into accounts (id, cents) values (3, 300) returning *;
insert into accounts values (3, 'again', 0);
insert into accounts values (3, 'again', 0), (4, null, 400) on conflict do nothing returning id;
insert into accounts select id + 10, owner, cents from accounts;
update accounts set cents = cents + 1 where id < 3;
update accounts set cents = twice(cents) where twice(id) = 6 returning id, cents;
update accounts set cents = -1;
create table gifts (id int, cents int);
insert into gifts values (11, 5), (12, 6);
update accounts a set cents = a.cents + g.cents from gifts g where g.id = a.id;
delete from accounts a using gifts g where g.id + 2 = a.id and g.cents = 5 returning a.id, g.cents;
with gone as (delete from accounts where id = 14 returning id, cents) insert into gifts select * from gone returning *;
select * from accounts order by id;

update parts set v = v + 1 where k = 1;
select * from parts order by k;

create view rich as select * from accounts where cents > 500 with check option;
insert into rich values (20, 'poor', 1);
update rich set owner = 'rich' returning id;

-- The remote transaction follows the local one.
begin;
delete from accounts;
select count(*) from accounts;
rollback;
begin;
insert into accounts values (30, 'kept', 0);
savepoint a;
insert into accounts values (31, 'undone', 0);
savepoint b;
insert into accounts values (30, 'fails', 0);
rollback to b;
insert into accounts values (32, 'undone', 0);
release b;
rollback to a;
insert into accounts values (33, 'kept', 0);
savepoint c;
insert into accounts values (34, 'kept', 0);
release c;
commit;
begin;
savepoint first;
insert into accounts values (35, 'undone', 0);
rollback to first;
commit;
do $$ begin
    insert into accounts values (36, 'kept', 0);
    begin
        insert into accounts values (37, 'undone', 0);
        perform 1 / 0;
    exception when division_by_zero then
        insert into accounts values (38, 'kept', 0);
    end;
    commit;
    insert into accounts values (39, 'undone', 0);
    rollback;
end $$;
create table once (n int unique deferrable initially deferred);
begin;
insert into accounts values (40, 'undone', 0);
insert into once values (1), (1);
commit;
select id, owner from accounts where id >= 30 order by id;
begin read only;
delete from accounts;
rollback;

alter foreign table accounts options (batch_size '7');
insert into accounts select n, 'many', n from generate_series(100, 129) n;
alter server far options (updatable 'false', truncatable 'false');
delete from accounts;
truncate accounts;
alter foreign table parts options (truncatable 'true');
truncate parts;

\connect :far
select count(*), sum(cents) from accounts;
select count(*) from parts;
