//! Boolean conditions on GIN index keys.

/// The maximum number of ANDed keys to look up. More keys would hardly filter out more rows.
const CONJUNCTS_MAX: usize = 32;
/// The maximum number of ORed alternatives. Above it, all rows are scanned.
const ALTERNATIVES_MAX: usize = 1000;

/// A boolean condition on the index keys that a matching value must have.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum KeyCondition<K = u64> {
    /// Any value may match, so the keys cannot narrow the search.
    Everything,
    /// No value can match.
    Nothing,
    /// The value must have this key.
    Key(K),
    /// A conjunction of two or more conditions, none of which is [`KeyCondition::Everything`] or [`KeyCondition::Nothing`].
    All(Vec<KeyCondition<K>>),
    /// A disjunction of two or more conditions, none of which is [`KeyCondition::Everything`] or [`KeyCondition::Nothing`].
    Any(Vec<KeyCondition<K>>),
}

impl<K: PartialEq> KeyCondition<K> {
    /// Builds the simplified conjunction of `parts`.
    #[must_use]
    pub fn all(parts: impl IntoIterator<Item = KeyCondition<K>>) -> KeyCondition<K> {
        let mut all = Vec::new();
        for part in parts {
            match part {
                KeyCondition::Everything => {}
                KeyCondition::Nothing => return KeyCondition::Nothing,
                KeyCondition::All(parts) => all.extend(parts),
                part if !all.contains(&part) => all.push(part),
                _ => {}
            }
            if all.len() >= CONJUNCTS_MAX {
                break;
            }
        }
        match all.len() {
            0 => KeyCondition::Everything,
            1 => all.swap_remove(0),
            _ => KeyCondition::All(all),
        }
    }

    /// Builds the simplified disjunction of `ways`.
    #[must_use]
    pub fn any(ways: impl IntoIterator<Item = KeyCondition<K>>) -> KeyCondition<K> {
        let mut any = Vec::new();
        for way in ways {
            match way {
                KeyCondition::Everything => return KeyCondition::Everything,
                KeyCondition::Nothing => {}
                KeyCondition::Any(ways) => any.extend(ways),
                way => any.push(way),
            }
            if any.len() > ALTERNATIVES_MAX {
                return KeyCondition::Everything;
            }
        }
        match any.len() {
            0 => KeyCondition::Nothing,
            1 => any.swap_remove(0),
            _ => KeyCondition::Any(any),
        }
    }

    /// Converts every key in the condition with `key`.
    #[must_use]
    pub fn map<T>(self, key: &dyn Fn(K) -> T) -> KeyCondition<T> {
        match self {
            KeyCondition::Everything => KeyCondition::Everything,
            KeyCondition::Nothing => KeyCondition::Nothing,
            KeyCondition::Key(old) => KeyCondition::Key(key(old)),
            KeyCondition::All(parts) => {
                KeyCondition::All(parts.into_iter().map(|part| part.map(key)).collect())
            }
            KeyCondition::Any(ways) => KeyCondition::Any(ways.into_iter().map(|way| way.map(key)).collect()),
        }
    }
}

impl KeyCondition {
    /// Evaluates the condition, where `has` reports whether a key is present.
    pub(crate) fn fits(&self, has: &dyn Fn(u64) -> bool) -> bool {
        match self {
            KeyCondition::Everything => true,
            KeyCondition::Nothing => false,
            KeyCondition::Key(key) => has(*key),
            KeyCondition::All(parts) => parts.iter().all(|part| part.fits(has)),
            KeyCondition::Any(ways) => ways.iter().any(|way| way.fits(has)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::KeyCondition::{Any, Everything, Key, Nothing};

    type KeyCondition = super::KeyCondition<u64>;

    #[test]
    fn what_decides_nothing_is_left_out() {
        assert_eq!(KeyCondition::all([Everything, Key(1), Key(1)]), Key(1));
        assert_eq!(KeyCondition::all([Key(1), Nothing]), Nothing);
        assert_eq!(KeyCondition::all([]), Everything);
        assert_eq!(
            KeyCondition::any([Nothing, Key(1), Any(vec![Key(2), Key(3)])]),
            Any(vec![Key(1), Key(2), Key(3)])
        );
        assert_eq!(KeyCondition::any([Key(1), Everything]), Everything);
        assert_eq!(KeyCondition::any([]), Nothing);
        assert_eq!(KeyCondition::any((0..2000).map(Key)), Everything);
        assert!(
            matches!(KeyCondition::all((0..2000).map(Key)), KeyCondition::All(parts) if parts.len() == 32)
        );
    }
}
