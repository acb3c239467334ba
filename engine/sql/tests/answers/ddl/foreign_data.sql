-- Foreign-data wrappers, servers, user mappings and foreign tables, without a connection.
create foreign data wrapper plain options (colour 'red');
--> CREATE FOREIGN DATA WRAPPER

create foreign data wrapper plain;
--! 42710 foreign-data wrapper "plain" already exists

create foreign data wrapper twice options (a '1', a '2');
--! 42710 option "a" provided more than once

alter foreign data wrapper plain options (add size 'big', set colour 'blue');
--> ALTER FOREIGN DATA WRAPPER

alter foreign data wrapper plain options (drop missing);
--! 42704 option "missing" not found

alter foreign data wrapper plain options (add size 'small');
--! 42710 option "size" provided more than once

select fdwname, fdwhandler, fdwvalidator, fdwacl, fdwoptions from pg_foreign_data_wrapper;
--> plain|0|0|-|{colour=blue,size=big}

create server one type 'files' version '1' foreign data wrapper plain options (path 'it''s here');
--> CREATE SERVER

create server if not exists one foreign data wrapper plain;
--> CREATE SERVER
--. NOTICE: server "one" already exists, skipping

create server two foreign data wrapper missing;
--! 42704 foreign-data wrapper "missing" does not exist

create server two foreign data wrapper plain;
--> CREATE SERVER

alter server one version null options (port '1');
--> ALTER SERVER

alter server two rename to one;
--! 42710 server "one" already exists

alter server two rename to three;
--> ALTER SERVER

select srvname, srvtype, srvversion, srvacl, srvoptions from pg_foreign_server order by 1;
--> one|files|-|-|{"path=it's here",port=1}
--> three|-|-|-|-

comment on server one is 'the first';
--> COMMENT

select obj_description(oid, 'pg_foreign_server') from pg_foreign_server where srvname = 'one';
--> the first

create role foreign_user;
--> CREATE ROLE

create user mapping for foreign_user server one options (password 'secret');
--> CREATE USER MAPPING

create user mapping for foreign_user server one;
--! 42710 user mapping for "foreign_user" already exists for server "one"

create user mapping for public server one options (guest 'yes');
--> CREATE USER MAPPING

drop user mapping for public server three;
--! 42704 user mapping for "public" does not exist for server "three"

drop user mapping if exists for public server three;
--> DROP USER MAPPING
--. NOTICE: user mapping for "public" does not exist for server "three", skipping

select srvname, usename, umoptions from pg_user_mappings order by 2;
--> one|foreign_user|{password=secret}
--> one|public|{guest=yes}

drop role foreign_user;
--! 2BP01 role "foreign_user" cannot be dropped because some objects depend on it
--. DETAIL: owner of user mapping for foreign_user on server one

create foreign table far (id int not null options (name 'key'), note text default 'none' check (note <> '')) server one options (file 'a');
--! 42601 syntax error at or near "options"

create foreign table keyed (id int primary key) server one;
--! 0A000 primary key constraints are not supported on foreign tables

create foreign table lost (id int) server missing;
--! 42704 server "missing" does not exist

select * from far;
--! 42P01 relation "far" does not exist

insert into far values (1);
--! 42P01 relation "far" does not exist

create index on far (id);
--! 42P01 relation "far" does not exist

create table refers (id int references far (id));
--! 42P01 relation "far" does not exist

drop table far;
--! 42P01 table "far" does not exist

alter foreign table far add extra date options (format 'iso'), alter id options (set name 'id'), options (add header 'on');
--! 42P01 relation "far" does not exist

alter foreign table far alter note type varchar(10);
--! 42P01 relation "far" does not exist

alter foreign table far rename extra to day;
--! 42P01 relation "far" does not exist

select relkind, relam, relfilenode from pg_class where oid = 'far'::regclass;
--! 42P01 relation "far" does not exist

select ftoptions from pg_foreign_table;

select attname, attfdwoptions from pg_attribute where attrelid = 'far'::regclass and attnum > 0 order by attnum;
--! 42P01 relation "far" does not exist

select table_type from information_schema.tables where table_name = 'far';

select foreign_table_name, foreign_server_name from information_schema.foreign_tables;

select column_name, option_name, option_value from information_schema.column_options order by 1;

select foreign_server_name, option_name, option_value from information_schema.foreign_server_options order by 1, 2;
--> one|path|it's here
--> one|port|1

select authorization_identifier, option_name, option_value from information_schema.user_mapping_options order by 1;
--> PUBLIC|guest|yes
--> foreign_user|password|secret

select pg_describe_object(classid, objid, objsubid), deptype from pg_depend where refclassid = 'pg_foreign_server'::regclass order by 1;
--> user mapping for foreign_user on server one|n
--> user mapping for public on server one|n

set role foreign_user;
--> SET

create foreign data wrapper mine;
--! 42501 permission denied to create foreign-data wrapper "mine"
--. HINT: Must be superuser to create a foreign-data wrapper.

create server mine foreign data wrapper plain;
--! 42501 permission denied for foreign-data wrapper plain

alter server one options (drop port);
--! 42501 must be owner of foreign server one

select usename, umoptions from pg_user_mappings order by 1;
--> foreign_user|-
--> public|-

select * from pg_user_mapping;
--! 42501 permission denied for table pg_user_mapping

reset role;
--> RESET

grant usage on foreign server one to foreign_user;
--> GRANT

grant usage on foreign data wrapper plain to foreign_user;
--> GRANT

grant select on foreign server one to foreign_user;
--! 0LP01 invalid privilege type SELECT for foreign server

select has_server_privilege('foreign_user', 'one', 'usage'), has_server_privilege('foreign_user', 'three', 'usage'), has_foreign_data_wrapper_privilege('foreign_user', 'plain', 'usage');
--> t|f|t

set role foreign_user;
--> SET

create server mine foreign data wrapper plain;
--> CREATE SERVER

select usename, umoptions from pg_user_mappings order by 1;
--> foreign_user|{password=secret}
--> public|-

alter user mapping for public server one options (drop guest);
--! 42501 must be owner of foreign server one

reset role;
--> RESET

alter foreign data wrapper plain owner to foreign_user;
--! 42501 permission denied to change owner of foreign-data wrapper "plain"
--. HINT: The owner of a foreign-data wrapper must be a superuser.

drop owned by foreign_user;
--> DROP OWNED

drop role foreign_user;
--> DROP ROLE

begin;
--> BEGIN

drop server one;
--! 2BP01 cannot drop server one because other objects depend on it
--. DETAIL: user mapping for public on server one depends on server one
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

rollback;
--> ROLLBACK

begin;
--> BEGIN

drop foreign data wrapper plain cascade;
--> DROP FOREIGN DATA WRAPPER
--. NOTICE: drop cascades to 3 other objects
--. DETAIL: drop cascades to server one
--. DETAIL: drop cascades to user mapping for public on server one
--. DETAIL: drop cascades to server three

select count(*) from pg_foreign_table;
--> 0

rollback;
--> ROLLBACK

create view near as select id from far;
--! 42P01 relation "far" does not exist

drop foreign table near;
--! 42704 foreign table "near" does not exist

drop foreign table far;
--! 42704 foreign table "far" does not exist
