-- IMMUTABLE functions with loops, handlers, queries and SET clauses, in keys and generated columns.
create function digit_sum(s text) returns int language plpgsql immutable as $$
declare n int; total int := 0; begin
  n := s;
  while n > 0 loop total := total + n % 10; n := n / 10; end loop;
  return total;
exception when invalid_text_representation then return -1;
end $$;
--> CREATE FUNCTION

create function sorted(a int[]) returns int[] language sql immutable as 'select array_agg(x order by x) from unnest(a) x';
--> CREATE FUNCTION

create function tokyo_day(t timestamptz) returns date language sql immutable set timezone = 'Asia/Tokyo' as 'select t::date';
--> CREATE FUNCTION

create table t (s text, a int[], at timestamptz, total int generated always as (digit_sum(s)) stored);
--> CREATE TABLE

insert into t values ('123', '{2,1}', '2020-01-01 10:00Z'), ('x', '{3}', '2020-01-01 16:00Z');
--> INSERT 0 2

create unique index by_sum on t (digit_sum(s));
--> CREATE INDEX

create unique index by_set on t (sorted(a)) where digit_sum(s) > 0;
--> CREATE INDEX

create unique index by_day on t (tokyo_day(at));
--> CREATE INDEX

insert into t (s) values ('60') on conflict do nothing;
--> INSERT 0 0

insert into t (s, a) values ('7', '{1,2}') on conflict do nothing;
--> INSERT 0 0

insert into t (s, at) values ('8', '2020-01-02 01:00Z') on conflict do nothing;
--> INSERT 0 0

insert into t (s) values ('y') on conflict (digit_sum(s)) do update set s = '99' returning s, total;
--> 99|18

set enable_seqscan = off;
--> SET

select s from t where digit_sum(s) = 18;
--> 99

select s from t where digit_sum(s) = -1;

select s from t where tokyo_day(at) = '2020-01-02';
--> 99

reset enable_seqscan;
--> RESET

create table p (s text) partition by range (digit_sum(s));
--> CREATE TABLE

create table low partition of p for values from (minvalue) to (digit_sum('55'));
--> CREATE TABLE

create table high partition of p for values from (10) to (maxvalue);
--> CREATE TABLE

insert into p values ('18'), ('19'), ('?');
--> INSERT 0 3

update p set s = '99' where s = '?';
--> UPDATE 1

select tableoid::regclass, s from p order by s;
--> low|18
--> high|19
--> high|99
