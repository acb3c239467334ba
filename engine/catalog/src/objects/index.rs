//! Index definitions and the computation of index keys from table columns or expressions.
//!
//! Invariant: a key depends only on the row's bytes, so index scans, unique checks and vacuum all compute the same key for the
//! same row version.

use std::sync::Arc;

use sextant_pages::btree::Tree;
use sextant_redo::PageId;
use sextant_tables::table::method::IndexMethod;
use sextant_tables::table::{Index, IndexKey, KeyExtractor};
use sextant_values::inverted::GinOperatorClass;
use sextant_values::key::KeyOrder;
use sextant_values::{Collation, Datum, SqlResult, SqlType, key};

use super::access_method::{AccessMethod, IndexEntryKind};
use super::exclusion::Exclusion;
use super::{index_method, index_version};
use crate::model::{CatalogSnapshot, ColumnInfo, ConstraintTiming, TableInfo};
use crate::{IndexClauses, IndexExpr, quote_if_needed};

/// The source of an index column's values.
#[derive(Debug, Clone)]
pub enum KeySource {
    /// A zero-based table column.
    Column(usize),
    /// An expression over the row.
    Expr(Arc<IndexExpr>),
}

/// A key column of an index.
#[derive(Debug, Clone)]
pub struct IndexColumn {
    pub source: KeySource,
    pub ty: SqlType,
    /// The sort direction and the position of NULLs.
    pub order: KeyOrder,
    /// The GIN operator class, which extracts keys from the column's values.
    pub class: Option<GinOperatorClass>,
    /// Whether the index specifies a collation that differs from that of the source values.
    pub recollated: bool,
}

/// The definition of an index.
#[derive(Debug, Clone)]
pub struct IndexInfo {
    pub oid: u32,
    /// The OID of the schema, which is the same as the table's.
    pub namespace: u32,
    /// The name of the index, and of its constraint if it has one.
    pub name: String,
    /// The table's OID.
    pub table: u32,
    pub method: AccessMethod,
    /// The kind of entries stored for each row. GIN and GiST indexes created by older builds have none.
    pub entries: IndexEntryKind,
    /// Whether keys must be unique. NULLs are distinct unless `nulls_equal` is set.
    pub unique: bool,
    /// Whether the index is NULLS NOT DISTINCT.
    pub nulls_equal: bool,
    /// Whether the index implements the primary key.
    pub primary: bool,
    /// Whether the index implements a PRIMARY KEY, UNIQUE or EXCLUDE constraint of the same name.
    pub constraint: bool,
    /// The exclusion constraint that the index implements, if any.
    pub exclusion: Option<Arc<Exclusion>>,
    /// Whether the index's constraint is deferrable, and when it is checked.
    pub timing: ConstraintTiming,
    /// Whether the table is marked as clustered on this index (`indisclustered`).
    pub clustered: bool,
    /// Whether the index covers all rows, so that queries may use it (`indisvalid`).
    pub valid: bool,
    /// Whether writers maintain the index (`indisready`).
    pub ready: bool,
    /// The key columns.
    pub columns: Vec<IndexColumn>,
    /// The zero-based INCLUDE columns.
    pub include: Vec<usize>,
    /// The predicate of a partial index. Only rows that satisfy it are indexed.
    pub predicate: Option<Arc<IndexExpr>>,
    /// The table columns that the keys and the predicate read.
    pub inputs: Vec<usize>,
    /// The storage that holds the index entries.
    pub store: Index,
    /// The versions of the collations and of the other rules that the index was built with, separated by spaces. It is `None` if the
    /// keys depend on none.
    pub version: Option<String>,
}

impl IndexColumn {
    /// Creates an index column for a plain table column.
    #[must_use]
    pub fn from_table_column(columns: &[ColumnInfo], column: usize, order: KeyOrder) -> IndexColumn {
        let (source, ty) = (KeySource::Column(column), columns[column].ty);
        IndexColumn { source, ty, order, class: None, recollated: false }
    }

    /// Returns the column with the given collation, or unchanged if that does not affect its sort order.
    #[must_use]
    pub fn with_collation(self, collation: Collation) -> IndexColumn {
        if !self.ty.is_collatable() || self.ty.text_order() == collation.order {
            return self;
        }
        IndexColumn { ty: self.ty.with_collation(collation), recollated: true, ..self }
    }

