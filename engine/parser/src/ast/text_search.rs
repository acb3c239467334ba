//! Syntax trees of the statements that define text search configurations and dictionaries.

use super::{DefinitionOption, ObjectKind, ObjectName};

/// The syntax tree of CREATE TEXT SEARCH CONFIGURATION or DICTIONARY.
#[derive(Debug, Clone, PartialEq)]
pub struct CreateTextSearch {
    /// `TextSearchConfiguration` or `TextSearchDictionary`.
    pub kind: ObjectKind,
    pub name: ObjectName,
    pub options: Vec<DefinitionOption>,
}

/// The syntax tree of ALTER TEXT SEARCH DICTIONARY with options. An option without a value is removed.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterTextSearchDictionary {
    pub name: ObjectName,
    pub options: Vec<DefinitionOption>,
}

/// The syntax tree of ALTER TEXT SEARCH CONFIGURATION ... MAPPING.
#[derive(Debug, Clone, PartialEq)]
pub struct AlterTextSearchMapping {
    pub name: ObjectName,
    /// The token types after FOR. Only REPLACE can have none, and then applies to all.
    pub token_types: Vec<String>,
    pub change: MappingChange,
}

/// A change to the dictionaries of some token types.
#[derive(Debug, Clone, PartialEq)]
pub enum MappingChange {
    /// ADD MAPPING ... WITH.
    Add(Vec<ObjectName>),
    /// ALTER MAPPING ... WITH.
    Set(Vec<ObjectName>),
    /// ALTER MAPPING ... REPLACE old WITH new.
    Replace { old: ObjectName, new: ObjectName },
    /// DROP MAPPING.
    Drop { if_exists: bool },
}
