create database sextant_one;
--> CREATE DATABASE

create database sextant_one;
--! 42P04 database "sextant_one" already exists

create database "Sextant Two" with owner = default template = template0 encoding = 'UTF8' connection limit = 7 allow_connections = true is_template = false;
--> CREATE DATABASE

create database sextant_three template nowhere;
--! 3D000 template database "nowhere" does not exist

create database sextant_three encoding 'klingon';
--! 42704 klingon is not a valid encoding name

create database sextant_three connection limit -7;
--! 22023 invalid connection limit: -7

create database sextant_three owner nobody_there;
--! 42704 role "nobody_there" does not exist

create database sextant_three colour 'red';
--! 42601 option "colour" not recognized

create database sextant_three template template0 template template1;
--! 42601 conflicting or redundant options

create database sextant_three tablespace nowhere;
--! 42704 tablespace "nowhere" does not exist

create database sextant_three is_template perhaps;
--! 42601 is_template requires a Boolean value

select datname, datistemplate, datallowconn, datconnlimit, encoding from pg_database where datname ~* 'sextant|template' order by datname;
--> Sextant Two|f|t|7|6
--> sextant_one|f|t|-1|6
--> template0|t|f|-1|6
--> template1|t|t|-1|6

alter database sextant_one connection limit 3;
--> ALTER DATABASE

alter database sextant_one with is_template true allow_connections false;
--> ALTER DATABASE

select datistemplate, datallowconn, datconnlimit from pg_database where datname = 'sextant_one';
--> t|f|3

drop database sextant_one;
--! 42809 cannot drop a template database

alter database sextant_one is_template false;
--> ALTER DATABASE

alter database sextant_one owner_of 'x';
--! 42601 option "owner_of" not recognized

alter database nowhere connection limit 3;
--! 3D000 database "nowhere" does not exist

alter database nowhere rename to somewhere;
--! 3D000 database "nowhere" does not exist

alter database sextant_one rename to "Sextant Two";
--! 42P04 database "Sextant Two" already exists

alter database sextant_one rename to sextant_four;
--> ALTER DATABASE

alter database nowhere owner to current_user;
--! 3D000 database "nowhere" does not exist

alter database sextant_four set work_mem = '7MB';
--> ALTER DATABASE

select setrole, setconfig from pg_db_role_setting s join pg_database d on d.oid = s.setdatabase where datname = 'sextant_four';
--> 0|{work_mem=7MB}

alter database sextant_four reset all;
--> ALTER DATABASE

comment on database sextant_four is 'the fourth';
--> COMMENT

comment on database nowhere is 'nothing';
--> COMMENT
--. WARNING: database "nowhere" does not exist

select shobj_description(oid, 'pg_database') from pg_database where datname = 'sextant_four';
--> the fourth

grant connect on database sextant_four to public;
--> GRANT

revoke temporary on database sextant_four from public;
--> REVOKE

grant connect on database nowhere to public;
--! 3D000 database "nowhere" does not exist

select has_database_privilege('sextant_four', 'connect'), has_database_privilege('public', 'sextant_four', 'temp');
--> t|f

select has_database_privilege('nowhere', 'connect');
--! 3D000 database "nowhere" does not exist

select pg_database_size('sextant_four') > 0, pg_database_size('nowhere') is null;
--! 3D000 database "nowhere" does not exist

select pg_database_size('sextant_four') > 100000;
--> t

drop database nowhere;
--! 3D000 database "nowhere" does not exist

drop database if exists nowhere;
--> DROP DATABASE
--. NOTICE: database "nowhere" does not exist, skipping

drop database if exists sextant_four with (force);
--> DROP DATABASE

drop database "Sextant Two";
--> DROP DATABASE

drop database template1;
--! 42809 cannot drop a template database

drop database template0;
--! 42809 cannot drop a template database

select count(*) from pg_database where datname ~* 'sextant';
--> 0
