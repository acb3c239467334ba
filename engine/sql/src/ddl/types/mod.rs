//! DDL for composite types, domains and enum types.

pub(crate) mod composite;
pub(crate) mod computed_keys;
pub(crate) mod domain;
mod domain_locks;
pub(crate) mod enums;
pub(crate) mod holders;
pub(crate) mod labels;
mod range;
mod without_slots;
