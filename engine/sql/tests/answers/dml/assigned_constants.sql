-- A constant that does not fit its column fails before the statement starts.
-- Also run with partitions.
create table stock (id serial primary key, small smallint, label varchar(3));
--> CREATE TABLE

update stock set small = 40000;
--! 22003 smallint out of range

insert into stock (small) select 200 * 200 where false;
--! 22003 smallint out of range

insert into stock (label) values ('a'), ('too long');
--! 22001 value too long for type character varying(3)

insert into stock (small) values (1) on conflict (id) do update set small = 1 / 0;
--! 22012 division by zero

merge into stock using (select 1 where false) s on true when not matched then insert (small) values (40000);
--! 22003 smallint out of range

with changed as (update stock set label = 'too long') select 1;
--! 22001 value too long for type character varying(3)

select nextval('stock_id_seq');
--> 1

update stock set small = case when false then 1 / 0 else 1 end;
--> UPDATE 0

prepare overflows as update stock set small = 40000;
--> PREPARE

execute overflows;
--! 22003 smallint out of range

create function overflows() returns void language sql as 'update stock set small = 40000';
--> CREATE FUNCTION

-- The later commands share a plan.
do $$ begin for n in 1..8 loop
    execute format('update stock set small = %s where id = %s', n * 5000, n); raise notice '%', n;
    end loop; end $$;
--! 22003 smallint out of range
--. NOTICE: 1
--. NOTICE: 2
--. NOTICE: 3
--. NOTICE: 4
--. NOTICE: 5
--. NOTICE: 6
