//! The binder, which turns parsed statements into typed logical trees, with the rewriter and the deparser.
//!
//! | module | job |
//! | --- | --- |
//! | `bind` | name and type resolution |
//! | `rewrite` | rules (CREATE RULE) |
//! | `deparse` | definitions back to SQL text |
//! | `bound_catalog` | the catalog's interface to the binder |
//! | `definition_binder` | the interface of functions and system views to the binder |
//!
//! `bind` imports `rewrite`, because rules apply to a data-modifying CTE, and `deparse`, because ALTER COLUMN
//! TYPE compares printed expressions.

pub mod bind;
mod bound_catalog;
mod definition_binder;
mod deparse;
mod deprecated;
pub mod rewrite;

pub use bound_catalog::{BoundCatalog, BuiltinQueryLayer};
#[doc(hidden)]
pub use deprecated::*;
