-- The columns of a view keep their domains.
create domain positive as int not null check (value > 0);
--> CREATE DOMAIN

create domain code as varchar(3) check (value <> 'bad');
--> CREATE DOMAIN

-- Also run with partitions.
create table stock (amount positive, label code, labels code[]);
--> CREATE TABLE

insert into stock values (1, 'a', '{b}');
--> INSERT 0 1

create view shown as select *, amount + 0 as plain, coalesce(label, label) as either from stock;
--> CREATE VIEW

create materialized view kept as select * from shown;
--> SELECT 1

create table copied as select * from shown;
--> SELECT 1

select attrelid::regclass::text, string_agg(format_type(atttypid, atttypmod), ' ' order by attnum) from pg_attribute
    where attrelid in ('shown'::regclass, 'kept'::regclass, 'copied'::regclass) and attnum > 0 group by 1 order by 1;
--> copied|positive code code[] integer code
--> kept|positive code code[] integer code
--> shown|positive code code[] integer code

do $$ declare r shown; begin select * into r from shown; r.plain := 0; r.amount := 0; end $$;
--! 23514 value for domain positive violates check constraint "positive_check"

do $$ declare r kept%rowtype; begin select * into r from shown; r.either := 'bad'; end $$;
--! 23514 value for domain code violates check constraint "code_check"

do $$ declare r copied; begin select * into r from shown; r.labels[1] := 'bad'; end $$;
--! 23514 value for domain code violates check constraint "code_check"

do $$ declare l shown.label%type; begin l := 'bad'; end $$;
--! 23514 value for domain code violates check constraint "code_check"

select '(0,a,{},1,a)'::shown;
--! 23514 value for domain positive violates check constraint "positive_check"

create or replace view shown as
    select *, amount + 0 as plain, coalesce(label, label) as either, 'x'::code as added from stock;
--> CREATE VIEW

alter domain code add constraint not_new check (value <> 'new') not valid;
--> ALTER DOMAIN

do $$ declare r shown; begin select * into r from shown; r.added := 'new'; end $$;
--! 23514 value for domain code violates check constraint "not_new"

-- An outer join may still give NULL.
create view padded as select n, amount from generate_series(2, 2) n left join stock on amount = n;
--> CREATE VIEW

select p, to_json(p) from padded p;
--> (2,)|{"n":2,"amount":null}

do $$ declare r padded; begin select * into r from padded; raise notice '%', r; end $$;
--> DO
--. NOTICE: (2,)

create function passes() returns trigger language plpgsql as
    $$ begin raise notice '% %', old, new; return new; end $$;
--> CREATE FUNCTION

create trigger passes instead of update on padded for each row execute function passes();
--> CREATE TRIGGER

update padded set n = 3;
--> UPDATE 1
--. NOTICE: (2,) (3,)
