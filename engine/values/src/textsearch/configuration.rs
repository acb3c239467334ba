//! Text search configurations, which map tokens to lexemes: `simple`, and one stemming configuration per language.
//!
//! Each language uses PostgreSQL's Snowball stemmer and stop word list. Where PostgreSQL does so, a language with a non-Latin
//! script sends ASCII words to the English stemmer.

use std::collections::HashSet;
use std::sync::OnceLock;

use rust_stemmers::{Algorithm, Stemmer};

use super::lexer::TokenKind;

/// The maximum length in bytes of a word that is stemmed. Longer words are indexed unchanged.
const STEMMED_MAX: usize = 1000;

/// The English stop words.
const ENGLISH: &str = "
    a about above after again against all am an and any are as at be because been before being below between both but by can
    did do does doing don down during each few for from further had has have having he her here hers herself him himself his
    how i if in into is it its itself just me more most my myself no nor not now of off on once only or other our ours
    ourselves out over own s same she should so some such t than that the their theirs them themselves then there these they
    this those through to too under until up very was we were what when where which while who whom why will with you your
    yours yourself yourselves";

/// A text search configuration.
#[derive(Debug)]
pub struct Configuration {
    /// The OID in `pg_ts_config`.
    pub oid: u32,
    pub name: &'static str,
    language: Option<&'static Language>,
}

#[derive(Debug)]
struct Language {
    stemmer: Algorithm,
    /// The language code for looking up the stop word list, if there is one.
    code: Option<&'static str>,
    /// Whether the language uses a non-Latin script, so that ASCII words are treated as English.
    has_own_letters: bool,
    stop_words: OnceLock<HashSet<&'static str>>,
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

macro_rules! languages {
    ($($oid:literal $name:literal $stemmer:ident $code:expr, $own:literal;)*) => {
        static ALL: &[Configuration] = &[
            Configuration { oid: 3748, name: "simple", language: None },
            $(Configuration {
                oid: $oid,
                name: $name,
                language: {
                    static LANGUAGE: Language = Language {
                        stemmer: Algorithm::$stemmer,
                        code: $code,
                        has_own_letters: $own,
                        stop_words: OnceLock::new(),
                    };
                    Some(&LANGUAGE)
                },
            },)*
        ];
    };
}

languages! {
    13152 "arabic" Arabic None, false;
    13160 "danish" Danish Some("da"), false;
    13162 "dutch" Dutch Some("nl"), false;
    13164 "english" English Some("en"), false;
    13166 "finnish" Finnish Some("fi"), false;
    13168 "french" French Some("fr"), false;
    13170 "german" German Some("de"), false;
    13172 "greek" Greek None, false;
    13176 "hungarian" Hungarian Some("hu"), false;
    13182 "italian" Italian Some("it"), false;
    13188 "norwegian" Norwegian Some("no"), false;
    13190 "portuguese" Portuguese Some("pt"), false;
    13192 "romanian" Romanian None, false;
    13194 "russian" Russian Some("ru"), true;
    13198 "spanish" Spanish Some("es"), false;
    13200 "swedish" Swedish Some("sv"), false;
    13202 "tamil" Tamil None, false;
    13204 "turkish" Turkish Some("tr"), false;
}

impl Language {
    fn is_stop_word(&self, word: &str) -> bool {
        let words = self.stop_words.get_or_init(|| match self.code {
            Some("en") => ENGLISH.split_whitespace().collect(),
            Some(code) => stop_words::lookup(code).unwrap_or_default().iter().copied().collect(),
            None => HashSet::new(),
        });
        words.contains(word)
    }

    fn lexeme(&self, word: String) -> NormalizedToken {
        match () {
            () if word.len() > STEMMED_MAX => NormalizedToken::Lexeme(word),
            () if self.is_stop_word(&word) => NormalizedToken::StopWord,
            () => NormalizedToken::Lexeme(Stemmer::create(self.stemmer).stem(&word).into_owned()),
        }
    }
}

impl Configuration {
    /// The OID of the `english` configuration, which is the default.
    pub const ENGLISH: u32 = 13_164;

