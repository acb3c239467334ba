//! Key extraction for GIN (inverted) indexes, from array elements, jsonb members, lexemes and trigrams. The index has one entry
//! per key, which leads from a search condition to candidate rows.
//!
//! A key is a hash and carries no information about the structure of the value. A [`KeyCondition`] therefore never misses a matching
//! value but may return false positives, so the scan must recheck every row.
//!
//! Invariants: equal components have equal keys in every build, because keys are stored on disk (docs/formats/engine-rows.md).

mod array;
mod document;
mod jsonpath;
mod lexemes;
mod regex;
mod search;

use siphasher::sip::SipHasher13;

pub(crate) use array::integer_element_key;
pub(crate) use document::name_key;
pub use lexemes::{lexeme_condition, lexemes_of};
pub use search::KeyCondition;

use crate::{Datum, SqlType, oids, trigrams};

/// A GIN operator class, which defines how keys are extracted from values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GinOperatorClass {
    /// `array_ops`: indexes the elements of an array.
    Array,
    /// `jsonb_ops`: indexes the object keys and scalars anywhere in a document.
    Document,
    /// `jsonb_path_ops`: indexes each scalar together with its path.
    Paths,
    /// `tsvector_ops`: indexes the lexemes of a tsvector.
    Lexemes,
    /// `gin_trgm_ops`: indexes the trigrams of a string.
    Trigrams,
    /// `tsvector_ops` with the lexemes' texts as keys, which also serve prefixes. See [`lexemes_of`].
    LexemeTexts,
}

/// An operator that a GIN index can serve, with the indexed column as its left operand.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GinStrategy {
    /// The condition `column @> query`.
    Contains,
    /// The condition `column <@ query`.
    IsContained,
    /// The condition `column && query`.
    Overlaps,
    /// The condition `column = query`.
    Equals,
    /// The jsonb condition `column ? key`.
    HasName,
    /// The jsonb condition `column ?| keys`.
    HasAnyName,
    /// The jsonb condition `column ?& keys`.
    HasAllNames,
    /// The jsonb condition `column @? jsonpath`.
    FindsPath,
    /// The condition `column @@ query`, with a tsquery, a jsonpath or a `query_int`.
    Matches,
    /// The condition `column LIKE pattern`, or ILIKE.
    IsLike,
    /// A trigram similarity condition: `column % text`, `%>` or `%>>`.
    IsAlike,
    /// The condition `column ~ pattern`, or `~*`.
    MatchesRegex,
}

impl GinStrategy {
    /// Looks up an indexable operator by its symbol.
    #[must_use]
    pub fn from_symbol(symbol: &str) -> Option<GinStrategy> {
        Some(match symbol {
            "@>" => GinStrategy::Contains,
            "<@" => GinStrategy::IsContained,
            "&&" => GinStrategy::Overlaps,
            "=" => GinStrategy::Equals,
            "?" => GinStrategy::HasName,
            "?|" => GinStrategy::HasAnyName,
            "?&" => GinStrategy::HasAllNames,
            "@?" => GinStrategy::FindsPath,
            "@@" => GinStrategy::Matches,
            "~~" | "~~*" => GinStrategy::IsLike,
            "%" | "%>" | "%>>" => GinStrategy::IsAlike,
            "~" | "~*" => GinStrategy::MatchesRegex,
            _ => return None,
        })
    }

    /// Returns the commutator, for a condition with the indexed column on the right.
    #[must_use]
    pub fn commutator(self) -> Option<GinStrategy> {
        match self {
            GinStrategy::Contains => Some(GinStrategy::IsContained),
            GinStrategy::IsContained => Some(GinStrategy::Contains),
            // These operators are their own commutators; `@@` accepts the tsquery on either side.
            GinStrategy::Overlaps | GinStrategy::Equals | GinStrategy::Matches | GinStrategy::IsAlike => {
                Some(self)
            }
            _ => None,
        }
    }
}

impl GinOperatorClass {
    /// Returns the default GIN operator class of a type.
    #[must_use]
    pub fn default_for_type(ty: SqlType) -> Option<GinOperatorClass> {
        match ty {
            _ if ty.is_array() => Some(GinOperatorClass::Array),
            _ if ty.oid == oids::JSONB => Some(GinOperatorClass::Document),
            _ if ty.oid == oids::TSVECTOR => Some(GinOperatorClass::Lexemes),
            _ => None,
        }
    }

