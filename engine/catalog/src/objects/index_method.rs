//! Connects indexes to their index methods ([`sextant_tables::table::method`]): GIN, GiST and the vector methods.
//!
//! Indexes that were created by builds without their method stay empty until REINDEX.

use std::ops::Range;
use std::sync::Arc;

use sextant_pages::space;
use sextant_tables::table::method::{Gin, Gist, Hnsw, IndexMethod, IvfFlat};
use sextant_tables::table::{KeyExtractor, MAX_INDEXED_VALUE_BYTES, RowId};
use sextant_tables::txn::{Transaction, TxnError};
use sextant_values::extensions::ClassSupport;
use sextant_values::gist::GistClass;
use sextant_values::inverted::GinOperatorClass;
use sextant_values::{Datum, SqlResult, sqlstate};
use sextant_volume_interface::BoxFuture;

use super::access_method::{AccessMethod, IndexEntryKind};
use super::index::{IndexColumn, IndexInfo, input_decoder, reporting_failure};
use crate::model::{ColumnInfo, TableInfo};
use crate::{Catalog, IndexClauses, IndexExpr, OperatorClass};

/// The number of keys buffered before they are inserted into the index.
const HELD_MAX: usize = 50_000;

/// An extra flag in `pg_index.indoption`: an index with an index method has entries.
const HAS_ENTRIES: i16 = 4;
/// An extra flag in `pg_index.indoption`: the column uses `jsonb_path_ops`.
const OF_PATHS: i16 = 8;
/// An extra flag in `pg_index.indoption`: the column has no entries, as with `btree_gin`.
const IS_WHOLE: i16 = 16;
/// An extra flag in `pg_index.indoption`: the column's keys are the texts of lexemes, not their hashes.
const OF_TEXTS: i16 = 32;

/// Returns the method of an index with these columns and clauses, or `None` for a B-tree or an index without entries.
pub(crate) fn configure(
    method: AccessMethod,
    parts: &[IndexColumn],
    clauses: &IndexClauses,
) -> Option<Arc<dyn IndexMethod>> {
    let class = |n: usize| {
        clauses.for_key_column(n).opclass.or_else(|| OperatorClass::default_for(method, parts.get(n)?.ty))
    };
    let gist_column =
        |(n, part): (usize, &IndexColumn)| match class(n).map(|class| (class.support, class.name)) {
            Some((ClassSupport::Gist(class), _)) => (class, part.ty),
            class => (GistClass::builtin(class.map_or("", |(_, name)| name), part.ty), part.ty),
        };
    let metric = || if let ClassSupport::Distance(metric) = class(0)?.support { Some(metric) } else { None };
    Some(match method {
        AccessMethod::Gin => Arc::new(Gin(parts.iter().map(|part| part.class).collect())),
        AccessMethod::Gist | AccessMethod::Spgist => {
            Arc::new(Gist::new(parts.iter().enumerate().map(gist_column)))
        }
        AccessMethod::Hnsw => Arc::new(Hnsw {
            metric: metric()?,
            m: clauses.integer_parameter("m").unwrap_or(Hnsw::DEFAULT_M),
            ef_construction: clauses
                .integer_parameter("ef_construction")
                .unwrap_or(Hnsw::DEFAULT_EF_CONSTRUCTION),
        }),
        AccessMethod::Ivfflat => Arc::new(IvfFlat {
            metric: metric()?,
            lists: clauses.integer_parameter("lists").unwrap_or(IvfFlat::DEFAULT_LISTS),
        }),
        AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Brin | AccessMethod::Bloom => return None,
    })
}

/// Returns the extra flags of an index column for `pg_index.indoption`.
pub(crate) fn option(index: &IndexInfo, part: &IndexColumn) -> i64 {
    let has_entries = if index.entries.has_method() { HAS_ENTRIES } else { 0 };
    let of_class = match part.class {
        Some(GinOperatorClass::Paths) => OF_PATHS,
        Some(GinOperatorClass::LexemeTexts) => OF_TEXTS,
        _ => 0,
    };
    let is_whole = if index.method == AccessMethod::Gin && part.class.is_none() { IS_WHOLE } else { 0 };
    i64::from(has_entries | of_class | is_whole)
}

