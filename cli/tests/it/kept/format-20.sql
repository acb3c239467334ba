-- The kept data folder of format 20 has a prepared transaction, a range type, xml, a bloom index, MAINTAIN and membership options.
create type span as range (subtype = float8);
create table t (id int primary key, during span, body xml);
insert into t values (1, '[1,2)', '<a>one</a>');
create extension bloom;
create index signature on t using bloom (id);
create role staff;
create role anna;
grant maintain on t to staff;
grant staff to anna with inherit false, set false;
begin;
insert into t values (2, '[2,3)', '<a>two</a>');
prepare transaction 'kept';
