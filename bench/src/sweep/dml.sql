-- Forms of DML, and index builds. lines.rs describes the format.

-- group
create table plain (id int, customer int, amount numeric(10, 2), note text);
create table keyed (id int primary key, customer int, amount numeric(10, 2), note text);
create table computed (
    id bigint generated always as identity primary key, amount numeric(10, 2) not null check (amount > 0),
    gross numeric generated always as (amount * 1.19) stored, created timestamptz default now()
);
-- reset
truncate plain, keyed, computed;
-- line: insert_select
insert into plain select id, customer, amount, note from orders where id <= {rows};
-- line: insert_values
insert into keyed (id, note) values {values};
-- line: insert_single_rows
do $$ begin for n in 1..{rows} / 4 loop insert into keyed values (n, n, 1.5, 'note'); end loop; end $$;
-- line: insert_ascending_keys
insert into keyed select id, customer, amount, note from orders where id <= {rows};
-- line: insert_scattered_keys
insert into keyed select id, customer, amount, note from orders where id <= {rows} order by note;
-- line: insert_returning
insert into keyed select id, customer, amount, note from orders where id <= {rows} returning *;
-- line: insert_defaults_and_checks
insert into computed (amount) select amount from orders where id <= {rows};
-- line: insert_large_values
insert into keyed select id, customer, amount, repeat(note, 300) from orders where id <= {rows} / 10;

-- group
create table target (id int primary key, customer int, amount numeric(10, 2), note text);
create table archive (id int, customer int, amount numeric(10, 2), note text);
-- reset
truncate target, archive;
insert into target select id, customer, amount, note from orders where id <= {rows};
analyze target;
-- line: upsert_do_nothing
insert into target select id, customer, amount, note from orders where id > {rows} / 2 and id <= {rows} * 3 /
    2 on conflict do nothing;
-- line: upsert_do_update
insert into target select id, customer, amount, note from orders where id > {rows} / 2 and id <= {rows} * 3 /
    2 on conflict (id) do update set amount = target.amount + excluded.amount;
-- line: update_all
update target set amount = amount + 1;
-- line: update_few
update target set amount = amount + 1 where customer % 50 = 0;
-- line: update_longer_rows
update target set note = note || note;
-- line: update_primary_key
update target set id = -id;
-- line: update_single_rows
do $$ begin for n in 1..{rows} / 4 loop update target set amount = 1 where id = n; end loop; end $$;
-- line: update_from
update target t set note = c.email from customers c where c.id = t.customer;
-- line: update_subquery
update target t set (customer, note) = (select country, email from customers where id = t.customer);
-- line: update_returning
update target set amount = amount * 2 returning id, amount;
-- line: delete_all
delete from target;
-- line: delete_range
delete from target where id <= {rows} / 2;
-- line: delete_using
delete from target t using customers c where c.id = t.customer and c.country < 20;
-- line: delete_not_exists
delete from target t where not exists (select from orders where coupon = t.customer);
-- line: delete_returning_into_insert
with moved as (delete from target where id % 2 = 0 returning *) insert into archive select * from moved;
-- line: merge_insert_or_update
merge into target t using (select id, customer, amount, note from orders where id > {rows} / 2 and id <=
    {rows} * 3 / 2) s on s.id = t.id when matched then update set amount = s.amount + 1 when not matched then
    insert values (s.id, s.customer, s.amount, s.note);
-- line: merge_delete_or_update
merge into target t using orders o on o.id = t.id when matched and o.status = 'done' then delete when matched
    then update set note = o.status;

-- group
create table indexed (id int primary key, customer int, amount numeric(10, 2), note text, visits int default 0);
create index on indexed (customer, amount);
create index on indexed (amount);
create unique index on indexed (note);
-- reset
truncate indexed;
insert into indexed select id, customer, amount, note from orders where id <= {rows};
analyze indexed;
-- line: insert_four_indexes
insert into indexed select id, customer, amount, note from orders where id > {rows} and id <= {rows} * 2;
-- line: upsert_secondary_key
insert into indexed select -id, customer, amount, note from orders where id <= {rows} on conflict (note) do
    update set visits = indexed.visits + 1;
-- line: update_unindexed_column
update indexed set visits = visits + 1;
-- line: update_indexed_column
update indexed set amount = amount + 1;
-- line: delete_four_indexes
delete from indexed where id % 2 = 0;

-- group
create table searched (id int primary key, body jsonb, words tsvector);
create index on searched using gin (body);
create index on searched using gin (words);
-- reset
truncate searched;
insert into searched select id, body, words from documents where id <= {rows} / 4;
-- line: insert_gin
insert into searched select id, body, words from documents where id > {rows} * 3 / 4;
-- line: update_gin
update searched set body = jsonb_set(body, '{price}', to_jsonb(id));
-- line: delete_gin
delete from searched;

-- group
create table split (id int primary key, customer int, amount numeric(10, 2), note text) partition by range (id);
create table split_0 partition of split for values from (minvalue) to (0);
create table split_1 partition of split for values from (0) to ({rows} / 2);
create table split_2 partition of split for values from ({rows} / 2) to ({rows} * 3 / 2);
create table split_3 partition of split default;
-- reset
truncate split;
insert into split select id, customer, amount, note from orders where id <= {rows};
analyze split;
-- line: insert_partitioned
insert into split select id, customer, amount, note from orders where id > {rows} and id <= {rows} * 2;
-- line: upsert_partitioned
insert into split select id, customer, amount, note from orders where id > {rows} / 2 and id <= {rows} * 3 / 2
    on conflict (id) do update set amount = excluded.amount;
-- line: update_partitioned
update split set amount = amount + 1;
-- line: update_across_partitions
update split set id = -id;
-- line: delete_partitioned
delete from split where customer % 2 = 0;

-- group
create table parents (id int primary key, name text);
create table children (id int primary key, parent int references parents on update cascade on delete cascade);
create index on children (parent);
-- reset
truncate parents, children;
insert into parents select id, name from customers;
insert into children select id, customer from orders where id <= {rows} / 2;
analyze parents, children;
-- line: insert_foreign_key
insert into children select -id, customer from orders where id <= {rows};
-- line: update_foreign_key
update children set parent = parent + 1;
-- line: update_referenced_row
update parents set name = upper(name);
-- line: update_cascade
update parents set id = -id where id % 2 = 0;
-- line: delete_cascade
delete from parents where id % 2 = 0;

-- group
create table unindexed (id int, note text, body jsonb);
-- reset
truncate unindexed;
drop index if exists built;
drop table if exists copied;
insert into unindexed select id, md5(id::text), body from documents;
-- line: create_table_as
create table copied as select * from unindexed;
-- line: create_index_integer
create unique index built on unindexed (id);
-- line: create_index_text
create index built on unindexed (note);
-- line: create_index_gin
create index built on unindexed using gin (body);
