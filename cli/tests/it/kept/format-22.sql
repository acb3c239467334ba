-- The kept data folder of format 22 has two timelines, a rebuilt metadata group, and backups of the metadata.
create table t as select 'base' w;
-- `sextant history keep main --name base`; then the cluster was stopped, and its folders were copied.
insert into t values ('abandoned');
-- `sextant history keep main --name abandoned`; then the copies were put back, except for the archive.
-- `sextant meta rebuild` ran in the folder of member 1, and the other members got empty folders.
insert into t values ('new');
-- `sextant history keep main --name new`
