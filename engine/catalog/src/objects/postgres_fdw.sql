CREATE FUNCTION @extschema@.postgres_fdw_handler() RETURNS fdw_handler
    LANGUAGE internal STRICT AS 'postgres_fdw_handler';

CREATE FUNCTION @extschema@.postgres_fdw_validator(text[], oid) RETURNS void
    LANGUAGE internal STRICT AS 'postgres_fdw_validator';

CREATE FOREIGN DATA WRAPPER postgres_fdw
    HANDLER @extschema@.postgres_fdw_handler VALIDATOR @extschema@.postgres_fdw_validator;

CREATE FUNCTION @extschema@.postgres_fdw_get_connections(OUT server_name text, OUT valid boolean) RETURNS SETOF record
    LANGUAGE internal STRICT PARALLEL RESTRICTED AS 'postgres_fdw_get_connections';

CREATE FUNCTION @extschema@.postgres_fdw_disconnect(text) RETURNS boolean
    LANGUAGE internal STRICT PARALLEL RESTRICTED AS 'postgres_fdw_disconnect';

CREATE FUNCTION @extschema@.postgres_fdw_disconnect_all() RETURNS boolean
    LANGUAGE internal STRICT PARALLEL RESTRICTED AS 'postgres_fdw_disconnect_all';
