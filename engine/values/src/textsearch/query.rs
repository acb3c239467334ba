//! The `tsquery` type: lexemes combined by Boolean and phrase operators.

use std::cmp::Ordering;

use bytes::{BufMut, BytesMut};

use super::reading;
use super::vector::{POSITION_MAX, write_word};
use crate::{SqlError, SqlResult, as_utf8};

/// The maximum nesting depth of a query tree.
pub(super) const DEPTH_MAX: usize = 1000;

/// A tsquery operand: a lexeme with optional weight and prefix restrictions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct QueryOperand {
    pub text: Box<str>,
    /// A bitmask of the accepted weights, with `D` as the lowest bit. Zero accepts any weight.
    pub weights: u8,
    /// Whether the operand matches any lexeme with this prefix (`:*`).
    pub prefix: bool,
}

/// A node of a tsquery tree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Node {
    /// A single lexeme.
    Word(QueryOperand),
    /// The NOT operator, `!`.
    Not(Box<Node>),
    /// The AND (`&`) of two or more nodes.
    All(Vec<Node>),
    /// The OR (`|`) of two or more nodes.
    Any(Vec<Node>),
    /// A phrase (`<->`, `<N>`) of two or more nodes, each with its distance from the previous one. The first distance is 0.
    Phrase(Vec<(u16, Node)>),
}

/// A `tsquery` value. An empty query matches nothing.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TsQuery {
    /// The root of the tree, or `None` for an empty query.
    pub root: Option<Node>,
}

/// The operator precedences, as in PostgreSQL, which decide where output needs parentheses.
const ANY: u8 = 1;
const ALL: u8 = 2;
const PHRASE: u8 = 3;
const NOT: u8 = 4;

/// The item type codes in the binary format.
const OPERAND: u8 = 1;
const OPERATOR: u8 = 2;

impl Node {
    /// Combines two nodes with AND, flattening nested ANDs.
    pub(crate) fn all(left: Node, right: Node) -> Node {
        Node::All(joined(left, right, |node| match node {
            Node::All(parts) => Ok(parts),
            other => Err(other),
        }))
    }

    /// Combines two nodes with OR, flattening nested ORs.
    pub(crate) fn any(left: Node, right: Node) -> Node {
        Node::Any(joined(left, right, |node| match node {
            Node::Any(parts) => Ok(parts),
            other => Err(other),
        }))
    }

    /// Combines two nodes into a phrase in which `right` follows `left` at `distance`.
    pub(crate) fn phrase(left: Node, distance: u16, right: Node) -> Node {
        match left {
            Node::Phrase(mut parts) => {
                parts.push((distance, right));
                Node::Phrase(parts)
            }
            left => Node::Phrase(vec![(0, left), (distance, right)]),
        }
    }

    /// Returns the direct children of the node.
    fn parts(&self) -> impl Iterator<Item = &Node> {
        let (plain, phrase): (&[Node], &[(u16, Node)]) = match self {
            Node::Word(_) => (&[], &[]),
            Node::Not(node) => (std::slice::from_ref(&**node), &[]),
            Node::All(parts) | Node::Any(parts) => (parts, &[]),
            Node::Phrase(parts) => (&[], parts),
        };
        plain.iter().chain(phrase.iter().map(|(_, part)| part))
    }

    /// Calls `f` for each operand in the tree.
    pub fn for_each_operand<'n>(&'n self, f: &mut dyn FnMut(&'n QueryOperand)) {
        match self {
            Node::Word(word) => f(word),
            other => other.parts().for_each(|part| part.for_each_operand(f)),
        }
    }

    /// Counts the operands and operators, like `numnode`.
    #[must_use]
    pub fn node_count(&self) -> usize {
        let own = self.parts().count().saturating_sub(1).max(1);
        own + self.parts().map(Node::node_count).sum::<usize>()
    }