/// Decodes the extra flags in `indoption`. Sets each column's GIN operator class and returns the kind of entries that the index has.
pub(crate) fn read_options(
    method: AccessMethod,
    options: &[i16],
    parts: &mut [IndexColumn],
) -> IndexEntryKind {
    if !method.entry_kind().has_method() {
        return method.entry_kind();
    }
    for (part, option) in parts.iter_mut().zip(options).filter(|_| method == AccessMethod::Gin) {
        let of_type = GinOperatorClass::default_for_type(part.ty);
        let is_of_paths = option & OF_PATHS != 0 && of_type == Some(GinOperatorClass::Document);
        let of_string = part.ty.is_string().then_some(GinOperatorClass::Trigrams);
        part.class = match option {
            _ if option & IS_WHOLE != 0 => None,
            _ if is_of_paths => Some(GinOperatorClass::Paths),
            _ if option & OF_TEXTS != 0 => Some(GinOperatorClass::LexemeTexts),
            _ => of_type.or(of_string),
        };
    }
    if options.iter().all(|option| option & HAS_ENTRIES != 0) {
        method.entry_kind()
    } else {
        IndexEntryKind::None
    }
}

/// Returns the values of a row in the columns of an index, or `None` if a partial index excludes the row.
fn indexed_values(
    parts: &[IndexColumn],
    predicate: Option<&IndexExpr>,
    row: &[Datum],
) -> SqlResult<Option<Vec<Datum>>> {
    if let Some(predicate) = predicate
        && !predicate.eval(row)?.is_true()
    {
        return Ok(None);
    }
    parts.iter().map(|part| part.value(row)).collect::<SqlResult<Vec<_>>>().map(Some)
}

/// Returns the function that extracts keys from stored rows. A row version whose expression fails has no keys, because the
/// statement that wrote it failed.
pub(crate) fn key_extractor(
    method: Arc<dyn IndexMethod>,
    parts: Vec<IndexColumn>,
    predicate: Option<Arc<IndexExpr>>,
    columns: &[ColumnInfo],
) -> KeyExtractor {
    let decode = input_decoder(&parts, predicate.as_deref(), columns);
    let own = method.clone();
    let keys_of = move |bytes: Option<&[u8]>| {
        let Some(bytes) = bytes else { return own.keys(None) };
        let values = decode(bytes)
            .and_then(|row| reporting_failure(indexed_values(&parts, predicate.as_deref(), &row)));
        values.flatten().map_or_else(Vec::new, |values| own.keys(Some(&values[..])))
    };
    KeyExtractor::Method(Arc::new(keys_of), method)
}

impl IndexColumn {
    /// Returns the name of the column's operator class, unless it is the default for the type.
    #[must_use]
    pub fn non_default_opclass(&self) -> Option<&'static str> {
        let default = GinOperatorClass::default_for_type(self.ty).map(GinOperatorClass::name);
        self.class.map(GinOperatorClass::name).filter(|name| default != Some(name))
    }
}

impl IndexInfo {
    /// Whether this is a valid GIN index that queries can use.
    #[must_use]
    pub fn is_inverted(&self) -> bool {
        self.valid && self.entries == IndexEntryKind::Inverted
    }

    /// Returns the index method, if queries can use the index through it.
    #[must_use]
    pub fn usable_method(&self) -> Option<&dyn IndexMethod> {
        self.store.method().filter(|_| self.valid && !self.is_outdated())
    }

    /// Whether an earlier build created the index without entries, which REINDEX would now add.
    #[must_use]
    pub fn lacks_entries(&self) -> bool {
        self.entries == IndexEntryKind::None && self.method.entry_kind().has_method()
    }

    /// Returns the keys that the index method stores for a row, sorted and without duplicates. A B-tree has none.
    pub fn method_keys(&self, table: &TableInfo, row: &[Datum]) -> SqlResult<Vec<Vec<u8>>> {
        let mut keys = Vec::new();
        self.visit_method_keys(table, row, &mut |key| keys.push(key.to_vec()))?;
        Ok(keys)
    }

    /// Calls `visit` with each of the row's [keys](IndexInfo::method_keys), in order. A failure precedes the first call.
    pub fn visit_method_keys(
        &self,
        table: &TableInfo,
        row: &[Datum],
        visit: &mut dyn FnMut(&[u8]),
    ) -> SqlResult<()> {
        let Some(method) = self.store.method() else { return Ok(()) };
        // Apply the same length limit as for stored rows.
        if self.store.reads.iter().any(|n| table.layout.is_longer_than(*n, &row[*n], MAX_INDEXED_VALUE_BYTES))
        {
            method.visit_keys(None, visit);
        } else if let Some(values) = indexed_values(&self.columns, self.predicate.as_deref(), row)? {
            method.visit_keys(Some(&values[..]), visit);
        }
        Ok(())
    }

