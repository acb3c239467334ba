-- DELETE and MERGE fetch only the columns that they need, which include the key of the index that finds a row.
create table pages (id int, body text, title text);
--> CREATE TABLE

alter table pages alter body set storage external;
--> ALTER TABLE

create index on pages (id, md5(body));
--> CREATE INDEX

insert into pages select n, repeat(md5(n::text), case when n % 100 = 0 then 400 else 1 end), 't' from generate_series(1, 3000) n;
--> INSERT 0 3000

analyze pages;
--> ANALYZE

delete from pages where id = 200;
--> DELETE 1

delete from pages where id between 299 and 301;
--> DELETE 3

delete from pages where id % 500 = 0;
--> DELETE 6

create table edits (id int, unused text, action text, title text);
--> CREATE TABLE

insert into edits values (100, 'x', 'drop', 'a'), (400, 'x', 'rename', 'b'), (200, 'x', 'add', 'c');
--> INSERT 0 3

merge into pages p using edits e on e.id = p.id
when matched and e.action = 'drop' then delete
when matched then update set title = (select e.title || count(*) from edits where id < e.id)
when not matched then insert values (e.id, e::text, e.title);
--> MERGE 3

select id, length(body), title from pages where id in (100, 200, 300, 400) order by id;
--> 200|13|c
--> 400|12800|b2
