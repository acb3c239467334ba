//! Access methods of indexes. What is made with `hash` or `brin` is a B-tree, which gives the same answers. `gin` has an entry for each
//! thing that is inside of a value ([`super::inverted`]). `gist` and `spgist` are for questions that neither helps with, so these
//! indexes are kept and shown, and have no entries.

use sextant_values::inverted::InvertedClass;
use sextant_values::{SqlError, SqlResult, SqlType, TypeClass, sqlstate};

/// What an index was made with.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum AccessMethod {
    /// The default.
    #[default]
    Btree,
    /// For equality.
    Hash,
    /// Generalized search trees.
    Gist,
    /// The elements of arrays and documents.
    Gin,
    /// Trees that divide a space.
    Spgist,
    /// Ranges of blocks.
    Brin,
}

/// What an index has for a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Entries {
    /// Nothing.
    None,
    /// One entry, in the order of its values.
    Ordered,
    /// One for each thing inside of its values.
    Inverted,
}

impl AccessMethod {
    /// All of them.
    pub const ALL: [AccessMethod; 6] = [
        AccessMethod::Btree,
        AccessMethod::Hash,
        AccessMethod::Gist,
        AccessMethod::Gin,
        AccessMethod::Spgist,
        AccessMethod::Brin,
    ];

    /// Its name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            AccessMethod::Btree => "btree",
            AccessMethod::Hash => "hash",
            AccessMethod::Gist => "gist",
            AccessMethod::Gin => "gin",
            AccessMethod::Spgist => "spgist",
            AccessMethod::Brin => "brin",
        }
    }

    /// Its OID in pg_am.
    #[must_use]
    pub fn oid(self) -> u32 {
        match self {
            AccessMethod::Btree => 403,
            AccessMethod::Hash => 405,
            AccessMethod::Gist => 783,
            AccessMethod::Gin => 2742,
            AccessMethod::Spgist => 4000,
            AccessMethod::Brin => 3580,
        }
    }

    /// What has this OID; older volumes say nothing of others than the default.
    #[must_use]
    pub fn of_oid(oid: u32) -> AccessMethod {
        AccessMethod::ALL.into_iter().find(|method| method.oid() == oid).unwrap_or_default()
    }

    /// The method of a name; 42704 if there is none.
    ///
    /// # Errors
    /// There is none.
    pub fn named(name: &str) -> SqlResult<AccessMethod> {
        AccessMethod::ALL.into_iter().find(|method| method.name() == name).ok_or_else(|| {
            SqlError::new(sqlstate::UNDEFINED_OBJECT, format!("access method \"{name}\" does not exist"))
        })
    }

    /// What a new index of it has.
    #[must_use]
    pub fn entries(self) -> Entries {
        match self {
            AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Brin => Entries::Ordered,
            AccessMethod::Gin => Entries::Inverted,
            AccessMethod::Gist | AccessMethod::Spgist => Entries::None,
        }
    }

    /// Whether PostgreSQL has a default operator class of it for a type.
    #[must_use]
    pub fn takes(self, ty: SqlType) -> bool {
        match self {
            AccessMethod::Btree | AccessMethod::Hash | AccessMethod::Brin => ty.is_comparable(),
            AccessMethod::Gin => InvertedClass::of_type(ty).is_some(),
            AccessMethod::Gist => {
                use SqlType as T;
                let others = [T::TSVECTOR, T::TSQUERY, T::POINT, T::BOX, T::POLYGON, T::CIRCLE];
                ty.class() == TypeClass::Range || others.contains(&ty)
            }
            AccessMethod::Spgist => {
                let others = [SqlType::INET, SqlType::POINT, SqlType::BOX, SqlType::POLYGON];
                ty.class() == TypeClass::Range || ty.is_string() || others.contains(&ty)
            }
        }
    }
}
