create table t (id int primary key, r int4range unique, n numrange, d daterange default '[2024-01-01,2024-01-31]', m int4multirange);
--> CREATE TABLE

insert into t values (1, '[1,5]', '[1.5,2.50)', default, '{[1,3),[3,5),[8,9]}'), (2, '(,3)', 'empty', '(2024-02-29,)', '{}'), (3, 'empty', '(,)', null, '{(,1)}'), (4, null, null, 'empty', null);
--> INSERT 0 4

select * from t order by r;
--> 3|empty|(,)|-|{(,1)}
--> 2|(,3)|empty|[2024-03-01,)|{}
--> 1|[1,6)|[1.5,2.50)|[2024-01-01,2024-02-01)|{[1,5),[8,10)}
--> 4|-|-|empty|-

select * from t order by m desc nulls last, id;
--> 1|[1,6)|[1.5,2.50)|[2024-01-01,2024-02-01)|{[1,5),[8,10)}
--> 3|empty|(,)|-|{(,1)}
--> 2|(,3)|empty|[2024-03-01,)|{}
--> 4|-|-|empty|-

insert into t (id, r) values (5, '[1,6)');
--! 23505 duplicate key value violates unique constraint "t_r_key"
--. DETAIL: Key (r)=([1,6)) already exists.

select id from t where r = '[1,5]';
--> 1

select lower(r), upper(r), isempty(r), lower_inc(r), upper_inc(r), lower_inf(r), upper_inf(r), lower(m), upper(m), isempty(m), lower_inf(m) from t order by id;
--> 1|6|f|t|f|f|f|1|10|f|f
--> -|3|f|f|f|t|f|-|-|t|f
--> -|-|t|f|f|f|f|-|1|f|t
--> -|-|-|-|-|-|-|-|-|-|-

select id, r @> 2, 2 <@ r, r @> '[2,3]', r <@ int4range(0, 100), r && '[5,9]', r << '[6,7]', r >> '[-9,-8]', r &< '[0,6)', r &> '[1,2]', r -|- '[6,7]' from t order by id;
--> 1|t|t|t|t|t|t|t|t|t|t
--> 2|t|t|f|f|f|t|f|t|f|f
--> 3|f|f|f|t|f|f|f|f|f|f
--> 4|-|-|-|-|-|-|-|-|-|-

select id, m @> 2, 2 <@ m, m @> int4range(1, 2), m && int4range(5, 8), m << int4range(10, 11), int4range(10, 11) >> m, m -|- int4range(10, 11), m @> '{[1,2),[8,9)}'::int4multirange from t order by id;
--> 1|t|t|t|f|t|t|t|t
--> 2|f|f|f|f|f|f|f|f
--> 3|f|f|f|f|t|t|f|f
--> 4|-|-|-|-|-|-|-|-

select int4range(1, 5) + int4range(5, 9), int4range(1, 5) * int4range(3, 9), int4range(1, 9) - int4range(1, 3), range_merge(int4range(1, 2), int4range(7, 9)), int4range(1, 2) * int4range(7, 8);
--> [1,9)|[3,5)|[3,9)|[1,9)|empty

select int4range(1, 5) + int4range(7, 9);
--! 22000 result of range union would not be contiguous

select int4range(1, 9) - int4range(3, 5);
--! 22000 result of range difference would not be contiguous

select '{[1,5),[8,10)}'::int4multirange - '{[2,3),[9,20)}', '{[1,5),[8,10)}'::int4multirange * '{[2,3),[9,20)}', '{[1,5),[8,10)}'::int4multirange + '{[5,8)}';
--> {[1,2),[3,5),[8,9)}|{[2,3),[9,10)}|{[1,10)}

select int4multirange(int4range(1, 2), int4range(5, 6)), int4multirange(), multirange(int4range(3, 4)), range_merge('{[1,2),[5,6)}'::int4multirange), int4range(1, 5)::int4multirange, nummultirange(numrange(1, 2), numrange(2, 3));
--> {[1,2),[5,6)}|{}|{[3,4)}|[1,6)|{[1,5)}|{[1,3)}

select int4range(1, null), numrange(null, null, '[]'), int4range(3, 3), int4range(1, 5, '()'), int8range(1, 5, '[]'), daterange('2024-01-01', '2024-01-31', '[]'), tsrange('2024-01-01', '2024-01-31 10:00', '(]'), tstzrange('2024-01-01', null);
--> [1,)|(,)|empty|[2,5)|[1,6)|[2024-01-01,2024-02-01)|("2024-01-01 00:00:00","2024-01-31 10:00:00"]|["2024-01-01 00:00:00+00",)

select int4range(5, 1);
--! 22000 range lower bound must be less than or equal to range upper bound

select int4range(1, 2, 'x');
--! 42601 invalid range bound flags
--. HINT: Valid values are "[]", "[)", "(]", and "()".

select int4range(1, 2, null);
--! 22000 range constructor flags argument must not be null

select '[1,2147483647]'::int4range;
--! 22003 integer out of range

select '(1,2,3)'::int4range;
--! 22P02 malformed range literal: "(1,2,3)"
--. DETAIL: Too many commas.

select '[1,a]'::int4range;
--! 22P02 invalid input syntax for type integer: "a"

select '{[1,2) x}'::int4multirange;
--! 22P02 malformed multirange literal: "{[1,2) x}"
--. DETAIL: Expected comma or end of multirange.

select 'empty'::int4range < int4range(1, 2), int4range(null, 5) < int4range(1, 2), numrange(1, 2, '[]') > numrange(1, 2), numrange(1, 2, '()') > numrange(1, 2), numrange(1.0, 2) = numrange(1, 2.0);
--> t|t|t|t|t

select numrange(1, 2) @> 1.5, numrange(1, 2) @> '2';
--! 22P02 malformed range literal: "2"
--. DETAIL: Missing left parenthesis or bracket.

select numrange(1, 2) @> 1;
--! 42883 operator does not exist: numrange @> integer
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select array['[1,2]'::int4range, '(3,4)'], to_json(int4range(1, 5));
--> {"[1,3)",empty}|"[1,5)"

select distinct r from (values (int4range(1, 5)), ('[1,4]'), ('empty')) v (r) order by r;
--> empty
--> [1,5)

select * from unnest('{[1,2),[5,6)}'::int4multirange);
--> [1,2)
--> [5,6)
