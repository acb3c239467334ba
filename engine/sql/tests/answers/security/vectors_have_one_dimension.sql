-- An oidvector or an int2vector has one dimension and no nulls, however it is made.
select array[[1, 2], [3, 4]]::oidvector;
--! 42804 array is not a valid oidvector

select array[1, null]::oidvector;
--! 42804 array is not a valid oidvector

select array[[1, 2], [3, 4]]::int2vector;
--! 42804 array is not a valid int2vector

select array[1, null]::int2vector;
--! 42804 array is not a valid int2vector

select oidvectortypes(array[23, null]::oidvector);
--! 42804 array is not a valid oidvector

select array[1, 2]::int2vector = '1 2', (array[1, 2]::int2vector)[0];
--> f|-

select '23 25'::oidvector, '1 2'::int2vector, oidvectortypes('23 25');
--> 23 25|1 2|integer, text
