//! Method names that release 0.2.0 exported through `sextant-fire`.

use crate::Ports;

impl Ports {
    #[doc(hidden)]
    #[deprecated(since = "0.3.0", note = "renamed to `reserve_at`")]
    pub fn at(base: u16) -> Ports {
        Self::reserve_at(base)
    }
}
