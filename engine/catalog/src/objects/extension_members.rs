//! The types and functions that belong to each extension. Its operators are in [`crate::operators`], and its operator classes in
//! [`super::operator_class`].
//!
//! While an extension is installed, its members are in its schema.

use sextant_parser::ast::ObjectName;
use sextant_values::{SqlType, extensions, oids};

use super::extension::Extension;

/// The types that work without their extension. Each has the same name as its extension.
const TYPES: [SqlType; 2] = [SqlType::HSTORE, SqlType::CITEXT];

/// The functions of `pg_catalog` to which `citext` adds overloads.
const CITEXT_OVERLOADS: [&str; 11] = [
    "max",
    "min",
    "regexp_match",
    "regexp_matches",
    "regexp_replace",
    "regexp_split_to_array",
    "regexp_split_to_table",
    "replace",
    "split_part",
    "strpos",
    "translate",
];

fn is_identifier_start(c: char) -> bool {
    c.is_ascii_alphabetic() || c == '_'
}

impl Extension {
    /// The schema name with which stored SQL calls an extension's copy of a function of `pg_catalog`. No user can create this schema.
    pub const QUALIFIER: &str = "pg_extension";

    /// Returns the extension of a function name that has [`Extension::QUALIFIER`].
    pub fn from_stored_qualifier(name: &ObjectName) -> Option<&'static Extension> {
        Extension::providing_copy_of(name.name())
            .filter(|_| crate::LocalName::ignoring_database(name).schema() == Some(Extension::QUALIFIER))
    }

    /// Returns the extension that has a copy of this function of `pg_catalog`, with the same parameters.
    pub fn providing_copy_of(name: &str) -> Option<&'static Extension> {
        if name == "gen_random_uuid" { Extension::by_name("pgcrypto") } else { None }
    }

    /// Returns the types that the extension defines, without their array types.
    pub fn types(&self) -> impl Iterator<Item = SqlType> + use<> {
        let defined = self.definition().into_iter().flat_map(|definition| definition.types);
        self.defined_type().into_iter().chain(defined.map(|ty| ty.sql_type()))
    }

    /// Looks up a type or array type that exists only while its extension is installed.
    pub fn installable_type(name: &str) -> Option<(&'static Extension, SqlType)> {
        extensions::types().find_map(|(definition, ty)| {
            let ty =
                [ty.sql_type(), ty.sql_type().array()?].into_iter().find(|ty| ty.catalog_name() == name)?;
            Some((Extension::by_name(definition.name)?, ty))
        })
    }

    /// Returns the extension's type if that works without the extension.
    pub fn defined_type(&self) -> Option<SqlType> {
        TYPES.into_iter().find(|ty| ty.catalog_name() == self.name)
    }

    /// Returns the extension that has the type `oid`, which may be an array type.
    pub fn providing_type(oid: u32) -> Option<&'static Extension> {
        if let Some(definition) = extensions::defining(SqlType::from_oid_unchecked(oid)) {
            return Extension::by_name(definition.name);
        }
        let is_it = |ty: &SqlType| ty.oid == oid || ty.array().is_some_and(|array| array.oid == oid);
        Extension::by_name(TYPES.into_iter().find(is_it)?.catalog_name())
    }

    /// Returns the extension that has a type or array type of this name.
    pub fn providing_type_name(name: &str) -> Option<&'static Extension> {
        Extension::by_name(name.strip_prefix('_').unwrap_or(name))
            .filter(|extension| extension.defined_type().is_some())
    }

    /// Returns the extension of a view or function that the catalogs show in `pg_catalog`, because it exists without the extension.
    /// The extension's schema finds it too.
    pub fn providing_catalog_object(name: &str) -> Option<&'static Extension> {
        let is_member =
            matches!(name, "pg_stat_statements" | "pg_stat_statements_info" | "pg_stat_statements_reset");
        is_member.then(|| Extension::by_name("pg_stat_statements"))?
    }

    /// Returns the extension that provides every built-in overload of the function `name`.
    pub fn providing_all_overloads_of(name: &str) -> Option<&'static Extension> {
        Extension::by_name(match name {
            "armor"
            | "crypt"
            | "dearmor"
            | "decrypt"
            | "decrypt_iv"
            | "digest"
            | "encrypt"
            | "encrypt_iv"
            | "gen_random_bytes"
            | "gen_salt"
            | "hmac"
            | "pgp_armor_headers"
            | "pgp_sym_decrypt"
            | "pgp_sym_decrypt_bytea"
            | "pgp_sym_encrypt"
            | "pgp_sym_encrypt_bytea" => "pgcrypto",
            "uuid_generate_v1" | "uuid_generate_v1mc" | "uuid_generate_v3" | "uuid_generate_v4"
            | "uuid_generate_v5" | "uuid_nil" | "uuid_ns_dns" | "uuid_ns_oid" | "uuid_ns_url"
            | "uuid_ns_x500" => "uuid-ossp",
            "set_limit"
            | "show_limit"
            | "show_trgm"
            | "similarity"
            | "strict_word_similarity"
            | "word_similarity" => "pg_trgm",
            "unaccent" => "unaccent",
            "difference" | "levenshtein" | "levenshtein_less_equal" | "soundex" | "text_soundex" => {
                "fuzzystrmatch"
            }
            "_hstore_assign"
            | "akeys"
            | "avals"
            | "defined"
            | "delete"
            | "each"
            | "exist"
            | "exists_all"
            | "exists_any"
            | "hstore"
            | "hstore_to_array"
            | "hstore_to_json"
            | "hstore_to_json_loose"
            | "hstore_to_jsonb"
            | "hstore_to_jsonb_loose"
            | "hstore_to_matrix"
            | "populate_record"
            | "skeys"
            | "slice"
            | "svals" => "hstore",
            _ => {
                extensions::members_named(name)
                    .first()
                    .filter(|_| name.starts_with(is_identifier_start))?
                    .extension
                    .name
            }
        })
    }

    /// Returns the extension that has the built-in function with this name and these parameter types.
    pub fn providing_function(name: &str, parameters: &[SqlType]) -> Option<&'static Extension> {
        if let Some(member) = extensions::member(name, parameters) {
            return Extension::by_name(member.extension.name);
        }
        match parameters.first() {
            // Aggregates and input and output functions belong to the extension of their type.
            Some(first) if let Some(definition) = extensions::defining(*first) => {
                Extension::by_name(definition.name)
            }
            Some(first) if first.oid == oids::CITEXT && CITEXT_OVERLOADS.contains(&name) => {
                Extension::by_name("citext")
            }
            _ => Extension::providing_all_overloads_of(name),
        }
    }

    /// Returns the extension that has at least one function of this name, possibly beside those of `pg_catalog`.
    pub fn providing_any_overload_of(name: &str) -> Option<&'static Extension> {
        let parameter = if matches!(name, "avg" | "sum") { SqlType::VECTOR } else { SqlType::CITEXT };
        Extension::providing_copy_of(name).or_else(|| Extension::providing_function(name, &[parameter]))
    }
}

#[cfg(test)]
mod tests {
    use sextant_values::functions::{all, all_set_returning, is_extension_function};

    use super::*;

    #[test]
    fn every_extension_function_has_an_extension() {
        let functions = all().filter(|function| !function.is_operator()).map(|function| function.name);
        for name in functions.chain(all_set_returning().map(|rows| rows.function.name)) {
            assert_eq!(
                Extension::providing_any_overload_of(name).is_some(),
                is_extension_function(name),
                "{name}"
            );
        }
    }
}
