//! The operator classes of PostgreSQL and of the built-in extensions.
//!
//! `operator_classes.txt` has one line per class: OID, access method, name, input type, whether it is the type's default, and its
//! extension, if any. The others are in the definitions of [`sextant_values::extensions`]. Indexes store the OIDs, so these must not change.

use std::collections::HashMap;

use sextant_resources::Lazy;
use sextant_values::extensions::{self, ClassSupport};
use sextant_values::{SqlType, TypeCategory, oids};

use super::access_method::AccessMethod;
use super::extension::{Extension, MEMBER_OID_OFFSET};

/// A built-in operator class.
#[derive(Debug)]
pub struct OperatorClass {
    pub oid: u32,
    pub access_method: AccessMethod,
    pub name: &'static str,
    /// The type of the indexed values, which may be polymorphic.
    pub input_type: SqlType,
    pub is_default: bool,
    pub extension: Option<&'static Extension>,
    pub support: ClassSupport,
}

static ALL: Lazy<Vec<OperatorClass>> = Lazy::new(|| {
    let mut all: Vec<_> = include_str!("operator_classes.txt").lines().filter_map(read).collect();
    for extension in extensions::ALL {
        all.extend(
            extension.operator_classes.iter().zip(extension.first_oid + MEMBER_OID_OFFSET..).filter_map(
                |(class, oid)| {
                    Some(OperatorClass {
                        oid,
                        access_method: AccessMethod::from_name(class.access_method).ok()?,
                        name: class.name,
                        input_type: class.input_type,
                        is_default: class.is_default,
                        extension: Extension::by_name(extension.name),
                        support: class.support,
                    })
                },
            ),
        );
    }
    all.sort_by_key(|class| class.oid);
    all
});

fn read(line: &'static str) -> Option<OperatorClass> {
    let mut words = line.split(' ');
    Some(OperatorClass {
        oid: words.next()?.parse().ok()?,
        access_method: AccessMethod::from_name(words.next()?).ok()?,
        name: words.next()?,
        input_type: SqlType::from_name(words.next()?)?,
        is_default: words.next()? == "default",
        extension: words.next().and_then(Extension::by_name),
        support: ClassSupport::OfType,
    })
}

/// Returns the OID of another type whose operator classes also accept `ty`, such as `inet` for `cidr` or
/// `anyarray` for an array.
fn substitute(ty: SqlType) -> u32 {
    match ty.oid {
        oids::CIDR => oids::INET,
        _ if ty.oid == SqlType::EARTH.oid => SqlType::CUBE.oid,
        oids::BIT => oids::VARBIT,
        oids::VARBIT => oids::BIT,
        _ if ty.is_string() => oids::TEXT,
        _ if ty.is_oid() => oids::OID,
        _ if ty.is_array() => oids::ANYARRAY,
        _ if ty.is_enum() => oids::ANYENUM,
        _ if ty.is_row() => oids::RECORD,
        _ if ty.multirange_element().is_some() => oids::ANYMULTIRANGE,
        _ if ty.category() == TypeCategory::Range => oids::ANYRANGE,
        oid => oid,
    }
}

impl OperatorClass {
    /// Returns all operator classes, sorted by OID.
    pub fn all() -> &'static [OperatorClass] {
        &ALL
    }

    pub fn by_oid(oid: u32) -> Option<&'static OperatorClass> {
        ALL.binary_search_by_key(&oid, |class| class.oid).ok().map(|n| &ALL[n])
    }

    pub fn by_name(method: AccessMethod, name: &str) -> Option<&'static OperatorClass> {
        ALL.iter().find(|class| class.access_method == method && class.name == name)
    }

    /// Returns the class that an index uses for values of type `ty` if it names none.
    pub fn default_for(method: AccessMethod, ty: SqlType) -> Option<&'static OperatorClass> {
        let of = |input: u32| {
            ALL.iter().find(|class| {
                class.input_type.oid == input && class.access_method == method && class.is_default
            })
        };
        of(ty.oid).or_else(|| of(substitute(ty)))
    }

    /// Returns the name of the class's family. The classes of types that compare with each other share one.
    pub fn family_name(&self) -> String {
        let (stem, rest) = self.name.split_once('_').unwrap_or_default();
        let shared = match (stem, self.access_method.name()) {
            _ if self.extension.is_some() => return self.name.to_owned(),
            ("int2" | "int4" | "int8", _) => "integer",
            ("float4" | "float8", _) => "float",
            ("inet" | "cidr", _) => "network",
            ("date" | "timestamp" | "timestamptz", "btree" | "brin") => "datetime",
            ("name" | "varchar", "btree" | "hash") => "text",
            _ => return self.name.to_owned(),
        };
        format!("{shared}_{rest}")
    }

    /// Returns the OID of the class's family, which is that of the family's first class.
    pub fn family_oid(&self) -> u32 {
        static FAMILIES: Lazy<HashMap<(u32, String), u32>> = Lazy::new(|| {
            ALL.iter()
                .rev()
                .map(|class| ((class.access_method.oid(), class.family_name()), class.oid))
                .collect()
        });
        FAMILIES.get(&(self.access_method.oid(), self.family_name())).copied().unwrap_or(self.oid)
    }

    /// Whether the class can index values of type `ty`.
    pub fn accepts_type(&self, ty: SqlType) -> bool {
        let is_for_strings = matches!(self.input_type.oid, oids::BPCHAR | oids::VARCHAR);
        self.input_type.oid == ty.oid
            || self.input_type.oid == substitute(ty)
            || is_for_strings && ty.is_string()
    }

    /// Whether the class orders strings by their bytes, whatever their collation is.
    pub fn compares_bytes(&self) -> bool {
        self.name.ends_with("_pattern_ops")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_line_is_read_in_oid_order() {
        let defined: usize = extensions::ALL.iter().map(|extension| extension.operator_classes.len()).sum();
        assert_eq!(
            OperatorClass::all().len(),
            include_str!("operator_classes.txt").lines().count() + defined
        );
        assert!(OperatorClass::all().is_sorted_by(|a, b| a.oid < b.oid), "two classes share an OID");
    }
}
