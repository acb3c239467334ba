-- A subscription's connection string is checked when it is given, also if nothing connects yet.
-- Sextant words this error differently.
create subscription orders connection 'no_such_option=1' publication p with (connect = false);
--! 42601 invalid connection string syntax: invalid connection option "no_such_option"

-- Sextant words this error differently.
create subscription orders connection 'host' publication p with (connect = false);
--! 42601 invalid connection string syntax: missing "=" after "host" in connection info string

-- Sextant words this error differently.
create subscription orders connection 'postgresql://127.0.0.1/db?no_such_option=1' publication p with (connect = false);
--! 42601 invalid connection string syntax: invalid URI query parameter: "no_such_option"

create subscription orders connection 'host=127.0.0.1 port=1' publication p with (connect = false, slot_name = none);
--> CREATE SUBSCRIPTION
--. WARNING: tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables

-- Sextant words this error differently.
alter subscription orders connection 'no_such_option=1';
--! 42601 invalid connection string syntax: invalid connection option "no_such_option"

drop subscription orders;
--> DROP SUBSCRIPTION

-- A slot can name only a known output plugin, never a file.
do $$begin perform pg_create_logical_replication_slot('feed', '../no_such_plugin'); exception when insufficient_privilege or undefined_file then raise notice 'refused'; end$$;
--> DO
--. NOTICE: refused
