//! Parses ICU locale names: a language plus Unicode extension keywords, as in `de-u-co-phonebk`. ICU's legacy syntax,
//! `de@collation=phonebook`, is also accepted.

use icu_collator::options::{AlternateHandling, CaseLevel, CollatorOptions, MaxVariable, Strength};
use icu_collator::{CollatorBorrowed, CollatorPreferences};
use icu_locale_core::Locale;

use crate::{SqlError, SqlResult, sqlstate};

/// Maps ICU's legacy keywords to Unicode extension keys.
const LEGACY_KEYWORDS: [(&str, &str); 9] = [
    ("collation", "co"),
    ("colstrength", "ks"),
    ("colalternate", "ka"),
    ("colcaselevel", "kc"),
    ("colcasefirst", "kf"),
    ("colnumeric", "kn"),
    ("colbackwards", "kb"),
    ("colnormalization", "kk"),
    ("colreorder", "kr"),
];

/// Maps ICU's legacy keyword values to Unicode extension values.
const LEGACY_VALUES: [(&str, &str); 14] = [
    ("phonebook", "phonebk"),
    ("dictionary", "dict"),
    ("traditional", "trad"),
    ("primary", "level1"),
    ("secondary", "level2"),
    ("tertiary", "level3"),
    ("quaternary", "level4"),
    ("identical", "identic"),
    ("non-ignorable", "noignore"),
    ("yes", "true"),
    ("no", "false"),
    ("on", "true"),
    ("off", "false"),
    ("root", "und"),
];

/// Creates the ICU collator for a locale name.
pub(super) fn collator(name: &str) -> SqlResult<CollatorBorrowed<'static>> {
    let invalid = || {
        SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("invalid ICU locale \"{name}\""))
            .hint("Use a language tag such as \"de\", \"en-US\" or \"de-u-co-phonebk\".")
    };
    let locale = Locale::try_from_str(&tag(name)).map_err(|_| invalid())?;
    let options = options(&locale).map_err(|keyword| {
        let message = format!("keyword \"{keyword}\" in ICU locale \"{name}\" is not supported");
        SqlError::new(sqlstate::FEATURE_NOT_SUPPORTED, message)
    })?;
    CollatorBorrowed::try_new(CollatorPreferences::from(&locale), options).map_err(|_| invalid())
}

/// Converts a locale name to a BCP 47 language tag.
fn tag(name: &str) -> String {
    let (language, keywords) = name.split_once('@').unwrap_or((name, ""));
    let mut tag = match language {
        "" | "root" => "und".to_owned(),
        language => language.replace('_', "-"),
    };
    let known = |table: &[(&'static str, &'static str)], word: &str| {
        let word = word.trim().to_ascii_lowercase();
        table.iter().find(|(older, _)| *older == word).map_or(word, |(_, now)| (*now).to_owned())
    };
    for (n, keyword) in keywords.split(';').filter(|keyword| !keyword.trim().is_empty()).enumerate() {
        let (key, value) = keyword.split_once('=').unwrap_or((keyword, "true"));
        tag += if n == 0 && !tag.contains("-u-") { "-u-" } else { "-" };
        tag += &format!("{}-{}", known(&LEGACY_KEYWORDS, key), known(&LEGACY_VALUES, value));
    }
    tag
}

/// Returns the collator options for the keywords that `icu_collator` does not read from the locale itself. On failure, returns the
/// first unsupported keyword.
fn options(locale: &Locale) -> Result<CollatorOptions, String> {
    let mut options = CollatorOptions::default();
    for (key, value) in locale.extensions.unicode.keywords.iter() {
        let value = value.to_string();
        let refused = || format!("{key}-{value}");
        match key.as_str() {
            "ks" => {
                options.strength = Some(match value.as_str() {
                    "level1" => Strength::Primary,
                    "level2" => Strength::Secondary,
                    "level3" => Strength::Tertiary,
                    "level4" => Strength::Quaternary,
                    "identic" => Strength::Identical,
                    _ => return Err(refused()),
                });
            }
            "ka" => {
                options.alternate_handling = Some(match value.as_str() {
                    "noignore" => AlternateHandling::NonIgnorable,
                    "shifted" => AlternateHandling::Shifted,
                    _ => return Err(refused()),
                });
            }
            "kc" => {
                options.case_level = Some(match value.as_str() {
                    "" | "true" => CaseLevel::On,
                    "false" => CaseLevel::Off,
                    _ => return Err(refused()),
                });
            }
            "kv" => {
                options.max_variable = Some(match value.as_str() {
                    "space" => MaxVariable::Space,
                    "punct" => MaxVariable::Punctuation,
                    "symbol" => MaxVariable::Symbol,
                    "currency" => MaxVariable::Currency,
                    _ => return Err(refused()),
                });
            }
            // `icu_collator` reads `co`, `kf` and `kn` itself, and it always normalizes text (`kk`).
            "co" | "kf" | "kn" | "kk" => {}
            // Reject these keywords: they would change the sort order, but `icu_collator` cannot apply them.
            "kr" | "kb" | "kh" | "vt" => return Err(refused()),
            // Keywords that are unrelated to collation are ignored.
            _ => {}
        }
    }
    Ok(options)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_ways_to_write_keywords_are_read() {
        for (name, wanted) in [
            ("de_DE", "de-DE"),
            ("de@collation=phonebook", "de-u-co-phonebk"),
            ("@colStrength=primary;colCaseLevel=yes", "und-u-ks-level1-kc-true"),
            ("und-u-kn-true", "und-u-kn-true"),
        ] {
            assert_eq!(tag(name), wanted);
            assert!(collator(name).is_ok(), "{name}");
        }
    }

    #[test]
    fn what_cannot_be_done_is_refused() {
        let code = |name: &str| collator(name).map(|_| ()).unwrap_err().sqlstate;
        assert_eq!(code("en-u-kr-latn-digit"), sqlstate::FEATURE_NOT_SUPPORTED);
        assert_eq!(code("und-u-ks-level9"), sqlstate::FEATURE_NOT_SUPPORTED);
        assert_eq!(code("no such locale"), sqlstate::INVALID_PARAMETER_VALUE);
    }
}
