//! IMPORT FOREIGN SCHEMA: creates a foreign table for each table and view in a schema of a server.

use sextant_catalog::{ForeignKind, quote_if_needed};
use sextant_client::{Row, quote_literal};
use sextant_parser::ast::{CreateForeignTable, ForeignStatement, ImportForeignSchema, Statement};
use sextant_parser::build;
use sextant_values::{SqlError, SqlResult};

use crate::ddl::{Ddl, DdlInput, Params, run_subcommand, undefined_schema};
use crate::foreign::options::{flag, invalid_option};

const SCHEMA_NOT_FOUND: &str = "HV00Q";

/// Finds the columns of all relations in a schema, whose name and an order must follow. A relation without columns has one row.
const COLUMNS: &str = "SELECT c.relname, c.relispartition, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, \
    pg_get_expr(d.adbin, d.adrelid), a.attgenerated <> '', ln.nspname, l.collname \
    FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace \
    LEFT JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped \
    LEFT JOIN pg_attrdef d ON d.adrelid = c.oid AND d.adnum = a.attnum \
    LEFT JOIN pg_collation l ON l.oid = a.attcollation AND l.collname <> 'default' \
    LEFT JOIN pg_namespace ln ON ln.oid = l.collnamespace \
    WHERE c.relkind IN ('r', 'v', 'f', 'm', 'p') AND n.nspname = ";

/// Which parts of a column's definition are imported.
struct Imported {
    collation: bool,
    default: bool,
    generated: bool,
    not_null: bool,
}

impl Imported {
    fn from_options(options: &[(String, String)]) -> SqlResult<Imported> {
        let mut imported = Imported { collation: true, default: false, generated: true, not_null: true };
        for (name, value) in options {
            let part = match name.as_str() {
                "import_collate" => &mut imported.collation,
                "import_default" => &mut imported.default,
                "import_generated" => &mut imported.generated,
                "import_not_null" => &mut imported.not_null,
                _ => return Err(invalid_option(name)),
            };
            *part = flag(name, value)?;
        }
        Ok(imported)
    }

    /// Returns the definition of the column in a row of [`COLUMNS`], if it has one.
    fn column(&self, row: &Row) -> Option<String> {
        let name = row.get(2)?;
        let mut sql = format!(
            "{} {} OPTIONS (column_name {})",
            quote_if_needed(name),
            row.text(3),
            quote_literal(name)
        );
        if let Some(collation) = row.get(8).filter(|_| self.collation) {
            sql += &format!(" COLLATE {}.{}", quote_if_needed(row.text(7)), quote_if_needed(collation));
        }
        match (row.get(5), row.flag(6)) {
            (Some(value), false) if self.default => sql += &format!(" DEFAULT {value}"),
            (Some(value), true) if self.generated => sql += &format!(" GENERATED ALWAYS AS ({value}) STORED"),
            _ => {}
        }
        Some(if self.not_null && row.flag(4) { sql + " NOT NULL" } else { sql })
    }
}

impl Ddl<'_> {
    pub(super) async fn import_foreign_schema(&mut self, import: &ImportForeignSchema) -> SqlResult<()> {
        let (server, view) = (self.usable_foreign_object(ForeignKind::Server, &import.server)?, self.view());
        let namespace =
            view.namespace(&import.local_schema).ok_or_else(|| undefined_schema(&import.local_schema))?;
        self.require_create(namespace)?;
        let (imported, schema) =
            (Imported::from_options(&import.options)?, quote_literal(&import.remote_schema));
        let sql = format!(
            "SELECT 1 FROM pg_namespace WHERE nspname = {schema}; {COLUMNS}{schema} ORDER BY c.relname, a.attnum"
        );
        let mut results =
            crate::foreign::execute(self.ctx, (self.txn, &view), (&server, self.ctx.role()), &sql).await?;
        let columns = results.pop().unwrap_or_default().rows;
        if results.iter().all(|schemas| schemas.rows.is_empty()) {
            let message = format!(
                "schema \"{}\" is not present on foreign server \"{}\"",
                import.remote_schema, server.name
            );
            return Err(SqlError::new(SCHEMA_NOT_FOUND, message));
        }
        let tables: Vec<&[Row]> = columns.chunk_by(|one, next| one.get(0) == next.get(0)).collect();
        for rows in tables {
            let (name, is_partition) = (rows[0].text(0), rows[0].flag(1));
            let is_listed = import.tables.iter().any(|listed| listed == name);
            // A partition is read through its parent, unless LIMIT TO names it.
            if is_listed == import.is_limited && (is_listed || !is_partition) {
                let columns =
                    rows.iter().filter_map(|row| imported.column(row)).collect::<Vec<_>>().join(", ");
                let context = |error: SqlError| {
                    error.without_position().with_context_line(format!("importing foreign table \"{name}\""))
                };
                self.import_table(import, name, &columns).await.map_err(context)?;
            }
        }
        Ok(())
    }

    /// Creates one foreign table. The server has written `columns`, so only a list of columns is taken from it.
    async fn import_table(
        &mut self,
        import: &ImportForeignSchema,
        name: &str,
        columns: &str,
    ) -> SqlResult<()> {
        let source = format!("CREATE FOREIGN TABLE t ({columns}) SERVER s");
        let parsed = crate::parse(&source)?;
        let mut table = match parsed.first().and_then(|first| first.tree.as_deref()) {
            Some(Statement::Foreign(statement))
                if let ForeignStatement::CreateTable(create) = &**statement =>
            {
                create.table.clone()
            }
            _ => return Err(SqlError::syntax("the server has described the columns wrongly")),
        };
        table.name = build::name(&[&import.local_schema, name]);
        let options = [("schema_name", import.remote_schema.as_str()), ("table_name", name)];
        let options = options.map(|(option, value)| (option.to_owned(), value.to_owned())).to_vec();
        let create = CreateForeignTable { table, server: import.server.clone(), options };
        let statement = Statement::Foreign(Box::new(ForeignStatement::CreateTable(Box::new(create))));
        let view = self.view();
        let ctx = self.ctx.with_catalog(view);
        let given = DdlInput { statement: &statement, source: &source, params: Params::default() };
        run_subcommand(self.db, &ctx, self.txn, given, self.notices).await.map(drop)
    }
}