    /// Looks up an operator class by name, and checks that it applies to `ty`.
    #[must_use]
    pub fn from_name(name: &str, ty: SqlType) -> Option<GinOperatorClass> {
        if name == GinOperatorClass::Trigrams.name() {
            return ty.is_string().then_some(GinOperatorClass::Trigrams);
        }
        let own = GinOperatorClass::default_for_type(ty)?;
        let is_paths = own == GinOperatorClass::Document && name == GinOperatorClass::Paths.name();
        if is_paths { Some(GinOperatorClass::Paths) } else { Some(own).filter(|own| own.name() == name) }
    }

    /// Returns the SQL name of the operator class.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            GinOperatorClass::Array => "array_ops",
            GinOperatorClass::Document => "jsonb_ops",
            GinOperatorClass::Paths => "jsonb_path_ops",
            GinOperatorClass::Lexemes | GinOperatorClass::LexemeTexts => "tsvector_ops",
            GinOperatorClass::Trigrams => "gin_trgm_ops",
        }
    }

    /// Whether the operator class supports the operator.
    #[must_use]
    pub fn supports(self, question: GinStrategy) -> bool {
        use GinStrategy as Q;
        match self {
            GinOperatorClass::Array => {
                matches!(question, Q::Contains | Q::IsContained | Q::Overlaps | Q::Equals | Q::Matches)
            }
            GinOperatorClass::Document => matches!(
                question,
                Q::Contains | Q::HasName | Q::HasAnyName | Q::HasAllNames | Q::FindsPath | Q::Matches
            ),
            GinOperatorClass::Paths => matches!(question, Q::Contains | Q::FindsPath | Q::Matches),
            GinOperatorClass::Lexemes | GinOperatorClass::LexemeTexts => question == Q::Matches,
            GinOperatorClass::Trigrams => {
                matches!(question, Q::IsLike | Q::IsAlike | Q::MatchesRegex | Q::Equals)
            }
        }
    }

    /// Appends the hashed keys of a value, unordered and possibly with duplicates. NULL has no keys.
    pub fn extract_keys(self, value: &Datum, out: &mut Vec<u64>) {
        match (self, value) {
            (GinOperatorClass::Array, Datum::Array(array)) => array::keys(array, out),
            (GinOperatorClass::Document, Datum::Jsonb(json)) => document::keys(json.root(), out),
            (GinOperatorClass::Paths, Datum::Jsonb(json)) => document::path_keys(json.root(), out),
            (GinOperatorClass::Lexemes, Datum::TsVector(vector)) => lexemes::keys(vector, out),
            (GinOperatorClass::Trigrams, Datum::Text(text)) => {
                out.extend(trigrams::distinct_trigrams(text).iter().map(|one| trigram_key(one)));
            }
            _ => {}
        }
    }

    /// Returns the keys that a value must have to satisfy the operator with the operand `asked`.
    #[must_use]
    pub fn extract_query(self, question: GinStrategy, asked: &Datum) -> KeyCondition {
        if asked.is_null() {
            return KeyCondition::Nothing;
        }
        let name = |item: &Datum| item.as_str().map(|name| KeyCondition::Key(name_key(name)));
        let names = || asked.as_array().into_iter().flat_map(|array| &array.items).filter_map(name);
        match (question, asked) {
            _ if !self.supports(question) => KeyCondition::Everything,
            (_, Datum::Array(array)) if self == GinOperatorClass::Array => array::search(question, array),
            (GinStrategy::Contains, Datum::Jsonb(_)) => {
                let mut keys = Vec::new();
                self.extract_keys(asked, &mut keys);
                KeyCondition::all(keys.into_iter().map(KeyCondition::Key))
            }
            (GinStrategy::HasName, _) => name(asked).unwrap_or(KeyCondition::Everything),
            (GinStrategy::HasAnyName, _) => KeyCondition::any(names()),
            (GinStrategy::HasAllNames, _) => KeyCondition::all(names()),
            (GinStrategy::FindsPath, Datum::JsonPath(path)) => jsonpath::exists_condition(self, path),
            (GinStrategy::Matches, Datum::JsonPath(path)) => jsonpath::match_condition(self, path),
            (GinStrategy::Matches, Datum::TsQuery(query)) => lexemes::search(query),
            (GinStrategy::IsLike, Datum::Text(pattern)) => like_condition(pattern),
            (GinStrategy::MatchesRegex, Datum::Text(pattern)) => regex::search(pattern),
            (GinStrategy::Equals, Datum::Text(text)) => {
                like_condition(&text.chars().flat_map(|c| ['\\', c]).collect::<String>())
            }
            (GinStrategy::IsAlike, Datum::Text(text)) => KeyCondition::any(
                trigrams::distinct_trigrams(text).iter().map(|one| KeyCondition::Key(trigram_key(one))),
            ),
            _ => crate::extensions::intarray::key_condition(asked).unwrap_or(KeyCondition::Everything),
        }
    }
}

