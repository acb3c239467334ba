-- An ordinary role can manage its own large objects, and no others.
create role painter;
--> CREATE ROLE

create role thief;
--> CREATE ROLE

set role painter;
--> SET

select lo_from_bytea(7001, 'canvas');
--> 7001

comment on large object 7001 is 'mine';
--> COMMENT

alter large object 7001 owner to painter;
--> ALTER LARGE OBJECT

set role thief;
--> SET

comment on large object 7001 is 'ours';
--! 42501 must be owner of large object 7001

alter large object 7001 owner to thief;
--! 42501 must be owner of large object 7001

select lo_get(7001);
--! 42501 permission denied for large object 7001

select lo_unlink(7001);
--! 42501 must be owner of large object 7001

set role painter;
--> SET

select lo_unlink(7001);
--> 1

reset role;
--> RESET
