create type span as range (subtype = float8, subtype_diff = float8mi);
--> CREATE TYPE

create type intrange as range (subtype = int4);
--> CREATE TYPE

create type letters as range (subtype = text, collation = "C", multirange_type_name = alphabets);
--> CREATE TYPE

select span(1.5, 2.5) @> 2::float8, span_multirange(span(1, 2), span(2, 3)), span_multirange(), lower(span(1, null)), pg_typeof(span(1, 2) * span(1, 3));
--> t|{[1,3)}|{}|1|span

select intrange(1, 3, '(]'), '[1,3]'::intrange, int4range(1, 3, '(]'), '{[1,2],[3,4]}'::intmultirange, intrange(1, 2)::intmultirange;
--> (1,3]|[1,3]|[2,4)|{[1,2],[3,4]}|{[1,2)}

select letters('a', 'm') @> 'c'::text, alphabets(letters('a', 'c'), letters('x', null)), pg_typeof(range_merge(alphabets(letters('a', 'c'))));
--> t|{[a,c),[x,)}|letters

select intrange(1, 2) && int4range(1, 2);
--! 42883 operator does not exist: intrange && int4range
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select span(2, 1);
--! 22000 range lower bound must be less than or equal to range upper bound

create table bookings (id int primary key, during span, all_of span[], numbers intrange unique, exclude using gist (during with &&));
--> CREATE TABLE

insert into bookings values (1, '[1,2)', array[span(0, 1)], '(1,2]'), (2, span(2, 3), null, '[2,3)');
--> INSERT 0 2

insert into bookings values (3, '[2.5,4)', null, null);
--! 23P01 conflicting key value violates exclusion constraint "bookings_during_excl"
--. DETAIL: Key (during)=([2.5,4)) conflicts with existing key (during)=([2,3)).

select * from bookings order by numbers desc;
--> 2|[2,3)|-|[2,3)
--> 1|[1,2)|{"[0,1)"}|(1,2]

select range_agg(during), range_intersect_agg(during), pg_typeof(range_agg(during)) from bookings;
--> {[1,3)}|empty|span_multirange

select id from bookings where numbers = '(1,2]';
--> 1

select unnest(range_agg(numbers)) from bookings;
--> (1,3)

create domain positive as span check (lower(value) > 0);
--> CREATE DOMAIN

select span(0, 1)::positive;
--! 23514 value for domain positive violates check constraint "positive_check"

create view starts as select id, lower(during) as start, during * span(0, 2.5) as early from bookings;
--> CREATE VIEW

select typname, typtype, typcategory from pg_type where typname in ('span', 'span_multirange', '_span', 'alphabets') order by 1;
--> _span|b|A
--> alphabets|m|R
--> span|r|R
--> span_multirange|m|R

select rngtypid::regtype, rngsubtype::regtype, rngmultitypid::regtype from pg_range where rngtypid > 16384 order by rngtypid::regtype::text;
--> intrange|integer|intmultirange
--> letters|text|alphabets
--> span|double precision|span_multirange

alter type span rename to stretch;
--> ALTER TYPE

select * from starts order by id;
--> 1|1|[1,2)
--> 2|2|[2,2.5)

select span(1, 2), pg_typeof(span(1, 2));
--> [1,2)|stretch

drop type alphabets;
--! 2BP01 cannot drop type alphabets because type letters requires it
--. HINT: You can drop type letters instead.

drop function letters(text, text);
--! 2BP01 cannot drop function letters(text,text) because type letters requires it
--. HINT: You can drop type letters instead.

drop type letters;
--> DROP TYPE

select to_regtype('alphabets'), (select count(*) from pg_proc where proname in ('letters', 'alphabets'));
--> -|0

create type nothing as range (subtype_diff = float8mi);
--! 42601 type attribute "subtype" is required

create type points as range (subtype = point);
--! 42704 data type point has no default operator class for access method "btree"
--. HINT: You must specify an operator class for the range type or define a default operator class for the subtype.

select count(*) from pg_class c join pg_type t on t.oid = c.reltype where t.typtype in ('r', 'm');
--> 0

-- The constructors keep their names, so a dump restores only under the first name, in PostgreSQL too.
alter type stretch rename to span;
--> ALTER TYPE
