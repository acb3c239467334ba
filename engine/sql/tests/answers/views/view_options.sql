create table base (a int primary key, b text default 'Unspecified');
--> CREATE TABLE

insert into base select i, 'Row ' || i from generate_series(-2, 2) g(i);
--> INSERT 0 5

create view rw1 as select * from base where a < 3 with local check option;
--> CREATE VIEW

insert into rw1 values (2000, 'no');
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (2000, no).

insert into rw1 values (-3, 'Row -3');
--> INSERT 0 1

update rw1 set a = a + 10 where a = 2;
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (12, Row 2).

update rw1 set a = -4 where a = -3;
--> UPDATE 1

select * from rw1 order by a;
--> -4|Row -3
--> -2|Row -2
--> -1|Row -1
--> 0|Row 0
--> 1|Row 1
--> 2|Row 2

select reloptions from pg_class where relname = 'rw1';
--> {check_option=local}

select check_option, is_updatable, is_insertable_into from information_schema.views where table_name = 'rw1';
--> LOCAL|YES|YES

create view rw2 as select * from rw1 where a > 0 with check option;
--> CREATE VIEW

insert into rw2 values (-5);
--! 44000 new row violates check option for view "rw2"
--. DETAIL: Failing row contains (-5, Unspecified).

insert into rw2 values (5);
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (5, Unspecified).

insert into rw2 values (0);
--! 23505 duplicate key value violates unique constraint "base_pkey"
--. DETAIL: Key (a)=(0) already exists.

select reloptions from pg_class where relname = 'rw2';
--> {check_option=cascaded}

create or replace view rw2 as select * from rw1 where a > 0 with local check option;
--> CREATE VIEW

insert into rw2 values (-10);
--! 44000 new row violates check option for view "rw2"
--. DETAIL: Failing row contains (-10, Unspecified).

insert into rw2 values (20);
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (20, Unspecified).

alter view rw1 set (check_option = here);
--! 22023 invalid value for enum option "check_option": here
--. DETAIL: Valid values are "local" and "cascaded".

alter view rw1 set (check_option = local);
--> ALTER VIEW

insert into rw2 values (-20);
--! 44000 new row violates check option for view "rw2"
--. DETAIL: Failing row contains (-20, Unspecified).

insert into rw2 values (30);
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (30, Unspecified).

alter view rw2 reset (check_option);
--> ALTER VIEW

insert into rw2 values (30);
--! 44000 new row violates check option for view "rw1"
--. DETAIL: Failing row contains (30, Unspecified).

insert into rw2 values (-21);
--> INSERT 0 1

select * from rw2 order by a;
--> 1|Row 1
--> 2|Row 2

create view sums as select a, sum(a) over () as s from base with check option;
--! 0A000 WITH CHECK OPTION is supported only on automatically updatable views
--. HINT: Views that return window functions are not automatically updatable.

create view counts as select count(*) from base with local check option;
--! 0A000 WITH CHECK OPTION is supported only on automatically updatable views
--. HINT: Views that return aggregate functions are not automatically updatable.

create view barrier with (security_barrier) as select a from base;
--> CREATE VIEW

create view invoker with (security_barrier = false, security_invoker = true) as select a from base;
--> CREATE VIEW

create view wrong with (fillfactor = 3) as select a from base;
--! 22023 unrecognized parameter "fillfactor"

create view wrong with (security_barrier = perhaps) as select a from base;
--! 22023 invalid value for boolean option "security_barrier": perhaps

select relname, reloptions from pg_class where relname in ('barrier', 'invoker') order by 1;
--> barrier|{security_barrier=true}
--> invoker|{security_barrier=false,security_invoker=true}

alter view barrier set (security_barrier = false);
--> ALTER VIEW

alter view barrier reset (security_barrier);
--> ALTER VIEW

select relname, reloptions from pg_class where relname = 'barrier';
--> barrier|-

-- Also run with partitions.
create table seen (a int);
--> CREATE TABLE

insert into seen values (1), (2);
--> INSERT 0 2

create view ref as select * from base where exists (select from seen where seen.a = base.a) with check option;
--> CREATE VIEW

insert into ref values (7);
--! 44000 new row violates check option for view "ref"
--. DETAIL: Failing row contains (7, Unspecified).

update ref set b = 'seen' where a = 1;
--> UPDATE 1

update ref set a = 8 where a = 1;
--! 44000 new row violates check option for view "ref"
--. DETAIL: Failing row contains (8, seen).

insert into ref values (1, 'x') on conflict (a) do update set a = 9;
--! 44000 new row violates check option for view "ref"
--. DETAIL: Failing row contains (9, seen).

select * from ref order by a;
--> 1|seen
--> 2|Row 2

create table parts (a int, b text) partition by range (a);
--> CREATE TABLE

-- Also run with partitions.
create table parts_1 (b text, a int);
--> CREATE TABLE

alter table parts attach partition parts_1 for values from (0) to (10);
--> ALTER TABLE

