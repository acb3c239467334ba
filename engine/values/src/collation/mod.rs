//! Collations: ordering text by bytes or by the rules of a language.
//!
//! The language rules are ICU's, from `icu_collator`. A collation is part of a `SqlType`, like the type modifier, so it is
//! available wherever values are compared or encoded as keys.
//!
//! | module | purpose |
//! | --- | --- |
//! | `order` | text comparison and sort keys |
//! | `locale` | parsing of locale names |
//! | `language` | the languages that have their own case rules |
//! | [`known`] | the built-in collations |

pub mod known;
mod language;
mod locale;
mod order;

pub(crate) use language::CaseLanguage;
pub use order::{ICU_VERSION, TextOrder};

/// The OID of the "default" collation, which means the database's collation.
pub const DEFAULT_COLLATION: u32 = 100;
/// The version of the provider `builtin`. It also marks a user's collation of that provider with the locale C.UTF-8.
pub const BUILTIN_PROVIDER_VERSION: &str = "1";
/// The OID of the "C" collation.
pub const C_COLLATION: u32 = 950;

/// The collation of a text value, or of the elements of a text array.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct Collation {
    /// The OID in `pg_collation`, or 0 if no collation is specified.
    pub oid: u32,
    /// The sort order that the collation defines.
    pub order: TextOrder,
}

impl Collation {
    /// No collation is specified: either the database default applies or the type is not collatable.
    pub const NONE: Collation = Collation { oid: 0, order: TextOrder::BYTES };
    /// The "C" collation.
    pub const C: Collation = Collation { oid: C_COLLATION, order: TextOrder::BYTES };
    /// The result of combining conflicting collations of equal precedence.
    pub const INDETERMINATE: Collation = Collation { oid: u32::MAX, order: TextOrder::BYTES };

    /// Whether this is the default or an unspecified collation, which any other collation overrides.
    #[must_use]
    pub fn is_default(self) -> bool {
        matches!(self.oid, 0 | DEFAULT_COLLATION)
    }

    /// Whether the lower case of a text depends on the collation's language, as that of `I` does in Turkish.
    #[must_use]
    pub fn lowers_by_language(self) -> bool {
        matches!(self.order.case_language(), Some(CaseLanguage::Turkic | CaseLanguage::Lithuanian))
    }

    /// Whether this is the default collation or one named like `de_DE`, which the C library provides in PostgreSQL.
    pub(crate) fn has_libc_name(self) -> bool {
        self.is_default()
            || (known::FIRST_OF_COUNTRIES..crate::oid_ranges::FIRST_USER_OID).contains(&self.oid)
    }

    /// Whether this is `C`, `POSIX` or `ucs_basic`, whose character classes and case rules know only ASCII.
    #[must_use]
    pub fn has_ascii_classes(self) -> bool {
        (C_COLLATION..=C_COLLATION + 2).contains(&self.oid)
    }
}
