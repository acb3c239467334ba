-- Which migrations read the rows of a table or replace its storage. Each case is rolled back.
create function work_done() returns text language plpgsql as $$
begin
    perform pg_stat_clear_snapshot();
    return (select sum(seq_tup_read) from pg_stat_user_tables where relname like 't%' and schemaname = current_schema) || ' '
        || (select coalesce(sum(seq_tup_read), 0) from pg_stat_xact_user_tables where relname like 't%' and schemaname = current_schema) || ' '
        || (select sum(relfilenode::bigint) from pg_class where relname like 't%' and relnamespace = current_schema::regnamespace);
end $$;
--> CREATE FUNCTION

create function migrate(setup text, migration text) returns text language plpgsql as $$
declare before text;
begin
    execute setup;
    before := work_done();
    execute migration;
    raise '%', case when work_done() = before then 'reads nothing' else 'reads rows' end;
exception when others then
    return sqlerrm;
end $$;
--> CREATE FUNCTION

create function attach(columns text, value text, key text, bound text) returns text language sql as $$
    select migrate(format('create table t (gone int, %s); alter table t drop gone; insert into t values (%s);
            create table p (like t) partition by %s', columns, value, key), 'alter table p attach partition t ' || bound)
$$;
--> CREATE FUNCTION

create function beside_default(columns text, value text, key text, bound text) returns text language sql as $$
    select migrate(format('create table t (%s); insert into t values (%s); create table p (like t) partition by %s;
            alter table p attach partition t default', columns, value, key), 'create table n partition of p ' || bound)
$$;
--> CREATE FUNCTION

create function retype(old text, value text, new text) returns text language sql as $$
    select migrate(format('create table t (a %s primary key, b %1$s references t); insert into t values (%L, %2$L)', old, value),
        format('alter table t alter a type %s, alter b type %1$s', new))
$$;
--> CREATE FUNCTION

create type mood as enum ('bad', 'fair', 'good');
--> CREATE TYPE

create domain plain as varchar(9);
--> CREATE DOMAIN

create domain short as text check (length(value) < 5);
--> CREATE DOMAIN

select attach('a int not null check (a >= 0 and a < 10)', '1', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a int check (a >= 0 and a < 10)', '1', 'range (a)', 'for values from (0) to (10)');
--> reads rows

select attach('a int check (a >= 0 and a < 10)', 'null', 'range (a)', 'for values from (0) to (10)');
--> partition constraint of relation "t" is violated by some row

select attach('a int check (a is not null) check (0 <= a) check (not a >= 10)', '1', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a int not null check (a between 0 and 10)', '10', 'range (a)', 'for values from (0) to (10)');
--> partition constraint of relation "t" is violated by some row

select attach('a bigint not null check (a between 2 and 9)', '2', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a smallint not null check (a in (1, 2))', '1', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a numeric(5, 1) not null check (a >= 0 and a < 9.5)', '1', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a float8 not null check (a >= 0 and a < 10)', '1', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select attach('a int not null check (a in (1, null))', '11', 'range (a)', 'for values from (0) to (10)');
--> partition constraint of relation "t" is violated by some row

select attach('a int not null, b int, check (a = 1 or b = 1)', '11, null', 'range (a)', 'for values from (0) to (10)');
--> partition constraint of relation "t" is violated by some row

select attach('a int not null check (a < 10)', '1', 'range (a)', 'for values from (minvalue) to (10)');
--> reads nothing

select attach('a int not null', '1', 'range (a)', 'for values from (minvalue) to (maxvalue)');
--> reads nothing

select attach('a int', '1', 'range (a)', 'default');
--> reads nothing

select attach($$a date not null check (a >= date '2024-01-01' and a < '2024-02-01')$$, $$'2024-01-05'$$, 'range (a)', $$for values from ('2024-01-01') to ('2024-02-01')$$);
--> reads nothing

select attach($$a timestamptz not null check (a >= '2024-01-01' and a < '2024-02-01'::timestamptz)$$, $$'2024-01-05'$$, 'range (a)', $$for values from ('2024-01-01') to ('2024-02-01')$$);
--> reads nothing

select attach($$a timestamp(3) not null check (a >= date '2024-01-01' and a < date '2024-01-01' + interval '1 month')$$, $$'2024-01-05'$$, 'range (a)', $$for values from ('2024-01-01') to ('2024-02-01')$$);
--> reads nothing

select attach($$a date not null check (a >= date '2024-01-01' and a < date '2024-01-01' + interval '1 month')$$, $$'2024-01-05'$$, 'range (a)', $$for values from ('2024-01-01') to ('2024-02-01')$$);
--> reads nothing

select attach('a int not null, b int not null, check (a = 1 and b >= 0 and b < 10)', '1, 1', 'range (a, b)', 'for values from (1, 0) to (1, 10)');
--> reads nothing

select attach('a int not null, b int not null, check (a >= 1 and a <= 2 and b >= 0)', '2, 10', 'range (a, b)', 'for values from (1, 0) to (2, 10)');
--> partition constraint of relation "t" is violated by some row

select attach($$a varchar(5) not null check (a in ('x', 'y'))$$, $$'x'$$, 'list (a)', $$for values in ('z', 'y', 'x')$$);
--> reads nothing

select attach($$a varchar(5) not null check (a::text = any (array['x'::varchar, 'y'::varchar]::text[]))$$, $$'x'$$, 'list (a)', $$for values in ('y', 'x')$$);
--> reads nothing

select attach($$a char(2) not null check (a = 'x')$$, $$'x'$$, 'list (a)', $$for values in ('x')$$);
--> reads nothing

select attach($$a text check (a = 'x')$$, $$'x'$$, 'list (a)', $$for values in ('x', null)$$);
--> reads nothing

select attach($$a text check (a = 'x')$$, 'null', 'list (a)', $$for values in ('x')$$);
--> partition constraint of relation "t" is violated by some row

select attach('a text check (a is null)', 'null', 'list (a)', 'for values in (null)');
--> reads nothing

select attach($$a short not null check (a = 'x')$$, $$'x'$$, 'list (a)', $$for values in ('x')$$);
--> reads nothing

select attach('a bool not null check (not a)', 'false', 'list (a)', 'for values in (false)');
--> reads nothing

select attach($$a mood not null check (a = 'good')$$, $$'good'$$, 'list (a)', $$for values in ('good')$$);
--> reads nothing

select attach($$a uuid not null check (a < '80000000-0000-0000-0000-000000000000')$$, $$'10000000-0000-0000-0000-000000000000'$$, 'range (a)', $$for values from (minvalue) to ('80000000-0000-0000-0000-000000000000')$$);
--> reads nothing

select attach($$a text check (lower(a) is not null and lower(a) = 'x')$$, $$'X'$$, 'list (lower(a))', $$for values in ('x')$$);
--> reads nothing

select attach($$a text collate "C" not null check (a < 'B' collate "en-x-icu")$$, $$'a'$$, 'range (a)', $$for values from (minvalue) to ('B')$$);
--> partition constraint of relation "t" is violated by some row

select attach('a int not null check (a = 1)', '1', 'hash (a)', 'for values with (modulus 2, remainder 1)');
--> partition constraint of relation "t" is violated by some row

select beside_default('a int check (a >= 10)', '11', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select beside_default('a int check (a < 0 or a >= 10)', 'null', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select beside_default('a int check (not (a >= 0 and a < 10))', '11', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select beside_default('a int check (a not between 0 and 10)', '11', 'range (a)', 'for values from (0) to (10)');
--> reads nothing

select beside_default('a int check (a >= 9)', '9', 'range (a)', 'for values from (0) to (10)');
--> updated partition constraint for default partition "t" would be violated by some row

select beside_default('a int check (a not in (1, 2, 3))', '4', 'list (a)', 'for values in (1, 2)');
--> reads nothing

select beside_default('a int check (a <> 1)', 'null', 'list (a)', 'for values in (1, null)');
--> updated partition constraint for default partition "t" would be violated by some row

select beside_default('a int not null check (a <> 1)', '2', 'list (a)', 'for values in (1, null)');
--> reads nothing

select retype('int', '1', 'int');
--> reads nothing

select retype('int', '1', 'bigint');
--> reads rows

select retype('varchar(5)', 'x', 'varchar(9)');
--> reads nothing

select retype('varchar(9)', 'x', 'varchar(5)');
--> reads rows

select retype('varchar(5)', 'x', 'text');
--> reads nothing

select retype('text', 'x', 'varchar');
--> reads nothing

select retype('char(5)', 'x', 'char(5)');
--> reads nothing

select retype('numeric(5, 1)', '1', 'numeric(9, 1)');
--> reads nothing

select retype('numeric(5, 1)', '1', 'numeric');
--> reads nothing

select retype('numeric(5, 1)', '1', 'numeric(9, 2)');
--> reads rows

select retype('timestamp(3)', '2024-01-01', 'timestamp(6)');
--> reads nothing

select retype('timestamptz', '2024-01-01', 'timestamptz(6)');
--> reads nothing

select retype('time(1)', '10:00', 'time');
--> reads nothing

select retype('interval(1)', '1 day', 'interval(3)');
--> reads nothing

select retype('interval day', '1 day', 'interval hour');
--> reads nothing

select retype('varbit(3)', '1', 'varbit(5)');
--> reads nothing

select retype('cidr', '10.0.0.0/8', 'inet');
--> reads nothing

select retype('varchar(5)', 'x', 'plain');
--> reads nothing

select retype('short', 'x', 'text');
--> reads nothing

select retype('short', 'x', 'short');
--> reads nothing

select retype('text', 'x', 'short');
--> reads rows

select migrate('create table t (a int not null); insert into t values (11); alter table t add check (a = 1) not valid; create table p (like t) partition by list (a)', 'alter table p attach partition t for values in (1)');
--> partition constraint of relation "t" is violated by some row

select migrate('create table t (a int check (a > 5)); insert into t values (11); create table p (like t) partition by list (a); create table o partition of p for values in (1)', 'alter table p attach partition t default');
--> reads nothing

select migrate('create table g (a int not null, b int not null) partition by list (a); create table p partition of g for values in (1) partition by list (b); create table t (like g, check (a = 1 and b = 2)); insert into t values (1, 2)', 'alter table p attach partition t for values in (2)');
--> reads nothing

select migrate('create table g (a int not null, b int not null) partition by list (a); create table p partition of g for values in (1) partition by list (b); create table t (like g, check (b = 2)); insert into t values (3, 2)', 'alter table p attach partition t for values in (2)');
--> partition constraint of relation "t" is violated by some row

select migrate('create table p (a int not null) partition by list (a); create table m (like p) partition by list (a); create table t partition of m (check (a = 1)) default; insert into t values (1)', 'alter table p attach partition m for values in (1)');
--> reads nothing

select migrate('create table r (a int primary key); insert into r values (1); create table t (a int primary key references r check (a = 1)); insert into t values (1); create table p (a int primary key references r) partition by list (a)', 'alter table p attach partition t for values in (1)');
--> reads nothing

select migrate('create table t (a int check (not (a is null or a < 0))); insert into t values (1)', 'alter table t alter a set not null');
--> reads nothing

select migrate('create table t (a int check (a > 0)); insert into t values (null)', 'alter table t alter a set not null');
--> column "a" of relation "t" contains null values

select migrate('create table t (a int check (a is not null)); insert into t values (1); create unique index t_a on t (a)', 'alter table t add primary key using index t_a');
--> reads nothing

select migrate($$set local timezone = 'Etc/UCT'; create table t (a timestamp); insert into t values ('2024-01-01')$$, 'alter table t alter a type timestamptz');
--> reads nothing

select migrate($$set local timezone = 0; create table t (a timestamp); insert into t values ('2024-01-01')$$, 'alter table t alter a type timestamptz using a::timestamptz');
--> reads nothing

select migrate($$set local timezone = 'Europe/London'; create table t (a timestamp); insert into t values ('2024-01-01')$$, 'alter table t alter a type timestamptz');
--> reads rows

select migrate($$create table t (a xml); insert into t values ('<a/>')$$, 'alter table t alter a type text');
--> reads nothing

select migrate($$create table t (a varchar(5)[]); insert into t values ('{x}')$$, 'alter table t alter a type varchar[]');
--> reads nothing

select migrate($$create table t (a text); insert into t values ('x')$$, 'alter table t alter a type text collate "C"');
--> reads nothing

select migrate('create table t (a int primary key); insert into t values (1)', 'alter table t add b int, add c int not null default 1, add d timestamptz default now(), add e plain');
--> reads nothing

select migrate('create table t (a int primary key); insert into t values (1)', 'alter table t add b int references t');
--> reads nothing

select migrate('create table t (a int primary key); insert into t values (1)', 'alter table t add b int default 2 references t');
--> insert or update on table "t" violates foreign key constraint "t_b_fkey"

select migrate('create table t (a int); insert into t values (1)', 'alter table t add b int not null');
--> column "b" of relation "t" contains null values

select migrate('create table r (a int primary key); create table p (a int) partition by list (a); create table t partition of p default; insert into t values (1)', 'alter table p add b int references r');
--> reads nothing

select migrate('create table t (a int primary key); insert into t values (1)', 'alter table t add check (a > 1) not valid, add foreign key (a) references t not valid');
--> reads nothing

select migrate('create table t (a int constraint c check (a > 0), b int); insert into t values (1)', 'alter table t validate constraint c, drop b');
--> reads nothing

select migrate('create domain d int not null; create table t (a d); insert into t values (1)', 'alter domain d set not null');
--> reads nothing

select migrate($$set local timezone = 'UTC'; create table t (a timestamptz not null check (a >= '2024-01-01')); insert into t values ('2024-01-01'); create table p (like t) partition by range (a); set local timezone = 'America/Lima'$$, $$alter table p attach partition t for values from ('2024-01-01') to (maxvalue)$$);
--> partition constraint of relation "t" is violated by some row

select migrate($$set local timezone = 'UTC'; create table t (a timestamptz not null check (a >= date '2024-01-01')); insert into t values ('2024-01-01'); create table p (like t) partition by range (a); set local timezone = 'America/Lima'$$, $$alter table p attach partition t for values from ('2024-01-01') to (maxvalue)$$);
--> partition constraint of relation "t" is violated by some row

create table required (a int not null) partition by list (a);
--> CREATE TABLE

create table required_rest partition of required default;
--> CREATE TABLE

select migrate('alter table required alter a drop not null; insert into required values (null)', 'alter table required alter a set not null');
--> column "a" of relation "required_rest" contains null values
