//! The SQL functions of `postgres_fdw`.

use sextant_catalog::ForeignKind;
use sextant_values::{Datum, SqlError, SqlResult};

use super::runner::Runner;
use crate::foreign;

impl Runner<'_> {
    /// Runs the function whose name is `postgres_fdw_` and `name`.
    pub(super) async fn run_postgres_fdw(&mut self, name: &str, args: &[Datum]) -> SqlResult<()> {
        let view = self.db.catalog.view(Some(self.txn));
        let value = match (name, args) {
            ("get_connections", []) => {
                for row in foreign::connections(&self.ctx, self.txn, &view) {
                    self.append_result_row(row).await?;
                }
                return Ok(());
            }
            ("disconnect", [Datum::Text(server)]) => {
                let server = view.foreign_object_named(ForeignKind::Server, server)?;
                Datum::Bool(foreign::disconnect(&self.ctx, self.txn, Some(server.oid)))
            }
            ("disconnect_all", []) => Datum::Bool(foreign::disconnect(&self.ctx, self.txn, None)),
            ("validator", [Datum::Array(options), Datum::Oid(class)]) => {
                let pairs = options
                    .items
                    .iter()
                    .filter_map(Datum::as_str)
                    .map(|text| text.split_once('=').unwrap_or((text, "")));
                let options: Vec<_> =
                    pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
                return foreign::options::validate(&options, *class, view.is_superuser(self.ctx.role()));
            }
            _ => return Err(SqlError::unsupported("calling the handler of a foreign-data wrapper")),
        };
        self.call.machine.frame.slots[self.code.result] = value;
        Ok(())
    }
}
