select distinct proname, provariadic::regtype::text, procost, proparallel from pg_proc
  where proname in ('concat_ws', 'jsonb_extract_path', 'md5', 'random', 'to_tsquery') order by 1;
--> concat_ws|"any"|1|s
--> jsonb_extract_path|text|1|s
--> md5|-|1|s
--> random|-|1|r
--> to_tsquery|-|100|s

-- A later overload leaves the name unambiguous.
select 'pg_terminate_backend'::regproc::oid > 0;
--> t

select 'lower'::regproc;
--! 42725 more than one function named "lower"

create extension citext;
--> CREATE EXTENSION

select proname, pronamespace::regnamespace from pg_type join pg_proc p on p.oid in (typinput, typreceive)
  where typname = 'citext' order by 1;
--> citextin|answers
--> citextrecv|answers
