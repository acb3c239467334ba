-- Rows of a table that functions give, in views: these keep the columns of their time.
-- Also run with partitions.
create table users (id text, seq int, more int, enabled bool);
--> CREATE TABLE

insert into users values ('a', 1, 11, true), ('b', 2, 12, false);
--> INSERT 0 2

create function all_users() returns setof users language sql stable as 'select * from users order by id';
--> CREATE FUNCTION

create view numbered as select * from rows from (all_users(), generate_series(10, 11)) with ordinality;
--> CREATE VIEW

create view plain as select * from all_users() u;
--> CREATE VIEW

create view renamed as select * from all_users() u(a, b);
--> CREATE VIEW

create view taken_apart as select (u).* from (select all_users() u) given;
--> CREATE VIEW

create view one_field as select (u).seq from (select all_users() u) given;
--> CREATE VIEW

alter table users add column later text;
--> ALTER TABLE

select * from numbered;
--> a|1|11|t|10|1
--> b|2|12|f|11|2

select * from plain;
--> a|1|11|t
--> b|2|12|f

select * from renamed;
--> a|1|11|t
--> b|2|12|f

select * from taken_apart;
--> a|1|11|t
--> b|2|12|f

select * from one_field;
--> 1
--> 2

alter table users rename column seq to sequence;
--> ALTER TABLE

select * from numbered;
--> a|1|11|t|10|1
--> b|2|12|f|11|2

select * from taken_apart;
--> a|1|11|t
--> b|2|12|f

select * from one_field;
--> 1
--> 2

select pg_get_viewdef('plain');
-->  SELECT u.id,
-->     u.seq,
-->     u.more,
-->     u.enabled
-->    FROM all_users() u(id, seq, more, enabled);

select pg_get_viewdef('numbered');
-->  SELECT all_users.id,
-->     all_users.seq,
-->     all_users.more,
-->     all_users.enabled,
-->     all_users.generate_series,
-->     all_users.ordinality
-->    FROM ROWS FROM(all_users(), generate_series(10, 11)) WITH ORDINALITY all_users(id, seq, more, enabled, generate_series, ordinality);

alter table users drop column more;
--! 2BP01 cannot drop column more of table users because other objects depend on it
--. DETAIL: view numbered depends on column more of table users
--. DETAIL: view plain depends on column more of table users
--. DETAIL: view renamed depends on column more of table users
--. DETAIL: view taken_apart depends on column more of table users
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

alter table users drop column later;
--> ALTER TABLE

select * from plain;
--> a|1|11|t
--> b|2|12|f

create type pair as (a int, b int);
--> CREATE TYPE

create function pairs() returns setof pair language sql as 'values (row(1, 2)::pair)';
--> CREATE FUNCTION

create view of_pairs as select * from pairs();
--> CREATE VIEW

select * from of_pairs;
--> 1|2
