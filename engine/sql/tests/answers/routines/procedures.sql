-- Also run with partitions.
create table done (n int primary key, at int);
--> CREATE TABLE

create procedure fill(upto int) language plpgsql as $$
begin
  for i in 1..upto loop
    insert into done values (i);
    if i % 2 = 0 then
      commit;
    else
      rollback;
    end if;
  end loop;
end $$;
--> CREATE PROCEDURE

call fill(5);
--> CALL

select n from done order by n;
--> 2
--> 4

do $$
declare r record;
begin
  for r in select n from done order by n loop
    update done set at = r.n * 10 where n = r.n;
    commit;
  end loop;
  insert into done values (100);
  raise exception 'too late for the rest';
end $$;
--! P0001 too late for the rest

select * from done order by n;
--> 2|20
--> 4|40

create procedure outer_one() language plpgsql as $$
begin
  insert into done values (7);
  call fill(2);
end $$;
--> CREATE PROCEDURE

call outer_one();
--! 23505 duplicate key value violates unique constraint "done_pkey"
--. DETAIL: Key (n)=(2) already exists.

delete from done where n <= 2;
--> DELETE 1

call outer_one();
--> CALL

select n from done order by n;
--> 2
--> 4

create function ends() returns int language plpgsql as $$ begin commit; return 1; end $$;
--> CREATE FUNCTION

select ends();
--! 2D000 invalid transaction termination

do $$ begin begin insert into done values (50); commit; exception when division_by_zero then null; end; end $$;
--! 2D000 cannot commit while a subtransaction is active

create procedure with_path() language plpgsql set search_path = public as $$ begin commit; end $$;
--> CREATE PROCEDURE

call with_path();
--! 2D000 invalid transaction termination

-- Also run with partitions.
create table ref (n int references done deferrable initially deferred);
--> CREATE TABLE

do $$ begin insert into ref values (1000); commit; insert into ref values (4); end $$;
--! 23503 insert or update on table "ref" violates foreign key constraint "ref_n_fkey"
--. DETAIL: Key (n)=(1000) is not present in table "done".

select * from ref;

create type mood as enum ('sad', 'ok', 'happy');
--> CREATE TYPE

select enum_range(null::mood), enum_range('ok'::mood, null), unnest(enum_range(null::mood));
--> {sad,ok,happy}|{ok,happy}|sad
--> {sad,ok,happy}|{ok,happy}|ok
--> {sad,ok,happy}|{ok,happy}|happy

-- Also run with partitions.
create table one_of (a int, b text, check (num_nonnulls(a, b) = 1));
--> CREATE TABLE

insert into one_of values (1, null);
--> INSERT 0 1

insert into one_of values (1, 'x');
--! 23514 new row for relation "one_of" violates check constraint "one_of_check"
--. DETAIL: Failing row contains (1, x).

select num_nulls(null, 1, null), cidr('192.168.1.2');
--> 2|192.168.1.2/32

select cidr('192.168.1.2/24');
--! 22P02 invalid cidr value: "192.168.1.2/24"
--. DETAIL: Value has bits set to right of mask.

select u.* from done d, lateral (select d.* limit 1) u where d.n = 4;
--> 4|40
