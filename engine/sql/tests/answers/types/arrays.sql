-- Also run with partitions.
create table t (id int primary key, n int[], s varchar(3)[], m numeric(6, 2)[] default '{1.5}');
--> CREATE TABLE

insert into t values (1, '{1,2,3}', array['a', null, 'b c']), (2, null, '{}'), (3, '[0:1]={7,8}', '{{x,y},{z,"}"}}');
--> INSERT 0 3

insert into t (id, s) values (4, '{abcd}');
--! 22001 value too long for type character varying(3)

select * from t order by id;
--> 1|{1,2,3}|{a,NULL,"b c"}|{1.50}
--> 2|-|{}|{1.50}
--> 3|[0:1]={7,8}|{{x,y},{z,"}"}}|{1.50}

select n[1], n[0], n[2:3], n[:1], s[2][1], s[1] from t order by id;
--> 1|-|{2,3}|{1}|-|a
--> -|-|-|-|-|-
--> 8|7|{}|{7,8}|z|-

select id from t where 2 = any (n);
--> 1

select id from t where 2 <> all (n) order by id;
--> 3

select id from t where id = any ('{1,3,5}') order by id;
--> 1
--> 3

select id from t where id = any (array[3, 4]::bigint[]);
--> 3

select array_length(n, 1), cardinality(n), array_dims(s), array_ndims(s), array_lower(n, 1), array_upper(n, 1) from t order by id;
--> 3|3|[1:3]|1|1|3
--> -|-|-|-|-|-
--> 2|2|[1:2][1:2]|2|0|1

select n || 4, 0 || n, n || n, n || '{9}' from t where id = 1;
--> {1,2,3,4}|{0,1,2,3}|{1,2,3,1,2,3}|{1,2,3,9}

select array[1, 2] @> array[2], array[1, 2] <@ array[2], array[1, 2] && array[2, 3], array[1, 2] = array[1, 2], array[1, 2] < array[1, 3];
--> t|f|t|t|t

select array_append('{1,2}'::int[], 3), array_prepend(1::bigint, array[2, 3]), array_cat(array[1], array[2.5]);
--> {1,2,3}|{1,2,3}|{1,2.5}

select array_position(array['a', 'b', null], null), array_positions(array[1, 2, 1], 1), array_remove(array[1, 2, 1], 1), array_replace(array[1, 2, 1], 1, 5);
--> 3|{1,3}|{2}|{5,2,5}

select array_to_string(array[1, null, 3], ','), array_to_string(array[1, null, 3], ',', '*'), string_to_array('a,b,,c', ','), string_to_array('a,b,,c', ',', ''), string_to_array('abc', null);
--> 1,3|1,*,3|{a,b,"",c}|{a,b,NULL,c}|{a,b,c}

select array_fill(7, array[2, 2]), array_fill(null::int, array[2], array[0]), trim_array(array[1, 2, 3], 2);
--> {{7,7},{7,7}}|[0:1]={NULL,NULL}|{1}

select array[array[1, 2], array[3, 4]], array[[1, 2], [3, 4]], array[]::text[], array[1, 2.5, 3];
--> {{1,2},{3,4}}|{{1,2},{3,4}}|{}|{1,2.5,3}

select array[];
--! 42P18 cannot determine type of empty array
--. HINT: Explicitly cast to the desired type, for example ARRAY[]::integer[].

select array[1, 'a'];
--! 22P02 invalid input syntax for type integer: "a"

select array[[1, 2], [3]];
--! 2202E multidimensional arrays must have array expressions with matching dimensions

select '{1,2'::int[];
--! 22P02 malformed array literal: "{1,2"
--. DETAIL: Unexpected end of input.

select '{1,a}'::int[];
--! 22P02 invalid input syntax for type integer: "a"

select n from t group by n order by n;
--> {1,2,3}
--> [0:1]={7,8}
--> -

select distinct s[1:1] from t order by 1;
--> {}
--> {a}
--> {{x,y}}

select (1, 'a'), row(1, null), row(1, 2) = row(1, 2), row(1, null) is null, row(null, null) is null, row(1, 2) is not null;
--> (1,a)|(1,)|t|f|t|t

select 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid, '{A0EEBC999C0B4EF8BB6D6BB9BD380A11}'::uuid = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
--> a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11|t

select 'x'::uuid;
--! 22P02 invalid input syntax for type uuid: "x"

select pg_typeof(array[1]), pg_typeof(1), pg_typeof('a'), pg_typeof(array['a']), 't'::regclass, 'int4[]'::regtype;
--> integer[]|integer|unknown|text[]|t|integer[]

select 1 + array[1];
--! 42883 operator does not exist: integer + integer[]
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select array_append(null, null);
--> {NULL}

update t set n = n || 5 where id = 1 returning n;
--> {1,2,3,5}
