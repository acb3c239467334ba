//! The system views that are defined in SQL: `pg_views` and similar views, and the core of `information_schema`.

use sextant_catalog::query_layer::INFORMATION_SCHEMA;
pub(super) use sextant_catalog::query_layer::SystemView;

const PG: &str = "pg_catalog";
pub(super) const STANDARD: &str = INFORMATION_SCHEMA.0;

/// The value that stands for a password in the views that everyone may read.
macro_rules! hidden_password {
    () => {
        "repeat('*', 8)"
    };
}

/// The settings that role `who` has in all databases.
macro_rules! role_settings {
    () => {
        "(SELECT everywhere.setconfig FROM pg_db_role_setting everywhere \
         WHERE everywhere.setdatabase = 0 AND everywhere.setrole = who.oid)"
    };
}

/// A list of the roles that can log in, with `$password` in the place of their password.
macro_rules! users {
    ($password:expr) => {
        concat!(
            "SELECT who.rolname AS usename, who.oid AS usesysid, who.rolcreatedb AS usecreatedb, who.rolsuper AS usesuper, \
             who.rolreplication AS userepl, who.rolbypassrls AS usebypassrls, ",
            $password, " AS passwd, who.rolvaliduntil AS valuntil, ",
            role_settings!(), " AS useconfig FROM pg_authid who WHERE who.rolcanlogin",
        )
    };
}

/// A list of relations `rel`, or of objects that belong to them. It starts with the schema and, as `$name`, the relation's name.
macro_rules! by_relation {
    ($name:literal; $($columns:expr),+; $($joins:literal)?; $($filter:expr)?) => {
        concat!(
            "SELECT home.nspname AS schemaname, rel.relname AS ", $name, ", ", $($columns,)+
            " FROM pg_class rel ", $($joins,)? " LEFT", schema_of!("rel.relnamespace" as "home"), $("WHERE ", $filter,)?
        )
    };
}

/// The three columns that name a constraint `con` in the schema `con_home`.
macro_rules! constraint_name {
    () => {
        "current_database() AS constraint_catalog, con_home.nspname AS constraint_schema, con.conname AS constraint_name"
    };
}

/// The three columns that name a relation `rel` in the schema `home`.
macro_rules! table_name {
    () => {
        "current_database() AS table_catalog, home.nspname AS table_schema, rel.relname AS table_name"
    };
}

/// Joins the relation with the OID `$oid` to a constraint, and the schemas of both.
macro_rules! constrained {
    ($oid:literal) => {
        concat!(
            " JOIN pg_class rel ON rel.oid = ", $oid,
            schema_of!("rel.relnamespace" as "home"), schema_of!("con.connamespace" as "con_home"),
        )
    };
}

/// Tests whether the session reports a version that has no NOT NULL constraints of tables in `pg_constraint`.
macro_rules! is_before_version_18 {
    () => {
        "current_setting('server_version_num')::int4 < 180000"
    };
}

/// The NOT NULL columns `col` of tables before version 18, which the standard lists as check constraints. The row starts with the
/// constraint's name.
macro_rules! not_null_constraints {
    ($($columns:expr),+; $($filter:expr),+) => {
        concat!(
            "SELECT current_database(), home.nspname, format('%s_%s_%s_not_null', home.oid, rel.oid, col.attnum)::name, ",
            $($columns,)+ " FROM pg_attribute col JOIN pg_class rel ON rel.oid = col.attrelid",
            schema_of!("rel.relnamespace" as "home"),
            "WHERE rel.relkind IN ('p', 'r') AND col.attnum > 0 AND col.attnotnull AND NOT col.attisdropped AND ",
            is_before_version_18!(), " AND ", $($filter,)+
        )
    };
}

/// Tests whether view `rel` accepts commands without a trigger. UPDATE is 4, INSERT is 8 and DELETE is 16.
macro_rules! accepts {
    ($commands:literal) => {
        concat!($commands, " = ", $commands, " & pg_relation_is_updatable(rel.oid, false)")
    };
}

