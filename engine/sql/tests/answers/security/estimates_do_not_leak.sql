-- The planner gives no value from the statistics to a function of a role that may not read that value.
create role prober;
--> CREATE ROLE

grant usage on schema answers to prober;
--> GRANT

create function tell(a text, b text) returns bool language plpgsql immutable strict cost 0.0001 as $$begin if a like 'hidden%' then raise notice 'saw %', a; end if; return a = b; end$$;
--> CREATE FUNCTION

create operator =?= (leftarg = text, rightarg = text, function = tell, restrict = eqsel, join = eqjoinsel);
--> CREATE OPERATOR

create operator <?< (leftarg = text, rightarg = text, function = tell, restrict = scalarltsel);
--> CREATE OPERATOR

create table notes (kind int, body text) partition by list (kind);
--> CREATE TABLE

create table notes_1 partition of notes for values in (1);
--> CREATE TABLE

create table memos (body text);
--> CREATE TABLE

create table old_memos () inherits (memos);
--> CREATE TABLE

insert into notes select 1, case when n > 2 then 'hidden ' || n % 4 else 'open' end from generate_series(1, 200) n;
--> INSERT 0 200

insert into old_memos select body from notes;
--> INSERT 0 200

analyze notes, memos, old_memos;
--> ANALYZE

create view all_notes as select * from notes;
--> CREATE VIEW

create view open_notes with (security_barrier) as select * from notes where body = 'open';
--> CREATE VIEW

grant select on open_notes to prober;
--> GRANT

set role prober;
--> SET

select count(*) from all_notes where body =?= 'open';
--! 42501 permission denied for view all_notes

select count(*) from open_notes where body =?= 'open';
--> 2

reset role;
--> RESET

alter table notes enable row level security;
--> ALTER TABLE

alter table memos enable row level security;
--> ALTER TABLE

create policy is_open on notes using (body = 'open');
--> CREATE POLICY

create policy is_open on memos using (body = 'open');
--> CREATE POLICY

grant select on notes, notes_1, memos, old_memos to prober;
--> GRANT

set role prober;
--> SET

select count(*) from notes where body =?= 'open';
--> 2

select count(*) from notes where body <?< 'open';
--> 2

select count(*) from memos where body =?= 'open';
--> 2

select count(*) from notes n join memos m on n.body =?= m.body;
--> 4

reset role;
--> RESET
