-- Trigger functions that are part of the system.
create table pages (id int, title text, body varchar, language regconfig, words tsvector, n int);
--> CREATE TABLE

create trigger pages_words before insert or update on pages for each row execute function tsvector_update_trigger(words, 'pg_catalog.english', title, body);
--> CREATE TRIGGER

insert into pages (id, title, body) values (1, 'The cats', 'were running'), (2, null, 'Alone'), (3, null, null);
--> INSERT 0 3

select id, words from pages order by id;
--> 1|'cat':2 'run':4
--> 2|'alon':1
--> 3|

update pages set title = 'A dog' where id = 1;
--> UPDATE 1

select id from pages where words @@ to_tsquery('english', 'dogs & run');
--> 1

drop trigger pages_words on pages;
--> DROP TRIGGER

create trigger pages_words before insert on pages for each row execute procedure tsvector_update_trigger_column(words, language, body);
--> CREATE TRIGGER

insert into pages (id, body, language) values (4, 'running', 'simple'), (5, 'running', 'english');
--> INSERT 0 2

select id, words from pages where id > 3 order by id;
--> 4|'running':1
--> 5|'run':1

create function counted() returns trigger language plpgsql as 'begin new.n := coalesce(old.n, 0) + 1; return new; end';
--> CREATE FUNCTION

create trigger a_first before update on pages for each row execute function suppress_redundant_updates_trigger();
--> CREATE TRIGGER

create trigger b_then before update on pages for each row execute function counted();
--> CREATE TRIGGER

update pages set id = id where id < 3;
--> UPDATE 0

update pages set id = id + 10 where id < 3;
--> UPDATE 2

select id, n from pages where n is not null order by id;
--> 11|1
--> 12|1

select tgname, tgfoid::regproc, pg_get_triggerdef(oid) from pg_trigger where tgrelid = 'pages'::regclass order by 1;
--> a_first|suppress_redundant_updates_trigger|CREATE TRIGGER a_first BEFORE UPDATE ON answers.pages FOR EACH ROW EXECUTE FUNCTION suppress_redundant_updates_trigger()
--> b_then|counted|CREATE TRIGGER b_then BEFORE UPDATE ON answers.pages FOR EACH ROW EXECUTE FUNCTION counted()
--> pages_words|tsvector_update_trigger_column|CREATE TRIGGER pages_words BEFORE INSERT ON answers.pages FOR EACH ROW EXECUTE FUNCTION tsvector_update_trigger_column('words', 'language', 'body')

drop trigger pages_words on pages;
--> DROP TRIGGER

create trigger wrong before insert on pages for each row execute function tsvector_update_trigger(words, 'pg_catalog.english', nothing);
--> CREATE TRIGGER

insert into pages (id) values (6);
--! 42703 column "nothing" does not exist

-- Also run with partitions.
create table respelled (j jsonb);
--> CREATE TABLE

insert into respelled values ('[1.0]');
--> INSERT 0 1

create trigger redundant before update on respelled for each row execute function suppress_redundant_updates_trigger();
--> CREATE TRIGGER

update respelled set j = '[1]';
--> UPDATE 1

update respelled set j = '[1]';
--> UPDATE 0
