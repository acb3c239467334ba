\set VERBOSITY sqlstate
\connect :far
create table items (id int primary key, name text, n int check (n < 1000));
create function stored() returns trigger language plpgsql as $$
begin
    new.name := upper(new.name);
    return case when new.id <> 13 then new end;
end $$;
create trigger stored before insert or update on items for each row execute function stored();

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for public server far options (user 'postgres');
create foreign table items (gone int, id int, name text not null, n int default 7) server far
    options (batch_size '10');
alter foreign table items drop gone;

-- Only the server checks constraints, and its skipped rows are not counted.
copy items (id, name) from stdin with csv where id <> 3;
1,it's \
2,
3,filtered
13,skipped
\.
copy items from stdin with csv;
4,undone,1
1,duplicate,1
\.
begin;
\copy items (id) from program 'seq 100 3000'
select count(*) from items;
rollback;
select * from items order by id;

create table events (id serial, what text);
create function note() returns trigger language plpgsql as $$
begin
    insert into events (what) select concat_ws(' ', tg_name, tg_op, old, new, count(*)) from items;
    if tg_name <> 'before_row' or tg_op = 'DELETE' then
        return case when old.id <> 2 then old end;
    end if;
    new.n := new.n + 100;
    return case when new.id <> 6 then new end;
end $$;
create trigger after_row after insert or update or delete on items for each row execute function note();
insert into items values (20, 'a'), (13, 'b'), (21, 'c');
update items set n = 8 where id = 20;
delete from items where id = 21;
create trigger before_row before insert or update or delete on items for each row execute function note();
create trigger before_all before insert or update of n or delete on items execute function note();
create trigger after_all after insert or update of name on items execute function note();
create trigger of_n after update of n on items for each row when (old.id = 1) execute function note();
insert into items values (5, 'e'), (6, 'f'), (7, 'g') returning *;
update items set name = 'x' where id = 1 returning *;
update items set n = v.n from (values (1, 3)) v (id, n) where v.id = items.id returning items.*, v.n;
update items set n = 950 where id = 1;
delete from items where id = 2;
with gone as (delete from items where id = 5 returning name) select * from gone;
copy items from stdin with csv;
6,skipped,1
8,h,1
9,i,1
\.
alter foreign table items disable trigger user;
delete from items where id = 2;
select what from events order by id;

create trigger t before truncate on items execute function note();
create constraint trigger t after insert on items for each row execute function note();
create trigger t after insert on items referencing new table as added execute function note();
alter foreign table items options (updatable 'false');
\copy items (id) from '/dev/null'
drop foreign table items;
drop function note;

\connect :far
select * from items order by id;
