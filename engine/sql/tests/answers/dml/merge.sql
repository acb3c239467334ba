-- MERGE books deliveries into a pantry: each kind of action, the order of WHEN clauses, and what is refused.
-- Also run with partitions.
create table pantry (jar int primary key, grams int default 250, label text);
--> CREATE TABLE

-- Also run with partitions.
create table delivery (for_jar int, added int);
--> CREATE TABLE

insert into pantry values (11, 900, 'rice'), (12, 40, 'salt'), (13, 300, 'oats');
--> INSERT 0 3

insert into delivery values (12, 60), (13, 800), (17, 125);
--> INSERT 0 3

merge into pantry p using delivery d on d.for_jar = p.jar when not matched then insert values (d.for_jar, d.added) when matched then update set grams = p.grams + d.added;
--> MERGE 3

table pantry order by jar;
--> 11|900|rice
--> 12|100|salt
--> 13|1100|oats
--> 17|125|-

-- The first clause whose condition holds decides.
merge into pantry p using delivery d on d.for_jar = p.jar when matched and p.grams > 1000 then delete when not matched then do nothing when matched then update set label = 'refilled', grams = default;
--> MERGE 3

table pantry order by jar;
--> 11|900|rice
--> 12|250|refilled
--> 17|250|refilled

merge into pantry p using (select for_jar * 2 as spare, added from delivery) d on d.spare = p.jar when not matched and d.added >= 100 then insert (label, jar) values ('large', d.spare) when not matched then insert (jar) values (d.spare);
--> MERGE 3

table pantry order by jar;
--> 11|900|rice
--> 12|250|refilled
--> 17|250|refilled
--> 24|250|-
--> 26|250|large
--> 34|250|large

merge into pantry using delivery on for_jar = jar when matched then do nothing;
--> MERGE 0

merge into pantry p using delivery d on d.added > 0 when matched then update set label = null;
--! 21000 MERGE command cannot affect row a second time
--. HINT: Ensure that not more than one source row matches any one target row.

merge into pantry p using delivery d on d.for_jar = p.jar when not matched then insert values (d.for_jar, p.grams);
--! 42P01 invalid reference to FROM-clause entry for table "p"
--. HINT: There is an entry for table "p", but it cannot be referenced from this part of the query.

merge into pantry p using delivery d on d.for_jar = p.jar when matched then update set grams = 0 when matched and d.added > 0 then delete;
--! 42601 unreachable WHEN clause specified after unconditional WHEN clause

merge into pantry twice using delivery twice on false when matched then do nothing;
--! 42712 name "twice" specified more than once
--. DETAIL: The name is used both as MERGE target table and data source.

-- A row whose key changes is not visited again.
merge into pantry p using delivery d on d.for_jar = p.jar when matched then update set jar = p.jar + 500;
--> MERGE 2

table pantry order by jar;
--> 11|900|rice
--> 24|250|-
--> 26|250|large
--> 34|250|large
--> 512|250|refilled
--> 517|250|refilled

merge into pantry using (values (99)) gift (jar) on gift.jar = pantry.jar when not matched then insert default values;
--! 23502 null value in column "jar" of relation "pantry" violates not-null constraint
--. DETAIL: Failing row contains (null, 250, null).

with gift as (select 70 as number, 5 as weight) merge into pantry using gift on number = jar when not matched then insert values (number, weight);
--> MERGE 1

select count(*), sum(grams) from pantry;
--> 7|2155

create view labelled as select jar, label from pantry;
--> CREATE VIEW
