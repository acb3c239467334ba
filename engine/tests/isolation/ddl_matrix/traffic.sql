-- One statement a line. Any subset can run in one transaction.
select * from users
insert into users (id) values (10)
update users set v = 1 where id = 2
delete from users where id = 3
select * from orders
select * from orders where id = 2 for update
insert into orders (id, ref) values (10, 1)
insert into orders (id) values (2), (11) on conflict (id) do update set v = 1
update orders set v = 1 where id = 2
delete from orders where id = 3
lock table orders in access share mode
select * from lines
insert into lines (id, ref) values (10, 1)
update lines set v = 1 where id = 2
delete from lines where id = 3
select * from events
select * from events where id = 101
insert into events (id, ref) values (110, 1)
update events set v = 1 where id = 101
delete from events where id = 102
update events set id = 903 where id = 103
merge into events using (values (1)) s (n) on id = 101 when matched then update set v = n
select * from past
insert into past (id) values (10)
select * from today
insert into today (id, ref) values (111, 1)
insert into far (id) values (910)
select * from accounts where id = 101
insert into accounts (id) values (110)
delete from accounts where id = 102
select * from active
update active set v = 1 where id = 103
insert into payments (id, ref) values (10, 101)
update payments set v = 1 where id = 1
select * from base
select * from only base
insert into base (id) values (10)
update heir set v = 1
select * from typed
insert into typed (v) values (1)
update typed set v = 2
select nextval('counter')
select last_value from counter
select * from order_view
update order_view set v = 1 where id = 4
select * from moods
select * from totals
create table unrelated (id serial primary key); grant select on unrelated to public
