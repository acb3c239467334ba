create extension citext with schema public;
--> CREATE EXTENSION

-- The extension's schema selects its overload, even without a citext argument.
select public.strpos('A', 'a'), strpos('A', 'a'), public.replace('AbA', 'a', 'x'), public.split_part('1A2', 'a', 2), public.regexp_match('A', 'a');
--> 1|0|xbx|2|{A}

create table users (id int primary key, email citext not null unique, nick public.citext);
--> CREATE TABLE

insert into users values (1, 'Ann@Example.com', 'ANN'), (2, 'bob@example.com', 'Bob');
--> INSERT 0 2

insert into users values (3, 'ann@example.COM');
--! 23505 duplicate key value violates unique constraint "users_email_key"
--. DETAIL: Key (email)=(ann@example.COM) already exists.

select id, email from users where email = 'ANN@EXAMPLE.COM';
--> 1|Ann@Example.com

select id from users where email = 'ANN@EXAMPLE.COM'::text;

select id from users where email like 'ann@%' or email ~ '^BOB' order by id;
--> 1
--> 2

select id from users where email in ('BOB@example.com', 'x') or email = any (array['ANN@example.com']::citext[]) order by id;
--> 1
--> 2

select email from users order by email desc;
--> bob@example.com
--> Ann@Example.com

select count(distinct e), min(e), max(e) from (values ('a'::citext), ('B'), ('c'), ('b')) v (e);
--> 3|a|c

select lower(email), email || '!', length(email), pg_typeof(email) from users where id = 1;
--> ann@example.com|Ann@Example.com!|15|citext

select a.id from users a join users b on a.nick = upper(b.nick)::citext order by 1;
--> 1
--> 2

select nick, count(*) from (select nick from users union all select lower(nick)::citext from users) u group by nick order by nick;
--> ANN|2
--> Bob|2

insert into users values (4, 'ANN@example.com') on conflict (email) do update set nick = 'again' returning id, nick;
--> 1|again

select format_type(atttypid, atttypmod) from pg_attribute where attrelid = 'users'::regclass and attname = 'email';
--> citext

drop extension citext cascade;
--> DROP EXTENSION
--. NOTICE: drop cascades to 2 other objects
--. DETAIL: drop cascades to column nick of table users
--. DETAIL: drop cascades to column email of table users
