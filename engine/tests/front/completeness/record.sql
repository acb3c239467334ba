-- Prints postgresN.txt, the built-in objects of PostgreSQL N. Run it with psql -qAtX in a new database, on a server that has loaded
-- pg_stat_statements.
-- A line has a kind, an entry and the expected result, with tabs between them.

-- Returns the type that a client sees for an expression, or NULL if the expression is not valid.
create function pg_temp.type_of(expression text) returns text language plpgsql as $$
declare
    found regtype;
begin
    execute format('select pg_typeof((select %s where false))', expression) into found;
    return (select coalesce(base.typname, own.typname)
            from pg_type own left join pg_type base on base.oid = own.typbasetype where own.oid = found);
exception when others then
    return null;
end $$;

-- Returns an argument for a parameter. A polymorphic parameter gets one of the types that it accepts.
create function pg_temp.argument(parameter oid) returns text language sql as $$
    select 'null::' || case
        when typname = 'any' then 'text'
        when typname in ('anyelement', 'anynonarray', 'anycompatible', 'anycompatiblenonarray') then 'int4'
        when typname in ('anyarray', 'anycompatiblearray') then '_int4'
        when typname in ('anyrange', 'anycompatiblerange') then 'int4range'
        when typname in ('anymultirange', 'anycompatiblemultirange') then 'int4multirange'
        when typname = 'anyenum' then 'mood'
        when typname = 'record' then 'pair'
        else quote_ident(typname) end
    from pg_type where oid = parameter
$$;

-- Whether PostgreSQL knows an option of a statement. Any error but a syntax error shows that it does.
create function pg_temp.is_known(statement text) returns bool language plpgsql as $$
begin
    execute regexp_replace(statement, 'std(in|out)', '''/dev/null''');
    return true;
exception
    when syntax_error then return false;
    when others then return true;
end $$;

create extension pg_stat_statements;
create table t (a int primary key);
create type mood as enum ('calm');
create type pair as (a int, b int);

