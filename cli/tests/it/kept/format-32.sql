-- Run on `sextant dev --base-port 24800 --postgres-version 15 --log-file-bytes 8388608`.
create extension anon;
create table people (id int primary key, name text, note text);
insert into people values (1, 'Ann', 'kept');
security label for anon on column people.name is 'MASKED WITH FUNCTION anon.partial(name, 1, ''*'', 0)';
-- `sextant branch create staging --masked --keep-unlabelled`.
