-- The kept data folder of format 23 has nested arrays, a whole-row index, a lost follower and an undated commit.
create domain list as int[];
create table nested as select array['{1,2}'::list, '{3}'::list] as lists;
create table people (first text, last text);
create function full_name(people) returns text immutable language sql as $$select $1.first || ' ' || $1.last$$;
create unique index by_name on people (full_name(people));
insert into people values ('a', 'b');
-- Another cluster followed this one. Both were stopped, and this one was started with all clocks an hour back.
insert into people values ('un', 'dated');
-- It was restarted with correct clocks.
insert into people values ('c', 'd');
-- `sextant history keep main --name end`
