//! The privilege types, and the privileges that apply to each kind of object.

use std::ops::{BitAnd, BitOr, Not};

/// A set of privileges.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub struct Rights(u16);

/// The ACL letter and keyword of each privilege, starting with the lowest bit.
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
    /// The privileges that can be granted on both tables and columns.
    pub const OF_COLUMNS: Rights =
        Rights(Rights::INSERT.0 | Rights::SELECT.0 | Rights::UPDATE.0 | Rights::REFERENCES.0);

    /// Returns the privilege at index `n` of [`KNOWN`].
    pub const fn nth(n: usize) -> Rights {
        Rights(1 << n)
    }

    /// Returns the privilege for a keyword. The obsolete keyword RULE yields the empty set.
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

    /// Whether the set contains all privileges in `other`.
    pub const fn has(self, other: Rights) -> bool {
        self.0 & other.0 == other.0
    }

    pub const fn without(self, other: Rights) -> Rights {
        Rights(self.0 & !other.0)
    }

    pub const fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// Iterates over the individual privileges in the set.
    pub fn each(self) -> impl Iterator<Item = Rights> {
        (0..KNOWN.len()).map(Rights::nth).filter(move |one| self.has(*one))
    }

    /// Returns the keyword of a single privilege.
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

/// The kind of object on which privileges can be granted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Column,
    /// A table or view.
    Table,
    Sequence,
    Database,
    Routine,
    Language,
    Schema,
    /// A type or domain.
    Type,
    LargeObject,
}

impl Kind {
    /// Returns all privileges that apply to this kind of object.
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

    /// Returns the privileges that PUBLIC has by default on a new object of this kind.
    pub(crate) const fn of_everybody(self) -> Rights {
        match self {
            Kind::Database => Rights(Rights::TEMPORARY.0 | Rights::CONNECT.0),
            Kind::Routine => Rights::EXECUTE,
            Kind::Language | Kind::Type => Rights::USAGE,
            _ => Rights::NONE,
        }
    }

    /// Returns the letter used by `pg_default_acl` and `acldefault`.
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
        // `acldefault` uses a lower-case letter for sequences.
        let letter = if letter == "s" { "S" } else { letter };
        all.find(|kind| kind.letter() == letter)
    }
}
