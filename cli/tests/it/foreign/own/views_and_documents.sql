\set VERBOSITY sqlstate
\connect :far
create type state as enum ('closed', 'open');
create table stored (id int, state state, note varchar, body jsonb);
insert into stored values (1, 'open', 'a', '{"k": "x", "l": [5]}'), (2, 'closed', 'b', '{"k": "y"}');
create view tickets as select * from stored;

\connect :near
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw options (host '127.0.0.1', port :'far_port', dbname 'far');
create user mapping for public server far options (user 'postgres');
create foreign table tickets (id int, state text, note text, body jsonb) server far;

-- A text column can stand for an enum.
select id from tickets order by state limit 1;

-- A view changes only if the server evaluates the whole statement.
update tickets set note = note || '!' where body ->> 'k' = 'x' returning id, note;
update tickets set note = body -> 'l' ->> 0 where body ? 'l' and body #>> '{l,0}' = '5' returning id, note;
delete from tickets where body @> '{"k": "y"}' and id % 2 = 0 returning id;
update tickets set note = upper(state) where lower(state) = 'open' and length(note) = 1 returning id, note;
delete from tickets where note ilike 'op%' and trim(note) = left('OPEN!', id + 3) returning id;

create table replies (ticket int references tickets (id));