    fn depth(&self) -> usize {
        1 + self.parts().map(Node::depth).max().unwrap_or(0)
    }

    fn write(&self, around: u8, out: &mut String) {
        let (own, between) = match self {
            Node::Word(word) => return word.write(out),
            Node::Not(node) => {
                out.push('!');
                return node.write(NOT, out);
            }
            Node::All(_) => (ALL, " & "),
            Node::Any(_) => (ANY, " | "),
            Node::Phrase(_) => (PHRASE, ""),
        };
        if own < around {
            out.push_str("( ");
        }
        match self {
            Node::Phrase(parts) => {
                for (n, (distance, part)) in parts.iter().enumerate() {
                    match distance {
                        _ if n == 0 => {}
                        1 => out.push_str(" <-> "),
                        distance => out.push_str(&format!(" <{distance}> ")),
                    }
                    let is_phrase = n > 0 && matches!(part, Node::Phrase(_));
                    part.write(if is_phrase { NOT } else { PHRASE }, out);
                }
            }
            other => {
                for (n, part) in other.parts().enumerate() {
                    out.push_str(if n > 0 { between } else { "" });
                    part.write(own, out);
                }
            }
        }
        if own < around {
            out.push_str(" )");
        }
    }

    /// Appends the node in prefix order, with the right operand before the left.
    fn encode(&self, out: &mut BytesMut) {
        let operator = |code: u8, distance: Option<u16>, out: &mut BytesMut| {
            out.put_slice(&[OPERATOR, code]);
            distance.into_iter().for_each(|distance| out.put_u16(distance));
        };
        match self {
            Node::Word(word) => {
                out.put_slice(&[OPERAND, word.weights, u8::from(word.prefix)]);
                out.put_slice(word.text.as_bytes());
                out.put_u8(0);
            }
            Node::Not(node) => {
                operator(1, None, out);
                node.encode(out);
            }
            Node::All(parts) | Node::Any(parts) => {
                let code = if matches!(self, Node::All(_)) { 2 } else { 3 };
                for part in parts[1..].iter().rev() {
                    operator(code, None, out);
                    part.encode(out);
                }
                parts[0].encode(out);
            }
            Node::Phrase(parts) => {
                for (distance, part) in parts[1..].iter().rev() {
                    operator(4, Some(*distance), out);
                    part.encode(out);
                }
                parts[0].1.encode(out);
            }
        }
    }
}

/// Concatenates the operands of two nodes, flattening each node that `open` accepts.
fn joined(left: Node, right: Node, open: fn(Node) -> Result<Vec<Node>, Node>) -> Vec<Node> {
    let mut parts = open(left).unwrap_or_else(|other| {
        let mut parts = Vec::with_capacity(2);
        parts.push(other);
        parts
    });
    match open(right) {
        Ok(others) => parts.extend(others),
        Err(other) => parts.push(other),
    }
    parts
}

impl QueryOperand {
    fn write(&self, out: &mut String) {
        write_word(&self.text, out);
        if self.prefix || self.weights != 0 {
            out.push(':');
        }
        if self.prefix {
            out.push('*');
        }
        let weights = ['A', 'B', 'C', 'D'].into_iter().zip([8, 4, 2, 1]);
        out.extend(weights.filter(|(_, bit)| self.weights & bit != 0).map(|(letter, _)| letter));
    }
}

impl TsQuery {
    /// Creates a query, checking its limits.
    ///
    /// # Errors
    /// 54001 if the tree is nested too deeply, and 54000 if its lexemes are too large together.
    pub fn new(root: Option<Node>) -> SqlResult<TsQuery> {
        let Some(node) = &root else { return Ok(TsQuery { root }) };
        if node.depth() > DEPTH_MAX {
            return Err(too_deep());
        }
        let mut bytes = 0;
        node.for_each_operand(&mut |operand| bytes += operand.text.len() + 1);
        if bytes > super::vector::WORDS_MAX {
            return Err(SqlError::new(crate::sqlstate::PROGRAM_LIMIT, "tsquery is too large"));
        }
        Ok(TsQuery { root })
    }