    /// Returns the zero-based table column, or `None` for an expression.
    #[must_use]
    pub fn column(&self) -> Option<usize> {
        match self.source {
            KeySource::Column(n) => Some(n),
            KeySource::Expr(_) => None,
        }
    }

    /// Formats the key for error messages: a column name, a function call, or an expression in parentheses.
    #[must_use]
    pub fn display_text(&self, columns: &[ColumnInfo]) -> String {
        match &self.source {
            KeySource::Column(n) => quote_if_needed(&columns[*n].name),
            KeySource::Expr(formula) => formula.display_text().to_owned(),
        }
    }

    /// Returns the key expression, or `None` for a plain column.
    #[must_use]
    pub fn expression(&self) -> Option<&Arc<IndexExpr>> {
        match &self.source {
            KeySource::Column(_) => None,
            KeySource::Expr(formula) => Some(formula),
        }
    }

    pub fn input_columns(&self) -> &[usize] {
        match &self.source {
            KeySource::Column(n) => std::slice::from_ref(n),
            KeySource::Expr(formula) => formula.input_columns(),
        }
    }

    /// Returns the key column's value for a table row.
    pub fn value(&self, row: &[Datum]) -> SqlResult<Datum> {
        match &self.source {
            KeySource::Column(n) => Ok(row[*n].clone()),
            KeySource::Expr(formula) => formula.eval(row),
        }
    }
}

/// Returns the table columns that an index's keys and predicate read.
#[must_use]
pub(crate) fn inputs(columns: &[IndexColumn], predicate: Option<&IndexExpr>) -> Vec<usize> {
    let of_predicate = predicate.map_or(&[][..], IndexExpr::input_columns);
    let all = columns.iter().flat_map(IndexColumn::input_columns).chain(of_predicate);
    let mut inputs = Vec::new();
    all.for_each(|n| {
        if !inputs.contains(n) {
            inputs.push(*n);
        }
    });
    inputs
}

impl IndexInfo {
    /// Appends a row's index key to `out`. Returns `None` if the row is not indexed, and otherwise whether a NULL exempts it from
    /// unique checks.
    pub fn encode_key(&self, row: &[Datum], out: &mut Vec<u8>) -> SqlResult<Option<bool>> {
        if self.entries != IndexEntryKind::Ordered {
            return Ok(None);
        }
        let has_null = key_of_row(&self.columns, self.predicate.as_deref(), row, out)?;
        Ok(has_null.map(|has_null| has_null && !self.nulls_equal))
    }

    /// Whether queries can look up rows by key in this index.
    #[must_use]
    pub fn supports_key_lookup(&self) -> bool {
        self.valid && self.entries == IndexEntryKind::Ordered && !self.is_outdated()
    }

    /// Whether two versions of a row agree in all columns that the index reads.
    #[must_use]
    pub fn has_same_inputs(&self, old: &[Datum], new: &[Datum]) -> bool {
        self.inputs.iter().all(|n| old[*n] == new[*n])
    }

    /// Returns the table columns of the key, in order, or `None` for an expression index or partial index.
    #[must_use]
    pub fn plain_columns(&self) -> Option<Vec<usize>> {
        if self.predicate.is_some() {
            return None;
        }
        self.columns.iter().map(IndexColumn::column).collect()
    }

    /// Returns the access method to display in the index's definition.
    #[must_use]
    pub fn display_method(&self) -> AccessMethod {
        self.exclusion.as_ref().map_or(self.method, |of| of.method)
    }

    /// Returns the SQL text of the key expressions and the predicate.
    pub fn expression_texts(&self) -> impl Iterator<Item = &str> {
        let of_columns = self.columns.iter().filter_map(IndexColumn::expression);
        of_columns.chain(&self.predicate).map(|formula| formula.text())
    }

    /// Whether keys are unique at every moment, even in the middle of a transaction.
    #[must_use]
    pub fn is_always_unique(&self) -> bool {
        self.unique && self.valid && !self.timing.is_deferrable()
    }

    /// Whether a foreign key can reference this index: it is unique, not partial, and has no expressions. Its columns are the key
    /// columns in the sense of FOR NO KEY UPDATE.
    #[must_use]
    pub fn can_be_referenced(&self) -> bool {
        self.unique && self.predicate.is_none() && self.columns.iter().all(|part| part.column().is_some())
    }

