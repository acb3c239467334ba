update x set (a) = 1
--> UPDATE x SET (a) = 1

update x set (a,b) = default
--> UPDATE x SET (a, b) = DEFAULT

update x set (a,b) = (default, 1), c = default
--> UPDATE x SET (a, b) = (DEFAULT, 1), c = DEFAULT

update x set a.* = 1
--> UPDATE x SET a.* = 1

update x set a.*.b = 1
--! 42601 at 19: improper use of "*" at or near "="

update x set a.*[1] = 1
--! 42601 at 20: improper use of "*" at or near "="

update x set a[1].b = 1, (a.b, c) = (select 1, 2) from y, z where true returning a, *
--> UPDATE x SET a[1].b = 1, (a.b, c) = (SELECT 1, 2) FROM y, z WHERE true RETURNING a, *

update only x as y set a = 1
--> UPDATE ONLY x AS y SET a = 1

update x y(a) set a = 1
--! 42601 at 10: syntax error at or near "("

update x set set = 1
--> UPDATE x SET set = 1

update x set a = 1, where b
--! 42601 at 20: syntax error at or near "where"

update x set a
--! 42601 at 14: syntax error at end of input

update x a
--! 42601 at 10: syntax error at end of input

insert into x default values returning *
--> INSERT INTO x DEFAULT VALUES RETURNING *

insert into x (values) values (1)
--> INSERT INTO x ("values") VALUES (1)

insert into x (values (1))
--> INSERT INTO x VALUES (1)

insert into x (select) select 1
--! 42601 at 23: syntax error at or near "select"

insert into x ((select 1))
--> INSERT INTO x SELECT 1

insert into x (a) (select 1)
--> INSERT INTO x (a) SELECT 1

insert into x as y (a) overriding user value table z
--> INSERT INTO x AS y (a) OVERRIDING USER VALUE SELECT * FROM z

insert into x overriding system value values (1)
--> INSERT INTO x OVERRIDING SYSTEM VALUE VALUES (1)

insert into x overriding system value default values
--! 42601 at 38: syntax error at or near "default"

insert into x (a.b, c[1], d[1:2]) values (1)
--> INSERT INTO x (a.b, c[1], d[1:2]) VALUES (1)

insert into x () values ()
--! 42601 at 15: syntax error at or near ")"

insert into x values (1) on conflict (a collate "C" text_ops, lower(b), (a+b)) where c do update set a = excluded.a where true returning a
--> INSERT INTO x VALUES (1) ON CONFLICT (a COLLATE "C" text_ops, lower(b), (a + b)) WHERE c DO UPDATE SET a = excluded.a WHERE true RETURNING a

insert into x values (1) on conflict (a desc nulls first) do nothing
--> INSERT INTO x VALUES (1) ON CONFLICT (a DESC NULLS FIRST) DO NOTHING

insert into x values (1) on conflict on constraint y do nothing
--> INSERT INTO x VALUES (1) ON CONFLICT ON CONSTRAINT y DO NOTHING

insert into x values (1) on conflict do update set a=1
--> INSERT INTO x VALUES (1) ON CONFLICT DO UPDATE SET a = 1

insert into x values (1) on conflict (a+b) do nothing
--! 42601 at 39: syntax error at or near "+"

insert into x values (1) on conflict do select
--! 42601 at 40: syntax error at or near "select"

insert into x values (1) on conflict
--! 42601 at 36: syntax error at end of input

insert into x y values (1)
--! 42601 at 14: syntax error at or near "y"

insert into x default 
--! 42601 at 21: syntax error at end of input

insert into x select a on conflict do nothing
--> INSERT INTO x SELECT a ON CONFLICT DO NOTHING

insert into x select a from b on conflict do nothing
--> INSERT INTO x SELECT a FROM b ON CONFLICT DO NOTHING

insert into x select a from b join c on conflict do nothing
--! 42601 at 49: syntax error at or near "do"

insert into x select a returning b
--> INSERT INTO x SELECT a RETURNING b

insert x values (1)
--! 42601 at 7: syntax error at or near "x"

insert into a[1] values (1)
--! 42601 at 17: syntax error at or near "values"

insert into a.* values (1)
--! 42601 at 16: syntax error at or near "values"

merge into x using y on true
--! 42601 at 28: syntax error at end of input

merge into x a using y b on a=b when matched and true then do nothing when not matched then insert default values when matched then update set a = 1 when not matched then insert (a) overriding user value values (1)
--> MERGE INTO x AS a USING y AS b ON a = b WHEN MATCHED AND true THEN DO NOTHING WHEN NOT MATCHED THEN INSERT DEFAULT VALUES WHEN MATCHED THEN UPDATE SET a = 1 WHEN NOT MATCHED THEN INSERT (a) OVERRIDING USER VALUE VALUES (1)

merge into x using (select 1) b on a=b when not matched then update set a = 1
--! 42601 at 61: syntax error at or near "update"

merge into x using (select 1) b on a=b when matched then insert values (1)
--! 42601 at 57: syntax error at or near "insert"

merge into x using (select 1) b on a=b when not matched then delete
--! 42601 at 61: syntax error at or near "delete"

merge into x using (select 1) on a=b when not matched then do nothing
--> MERGE INTO x USING (SELECT 1) ON a = b WHEN NOT MATCHED THEN DO NOTHING

merge into x using a join b on true on a=b when matched then delete
--> MERGE INTO x USING a JOIN b ON true ON a = b WHEN MATCHED THEN DELETE

merge into x using y on true when matched then delete returning 1
--> MERGE INTO x USING y ON true WHEN MATCHED THEN DELETE RETURNING 1

merge into x using y on true when not matched then insert values (1), (2)
--! 42601 at 68: syntax error at or near ","

merge into x set using y on true when not matched then insert overriding system value values (1)
--! 42601 at 13: syntax error at or near "set"

merge into x using y on true when not matched by source then delete
--> MERGE INTO x USING y ON true WHEN NOT MATCHED BY SOURCE THEN DELETE

delete from x set where a
--! 42601 at 14: syntax error at or near "set"

delete from x as set where a
--> DELETE FROM x AS set WHERE a

delete from only x using y
--> DELETE FROM ONLY x USING y

delete from x using y, z join w on true where a returning a as b, c d
--> DELETE FROM x USING y, z JOIN w ON true WHERE a RETURNING a AS b, c AS d

delete x
--! 42601 at 7: syntax error at or near "x"

with a as (select 1) insert into x values (1)
--> WITH a AS (SELECT 1) INSERT INTO x VALUES (1)

with a as (select 1) merge into x using y on true when matched then delete
--> WITH a AS (SELECT 1) MERGE INTO x USING y ON true WHEN MATCHED THEN DELETE

with a as (select 1) delete from x
--> WITH a AS (SELECT 1) DELETE FROM x