    /// Parses a tsquery literal without normalizing its lexemes.
    ///
    /// # Errors
    /// 42601 for invalid syntax.
    pub fn parse(text: &str) -> SqlResult<TsQuery> {
        reading::operators(text, &mut |word, weights, prefix| {
            Ok(reading::Subquery::Node(Node::Word(QueryOperand { text: word.into(), weights, prefix })))
        })
    }

    /// Appends the text form of the query.
    pub fn write(&self, out: &mut String) {
        if let Some(root) = &self.root {
            root.write(0, out);
        }
    }

    /// Appends PostgreSQL's binary form, which is also the storage format.
    pub fn encode(&self, out: &mut BytesMut) {
        out.put_u32(self.root.as_ref().map_or(0, Node::node_count) as u32);
        if let Some(root) = &self.root {
            root.encode(out);
        }
    }

    /// Decodes the binary form. Returns `None` for invalid input.
    #[must_use]
    pub fn decode(bytes: &[u8]) -> Option<TsQuery> {
        let (count, rest) = bytes.split_first_chunk()?;
        let mut reader = Reader { rest, items: 0 };
        let root = if rest.is_empty() { None } else { Some(reader.node(1)?) };
        (reader.rest.is_empty() && reader.items == u32::from_be_bytes(*count)).then_some(TsQuery { root })
    }

    /// Returns the approximate memory usage in bytes.
    pub(super) fn memory_bytes(&self) -> usize {
        let mut bytes = 0;
        if let Some(root) = &self.root {
            root.for_each_operand(&mut |word| bytes += size_of::<Node>() + word.text.len());
        }
        bytes
    }

    /// Returns a sort key, in which queries with fewer nodes come first.
    #[must_use]
    pub fn sort_key(&self) -> Vec<u8> {
        let mut out = BytesMut::with_capacity(64);
        self.encode(&mut out);
        out.into()
    }

    /// Compares two queries by their sort keys.
    #[must_use]
    pub fn compare(&self, other: &TsQuery) -> Ordering {
        self.sort_key().cmp(&other.sort_key())
    }
}

/// Reads the binary format, in which an operator precedes its right and then its left operand.
struct Reader<'b> {
    rest: &'b [u8],
    /// The number of operands and operators read.
    items: u32,
}

impl<'b> Reader<'b> {
    fn skip_to(&mut self, rest: &'b [u8]) {
        (self.rest, self.items) = (rest, self.items + 1);
    }

    fn node(&mut self, depth: usize) -> Option<Node> {
        match *self.rest {
            _ if depth > DEPTH_MAX => None,
            [OPERAND, weights @ 0..16, prefix @ 0..2, ref word @ ..] => {
                let end = word.iter().position(|byte| *byte == 0)?;
                self.skip_to(&word[end + 1..]);
                Some(Node::Word(QueryOperand {
                    text: as_utf8(&word[..end])?.into(),
                    weights,
                    prefix: prefix == 1,
                }))
            }
            [OPERATOR, 1, ref rest @ ..] => {
                self.skip_to(rest);
                Some(Node::Not(Box::new(self.node(depth + 1)?)))
            }
            [OPERATOR, 2, ..] => self.chain(2, depth + 1).map(Node::All),
            [OPERATOR, 3, ..] => self.chain(3, depth + 1).map(Node::Any),
            [OPERATOR, 4, _, _, ..] => self.phrase(depth + 1),
            _ => None,
        }
    }

    /// Reads the operands of consecutive ANDs or ORs.
    fn chain(&mut self, code: u8, depth: usize) -> Option<Vec<Node>> {
        let mut parts = Vec::with_capacity(2);
        let mut missing = 1_usize;
        while missing > 0 {
            if let Some(rest) = self.rest.strip_prefix(&[OPERATOR, code]) {
                self.skip_to(rest);
                missing += 1;
            } else {
                parts.push(self.node(depth)?);
                missing -= 1;
            }
        }
        parts.reverse();
        Some(parts)
    }

