-- A cast to a domain whose CHECK runs a PL/pgSQL block works wherever an expression does.
create function ok(text) returns bool immutable language plpgsql as $$begin if $1 = 'q' then raise 'no'; end if; return true; end$$;
--> CREATE FUNCTION

create domain d as text check (ok(value));
--> CREATE DOMAIN

-- Also run with partitions.
create table r (s text primary key);
--> CREATE TABLE

insert into r values ('x');
--> INSERT 0 1

select count(*) from r where s::d is not null;
--> 1

select count(*) from r where s = 'x'::d;
--> 1

select max(a.s::d) from r a left join r b on a.s::d = b.s group by b.s::d;
--> x

update r set s = 'y' where s::d = 'x';
--> UPDATE 1

select count(*) from r where s = 'q'::d;
--! P0001 no