/// The kind of indexed item, such as an array element or a lexeme. It seeds the hash of the item's key.
#[derive(Clone, Copy)]
#[repr(u8)]
enum KeyKind {
    /// An object key or a string array element, which is what `?` searches for.
    Name = 1,
    String = 2,
    Integer = 3,
    Number = 4,
    Bool = 5,
    Null = 6,
    Element = 7,
    /// The marker for an empty array.
    Empty = 8,
    Lexeme = 9,
    Trigram = 10,
}

/// Hashes an indexed item into an index key. `behind` is the hash of the item's jsonb path, or 0 for none.
fn key(behind: u64, part: KeyKind, bytes: &[u8]) -> u64 {
    SipHasher13::new_with_keys(behind, part as u64).hash(bytes)
}

fn trigram_key(trigram: &str) -> u64 {
    key(0, KeyKind::Trigram, trigram.as_bytes())
}

/// Returns the trigrams that a text must have to match a LIKE pattern.
fn like_condition(pattern: &str) -> KeyCondition {
    let trigrams = trigrams::like_pattern_trigrams(pattern);
    KeyCondition::all(trigrams.iter().map(|one| KeyCondition::Key(trigram_key(one))))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `GinOperatorClass`")]
pub use self::GinOperatorClass as InvertedClass;
#[deprecated(since = "0.3.0", note = "renamed to `GinStrategy`")]
pub use self::GinStrategy as Question;
#[deprecated(since = "0.3.0", note = "renamed to `KeyCondition`")]
pub use self::KeyCondition as Search;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::json::Node;
    use crate::{Array, JsonPath};

    fn json(text: &str) -> Datum {
        Datum::Jsonb(Node::parse(text).unwrap())
    }

    /// Whether an index scan for the condition would return the value.
    fn leads(class: GinOperatorClass, question: GinStrategy, asked: &Datum, value: &Datum) -> bool {
        let mut keys = Vec::new();
        class.extract_keys(value, &mut keys);
        class.extract_query(question, asked).fits(&|key| keys.contains(&key))
    }

    #[test]
    fn keys_are_what_earlier_builds_stored() {
        let stored = |class: GinOperatorClass, value: &Datum| {
            let mut keys = Vec::new();
            class.extract_keys(value, &mut keys);
            keys
        };
        assert_eq!(
            stored(GinOperatorClass::Document, &json(r#"{"a": "b"}"#)),
            [key(0, KeyKind::Name, b"a"), key(0, KeyKind::String, b"b")]
        );
        assert_eq!(key(0, KeyKind::Name, b"a"), SipHasher13::new_with_keys(0, 1).hash(b"a"));
        let array = Datum::array(Array::from_items(SqlType::INT4, vec![Datum::Int4(1)]));
        assert_eq!(stored(GinOperatorClass::Array, &array), [key(0, KeyKind::Element, &[1, 0x80, 0, 0, 1])]);
    }

    #[test]
    fn documents_are_found_by_what_they_contain() {
        let document = json(r#"{"a": {"b": [1, "x", {"c": null}]}, "d": 2.50, "e": true, "f": []}"#);
        for class in [GinOperatorClass::Document, GinOperatorClass::Paths] {
            for part in [
                "{}",
                r#"{"a": {}}"#,
                r#"{"a": {"b": [1.0]}}"#,
                r#"{"a": {"b": ["x"]}}"#,
                r#"{"a": {"b": [{"c": null}]}}"#,
                r#"{"d": 2.5, "e": true}"#,
                r#"{"f": []}"#,
            ] {
                assert!(leads(class, GinStrategy::Contains, &json(part), &document), "{class:?} {part}");
            }
            for part in [r#"{"d": 3}"#, r#"{"a": {"b": ["y"]}}"#, r#"{"e": false}"#, r#"{"a": null, "z": 1}"#]
            {
                assert!(!leads(class, GinStrategy::Contains, &json(part), &document), "{class:?} {part}");
            }
            // A top-level array contains its scalar elements.
            assert!(leads(class, GinStrategy::Contains, &json("\"x\""), &json(r#"["x", 1]"#)));
        }
        // Only `jsonb_path_ops` distinguishes where in the document a value is.
        let elsewhere = json(r#"{"e": 2.5, "d": true}"#);
        assert!(leads(GinOperatorClass::Document, GinStrategy::Contains, &elsewhere, &document));
        assert!(!leads(GinOperatorClass::Paths, GinStrategy::Contains, &elsewhere, &document));
    }

    #[test]
    fn arrays_are_found_by_their_elements() {
        let array = |items: &[Option<i32>]| {
            let item = |item: &Option<i32>| item.map_or(Datum::Null, Datum::Int4);
            Datum::array(Array::from_items(SqlType::INT4, items.iter().map(item).collect()))
        };
        let leads = |question, asked: &[Option<i32>], value: &[Option<i32>]| {
            leads(GinOperatorClass::Array, question, &array(asked), &array(value))
        };
        use GinStrategy as Q;
        assert!(leads(Q::Contains, &[Some(1)], &[Some(2), Some(1)]) && leads(Q::Contains, &[], &[]));
        assert!(!leads(Q::Contains, &[Some(1), Some(3)], &[Some(2), Some(1)]));
        assert!(!leads(Q::Contains, &[None], &[None]), "NULL is contained in nothing");
        assert!(leads(Q::IsContained, &[Some(1)], &[]) && leads(Q::IsContained, &[Some(1)], &[Some(1)]));
        assert!(leads(Q::Overlaps, &[Some(1), Some(9)], &[Some(9)]) && !leads(Q::Overlaps, &[], &[]));
        assert!(leads(Q::Equals, &[None], &[None]) && leads(Q::Equals, &[], &[]));
        assert!(!leads(Q::Equals, &[], &[Some(1)]));
    }

    #[test]
    fn paths_are_found_by_what_they_ask_for() {
        let document = json(r#"{"a": [{"b": 1, "t": "x"}, {"b": 2}], "n": {"m": "2024-01-01"}, "ok": true}"#);
        let path = |text: &str| Datum::JsonPath(JsonPath::parse(text).unwrap().into());
        for class in [GinOperatorClass::Document, GinOperatorClass::Paths] {
            for text in [
                "$.a[*] ? (@.b == 2)",
                "$.a.b ? (@ == 1)",
                "strict $.a[0 to last] ? (@.t == \"x\" && @.b < 3)",
                "$.** ? (@.m == \"2024-01-01\")",
                "$.n.keyvalue() ? (@.key == \"m\")",
                "$.n.m.datetime() ? (@ > \"2020-01-01\".datetime())",
                "$.a ? (exists(@.b ? (@ == 7)) || @.b == 1)",
                "$.a ? (!(@.b == 7))",
                // This predicate is false, but it still yields an item (`false`), so `@?` is true.
                "$.a == 9",
            ] {
                assert!(leads(class, GinStrategy::FindsPath, &path(text), &document), "{class:?} {text}");
            }
            assert!(!leads(class, GinStrategy::FindsPath, &path("$.a ? (@.b == 3)"), &document));
            assert!(leads(class, GinStrategy::Matches, &path("$.a.b == 2 && $.ok == true"), &document));
            assert!(leads(class, GinStrategy::Matches, &path("$.ok"), &document));
            assert!(!leads(class, GinStrategy::Matches, &path("$.a.b == 5"), &document));
        }
        assert!(!leads(GinOperatorClass::Document, GinStrategy::FindsPath, &path("$.z"), &document));
    }
}
