-- An assignment far outside an array's bounds fails without allocating the gap.
-- Also run with partitions.
create table racks (slots int[]);
--> CREATE TABLE

insert into racks values ('[-2147483648:-2147483647]={1,2}');
--> INSERT 0 1

update racks set slots[2147483647] = 3;
--! 54000 array size exceeds the maximum allowed (134217727)

update racks set slots[2147483646:2147483647] = '{3,4}';
--! 54000 array size exceeds the maximum allowed (134217727)

update racks set slots[0] = 3;
--! 54000 array size exceeds the maximum allowed (134217727)

update racks set slots = '[2147483645:2147483646]={1,2}';
--> UPDATE 1

update racks set slots[-2147483648] = 3;
--! 54000 array size exceeds the maximum allowed (134217727)

update racks set slots[-2147483648:-2147483647] = '{3,4}';
--! 54000 array size exceeds the maximum allowed (134217727)

-- Sextant words this error differently.
update racks set slots[2147483647] = 3 where true;
--! 54000 array lower bound is too large: 2147483645

-- Sextant words this error differently.
select slots || 3 from racks;
--! 54000 array lower bound is too large: 2147483645

-- Sextant words this error differently.
select slots || slots from racks;
--! 54000 array lower bound is too large: 2147483645

update racks set slots = '{}';
--> UPDATE 1

do $$begin update racks set slots[-2147483648:2147483647] = '{1}'; exception when program_limit_exceeded or array_subscript_error then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

do $$begin update racks set slots[1:2147483647][1:2147483647] = '{1}'; exception when program_limit_exceeded or array_subscript_error then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused

-- Sextant words this error differently.
update racks set slots[2147483647] = 1;
--! 54000 array lower bound is too large: 2147483647

-- Sextant words this error differently.
select '[-2147483648:2147483647]={1}'::int[];
--! 22P02 malformed array literal: "[-2147483648:2147483647]={1}"
--. DETAIL: Specified array dimensions do not match array contents.

select array_fill(1, array[65536, 65536]);
--! 54000 array size exceeds the maximum allowed (134217727)

-- Sextant words this error differently.
select array_fill(1, array[2], array[2147483647]);
--! 54000 array lower bound is too large: 2147483647

select ('{1,2,3}'::int[])[-2147483648:2147483647];
--> {1,2,3}

select slots from racks;
--> {}
