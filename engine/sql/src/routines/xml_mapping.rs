//! `query_to_xml` and `table_to_xml`. They run their query as the caller, in the calling statement's
//! snapshot.

use sextant_catalog::identifiers::split_qualified_name;
use sextant_values::xml::table::{TableStyle, TableWriter};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, TypeCatalog, sqlstate};

use super::queries::within_statement;
use super::runner::Runner;

/// The body of both functions. It only reads, although `query_to_xml` is volatile.
pub(super) const IMPLEMENTATION: &str = "map_to_xml";

impl Runner<'_> {
    /// Maps `source`, which is a `regclass` or the text of a query.
    pub(super) async fn map_to_xml(&mut self, source: &Datum, style: TableStyle<'_>) -> SqlResult<()> {
        let (query, table) = match source {
            Datum::Oid(oid) => {
                let name =
                    self.ctx.name_resolver().object_name(SqlType::REGCLASS, *oid).ok_or_else(|| {
                        SqlError::new(
                            sqlstate::UNDEFINED_TABLE,
                            format!("relation with OID {oid} does not exist"),
                        )
                    })?;
                (
                    format!("SELECT * FROM {name}"),
                    split_qualified_name(&name).and_then(|mut parts| parts.pop()),
                )
            }
            query => (query.as_str().unwrap_or_default().to_owned(), None),
        };
        let no_query = || SqlError::new(sqlstate::DATA_EXCEPTION, "invalid query");
        let (prepared, mut execution) = self.start_given_query(&query, no_query).await?;
        let columns: Vec<(&str, SqlType)> =
            prepared.columns.iter().map(|column| (&*column.name, column.ty)).collect();
        let mut writer = TableWriter::new(table.as_deref(), &columns, style);
        loop {
            sextant_tables::yielding::yield_if_due().await;
            let batch = execution.next_batch(self.txn).await;
            execution.forward_notices();
            let Some(batch) = batch.map_err(|error| within_statement(error, &query))? else { break };
            let names = self.ctx.name_resolver();
            let format = self.ctx.formatting(&names);
            sextant_resources::interruptible(|| batch.rows().try_for_each(|row| writer.push(row, &format)))??;
        }
        self.call.machine.frame.slots[self.code.result] = writer.finish();
        Ok(())
    }
}