create table parts_2 partition of parts for values from (10) to (20);
--> CREATE TABLE

create view some_parts as select b, a from parts where a <> 5 with check option;
--> CREATE VIEW

insert into some_parts values ('x', 4), ('y', 11);
--> INSERT 0 2

insert into some_parts values ('x', 5);
--! 44000 new row violates check option for view "some_parts"
--. DETAIL: Failing row contains (5, x).

update some_parts set a = 5 where a = 11;
--! 44000 new row violates check option for view "some_parts"
--. DETAIL: Failing row contains (5, y).

select * from some_parts order by a;
--> x|4
--> y|11

create recursive view numbers (n) as values (1) union all select n + 1 from numbers where n < 5;
--> CREATE VIEW

select sum(n) from numbers;
--> 15

select * from rw1 where a = 1 for update;
--> 1|seen

select * from rw2 where a = 1 for no key update nowait;
--> 1|seen

select r.a, s.a from rw2 r join seen s on s.a = r.a where s.a = 1 for update of r;
--> 1|1

select * from (select a from base where a > 0) s where a = 1 for share;
--> 1

select * from counts for update;
--! 42P01 relation "counts" does not exist

-- A view's column has a default of its own, which INSERT gives instead of the table's.
-- Also run with partitions.
create table shelf (a int primary key, b text default 'of the table', c int default 5);
--> CREATE TABLE

create view books as select a, b, c + 1 as more from shelf;
--> CREATE VIEW

alter view books alter column b set default 'of the view';
--> ALTER VIEW

insert into books (a) values (1);
--> INSERT 0 1

insert into books (a, b) values (2, default), (3, 'given');
--> INSERT 0 2

insert into shelf (a) values (4);
--> INSERT 0 1

select a, b from shelf order by a;
--> 1|of the view
--> 2|of the view
--> 3|given
--> 4|of the table

create view few_books as select a, b from books where a < 100;
--> CREATE VIEW

insert into few_books (a) values (5) returning b;
--> of the view

alter view few_books alter column b set default 'of the outer view';
--> ALTER VIEW

insert into few_books (a) values (6) returning b;
--> of the outer view

create or replace view books as select a, b, c + 2 as more from shelf;
--> CREATE VIEW

alter view books alter column nope set default 1;
--! 42703 column "nope" of relation "books" does not exist

alter view books alter column b drop default;
--> ALTER VIEW

insert into books (a) values (7);
--> INSERT 0 1

select b from shelf where a = 7;
--> of the table

create function put_book() returns trigger language plpgsql as $$
begin
    insert into shelf values (new.a, coalesce(new.b, 'nothing'), 1);
    return new;
end $$;
--> CREATE FUNCTION

create trigger put_book instead of insert on few_books for each row execute function put_book();
--> CREATE TRIGGER

insert into few_books (a) values (8);
--> INSERT 0 1

insert into few_books values (9, default);
--> INSERT 0 1

select a, b from shelf where a > 7 order by a;
--> 8|of the outer view
--> 9|of the outer view

select table_name, is_updatable, is_insertable_into, is_trigger_insertable_into, is_trigger_updatable from information_schema.views where table_name in ('books', 'few_books') order by 1;
--> books|YES|YES|NO|NO
--> few_books|YES|YES|YES|NO

select column_name, is_updatable from information_schema.columns where table_schema = 'answers' and table_name = 'books' order by ordinal_position;
--> a|YES
--> b|YES
--> more|NO

begin;
--> BEGIN

lock table few_books in access exclusive mode;
--> LOCK TABLE

commit;
--> COMMIT

create view with_places as select ctid is not null as there, a from shelf;
--> CREATE VIEW

select bool_and(there) from with_places;
--> t

drop table shelf cascade;
--> DROP TABLE
--. NOTICE: drop cascades to 3 other objects
--. DETAIL: drop cascades to view books
--. DETAIL: drop cascades to view few_books
--. DETAIL: drop cascades to view with_places

-- Also run with partitions.
create table secret (owner int, word int);
--> CREATE TABLE

insert into secret values (1, 1), (2, 2);
--> INSERT 0 2

-- Also run with partitions.
create table allowed (owner int, least int);
--> CREATE TABLE

insert into allowed values (1, 0);
--> INSERT 0 1

create view joined with (security_barrier) as select word from secret join allowed using (owner);
--> CREATE VIEW

create view asked with (security_barrier) as select word from secret where (select count(*) from allowed where allowed.owner <= secret.owner and least + 2 > secret.owner) > 0;
--> CREATE VIEW

select * from joined where 1 / (word - 2) < 0;
--> 1

select * from asked where 1 / (word - 2) < 0;
--> 1

select * from asked, allowed where 1 / (word - 2) < 0 and word = 1;
--> 1|1|0

update asked set word = word where 1 / (word - 2) < 0 returning word;
--> 1

delete from asked using allowed where 1 / (word - 2) < 0 returning word;
--> 1