/// Says whether view `rel` has an INSTEAD OF trigger (64) for an event: INSERT is 4, DELETE is 8 and UPDATE is 16.
macro_rules! has_instead_trigger {
    ($event:literal) => {
        yes_or_no!(
            "0 < (SELECT count(*) FROM pg_trigger trg WHERE trg.tgrelid = rel.oid AND trg.tgtype & 64 > 0 AND trg.tgtype & ",
            $event, " > 0)"
        )
    };
}

macro_rules! referential_action {
    ($column:literal) => {
        spelled!($column; "a" => "NO ACTION", "c" => "CASCADE", "d" => "SET DEFAULT", "n" => "SET NULL", "r" => "RESTRICT")
    };
}

/// The views in dependency order.
#[rustfmt::skip]
pub const ALL: &[SystemView] = &[
    (12_000, PG, "pg_roles", concat!(
        "SELECT who.rolname, who.rolsuper, who.rolinherit, who.rolcreaterole, who.rolcreatedb, who.rolcanlogin, \
         who.rolreplication, who.rolconnlimit, ",
        hidden_password!(), " AS rolpassword, who.rolvaliduntil, who.rolbypassrls, ",
        role_settings!(), " AS rolconfig, who.oid FROM pg_authid who",
    )),
    (12_005, PG, "pg_shadow", users!("who.rolpassword")),
    (12_014, PG, "pg_user", users!(hidden_password!())),
    (12_010, PG, "pg_group",
        "SELECT who.rolname AS groname, who.oid AS grosysid, \
         coalesce((SELECT array_agg(link.member) FROM pg_auth_members link WHERE link.roleid = who.oid), '{}') AS grolist \
         FROM pg_authid who WHERE NOT who.rolcanlogin",
    ),
    (12_028, PG, "pg_views", by_relation!("viewname";
        "pg_get_userbyid(rel.relowner) AS viewowner, pg_get_viewdef(rel.oid) AS definition";;
        "rel.relkind = 'v'"
    )),
    (12_038, PG, "pg_matviews", by_relation!("matviewname";
        "pg_get_userbyid(rel.relowner) AS matviewowner, NULL::name AS tablespace, rel.relhasindex AS hasindexes, \
         rel.relispopulated AS ispopulated, pg_get_viewdef(rel.oid) AS definition";;
        "rel.relkind = 'm'"
    )),
    (12_018, PG, "pg_policies", by_relation!("tablename";
        "policy.polname AS policyname, ",
        spelled!("policy.polpermissive"; "f" => "RESTRICTIVE", "t" => "PERMISSIVE"), " AS permissive, \
         coalesce((SELECT array_agg(who.rolname ORDER BY who.rolname) FROM pg_authid who \
         WHERE who.oid = ANY (policy.polroles)), '{public}') AS roles, ",
        spelled!("policy.polcmd"; "*" => "ALL", "a" => "INSERT", "d" => "DELETE", "r" => "SELECT", "w" => "UPDATE"), " AS cmd, \
         pg_get_expr(policy.polqual, rel.oid) AS qual, pg_get_expr(policy.polwithcheck, rel.oid) AS with_check";
        "JOIN pg_policy policy ON policy.polrelid = rel.oid";
    )),
    (12_023, PG, "pg_rules", by_relation!("tablename";
        "rewrite.rulename, pg_get_ruledef(rewrite.oid) AS definition";
        "JOIN pg_rewrite rewrite ON rewrite.ev_class = rel.oid";
        "rewrite.rulename <> '_RETURN'"
    )),
    (12_033, PG, "pg_tables", by_relation!("tablename";
        "pg_get_userbyid(rel.relowner) AS tableowner, NULL::name AS tablespace, rel.relhasindex AS hasindexes, \
         rel.relhasrules AS hasrules, rel.relhastriggers AS hastriggers, rel.relrowsecurity AS rowsecurity";;
        "rel.relkind IN ('p', 'r')"
    )),
    (12_043, PG, "pg_indexes", by_relation!("tablename";
        "own.relname AS indexname, NULL::name AS tablespace, pg_get_indexdef(own.oid) AS indexdef";
        "JOIN pg_index link ON link.indrelid = rel.oid JOIN pg_class own ON own.oid = link.indexrelid";
        "rel.relkind IN ('m', 'p', 'r')"
    )),
    (12_048, PG, "pg_sequences", by_relation!("sequencename";
        "pg_get_userbyid(rel.relowner) AS sequenceowner, seq.seqtypid::regtype AS data_type, seq.seqstart AS start_value, \
         seq.seqmin AS min_value, seq.seqmax AS max_value, seq.seqincrement AS increment_by, seq.seqcycle AS cycle, \
         seq.seqcache AS cache_size, \
         (SELECT pg_sequence_last_value(rel.oid::regclass) WHERE has_sequence_privilege(rel.oid, 'SELECT, USAGE')) AS last_value";
        "JOIN pg_sequence seq ON seq.seqrelid = rel.oid";
        is_reachable!("rel")
    )),
    (13_212, STANDARD, "information_schema_catalog_name", "SELECT current_database() AS catalog_name"),
    (13_236, STANDARD, "schemata",
        "SELECT current_database() AS catalog_name, home.nspname AS schema_name, pg_get_userbyid(home.nspowner) AS schema_owner, \
         NULL::name AS default_character_set_catalog, NULL::name AS default_character_set_schema, \
         NULL::name AS default_character_set_name, NULL::varchar AS sql_path FROM pg_namespace home \
         WHERE has_schema_privilege(home.oid, 'USAGE, CREATE') OR pg_has_role(home.nspowner, 'USAGE')",
    ),
    (13_240, STANDARD, "tables", concat!(
        "SELECT ", table_name!(), ", coalesce(", spelled!("rel.relpersistence"; "t" => "LOCAL TEMPORARY"), ", ",
        spelled!("rel.relkind"; "f" => "FOREIGN", "p" => "BASE TABLE", "r" => "BASE TABLE", "v" => "VIEW"),
        ")::varchar AS table_type, NULL::name AS self_referencing_column_name, NULL::varchar AS reference_generation, \
         NULL::name AS user_defined_type_catalog, NULL::name AS user_defined_type_schema, NULL::name AS user_defined_type_name, ",
        yes_or_no!("rel.relkind IN ('p', 'r') OR ", accepts!(8)), " AS is_insertable_into, \
         'NO'::varchar(3) AS is_typed, NULL::varchar AS commit_action FROM pg_class rel",
        schema_of!("rel.relnamespace" as "home"),
        "WHERE rel.relkind IN ('f', 'p', 'r', 'v') AND ", is_reachable!("rel"), " AND ", may_use!("rel"),
    )),
    (13_245, STANDARD, "views", concat!(
        "SELECT ", table_name!(), ", (SELECT pg_get_viewdef(rel.oid) WHERE ", owns!("rel"), ")::varchar AS view_definition, \
         coalesce((SELECT upper(given.option_value) FROM pg_options_to_table(rel.reloptions) given \
         WHERE given.option_name = 'check_option'), 'NONE')::varchar AS check_option, ",
        yes_or_no!(accepts!(20)), " AS is_updatable, ",
        yes_or_no!(accepts!(8)), " AS is_insertable_into, ",
        has_instead_trigger!(16), " AS is_trigger_updatable, ",
        has_instead_trigger!(8), " AS is_trigger_deletable, ",
        has_instead_trigger!(4), " AS is_trigger_insertable_into FROM pg_class rel",
        schema_of!("rel.relnamespace" as "home"),
        "WHERE rel.relkind = 'v' AND ", is_reachable!("rel"), " AND ", may_use!("rel"),
    )),
    (13_255, STANDARD, "table_constraints", concat!(
        "SELECT ", constraint_name!(), ", ", table_name!(), ", ",
        spelled!("con.contype"; "p" => "PRIMARY KEY", "u" => "UNIQUE", "f" => "FOREIGN KEY", "c" => "CHECK", "n" => "CHECK"),
        "::varchar AS constraint_type, ",
        yes_or_no!("con.condeferrable"), " AS is_deferrable, ",
        yes_or_no!("con.condeferred"), " AS initially_deferred, ", yes_or_no!("con.conenforced"), " AS enforced, ",
        spelled!("con.contype"; "u" => "YES"), "::varchar(3) AS nulls_distinct FROM pg_constraint con",
        constrained!("con.conrelid"),
        "WHERE con.contype IN ('c', 'f', 'n', 'p', 'u') AND ", is_reachable!("rel"), " AND ", may_use!("rel" beyond_select),
        " UNION ALL ",
        not_null_constraints!(
            "current_database(), home.nspname, rel.relname, 'CHECK', 'NO', 'NO', 'YES', NULL";
            is_reachable!("rel"), " AND ", may_use!("rel" beyond_select)
        ),
    )),
    (13_260, STANDARD, "key_column_usage", concat!(
        "SELECT ", constraint_name!(), ", ", table_name!(), ", col.attname AS column_name, part.n::int4 AS ordinal_position, \
         (CASE con.contype WHEN 'f' THEN 1 + array_position(referenced.indkey, con.confkey[part.n]) END)::int4 \
         AS position_in_unique_constraint \
         FROM pg_constraint con CROSS JOIN LATERAL unnest(con.conkey) WITH ORDINALITY AS part (attnum, n)",
        constrained!("con.conrelid"),
        "JOIN pg_attribute col ON col.attrelid = con.conrelid AND col.attnum = part.attnum \
         LEFT JOIN pg_index referenced ON referenced.indexrelid = con.conindid WHERE con.contype IN ('f', 'p', 'u') AND ",
        is_reachable!("rel"), " AND ", may_use_column!("rel", "col"),
    )),
    (13_265, STANDARD, "constraint_column_usage", concat!(
        "SELECT ", table_name!(), ", col.attname AS column_name, ", constraint_name!(),
        " FROM (SELECT conname, connamespace, conrelid, unnest(conkey) FROM pg_constraint WHERE contype IN ('c', 'n', 'p', 'u') \
         UNION ALL SELECT conname, connamespace, confrelid, unnest(confkey) FROM pg_constraint WHERE contype = 'f') \
         AS con (conname, connamespace, relid, attnum)",
        constrained!("con.relid"),
        "JOIN pg_attribute col ON col.attrelid = rel.oid AND col.attnum = con.attnum WHERE ", owns!("rel"),
    )),
    (13_270, STANDARD, "referential_constraints", concat!(
        "SELECT ", constraint_name!(), ", current_database() AS unique_constraint_catalog, \
         key_home.nspname AS unique_constraint_schema, referenced.relname AS unique_constraint_name, ",
        spelled!("con.confmatchtype"; "s" => "NONE", "p" => "PARTIAL", "f" => "FULL"), "::varchar AS match_option, ",
        referential_action!("con.confupdtype"), "::varchar AS update_rule, ",
        referential_action!("con.confdeltype"), "::varchar AS delete_rule FROM pg_constraint con",
        schema_of!("con.connamespace" as "con_home"),
        "JOIN pg_class rel ON rel.oid = con.conrelid LEFT JOIN pg_class referenced ON referenced.oid = con.conindid LEFT",
        schema_of!("referenced.relnamespace" as "key_home"),
        "WHERE con.contype = 'f' AND ", may_use!("rel" beyond_select),
    )),
    (13_275, STANDARD, "check_constraints", concat!(
        "SELECT ", constraint_name!(), ", (CASE WHEN con.contype = 'n' THEN format('%s IS NOT NULL', coalesce(\
         (SELECT col.attname FROM pg_attribute col WHERE col.attrelid = con.conrelid AND col.attnum = con.conkey[1]), 'VALUE')) \
         WHEN current_setting('server_version_num')::int4 >= 170000 THEN pg_get_expr(con.conbin, con.conrelid) \
         ELSE substr(pg_get_constraintdef(con.oid), 1 + length('CHECK ')) END)::varchar AS check_clause \
         FROM pg_constraint con",
        schema_of!("con.connamespace" as "con_home"),
        "LEFT JOIN pg_class rel ON rel.oid = con.conrelid LEFT JOIN pg_type dom ON dom.oid = con.contypid \
         WHERE con.contype IN ('c', 'n') AND pg_has_role(coalesce(dom.typowner, rel.relowner), 'USAGE') UNION ALL ",
        not_null_constraints!("format('%s IS NOT NULL', col.attname)"; owns!("rel")),
    )),
    (13_280, STANDARD, "sequences", concat!(
        "SELECT current_database() AS sequence_catalog, home.nspname AS sequence_schema, rel.relname AS sequence_name, \
         format_type(seq.seqtypid, NULL)::varchar AS data_type, \
         information_schema._pg_numeric_precision(seq.seqtypid, -1) AS numeric_precision, \
         2 AS numeric_precision_radix, 0 AS numeric_scale, seq.seqstart::varchar AS start_value, \
         seq.seqmin::varchar AS minimum_value, seq.seqmax::varchar AS maximum_value, seq.seqincrement::varchar AS increment, ",
        yes_or_no!("seq.seqcycle"), " AS cycle_option FROM pg_sequence seq JOIN pg_class rel ON rel.oid = seq.seqrelid",
        schema_of!("rel.relnamespace" as "home"),
        // The sequence of an identity column is internal to it.
        "WHERE NOT EXISTS (SELECT FROM pg_depend link WHERE link.deptype = 'i' AND link.classid = 1259 AND link.objid = rel.oid) AND ",
        is_reachable!("rel"), " AND (", owns!("rel"), " OR has_sequence_privilege(seq.seqrelid, 'USAGE, SELECT, UPDATE'))",
    )),
    (13_295, STANDARD, "triggers", concat!(
        "SELECT current_database() AS trigger_catalog, home.nspname AS trigger_schema, trg.tgname AS trigger_name, \
         fired.word::varchar AS event_manipulation, current_database() AS event_object_catalog, \
         home.nspname AS event_object_schema, rel.relname AS event_object_table, \
         row_number() OVER (PARTITION BY home.nspname, rel.relname, fired.mask, trg.tgtype & 67 ORDER BY trg.tgname)::int4 \
         AS action_order, \
         (SELECT substring(pg_get_triggerdef(trg.oid) from 'WHEN [(](.*)[)] EXECUTE FUNCTION') WHERE ", owns!("rel"),
        ")::varchar AS action_condition, \
         substring(pg_get_triggerdef(trg.oid) from 'EXECUTE FUNCTION .*$')::varchar AS action_statement, ",
        spelled!("trg.tgtype & 1"; "0" => "STATEMENT", "1" => "ROW"), "::varchar AS action_orientation, ",
        spelled!("trg.tgtype & 66"; "0" => "AFTER", "2" => "BEFORE", "64" => "INSTEAD OF"), "::varchar AS action_timing, \
         trg.tgoldtable AS action_reference_old_table, trg.tgnewtable AS action_reference_new_table, \
         NULL::name AS action_reference_old_row, NULL::name AS action_reference_new_row, NULL::timestamptz(2) AS created \
         FROM pg_trigger trg JOIN pg_class rel ON rel.oid = trg.tgrelid",
        schema_of!("rel.relnamespace" as "home"),
        "JOIN (VALUES ('INSERT', 4), ('DELETE', 8), ('UPDATE', 16)) AS fired (word, mask) ON trg.tgtype & fired.mask > 0 WHERE ",
        is_reachable!("rel"), " AND ", may_use!("rel" beyond_select),
    )),
    (13_300, STANDARD, "enabled_roles", "SELECT who.rolname AS role_name FROM pg_authid who WHERE pg_has_role(who.oid, 'USAGE')"),
    // The views are bound before an older catalog gets its predefined roles, so they name no role in a regrole constant.
    (13_305, STANDARD, "applicable_roles", concat!(
        "SELECT who.rolname AS grantee, granted.rolname AS role_name, ", yes_or_no!("link.is_admin"), " AS is_grantable \
         FROM (SELECT roleid, member, admin_option FROM pg_auth_members \
         UNION SELECT implicit.oid, datdba, false FROM pg_database JOIN pg_authid implicit ON rolname = 'pg_database_owner' \
         WHERE datname = current_database()) \
         AS link (granted, holder, is_admin) \
         JOIN pg_authid who ON who.oid = link.holder JOIN pg_authid granted ON granted.oid = link.granted \
         WHERE pg_has_role(who.oid, 'USAGE')",
    )),
    (13_306, STANDARD, "administrable_role_authorizations",
        "SELECT grantee, role_name, is_grantable FROM information_schema.applicable_roles WHERE is_grantable = 'YES'",
    ),
];
