-- Rows that exceed half a page although none of their values is large.
create procedure make(name text, columns int, value text, count int = 20) language plpgsql as $$ begin
  execute format('create table %I as select id, %s from generate_series(1, %s) id', name,
    (select string_agg(format('%s as c%s', replace(value, '#', g::text), g), ', ') from generate_series(1, columns) g), count);
end $$;
--> CREATE PROCEDURE

call make('integers', 1599, 'id + #');
--> CALL

call make('floats', 1000, 'sqrt(id * #)');
--> CALL

call make('texts', 1500, 'left(md5((id * #)::text), 4)');
--> CALL

call make('sparse', 1599, 'null::uuid');
--> CALL

call make('documents', 400, '(select string_agg(md5((id * # + n)::text), '''') from generate_series(1, 8) n)', 3);
--> CALL

select sum(c1), sum(c1599), count(*) from integers where c800 > 810;
--> 165|16145|10

select md5(string_agg(f::text, '' order by id)) from floats f;
--> 67fecdd8cf3a8df266b69b83af8ee05d

select count(c1599), count(*) from sparse where c1 is null;
--> 0|20

update documents set c1 = c400, c399 = 'short' where id < 3;
--> UPDATE 2

vacuum documents;
--> VACUUM

select md5(string_agg(md5(d::text), '' order by id)) from documents d;
--> aa95f58b60b09976c9bc91ce5e0d0ed2

alter table texts add primary key (id), add body text, add extra int default 7, alter c1500 set not null;
--> ALTER TABLE

create index on texts (c1500) include (c2);
--> CREATE INDEX

update texts set body = (select string_agg(md5(g::text), '') from generate_series(1, 500) g) where id <= 10;
--> UPDATE 10

update texts set c1500 = 'new' where id % 5 = 0;
--> UPDATE 4

begin;
--> BEGIN

update texts set c1 = 'lost', body = null;
--> UPDATE 20

rollback;
--> ROLLBACK

delete from texts where id = 20 returning c1, c1500, extra;
--> 98f1|new|7

insert into texts select * from texts where id = 5 on conflict (id) do update set c2 = excluded.c3;
--> INSERT 0 1

vacuum analyze texts;
--> VACUUM

set enable_seqscan = off;
--> SET

select id, c2, length(body), substr(body, 9000, 4) from texts where c1500 = 'new' order by id;
--> 5|9bf3|16000|fc68
--> 10|98f1|16000|fc68
--> 15|3417|-|-

reset enable_seqscan;
--> RESET

vacuum full texts;
--> VACUUM

alter table texts alter extra type bigint, drop c7;
--> ALTER TABLE

select md5(string_agg(t::text, '' order by id)) from texts t;
--> ea9a137151b19c1986de75abe2eb1797
