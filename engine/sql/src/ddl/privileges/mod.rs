//! DDL for roles, ownership and privileges, and the privilege checks that other DDL uses.

pub(crate) mod checks;
pub(crate) mod defaults;
pub(crate) mod grant;
pub(crate) mod membership;
pub(crate) mod owned;
pub(crate) mod owner;
mod parameter;
pub(crate) mod role;
pub(crate) mod role_setting;
mod stored_items;
