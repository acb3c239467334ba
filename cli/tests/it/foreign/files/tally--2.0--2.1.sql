create table half_done ();
select 1 / 0;
