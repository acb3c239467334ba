//! Text search dictionaries, which turn one token into a lexeme, and the languages that they know.
//!
//! Each language has PostgreSQL's Snowball stemmer and stop word list.

use std::borrow::Cow;
use std::sync::OnceLock;

use foldhash::HashSet;
use pagefind_stem::{Algorithm, Stemmer};
use sextant_resources::Lazy;

use super::stem_cache;
use crate::case::lowercase_letters;
use crate::unaccent::{UNACCENT_DICTIONARY, unaccented};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum length in bytes of a word that is stemmed. Longer words are indexed unchanged.
const STEMMED_MAX: usize = 1000;

/// `F0000`: PostgreSQL's code for a missing stop word or rules file.
const CONFIG_FILE_ERROR: &str = "F0000";

/// A language with a stemmer, a built-in dictionary and a built-in configuration.
#[derive(Debug)]
pub struct Language {
    /// The OID of the language's configuration. That of its dictionary is one less.
    pub(super) configuration_oid: u32,
    pub(crate) name: &'static str,
    stemmer: fn() -> Algorithm,
    /// The language code for looking up the stop word list, if there is one.
    pub(super) code: Option<&'static str>,
    /// Whether the language uses a non-Latin script, so that its configuration treats ASCII words as English.
    pub(super) has_own_letters: bool,
    stop_words: OnceLock<HashSet<&'static str>>,
}

macro_rules! languages {
    ($($oid:literal $name:literal $stemmer:ident $code:expr, $own:literal;)*) => {
        pub(super) static LANGUAGES: [Language; [$($oid),*].len()] = [$(Language {
            configuration_oid: $oid,
            name: $name,
            stemmer: || Algorithm::$stemmer,
            code: $code,
            has_own_letters: $own,
            stop_words: OnceLock::new(),
        },)*];
    };
}

languages! {
    13152 "arabic" Arabic None, false;
    13154 "armenian" Armenian None, false;
    13156 "basque" Basque None, false;
    13158 "catalan" Catalan None, false;
    13160 "danish" Danish Some("da"), false;
    13162 "dutch" Dutch Some("nl"), false;
    13164 "english" English Some("en"), false;
    13166 "finnish" Finnish Some("fi"), false;
    13168 "french" French Some("fr"), false;
    13170 "german" German Some("de"), false;
    13172 "greek" Greek None, false;
    13174 "hindi" Hindi None, true;
    13176 "hungarian" Hungarian Some("hu"), false;
    13178 "indonesian" Indonesian None, false;
    13180 "irish" Irish None, false;
    13182 "italian" Italian Some("it"), false;
    13184 "lithuanian" Lithuanian None, false;
    13186 "nepali" Nepali Some("ne"), false;
    13188 "norwegian" Norwegian Some("no"), false;
    13190 "portuguese" Portuguese Some("pt"), false;
    13192 "romanian" Romanian None, false;
    13194 "russian" Russian Some("ru"), true;
    13196 "serbian" Serbian None, false;
    13198 "spanish" Spanish Some("es"), false;
    13200 "swedish" Swedish Some("sv"), false;
    13202 "tamil" Tamil None, false;
    13204 "turkish" Turkish Some("tr"), false;
    13206 "yiddish" Yiddish None, false;
}

impl Language {
    pub(super) fn from_name(name: &str) -> Option<&'static Language> {
        LANGUAGES.iter().find(|language| language.name.eq_ignore_ascii_case(name))
    }

    /// Returns the language whose stop word list a STOPWORDS option names.
    fn with_stop_words(name: &str) -> SqlResult<&'static Language> {
        let listed = || LANGUAGES.iter().filter(|language| language.code.is_some());
        listed().find(|language| language.name == name).ok_or_else(|| {
            let names: Vec<&str> = listed().map(|language| language.name).collect();
            SqlError::new(CONFIG_FILE_ERROR, format!("stop word list \"{name}\" does not exist")).hint(
                format!("Files on the server are not read. The built-in lists are {}.", names.join(", ")),
            )
        })
    }

    fn is_stop_word(&self, word: &str) -> bool {
        self.code.is_some_and(|code| {
            self.stop_words.get_or_init(|| super::stop_words::of_language(code)).contains(word)
        })
    }

    /// Returns the stem of a word, or the word itself if nothing of it would remain.
    fn stem(&self, word: String) -> String {
        stem_cache::stem(self.configuration_oid, word, |word| self.compute_stem(word))
    }

    fn compute_stem(&self, word: String) -> String {
        if let Cow::Owned(stem) = Stemmer::create((self.stemmer)()).stem(&word)
            && !stem.is_empty()
        {
            return stem;
        }
        word
    }
}

