//! GIN keys for tsvector (`tsvector_ops`).

use super::{KeyCondition, KeyKind, key};
use crate::textsearch::{Node, TsQuery, TsVector};

fn lexeme_key(word: &str) -> u64 {
    key(0, KeyKind::Lexeme, word.as_bytes())
}

/// Appends one key per lexeme.
pub(super) fn keys(vector: &TsVector, out: &mut Vec<u64>) {
    out.extend(vector.lexemes().iter().map(|lexeme| lexeme_key(&lexeme.word)));
}

/// Returns the key condition for a tsquery. An empty query matches nothing.
pub(super) fn search(query: &TsQuery) -> KeyCondition {
    query.root.as_ref().map_or(KeyCondition::Nothing, of_node)
}

fn of_node(node: &Node) -> KeyCondition {
    match node {
        // Keys are hashes, so they cannot serve a prefix search.
        Node::Word(word) if word.prefix => KeyCondition::Everything,
        Node::Word(word) => KeyCondition::Key(lexeme_key(&word.text)),
        Node::Not(_) => KeyCondition::Everything,
        Node::All(parts) => KeyCondition::all(parts.iter().map(of_node)),
        Node::Any(parts) => KeyCondition::any(parts.iter().map(of_node)),
        Node::Phrase(parts) => KeyCondition::all(parts.iter().map(|(_, part)| of_node(part))),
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
