-- Conditions with constant operands, which the planner computes unless they depend on the session.

create type level as enum ('low', 'high');
--> CREATE TYPE

-- Also run with partitions.
create table notes (id int primary key, body text, code char(4), day date, levels level[], words tsvector);
--> CREATE TABLE

insert into notes values (1, 'xab', 'ab', '2024-01-31', '{low}', to_tsvector('english', 'running dogs')), (2, 'x\x6162', 'b', '2024-03-01', '{low,high}', to_tsvector('simple', 'running')), (3, 'x0.3', null, null, null, null);
--> INSERT 0 3

create index on notes (id) where day < date '2024-01-01' + 40;
--> CREATE INDEX

select id from notes where day < date '2024-01-01' + 40;
--> 1

select id from notes where day > date '2024-01-31' + interval '1 month';
--> 2

select id from notes where code = ('a' || 'b ')::char(6);
--> 1

select id from notes where levels @> array['high'::level];
--> 2

select id from notes where body = 'x' || null or not body = lower('XAB') order by id;
--> 2
--> 3

select id from notes where words @@ to_tsquery('english', 'runs');
--> 1

create text search configuration own (copy = english);
--> CREATE TEXT SEARCH CONFIGURATION

prepare search as select id from notes where words @@ to_tsquery('own', 'running');
--> PREPARE

execute search;
--> 1

alter text search configuration own alter mapping for asciiword with simple;
--> ALTER TEXT SEARCH CONFIGURATION

select id from notes where words @@ to_tsquery('own', 'running');
--> 2

select id from notes where body = 'x' || decode('6162', 'hex');
--! 42883 operator does not exist: text = bytea
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

set bytea_output = escape;
--> SET

select id from notes where body = 'x' || decode('6162', 'hex');
--! 42883 operator does not exist: text = bytea
--. HINT: No operator matches the given name and argument types. You might need to add explicit type casts.

select id from notes where body = 'x' || decode('6162', 'hex')::text;
--> 1

set extra_float_digits = 0;
--> SET

select id from notes where body = 'x' || (0.1::float8 + 0.2);
--> 3

select id from notes where body = 'x' || (to_json(0.1::float8 + 0.2))::text;
--> 3

select id from notes where id = 1 / 0;
--! 22012 division by zero

delete from notes where length(body) = 1 + 2 returning id;
--> 1

select id from notes where array[substr(body, 2)] = array[0.1::float8 + 0.2]::text[];
--> 3

select id from notes where substr(body, 2) = text(0.1::float8 + 0.2);
--> 3

select id from notes where substr(body, 2) = textin(float8out(0.1::float8 + 0.2));
--> 3

set timezone = 'Asia/Tokyo';
--> SET

select id from notes where id - 1 = extract(day from age(timestamptz '2020-03-01 01:00', timestamptz '2020-01-31 01:00'));
--> 2

-- An index computes its keys without a session, but age() depends on the time zone.
set timezone = 'Asia/Tokyo';
--> SET

create table stays as select timestamptz '2024-03-01 01:00' as began, timestamptz '2024-04-01 01:00' as ended;
--> SELECT 1

create index on stays (age(ended, began));
--> CREATE INDEX

set enable_seqscan = off;
--> SET

select count(*) from stays where age(ended, began) = '1 month';
--> 1
