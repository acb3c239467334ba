-- The kept data folder of format 27 has a GIN index with the texts of lexemes, and indexes that record their rules.
create table notes (id int, body text, words tsvector, written timestamptz);
insert into notes
select n, 'running note' || n, to_tsvector('simple', 'note' || n || ' ' || repeat('long', 20) || n % 2), '2025-07-01 12:00Z'
from generate_series(1, 200) n;
create index notes_words on notes using gin (words);
create index notes_stems on notes using gin (to_tsvector('russian', body));
create index notes_local on notes ((written at time zone 'America/Asuncion'));
