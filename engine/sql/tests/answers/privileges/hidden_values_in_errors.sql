-- An error shows no value that the role may not read, wherever the statement is and whenever the check runs.
CREATE ROLE blind_writer;
--> CREATE ROLE

GRANT USAGE ON SCHEMA answers TO blind_writer;
--> GRANT

CREATE TABLE split (id int, hidden text DEFAULT 'secret') PARTITION BY LIST (hidden);
--> CREATE TABLE

CREATE TABLE pairs (id int, hidden text, UNIQUE (id, hidden) DEFERRABLE INITIALLY DEFERRED);
--> CREATE TABLE

CREATE TABLE parents (id int, hidden text, PRIMARY KEY (id, hidden));
--> CREATE TABLE

CREATE TABLE children (id int, hidden text, FOREIGN KEY (id, hidden) REFERENCES parents DEFERRABLE INITIALLY DEFERRED);
--> CREATE TABLE

CREATE TABLE periods (id int, hidden text, EXCLUDE (id WITH =, hidden WITH =) DEFERRABLE INITIALLY DEFERRED);
--> CREATE TABLE

CREATE TABLE shown (id int UNIQUE DEFERRABLE INITIALLY DEFERRED);
--> CREATE TABLE

INSERT INTO pairs VALUES (1, 'secret'), (2, 'secret');
--> INSERT 0 2

INSERT INTO parents TABLE pairs;
--> INSERT 0 2

INSERT INTO children TABLE pairs;
--> INSERT 0 2

INSERT INTO periods TABLE pairs;
--> INSERT 0 2

GRANT INSERT (id), UPDATE (id), DELETE ON split, pairs, parents, children, periods TO blind_writer;
--> GRANT

GRANT ALL ON shown TO blind_writer;
--> GRANT

SET ROLE blind_writer;
--> SET

WITH w AS (INSERT INTO split (id) VALUES (1)) SELECT 1;
--! 23514 no partition of relation "split" found for row

WITH w AS (INSERT INTO split (id) VALUES (1)) INSERT INTO shown VALUES (1);
--! 23514 no partition of relation "split" found for row

UPDATE pairs SET id = 1;
--! 23505 duplicate key value violates unique constraint "pairs_id_hidden_key"

UPDATE children SET id = 3;
--! 23503 insert or update on table "children" violates foreign key constraint "children_id_hidden_fkey"
--. DETAIL: Key is not present in table "parents".

DELETE FROM parents;
--! 23503 update or delete on table "parents" violates foreign key constraint "children_id_hidden_fkey" on table "children"
--. DETAIL: Key is still referenced from table "children".

UPDATE periods SET id = 1;
--! 23P01 conflicting key value violates exclusion constraint "periods_id_hidden_excl"
--. DETAIL: Key conflicts with existing key.

INSERT INTO shown VALUES (1), (1);
--! 23505 duplicate key value violates unique constraint "shown_id_key"
--. DETAIL: Key (id)=(1) already exists.

BEGIN;
--> BEGIN

UPDATE pairs SET id = 1;
--> UPDATE 2

SET CONSTRAINTS ALL IMMEDIATE;
--! 23505 duplicate key value violates unique constraint "pairs_id_hidden_key"

ROLLBACK;
--> ROLLBACK

RESET ROLE;
--> RESET

DROP OWNED BY blind_writer;
--> DROP OWNED

DROP ROLE blind_writer;
--> DROP ROLE

-- A row that moves is not shown to a role that may read only its destination.
create role mover;
--> CREATE ROLE

grant usage on schema answers to mover;
--> GRANT

create table moving (i int, s text, k int) partition by list (i);
--> CREATE TABLE

create table moving_from partition of moving for values in (1);
--> CREATE TABLE

create table moving_to partition of moving (k not null) for values in (2);
--> CREATE TABLE

insert into moving values (1, 'secret', null);
--> INSERT 0 1

grant update (i) on moving to mover;
--> GRANT

grant select on moving_to to mover;
--> GRANT

set role mover;
--> SET

do $$ declare detail text; begin update moving set i = 2; exception when not_null_violation then get stacked diagnostics detail = pg_exception_detail; raise notice 'shown: %', detail like '%secret%'; end $$;
--> DO
--. NOTICE: shown: f

reset role;
--> RESET

update moving set i = 2;
--! 23502 null value in column "k" of relation "moving_to" violates not-null constraint
--. DETAIL: Failing row contains (2, secret, null).

drop owned by mover;
--> DROP OWNED

drop role mover;
--> DROP ROLE
