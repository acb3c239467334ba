//! The privilege types, and the privileges that apply to each kind of object.

use std::ops::{BitAnd, BitOr, Not};

/// A set of privileges.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Hash)]
pub struct PrivilegeSet(u16);

/// The ACL letter and keyword of each privilege, starting with the lowest bit.
pub(crate) const PRIVILEGE_NAMES: [(char, &str); 15] = [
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
    ('m', "MAINTAIN"),
    ('s', "SET"),
    ('A', "ALTER SYSTEM"),
];

impl PrivilegeSet {
    pub const NONE: PrivilegeSet = PrivilegeSet(0);
    pub const INSERT: PrivilegeSet = PrivilegeSet(1);
    pub const SELECT: PrivilegeSet = PrivilegeSet(1 << 1);
    pub const UPDATE: PrivilegeSet = PrivilegeSet(1 << 2);
    pub const DELETE: PrivilegeSet = PrivilegeSet(1 << 3);
    pub const TRUNCATE: PrivilegeSet = PrivilegeSet(1 << 4);
    pub const REFERENCES: PrivilegeSet = PrivilegeSet(1 << 5);
    pub const TRIGGER: PrivilegeSet = PrivilegeSet(1 << 6);
    pub const EXECUTE: PrivilegeSet = PrivilegeSet(1 << 7);
    pub const USAGE: PrivilegeSet = PrivilegeSet(1 << 8);
    pub const CREATE: PrivilegeSet = PrivilegeSet(1 << 9);
    pub const TEMPORARY: PrivilegeSet = PrivilegeSet(1 << 10);
    pub const CONNECT: PrivilegeSet = PrivilegeSet(1 << 11);
    /// The privilege of PostgreSQL 17 for VACUUM, ANALYZE, CLUSTER, REINDEX, REFRESH and LOCK. Owners have it without a grant.
    pub const MAINTAIN: PrivilegeSet = PrivilegeSet(1 << 12);
    pub const SET: PrivilegeSet = PrivilegeSet(1 << 13);
    pub const ALTER_SYSTEM: PrivilegeSet = PrivilegeSet(1 << 14);
    /// The privileges that can be granted on a setting.
    pub const PARAMETER_PRIVILEGES: PrivilegeSet =
        PrivilegeSet(PrivilegeSet::SET.0 | PrivilegeSet::ALTER_SYSTEM.0);
    /// The privileges that can be granted on both tables and columns.
    pub const COLUMN_PRIVILEGES: PrivilegeSet = PrivilegeSet(
        PrivilegeSet::INSERT.0 | PrivilegeSet::SELECT.0 | PrivilegeSet::UPDATE.0 | PrivilegeSet::REFERENCES.0,
    );

    /// Returns the privilege at index `n` of [`PRIVILEGE_NAMES`].
    pub const fn from_index(n: usize) -> PrivilegeSet {
        PrivilegeSet(1 << n)
    }

    /// Returns the privilege for a keyword. The obsolete keyword RULE yields the empty set.
    pub fn from_keyword(word: &str) -> Option<PrivilegeSet> {
        match word.to_ascii_uppercase().as_str() {
            "TEMP" => Some(PrivilegeSet::TEMPORARY),
            "RULE" => Some(PrivilegeSet::NONE),
            word => {
                PRIVILEGE_NAMES.iter().position(|(_, known)| *known == word).map(PrivilegeSet::from_index)
            }
        }
    }

    pub const fn is_empty(self) -> bool {
        self.0 == 0
    }

    /// Whether the set contains all privileges in `other`.
    pub const fn contains(self, other: PrivilegeSet) -> bool {
        self.0 & other.0 == other.0
    }

    pub const fn without(self, other: PrivilegeSet) -> PrivilegeSet {
        PrivilegeSet(self.0 & !other.0)
    }

    pub const fn count(self) -> u32 {
        self.0.count_ones()
    }

    /// Iterates over the individual privileges in the set.
    pub fn iter(self) -> impl Iterator<Item = PrivilegeSet> {
        (0..PRIVILEGE_NAMES.len()).map(PrivilegeSet::from_index).filter(move |one| self.contains(*one))
    }