    /// Iterates over all built-in configurations.
    pub fn all() -> impl Iterator<Item = &'static Configuration> {
        ALL.iter()
    }

    /// Looks up a configuration by OID.
    #[must_use]
    pub fn from_oid(oid: u32) -> Option<&'static Configuration> {
        ALL.iter().find(|configuration| configuration.oid == oid)
    }

    /// Looks up a configuration by name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<&'static Configuration> {
        ALL.iter().find(|configuration| configuration.name == name)
    }

    /// Returns the OID of the dictionary that the configuration uses for words.
    #[must_use]
    pub fn dictionary_oid(&self) -> u32 {
        if self.has_stemmer() { self.oid - 1 } else { 3765 }
    }

    /// Returns the OID of the dictionary for a token type, or `None` if such tokens are not indexed.
    #[must_use]
    pub fn dictionary_for_token(&self, kind: TokenKind) -> Option<u32> {
        let is_ascii =
            matches!(kind, TokenKind::AsciiWord | TokenKind::HyphenAsciiWord | TokenKind::HyphenAsciiPart);
        let is_word =
            is_ascii || matches!(kind, TokenKind::Word | TokenKind::HyphenWord | TokenKind::HyphenPart);
        match self.language {
            _ if matches!(
                kind,
                TokenKind::Blank | TokenKind::Tag | TokenKind::Protocol | TokenKind::Entity
            ) =>
            {
                None
            }
            Some(language) if is_ascii && language.has_own_letters => Some(Configuration::ENGLISH - 1),
            Some(_) if is_word => Some(self.dictionary_oid()),
            _ => Some(3765),
        }
    }

    /// Returns the dictionary's options, as shown in `pg_ts_dict.dictinitoption`.
    #[must_use]
    pub fn dictionary_options(&self) -> String {
        let name = self.name;
        match self.language.and_then(|language| language.code) {
            Some(_) => format!("language = '{name}', stopwords = '{name}'"),
            None => format!("language = '{name}'"),
        }
    }

    /// Whether the configuration has a language and therefore stems words.
    #[must_use]
    pub fn has_stemmer(&self) -> bool {
        self.language.is_some()
    }

    /// Normalizes a token into a lexeme, a stop word or nothing.
    #[must_use]
    pub fn normalize_token(&self, kind: TokenKind, text: &str) -> NormalizedToken {
        sextant_resources::checkpoint();
        let is_ascii =
            matches!(kind, TokenKind::AsciiWord | TokenKind::HyphenAsciiWord | TokenKind::HyphenAsciiPart);
        match (kind, self.language) {
            (TokenKind::Blank | TokenKind::Tag | TokenKind::Protocol | TokenKind::Entity, _) => {
                NormalizedToken::Nothing
            }
            (_, Some(language)) if is_ascii && language.has_own_letters => {
                match Configuration::from_oid(Configuration::ENGLISH).and_then(|english| english.language) {
                    Some(english) => english.lexeme(text.to_lowercase()),
                    None => NormalizedToken::Lexeme(text.to_lowercase()),
                }
            }
            (TokenKind::Word | TokenKind::HyphenWord | TokenKind::HyphenPart, Some(language)) => {
                language.lexeme(text.to_lowercase())
            }
            (_, Some(language)) if is_ascii => language.lexeme(text.to_lowercase()),
            _ => NormalizedToken::Lexeme(text.to_lowercase()),
        }
    }

    /// Normalizes a single word with the configuration's dictionary, like `ts_lexize`.
    #[must_use]
    pub fn lexize(&self, word: &str) -> NormalizedToken {
        match self.language {
            Some(language) => language.lexeme(word.to_lowercase()),
            None => NormalizedToken::Lexeme(word.to_lowercase()),
        }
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
