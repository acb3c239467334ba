-- GiST indexes find what a sequential scan finds.

create extension btree_gist with schema public;
--> CREATE EXTENSION

create extension pg_trgm with schema public;
--> CREATE EXTENSION

create extension hstore with schema public;
--> CREATE EXTENSION

-- Also run with partitions.
create table thing (id int, span int4range, spans int4multirange, at point, area box, disc circle, net inet, block cidr, name text, words tsvector, pairs hstore, day date);
--> CREATE TABLE

create function fill(first int, last int) returns void language sql as $$ insert into thing select g, case when g % 97 = 0 then 'empty' when g % 101 = 0 then int4range(g, null) when g % 103 = 0 then int4range(null, g) else int4range(g, g + g % 40) end, int4multirange(int4range(g, g + 3), int4range(g + 50, g + 60)), point(g % 89 + g / 1e4, g % 83), box(point(g % 61, g % 67), point(g % 61 + g % 9, g % 67 + g % 11)), circle(point(g % 61, g % 67), g % 4), set_masklen('10.0.0.0'::inet + g * 257, 12 + g % 21), network(set_masklen('10.0.0.0'::inet + g * 257, 12 + g % 21)), 'name ' || g, ('w' || g % 9 || ' v' || g % 14)::tsvector, hstore('k' || g % 9, (g % 14)::text), date '2020-01-01' + g % 400 from generate_series(first, last) g $$;
--> CREATE FUNCTION

select fill(1, 1000);
--> -

create index on thing using gist (span);
--> CREATE INDEX

create index on thing using gist (spans);
--> CREATE INDEX

create index on thing using spgist (at);
--> CREATE INDEX

create index on thing using gist (id, at);
--> CREATE INDEX

create index on thing using gist (area);
--> CREATE INDEX

create index on thing using gist (disc);
--> CREATE INDEX

create index on thing using gist (net inet_ops);
--> CREATE INDEX

create index on thing using gist (block inet_ops);
--> CREATE INDEX

create index on thing using gist (name gist_trgm_ops);
--> CREATE INDEX

create index on thing using spgist (name);
--> CREATE INDEX

create index on thing using gist (words);
--> CREATE INDEX

create index on thing using gist (pairs);
--> CREATE INDEX

create index on thing using gist (day);
--> CREATE INDEX

select fill(1001, 2000);
--> -

insert into thing (id) values (0);
--> INSERT 0 1

update thing set span = int4range(id / 2, id / 2 + 5), at = point(id % 50 + id / 1e4, 30) where id % 13 = 1;
--> UPDATE 154

delete from thing where id % 17 = 0;
--> DELETE 118

set enable_seqscan = off;
--> SET

select count(*), sum(id) from thing where span && int4range(500, 520);
--> 51|35127

select count(*), sum(id) from thing where span @> int4range(500, 520);
--> 16|16144

select count(*), sum(id) from thing where span <@ int4range(500, 520);
--> 66|66879

select count(*), sum(id) from thing where span = int4range(500, 520);
--> 1|500

select count(*), sum(id) from thing where span << int4range(500, 520);
--> 472|131946

select count(*), sum(id) from thing where span >> int4range(500, 520);
--> 1298|1653242

select count(*), sum(id) from thing where span &< int4range(500, 520);
--> 492|143272

select count(*), sum(id) from thing where span &> int4range(500, 520);
--> 1318|1664944

select count(*), sum(id) from thing where span -|- int4range(500, 520);
--> 3|2001

select count(*), sum(id) from thing where span @> 777;
--> 35|31391

select count(*), sum(id) from thing where 777 <@ span;
--> 35|31391

select count(*), sum(id) from thing where span = 'empty';
--> 62|63334

select count(*), sum(id) from thing where span @> 'empty'::int4range;
--> 1883|1883649

select count(*), sum(id) from thing where span <@ 'empty'::int4range;
--> 62|63334

select count(*), sum(id) from thing where span && '{[1,5),[900,905)}'::int4multirange;
--> 49|40324

select count(*), sum(id) from thing where span && null;
--> 0|-

select count(*), sum(id) from thing where spans @> 100;
--> 13|752

select count(*), sum(id) from thing where spans && int4range(10, 12);
--> 4|38

select count(*), sum(id) from thing where spans <@ '{[0,200)}'::int4multirange;
--> 132|9258

select count(*), sum(id) from thing where at << point(20, 30);
--> 454|447388

select count(*), sum(id) from thing where at >> point(20, 30);
--> 1429|1436261

select count(*), sum(id) from thing where at <<| point(20, 30);
--> 633|622685

select count(*), sum(id) from thing where at |>> point(20, 30);
--> 1083|1094986

select count(*), sum(id) from thing where at ~= point(20, 30);
--> 0|-

select count(*), sum(id) from thing where at <@ box '(10,10),(30,40)';
--> 218|189330

select count(*), sum(id) from thing where at <@ circle '<(50,50),9>';
--> 56|44170

select count(*), sum(id) from thing where at <@ polygon '((0,0),(40,0),(0,40))';
--> 217|195726

select count(*), sum(id) from thing where area && box '(20,20),(26,27)';
--> 61|54212

select count(*), sum(id) from thing where area @> box '(20,20),(26,27)';
--> 0|-

select count(*), sum(id) from thing where area <@ box '(20,20),(26,27)';
--> 4|2104

select count(*), sum(id) from thing where area << box '(20,20),(26,27)';
--> 493|484517

select count(*), sum(id) from thing where area &< box '(20,20),(26,27)';
--> 720|710381

select count(*), sum(id) from thing where area >> box '(20,20),(26,27)';
--> 1045|1054504

select count(*), sum(id) from thing where area &> box '(20,20),(26,27)';
--> 1262|1270738

