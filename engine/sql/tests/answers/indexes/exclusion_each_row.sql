-- An exclusion constraint must hold after each row, unless it is deferrable.
create table slots (id int primary key, r int4range, exclude using gist (r with &&));
--> CREATE TABLE

insert into slots values (1, '[1,2)'), (2, '[2,3)'), (3, '[3,4)');
--> INSERT 0 3

update slots set r = int4range(lower(r) + 1, upper(r) + 1);
--! 23P01 conflicting key value violates exclusion constraint "slots_r_excl"
--. DETAIL: Key (r)=([2,3)) conflicts with existing key (r)=([2,3)).

-- In this direction, each row makes room for the next.
update slots set r = int4range(lower(r) - 1, upper(r) - 1);
--> UPDATE 3

insert into slots values (1, '[20,21)'), (2, '[21,22)') on conflict (id) do update set r = int4range(2 - slots.id, 3 - slots.id);
--! 23P01 conflicting key value violates exclusion constraint "slots_r_excl"
--. DETAIL: Key (r)=([1,2)) conflicts with existing key (r)=([1,2)).

with gone as (delete from slots where id = 1) insert into slots values (4, '[0,1)');
--! 23P01 conflicting key value violates exclusion constraint "slots_r_excl"
--. DETAIL: Key (r)=([0,1)) conflicts with existing key (r)=([0,1)).

with gone as (delete from slots where id = 1 returning r) insert into slots select 4, r from gone;
--> INSERT 0 1

merge into slots using (values (2), (3)) v (id) on slots.id = v.id when matched and v.id = 2 then update set r = '[2,3)' when matched then delete;
--! 23P01 conflicting key value violates exclusion constraint "slots_r_excl"
--. DETAIL: Key (r)=([2,3)) conflicts with existing key (r)=([2,3)).

-- An AFTER trigger comes too late to make room.
create function make_room() returns trigger language plpgsql as $$ begin delete from slots where r && new.r and id <> new.id; return new; end $$;
--> CREATE FUNCTION

create trigger "A" after insert on slots for each row execute function make_room();
--> CREATE TRIGGER

insert into slots values (5, '[2,9)');
--! 23P01 conflicting key value violates exclusion constraint "slots_r_excl"
--. DETAIL: Key (r)=([2,9)) conflicts with existing key (r)=([2,3)).

create or replace trigger "A" before insert on slots for each row execute function make_room();
--> CREATE TRIGGER

insert into slots values (5, '[2,9)');
--> INSERT 0 1

select * from slots order by id;
--> 2|[1,2)
--> 4|[0,1)
--> 5|[2,9)

-- A referential action is checked for each row too.
-- Also run with partitions.
create table seats (n int primary key);
--> CREATE TABLE

create table guests (n int references seats on update cascade, exclude ((n % 10) with =));
--> CREATE TABLE

insert into seats values (1), (2);
--> INSERT 0 2

insert into guests values (1), (2);
--> INSERT 0 2

update seats set n = n + 11;
--! 23P01 conflicting key value violates exclusion constraint "guests_expr_excl"
--. DETAIL: Key ((n % 10))=(2) conflicts with existing key ((n % 10))=(2).

create table shifts (id int, r int4range, exclude using gist (r with &&) deferrable);
--> CREATE TABLE

insert into shifts values (1, '[1,2)'), (2, '[2,3)'), (3, '[3,4)');
--> INSERT 0 3

update shifts set r = int4range(lower(r) + 1, upper(r) + 1);
--> UPDATE 3

update shifts set r = int4range(lower(r) + 1, upper(r) + 1) where id < 3;
--! 23P01 conflicting key value violates exclusion constraint "shifts_r_excl"
--. DETAIL: Key (r)=([4,5)) conflicts with existing key (r)=([4,5)).

-- A check that passed only because of a change that was rolled back is repeated.
begin;
--> BEGIN

set constraints all deferred;
--> SET CONSTRAINTS

insert into shifts values (4, '[0,3)');
--> INSERT 0 1

update shifts set id = 5 where id = 4;
--> UPDATE 1

savepoint s;
--> SAVEPOINT

delete from shifts where id = 1;
--> DELETE 1

set constraints all immediate;
--> SET CONSTRAINTS

rollback to s;
--> ROLLBACK

commit;
--! 23P01 conflicting key value violates exclusion constraint "shifts_r_excl"
--. DETAIL: Key (r)=([0,3)) conflicts with existing key (r)=([2,3)).

select * from shifts order by id;
--> 1|[2,3)
--> 2|[3,4)
--> 3|[4,5)