with relations as (
    select oid, oid::regclass::text as name, relkind from pg_class
    where relnamespace in ('pg_catalog'::regnamespace, 'information_schema'::regnamespace)
      and relkind in ('r', 'v') and relname not like '\_%'
       or relname in ('pg_stat_statements', 'pg_stat_statements_info')
),
-- The options of the utility commands in any version. No catalog lists them, so they come from the manual.
options (statement) as (
    select format(form, unnest(options)) from (values
        ('vacuum (%s) t', array['full', 'freeze', 'verbose', 'analyze', 'disable_page_skipping', 'skip_locked', 'index_cleanup auto',
            'process_main false', 'process_toast false', 'truncate false', 'parallel 0', 'skip_database_stats',
            $$buffer_usage_limit '1MB'$$]),
        ('vacuum (%s)', array['only_database_stats']),
        ('analyze (%s) t', array['verbose', 'skip_locked', $$buffer_usage_limit '1MB'$$]),
        ('%s only t', array['vacuum', 'analyze']),
        ('cluster (%s) t using t_pkey', array['verbose']),
        ('reindex (%s) table t', array['verbose', 'concurrently', 'tablespace pg_default']),
        ('reindex %s', array['index t_pkey', 'schema public', 'database', 'system']),
        ('explain (%s) table t', array['analyze', 'verbose', 'costs off', 'settings', 'generic_plan', 'buffers', 'analyze, serialize text',
            'analyze, serialize binary', 'analyze, wal', 'analyze, timing off', 'summary', 'memory', 'format json', 'format xml', 'format yaml']),
        ('copy t from stdin (%s)', array['format csv', 'freeze false', $$delimiter ';'$$, $$null '-'$$, $$default '-'$$, 'header match',
            $$format csv, quote '#'$$, $$format csv, escape '#'$$, 'format csv, force_not_null (a)', 'format csv, force_not_null *',
            'format csv, force_null (a)', 'format csv, force_null *', 'on_error ignore', 'on_error ignore, reject_limit 1',
            $$encoding 'latin1'$$, 'log_verbosity verbose']),
        ('copy t to stdout (%s)', array['format binary', 'header', 'format csv, force_quote (a)', 'format csv, force_quote *']),
        ('discard %s', array['plans', 'sequences', 'temp'])
    ) as commands (form, options)
),
-- The manual does not describe the functions that only implement something else.
helpers (oid) as (
    select unnest(array[aggtransfn, aggfinalfn, aggcombinefn, aggmtransfn, aggminvtransfn, aggmfinalfn])::oid
    from pg_aggregate join pg_proc on oid = aggfnoid where proname not in ('string_agg', 'array_agg')
    union select amproc from pg_amproc
    union select castfunc from pg_cast
    union select rngcanonical from pg_range union select rngsubdiff from pg_range
    union select unnest(array[typinput, typoutput, typreceive, typsend, typmodin, typmodout])::oid from pg_type
    union select objoid from pg_description
    where classoid = 'pg_proc'::regclass and description ~ '^(implementation of|deprecated|for use by pg_upgrade)'
),
calls as (
    select p.proname, p.prokind, a.aggkind, a.aggnumdirectargs as direct,
           array(select pg_temp.argument(case when n = p.pronargs and p.provariadic <> 0 then p.provariadic else t end)
                 from unnest(p.proargtypes::oid[]) with ordinality u (t, n) order by n) as args
    from pg_proc p left join pg_aggregate a on a.aggfnoid = p.oid
    where p.pronamespace = 'pg_catalog'::regnamespace and p.oid not in (select oid from helpers)
      and not array[p.prorettype] || p.proargtypes::oid[] && array(
          select oid from pg_type where typname ~ '^(internal|cstring|trigger|event_trigger|.*_handler)$')
),
expressions (kind, entry) as (
    select 'function', quote_ident(proname) || case
        when aggkind = 'h' then format('(%1$s) within group (order by %1$s)', args[1])
        when aggkind = 'o' then format('(%s) within group (order by %s)',
                                       array_to_string(args[:direct], ', '), args[direct + 1])
        else '(' || array_to_string(args, ', ') || ')' || case prokind when 'w' then ' over ()' else '' end end
    from calls
    union select 'operator', concat_ws(' ', pg_temp.argument(oprleft), oprname, pg_temp.argument(oprright))
    from pg_operator
    union select 'cast', format('%s::%I', pg_temp.argument(castsource), typname)
    from pg_cast join pg_type t on t.oid = casttarget where castsource <> casttarget
    union select 'type', format('null::%I', typname) from pg_type
    where typnamespace = 'pg_catalog'::regnamespace and typtype in ('b', 'r', 'm')
      and not exists (select from pg_type element where element.oid = pg_type.typelem and element.typtype in ('c', 'p'))
),
entries (kind, entry, result) as (
    select kind, entry, pg_temp.type_of(entry) from expressions
    union all
    select 'column', format('%s.%I', r.name, attname), coalesce(base.typname, own.typname)
    from relations r join pg_attribute on attrelid = r.oid and attnum > 0
    join pg_type own on own.oid = atttypid left join pg_type base on base.oid = own.typbasetype
    union all
    select 'rows', name, 'some' from relations
    where relkind = 'r' and query_to_xml(format('select from %s limit 1', name), false, true, '')::text <> ''
    union all
    select 'key', format('%s (%s)', r.name, substring(pg_get_constraintdef(c.oid) from '\((.*)\)')), contype::text
    from relations r join pg_constraint c on conrelid = r.oid and contype in ('p', 'u')
    union all
    select 'option', statement, 'accepted' from options where pg_temp.is_known(statement)
    union all
    select 'setting', name, vartype from pg_settings
)
select concat_ws(E'\t', kind, entry, result) from entries where result is not null
order by kind collate "C", entry collate "C";