select count(*), sum(id) from thing where area <<| box '(20,20),(26,27)';
--> 423|414972

select count(*), sum(id) from thing where area &<| box '(20,20),(26,27)';
--> 648|639086

select count(*), sum(id) from thing where area |>> box '(20,20),(26,27)';
--> 1095|1105991

select count(*), sum(id) from thing where area |&> box '(20,20),(26,27)';
--> 1319|1328335

select count(*), sum(id) from thing where area @> point(33, 33);
--> 13|8639

select count(*), sum(id) from thing where disc && circle '<(20,20),3>';
--> 28|20395

select count(*), sum(id) from thing where net && '10.3.0.0/16';
--> 443|394436

select count(*), sum(id) from thing where net << '10.3.0.0/16';
--> 183|163182

select count(*), sum(id) from thing where net <<= '10.3.0.0/16';
--> 195|173940

select count(*), sum(id) from thing where net >> '10.3.0.0/16';
--> 248|220496

select count(*), sum(id) from thing where net >>= '10.3.0.0/16';
--> 260|231254

select count(*), sum(id) from thing where net = '10.3.0.0/16';
--> 0|-

select count(*), sum(id) from thing where block >>= '10.3.7.1';
--> 270|239447

select count(*), sum(id) from thing where name % 'name 123';
--> 1883|1883649

select count(*), sum(id) from thing where name like '%e 12%';
--> 105|118710

select count(*), sum(id) from thing where name ilike 'NAME 7_';
--> 10|745

select count(*), sum(id) from thing where '123' <% name;
--> 11|12468

select count(*), sum(id) from thing where name = 'name 77';
--> 1|77

select count(*), sum(id) from thing where words @@ 'w3 & (v5 | v6)';
--> 31|30270

select count(*), sum(id) from thing where words @@ '!w3';
--> 1674|1675464

select count(*), sum(id) from thing where pairs ? 'k3';
--> 209|208185

select count(*), sum(id) from thing where pairs @> 'k3=>4';
--> 15|16650

select count(*), sum(id) from thing where id = 77;
--> 1|77

select count(*), sum(id) from thing where id < 40 and at << point(20, 0);
--> 18|173

select count(*), sum(id) from thing where id >= 1990::int8;
--> 11|21945

select count(*), sum(id) from thing where day between '2020-02-01' and '2020-02-03';
--> 13|10015

select count(*), sum(id) from thing where span @> 5 or span @> 1500;
--> 50|52051

select id from thing order by at <-> point(20.3, 30.4) limit 5;
--> 1470
--> 820
--> 521
--> 1171
--> 1821

select id from thing where id % 50 = 0 order by point(20.3, 30.4) <-> at limit 3;
--> 200
--> 1350
--> 1450

select id from thing where id < 4 order by at <-> point(0, 0) limit 5;
--> 2
--> 3
--> 1

select area <-> point(100, 90) from thing order by 1 limit 3;
--> 38.48376280978771
--> 40.22437072223754
--> 40.85339643163099

select id, day <-> '2019-12-01' from thing order by 2, 1 limit 3;
--> 400|31
--> 800|31
--> 1200|31

select id <-> 34 from thing order by 1 limit 4;
--> 1
--> 1
--> 2
--> 2

select name from thing order by name <-> 'name 1234' limit 1;
--> name 1234

select round(('nme 123' <<-> name)::numeric, 3) from thing order by 'nme 123' <<-> name limit 2;
--> 0.375
--> 0.500

select count(*), count(t.id) from generate_series(1, 30) g left join thing t on t.span <@ int4range(g * 10, g * 10 + 9) and not isempty(t.span);
--> 54|49

select count(*) from thing t join generate_series(1, 30) g on t.span @> g * 50;
--> 996

select count(*) from generate_series(1, 30) g where exists (select from thing where area @> point(g * 3, g * 3));
--> 22

select 1::int2 <-> 5::int2, 1.5::float8 <-> -1, time '10:00' <-> '08:30', timestamp '2020-01-01' <-> '2020-03-01 10:00', interval '1 day' <-> '3 hours', 1::money <-> 3::money;
--> 4|2.5|01:30:00|60 days 10:00:00|1 day -03:00:00|$2.00

create table zone (floor int, disc circle, exclude using gist (floor with =, disc with &&));
--> CREATE TABLE

insert into zone select g % 2, circle(point(g * 3, 0), 1) from generate_series(1, 300) g;
--> INSERT 0 300

insert into zone values (0, '<(7,0),1>');
--! 23P01 conflicting key value violates exclusion constraint "zone_floor_disc_excl"
--. DETAIL: Key (floor, disc)=(0, <(7,0),1>) conflicts with existing key (floor, disc)=(0, <(6,0),1>).

insert into zone values (1, '<(6,0),1>'), (null, '<(6,0),1>');
--> INSERT 0 2

insert into zone values (1, '<(6,1),1>') on conflict do nothing;
--> INSERT 0 0

-- Also run with partitions.
create table city (name text);
--> CREATE TABLE

insert into city values ('İstanbul'), ('ΟΔΟΣ'), ('ΟΔΟΣΑ'), ('Izmir');
--> INSERT 0 4

create index on city using gist (name gist_trgm_ops);
--> CREATE INDEX

select name from city where name like 'İstanbul' or name like 'ΟΔΟΣ%' order by length(name);
--> ΟΔΟΣ
--> ΟΔΟΣΑ
--> İstanbul

select similarity('İstanbul', 'istanbul'), to_tsvector('simple', 'İstanbul ΟΔΟΣ'), 25.860000610351562::float8, 2097152.25::float4;
--> 1|'istanbul':1 'οδοσ':2|25.860000610351562|2.0971522e+06
