//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

use crate::cursor::Cursor;
use crate::frontend::MessageError;
use crate::password::Verifier;

#[rustfmt::skip]
impl<'a> Cursor<'a> {
    #[deprecated(since = "0.3.0", note = "renamed to `expect_end`")]
    pub fn end(self) -> Result<(), MessageError> { self.expect_end() }
}

#[rustfmt::skip]
impl Verifier {
    #[deprecated(since = "0.3.0", note = "renamed to `verify_password`")]
    pub fn admits(&self, user: &str, password: &str) -> bool { self.verify_password(user, password) }
}
