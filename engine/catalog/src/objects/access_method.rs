//! Index access methods. `hash` and `brin` indexes are stored as B-trees, which return the same results, and `spgist` indexes as GiST.
//! [`super::index_method`] connects the others to their implementations. `bloom` indexes are accepted and displayed but have no entries.

use sextant_values::inverted::GinOperatorClass;
use sextant_values::{SqlError, SqlResult, SqlType, TypeCategory, sqlstate};

/// The access method in an index's USING clause.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum AccessMethod {
    #[default]
    Btree,
    Hash,
    Gist,
    Gin,
    Spgist,
    Brin,
    /// The method of the extension `bloom`.
    Bloom,
    /// A method of the extension `vector`.
    Hnsw,
    /// A method of the extension `vector`.
    Ivfflat,
}

/// The kind of entries that an index stores for each row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum IndexEntryKind {
    /// The index stores no entries.
    None,
    /// The index stores one entry per row, sorted by key.
    Ordered,
    /// The index stores one entry per element of the indexed values, as GIN does.
    Inverted,
    /// The index stores the bounds of each row's values, and unions of them, as GiST does.
    Summarized,
    /// The index stores each row's vector.
    Vectors,
}

impl IndexEntryKind {
    /// Whether an index method maintains the entries.
    #[must_use]
    pub fn has_method(self) -> bool {
        !matches!(self, IndexEntryKind::None | IndexEntryKind::Ordered)
    }
}

impl AccessMethod {
    pub const ALL: [AccessMethod; 6] = [
        AccessMethod::Btree,
        AccessMethod::Hash,
        AccessMethod::Gist,
        AccessMethod::Gin,
        AccessMethod::Spgist,
        AccessMethod::Brin,
    ];

    /// Returns the built-in methods and those of extensions.
    pub fn with_extensions() -> impl Iterator<Item = AccessMethod> {
        AccessMethod::ALL.into_iter().chain([AccessMethod::Bloom, AccessMethod::Hnsw, AccessMethod::Ivfflat])
    }

    /// Whether the method is built in, or its extension is installed.
    #[must_use]
    pub fn is_available(self, view: &crate::CatalogSnapshot) -> bool {
        match self {
            AccessMethod::Bloom => view.has_extension("bloom"),
            AccessMethod::Hnsw | AccessMethod::Ivfflat => view.has_extension("vector"),
            _ => true,
        }
    }

    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            AccessMethod::Btree => "btree",
            AccessMethod::Hash => "hash",
            AccessMethod::Gist => "gist",
            AccessMethod::Gin => "gin",
            AccessMethod::Spgist => "spgist",
            AccessMethod::Brin => "brin",
            AccessMethod::Bloom => "bloom",
            AccessMethod::Hnsw => "hnsw",
            AccessMethod::Ivfflat => "ivfflat",
        }
    }

    /// Returns the method's OID in pg_am.
    #[must_use]
    pub fn oid(self) -> u32 {
        match self {
            AccessMethod::Btree => 403,
            AccessMethod::Hash => 405,
            AccessMethod::Gist => 783,
            AccessMethod::Gin => 2742,
            AccessMethod::Spgist => 4000,
            AccessMethod::Brin => 3580,
            AccessMethod::Bloom => 11_100,
            AccessMethod::Hnsw => 11_110,
            AccessMethod::Ivfflat => 11_111,
        }
    }

    /// Returns the method with this OID, or the default method for an unknown OID. Older volumes use only the
    /// default.
    #[must_use]
    pub fn from_oid(oid: u32) -> AccessMethod {
        AccessMethod::with_extensions().find(|method| method.oid() == oid).unwrap_or_default()
    }

    /// Looks up an access method by name.
    ///
    /// # Errors
    /// 42704 if the method does not exist.
    pub fn from_name(name: &str) -> SqlResult<AccessMethod> {
        AccessMethod::with_extensions().find(|method| method.name() == name).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("access method \"{name}\" does not exist"))
        })
    }

    /// Returns the kind of entries that a new index with this method stores.
    #[must_use]
    pub fn entry_kind(self) -> IndexEntryKind {
        match self {
            AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Brin => IndexEntryKind::Ordered,
            AccessMethod::Gin => IndexEntryKind::Inverted,
            AccessMethod::Gist | AccessMethod::Spgist => IndexEntryKind::Summarized,
            AccessMethod::Hnsw | AccessMethod::Ivfflat => IndexEntryKind::Vectors,
            AccessMethod::Bloom => IndexEntryKind::None,
        }
    }

    /// Whether PostgreSQL has a default operator class for this method and type.
    #[must_use]
    pub fn has_default_opclass(self, ty: SqlType) -> bool {
        match self {
            AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Brin => ty.is_comparable(),
            AccessMethod::Bloom | AccessMethod::Hnsw | AccessMethod::Ivfflat => false,
            AccessMethod::Gin => GinOperatorClass::default_for_type(ty).is_some(),
            AccessMethod::Gist => {
                use SqlType as T;
                let others = [T::TSVECTOR, T::TSQUERY, T::POINT, T::BOX, T::POLYGON, T::CIRCLE];
                ty.category() == TypeCategory::Range || others.contains(&ty)
            }
            AccessMethod::Spgist => {
                let others = [SqlType::INET, SqlType::POINT, SqlType::BOX, SqlType::POLYGON];
                ty.category() == TypeCategory::Range || ty.is_string() || others.contains(&ty)
            }
        }
    }
}
