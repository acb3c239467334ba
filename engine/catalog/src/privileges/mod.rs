//! Roles, ownership and privileges.

pub(crate) mod acl;
pub(crate) mod denied;
pub(crate) mod kinds;
pub(crate) mod ownership;
pub(crate) mod parameters;
mod past;
pub(crate) mod role;
