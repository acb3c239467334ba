-- Played by release 0.2.0, which accepted all of this and could then not open database "shop" again.
create table readings (id int, day date, primary key (id, day)) partition by range (day);
create table january partition of readings for values from ('2026-01-01') to ('2026-02-01');
create table other partition of readings default;
insert into readings values (1, '2026-01-10'), (2, '2026-01-20'), (3, '2026-03-01');
create table big (id bigint) partition by list (id);
create table big_1 partition of big for values in (1, 2);
insert into big values (1);
-- Here the cluster was restarted, after which January's rows went to the default partition.
-- restart
insert into readings values (2, '2026-01-20'), (4, '2026-01-25');
create table wide (id bigint) partition by range (id);
create table wide_1 partition of wide for values from (0) to (200);
insert into wide values (199);
create database shop;
\c shop
create function f(numeric) returns int language sql immutable as 'select 1';
create function f(text) returns int language sql immutable as 'select length($1)';
create table words (word text, n int default f(1));
create index words_by_f on words (f(word));
insert into words values ('one'), ('three');
alter function f(text) rename to g;
create type state as enum ('new', 'done');
create table tasks (state state, history state[] default '{new}');
create index tasks_open on tasks (state) where state = any ('{new}');
insert into tasks values ('new');
alter type state rename value 'new' to 'open';
create function bucket(int) returns int language sql immutable as 'select $1 % 2';
create table halves (n int) partition by list (bucket(n));
create table halves_0 partition of halves for values in (0);
insert into halves values (2);
drop function bucket;
