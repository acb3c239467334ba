-- DDL during a move. `cause` is what a cutover must name if only one side has the change. A change that `stalls` stops the
-- subscription if only the source has it. A change with `start-again` is followed by another `start`. A `global` one
-- is not part of the schema.

-- # add-column stalls
alter table items add added int default 7;
-- cause: added

-- # widen-column
alter table items alter amount type bigint;
-- cause: amount

-- # set-default
alter table items alter spare set default 'none';
-- cause: spare

-- # add-index
create index by_note on items (note);
-- cause: by_note

-- # add-check
alter table items add constraint not_negative check (id >= 0);
-- cause: not_negative

-- # add-label
alter type mood add value 'glad';
-- cause: mood

-- # replace-function
create or replace function label(int) returns text language sql immutable as $$ select 'article ' || $1 $$;
-- cause: label

-- # add-view
create view item_ids as select id from items;
-- cause: item_ids

-- # alter-sequence
alter sequence tickets increment 2;
-- cause: tickets

-- # grant
grant delete on items to reader;
-- cause: items

-- # add-policy
create policy few on items to reader using (id < 10);
-- cause: few

-- # alter-role global
reset role;
alter role reader connection limit 9;
-- cause: reader

-- # add-table start-again
create table latecomer (id serial primary key, n int);
-- write:
insert into latecomer (n) values (1), (2);
delete from latecomer where n = 1;
-- cause: latecomer

-- # add-keyless-table start-again keyless
create table jottings (n int);
-- write:
insert into jottings values (1), (2);
delete from jottings where n = 1;
-- cause: jottings

-- # drop-key start-again keyless superuser
alter table memos drop constraint memos_pkey;
-- write:
update memos set n = n + 1;
-- cause: memos

-- # rename-table start-again
alter table drafts rename to final_drafts;
-- write:
update final_drafts set id = id + 1;
-- cause: drafts

-- # recreate-table start-again
drop table scraps;
create table scraps (id serial primary key);
-- write:
insert into scraps default values;
-- cause: scraps
