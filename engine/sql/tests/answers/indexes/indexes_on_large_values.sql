-- B-tree indexes on expressions of values that are stored out of line.

create table docs (id int, body text);
--> CREATE TABLE

create index docs_hash on docs (md5(body)) where id > 0;
--> CREATE INDEX

insert into docs select id, string_agg(md5(i::text), '' order by i) from generate_series(0, 1) id, generate_series(1, 10000) i group by id;
--> INSERT 0 2

update docs set body = body || 'x';
--> UPDATE 2

vacuum docs;
--> VACUUM

reindex table docs;
--> REINDEX

select id, length(body) from docs where id > 0 and md5(body) = (select md5(body) from docs where id = 0);
--> 1|320001

delete from docs;
--> DELETE 2

vacuum docs;
--> VACUUM
