//! The languages of collations that have case rules of their own.

/// A language whose case rules differ from Unicode's defaults.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum CaseLanguage {
    Armenian,
    Dutch,
    Greek,
    Lithuanian,
    /// Turkish and Azerbaijani, in which the dotted and the dotless I are different letters.
    Turkic,
}

impl CaseLanguage {
    /// Returns the language of a locale name such as `tr-TR` or `az_Latn@colStrength=primary`.
    pub(crate) fn of_locale(name: &str) -> Option<CaseLanguage> {
        Some(match name.split(['-', '_', '@']).next()?.to_ascii_lowercase().as_str() {
            "hy" => CaseLanguage::Armenian,
            "nl" => CaseLanguage::Dutch,
            "el" => CaseLanguage::Greek,
            "lt" => CaseLanguage::Lithuanian,
            "tr" | "az" => CaseLanguage::Turkic,
            _ => return None,
        })
    }
}