/// A text search template, which is a kind of dictionary.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Template {
    Simple,
    Snowball,
    /// The template of the `unaccent` extension.
    Unaccent,
}

impl Template {
    /// All templates, with their OIDs and names in `pg_ts_template`.
    pub const ALL: [(Template, u32, &'static str); 3] = [
        (Template::Simple, 3727, "simple"),
        (Template::Snowball, 13_150, "snowball"),
        (Template::Unaccent, 6194, "unaccent"),
    ];

    #[must_use]
    pub fn from_oid(oid: u32) -> Option<Template> {
        Template::ALL.into_iter().find(|(_, own, _)| *own == oid).map(|(template, ..)| template)
    }

    #[must_use]
    pub fn oid(self) -> u32 {
        Template::ALL[self as usize].1
    }
}

/// A text search dictionary: a template with its options.
#[derive(Debug, Clone, Copy)]
pub enum Dictionary {
    /// Lowers the case. Without `accept`, it recognizes only stop words.
    Simple { stop_words: Option<&'static Language>, accept: bool },
    /// Lowers the case and stems.
    Snowball { language: &'static Language, stop_words: Option<&'static Language> },
    /// Removes accents, and passes the word on to the next dictionary.
    Unaccent,
}

/// What a dictionary makes of a word.
#[derive(Debug, PartialEq, Eq)]
pub enum Lexized {
    /// The next dictionary gets the word unchanged.
    Unknown,
    /// The next dictionary gets this text instead of the word.
    Filtered(String),
    StopWord,
    Lexeme(String),
}

fn invalid(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Returns the values of the options `known`, and rejects any other or repeated option.
fn option_values<'a, const N: usize>(
    template: &str,
    known: [&str; N],
    options: &'a [(String, String)],
) -> SqlResult<[Option<&'a str>; N]> {
    let mut values = [None; N];
    for (name, value) in options {
        let n = known.iter().position(|known| known.to_ascii_lowercase() == *name);
        let n = n.ok_or_else(|| invalid(format!("unrecognized {template} parameter: \"{name}\"")))?;
        if values[n].replace(value.as_str()).is_some() {
            return Err(invalid(format!("multiple {} parameters", known[n])));
        }
    }
    Ok(values)
}

impl Dictionary {
    /// Builds a dictionary from the names and values of its options.
    pub fn new(template: Template, options: &[(String, String)]) -> SqlResult<Dictionary> {
        let list = |name: Option<&str>| name.map(Language::with_stop_words).transpose();
        match template {
            Template::Simple => {
                let [stop_words, accept] =
                    option_values("simple dictionary", ["StopWords", "Accept"], options)?;
                let accept = match accept.map(str::to_ascii_lowercase).as_deref() {
                    None | Some("true" | "on" | "1") => true,
                    Some("false" | "off" | "0") => false,
                    Some(_) => return Err(SqlError::syntax("accept requires a Boolean value")),
                };
                Ok(Dictionary::Simple { stop_words: list(stop_words)?, accept })
            }
            Template::Snowball => {
                let [stop_words, name] = option_values("Snowball", ["StopWords", "Language"], options)?;
                let name = name.ok_or_else(|| invalid("missing Language parameter"))?;
                let language = Language::from_name(name).ok_or_else(|| {
                    let message = format!(
                        "no Snowball stemmer available for language \"{name}\" and encoding \"UTF8\""
                    );
                    SqlError::new(sqlstate::UNDEFINED_OBJECT, message)
                })?;
                Ok(Dictionary::Snowball { language, stop_words: list(stop_words)? })
            }
            Template::Unaccent => match option_values("Unaccent", ["Rules"], options)? {
                [Some("unaccent")] => Ok(Dictionary::Unaccent),
                [Some(name)] => {
                    Err(SqlError::new(CONFIG_FILE_ERROR, format!("unaccent rules \"{name}\" do not exist"))
                        .hint("Files on the server are not read. Use RULES = 'unaccent'."))
                }
                [None] => Err(invalid("missing Rules parameter")),
            },
        }
    }

