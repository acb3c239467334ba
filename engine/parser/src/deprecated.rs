//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

use crate::ast::{Explain, Expr, ObjectKind, SourcePosition};
use crate::plpgsql::Condition;

#[rustfmt::skip]
impl Condition {
    #[deprecated(since = "0.3.0", note = "renamed to `from_text`")]
    pub fn of_text(text: &str) -> Condition { Self::from_text(text) }
}

#[rustfmt::skip]
impl Explain {
    #[deprecated(since = "0.3.0", note = "renamed to `has_analyze`")]
    pub fn runs(&self) -> bool { self.has_analyze() }
}

#[rustfmt::skip]
impl Expr {
    #[deprecated(since = "0.3.0", note = "renamed to `start_position`")]
    pub fn leftmost(&self) -> SourcePosition { self.start_position() }
}

#[rustfmt::skip]
impl ObjectKind {
    #[deprecated(since = "0.3.0", note = "renamed to `sql_keywords`")]
    pub fn words(self) -> &'static str { self.sql_keywords() }
}
