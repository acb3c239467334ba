//! Method names that release 0.2.0 exported. Each forwards to the method under its current name.

#![allow(clippy::too_many_arguments, clippy::wrong_self_convention, clippy::type_complexity)]

use std::time::Duration;

use crate::RouterConfig;

#[rustfmt::skip]
impl RouterConfig {
    #[deprecated(since = "0.3.0", note = "renamed to `DEFAULT_CONNECTIONS_MAX`")]
    pub const CONNECTIONS_MAX: usize = Self::DEFAULT_CONNECTIONS_MAX;
    #[deprecated(since = "0.3.0", note = "renamed to `DEFAULT_HOLD`")]
    pub const HOLD: Duration = Self::DEFAULT_HOLD;
    #[deprecated(since = "0.3.0", note = "renamed to `DEFAULT_LAG_MAX`")]
    pub const LAG_MAX: Duration = Self::DEFAULT_LAG_MAX;
}
