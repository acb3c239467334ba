-- The bounds of an assigned slice are checked even if the value is NULL, and an empty slice of an empty array stays empty.
-- Also run with partitions.
create table a (x int[]);
--> CREATE TABLE

insert into a values ('{1,2}');
--> INSERT 0 1

update a set x[null:3] = null returning x;
--! 22004 array subscript in assignment must not be null

update a set x = null;
--> UPDATE 1

update a set x[0:-1] = '{7,8}' returning x;
--> {}
