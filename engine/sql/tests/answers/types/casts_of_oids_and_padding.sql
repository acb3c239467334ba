-- Casts that reinterpret an OID, and casts that keep or strip the padding of char(n).
select 4294966000::oid::int, 4294966000::oid::bigint, (-1296)::oid, 4294966000::oid::regclass::int
--> -1296|4294966000|4294966000|-1296

select ascii(''::char(4)::"char"), length(''::char(4)::name), length(''::char(4)::varchar)
--> 32|0|0

select n, length((' é' || repeat(' ', n))::bpchar), length(repeat(' ', n)::bpchar) from unnest(array[0, 1, 7, 8, 9, 16, 17]) n
--> 0|2|0
--> 1|2|0
--> 7|2|0
--> 8|2|0
--> 9|2|0
--> 16|2|0
--> 17|2|0
