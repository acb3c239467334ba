-- The text of a stored definition quotes what a user gave as a string, so a dump runs none of it.
create view fields as select extract('year from now()); select (1' from date '2020-01-01') as a, extract('Epoch' from date '2020-01-01') as b, extract('a''b"c' from now()) as c;
--> CREATE VIEW

select pg_get_viewdef('fields');
-->  SELECT EXTRACT("year from now()); select (1" FROM '2020-01-01'::date) AS a,
-->     EXTRACT("Epoch" FROM '2020-01-01'::date) AS b,
-->     EXTRACT("a'b""c" FROM now()) AS c;

-- Also run with partitions.
create table events (at date check (extract('day from at) > 0 or (1' from at) > 0));
--> CREATE TABLE

select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'events'::regclass;
--> CHECK ((EXTRACT("day from at) > 0 or (1" FROM at) > (0)::numeric))

create view marked as select xmlelement(name "a), (b", xmlattributes(1 as "c""d")) as a, 'x' collate "C" as "b; c";
--> CREATE VIEW

select pg_get_viewdef('marked');
-->  SELECT XMLELEMENT(NAME "a), (b", XMLATTRIBUTES(1 AS "c""d")) AS a,
-->     ('x'::text COLLATE "C") AS "b; c";

create role "résumé=r/x";
--> CREATE ROLE

grant select on events to "résumé=r/x";
--> GRANT

create role "rôle";
--> CREATE ROLE

grant select on events to "rôle";
--> GRANT

select unnest(relacl) from pg_class where oid = 'events'::regclass;
--> postgres=arwdDxt/postgres
--> "résumé=r/x"=r/postgres
--> "rôle"=r/postgres
