-- Files may begin with a byte order mark, and a script may have statements that need no plan.
select sextant_add_extension('marked', json_build_object('marked.control', chr(65279) || 'default_version = 1',
    'marked--1.sql', chr(65279) || 'create table t (a int primary key deferrable initially deferred);
        insert into t values (1), (2); set constraints all immediate; reindex table t; analyze t; notify c, ''a''''b'''));
create extension marked;
select reltuples from pg_class where oid = 't'::regclass;
\dx+ marked
