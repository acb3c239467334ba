-- LIKE copies an index that is not yet valid, and ONLY respects what a table inherits or passes on.
create table p (a int, b int, w int generated always as (a + 1) stored) partition by list (a);
--> CREATE TABLE

create table p1 partition of p for values in (1);
--> CREATE TABLE

create unique index on only p (a, b);
--> CREATE INDEX

create table x (like p including all);
--> CREATE TABLE

insert into x values (2, 2), (2, 2) on conflict do nothing;
--> INSERT 0 1

insert into x values (2, 2);
--! 23505 duplicate key value violates unique constraint "x_a_b_idx"
--. DETAIL: Key (a, b)=(2, 2) already exists.

alter table p1 alter w drop expression;
--! 42P16 cannot drop generation expression from inherited column

alter table only p alter w drop expression;
--! 0A000 ALTER TABLE / DROP EXPRESSION must be applied to child tables too

alter table p alter w drop expression;
--> ALTER TABLE

insert into p values (1, 1, 9) returning *;
--> 1|1|9

create table parent (a int);
--> CREATE TABLE

create table child () inherits (parent);
--> CREATE TABLE

alter table only parent add constraint k check (a <> 4) no inherit;
--> ALTER TABLE

insert into child values (4);
--> INSERT 0 1

insert into parent values (4);
--! 23514 new row for relation "parent" violates check constraint "k"
--. DETAIL: Failing row contains (4).
