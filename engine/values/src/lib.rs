//! SQL values: PostgreSQL's types, their text and binary formats, comparison, casts, operators and functions, and the encoding of
//! rows and index keys.
//!
//! | module | purpose |
//! | --- | --- |
//! | `datum`, `string`, [`types`] | values and their types |
//! | `descriptor` | the interface of a data type |
//! | [`extensions`] | the types, functions and operator classes of extensions |
//! | `numeric`, `datetime`, `enumeration`, `array`, `record`, `uuid`, `bits`, `money`, [`tid`], [`xid`] | individual data types |
//! | `range`, `network` | ranges, and network and MAC addresses |
//! | [`json`], `jsonpath` | json, jsonb and jsonpath |
//! | [`xml`] | xml and XPath |
//! | [`geometry`], [`hstore`] | geometric types and hstore |
//! | [`textsearch`] | tsvector and tsquery |
//! | `text`, `binary`, `formatting` | input and output in the wire formats |
//! | `compare`, [`key`], [`order_key`], [`collation`] | comparison and sort keys |
//! | [`inverted`], [`gist`] | the operator classes of GIN and GiST indexes |
//! | [`row`], `nested`, [`large`] | the storage format of rows, nested values and out-of-line values |
//! | [`image`] | the layout of values in PostgreSQL |
//! | [`hash`] | the hashes of partition keys |
//! | [`cast`] | casts |
//! | `calling` | how a built-in function is declared and called |
//! | [`operators`], `like`, `regular`, `patterns`, [`functions`] | built-in operators and functions |
//! | [`password`], [`crypt`] | role password verifiers, and pgcrypto's password hashing |
//! | `cipher`, `pgp` | AES and password-based OpenPGP encryption |
//! | `case`, `unaccent`, `trigrams` | letter case, the removal of accents, and trigram similarity |
//! | [`rule_versions`] | the versions of the language and time zone rules on which stored keys depend |
//! | `error`, [`sqlstate`] | errors reported to clients |
//!
//! Invariants: decoding and re-encoding a value preserves it; [`key`] order matches [`compare`] order; overflow always raises an
//! error (22003); input from a client or from disk never causes a panic.
//!
//! # Layers
//!
//! A module imports only from its own layer and from those below it. `cli/tests/it/values_layers.rs` checks this table.
//!
//! | layer | modules |
//! | --- | --- |
//! | released names | `deprecated` |
//! | functions | `functions` |
//! | users of values | `field`, `field_domains`, `hash`, `image`, `operators`, `overwrite`, `pgp`, `rule_versions` |
//! | rows | `row`, `nested` |
//! | extensions | `extensions` |
//! | what extensions add to | `calling`, `cast`, `gist`, `inverted` |
//! | values | `datum`, `types`, `descriptor`, `formatting`, `text`, `binary`, `compare`, `key`, `large`, `patterns` |
//! | | `array`, `bits`, `datetime`, `enumeration`, `geometry`, `hstore`, `json`, `jsonpath`, `lsn`, `range`, `record` |
//! | | `textsearch`, `xid`, `xml` |
//! | matching | `like`, `regular`, `trigrams` |
//! | letter case | `case` |
//! | algorithms without `Datum` | `cipher`, `collation`, `crypt`, `float_output`, `money`, `network`, `numeric`, `order_key` |
//! | | `tid`, `unaccent`, `uuid` |
//! | strings | `string` |
//! | helpers | `ascii_digits`, `growth`, `key_bytes`, `limit_errors`, `number_syntax`, `oid_ranges`, `postgres_version`, `stored` |
//! | errors | `error`, `sqlstate` |
//!
//! The modules of the values layer import each other, because `Datum` holds the values of all types, and arrays, records, ranges
//! and documents hold or convert datums. `row` and `nested` call each other for the same reason.
//!
//! An extension declares all its members in one module. These modules therefore look them up in a higher layer:
//!
//! | module | imports | for |
//! | --- | --- | --- |
//! | `types`, `descriptor` | `extensions` | the names and descriptors of types |
//! | `cast` | `extensions` | casts |
//! | `inverted` | `extensions` | the index conditions of `query_int` |

