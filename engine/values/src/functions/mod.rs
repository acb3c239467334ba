//! The built-in functions and operators that depend only on values.
//!
//! Each submodule declares them in tables, one entry per signature: name, argument types, result type and body. An operator is a
//! function named by its symbol. Functions that need the clock, the session or the catalog are declared the same way in a
//! higher-level crate.
//!
//! [`resolve`] chooses among overloads by PostgreSQL's rules.

mod acl;
mod armor;
mod array_order;
mod arrays;
mod bits;
mod bytes;
mod ciphers;
mod citext;
mod datetime;
mod extensions;
mod extremes;
mod format;
pub mod generations;
mod geometry;
mod hashes;
mod hstore;
mod json;
mod json_build;
mod json_reader;
mod jsonb;
mod jsonpath;
mod lsn;
mod make;
mod math;
mod money;
mod network;
mod numbers;
pub mod partial;
mod partitions;
mod patterns;
mod ranges;
mod record_images;
mod regexp;
pub mod resolve;
mod send;
mod series;
mod snapshots;
mod special;
pub mod sql_json;
mod strings;
mod textsearch;
mod xml;

pub use crate::calling::{
    CallContext, Function, Rows, ScalarBody, SetReturningBody, SetReturningFunction, Volatility,
};
use crate::calling::{args, one_column};
pub use crate::unaccent::UNACCENT_DICTIONARY;

pub use arrays::{ARRAY, SLICE, SUBSCRIPT};
pub use extensions::is_extension_function;
pub use format::literal as quote_literal;
pub use json_reader::JsonReader;
pub use send::send;

/// Iterates over all built-in scalar functions and operators in this crate.
pub fn all() -> impl Iterator<Item = &'static Function<ScalarBody>> {
    [
        armor::ALL,
        array_order::ALL,
        arrays::ALL,
        bits::ALL,
        bytes::ALL,
        ciphers::ALL,
        citext::ALL,
        record_images::ALL,
        datetime::ALL,
        extensions::ALL,
        extremes::ALL,
        format::ALL,
        geometry::ALL,
        hashes::ALL,
        hstore::ALL,
        json::ALL,
        json::TO_JSON_FUNCTIONS,
        json_build::ALL,
        jsonb::ALL,
        jsonpath::ALL,
        lsn::ALL,
        make::ALL,
        math::ALL,
        money::ALL,
        network::ALL,
        numbers::ALL,
        partitions::ALL,
        patterns::ALL,
        ranges::ALL,
        ranges::CONSTRUCTORS,
        ranges::USER_CONSTRUCTORS,
        ranges::ACCESSORS,
        ranges::BOOLEAN_OPERATORS,
        regexp::ALL,
        snapshots::ALL,
        special::ALL,
        sql_json::ALL,
        acl::ALL,
        strings::ALL,
        textsearch::ALL,
        textsearch::WITH_REGCONFIG,
        xml::ALL,
    ]
    .into_iter()
    .chain(
        [geometry::PREDICATES_AND_DISTANCES, geometry::POSITION_OPERATORS, geometry::SIZE_COMPARISONS]
            .into_iter()
            .flatten()
            .copied(),
    )
    .flatten()
}

/// Iterates over all built-in set-returning functions in this crate.
pub fn all_set_returning() -> impl Iterator<Item = &'static SetReturningFunction> {
    [
        acl::ROWS,
        armor::ROWS,
        arrays::ROWS,
        citext::ROWS,
        hstore::ROWS,
        json::ROWS,
        jsonpath::ROWS,
        partitions::ROWS,
        ranges::ROWS,
        regexp::ROWS,
        series::ROWS,
        snapshots::ROWS,
        sql_json::ROWS,
        textsearch::ROWS,
        xml::ROWS,
    ]
    .into_iter()
    .flatten()
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `CallContext`")]
pub use self::CallContext as Call;
#[deprecated(since = "0.3.0", note = "renamed to `ScalarBody`")]
pub use self::ScalarBody as Body;
#[deprecated(since = "0.3.0", note = "renamed to `SetReturningBody`")]
pub use self::SetReturningBody as RowsBody;
#[deprecated(since = "0.3.0", note = "renamed to `SetReturningFunction`")]
pub use self::SetReturningFunction as RowsFunction;
#[deprecated(since = "0.3.0", note = "renamed to `all_set_returning`")]
pub use self::all_set_returning as all_rows;
#[deprecated(since = "0.3.0", note = "renamed to `is_extension_function`")]
pub use self::is_extension_function as is_of_extension;
