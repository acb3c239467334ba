//! Values: PostgreSQL's types, their text and binary forms, how they are compared and converted, what operators and functions
//! make of them, and how rows and index keys are made of them.
//!
//! | module | idea |
//! | --- | --- |
//! | `datum`, [`types`] | values and their types |
//! | `numeric`, `datetime`, `enumeration`, `array`, `record`, `uuid`, `bits`, `money`, `tid`, [`xid`] | values of several parts |
//! | `range`, `network` | ranges, and addresses of hosts, networks and devices |
//! | [`json`], `jsonpath` | json and jsonb, and paths in them |
//! | [`geometry`], [`hstore`] | points, boxes ...; texts by their names |
//! | [`textsearch`] | tsvector and tsquery |
//! | `text`, `binary`, `formatting` | how clients write and read them |
//! | `compare`, [`key`], [`order_key`], [`collation`] | their order, also as bytes |
//! | [`inverted`] | keys of what is inside of them |
//! | [`row`], `nested`, [`large`] | rows, values within values, and values that are too large for a row |
//! | [`cast`] | conversions between types |
//! | [`operators`], `like`, `regular`, `patterns`, [`functions`] | what SQL can do with values |
//! | [`password`], [`crypt`] | passwords as roles keep them, and as applications do |
//! | `cipher`, `pgp` | AES, and OpenPGP messages under a password |
//! | `trigrams` | how alike strings are |
//! | `error`, [`sqlstate`] | what a client is told when it cannot |
//!
//! What must hold: a value that is decoded and encoded again is the same value; [`key`] order is [`compare`] order;
//! nothing overflows silently (22003); input from a client or from disk never panics.

mod array;
mod binary;
mod bits;
pub mod cast;
mod cipher;
pub mod collation;
mod compare;
pub mod crypt;
mod datetime;
mod datum;
mod enumeration;
mod error;
mod formatting;
pub mod functions;
pub mod geometry;
pub mod hstore;
pub mod inverted;
pub mod json;
mod jsonpath;
pub mod key;
pub mod large;
mod like;
pub mod lsn;
mod money;
mod nested;
mod network;
mod numeric;
pub mod operators;
pub mod order_key;
pub mod password;
mod patterns;
pub mod pgp;
mod range;
mod record;
mod regular;
pub mod row;
pub mod sqlstate;
mod text;
pub mod textsearch;
mod tid;
pub mod trigrams;
pub mod types;
mod uuid;
pub mod xid;

pub use array::{Array, Dimension, compare_or_null};
pub use binary::{decode_binary, encode_binary};
pub use bits::Bits;
pub use collation::{Collation, TextOrder};
pub use compare::{Comparison, compare, trim_blanks};
pub use datetime::{
    Interval, IntervalFields, TimeTz, TimeZone, USECS_PER_DAY, age, date_parts, make_date, now_micros,
    round_to_precision, unix_to_pg_micros,
};
pub use datum::Datum;
pub use enumeration::{EnumLabel, EnumType};
pub use error::{SqlError, SqlResult};
pub use formatting::{
    DateOrder, DateStyle, Formatting, IntervalStyle, NoCatalog, PartitionMember, RightGiven, Styles,
    TypeCatalog, UserTypes,
};
pub use geometry::Shape;
pub use json::Jsonb;
pub use jsonpath::JsonPath;
pub use like::like;
pub use network::Inet;
pub use numeric::Numeric;
pub use range::{Bound, Multirange, Range};
pub use record::{Record, RowField, RowShape};
pub use regular::matches;
pub use text::{coerce_length, decode_text, encode_text, text_of};
pub use textsearch::{TsQuery, TsVector};
pub use types::{SqlType, TypeClass, oids};