mod array;
mod ascii_digits;
mod binary;
mod bits;
// Other crates use these items through `functions`. The path is public for the expansion of `function!`.
#[doc(hidden)]
pub mod calling;
mod case;
pub mod cast;
mod cipher;
pub mod collation;
mod compare;
pub mod crypt;
mod datetime;
mod datum;
mod deprecated;
mod descriptor;
mod enumeration;
mod error;
pub mod extensions;
mod field;
mod field_domains;
mod float_output;
mod formatting;
pub mod functions;
pub mod geometry;
pub mod gist;
mod growth;
pub mod hash;
pub mod hstore;
pub mod image;
pub mod inverted;
pub mod json;
mod jsonpath;
pub mod key;
mod key_bytes;
pub mod large;
mod like;
mod limit_errors;
pub mod lsn;
mod money;
mod nested;
mod network;
mod number_syntax;
mod numeric;
mod oid_ranges;
pub mod operators;
pub mod order_key;
mod overwrite;
mod patterns;
pub mod pgp;
mod postgres_version;
mod range;
mod record;
mod regular;
pub mod row;
pub mod rule_versions;
pub mod sqlstate;
mod stored;
mod string;
mod text;
pub mod textsearch;
pub mod tid;
pub mod trigrams;
pub mod types;
mod unaccent;
mod uuid;
pub mod xid;
pub mod xml;

pub use array::{Array, Dimension, compare_nulls_last};
pub use binary::{decode_binary, encode_binary, encode_binary_declared};
pub use bits::Bits;
pub use collation::{Collation, TextOrder};
pub use compare::{Comparison, compare, trim_blanks};
pub use datetime::{
    EPOCH_UNIX_SECONDS, Interval, IntervalFields, TimeTz, TimeZone, USECS_PER_DAY, age, date_parts,
    make_date, now_micros, round_to_precision, unix_to_pg_micros,
};
pub use datum::Datum;
pub use descriptor::{DataType, DescribedValue, ExtensionType, NamedModifiers, TypeDescriptor};
pub use enumeration::{EnumLabel, EnumType};
pub use error::{SqlError, SqlResult};
pub use field::encode_field;
pub use formatting::{
    DateOrder, DateStyle, FormatContext, FormatSettings, GrantedPrivilege, IntervalStyle, NoCatalog,
    PartitionMember, TypeCatalog, UserTypes,
};
pub use geometry::Shape;
pub use json::Jsonb;
pub use jsonpath::JsonPath;
pub use like::{ilike, like};
pub use network::Inet;
pub use numeric::Numeric;
pub use postgres_version::PostgresVersion;
pub use range::{Bound, Multirange, Range};
pub use record::{Record, RowField, RowShape, dissimilar_fields};
pub use regular::{regex_first_group, regex_matches, regex_matches_in};
pub use sextant_pgwire::password;
pub use string::{Text, as_utf8};
pub use text::{coerce_length, decode_text, encode_text, to_text};
pub use textsearch::{TsQuery, TsVector};
pub use types::{SqlType, TypeCategory, oids};

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `FormatContext`")]
pub use self::FormatContext as Formatting;
#[deprecated(since = "0.3.0", note = "renamed to `FormatSettings`")]
pub use self::FormatSettings as Styles;
#[deprecated(since = "0.3.0", note = "renamed to `GrantedPrivilege`")]
pub use self::GrantedPrivilege as RightGiven;
#[deprecated(since = "0.3.0", note = "renamed to `TypeCategory`")]
pub use self::TypeCategory as TypeClass;
#[deprecated(since = "0.3.0", note = "renamed to `compare_nulls_last`")]
pub use self::compare_nulls_last as compare_or_null;
#[deprecated(since = "0.3.0", note = "renamed to `regex_matches`")]
pub use self::regex_matches as matches;
#[deprecated(since = "0.3.0", note = "renamed to `to_text`")]
pub use self::to_text as text_of;
