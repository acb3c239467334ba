-- Rows with histories that are larger than the smallest cache, which the crossing harness uses.
-- Also run with partitions.
create table counter (id int primary key, n int, note text);
--> CREATE TABLE

create index on counter (n);
--> CREATE INDEX

insert into counter select g, 0, '' from generate_series(1, 3) g;
--> INSERT 0 3

-- Also run with partitions.
create table hit (counter int references counter);
--> CREATE TABLE

create procedure count_up(which int, times int, commits bool default false) language plpgsql as $$
begin
  for i in 1..times loop
    update counter set n = n + 1, note = repeat(md5(n::text), 40) where id = which;
    if commits then commit; end if;
  end loop;
end $$;
--> CREATE PROCEDURE

-- A batch is rolled back.
begin;
--> BEGIN

call count_up(1, 500);
--> CALL

rollback;
--> ROLLBACK

select id, n, length(note) from counter order by id;
--> 1|0|0
--> 2|0|0
--> 3|0|0

update counter set n = n + 7 where id = 1 returning n;
--> 7

-- A cursor keeps its rows while its own transaction changes them, and a savepoint takes a part of that back.
begin;
--> BEGIN

declare before cursor for select id, n from counter where n >= 0 order by n, id;
--> DECLARE CURSOR

call count_up(2, 300);
--> CALL

savepoint half;
--> SAVEPOINT

call count_up(2, 300);
--> CALL

rollback to half;
--> ROLLBACK

select n, left(note, 8) from counter where id = 2;
--> 300|ef0d3930

insert into hit select 2 from generate_series(1, 50);
--> INSERT 0 50

fetch all from before;
--> 2|0
--> 3|0
--> 1|7

commit;
--> COMMIT

-- Every version has a commit of its own.
call count_up(3, 400, true);
--> CALL

select id, n from counter where n between 1 and 1000 order by n;
--> 1|7
--> 2|300
--> 3|400

vacuum counter;
--> VACUUM

select id, n, left(note, 8) from counter where n in (0, 7, 299, 300, 301, 400) order by n;
--> 1|7|
--> 2|300|ef0d3930
--> 3|400|352fe25d

delete from counter where id <> 2 returning id, n;
--> 1|7
--> 3|400

select id, n from counter;
--> 2|300
