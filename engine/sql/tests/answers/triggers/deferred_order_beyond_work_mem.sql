-- A statement's deferred events precede those of its immediate triggers, also if they exceed work_mem.
create table orders (n int, body text);
--> CREATE TABLE

create table copies (n int);
--> CREATE TABLE

create table fired (turn serial, source text);
--> CREATE TABLE

create function records() returns trigger language plpgsql as $$
  begin insert into fired (source) values (tg_table_name); return new; end $$;
--> CREATE FUNCTION

create function copies_row() returns trigger language plpgsql as $$
  begin insert into copies values (new.n); return new; end $$;
--> CREATE FUNCTION

create constraint trigger a after insert on orders initially deferred for each row execute function records();
--> CREATE TRIGGER

create trigger b after insert on orders for each row execute function copies_row();
--> CREATE TRIGGER

create constraint trigger c after insert on copies initially deferred for each row execute function records();
--> CREATE TRIGGER

set work_mem = '1MB';
--> SET

insert into orders select n, repeat('x', 10000) || n from generate_series(1, 200) n;
--> INSERT 0 200

do $$ begin raise notice '%', (select max(turn) from fired where source = 'orders'); end $$;
--> DO
--. NOTICE: 200
