//! Finds the referenced and referencing rows of a foreign key, and compares key values.

use sextant_catalog::relation::KeyScan;
use sextant_catalog::{IndexColumn, IndexInfo, TableInfo, relation, stored};
use sextant_query::bind::ForeignKeyLink;
use sextant_tables::table::{RowBatch, RowId, TableScan};
use sextant_tables::txn::Snapshot;
use sextant_values::{Datum, FormatContext, SqlResult, SqlType, compare, key, oids, to_text};

/// Returns the referenced row with this key, if there is one.
pub(super) async fn parent_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    // Use the index only if its collations define equality as the columns' collations do. Otherwise it could
    // miss an equal key or return an unequal one.
    let has_columns_equality = |part: &IndexColumn| {
        part.column().is_some_and(|n| {
            link.referenced_table.columns[n].ty.text_order().has_same_equality(part.ty.text_order())
        })
    };
    let is_match = |row: &[Datum]| Ok(same_key(link, &link.key_from_referenced_row(row), key));
    if !link.referenced_index.columns.iter().all(has_columns_equality) {
        return Box::pin(scan_for(
            &link.referenced_table,
            &link.foreign_key.parent_columns,
            snapshot,
            usize::MAX,
            &is_match,
        ))
        .await;
    }
    let Some(values) = in_order(&link.referenced_index, &link.foreign_key.parent_columns, key) else {
        return Ok(Vec::new());
    };
    relation::find_by_key_limited(
        snapshot,
        &link.referenced_table,
        &link.referenced_index,
        &values,
        usize::MAX,
    )
    .await
}

/// Returns up to `limit` rows that reference this key.
pub(super) async fn child_rows(
    link: &ForeignKeyLink,
    key: &[Datum],
    snapshot: &Snapshot,
    limit: usize,
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let child = &link.referencing_table;
    if let Some(index) = &link.referencing_index {
        let Some(values) = in_order(index, &link.foreign_key.columns, key) else { return Ok(Vec::new()) };
        return relation::find_by_key_limited(snapshot, child, index, &values, limit).await;
    }
    // Treat NULLs as equal, so that the scan also finds rows whose partly NULL key violates MATCH FULL.
    let is_match = |row: &[Datum]| Ok(is_not_distinct(link, &link.key_from_referencing_row(row)?, key));
    scan_for(child, &link.foreign_key.columns, snapshot, limit, &is_match).await
}

/// A scan of the rows that reference one key, of which there may be any number.
pub(super) struct ReferencingRows<'a> {
    link: &'a ForeignKeyLink,
    key: &'a [Datum],
    source: Source<'a>,
}

enum Source<'a> {
    Index(Box<KeyScan<'a>>, &'a IndexInfo),
    /// A table scan, its current batch, and the number of that batch's rows that have been examined.
    Table(Box<TableScan>, RowBatch, usize),
    Nothing,
}

impl<'a> ReferencingRows<'a> {
    pub(super) fn new(
        link: &'a ForeignKeyLink,
        key: &'a [Datum],
        snapshot: &'a Snapshot,
    ) -> ReferencingRows<'a> {
        let source = match &link.referencing_index {
            Some(index) => {
                in_order(index, &link.foreign_key.columns, key).map_or(Source::Nothing, |values| {
                    Source::Index(
                        Box::new(KeyScan::new(snapshot, &link.referencing_table, index, &values)),
                        index,
                    )
                })
            }
            None => Source::Table(Box::new(TableScan::new(snapshot.clone())), RowBatch::new(), 0),
        };
        ReferencingRows { link, key, source }
    }

    pub(super) async fn next_id(&mut self) -> SqlResult<Option<RowId>> {
        let (link, child) = (self.link, &self.link.referencing_table);
        match &mut self.source {
            Source::Index(scan, index) => {
                Ok(scan.next_row(|n| index.store.reads.contains(&n)).await?.map(|(id, _)| id))
            }
            Source::Table(scan, batch, done) => loop {
                while *done >= batch.len() {
                    if !scan.next_batch(&child.store, batch).await? {
                        return Ok(None);
                    }
                    *done = 0;
                }
                let (id, bytes) = batch.get(*done);
                *done += 1;
                let row = stored::decode(child, id, bytes, |n| link.foreign_key.columns.contains(&n)).await?;
                if is_not_distinct(link, &link.key_from_referencing_row(&row)?, self.key) {
                    return Ok(Some(id));
                }
            },
            Source::Nothing => Ok(None),
        }
    }
}

/// Scans a table for up to `limit` matching rows. `is_match` reads only `columns`.
async fn scan_for(
    table: &TableInfo,
    columns: &[usize],
    snapshot: &Snapshot,
    limit: usize,
    is_match: &(dyn Fn(&[Datum]) -> SqlResult<bool> + Sync),
) -> SqlResult<Vec<(RowId, Vec<Datum>)>> {
    let mut scan = TableScan::new(snapshot.clone());
    let (mut batch, mut found) = (RowBatch::new(), Vec::new());
    while scan.next_batch(&table.store, &mut batch).await? {
        for (id, bytes) in batch.iter() {
            let row = stored::decode(table, id, bytes, |n| columns.contains(&n)).await?;
            if is_match(&row)? {
                found.push((id, row));
                if found.len() >= limit {
                    return Ok(found);
                }
            }
        }
    }
    Ok(found)
}

/// Converts a key to the order and types of an index's leading columns. Returns `None` if a value is out of range for its column.
pub(super) fn in_order(index: &IndexInfo, columns: &[usize], key: &[Datum]) -> Option<Vec<Datum>> {
    let leading = index.columns.iter().take(columns.len());
    leading
        .map(|part| {
            let at = columns.iter().position(|n| part.column() == Some(*n))?;
            as_integer(key.get(at)?, part.ty)
        })
        .collect()
}

/// Converts an integer to the column type `ty`, because a foreign key may link integer columns of different sizes. Returns `None`
/// if it is out of range; other values pass unchanged.
pub(super) fn as_integer(value: &Datum, ty: SqlType) -> Option<Datum> {
    let Some(n) = value.as_i64() else { return Some(value.clone()) };
    match ty.oid {
        oids::INT2 => n.try_into().ok().map(Datum::Int2),
        oids::INT4 => n.try_into().ok().map(Datum::Int4),
        oids::INT8 => Some(Datum::Int8(n)),
        _ => Some(value.clone()),
    }
}

pub(super) fn same_key(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    !a.iter().any(Datum::is_null) && is_not_distinct(link, a, b)
}

fn is_not_distinct(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    let ty = |n: &usize| link.referenced_table.columns[*n].ty;
    let mut pairs = a.iter().zip(b).zip(link.foreign_key.parent_columns.iter().map(ty));
    pairs.all(|((a, b), ty)| compare(a, b, ty).map_or(a.is_null() && b.is_null(), std::cmp::Ordering::is_eq))
}

/// Whether two equal keys also have the same text form.
pub(super) fn same_text(link: &ForeignKeyLink, a: &[Datum], b: &[Datum]) -> bool {
    let text = |value: &Datum, n: usize| {
        to_text(value, link.referenced_table.columns[n].ty, &FormatContext::default())
    };
    let mut pairs = a.iter().zip(b).zip(&link.foreign_key.parent_columns);
    pairs.all(|((a, b), n)| a.as_i64().is_some() || text(a, *n) == text(b, *n))
}

pub(super) fn encoded(link: &ForeignKeyLink, values: &[Datum]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (value, n) in values.iter().zip(&link.foreign_key.parent_columns) {
        key::encode(value, link.referenced_table.columns[*n].ty, Default::default(), &mut bytes);
    }
    bytes
}
