//! The rights that there are, and which of them each kind of object has.

use std::ops::{BitAnd, BitOr, Not};

/// A set of rights.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub struct Rights(u16);

/// The letter and the word of each, the lowest bit first.
pub(crate) const KNOWN: [(char, &str); 12] = [
    ('a', "INSERT"),
    ('r', "SELECT"),
    ('w', "UPDATE"),
    ('d', "DELETE"),
    ('D', "TRUNCATE"),
    ('x', "REFERENCES"),
    ('t', "TRIGGER"),
    ('X', "EXECUTE"),
    ('U', "USAGE"),
    ('C', "CREATE"),
    ('T', "TEMPORARY"),
    ('c', "CONNECT"),
];

impl Rights {
    pub const NONE: Rights = Rights(0);
    pub const INSERT: Rights = Rights(1);
    pub const SELECT: Rights = Rights(1 << 1);
    pub const UPDATE: Rights = Rights(1 << 2);
    pub const DELETE: Rights = Rights(1 << 3);
    pub const TRUNCATE: Rights = Rights(1 << 4);
    pub const REFERENCES: Rights = Rights(1 << 5);
    pub const TRIGGER: Rights = Rights(1 << 6);
    pub const EXECUTE: Rights = Rights(1 << 7);
    pub const USAGE: Rights = Rights(1 << 8);
    pub const CREATE: Rights = Rights(1 << 9);
    pub const TEMPORARY: Rights = Rights(1 << 10);
    pub const CONNECT: Rights = Rights(1 << 11);
    /// What a table and its columns are both given.
    pub const OF_COLUMNS: Rights =
        Rights(Rights::INSERT.0 | Rights::SELECT.0 | Rights::UPDATE.0 | Rights::REFERENCES.0);

    /// The right at a place of [`KNOWN`].
    pub const fn nth(n: usize) -> Rights {
        Rights(1 << n)
    }

    /// The right that a word names; none for RULE, which old statements have.
    pub fn named(word: &str) -> Option<Rights> {
        match word.to_ascii_uppercase().as_str() {
            "TEMP" => Some(Rights::TEMPORARY),
            "RULE" => Some(Rights::NONE),
            word => KNOWN.iter().position(|(_, known)| *known == word).map(Rights::nth),
        }
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether all of `other` are among them.
    pub const fn has(self, other: Rights) -> bool {
        self.0 & other.0 == other.0
    }

    pub const fn without(self, other: Rights) -> Rights {
        Rights(self.0 & !other.0)
    }

    pub const fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// Each on its own.
    pub fn each(self) -> impl Iterator<Item = Rights> {
        (0..KNOWN.len()).map(Rights::nth).filter(move |one| self.has(*one))
    }

    /// The word of a single one.
    pub fn word(self) -> &'static str {
        KNOWN.get(self.0.trailing_zeros() as usize).map_or("", |(_, word)| word)
    }
}

impl BitOr for Rights {
    type Output = Rights;

    fn bitor(self, other: Rights) -> Rights {
        Rights(self.0 | other.0)
    }
}

impl BitAnd for Rights {
    type Output = Rights;

    fn bitand(self, other: Rights) -> Rights {
        Rights(self.0 & other.0)
    }
}

impl Not for Rights {
    type Output = Rights;

    fn not(self) -> Rights {
        Rights(!self.0)
    }
}

/// What can have rights.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Column,
    /// Views, too.
    Table,
    Sequence,
    Database,
    Routine,
    Language,
    Schema,
    /// Domains, too.
    Type,
    LargeObject,
}

impl Kind {
    /// All rights that there are on it.
    pub const fn rights(self) -> Rights {
        use Rights as R;
        Rights(match self {
            Kind::Column => R::OF_COLUMNS.0,
            Kind::Table => R::OF_COLUMNS.0 | R::DELETE.0 | R::TRUNCATE.0 | R::TRIGGER.0,
            Kind::Sequence => R::SELECT.0 | R::UPDATE.0 | R::USAGE.0,
            Kind::Database => R::CREATE.0 | R::TEMPORARY.0 | R::CONNECT.0,
            Kind::Routine => R::EXECUTE.0,
            Kind::Language | Kind::Type => R::USAGE.0,
            Kind::Schema => R::USAGE.0 | R::CREATE.0,
            Kind::LargeObject => R::SELECT.0 | R::UPDATE.0,
        })
    }

    /// What everybody has on a new one.
    pub(crate) const fn of_everybody(self) -> Rights {
        match self {
            Kind::Database => Rights(Rights::TEMPORARY.0 | Rights::CONNECT.0),
            Kind::Routine => Rights::EXECUTE,
            Kind::Language | Kind::Type => Rights::USAGE,
            _ => Rights::NONE,
        }
    }

    /// As `pg_default_acl` and `acldefault` spell it.
    pub const fn letter(self) -> &'static str {
        match self {
            Kind::Column => "c",
            Kind::Table => "r",
            Kind::Sequence => "S",
            Kind::Database => "d",
            Kind::Routine => "f",
            Kind::Language => "l",
            Kind::Schema => "n",
            Kind::Type => "T",
            Kind::LargeObject => "L",
        }
    }

    pub fn of_letter(letter: &str) -> Option<Kind> {
        use Kind as K;
        let of_databases = [K::Database, K::Language, K::Schema, K::LargeObject];
        let mut all = [K::Column, K::Table, K::Sequence, K::Routine, K::Type].into_iter().chain(of_databases);
        // What `acldefault` calls a sequence.
        let letter = if letter == "s" { "S" } else { letter };
        all.find(|kind| kind.letter() == letter)
    }
}