    /// Returns the keyword of a single privilege.
    pub fn keyword(self) -> &'static str {
        PRIVILEGE_NAMES.get(self.0.trailing_zeros() as usize).map_or("", |(_, word)| word)
    }
}

impl BitOr for PrivilegeSet {
    type Output = PrivilegeSet;

    fn bitor(self, other: PrivilegeSet) -> PrivilegeSet {
        PrivilegeSet(self.0 | other.0)
    }
}

impl BitAnd for PrivilegeSet {
    type Output = PrivilegeSet;

    fn bitand(self, other: PrivilegeSet) -> PrivilegeSet {
        PrivilegeSet(self.0 & other.0)
    }
}

impl Not for PrivilegeSet {
    type Output = PrivilegeSet;

    fn not(self) -> PrivilegeSet {
        PrivilegeSet(!self.0)
    }
}

/// The kind of object on which privileges can be granted.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AclObjectKind {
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
    /// A foreign-data wrapper or a server.
    Foreign,
}

impl AclObjectKind {
    /// Returns all privileges that can be granted on this kind of object.
    pub fn known_privileges(self) -> PrivilegeSet {
        self.all_privileges()
            | if self == AclObjectKind::Table { PrivilegeSet::MAINTAIN } else { PrivilegeSet::NONE }
    }

    /// Returns the privileges that ALL stands for in PostgreSQL 15.
    pub const fn all_privileges(self) -> PrivilegeSet {
        use PrivilegeSet as R;
        PrivilegeSet(match self {
            AclObjectKind::Column => R::COLUMN_PRIVILEGES.0,
            AclObjectKind::Table => R::COLUMN_PRIVILEGES.0 | R::DELETE.0 | R::TRUNCATE.0 | R::TRIGGER.0,
            AclObjectKind::Sequence => R::SELECT.0 | R::UPDATE.0 | R::USAGE.0,
            AclObjectKind::Database => R::CREATE.0 | R::TEMPORARY.0 | R::CONNECT.0,
            AclObjectKind::Routine => R::EXECUTE.0,
            AclObjectKind::Language | AclObjectKind::Type | AclObjectKind::Foreign => R::USAGE.0,
            AclObjectKind::Schema => R::USAGE.0 | R::CREATE.0,
            AclObjectKind::LargeObject => R::SELECT.0 | R::UPDATE.0,
        })
    }

    /// Returns the privileges that PUBLIC has by default on a new object of this kind.
    pub(crate) const fn public_defaults(self) -> PrivilegeSet {
        match self {
            AclObjectKind::Database => PrivilegeSet(PrivilegeSet::TEMPORARY.0 | PrivilegeSet::CONNECT.0),
            AclObjectKind::Routine => PrivilegeSet::EXECUTE,
            AclObjectKind::Language | AclObjectKind::Type => PrivilegeSet::USAGE,
            _ => PrivilegeSet::NONE,
        }
    }

    /// Returns the letter used by `pg_default_acl` and `acldefault`.
    pub const fn letter(self) -> &'static str {
        match self {
            AclObjectKind::Column => "c",
            AclObjectKind::Table => "r",
            AclObjectKind::Sequence => "S",
            AclObjectKind::Database => "d",
            AclObjectKind::Routine => "f",
            AclObjectKind::Language => "l",
            AclObjectKind::Schema => "n",
            AclObjectKind::Type => "T",
            AclObjectKind::LargeObject => "L",
            AclObjectKind::Foreign => "F",
        }
    }

    pub fn from_letter(letter: &str) -> Option<AclObjectKind> {
        use AclObjectKind as K;
        let of_databases = [K::Database, K::Language, K::Schema, K::LargeObject];
        let mut all = [K::Column, K::Table, K::Sequence, K::Routine, K::Type].into_iter().chain(of_databases);
        // `acldefault` uses a lower-case letter for sequences.
        let letter = if letter == "s" { "S" } else { letter };
        all.find(|kind| kind.letter() == letter)
    }
}
