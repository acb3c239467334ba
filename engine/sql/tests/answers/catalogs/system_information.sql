select setseed(0.5), random(), random();
--> |0.9851677175347999|0.825301858027981

select setseed(-1), random();
--> |0.725656831544149

select setseed(2);
--! 22023 setseed parameter 2 is out of allowed range [-1,1]

select hashtext('hello'), hashtext(''), hashtext('hello world, how are you'), hashtextextended('hello', 0), hashtextextended('hello', 5);
--> -1870292951|-1477818771|-14574851|3449563369152288809|1515522454592536397

select to_ascii('abc');
--! 0A000 encoding conversion from UTF8 to ASCII not supported

select pg_typeof(pg_sleep(0));
--> void

select pg_sleep(0.001) is null, pg_sleep_for('1 millisecond') is null, pg_sleep_until(now() - interval '1 day') is null;
--> f|f|f

select length(timeofday()) between 35 and 40;
--> t

create table t (a int primary key, b text);
--> CREATE TABLE

select pg_relation_size('t') >= 0, pg_total_relation_size('t') >= pg_table_size('t'), pg_indexes_size('t') > 0, pg_database_size(current_database()) > 0;
--> t|t|t|t

select pg_relation_size(4000000);
--> -

select pg_relation_size('t', 'nothing');
--! 22023 invalid fork name
--. HINT: Valid fork names are "main", "fsm", "vm", and "init".

select txid_current() = txid_current(), txid_current() > 0;
--> t|t

insert into t select g, 'x' from generate_series(1, 1000) g;
--> INSERT 0 1000

select count(*) between 300 and 700 from t tablesample bernoulli (50) repeatable (7);
--> t

select (select array_agg(a order by a) from t tablesample bernoulli (10) repeatable (3)) = (select array_agg(a order by a) from t tablesample bernoulli (10) repeatable (3));
--> t

delete from t where ctid in (select ctid from t order by a limit 990);
--> DELETE 990

select a from t order by ctid limit 2;
--> 991
--> 992

delete from t x using t y where x.ctid < y.ctid and x.b = y.b;
--> DELETE 9

select count(*) from t;
--> 1

update t set b = 'y' where ctid = (select max(ctid) from t);
--> UPDATE 1

select a, b from t;
--> 1000|y

-- Also run with partitions.
create table l (id int);
--> CREATE TABLE

-- Also run with partitions.
create table r (id int, v text);
--> CREATE TABLE

insert into l values (1), (2);
--> INSERT 0 2

insert into r values (1, 'one');
--> INSERT 0 1

select l.id, r, r is null, row_to_json(r) from l left join r on r.id = l.id order by 1;
--> 1|(1,one)|f|{"id":1,"v":"one"}
--> 2|-|t|-

select l.id, count(r) from l left join r on r.id = l.id group by 1 order by 1;
--> 1|1
--> 2|0

select l.id, s from l left join (select id as k, 'x' as v from r) s on s.k = l.id order by 1;
--> 1|(1,x)
--> 2|-

select t, count(*) over (order by t range between '1 hour' preceding and '1 hour' following) from (values (time '00:30'), ('01:00'), ('12:00'), ('23:15'), ('23:59')) x (t);
--> 00:30:00|2
--> 01:00:00|2
--> 12:00:00|1
--> 23:15:00|2
--> 23:59:00|2

select t, count(*) over (order by t desc range between '2 hours' preceding and current row) from (values (time '00:30'), ('01:00'), ('12:00'), ('23:15'), ('23:59')) x (t);
--> 23:59:00|1
--> 23:15:00|2
--> 12:00:00|1
--> 01:00:00|1
--> 00:30:00|2

alter table l owner to nobody_here;
--! 42704 role "nobody_here" does not exist

alter table l owner to current_user;
--> ALTER TABLE

select pg_relation_is_updatable('l', false);
--> 28
