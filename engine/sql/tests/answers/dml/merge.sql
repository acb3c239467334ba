-- Also run with partitions.
create table target (tid int primary key, balance int default -1, note text);
--> CREATE TABLE

-- Also run with partitions.
create table source (sid int, delta int);
--> CREATE TABLE

insert into target values (1, 10), (2, 20), (3, 30);
--> INSERT 0 3

insert into source values (2, 5), (3, 20), (4, 40);
--> INSERT 0 3

merge into target t using source s on t.tid = s.sid when matched then update set balance = t.balance + s.delta when not matched then insert values (s.sid, s.delta);
--> MERGE 3

select * from target order by tid;
--> 1|10|-
--> 2|25|-
--> 3|50|-
--> 4|40|-

merge into target t using source s on t.tid = s.sid when matched and t.balance > 45 then delete when matched then update set balance = default, note = 'reset' when not matched then do nothing;
--> MERGE 3

select * from target order by tid;
--> 1|10|-
--> 2|-1|reset
--> 4|-1|reset

merge into target t using (select sid + 10 as id, delta from source) s on t.tid = s.id when not matched and s.delta > 10 then insert (tid, note) values (s.id, 'from query') when not matched then insert (tid) values (s.id);
--> MERGE 3

select * from target order by tid;
--> 1|10|-
--> 2|-1|reset
--> 4|-1|reset
--> 12|-1|-
--> 13|-1|from query
--> 14|-1|from query

merge into target using source on tid = sid when matched then do nothing;
--> MERGE 0

merge into target t using source s on true when matched then update set balance = 0;
--! 21000 MERGE command cannot affect row a second time
--. HINT: Ensure that not more than one source row matches any one target row.

merge into target t using source s on t.tid = s.sid when not matched then insert values (t.tid, 1);
--! 42P01 invalid reference to FROM-clause entry for table "t"
--. HINT: There is an entry for table "t", but it cannot be referenced from this part of the query.

merge into target t using source s on t.tid = s.sid when matched then delete when matched then do nothing;
--! 42601 unreachable WHEN clause specified after unconditional WHEN clause

merge into target t using target t on true when matched then delete;
--! 42712 name "t" specified more than once
--. DETAIL: The name is used both as MERGE target table and data source.

merge into target t using source s on t.tid = s.sid when matched then update set tid = t.tid + 100;
--> MERGE 2

select * from target order by tid;
--> 1|10|-
--> 12|-1|-
--> 13|-1|from query
--> 14|-1|from query
--> 102|-1|reset
--> 104|-1|reset

merge into target t using source s on t.tid = s.sid when not matched then insert default values;
--! 23502 null value in column "tid" of relation "target" violates not-null constraint
--. DETAIL: Failing row contains (null, -1, null).

with w as (select 50 as id) merge into target using w on tid = id when not matched then insert values (id, id);
--> MERGE 1

select count(*) from target;
--> 7

create view shown as select * from target;
--> CREATE VIEW

merge into shown using source on tid = sid when matched then delete;
--! 0A000 cannot execute MERGE on relation "shown"
--. DETAIL: This operation is not supported for views.
