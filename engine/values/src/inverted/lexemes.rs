//! GIN keys for tsvector (`tsvector_ops`).

use super::{KeyCondition, KeyKind, key};
use crate::Datum;
use crate::textsearch::{Node, TsQuery, TsVector};

fn lexeme_key(word: &str) -> u64 {
    key(0, KeyKind::Lexeme, word.as_bytes())
}

/// Appends one key per lexeme.
pub(super) fn keys(vector: &TsVector, out: &mut Vec<u64>) {
    out.extend(vector.entries().iter().map(|lexeme| lexeme_key(&lexeme.word)));
}

/// Returns the lexemes of a tsvector. Other values have none.
pub fn lexemes_of(value: &Datum) -> impl Iterator<Item = &str> {
    let lexemes = if let Datum::TsVector(vector) = value { vector.entries() } else { &[] };
    lexemes.iter().map(|lexeme| &*lexeme.word)
}

/// Returns the condition on hashed keys for a tsquery. Hashes cannot serve a prefix.
pub(super) fn search(query: &TsQuery) -> KeyCondition {
    lexeme_condition(query, &|word, is_prefix| (!is_prefix).then(|| lexeme_key(word)))
}

/// Returns the key condition for a tsquery. `key` receives each word and whether it is a prefix, and returns `None` if the index
/// cannot search for it. An empty query matches nothing.
pub fn lexeme_condition<K: PartialEq>(
    query: &TsQuery,
    key: &dyn Fn(&str, bool) -> Option<K>,
) -> KeyCondition<K> {
    query.root.as_ref().map_or(KeyCondition::Nothing, |root| of_node(root, key))
}

fn of_node<K: PartialEq>(node: &Node, key: &dyn Fn(&str, bool) -> Option<K>) -> KeyCondition<K> {
    match node {
        Node::Word(word) => key(&word.text, word.prefix).map_or(KeyCondition::Everything, KeyCondition::Key),
        Node::Not(_) => KeyCondition::Everything,
        Node::All(parts) => KeyCondition::all(parts.iter().map(|part| of_node(part, key))),
        Node::Any(parts) => KeyCondition::any(parts.iter().map(|part| of_node(part, key))),
        Node::Phrase(parts) => KeyCondition::all(parts.iter().map(|(_, part)| of_node(part, key))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn documents_are_found_by_their_words() {
        let mut own = Vec::new();
        keys(&TsVector::parse("cat:1 fat:2 rat:3").unwrap(), &mut own);
        let leads = |query: &str| search(&TsQuery::parse(query).unwrap()).fits(&|key| own.contains(&key));
        for query in ["cat", "cat & rat", "dog | cat <-> fat", "!dog", "!cat", "do:*", "cat & !dog"] {
            assert!(leads(query), "{query}");
        }
        for query in ["dog", "cat & dog", "dog | cow", "dog & !cow", ""] {
            assert!(!leads(query), "{query}");
        }
    }
}
