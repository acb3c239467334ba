-- char(n) and varchar are compared without the blanks that fill char(n) up; with text they are text.
-- Also run with partitions.
create table codes (code char(5) primary key, note text);
--> CREATE TABLE

-- Also run with partitions.
create table uses (id int primary key, code varchar(5), free text, fixed char(8));
--> CREATE TABLE

insert into codes values ('a', 'one'), ('ab', 'two'), ('abc  ', 'three');
--> INSERT 0 3

insert into uses values (1, 'a', 'a', 'a'), (2, 'ab', 'ab', 'ab'), (3, 'abc', 'abc', 'abc'), (4, 'a ', 'a ', 'a ');
--> INSERT 0 4

select u.id, c.note from uses u join codes c on c.code = u.code order by 1, 2;
--> 1|one
--> 2|two
--> 3|three
--> 4|one

select u.id, c.note from uses u join codes c on u.free = c.code order by 1, 2;
--> 1|one
--> 2|two
--> 3|three

select u.id, c.note from uses u join codes c on u.fixed = c.code order by 1, 2;
--> 1|one
--> 2|two
--> 3|three
--> 4|one

select u.id, c.note from uses u left join codes c using (code) order by 1, 2;
--> 1|one
--> 2|two
--> 3|three
--> 4|one

select id from uses u where exists (select 1 from codes c where c.code = u.free) order by 1;
--> 1
--> 2
--> 3

select id from uses where fixed in (select code from codes) order by 1;
--> 1
--> 2
--> 3
--> 4

select code = 'a', code = 'a  ', code = 'a'::text, code = 'a '::varchar, code = 'a '::text, code || '.', length(code) from codes where note = 'one';
--> t|t|t|t|f|a.|1

select count(distinct fixed), count(distinct free), min(fixed) = 'a', max(code) = 'abc' from uses left join codes using (code);
--> 3|4|t|t

select 'a '::char(2) in ('a', 'b'), 'a '::text in ('a', 'b'), 'a '::char(2) between 'a' and 'a', 'a '::char(2) like 'a', 'a '::char(2) < 'a'::char(5);
--> t|f|t|f|f

-- Also run with partitions.
create table parts (id int primary key, code char(8) references codes on delete cascade);
--> CREATE TABLE

insert into parts values (1, 'a'), (2, 'ab   ');
--> INSERT 0 2

insert into parts values (3, 'zz');
--! 23503 insert or update on table "parts" violates foreign key constraint "parts_code_fkey"
--. DETAIL: Key (code)=(zz      ) is not present in table "codes".

-- Also run with partitions.
create table texts (id int primary key, code varchar(9) references codes);
--> CREATE TABLE

insert into texts values (1, 'abc'), (2, 'ab ');
--> INSERT 0 2

delete from codes where code = 'ab';
--! 23503 update or delete on table "codes" violates foreign key constraint "texts_code_fkey" on table "texts"
--. DETAIL: Key (code)=(ab   ) is still referenced from table "texts".

delete from codes using uses where codes.code = uses.code and uses.id = 1;
--> DELETE 1

select * from parts order by 1;
--> 2|ab      

update codes set note = 'new' from uses where codes.code = uses.free and uses.id = 3;
--> UPDATE 1

select code, note from codes order by 1;
--> ab   |two
--> abc  |new

delete from uses where code in (select code from codes);
--> DELETE 2

select id from uses order by 1;
--> 1
--> 4

-- The first of equal values wins.
select octet_length(max(x)), octet_length(min(x)) from (values ('a'::bpchar), ('a ')) v (x);
--> 1|1
