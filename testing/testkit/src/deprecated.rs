//! Method names that release 0.2.0 exported through `sextant-fire`.

use crate::Ports;
use crate::faults::SmallDisk;

impl Ports {
    #[doc(hidden)]
    #[deprecated(since = "0.3.0", note = "renamed to `reserve_at`")]
    pub fn at(base: u16) -> Ports {
        Self::reserve_at(base)
    }
}

impl SmallDisk {
    #[doc(hidden)]
    #[deprecated(since = "0.3.0", note = "renamed to `remove_ballast`")]
    pub fn relieve(&self) -> std::io::Result<()> {
        self.remove_ballast()
    }
}
