//! Keyword lookup, and the categories that determine where a keyword can be used as a name.

pub(crate) use super::keyword_table::Keyword;

/// A keyword's category, which determines where it can be used as a name (`pg_get_keywords().catcode`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Category {
    /// Usable as any name.
    Unreserved,
    /// Usable as a column or table name, but not as a type or function name.
    ColumnName,
    /// Usable as a type or function name, but not as a column or table name.
    TypeOrFunctionName,
    /// Usable only as a column label after AS.
    Reserved,
}

/// Generates the `Keyword` enum and its table.
macro_rules! keywords {
    ($($variant:ident $word:literal $category:ident $bare:literal,)*) => {
        /// An SQL keyword.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[repr(u16)]
        pub(crate) enum Keyword {
            $($variant,)*
        }

        /// Each keyword's spelling, category and bare-label flag, in the order of the variants.
        pub(super) static TABLE: &[(Keyword, &str, Category, bool)] =
            &[$((Keyword::$variant, $word, $category, $bare),)*];
    };
}
pub(super) use keywords;

use super::keyword_table::TABLE;

impl Keyword {
    /// Iterates over all keywords in alphabetical order.
    pub(crate) fn all() -> impl Iterator<Item = Keyword> {
        TABLE.iter().map(|&(keyword, ..)| keyword)
    }

    /// Returns the keyword's spelling in lower case.
    pub(crate) fn word(self) -> &'static str {
        TABLE[self as usize].1
    }

    pub(crate) fn category(self) -> Category {
        TABLE[self as usize].2
    }

    /// Whether the keyword can be a column label without AS, as in `SELECT x word`.
    pub(crate) fn is_bare_label(self) -> bool {
        TABLE[self as usize].3
    }

    /// Whether this keyword always ends a select-list item.
    pub(crate) fn ends_target(self) -> bool {
        let within = matches!(self, Keyword::Array | Keyword::To);
        self.category() == Category::Reserved && !self.is_bare_label() && !within
    }

    /// Looks up `word` as a keyword, ignoring case.
    pub(crate) fn find(word: &str) -> Option<Keyword> {
        let mut folded = [0; LONGEST];
        let folded = folded.get_mut(..word.len())?;
        folded.copy_from_slice(word.as_bytes());
        folded.make_ascii_lowercase();
        let mut slot = hash(folded);
        loop {
            let (keyword, spelled, ..) = TABLE[usize::from(SLOTS[slot].checked_sub(1)?)];
            if spelled.as_bytes() == folded {
                return Some(keyword);
            }
            slot = (slot + 1) % SLOTS.len();
        }
    }
}

/// The length of the longest keyword in bytes.
const LONGEST: usize = {
    let (mut longest, mut n) = (0, 0);
    while n < TABLE.len() {
        if TABLE[n].1.len() > longest {
            longest = TABLE[n].1.len();
        }
        n += 1;
    }
    longest
};

/// An open-addressing hash table over [`TABLE`], built at compile time. Each slot holds an index plus one, or 0 if empty.
static SLOTS: [u16; 2048] = {
    let mut slots = [0; 2048];
    let mut n = 0;
    while n < TABLE.len() {
        let mut slot = hash(TABLE[n].1.as_bytes());
        while slots[slot] != 0 {
            slot = (slot + 1) % slots.len();
        }
        slots[slot] = n as u16 + 1;
        n += 1;
    }
    slots
};

/// FNV-1a, folded to the size of [`SLOTS`].
const fn hash(word: &[u8]) -> usize {
    let (mut hash, mut n) = (0x811c_9dc5_u32, 0);
    while n < word.len() {
        hash = (hash ^ word[n] as u32).wrapping_mul(0x0100_0193);
        n += 1;
    }
    ((hash ^ (hash >> 15)) % 2048) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_keyword_is_found_in_any_case() {
        assert_eq!(TABLE.len(), 460);
        for &(keyword, word, ..) in TABLE {
            assert_eq!(Keyword::find(word), Some(keyword));
            assert_eq!(Keyword::find(&word.to_uppercase()), Some(keyword));
            assert_eq!(Keyword::find(&format!("{word}x")), None);
        }
        assert_eq!(Keyword::find(""), None);
        assert_eq!(Keyword::find("current_timestamps"), None);
        assert_eq!(Keyword::Xmltable.word(), "xmltable");
    }

    #[test]
    fn there_are_as_many_of_each_category_as_in_postgresql_15() {
        let count = |category| Keyword::all().filter(|word| word.category() == category).count();
        let categories =
            [Category::Unreserved, Category::ColumnName, Category::TypeOrFunctionName, Category::Reserved];
        assert_eq!(categories.map(count), [309, 51, 23, 77]);
        assert_eq!(Keyword::all().filter(|word| !word.is_bare_label()).count(), 39);
    }
}
