//! Text search configurations, which send each type of token to a list of dictionaries.
//!
//! The built-in ones are `simple` and one for each language. Where PostgreSQL does so, a language with a non-Latin script sends ASCII
//! words to the English stemmer.

use std::borrow::Cow;

use sextant_resources::Lazy;

use super::dictionary::{BuiltinDictionary, Dictionary, LANGUAGES, Language, Lexized, SIMPLE_DICTIONARY};
use super::lexer::TokenKind;

/// A text search configuration.
#[derive(Debug)]
pub struct Configuration {
    /// The OID in `pg_ts_config`.
    pub oid: u32,
    /// The name of a built-in configuration. It is empty for a user-defined one, whose name is in the catalog.
    pub name: &'static str,
    /// The dictionaries with their OIDs, for each entry of [`TokenKind::ALL`].
    mappings: [Vec<(u32, Dictionary)>; TokenKind::ALL.len()],
}

/// The result of normalizing a token with a text search configuration.
#[derive(Debug, PartialEq, Eq)]
pub enum NormalizedToken {
    /// The token is ignored and does not occupy a word position.
    Nothing,
    /// The token is a stop word: it is not indexed, but occupies a word position.
    StopWord,
    /// The token is indexed as this lexeme.
    Lexeme(String),
}

static ALL: Lazy<Vec<Configuration>> = Lazy::new(|| {
    let languages =
        LANGUAGES.iter().map(|language| (language.configuration_oid, language.name, Some(language)));
    let built = |(oid, name, language)| {
        let dictionaries = |kind| {
            let builtin = builtin_dictionary_for(language, kind).and_then(BuiltinDictionary::from_oid);
            builtin.map(|one| (one.oid, one.dictionary)).into_iter().collect()
        };
        Configuration { name, ..Configuration::new(oid, dictionaries) }
    };
    std::iter::once((3748, "simple", None)).chain(languages).map(built).collect()
});

/// Returns the OID of the dictionary to which a language's built-in configuration sends a token type.
fn builtin_dictionary_for(language: Option<&Language>, kind: TokenKind) -> Option<u32> {
    use TokenKind as K;
    let is_ascii = matches!(kind, K::AsciiWord | K::HyphenAsciiWord | K::HyphenAsciiPart);
    let is_word = is_ascii || matches!(kind, K::Word | K::HyphenWord | K::HyphenPart);
    match language {
        _ if matches!(kind, K::Blank | K::Tag | K::Protocol | K::Entity) => None,
        Some(language) if is_ascii && language.has_own_letters => Some(Configuration::ENGLISH - 1),
        Some(language) if is_word => Some(language.configuration_oid - 1),
        _ => Some(SIMPLE_DICTIONARY),
    }
}

impl Configuration {
    /// The OID of the `english` configuration, which is the default.
    pub const ENGLISH: u32 = 13_164;

    /// The OID of `default`, the parser of all configurations.
    pub const PARSER: u32 = 3722;

    /// Builds a user-defined configuration from the dictionaries of each token type.
    pub fn new(oid: u32, dictionaries: impl Fn(TokenKind) -> Vec<(u32, Dictionary)>) -> Configuration {
        Configuration { oid, name: "", mappings: TokenKind::ALL.map(|(kind, ..)| dictionaries(kind)) }
    }

    /// Iterates over all built-in configurations.
    pub fn all() -> impl Iterator<Item = &'static Configuration> {
        ALL.iter()
    }

    /// Looks up a built-in configuration by OID.
    #[must_use]
    pub fn from_oid(oid: u32) -> Option<&'static Configuration> {
        ALL.iter().find(|configuration| configuration.oid == oid)
    }

    /// Looks up a built-in configuration by name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<&'static Configuration> {
        ALL.iter().find(|configuration| configuration.name == name)
    }

    /// Returns the dictionaries of a token type with their OIDs, in the order in which they are consulted.
    #[must_use]
    pub fn dictionaries(&self, kind: TokenKind) -> &[(u32, Dictionary)] {
        &self.mappings[kind as usize - 1]
    }

    /// Returns the OID of the first dictionary for words, or 0 if there is none.
    #[must_use]
    pub fn dictionary_oid(&self) -> u32 {
        self.dictionary_for_token(TokenKind::Word).unwrap_or_default()
    }

    /// Returns the OID of the first dictionary for a token type, or `None` if such tokens are not indexed.
    #[must_use]
    pub fn dictionary_for_token(&self, kind: TokenKind) -> Option<u32> {
        self.dictionaries(kind).first().map(|(oid, _)| *oid)
    }

    /// Returns the options of the built-in dictionary for words, as shown in `pg_ts_dict.dictinitoption`.
    #[must_use]
    #[deprecated(since = "0.5.0", note = "Sextant no longer uses it")]
    pub fn dictionary_options(&self) -> String {
        BuiltinDictionary::from_oid(self.dictionary_oid())
            .map_or_else(String::new, |one| Dictionary::options_text(&one.options))
    }

    /// Whether the configuration stems words.
    #[must_use]
    pub fn has_stemmer(&self) -> bool {
        self.dictionaries(TokenKind::Word).iter().any(|(_, one)| matches!(one, Dictionary::Snowball { .. }))
    }

    /// Normalizes a token with the first dictionary that recognizes it.
    #[must_use]
    pub fn normalize_token(&self, kind: TokenKind, text: &str) -> NormalizedToken {
        sextant_resources::checkpoint();
        let mut text = Cow::Borrowed(text);
        for (_, dictionary) in self.dictionaries(kind) {
            match dictionary.lexize(&text) {
                Lexized::Unknown => {}
                Lexized::Filtered(changed) => text = Cow::Owned(changed),
                Lexized::StopWord => return NormalizedToken::StopWord,
                Lexized::Lexeme(lexeme) => return NormalizedToken::Lexeme(lexeme),
            }
        }
        NormalizedToken::Nothing
    }

    /// Normalizes a single word.
    #[must_use]
    pub fn lexize(&self, word: &str) -> NormalizedToken {
        self.normalize_token(TokenKind::Word, word)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_lose_what_their_language_adds() {
        let lexeme = |of: &str, word: &str| match Configuration::from_name(of).unwrap().lexize(word) {
            NormalizedToken::Lexeme(lexeme) => lexeme,
            other => format!("{other:?}"),
        };
        for (language, word, expected) in [
            ("simple", "The", "the"),
            ("english", "The", "StopWord"),
            ("english", "Supernovae", "supernova"),
            ("english", "running", "run"),
            ("german", "Häuser", "haus"),
            ("german", "und", "StopWord"),
            ("russian", "кошками", "кошк"),
        ] {
            assert_eq!(lexeme(language, word), expected, "{language} {word}");
        }
        let russian = Configuration::from_name("russian").unwrap();
        assert_eq!(
            russian.normalize_token(TokenKind::AsciiWord, "cats"),
            NormalizedToken::Lexeme("cat".into())
        );
        assert_eq!(russian.normalize_token(TokenKind::Blank, " "), NormalizedToken::Nothing);
    }
}
