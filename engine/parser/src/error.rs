//! The errors that the lexer and parser report.

/// A parse error with its SQLSTATE and source position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SyntaxError {
    /// The message, worded as in PostgreSQL: `syntax error at or near "x"`.
    pub message: String,
    /// The SQLSTATE that PostgreSQL reports for this error.
    pub code: SyntaxErrorCode,
    /// The byte offset into the parsed text, or `None` where PostgreSQL reports no position.
    pub at: Option<usize>,
    /// The HINT field, if any.
    pub hint: Option<String>,
}

/// The SQLSTATE of a parse error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SyntaxErrorCode {
    /// 42601: syntax error.
    Syntax,
    /// 54001: nested too deeply.
    TooComplex,
    /// 0A000: SQL that PostgreSQL does not implement either.
    Unsupported,
    /// Any other five-character SQLSTATE, such as 42622, 22025 or 22P06 for an invalid literal or name.
    Other(&'static str),
}

impl SyntaxErrorCode {
    /// Returns the five-character SQLSTATE.
    #[must_use]
    pub fn sqlstate(self) -> &'static str {
        match self {
            SyntaxErrorCode::Syntax => "42601",
            SyntaxErrorCode::TooComplex => "54001",
            SyntaxErrorCode::Unsupported => "0A000",
            SyntaxErrorCode::Other(code) => code,
        }
    }
}

/// A parse error, boxed so that the parser's results stay small.
pub(crate) type BoxedSyntaxError = Box<SyntaxError>;

impl SyntaxError {
    /// Creates an error without a source position.
    pub(crate) fn new(message: impl Into<String>, code: SyntaxErrorCode) -> BoxedSyntaxError {
        Box::new(SyntaxError { message: message.into(), code, at: None, hint: None })
    }

    /// Creates a syntax error at byte offset `at`.
    pub(crate) fn at(message: impl Into<String>, at: usize) -> BoxedSyntaxError {
        let mut error = SyntaxError::new(message, SyntaxErrorCode::Syntax);
        error.at = Some(at);
        error
    }

    /// Creates an "at or near" syntax error that quotes `text[start..end]`.
    pub(crate) fn near(message: &str, text: &str, start: usize, end: usize) -> BoxedSyntaxError {
        if start >= text.len() {
            return SyntaxError::at(format!("{message} at end of input"), start);
        }
        SyntaxError::at(format!("{message} at or near \"{}\"", &text[start..end]), start)
    }
}

impl std::fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for SyntaxError {}
