//! Text comparison and sort key encoding under a collation.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::OnceLock;

use icu_collator::CollatorBorrowed;
use sextant_resources::Lazy;
use sextant_resources::sync::Mutex;

use super::CaseLanguage;
use super::locale;
use crate::key_bytes::encode_bytes;
use crate::string::char_byte;
use crate::{SqlError, SqlResult, sqlstate};

/// The version of ICU's rules and data. Every index that uses an ICU collation records it, because another version may sort
/// differently. A test pins the sort keys of this version.
pub const ICU_VERSION: &str = "icu4x-2.4";

/// The maximum number of distinct ICU sort orders in a process. Each order is loaded once and shared by all
/// collations and databases that use it.
const ORDERS_MAX: usize = 4096;

/// A handle to a text sort order: byte order, or ICU rules that this process has loaded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub struct TextOrder(u16);

struct Rules {
    collator: CollatorBorrowed<'static>,
    /// Whether strings that the rules consider equal are further ordered by their bytes.
    deterministic: bool,
    case_language: Option<CaseLanguage>,
}

/// The loaded rules, indexed by `TextOrder` number minus one. Entries are never removed, because types refer to them by number.
static RULES: [OnceLock<Rules>; ORDERS_MAX] = [const { OnceLock::new() }; ORDERS_MAX];
/// The loaded orders, keyed by locale and the deterministic flag.
static LOADED_ORDERS: Lazy<Mutex<HashMap<(String, bool), TextOrder>>> = Lazy::new(Mutex::default);

impl TextOrder {
    /// Byte order, which for UTF-8 equals code point order.
    pub const BYTES: TextOrder = TextOrder(0);

    /// The order of type `"char"`, by byte value. Text order would be wrong, because a byte above 127 is represented in memory by
    /// its octal escape.
    pub const SINGLE_BYTE: TextOrder = TextOrder(u16::MAX);

    /// Returns ICU's order for a locale such as `de` or `de-u-co-phonebk`. A nondeterministic order does not break ties by bytes.
    ///
    /// # Errors
    /// 22023 for an invalid locale, 0A000 for a locale with an unsupported option.
    pub fn icu(name: &str, deterministic: bool) -> SqlResult<TextOrder> {
        let mut made = LOADED_ORDERS.lock();
        let key = (name.to_owned(), deterministic);
        if let Some(order) = made.get(&key) {
            return Ok(*order);
        }
        let collator = locale::collator(name)?;
        let place = made.len();
        let Some(slot) = RULES.get(place) else {
            let message = format!("cannot use more than {ORDERS_MAX} different collations");
            return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, message)
                .hint("Restart the engine to unload collations that are no longer used."));
        };
        // No other thread can fill the slot while `LOADED_ORDERS` is locked.
        slot.get_or_init(|| Rules { collator, deterministic, case_language: CaseLanguage::of_locale(name) });
        let order = TextOrder(place as u16 + 1);
        made.insert(key, order);
        Ok(order)
    }

    /// Returns the ID of this sort order, which is valid only within this process.
    #[must_use]
    pub fn process_local_id(self) -> u16 {
        self.0
    }

    /// Returns the sort order for an ID from [`TextOrder::process_local_id`].
    #[must_use]
    pub fn from_process_local_id(number: u16) -> TextOrder {
        TextOrder(number)
    }

    /// Whether text is ordered by its bytes.
    #[inline]
    #[must_use]
    pub fn is_byte_order(self) -> bool {
        self.0 == 0
    }

    /// Whether strings are equal only if their bytes are equal.
    #[inline]
    #[must_use]
    pub fn is_deterministic(self) -> bool {
        self.rules().is_none_or(|rules| rules.deterministic)
    }

    /// Returns the language of the order, if it has case rules of its own.
    pub(crate) fn case_language(self) -> Option<CaseLanguage> {
        self.rules()?.case_language
    }

    /// Whether both sort orders consider the same pairs of strings equal.
    #[must_use]
    pub fn has_same_equality(self, other: TextOrder) -> bool {
        self == other || self.is_deterministic() && other.is_deterministic()
    }

    #[inline]
    fn rules(self) -> Option<&'static Rules> {
        RULES.get(usize::from(self.0.checked_sub(1)?))?.get()
    }

    /// Compares two strings in this order.
    #[inline]
    #[must_use]
    pub fn compare(self, a: &str, b: &str) -> Ordering {
        match self.rules() {
            None if self == TextOrder::SINGLE_BYTE => char_byte(a).cmp(&char_byte(b)),
            None => a.as_bytes().cmp(b.as_bytes()),
            Some(rules) => rules.compare(a, b),
        }
    }

    /// Whether [`TextOrder::encode`] appends a collator's sort key and then the text.
    pub(crate) fn has_text_after_sort_key(self) -> bool {
        self != TextOrder::SINGLE_BYTE && self.rules().is_some_and(|rules| rules.deterministic)
    }

    /// Appends the sort key of `text`. Keys compare bytewise like their strings, equal strings have equal keys, and no key is a
    /// prefix of another.
    pub(crate) fn encode(self, text: &str, out: &mut Vec<u8>) {
        if self == TextOrder::SINGLE_BYTE {
            return out.push(char_byte(text));
        }
        let Some(rules) = self.rules() else { return encode_bytes(text.as_bytes(), out) };
        let start = out.len();
        let Ok(()) = rules.collator.write_sort_key_to(text, out);
        if memchr::memchr(0, &out[start..]).is_some() {
            let key = out.split_off(start);
            encode_bytes(&key, out);
        } else {
            out.extend_from_slice(&[0, 0]);
        }
        if rules.deterministic {
            encode_bytes(text.as_bytes(), out);
        }
    }
}