    fn phrase(&mut self, depth: usize) -> Option<Node> {
        let mut parts = Vec::with_capacity(2);
        while let [OPERATOR, 4, high, low, ref rest @ ..] = *self.rest {
            self.skip_to(rest);
            let distance = Some(u16::from_be_bytes([high, low])).filter(|n| *n <= POSITION_MAX + 1)?;
            parts.push((distance, self.node(depth)?));
        }
        parts.push((0, self.node(depth)?));
        parts.reverse();
        Some(Node::Phrase(parts))
    }
}

pub(super) fn too_deep() -> SqlError {
    SqlError::new("54001", "tsquery has too many nested parentheses or NOT operators")
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn shown(query: &TsQuery) -> String {
        let mut out = String::new();
        query.write(&mut out);
        out
    }

    /// The expected results come from PostgreSQL 15.
    #[test]
    fn queries_read_and_write_as_in_postgresql() {
        for (text, expected) in [
            ("a <-> (b | c) & !d:*AB", "'a' <-> ( 'b' | 'c' ) & !'d':*AB"),
            (
                "a & (b | c) & (d <-> (e <-> f)) <-> !g",
                "'a' & ( 'b' | 'c' ) & 'd' <-> ( 'e' <-> 'f' ) <-> !'g'",
            ),
            ("!(a & b) | !!c", "!( 'a' & 'b' ) | !!'c'"),
            ("(a & b) | c <2> 'it''s'", "'a' & 'b' | 'c' <2> 'it''s'"),
            ("", ""),
        ] {
            let query = TsQuery::parse(text).unwrap();
            assert_eq!(shown(&query), expected, "{text}");
            assert_eq!(TsQuery::parse(expected).unwrap(), query);
        }
        assert_eq!(TsQuery::parse("a & b | !c").unwrap().root.unwrap().node_count(), 6);
        for bad in ["a &", "& a", "a b", "(a", "a)", "()", "!", "a <> b", "a:x", ":a", "a <20000> b"] {
            assert!(TsQuery::parse(bad).is_err(), "{bad}");
        }
        assert_eq!(TsQuery::parse(&"!".repeat(100_000)).unwrap_err().sqlstate, "54001");
        assert_eq!(TsQuery::parse(&"(".repeat(100_000)).unwrap_err().sqlstate, "54001");
    }

    fn nodes() -> impl Strategy<Value = Node> {
        let word = ("[a-c' ]{1,2}", 0..16u8, any::<bool>()).prop_map(|(text, weights, prefix)| {
            Node::Word(QueryOperand { text: text.into(), weights, prefix })
        });
        word.prop_recursive(4, 20, 3, |inner| {
            prop_oneof![
                inner.clone().prop_map(|node| Node::Not(Box::new(node))),
                (inner.clone(), inner.clone()).prop_map(|(a, b)| Node::all(a, b)),
                (inner.clone(), inner.clone()).prop_map(|(a, b)| Node::any(a, b)),
                (inner.clone(), 0..9u16, inner).prop_map(|(a, n, b)| Node::phrase(a, n, b)),
            ]
        })
    }

    proptest! {
        #[test]
        fn queries_come_back(root in nodes()) {
            let query = TsQuery::new(Some(root)).unwrap();
            prop_assert_eq!(TsQuery::parse(&shown(&query)).unwrap(), query.clone());
            let mut bytes = BytesMut::new();
            query.encode(&mut bytes);
            prop_assert_eq!(TsQuery::decode(&bytes), Some(query));
        }

        #[test]
        fn any_bytes_decode_without_panic(bytes: Vec<u8>) {
            let _ = TsQuery::decode(&bytes);
        }
    }
}
