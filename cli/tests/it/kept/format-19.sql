-- The kept data folder of format 19 has no archive. It was made by these commands, with this statement run in the volume `kept`:
--   sextant volume create kept --idle 1s --cache 8MiB..16MiB --expires 36500d
--   sextant volume protect main
--   sextant volume create gone && sextant branch delete gone
create table t as select 19 as n;
