-- The kept data folder of format 26 has both kinds of hash routing, and a pending detach.
-- A build of format 25 ran this first part.
create table earlier (id uuid primary key) partition by hash (id);
create table earlier_0 partition of earlier for values with (modulus 2, remainder 0);
create table earlier_1 partition of earlier for values with (modulus 2, remainder 1);
insert into earlier select md5(n::text)::uuid from generate_series(1, 100) n;

-- From here on, the upgrade was finished.
create table later (id uuid primary key) partition by hash (id);
create table later_0 partition of later for values with (modulus 2, remainder 0);
create table later_1 partition of later for values with (modulus 2, remainder 1);
insert into later table earlier;

create table events (day int, n int) partition by list (day);
create table events_1 partition of events for values in (1);
create table events_2 partition of events for values in (2);
insert into events values (1, 10), (2, 20);
set sextant.online_rewrite = on;
alter table events alter n type bigint;

-- The prepared transaction makes the detach time out after its first step.
begin;
insert into events values (2, 30);
prepare transaction 'kept';
set lock_timeout = '200ms';
alter table events detach partition events_1 concurrently;
