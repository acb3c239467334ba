-- Large objects by the functions of SQL.
select lo_create(4711);
--> 4711

select lo_create(4711);
--! 23505 duplicate key value violates unique constraint "pg_largeobject_metadata_oid_index"
--. DETAIL: Key (oid)=(4711) already exists.

select lo_from_bytea(4712, 'Tom''s diner');
--> 4712

select lo_get(4712), lo_get(4712, 6, 3), lo_get(4712, 6, 99), lo_get(4711);
--> \x546f6d27732064696e6572|\x64696e|\x64696e6572|\x

select lo_get(4712, 0, -1);
--! 22023 requested length cannot be negative

select lo_put(4712, 3, '\x414243');

select convert_from(lo_get(4712), 'utf8');
--> TomABCdiner

-- A hole reads as zeros.
select lo_put(4711, 5000, 'end');

select length(lo_get(4711)), lo_get(4711, 4997, 10), count(*) > 0 from pg_largeobject where loid = 4711;
--> 5003|\x000000656e64|t

select lo_get(4713);
--! 42704 large object 4713 does not exist

select lo_unlink(4713);
--! 42704 large object 4713 does not exist

select lo_open(4713, 131072);
--! 42704 large object 4713 does not exist

begin;
--> BEGIN

select lo_open(4712, 393216), lo_open(4711, 262144);
--> 0|1

select lo_lseek(0, 6, 0), lo_tell(0), loread(0, 5);
--> 6|6|\x64696e6572

select lowrite(0, ', and more'), lo_tell64(0), lo_lseek64(0, 0, 2);
--> 10|21|21

select lo_lseek(0, -1, 0);
--! 22023 invalid large object seek target: -1

rollback;
--> ROLLBACK

begin;
--> BEGIN

select lo_open(4712, 262144);
--> 0

select lowrite(0, 'x');
--! 55000 large object descriptor 0 was not opened for writing

rollback;
--> ROLLBACK

begin;
--> BEGIN

select lo_open(4712, 131072);
--> 0

select lo_truncate(0, 3), lo_close(0);
--> 0|0

select lo_close(0);
--! 42704 invalid large-object descriptor: 0

rollback;
--> ROLLBACK

select loread(0, 1);
--! 42704 invalid large-object descriptor: 0

select convert_from(lo_get(4712), 'utf8');
--> TomABCdiner

create role lo_reader;
--> CREATE ROLE

select oid, lomowner::regrole, lomacl from pg_largeobject_metadata order by oid;
--> 4711|postgres|-
--> 4712|postgres|-

grant select on large object 4712 to lo_reader;
--> GRANT

comment on large object 4712 is 'a song';
--> COMMENT

select lomacl, obj_description(oid, 'pg_largeobject') from pg_largeobject_metadata where oid = 4712;
--> {postgres=rw/postgres,lo_reader=r/postgres}|a song

set role lo_reader;
--> SET

select length(lo_get(4712));
--> 11

select lo_put(4712, 0, 'x');
--! 42501 permission denied for large object 4712

select lo_get(4711);
--! 42501 permission denied for large object 4711

select lo_unlink(4712);
--! 42501 must be owner of large object 4712

reset role;
--> RESET

alter large object 4712 owner to lo_reader;
--> ALTER LARGE OBJECT

select lomowner::regrole, lomacl from pg_largeobject_metadata where oid = 4712;
--> lo_reader|{lo_reader=rw/lo_reader}

drop role lo_reader;
--! 2BP01 role "lo_reader" cannot be dropped because some objects depend on it
--. DETAIL: owner of large object 4712

drop owned by lo_reader;
--> DROP OWNED

drop role lo_reader;
--> DROP ROLE

select lo_unlink(4711);
--> 1

select count(*) from pg_largeobject_metadata;
--> 0

select lo_get(4712);
--! 42704 large object 4712 does not exist

grant select on large object 4799 to public;
--! 42704 large object 4799 does not exist

-- The xmin of a page changes when the page is written.
select lo_from_bytea(4720, repeat('x', 5000)::bytea);
--> 4720

select lo_put(4720, 2048, 'y');

select p.pageno, p.xmin = m.xmin from pg_largeobject p join pg_largeobject_metadata m on m.oid = p.loid where loid = 4720 order by 1;
--> 0|t
--> 1|f
--> 2|t
