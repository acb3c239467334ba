create type mood as enum ('sad', 'glad');
--> CREATE TYPE

create type entry as (m mood, note text);
--> CREATE TYPE

-- Also run with partitions.
create table diary (e entry, m mood);
--> CREATE TABLE

-- Also run with partitions.
create table shelf (d diary);
--> CREATE TABLE

create type parcel as (d diary);
--> CREATE TYPE

-- Also run with partitions.
create table post (p parcel);
--> CREATE TABLE

insert into diary values (('sad', 'first'), 'glad');
--> INSERT 0 1

insert into shelf select diary from diary;
--> INSERT 0 1

insert into post select row(d)::parcel from shelf;
--> INSERT 0 1

alter type mood rename value 'sad' to 'blue';
--> ALTER TYPE

alter type mood add value 'calm';
--> ALTER TYPE

insert into diary values (('calm', 'second'), 'calm');
--> INSERT 0 1

select * from diary;
--> (blue,first)|glad
--> (calm,second)|calm

select * from shelf;
--> ("(blue,first)",glad)

select * from post;
--> ("(""(blue,first)"",glad)")

select (e).m = 'blue', (e).m::text from diary;
--> t|blue
--> f|calm

alter table diary rename m to outlook;
--> ALTER TABLE

select to_json(d) from shelf;
--> {"e":{"m":"blue","note":"first"},"outlook":"glad"}

select to_json(p) from post;
--> {"d":{"e":{"m":"blue","note":"first"},"outlook":"glad"}}

alter type entry rename attribute note to remark;
--> ALTER TYPE

select to_json(p) from post;
--> {"d":{"e":{"m":"blue","remark":"first"},"outlook":"glad"}}
