//! The privilege views of `information_schema`, defined in SQL over the system catalogs.

use super::views::SystemView;

const STANDARD: &str = "information_schema";

/// The views in dependency order.
pub const ALL: &[SystemView] = &[
    (
        13_400,
        STANDARD,
        "table_privileges",
        "SELECT b.rolname AS grantor, t.rolname AS grantee, current_database() AS table_catalog, \
         n.nspname AS table_schema, c.relname AS table_name, g.privilege_type::varchar AS privilege_type, \
         (CASE WHEN g.is_grantable OR pg_has_role(t.oid, c.relowner, 'USAGE') THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_grantable, (CASE WHEN g.privilege_type = 'SELECT' THEN 'YES' ELSE 'NO' END)::varchar(3) AS with_hierarchy \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS g \
         JOIN pg_authid b ON b.oid = g.grantor \
         JOIN (SELECT oid, rolname FROM pg_authid UNION ALL SELECT 0::oid, 'PUBLIC'::name) AS t ON t.oid = g.grantee \
         WHERE c.relkind IN ('r', 'v', 'f', 'p') \
         AND (t.oid = 0 OR pg_has_role(b.oid, 'USAGE') OR pg_has_role(t.oid, 'USAGE'))",
    ),
    (
        13_402,
        STANDARD,
        "column_privileges",
        "SELECT DISTINCT b.rolname AS grantor, t.rolname AS grantee, current_database() AS table_catalog, \
         n.nspname AS table_schema, c.relname AS table_name, a.attname AS column_name, \
         g.privilege_type::varchar AS privilege_type, \
         (CASE WHEN g.is_grantable OR pg_has_role(t.oid, c.relowner, 'USAGE') THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_grantable \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
         JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped \
         CROSS JOIN LATERAL aclexplode(coalesce(c.relacl, acldefault('r', c.relowner)) || coalesce(a.attacl, '{}')) AS g \
         JOIN pg_authid b ON b.oid = g.grantor \
         JOIN (SELECT oid, rolname FROM pg_authid UNION ALL SELECT 0::oid, 'PUBLIC'::name) AS t ON t.oid = g.grantee \
         WHERE c.relkind IN ('r', 'v', 'f', 'p') AND g.privilege_type IN ('INSERT', 'SELECT', 'UPDATE', 'REFERENCES') \
         AND (t.oid = 0 OR pg_has_role(b.oid, 'USAGE') OR pg_has_role(t.oid, 'USAGE'))",
    ),
    (
        13_404,
        STANDARD,
        "routine_privileges",
        "SELECT b.rolname AS grantor, t.rolname AS grantee, current_database() AS specific_catalog, \
         n.nspname AS specific_schema, (p.proname || '_' || p.oid::text)::name AS specific_name, \
         current_database() AS routine_catalog, n.nspname AS routine_schema, p.proname AS routine_name, \
         g.privilege_type::varchar AS privilege_type, \
         (CASE WHEN g.is_grantable OR pg_has_role(t.oid, p.proowner, 'USAGE') THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_grantable \
         FROM pg_proc p JOIN pg_namespace n ON n.oid = p.pronamespace \
         CROSS JOIN LATERAL aclexplode(coalesce(p.proacl, acldefault('f', p.proowner))) AS g \
         JOIN pg_authid b ON b.oid = g.grantor \
         JOIN (SELECT oid, rolname FROM pg_authid UNION ALL SELECT 0::oid, 'PUBLIC'::name) AS t ON t.oid = g.grantee \
         WHERE t.oid = 0 OR pg_has_role(b.oid, 'USAGE') OR pg_has_role(t.oid, 'USAGE')",
    ),
    (
        13_406,
        STANDARD,
        "udt_privileges",
        "SELECT b.rolname AS grantor, t.rolname AS grantee, current_database() AS udt_catalog, n.nspname AS udt_schema, \
         y.typname AS udt_name, 'TYPE USAGE'::varchar AS privilege_type, \
         (CASE WHEN g.is_grantable OR pg_has_role(t.oid, y.typowner, 'USAGE') THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_grantable \
         FROM pg_type y JOIN pg_namespace n ON n.oid = y.typnamespace \
         CROSS JOIN LATERAL aclexplode(coalesce(y.typacl, acldefault('T', y.typowner))) AS g \
         JOIN pg_authid b ON b.oid = g.grantor \
         JOIN (SELECT oid, rolname FROM pg_authid UNION ALL SELECT 0::oid, 'PUBLIC'::name) AS t ON t.oid = g.grantee \
         WHERE y.typtype = 'c' \
         AND (t.oid = 0 OR pg_has_role(b.oid, 'USAGE') OR pg_has_role(t.oid, 'USAGE'))",
    ),
    (
        13_408,
        STANDARD,
        "usage_privileges",
        "SELECT b.rolname AS grantor, t.rolname AS grantee, current_database() AS object_catalog, \
         o.schema AS object_schema, o.name AS object_name, o.kind::varchar AS object_type, \
         'USAGE'::varchar AS privilege_type, \
         (CASE WHEN g.is_grantable OR pg_has_role(t.oid, o.owner, 'USAGE') THEN 'YES' ELSE 'NO' END)::varchar(3) \
         AS is_grantable \
         FROM (SELECT n.nspname, c.relname, 'SEQUENCE', c.relowner, coalesce(c.relacl, acldefault('s', c.relowner)) \
         FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind = 'S' \
         UNION ALL SELECT n.nspname, y.typname, 'DOMAIN', y.typowner, coalesce(y.typacl, acldefault('T', y.typowner)) \
         FROM pg_type y JOIN pg_namespace n ON n.oid = y.typnamespace WHERE y.typtype = 'd') \
         AS o(schema, name, kind, owner, acl) \
         CROSS JOIN LATERAL aclexplode(o.acl) AS g JOIN pg_authid b ON b.oid = g.grantor \
         JOIN (SELECT oid, rolname FROM pg_authid UNION ALL SELECT 0::oid, 'PUBLIC'::name) AS t ON t.oid = g.grantee \
         WHERE g.privilege_type = 'USAGE' \
         AND (t.oid = 0 OR pg_has_role(b.oid, 'USAGE') OR pg_has_role(t.oid, 'USAGE'))",
    ),
    (
        13_410,
        STANDARD,
        "role_table_grants",
        "SELECT grantor, grantee, table_catalog, table_schema, table_name, privilege_type, is_grantable, with_hierarchy \
         FROM information_schema.table_privileges WHERE grantee <> 'PUBLIC'",
    ),
    (
        13_412,
        STANDARD,
        "role_column_grants",
        "SELECT grantor, grantee, table_catalog, table_schema, table_name, column_name, privilege_type, is_grantable \
         FROM information_schema.column_privileges WHERE grantee <> 'PUBLIC'",
    ),
    (
        13_414,
        STANDARD,
        "role_routine_grants",
        "SELECT grantor, grantee, specific_catalog, specific_schema, specific_name, routine_catalog, routine_schema, \
         routine_name, privilege_type, is_grantable FROM information_schema.routine_privileges WHERE grantee <> 'PUBLIC'",
    ),
    (
        13_416,
        STANDARD,
        "role_udt_grants",
        "SELECT grantor, grantee, udt_catalog, udt_schema, udt_name, privilege_type, is_grantable \
         FROM information_schema.udt_privileges WHERE grantee <> 'PUBLIC'",
    ),
    (
        13_418,
        STANDARD,
        "role_usage_grants",
        "SELECT grantor, grantee, object_catalog, object_schema, object_name, object_type, privilege_type, is_grantable \
         FROM information_schema.usage_privileges WHERE grantee <> 'PUBLIC'",
    ),
];
