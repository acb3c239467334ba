//! What the capture of changes needs to know about one table in one version of the catalog.

use std::hash::{DefaultHasher, Hasher};
use std::sync::Arc;

use sextant_catalog::{CatalogSnapshot, IndexExpr, TableInfo};
use sextant_values::{Datum, SqlError, SqlResult, SqlType, sqlstate};

use crate::description::{PublicationDescription, TableDescription};
use crate::log::Description;
use crate::record::{NEW_ROW_PASSES, OLD_ROW_PASSES, RowAction};

pub(super) struct CapturedTable {
    pub(super) description: TableDescription,
    pub(super) stored: Arc<Description>,
    /// The position in a row and the type of each column that has not been dropped.
    pub(super) columns: Vec<(usize, SqlType)>,
    /// The positions in a row of the replica identity's columns.
    pub(super) key: Vec<usize>,
    /// The row filters, bound to this table's columns.
    filters: Vec<IndexExpr>,
}

impl CapturedTable {
    pub(super) fn new(view: &Arc<CatalogSnapshot>, table: &Arc<TableInfo>) -> SqlResult<CapturedTable> {
        let mut publications = view.publications_of(table);
        // Without `publish_via_partition_root`, the TRUNCATE of a partitioned table is published as that of its partitions.
        publications.retain(|how| table.partitioning.is_none() || how.publication.is_via_root);
        let filters = publications.iter().filter_map(|how| {
            Some(IndexExpr::from_text(
                how.listed.as_ref()?.filter.as_ref()?,
                &how.published_as.name,
                &table.columns,
                view,
            ))
        });
        let description = TableDescription::new(view, table, &publications);
        let json = serde_json::to_vec(&description).map_err(|error| SqlError::internal(error.to_string()))?;
        let mut hash = DefaultHasher::new();
        hash.write(&json);
        Ok(CapturedTable {
            description,
            stored: Arc::new(Description { id: hash.finish(), json }),
            columns: table.live_columns().map(|(n, column)| (n, column.ty)).collect(),
            key: view.replica_identity(table).1,
            filters: filters.collect::<SqlResult<_>>()?,
        })
    }

    pub(super) fn is_published(&self) -> bool {
        !self.description.publications.is_empty()
    }

    pub(super) fn has_full_identity(&self) -> bool {
        self.description.table().identity == 'f'
    }

    /// Fails with PostgreSQL's errors if an UPDATE or DELETE is published but its rows cannot be identified or filtered.
    pub(super) fn check(&self, action: RowAction) -> SqlResult<()> {
        let table = self.description.table();
        let (verb, verbs, doing) = match action {
            RowAction::Update => ("update", "updates", "updating"),
            _ => ("delete from", "deletes", "deleting from"),
        };
        let publishing = || self.description.publications.iter().filter(move |one| one.publishes(action));
        let has_bad_filter = |one: &PublicationDescription| {
            one.filter.is_some_and(|n| self.filters[n].input_columns().iter().any(|n| !self.key.contains(n)))
        };
        let has_bad_columns = |one: &PublicationDescription| {
            let lacks_key = || {
                table.columns.iter().any(|column| column.is_key && !one.columns.contains(&column.position))
            };
            !one.columns.is_empty() && (self.has_full_identity() || lacks_key())
        };
        let refused = |detail| {
            Err(SqlError::new(
                sqlstate::INVALID_COLUMN_REFERENCE,
                format!("cannot {verb} table \"{}\"", table.name),
            )
            .detail(detail))
        };
        if publishing().any(has_bad_filter) {
            return refused(
                "Column used in the publication WHERE expression is not part of the replica identity.",
            );
        }
        if publishing().any(has_bad_columns) {
            return refused("Column list used by the publication does not cover the replica identity.");
        }
        if self.key.is_empty() && !self.has_full_identity() && publishing().next().is_some() {
            let message = format!(
                "cannot {verb} table \"{}\" because it does not have a replica identity and publishes {verbs}",
                table.name
            );
            return Err(SqlError::new(sqlstate::OBJECT_NOT_IN_STATE, message)
                .hint(format!("To enable {doing} the table, set REPLICA IDENTITY using ALTER TABLE.")));
        }
        Ok(())
    }

    /// Evaluates each row filter for a change, if its publication publishes the action.
    pub(super) fn filter(
        &self,
        action: RowAction,
        old: Option<&[Datum]>,
        new: Option<&[Datum]>,
    ) -> SqlResult<Vec<u8>> {
        let filtering = self.description.publications.iter().filter(|one| one.filter.is_some());
        let result = |(publication, filter): (&PublicationDescription, &IndexExpr)| {
            let passes =
                |row: Option<&[Datum]>, bit: u8| match row
                    .filter(|_| publication.publishes(action))
                    .map(|row| filter.eval(row))
                {
                    Some(Ok(Datum::Bool(true))) => Ok(bit),
                    Some(Err(error)) => Err(error
                        .with_context_line(format!("row filter of publication \"{}\"", publication.name))),
                    _ => Ok(0),
                };
            Ok(passes(old, OLD_ROW_PASSES)? | passes(new, NEW_ROW_PASSES)?)
        };
        filtering.zip(&self.filters).map(result).collect()
    }
}
