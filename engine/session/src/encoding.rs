//! The character encodings supported for COPY data.

macro_rules! encodings {
    ($($variant:ident, $name:literal, $label:literal, [$($spelling:literal),+];)*) => {
        /// A character encoding of COPY data, named as in PostgreSQL.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum CopyEncoding {
            $(#[doc = $name] $variant,)*
        }

        impl CopyEncoding {
            /// All supported encodings.
            pub const ALL: [CopyEncoding; [$($name),*].len()] = [$(CopyEncoding::$variant),*];

            /// Returns the encoding's name in PostgreSQL.
            #[must_use]
            pub fn name(self) -> &'static str {
                match self {
                    $(CopyEncoding::$variant => $name,)*
                }
            }

            /// Returns the encoding's label in the WHATWG Encoding Standard.
            #[must_use]
            pub fn label(self) -> &'static str {
                match self {
                    $(CopyEncoding::$variant => $label,)*
                }
            }

            /// Looks up an encoding by name, ignoring case and punctuation.
            #[must_use]
            pub fn from_name(name: &str) -> Option<CopyEncoding> {
                let plain: String = name.chars().filter(char::is_ascii_alphanumeric).collect();
                match plain.to_ascii_lowercase().as_str() {
                    $($($spelling)|+ => Some(CopyEncoding::$variant),)*
                    _ => None,
                }
            }
        }
    };
}

encodings! {
    // SQL_ASCII is treated as UTF-8, because the data must be valid in the database's encoding.
    Utf8, "UTF8", "utf-8", ["utf8", "unicode", "sqlascii"];
    Latin1, "LATIN1", "iso-8859-1", ["latin1", "iso88591"];
    Latin2, "LATIN2", "iso-8859-2", ["latin2", "iso88592"];
    Latin3, "LATIN3", "iso-8859-3", ["latin3", "iso88593"];
    Latin4, "LATIN4", "iso-8859-4", ["latin4", "iso88594"];
    Latin5, "LATIN5", "iso-8859-9", ["latin5", "iso88599"];
    Latin6, "LATIN6", "iso-8859-10", ["latin6", "iso885910"];
    Latin7, "LATIN7", "iso-8859-13", ["latin7", "iso885913"];
    Latin8, "LATIN8", "iso-8859-14", ["latin8", "iso885914"];
    Latin9, "LATIN9", "iso-8859-15", ["latin9", "iso885915"];
    Latin10, "LATIN10", "iso-8859-16", ["latin10", "iso885916"];
    Cyrillic, "ISO_8859_5", "iso-8859-5", ["iso88595"];
    Arabic, "ISO_8859_6", "iso-8859-6", ["iso88596"];
    Greek, "ISO_8859_7", "iso-8859-7", ["iso88597"];
    Hebrew, "ISO_8859_8", "iso-8859-8", ["iso88598"];
    Koi8R, "KOI8R", "koi8-r", ["koi8r", "koi8"];
    Koi8U, "KOI8U", "koi8-u", ["koi8u"];
    Win866, "WIN866", "ibm866", ["win866", "windows866", "alt"];
    Win874, "WIN874", "windows-874", ["win874", "windows874"];
    Win1250, "WIN1250", "windows-1250", ["win1250", "windows1250"];
    Win1251, "WIN1251", "windows-1251", ["win1251", "windows1251", "win"];
    Win1252, "WIN1252", "windows-1252", ["win1252", "windows1252"];
    Win1253, "WIN1253", "windows-1253", ["win1253", "windows1253"];
    Win1254, "WIN1254", "windows-1254", ["win1254", "windows1254"];
    Win1255, "WIN1255", "windows-1255", ["win1255", "windows1255"];
    Win1256, "WIN1256", "windows-1256", ["win1256", "windows1256"];
    Win1257, "WIN1257", "windows-1257", ["win1257", "windows1257"];
    Win1258, "WIN1258", "windows-1258", ["win1258", "windows1258", "tcvn", "vscii"];
    ShiftJis, "SJIS", "shift_jis", ["sjis", "shiftjis", "mskanji", "win932", "windows932"];
    EucJp, "EUC_JP", "euc-jp", ["eucjp"];
    EucKr, "EUC_KR", "euc-kr", ["euckr"];
    Uhc, "UHC", "euc-kr", ["uhc", "win949", "windows949"];
    Gbk, "GBK", "gbk", ["gbk", "win936", "windows936"];
    Gb18030, "GB18030", "gb18030", ["gb18030"];
    Big5, "BIG5", "big5", ["big5", "win950", "windows950"];
}

impl CopyEncoding {
    /// Whether this is a Windows code page, in which some byte values are undefined.
    #[must_use]
    pub fn is_windows(self) -> bool {
        self.label().starts_with("windows-")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn encodings_are_known_by_their_names() {
        for encoding in CopyEncoding::ALL {
            assert_eq!(CopyEncoding::from_name(encoding.name()), Some(encoding));
        }
        assert_eq!(CopyEncoding::from_name("windows-1252"), Some(CopyEncoding::Win1252));
        assert_eq!(CopyEncoding::from_name("ISO 8859-1"), Some(CopyEncoding::Latin1));
        assert_eq!(CopyEncoding::from_name("nonsense"), None);
    }
}