    /// Returns a sort key for choosing the index that a foreign key references. Non-deferrable indexes are
    /// preferred, and then those that use their columns' own collations.
    #[must_use]
    pub fn rank_for_foreign_key(&self) -> (bool, bool) {
        (!self.is_always_unique(), self.columns.iter().any(|part| part.recollated))
    }

    /// Whether the given table column is one of the key columns.
    #[must_use]
    pub fn has_column(&self, column: usize) -> bool {
        self.columns.iter().any(|part| part.column() == Some(column))
    }

    /// Returns the index rebound to table columns whose types or names changed. `text` rewrites each stored expression for the new
    /// names.
    pub fn rebind(
        &self,
        table: &str,
        columns: &[ColumnInfo],
        view: &Arc<CatalogSnapshot>,
        text: &dyn Fn(&str) -> SqlResult<String>,
    ) -> SqlResult<Arc<IndexInfo>> {
        let again = |formula: &IndexExpr| {
            IndexExpr::from_text(&text(formula.text())?, table, columns, view).map(Arc::new)
        };
        let mut new = self.clone();
        for part in &mut new.columns {
            let was = part.ty;
            match &mut part.source {
                KeySource::Column(n) => part.ty = columns[*n].ty,
                KeySource::Expr(formula) => {
                    *formula = again(formula)?;
                    part.ty = formula.ty();
                }
            }
            if part.recollated {
                part.ty = part.ty.with_collation(was.collation);
            }
            if let Some(class) = part.class.filter(|_| part.ty.oid != was.oid) {
                part.class = GinOperatorClass::from_name(class.name(), part.ty)
                    .or(GinOperatorClass::default_for_type(part.ty));
            }
        }
        new.predicate = self.predicate.as_deref().map(again).transpose()?;
        if let Some(of) = &self.exclusion {
            let (operators, written) = (of.operators.clone(), of.written.clone());
            let again = Exclusion::new(of.method, operators, written, &new.columns, view)?
                .with_temporal_key(self.temporal_key());
            new.exclusion = Some(Arc::new(again));
        }
        let clauses =
            IndexClauses::from_stored(view.index_definition_clauses(self.oid).to_stored(), &new.columns);
        Ok(new.with_storage(self.store.tree.root, columns, &clauses))
    }

    /// Returns a copy of the index with the given root page and table columns.
    #[must_use]
    pub fn with_root_and_columns(&self, root: PageId, columns: &[ColumnInfo]) -> Arc<IndexInfo> {
        let method = match &self.store.key_of {
            KeyExtractor::Method(_, method) => Some(method.clone()),
            _ => index_method::configure(self.method, &self.columns, &IndexClauses::default()),
        };
        self.with_store(root, columns, method)
    }

    /// Like [`IndexInfo::with_root_and_columns`], but also configures the index method anew.
    pub(crate) fn with_storage(
        &self,
        root: PageId,
        columns: &[ColumnInfo],
        clauses: &IndexClauses,
    ) -> Arc<IndexInfo> {
        self.with_store(root, columns, index_method::configure(self.method, &self.columns, clauses))
    }

    fn with_store(
        &self,
        root: PageId,
        columns: &[ColumnInfo],
        method: Option<Arc<dyn IndexMethod>>,
    ) -> Arc<IndexInfo> {
        let predicate = self.predicate.as_ref();
        let kind = (self.entries, method, self.unique, self.nulls_equal);
        let store = store(self.oid, root, kind, &self.columns, predicate, columns);
        // A new tree is built with the current rules.
        let version = if root == self.store.tree.root {
            self.version.clone()
        } else {
            index_version::current(&self.columns, predicate.map(|expr| &**expr))
        };
        Arc::new(IndexInfo { store, version, ..self.clone() })
    }
}

fn key_of_row(
    columns: &[IndexColumn],
    predicate: Option<&IndexExpr>,
    row: &[Datum],
    out: &mut Vec<u8>,
) -> SqlResult<Option<bool>> {
    if let Some(predicate) = predicate
        && !predicate.eval(row)?.is_true()
    {
        return Ok(None);
    }
    let mut has_null = false;
    for part in columns {
        let datum = match &part.source {
            KeySource::Column(n) => {
                has_null |= row[*n].is_null();
                key::encode(&row[*n], part.ty, part.order, out);
                continue;
            }
            KeySource::Expr(formula) => formula.eval(row)?,
        };
        has_null |= datum.is_null();
        key::encode(&datum, part.ty, part.order, out);
    }
    Ok(Some(has_null))
}