impl Rules {
    fn compare(&self, a: &str, b: &str) -> Ordering {
        if a == b {
            return Ordering::Equal;
        }
        match self.collator.compare(a, b) {
            Ordering::Equal if self.deterministic => a.as_bytes().cmp(b.as_bytes()),
            order => order,
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn key(order: TextOrder, text: &str) -> Vec<u8> {
        let mut out = Vec::new();
        order.encode(text, &mut out);
        out
    }

    fn sorted(locale: &str, words: &str) -> String {
        let order = TextOrder::icu(locale, true).unwrap();
        let mut words: Vec<&str> = words.split(' ').collect();
        words.sort_by(|a, b| order.compare(a, b));
        words.join(" ")
    }

    /// The expected orders come from PostgreSQL with ICU.
    #[test]
    fn languages_have_their_orders() {
        assert_eq!(sorted("en", "b B a A ä Zebra apple"), "a A ä apple b B Zebra");
        assert_eq!(sorted("sv", "ö z ä å a o"), "a o z å ä ö");
        assert_eq!(sorted("de", "Göbel Goethe Goldmann Göthe"), "Göbel Goethe Goldmann Göthe");
        assert_eq!(sorted("de-u-co-phonebk", "Göbel Goethe Goldmann Göthe"), "Göbel Goethe Göthe Goldmann");
        assert_eq!(sorted("und-u-kn-true", "a10 a9 a1"), "a1 a9 a10");
        assert_eq!(sorted("und-u-kf-upper", "a A b B"), "A a B b");
        assert_eq!(sorted("und", "a10 a9 a1"), "a1 a10 a9");
    }

    #[test]
    fn an_order_is_made_once() {
        let order = |deterministic| TextOrder::icu("fr-CA", deterministic).unwrap();
        assert_eq!(order(true), order(true));
        assert_ne!(order(true), order(false));
        assert_ne!(order(true), TextOrder::BYTES);
    }

    #[test]
    fn only_an_order_that_is_not_deterministic_calls_other_bytes_equal() {
        let (strict, loose) = (
            TextOrder::icu("und-u-ks-level2", true).unwrap(),
            TextOrder::icu("und-u-ks-level2", false).unwrap(),
        );
        assert_eq!(loose.compare("abc", "ABC"), Ordering::Equal);
        assert_eq!(key(loose, "abc"), key(loose, "ABC"));
        assert_eq!(strict.compare("abc", "ABC"), Ordering::Greater);
        assert_ne!(key(strict, "abc"), key(strict, "ABC"));
        assert_eq!(loose.compare("e\u{301}", "é"), Ordering::Equal);
    }

    /// If this test fails after an upgrade of `icu_collator`, stored keys sort differently from new ones, and [`ICU_VERSION`] must
    /// change too.
    #[test]
    fn keys_are_those_of_the_version() {
        let mut sum = 0u32;
        for locale in ["und", "de", "sv", "ja", "zh", "cs", "th", "ar", "ko", "de-u-co-phonebk"] {
            for text in [
                "",
                "Hello, World",
                "Ærøskøbing",
                "chata hrad",
                "日本語 漢字 かな",
                "한국어",
                "ไทย",
                "العربية",
                "a-b_c 42",
                "😀 é",
            ] {
                for byte in key(TextOrder::icu(locale, true).unwrap(), text) {
                    sum = sum.rotate_left(5) ^ u32::from(byte).wrapping_mul(0x9e37_79b1);
                }
            }
        }
        assert_eq!((ICU_VERSION, sum), ("icu4x-2.4", 4_009_726_185));
    }

    proptest! {
        #[test]
        fn order_of_keys_is_order_of_texts(
            texts in prop::collection::vec("[a-cA-C äÄéß\\-_'0-9\u{301}中ก]{0,6}", 2..12),
            locale in prop::sample::select(vec!["und", "de", "sv", "und-u-ka-shifted", "und-u-ks-level1", "fr-CA", "th"]),
            deterministic: bool,
        ) {
            let order = TextOrder::icu(locale, deterministic).unwrap();
            for a in &texts {
                for b in &texts {
                    prop_assert_eq!(key(order, a).cmp(&key(order, b)), order.compare(a, b), "{:?} {:?}", a, b);
                }
            }
        }
    }
}