    /// Returns options that [`Dictionary::new`] has accepted, as `pg_ts_dict.dictinitoption` shows them. Their names and values need
    /// no escapes.
    #[must_use]
    pub fn options_text(options: &[(String, String)]) -> String {
        let shown = |(name, value): &(String, String)| match value.parse::<u8>() {
            Ok(_) => format!("{name} = {value}"),
            Err(_) => format!("{name} = '{value}'"),
        };
        options.iter().map(shown).collect::<Vec<_>>().join(", ")
    }

    /// Looks a word up.
    #[must_use]
    pub fn lexize(&self, word: &str) -> Lexized {
        let is_stop_word = |list: Option<&Language>, word: &str| {
            word.is_empty() || list.is_some_and(|list| list.is_stop_word(word))
        };
        match *self {
            Dictionary::Simple { stop_words, accept } => match lowercase_letters(word) {
                word if is_stop_word(stop_words, &word) => Lexized::StopWord,
                word if accept => Lexized::Lexeme(word),
                _ => Lexized::Unknown,
            },
            Dictionary::Snowball { language, stop_words } => match lowercase_letters(word) {
                word if word.len() > STEMMED_MAX => Lexized::Lexeme(word),
                word if is_stop_word(stop_words, &word) => Lexized::StopWord,
                word => Lexized::Lexeme(language.stem(word)),
            },
            Dictionary::Unaccent => match unaccented(word) {
                plain if plain == word => Lexized::Unknown,
                plain => Lexized::Filtered(plain),
            },
        }
    }
}

/// A dictionary that is compiled into the program.
#[derive(Debug)]
pub struct BuiltinDictionary {
    /// The OID in `pg_ts_dict`.
    pub oid: u32,
    pub name: String,
    pub template: Template,
    /// The names and values of the options.
    pub options: Vec<(String, String)>,
    pub dictionary: Dictionary,
}

/// The OID of the `simple` dictionary.
pub(super) const SIMPLE_DICTIONARY: u32 = 3765;

static BUILTIN: Lazy<Vec<BuiltinDictionary>> = Lazy::new(|| {
    let option = |name: &str, value: &str| (name.to_owned(), value.to_owned());
    let stemming = LANGUAGES.iter().map(|language| {
        let mut options = vec![option("language", language.name)];
        options.extend(language.code.map(|_| option("stopwords", language.name)));
        (language.configuration_oid - 1, format!("{}_stem", language.name), Template::Snowball, options)
    });
    let simple = (SIMPLE_DICTIONARY, "simple".to_owned(), Template::Simple, Vec::new());
    let rules = vec![option("rules", "unaccent")];
    let unaccent = (UNACCENT_DICTIONARY, "unaccent".to_owned(), Template::Unaccent, rules);
    let built = |(oid, name, template, options): (u32, String, Template, Vec<(String, String)>)| {
        let dictionary = Dictionary::new(template, &options).ok()?;
        Some(BuiltinDictionary { oid, name, template, options, dictionary })
    };
    std::iter::once(simple).chain(stemming).chain([unaccent]).filter_map(built).collect()
});

impl BuiltinDictionary {
    /// Returns all built-in dictionaries, including that of the `unaccent` extension.
    #[must_use]
    pub fn all() -> &'static [BuiltinDictionary] {
        &BUILTIN
    }

    #[must_use]
    pub fn from_oid(oid: u32) -> Option<&'static BuiltinDictionary> {
        BUILTIN.iter().find(|one| one.oid == oid)
    }
}