/// A function that computes the index key of a stored row, or `None` if the row is not indexed.
type OneKeyOf = Arc<dyn Fn(&[u8]) -> Option<IndexKey> + Send + Sync>;

/// Builds the storage handle of an index, including the function that computes keys from stored rows.
pub(crate) fn store(
    oid: u32,
    root: PageId,
    (entries, method, unique, nulls_equal): (IndexEntryKind, Option<Arc<dyn IndexMethod>>, bool, bool),
    parts: &[IndexColumn],
    predicate: Option<&Arc<IndexExpr>>,
    columns: &[ColumnInfo],
) -> Index {
    let plain: Option<Vec<usize>> = parts.iter().map(IndexColumn::column).collect();
    let key_of = || match (plain, predicate) {
        (Some(plain), None) => of_columns(parts.to_vec(), plain, columns),
        _ => of_expressions(parts.to_vec(), predicate.cloned(), columns),
    };
    let key_of = match entries {
        IndexEntryKind::Ordered if nulls_equal => {
            let key_of = key_of();
            KeyExtractor::One(Arc::new(move |row| key_of(row).map(|key| IndexKey { distinct: true, ..key })))
        }
        IndexEntryKind::Ordered => KeyExtractor::One(key_of()),
        _ => match method.filter(|_| entries.has_method()) {
            Some(method) => index_method::key_extractor(method, parts.to_vec(), predicate.cloned(), columns),
            None => KeyExtractor::One(Arc::new(|_| None)),
        },
    };
    let reads = inputs(parts, predicate.map(|formula| &**formula)).into_iter().collect();
    Index { oid, tree: Tree { root }, unique, key_of, reads }
}

/// Discards an error in the computation of a stored row's key, and tells purge that the key is unknown.
pub(super) fn reporting_failure<T, E>(result: Result<T, E>) -> Option<T> {
    result.inspect_err(|_| sextant_tables::table::report_key_failure()).ok()
}

fn of_columns(parts: Vec<IndexColumn>, plain: Vec<usize>, columns: &[ColumnInfo]) -> OneKeyOf {
    let layout = TableInfo::row_layout_for(columns);
    Arc::new(move |row| {
        let row = reporting_failure(layout.read(row))?;
        let mut key = IndexKey { bytes: Vec::with_capacity(16), distinct: true };
        for (part, column) in parts.iter().zip(&plain) {
            let datum = reporting_failure(row.get(*column))?;
            key.distinct &= !datum.is_null();
            key::encode(&datum, part.ty, part.order, &mut key.bytes);
        }
        Some(key)
    })
}

/// Returns a function that decodes the columns of a stored row that an index reads.
pub(super) fn input_decoder(
    parts: &[IndexColumn],
    predicate: Option<&IndexExpr>,
    columns: &[ColumnInfo],
) -> impl Fn(&[u8]) -> Option<Vec<Datum>> + use<> {
    let (layout, inputs) = (TableInfo::row_layout_for(columns), inputs(parts, predicate));
    let wanted: Vec<bool> = (0..columns.len()).map(|n| inputs.contains(&n)).collect();
    move |bytes| {
        let mut row = Vec::with_capacity(wanted.len());
        reporting_failure(layout.decode_into(bytes, &wanted, &mut row)).map(|()| row)
    }
}

/// Returns the key function of an expression or partial index. A row version whose expression fails has no entry, because the
/// statement that wrote it failed.
fn of_expressions(
    parts: Vec<IndexColumn>,
    predicate: Option<Arc<IndexExpr>>,
    columns: &[ColumnInfo],
) -> OneKeyOf {
    let decode = input_decoder(&parts, predicate.as_deref(), columns);
    Arc::new(move |bytes| {
        let row = decode(bytes)?;
        let mut bytes = Vec::with_capacity(16);
        let has_null = reporting_failure(key_of_row(&parts, predicate.as_deref(), &row, &mut bytes))??;
        Some(IndexKey { bytes, distinct: !has_null })
    })
}
