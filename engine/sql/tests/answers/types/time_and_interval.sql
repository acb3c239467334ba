-- A time is compared with an interval as the interval since midnight.
select time '2:00' > interval '1h', interval '25h' > time '2:00', time '1:00' = interval '25h', time '24:00' = interval '1 day'
--> t|t|f|t

create table shifts (t time primary key, i interval unique)
--> CREATE TABLE

insert into shifts values ('1:00', '25h'), ('2:00', '1h'), ('3:00', '-21h')
--> INSERT 0 3

select t from shifts where t between interval '90 min' and interval '25h' order by t
--> 02:00:00
--> 03:00:00

select t from shifts where i = time '1:00'
--> 02:00:00

select a.t, b.t from shifts a join shifts b on a.t = b.i
--> 01:00:00|02:00:00
