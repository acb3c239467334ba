//! The built-in collations. Their OIDs never change.

use std::collections::HashMap;

use sextant_resources::Lazy;

use super::{C_COLLATION, Collation, DEFAULT_COLLATION, TextOrder};
use crate::{PostgresVersion, SqlResult};

/// ICU's locales, as PostgreSQL 15 lists them. OIDs derive from positions in this list, so new locales must be appended.
const LOCALES: &str = include_str!("locales.txt");

/// The first OID of collations named like `de-x-icu`, which are numbered by position in `LOCALES`.
pub const FIRST_ICU: u32 = 14_000;
/// The first OID of collations named like `de_DE` and `de_DE.utf8`. Each locale with a language and a country
/// has two.
pub(super) const FIRST_OF_COUNTRIES: u32 = 15_000;

/// The collations of the provider `builtin`, which sort by bytes and have Unicode's simple or full case rules.
pub const PG_C_UTF8: u32 = 811;
pub const PG_UNICODE_FAST: u32 = 6411;
const UNICODE: u32 = 963;

/// A built-in collation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BuiltinCollation {
    /// The OID in `pg_collation`.
    pub oid: u32,
    /// The name in `pg_collation`.
    pub name: String,
    /// The ICU locale. `None` for collations that use byte order and for the default collation.
    pub locale: Option<&'static str>,
}

impl BuiltinCollation {
    /// Returns the first version that has the collation. A volume of an earlier one may have its own with that name.
    #[must_use]
    pub fn first_version(&self) -> PostgresVersion {
        match self.oid {
            PG_C_UTF8 | UNICODE => PostgresVersion::V17,
            PG_UNICODE_FAST => PostgresVersion::V18,
            _ => PostgresVersion::V15,
        }
    }

    /// Returns the collation with its sort order. For the default collation, the database's order applies instead of the one
    /// returned.
    pub fn collation(&self) -> SqlResult<Collation> {
        let order = self.locale.map_or(Ok(TextOrder::BYTES), |locale| TextOrder::icu(locale, true))?;
        Ok(Collation { oid: self.oid, order })
    }
}

static ALL: Lazy<Vec<BuiltinCollation>> = Lazy::new(|| {
    let known = |oid, name: &str, locale| BuiltinCollation { oid, name: name.to_owned(), locale };
    let mut all = vec![
        known(DEFAULT_COLLATION, "default", None),
        known(C_COLLATION, "C", None),
        known(951, "POSIX", None),
        known(952, "ucs_basic", None),
        known(953, "C.utf8", None),
        known(PG_C_UTF8, "pg_c_utf8", None),
        known(PG_UNICODE_FAST, "pg_unicode_fast", None),
        known(UNICODE, "unicode", Some("und")),
    ];
    let mut of_country = FIRST_OF_COUNTRIES;
    for (oid, locale) in (FIRST_ICU..).zip(LOCALES.split_ascii_whitespace()) {
        all.push(known(oid, &format!("{locale}-x-icu"), Some(locale)));
        if let Some((language, country)) = locale.split_once('-')
            && country.len() == 2
            && country.bytes().all(|b| b.is_ascii_uppercase())
        {
            let name = format!("{language}_{country}");
            all.push(known(of_country, &name, Some(locale)));
            all.push(known(of_country + 1, &format!("{name}.utf8"), Some(locale)));
            of_country += 2;
        }
    }
    all
});

static BY_NAME: Lazy<HashMap<&'static str, &'static BuiltinCollation>> =
    Lazy::new(|| ALL.iter().map(|known| (known.name.as_str(), known)).collect());

/// Iterates over all built-in collations.
pub fn all() -> impl Iterator<Item = &'static BuiltinCollation> {
    ALL.iter()
}

/// Looks up a built-in collation by name.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static BuiltinCollation> {
    BY_NAME.get(name).copied()
}

/// Looks up a built-in collation by OID.
#[must_use]
pub fn by_oid(oid: u32) -> Option<&'static BuiltinCollation> {
    ALL.iter().find(|known| known.oid == oid)
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `BuiltinCollation`")]
pub use self::BuiltinCollation as KnownCollation;
#[deprecated(since = "0.3.0", note = "renamed to `by_name`")]
pub use self::by_name as named;

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;
    use crate::oid_ranges::FIRST_USER_OID;

    #[test]
    fn names_and_oids_are_their_own() {
        let names: HashSet<&str> = all().map(|known| known.name.as_str()).collect();
        let oids: HashSet<u32> = all().map(|known| known.oid).collect();
        assert_eq!((names.len(), oids.len()), (all().count(), all().count()));
        assert!(oids.iter().all(|oid| *oid < FIRST_USER_OID));
        // These OIDs are stored in column definitions, so they must not change.
        let oid = |name| by_name(name).unwrap().oid;
        assert_eq!((oid("und-x-icu"), oid("de-x-icu"), oid("de_DE.utf8")), (14_000, 14_111, 15_141));
        assert_eq!((oid("en_US"), oid("zu-ZA-x-icu")), (15_360, 14_805));
    }

    #[test]
    fn every_one_has_an_order() {
        for known in all() {
            assert_eq!(
                known.collation().unwrap().order.is_byte_order(),
                known.locale.is_none(),
                "{}",
                known.name
            );
        }
    }
}
