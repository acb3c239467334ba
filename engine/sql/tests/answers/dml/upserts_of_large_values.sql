create table documents (id int primary key, seen int, body text, copy text, summary text check (length(summary) > 2));
--> CREATE TABLE

insert into documents select 1, 0, big, 'x', big from (select string_agg(md5(n::text), '' order by n) from generate_series(1, 4000) n) b (big);
--> INSERT 0 1

insert into documents (id) values (1) on conflict (id) do update set seen = documents.seen + 1, body = documents.body;
--> INSERT 0 1

insert into documents (id) values (1) on conflict (id) do update set copy = documents.body;
--> INSERT 0 1

insert into documents (id) values (1) on conflict (id) do update set seen = 5 where length(documents.copy) > 1000 returning seen, md5(body);
--> 5|92831171b76416bd603a9d0fe9b9972d

update documents set body = body, seen = 6;
--> UPDATE 1

update documents set body = body returning md5(body);
--> 92831171b76416bd603a9d0fe9b9972d

vacuum documents;
--> VACUUM

select seen, md5(body), md5(copy), md5(summary) from documents;
--> 6|92831171b76416bd603a9d0fe9b9972d|92831171b76416bd603a9d0fe9b9972d|92831171b76416bd603a9d0fe9b9972d

insert into documents (id, body) values (1, 'short') on conflict (id) do update set body = excluded.body, id = 2;
--> INSERT 0 1

select id, body, md5(copy) from documents;
--> 2|short|92831171b76416bd603a9d0fe9b9972d
