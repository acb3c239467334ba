-- The kept data folder of format 24 has packed page stores, deallocated pages and a limit on its volume.
create table numbers as select n as id, n % 7 as day, 0 as changes from generate_series(1, 4000) n;
create table hashes as select n, md5(n::text) as hash from generate_series(1, 500) n;
create table dropped as select n, repeat('x', 1500) as filler from generate_series(1, 1500) n;
-- The storage nodes compressed their pages. `sextant history keep main --name before`
update numbers set changes = 1 where id % 500 = 0;
drop table dropped;
-- The storage nodes stored deltas and deallocations. `sextant volume limit main --size 1GiB`,
-- `sextant history keep main --name end` and `sextant history compact main`
