-- Not run in mode migrated: the format of release 0.2.0 has no place for these objects.
create extension unaccent;
--> CREATE EXTENSION

create schema words;
--> CREATE SCHEMA

create text search configuration plain (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

alter text search configuration plain alter mapping for word, hword, hword_part with unaccent, simple;
--> ALTER TEXT SEARCH CONFIGURATION

select to_tsvector('plain', 'Crème Brûlée à-côté'), plainto_tsquery('plain', 'crème'), to_tsquery('plain', 'Brûl:* & !à'), websearch_to_tsquery('plain', '"Crème Brûlée"');
--> 'a':4 'a-cote':3 'brulee':2 'cote':5 'creme':1|'creme'|'brul':* & !'a'|'creme' <-> 'brulee'

select ts_headline('plain', 'Une crème froide', to_tsquery('plain', 'creme')), to_tsvector('plain', '{"a": "Côté"}'::jsonb);
--> Une <b>crème</b> froide|'cote':1

create text search dictionary stops (template = simple, stopwords = english, accept = false);
--> CREATE TEXT SEARCH DICTIONARY

create text search dictionary words.stems (template = pg_catalog.snowball, language = 'German');
--> CREATE TEXT SEARCH DICTIONARY

create text search dictionary bare (template = unaccent, rules = 'unaccent');
--> CREATE TEXT SEARCH DICTIONARY

select ts_lexize('stops', 'The'), ts_lexize('stops', 'cat'), ts_lexize('words.stems', 'Häuser'), ts_lexize('words.stems', 'und'), ts_lexize('bare', 'Été'), ts_lexize('unaccent', 'ete'), unaccent('bare', 'Été');
--> {}|-|{haus}|{und}|{Ete}|-|Ete

create text search configuration words.mixed (parser = default);
--> CREATE TEXT SEARCH CONFIGURATION

select to_tsvector('words.mixed', 'nothing is mapped') = '';
--> t

alter text search configuration words.mixed add mapping for asciiword, word with bare, stops, words.stems;
--> ALTER TEXT SEARCH CONFIGURATION

alter text search configuration words.mixed add mapping for uint with stops;
--> ALTER TEXT SEARCH CONFIGURATION

select to_tsvector('words.mixed', 'The Häuser 12 of thé Katzen'), phraseto_tsquery('words.mixed', 'Häuser of Katzen');
--> 'haus':2 'katz':5|'haus' <2> 'katz'

select * from ts_debug('words.mixed', 'The Häuser 12 katzen');
--> asciiword|Word, all ASCII|The|{bare,stops,words.stems}|stops|{}
--> blank|Space symbols| |{}|-|-
--> word|Word, all letters|Häuser|{bare,stops,words.stems}|bare|{Hauser}
--> blank|Space symbols| |{}|-|-
--> uint|Unsigned integer|12|{stops}|stops|-
--> blank|Space symbols| |{}|-|-
--> asciiword|Word, all ASCII|katzen|{bare,stops,words.stems}|words.stems|{katz}

alter text search dictionary stops (accept, stopwords = 'french');
--> ALTER TEXT SEARCH DICTIONARY

select to_tsvector('words.mixed', 'The Häuser 12 le Katzen');
--> '12':3 'hauser':2 'katzen':5 'the':1

alter text search dictionary stops (accept = 0);
--> ALTER TEXT SEARCH DICTIONARY

alter text search configuration words.mixed alter mapping for word replace words.stems with english_stem;
--> ALTER TEXT SEARCH CONFIGURATION

alter text search configuration words.mixed alter mapping replace bare with unaccent;
--> ALTER TEXT SEARCH CONFIGURATION

alter text search configuration words.mixed drop mapping for uint;
--> ALTER TEXT SEARCH CONFIGURATION

alter text search configuration words.mixed drop mapping for uint;
--! 42704 mapping for token type "uint" does not exist

alter text search configuration words.mixed drop mapping if exists for uint, email;
--> ALTER TEXT SEARCH CONFIGURATION
--. NOTICE: mapping for token type "uint" does not exist, skipping
--. NOTICE: mapping for token type "email" does not exist, skipping

select alias, mapseqno, mapdict::regdictionary from pg_ts_config_map join ts_token_type(3722) on tokid = maptokentype where mapcfg = 'words.mixed'::regconfig order by 1, 2;
--> asciiword|1|unaccent
--> asciiword|2|stops
--> asciiword|3|words.stems
--> word|1|unaccent
--> word|2|stops
--> word|3|english_stem

select dictname, dictnamespace::regnamespace, tmplname, dictinitoption, pg_ts_dict_is_visible(d.oid) from pg_ts_dict d join pg_ts_template t on t.oid = dicttemplate where dictnamespace <> 11 or dictname in ('simple', 'french_stem') order by 1;
--> bare|answers|unaccent|rules = 'unaccent'|t
--> french_stem|pg_catalog|snowball|language = 'french', stopwords = 'french'|t
--> simple|pg_catalog|simple|-|t
--> stems|words|snowball|language = 'German'|f
--> stops|answers|simple|stopwords = 'french', accept = 0|t
--> unaccent|answers|unaccent|rules = 'unaccent'|t

select pg_describe_object(refclassid, refobjid, 0), deptype from pg_depend where classid = 'pg_ts_config'::regclass and objid = 'words.mixed'::regconfig and refobjid not in (select oid from pg_ts_dict where dictnamespace = 11) order by 1;
--> schema words|n
--> text search dictionary stops|n
--> text search dictionary unaccent|n
--> text search dictionary words.stems|n

create text search configuration bad (copy = missing);
--! 42704 text search configuration "missing" does not exist

create text search configuration bad (copy = simple, parser = default);
--! 42601 cannot specify both PARSER and COPY options

create text search configuration bad (parser = other);
--! 42704 text search parser "other" does not exist

create text search configuration bad (size = 1);
--! 42601 text search configuration parameter "size" not recognized

do $$ begin create text search configuration plain (copy = simple); exception when unique_violation then raise notice 'exists'; end $$;
--> DO
--. NOTICE: exists

do $$ begin alter text search configuration plain add mapping for word with simple; exception when unique_violation then raise notice 'mapped'; end $$;
--> DO
--. NOTICE: mapped

create text search dictionary bad (language = english);
--! 42P17 text search template is required

create text search dictionary bad (template = missing);
--! 42704 text search template "missing" does not exist

create text search dictionary bad (template = snowball);
--! 22023 missing Language parameter

create text search dictionary bad (template = snowball, language = klingon);
--! 42704 no Snowball stemmer available for language "klingon" and encoding "UTF8"

create text search dictionary bad (template = simple, language = english);
--! 22023 unrecognized simple dictionary parameter: "language"

create text search dictionary bad (template = simple, accept = maybe);
--! 42601 accept requires a Boolean value

create text search dictionary bad (template = simple, accept = true, accept = false);
--! 22023 multiple Accept parameters

alter text search dictionary words.stems (language);
--! 22023 missing Language parameter

alter text search configuration plain add mapping for nothing with simple;
--! 22023 token type "nothing" does not exist

alter text search configuration plain alter mapping for word with missing;
--! 42704 text search dictionary "missing" does not exist

drop text search configuration missing;
--! 42704 text search configuration "missing" does not exist

drop text search dictionary if exists missing;
--> DROP TEXT SEARCH DICTIONARY
--. NOTICE: text search dictionary "missing" does not exist, skipping

drop text search dictionary unaccent;
--! 2BP01 cannot drop text search dictionary unaccent because extension unaccent requires it
--. HINT: You can drop extension unaccent instead.

create table songs (id int primary key, title text, language regconfig default 'plain', words tsvector generated always as (to_tsvector('plain', title)) stored, kept tsvector);
--> CREATE TABLE

create index songs_title on songs using gin (to_tsvector('plain', title));
--> CREATE INDEX

create index songs_language on songs using gin (to_tsvector(language, title));
--> CREATE INDEX

create function lexemes(text) returns tsvector language sql immutable return to_tsvector('words.mixed', $1);
--> CREATE FUNCTION

create index songs_lexemes on songs using gin (lexemes(title));
--> CREATE INDEX

create trigger songs_kept before insert or update on songs for each row execute function tsvector_update_trigger(kept, 'words.mixed', title);
--> CREATE TRIGGER

create view summer as select id from songs where to_tsvector('plain', title) @@ to_tsquery('plain', 'été');
--> CREATE VIEW

insert into songs (id, title) values (1, 'Été indien'), (2, 'Des Häuser'), (3, 'Un ete froid');
--> INSERT 0 3

create text search configuration later (copy = english);
--> CREATE TEXT SEARCH CONFIGURATION

insert into songs (id, title, language) values (4, 'Running cats', 'later');
--> INSERT 0 1

select * from songs order by id;
--> 1|Été indien|plain|'ete':1 'indien':2|'ete':1 'indi':2
--> 2|Des Häuser|plain|'des':1 'hauser':2|'hauser':2
--> 3|Un ete froid|plain|'ete':2 'froid':3 'un':1|'ete':2 'froid':3
--> 4|Running cats|later|'cats':2 'running':1|'cat':2 'running':1

set enable_seqscan = off;
--> SET

select * from summer order by id;
--> 1
--> 3

select id from songs where to_tsvector(language, title) @@ 'cat';
--> 4

select id from songs where lexemes(title) @@ 'hauser';
--> 2

prepare search as select to_tsvector('plain', 'Été');
--> PREPARE

execute search;
--> 'ete':1

alter text search configuration plain rename to later;
--! 42710 text search configuration "later" already exists in schema "answers"

alter text search configuration plain rename to "Plain Words";
--> ALTER TEXT SEARCH CONFIGURATION

alter text search configuration "Plain Words" set schema words;
--> ALTER TEXT SEARCH CONFIGURATION

execute search;
--> 'ete':1

select pg_get_indexdef('songs_title'::regclass), pg_get_viewdef('summer');
--> CREATE INDEX songs_title ON answers.songs USING gin (to_tsvector('words."Plain Words"'::regconfig, title))| SELECT songs.id
-->    FROM songs
-->   WHERE (to_tsvector('words."Plain Words"'::regconfig, songs.title) @@ to_tsquery('words."Plain Words"'::regconfig, 'été'::text));

select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'songs'::regclass order by adnum;
--> 'words."Plain Words"'::regconfig
--> to_tsvector('words."Plain Words"'::regconfig, title)

update songs set title = 'Fin d''été' where id = 2;
--> UPDATE 1

delete from songs where id = 3;
--> DELETE 1

vacuum songs;
--> VACUUM

select * from summer order by id;
--> 1
--> 2

begin;
--> BEGIN

alter text search configuration words."Plain Words" alter mapping for word with simple;
--> ALTER TEXT SEARCH CONFIGURATION

reindex index songs_title;
--> REINDEX

select id from songs where to_tsvector('words."Plain Words"', title) @@ 'été' order by id;
--> 1
--> 2

rollback;
--> ROLLBACK

select id from songs where to_tsvector('words."Plain Words"', title) @@ 'ete' order by id;
--> 1
--> 2

alter text search configuration later alter mapping for asciiword with simple;
--> ALTER TEXT SEARCH CONFIGURATION

reindex table songs;
--> REINDEX

select id from songs where to_tsvector(language, title) @@ 'cats';
--> 4

reset enable_seqscan;
--> RESET

set default_text_search_config = later;
--> SET

select current_setting('default_text_search_config'), get_current_ts_config(), to_tsvector('The cats'), 'The cats' @@ 'the';
--> answers.later|later|'cats':2 'the':1|t

set default_text_search_config = missing;
--! 22023 invalid value for parameter "default_text_search_config": "missing"

reset default_text_search_config;
--> RESET

comment on text search configuration later is 'no stems';
--> COMMENT

comment on text search dictionary stops is 'French';
--> COMMENT

select obj_description('later'::regconfig, 'pg_ts_config'), obj_description('stops'::regdictionary, 'pg_ts_dict'), obj_description('english'::regconfig, 'pg_ts_config') like '%english%';
--> no stems|French|t

create text search dictionary doomed (template = unaccent, rules = unaccent);
--> CREATE TEXT SEARCH DICTIONARY

create text search configuration doomed (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

alter text search configuration doomed alter mapping for word with doomed, simple;
--> ALTER TEXT SEARCH CONFIGURATION

-- Also run with partitions.
create table notes (body text, language regconfig default 'doomed');
--> CREATE TABLE

create index notes_body on notes using gin (to_tsvector('doomed', body));
--> CREATE INDEX

create view note_words as select ts_lexize('doomed', body) from notes;
--> CREATE VIEW

drop text search configuration doomed;
--! 2BP01 cannot drop text search configuration doomed because other objects depend on it
--. DETAIL: default value for column language of table notes depends on text search configuration doomed
--. DETAIL: index notes_body depends on text search configuration doomed
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop text search dictionary doomed;
--! 2BP01 cannot drop text search dictionary doomed because other objects depend on it
--. DETAIL: text search configuration doomed depends on text search dictionary doomed
--. DETAIL: default value for column language of table notes depends on text search configuration doomed
--. DETAIL: index notes_body depends on text search configuration doomed
--. DETAIL: view note_words depends on text search dictionary doomed
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop text search dictionary doomed cascade;
--> DROP TEXT SEARCH DICTIONARY
--. NOTICE: drop cascades to 4 other objects
--. DETAIL: drop cascades to text search configuration doomed
--. DETAIL: drop cascades to default value for column language of table notes
--. DETAIL: drop cascades to index notes_body
--. DETAIL: drop cascades to view note_words

select count(*) from pg_ts_config where cfgname = 'doomed';
--> 0

do $$ begin drop extension unaccent; exception when dependent_objects_still_exist then raise notice 'in use'; end $$;
--> DO
--. NOTICE: in use

create schema passing;
--> CREATE SCHEMA

create text search dictionary passing.one (template = simple);
--> CREATE TEXT SEARCH DICTIONARY

drop schema passing;
--! 2BP01 cannot drop schema passing because other objects depend on it
--. DETAIL: text search dictionary passing.one depends on schema passing
--. HINT: Use DROP ... CASCADE to drop the dependent objects too.

drop schema passing cascade;
--> DROP SCHEMA
--. NOTICE: drop cascades to text search dictionary passing.one

create role search_maker;
--> CREATE ROLE

grant usage, create on schema answers to search_maker;
--> GRANT

set role search_maker;
--> SET

create text search configuration own (copy = later);
--> CREATE TEXT SEARCH CONFIGURATION

create text search configuration words.own (copy = later);
--! 42501 permission denied for schema words

create text search configuration hidden (copy = words.mixed);
--! 42501 permission denied for schema words

alter text search configuration later drop mapping for word;
--! 42501 must be owner of text search configuration later

alter text search dictionary stops rename to mine;
--! 42501 must be owner of text search dictionary stops

comment on text search dictionary stops is 'mine';
--! 42501 must be owner of text search dictionary stops

drop text search configuration later;
--! 42501 must be owner of text search configuration later

reset role;
--> RESET

alter text search dictionary bare owner to search_maker;
--> ALTER TEXT SEARCH DICTIONARY

select cfgowner::regrole, dictowner::regrole from pg_ts_config, pg_ts_dict where cfgname = 'own' and dictname = 'bare';
--> search_maker|search_maker

drop role search_maker;
--! 2BP01 role "search_maker" cannot be dropped because some objects depend on it
--. DETAIL: privileges for schema answers
--. DETAIL: owner of text search dictionary bare
--. DETAIL: owner of text search configuration own

drop owned by search_maker;
--> DROP OWNED

drop role search_maker;
--> DROP ROLE

select cfgname from pg_ts_config where cfgnamespace <> 11 order by 1;
--> Plain Words
--> later
--> mixed

create text search configuration english (copy = simple);
--> CREATE TEXT SEARCH CONFIGURATION

select to_tsvector('english', 'the runs');
--> 'run':2

set search_path = answers, pg_catalog;
--> SET

select to_tsvector('english', 'the runs'), 'pg_catalog.english'::regconfig;
--> 'runs':2 'the':1|pg_catalog.english

select to_tsvector('french', 'les ils la'), to_tsvector('german', 'dass unse und'), to_tsvector('hungarian', 'első ők'), to_tsvector('portuguese', 'ser de'), to_tsvector('spanish', 'vosostros');
--> 'il':2 'le':1|'dass':1||'ser':1|
