-- The kept data folder of format 18 has slots with unread changes, a publication, and a disabled subscription.
create type mood as enum ('sad', 'fine');
create table t (id int primary key, m mood, body text);
create publication some_rows for table t (id, m) where (id > 1);
select pg_create_logical_replication_slot('readable', 'test_decoding'), pg_create_logical_replication_slot('filtered', 'pgoutput');
insert into t values (1, 'sad', 'one'), (2, 'fine', null);
update t set id = 3 where id = 1;
select pg_logical_emit_message(true, 'large', repeat('x', 300000));
truncate t;
create subscription inbound connection 'host=127.0.0.1 port=1' publication everything with (connect = false);
