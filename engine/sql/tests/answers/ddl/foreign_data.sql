-- Foreign-data wrappers, servers, user mappings and foreign tables, without a connection.
create foreign data wrapper plain options (colour 'red');

create foreign data wrapper plain;

create foreign data wrapper twice options (a '1', a '2');

alter foreign data wrapper plain options (add size 'big', set colour 'blue');

alter foreign data wrapper plain options (drop missing);

alter foreign data wrapper plain options (add size 'small');

select fdwname, fdwhandler, fdwvalidator, fdwacl, fdwoptions from pg_foreign_data_wrapper;

create server one type 'files' version '1' foreign data wrapper plain options (path 'it''s here');

create server if not exists one foreign data wrapper plain;

create server two foreign data wrapper missing;

create server two foreign data wrapper plain;

alter server one version null options (port '1');

alter server two rename to one;

alter server two rename to three;

select srvname, srvtype, srvversion, srvacl, srvoptions from pg_foreign_server order by 1;

comment on server one is 'the first';

select obj_description(oid, 'pg_foreign_server') from pg_foreign_server where srvname = 'one';

create role foreign_user;

create user mapping for foreign_user server one options (password 'secret');

create user mapping for foreign_user server one;

create user mapping for public server one options (guest 'yes');

drop user mapping for public server three;

drop user mapping if exists for public server three;

select srvname, usename, umoptions from pg_user_mappings order by 2;

drop role foreign_user;

create foreign table far (id int not null options (name 'key'), note text default 'none' check (note <> '')) server one options (file 'a');

create foreign table keyed (id int primary key) server one;

create foreign table lost (id int) server missing;

select * from far;

insert into far values (1);

create index on far (id);

create table refers (id int references far (id));

drop table far;

alter foreign table far add extra date options (format 'iso'), alter id options (set name 'id'), options (add header 'on');

alter foreign table far alter note type varchar(10);

alter foreign table far rename extra to day;

select relkind, relam, relfilenode from pg_class where oid = 'far'::regclass;

select ftoptions from pg_foreign_table;

select attname, attfdwoptions from pg_attribute where attrelid = 'far'::regclass and attnum > 0 order by attnum;

select table_type from information_schema.tables where table_name = 'far';

select foreign_table_name, foreign_server_name from information_schema.foreign_tables;

select column_name, option_name, option_value from information_schema.column_options order by 1;

select foreign_server_name, option_name, option_value from information_schema.foreign_server_options order by 1, 2;

select authorization_identifier, option_name, option_value from information_schema.user_mapping_options order by 1;

select pg_describe_object(classid, objid, objsubid), deptype from pg_depend where refclassid = 'pg_foreign_server'::regclass order by 1;

set role foreign_user;

create foreign data wrapper mine;

create server mine foreign data wrapper plain;

alter server one options (drop port);

select usename, umoptions from pg_user_mappings order by 1;

select * from pg_user_mapping;

reset role;

grant usage on foreign server one to foreign_user;

grant usage on foreign data wrapper plain to foreign_user;

grant select on foreign server one to foreign_user;

select has_server_privilege('foreign_user', 'one', 'usage'), has_server_privilege('foreign_user', 'three', 'usage'), has_foreign_data_wrapper_privilege('foreign_user', 'plain', 'usage');

set role foreign_user;

create server mine foreign data wrapper plain;

select usename, umoptions from pg_user_mappings order by 1;

alter user mapping for public server one options (drop guest);

reset role;

alter foreign data wrapper plain owner to foreign_user;

drop owned by foreign_user;

drop role foreign_user;

begin;

drop server one;

rollback;

begin;

drop foreign data wrapper plain cascade;

select count(*) from pg_foreign_table;

rollback;

create view near as select id from far;

drop foreign table near;

drop foreign table far;
