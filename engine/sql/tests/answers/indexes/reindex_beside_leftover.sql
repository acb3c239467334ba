-- REINDEX CONCURRENTLY chooses a free name for its second index.
create table t (a int);
--> CREATE TABLE

create index i on t (a);
--> CREATE INDEX

create index i_ccnew on t (a);
--> CREATE INDEX

reindex index concurrently i;
--> REINDEX

select indexname from pg_indexes where tablename = 't' order by 1;
--> i
--> i_ccnew
