//! Boolean conditions on GIN index keys.

/// The maximum number of ANDed keys to look up. More keys would hardly filter out more rows.
const CONJUNCTS_MAX: usize = 32;
/// The maximum number of ORed alternatives. Above it, all rows are scanned.
const ALTERNATIVES_MAX: usize = 1000;

/// A boolean condition on the index keys that a matching value must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Search<K = u64> {
    /// Any value may match, so the keys cannot narrow the search.
    Everything,
    /// No value can match.
    Nothing,
    /// The value must have this key.
    Key(K),
    /// A conjunction of two or more conditions, none of which is [`Search::Everything`] or [`Search::Nothing`].
    All(Vec<Search<K>>),
    /// A disjunction of two or more conditions, none of which is [`Search::Everything`] or [`Search::Nothing`].
    Any(Vec<Search<K>>),
}

impl<K: PartialEq> Search<K> {
    /// Builds the simplified conjunction of `parts`.
    #[must_use]
    pub fn all(parts: impl IntoIterator<Item = Search<K>>) -> Search<K> {
        let mut all = Vec::new();
        for part in parts {
            match part {
                Search::Everything => {}
                Search::Nothing => return Search::Nothing,
                Search::All(parts) => all.extend(parts),
                part if !all.contains(&part) => all.push(part),
                _ => {}
            }
            if all.len() >= CONJUNCTS_MAX {
                break;
            }
        }
        match all.len() {
            0 => Search::Everything,
            1 => all.swap_remove(0),
            _ => Search::All(all),
        }
    }

    /// Builds the simplified disjunction of `ways`.
    #[must_use]
    pub fn any(ways: impl IntoIterator<Item = Search<K>>) -> Search<K> {
        let mut any = Vec::new();
        for way in ways {
            match way {
                Search::Everything => return Search::Everything,
                Search::Nothing => {}
                Search::Any(ways) => any.extend(ways),
                way => any.push(way),
            }
            if any.len() > ALTERNATIVES_MAX {
                return Search::Everything;
            }
        }
        match any.len() {
            0 => Search::Nothing,
            1 => any.swap_remove(0),
            _ => Search::Any(any),
        }
    }

    /// Converts every key in the condition with `key`.
    #[must_use]
    pub fn map<T>(self, key: &dyn Fn(K) -> T) -> Search<T> {
        match self {
            Search::Everything => Search::Everything,
            Search::Nothing => Search::Nothing,
            Search::Key(old) => Search::Key(key(old)),
            Search::All(parts) => Search::All(parts.into_iter().map(|part| part.map(key)).collect()),
            Search::Any(ways) => Search::Any(ways.into_iter().map(|way| way.map(key)).collect()),
        }
    }
}

#[cfg(test)]
impl Search {
    /// Evaluates the condition, where `has` reports whether a key is present.
    pub(super) fn fits(&self, has: &dyn Fn(u64) -> bool) -> bool {
        match self {
            Search::Everything => true,
            Search::Nothing => false,
            Search::Key(key) => has(*key),
            Search::All(parts) => parts.iter().all(|part| part.fits(has)),
            Search::Any(ways) => ways.iter().any(|way| way.fits(has)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::Search::{Any, Everything, Key, Nothing};

    type Search = super::Search<u64>;

    #[test]
    fn what_decides_nothing_is_left_out() {
        assert_eq!(Search::all([Everything, Key(1), Key(1)]), Key(1));
        assert_eq!(Search::all([Key(1), Nothing]), Nothing);
        assert_eq!(Search::all([]), Everything);
        assert_eq!(
            Search::any([Nothing, Key(1), Any(vec![Key(2), Key(3)])]),
            Any(vec![Key(1), Key(2), Key(3)])
        );
        assert_eq!(Search::any([Key(1), Everything]), Everything);
        assert_eq!(Search::any([]), Nothing);
        assert_eq!(Search::any((0..2000).map(Key)), Everything);
        assert!(matches!(Search::all((0..2000).map(Key)), Search::All(parts) if parts.len() == 32));
    }
}
