create table slot (id int, span int4range, exclude using gist (span with -|-) deferrable initially deferred);
--> CREATE TABLE

do $$ begin insert into slot values (1, '[1,10)'), (2, '[10,15)'); delete from slot where id = 2; end $$;
--> DO

do $$ begin insert into slot values (2, '[10,15)'); update slot set span = '[11,15)' where id = 2; end $$;
--> DO

do $$ begin insert into slot values (3, '[15,20)'); update slot set id = 4 where id = 3; end $$;
--! 23P01 conflicting key value violates exclusion constraint "slot_span_excl"
--. DETAIL: Key (span)=([15,20)) conflicts with existing key (span)=([11,15)).

do $$ begin insert into slot values (3, '[15,20)'), (4, '[15,20)'); delete from slot where id = 3; end $$;
--! 23P01 conflicting key value violates exclusion constraint "slot_span_excl"
--. DETAIL: Key (span)=([15,20)) conflicts with existing key (span)=([11,15)).

do $$ begin insert into slot values (3, '[15,20)'); delete from slot where id = 2; end $$;
--> DO

select * from slot order by id;
--> 1|[1,10)
--> 3|[15,20)

create table live (span int4range, is_on bool, exclude using gist (span with -|-) where (is_on) deferrable initially deferred);
--> CREATE TABLE

do $$ begin insert into live values ('[1,2)', true), ('[2,3)', true); update live set is_on = false where span = '[2,3)'; end $$;
--> DO

update live set is_on = true;
--! 23P01 conflicting key value violates exclusion constraint "live_span_excl"
--. DETAIL: Key (span)=([2,3)) conflicts with existing key (span)=([1,2)).

create table booked (id int, span int4range, exclude using gist (span with &&) deferrable initially deferred);
--> CREATE TABLE

insert into booked values (1, '[1,10)'), (2, '[20,30)');
--> INSERT 0 2

do $$ begin insert into booked values (3, '[2,3)'), (4, '[5,6)'); delete from booked where id = 3; end $$;
--! 23P01 conflicting key value violates exclusion constraint "booked_span_excl"
--. DETAIL: Key (span)=([5,6)) conflicts with existing key (span)=([1,10)).

do $$ begin insert into booked values (3, '[1,10)'); delete from booked where id = 3; end $$;
--> DO

alter table booked alter span type int4range using int4range(1, 5);
--! 23P01 could not create exclusion constraint "booked_span_excl"
--. DETAIL: Key (span)=([1,5)) conflicts with key (span)=([1,5)).

select * from booked order by id;
--> 1|[1,10)
--> 2|[20,30)

-- Only a row that conflicts keeps DDL from changing its table.
create table visit (id int, span int4range, exclude using gist (span with &&) deferrable initially deferred);
--> CREATE TABLE

do $$ begin insert into visit values (1, '[1,5)'); alter table visit add note text; insert into visit values (2, '[5,9)'); truncate visit; insert into visit values (3, '[1,5)'); end $$;
--> DO

do $$ begin insert into visit values (4, '[2,3)'); alter table visit drop note; end $$;
--! 55006 cannot ALTER TABLE "visit" because it has pending trigger events

select * from visit;
--> 3|[1,5)|-
