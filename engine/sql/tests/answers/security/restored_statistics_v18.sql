-- Only a role that may maintain a table can replace its statistics, and only with values of the column's type.
-- Also run with partitions.
create table salaries (amount int);
--> CREATE TABLE

create role outsider;
--> CREATE ROLE

grant usage on schema answers to outsider;
--> GRANT

grant select on salaries to outsider;
--> GRANT

set role outsider;
--> SET

select pg_restore_relation_stats('schemaname', 'answers', 'relname', 'salaries', 'reltuples', 9::real);
--! 42501 permission denied for table salaries

select pg_restore_attribute_stats('schemaname', 'answers', 'relname', 'salaries', 'attname', 'amount', 'inherited', false, 'null_frac', 0.5::real);
--! 42501 permission denied for table salaries

select pg_clear_attribute_stats('answers', 'salaries', 'amount', false);
--! 42501 permission denied for table salaries

reset role;
--> RESET

set client_min_messages = error;
--> SET

select pg_restore_attribute_stats('schemaname', 'answers', 'relname', 'salaries', 'attname', 'amount', 'inherited', false, 'most_common_vals', '{a}', 'most_common_freqs', '{1}'::real[]);
--> f

select pg_restore_attribute_stats('schemaname', 'answers', 'relname', 'salaries', 'attname', 'amount', 'inherited', false, 'most_common_vals', '{1,2,3}', 'most_common_freqs', '{0.5}'::real[]);
--> f

select count(most_common_vals) from pg_stats where tablename = 'salaries';
--> 0

select count(*) from salaries where amount = 3;
--> 0

drop owned by outsider;
--> DROP OWNED

drop role outsider;
--> DROP ROLE
