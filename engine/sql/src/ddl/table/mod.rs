//! CREATE TABLE, ALTER TABLE and TRUNCATE, including partitioning and inheritance.

pub(crate) mod alter;
pub(crate) mod alter_children;
pub(crate) mod alter_order;
pub(crate) mod check;
pub(crate) mod cluster;
pub(crate) mod column;
pub(crate) mod column_type;
pub(crate) mod constraint;
pub(crate) mod create;
pub(crate) mod create_as;
pub(crate) mod drop_column;
pub(crate) mod foreign_key;
pub(crate) mod identity;
pub(crate) mod inherit;
mod inherited_check;
pub(crate) mod like;
pub(crate) mod options;
pub(crate) mod partition;
pub(crate) mod partition_index;
pub(crate) mod partition_repair;
mod partition_rows;
pub(crate) mod properties;
pub(crate) mod retype;
pub(crate) mod rewrite;
pub(crate) mod temporary;
pub(crate) mod truncate;
pub(crate) mod typed;
