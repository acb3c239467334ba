-- A cursor over a transition table cannot be read after the trigger function has returned.
-- Also run with partitions.
create table visits (guest text);
--> CREATE TABLE

create function open_arrivals() returns trigger language plpgsql as $$declare c refcursor := 'arrivals'; g text; begin open c for select guest from arrived order by guest; fetch c into g; raise notice 'first %', g; return null; end$$;
--> CREATE FUNCTION

create trigger opens after insert on visits referencing new table arrived execute function open_arrivals();
--> CREATE TRIGGER

begin;
--> BEGIN

insert into visits values ('ada'), ('bo'), ('cy');
--> INSERT 0 3
--. NOTICE: first ada

fetch all from arrivals;
--! 34000 cursor "arrivals" does not exist

rollback;
--> ROLLBACK