    /// Returns the keys of the index method that an update takes from a row, and those that it adds.
    pub(crate) fn lost_and_gained_keys(
        &self,
        table: &TableInfo,
        (old, new): (&[Datum], &[Datum]),
    ) -> SqlResult<[Vec<Vec<u8>>; 2]> {
        let (mut bytes, mut places) = (Vec::<u8>::with_capacity(256), Vec::with_capacity(32));
        self.visit_method_keys(table, old, &mut |key| {
            places.push(bytes.len()..bytes.len() + key.len());
            bytes.extend_from_slice(key);
        })?;
        let mut earlier = places.into_iter().map(|place: Range<usize>| &bytes[place]).peekable();
        let (mut lost, mut gained) = (Vec::new(), Vec::new());
        self.visit_method_keys(table, new, &mut |key| {
            while let Some(gone) = earlier.next_if(|other| *other < key) {
                lost.push(gone.to_vec());
            }
            if earlier.next_if(|other| *other == key).is_none() {
                gained.push(key.to_vec());
            }
        })?;
        lost.extend(earlier.map(<[u8]>::to_vec));
        Ok([lost, gained])
    }
}

fn maintained_indexes(table: &TableInfo) -> impl Iterator<Item = &Arc<IndexInfo>> {
    table.indexes.iter().filter(|index| index.ready && index.entries.has_method())
}

/// Whether a table has indexes with an index method that writers must maintain.
pub(crate) fn has_indexes(table: &TableInfo) -> bool {
    maintained_indexes(table).next().is_some()
}

/// Adds newly inserted rows to the table's indexes that have an index method and are `wanted`.
pub(crate) fn insert<'a>(
    txn: &'a mut Transaction,
    table: &'a TableInfo,
    rows: Vec<(RowId, &'a [Datum])>,
    wanted: fn(&IndexInfo) -> bool,
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        for index in maintained_indexes(table) {
            if !wanted(index) {
                continue;
            }
            let mut keys = Vec::new();
            for (id, row) in &rows {
                keys.extend(index.method_keys(table, row)?.into_iter().map(|key| (*id, key)));
                if keys.len() >= HELD_MAX {
                    index.store.insert_keys(txn, &table.store, std::mem::take(&mut keys)).await?;
                }
            }
            index.store.insert_keys(txn, &table.store, keys).await?;
        }
        Ok(())
    })
}

/// Updates the table's indexes that have an index method with the keys that an updated row gained and lost.
pub(crate) fn update<'a>(
    txn: &'a mut Transaction,
    table: &'a TableInfo,
    id: RowId,
    (old, new): (&'a [Datum], &'a [Datum]),
) -> BoxFuture<'a, SqlResult<()>> {
    Box::pin(async move {
        for index in maintained_indexes(table).filter(|index| !index.has_same_inputs(old, new)) {
            let [gone, added] = index.lost_and_gained_keys(table, (old, new))?;
            index.store.insert_keys(txn, &table.store, added.into_iter().map(|key| (id, key))).await?;
            if !gone.is_empty() {
                index.store.mark_keys_obsolete(txn, &table.store, id, gone).await?;
            }
        }
        Ok(())
    })
}

impl Catalog {
    /// Makes the columns of an index that is about to be built store lexemes as text, if the volume's format allows that. Returns
    /// whether a column has changed.
    pub(crate) async fn use_lexeme_texts(&self, parts: &mut [IndexColumn]) -> SqlResult<bool> {
        let is_hashed = |part: &IndexColumn| part.class == Some(GinOperatorClass::Lexemes);
        let pool = self.system.pool();
        if !parts.iter().any(is_hashed)
            || pool.run(|| space::format_version(pool)).await.map_err(TxnError::from)?
                < space::FORMAT_WITH_PREFIX_SEARCH
        {
            return Ok(false);
        }
        for part in parts.iter_mut().filter(|part| is_hashed(part)) {
            part.class = Some(GinOperatorClass::LexemeTexts);
        }
        Ok(true)
    }

    /// Returns the kind of entries for a new index with this method and these columns. It first raises the volume format to
    /// exclude builds that would not maintain the index. While such builds run, a GiST index is created without entries, as they do.
    pub async fn prepare_entry_kind(
        &self,
        method: AccessMethod,
        of: &[IndexColumn],
    ) -> SqlResult<IndexEntryKind> {
        let entries = method.entry_kind();
        if entries == IndexEntryKind::Summarized {
            return match self.require_extensions_format("fill GiST indexes").await {
                Err(error) if error.sqlstate == sqlstate::OBJECT_NOT_IN_STATE => Ok(IndexEntryKind::None),
                raised => raised.map(|()| entries),
            };
        }
        if entries == IndexEntryKind::Inverted {
            let is_of_words = |part: &IndexColumn| {
                matches!(part.class, Some(GinOperatorClass::Lexemes | GinOperatorClass::Trigrams))
            };
            let format = if of.iter().any(is_of_words) {
                space::FORMAT_WITH_TEXT_SEARCH
            } else {
                space::FORMAT_WITH_GIN
            };
            let raised = space::raise_format(self.system.pool(), format).await;
            raised.map_err(TxnError::from)?;
        }
        Ok(entries)
    }
}
