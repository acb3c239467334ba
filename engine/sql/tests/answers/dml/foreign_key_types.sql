-- Validation, checks and actions compare keys of different types alike.
create table p0 (k numeric primary key);

create table c0 (k int unique);

insert into p0 values ('1'), ('1.2');

insert into c0 values ('1'), ('2'), (null);

alter table c0 add foreign key (k) references p0;

delete from c0 where k = '2'::int;

alter table c0 add foreign key (k) references p0 on delete cascade;

delete from p0 where k = '1.2'::numeric;

select count(*) from c0;

delete from p0;

select count(*) from c0;

create table p1 (k smallint primary key);

create table c1 (k bigint unique);

insert into p1 values ('1'), ('2');

insert into c1 values ('1'), ('70000'), (null);

alter table c1 add foreign key (k) references p1;

delete from c1 where k = '70000'::bigint;

alter table c1 add foreign key (k) references p1 on delete cascade;

delete from p1 where k = '2'::smallint;

select count(*) from c1;

delete from p1;

select count(*) from c1;

create table p2 (k bigint primary key);

create table c2 (k smallint unique);

insert into p2 values ('1'), ('65537');

insert into c2 values ('1'), ('2'), (null);

alter table c2 add foreign key (k) references p2;

delete from c2 where k = '2'::smallint;

alter table c2 add foreign key (k) references p2 on delete cascade;

delete from p2 where k = '65537'::bigint;

select count(*) from c2;

delete from p2;

select count(*) from c2;

create table p3 (k timestamp primary key);

create table c3 (k date unique);

insert into p3 values ('2020-01-01'), ('2020-01-01 01:00');

insert into c3 values ('2020-01-01'), ('2020-01-02'), (null);

alter table c3 add foreign key (k) references p3;

delete from c3 where k = '2020-01-02'::date;

alter table c3 add foreign key (k) references p3 on delete cascade;

delete from p3 where k = '2020-01-01 01:00'::timestamp;

select count(*) from c3;

delete from p3;

select count(*) from c3;

create table p4 (k timestamptz primary key);

create table c4 (k date unique);

insert into p4 values ('2020-01-01'), ('2020-01-01 01:00');

insert into c4 values ('2020-01-01'), ('2020-01-02'), (null);

alter table c4 add foreign key (k) references p4;

delete from c4 where k = '2020-01-02'::date;

alter table c4 add foreign key (k) references p4 on delete cascade;

delete from p4 where k = '2020-01-01 01:00'::timestamptz;

select count(*) from c4;

delete from p4;

select count(*) from c4;

create table p5 (k float8 primary key);

create table c5 (k numeric unique);

insert into p5 values ('1.5'), ('2.5');

insert into c5 values ('1.5'), ('3'), (null);

alter table c5 add foreign key (k) references p5;

delete from c5 where k = '3'::numeric;

alter table c5 add foreign key (k) references p5 on delete cascade;

delete from p5 where k = '2.5'::float8;

select count(*) from c5;

delete from p5;

select count(*) from c5;

create table p6 (k text primary key);

create table c6 (k char(3) unique);

insert into p6 values ('a'), ('a ');

insert into c6 values ('a'), ('bcd'), (null);

alter table c6 add foreign key (k) references p6;

delete from c6 where k = 'bcd'::char(3);

alter table c6 add foreign key (k) references p6 on delete cascade;

delete from p6 where k = 'a '::text;

select count(*) from c6;

delete from p6;

select count(*) from c6;

create table p7 (k char(3) primary key);

create table c7 (k varchar unique);

insert into p7 values ('a '), ('b');

insert into c7 values ('a '), ('c'), (null);

alter table c7 add foreign key (k) references p7;

delete from c7 where k = 'c'::varchar;

alter table c7 add foreign key (k) references p7 on delete cascade;

delete from p7 where k = 'b'::char(3);

select count(*) from c7;

delete from p7;

select count(*) from c7;

create table p8 (k varchar(9) primary key);

create table c8 (k varchar(2) unique);

insert into p8 values ('ab'), ('abc');

insert into c8 values ('ab'), ('c'), (null);

alter table c8 add foreign key (k) references p8;

delete from c8 where k = 'c'::varchar(2);

alter table c8 add foreign key (k) references p8 on delete cascade;

delete from p8 where k = 'abc'::varchar(9);

select count(*) from c8;

delete from p8;

select count(*) from c8;

create type pair as (a int, b int);

create table p9 (k pair primary key);

create table c9 (k pair unique);

insert into p9 values ('(1,)'), ('(1,2)');

insert into c9 values ('(1,)'), ('(2,2)'), (null);

alter table c9 add foreign key (k) references p9;

delete from c9 where k = '(2,2)'::pair;

alter table c9 add foreign key (k) references p9 on delete cascade;

delete from p9 where k = '(1,2)'::pair;

select count(*) from c9;

delete from p9;

select count(*) from c9;
