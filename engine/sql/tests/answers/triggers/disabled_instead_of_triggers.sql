-- An INSTEAD OF trigger keeps a view from being updated automatically, even while it does not fire.
create table t (a int);
--> CREATE TABLE

insert into t values (1), (2);
--> INSERT 0 2

create view v as table t;
--> CREATE VIEW

create view above as select a from v where a > 1;
--> CREATE VIEW

create function refuse() returns trigger language plpgsql as $$begin return null; end$$;
--> CREATE FUNCTION

create trigger refuse instead of insert or update or delete on v for each row execute function refuse();
--> CREATE TRIGGER

set session_replication_role = replica;
--> SET

delete from v;
--> DELETE 2

update above set a = 7 returning a;
--> 7

insert into v values (3);
--> INSERT 0 1

reset session_replication_role;
--> RESET

delete from v;
--> DELETE 0

select a from t order by a;
--> 1
--> 2
