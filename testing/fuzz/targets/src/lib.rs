//! The fuzz targets. Each target is a function over bytes, with valid seed inputs that the production encoders generate.
//!
//! | module | covers |
//! | --- | --- |
//! | [`redo`] | patches, records, batches, and applying a record to a page |
//! | [`messages`] | frames, requests and replies between engine, storage and peers |
//! | [`log`] | recovery of an arbitrary log image and of a damaged valid one; checkpoints |
//! | [`metadata`] | commands to the metadata state machine |
//! | [`pgwire`] | messages from a PostgreSQL client |
//! | [`tree`] | a B+tree compared with an ordered map |
//! | [`sql`] | SQL statements and PL/pgSQL blocks |
//! | [`xpath`] | XPath expressions and the XML documents that they read |
//! | [`openpgp`] | the messages and options of `pgp_sym_decrypt` and `pgp_sym_encrypt` |
//! | [`shapes`] | WKB, WKT and GeoJSON, and overlays |
//! | [`web`] | OAUTHBEARER messages, and the bodies of HTTP requests |
//! | `builtin` | calling a built-in SQL function |
//! | [`input`] | reading numbers and choices from the input bytes |
//!
//! For any input, a target panics if an invariant is violated and returns otherwise. The same functions run under cargo-fuzz
//! (`testing/fuzz/fuzz_targets/`) and, for a few seconds each, in this package's tests.

mod builtin;
pub mod input;
pub mod log;
pub mod messages;
pub mod metadata;
pub mod openpgp;
pub mod pgwire;
pub mod redo;
pub mod shapes;
pub mod sql;
pub mod tree;
pub mod web;
pub mod xpath;

/// A fuzz target and its seeds.
#[derive(Debug, Clone, Copy)]
pub struct Target {
    /// The target's name in cargo-fuzz.
    pub name: &'static str,
    /// Runs the target on arbitrary bytes.
    pub run: fn(&[u8]),
    /// Generates seed inputs that reach deep code paths.
    pub seeds: fn() -> Vec<Vec<u8>>,
}

/// All fuzz targets.
pub const TARGETS: &[Target] = &[
    Target { name: "redo_decode", run: redo::fuzz_decode, seeds: redo::decode_seeds },
    Target { name: "redo_apply", run: redo::fuzz_apply_record, seeds: redo::apply_seeds },
    Target { name: "frames", run: messages::fuzz_frames, seeds: messages::frame_seeds },
    Target { name: "messages", run: messages::fuzz_messages, seeds: messages::message_seeds },
    Target { name: "log_image", run: log::fuzz_log_image, seeds: log::image_seeds },
    Target { name: "log_damage", run: log::fuzz_damaged_log, seeds: log::damage_seeds },
    Target { name: "checkpoint", run: log::fuzz_checkpoint, seeds: log::checkpoint_seeds },
    Target { name: "metadata_commands", run: metadata::fuzz_commands, seeds: metadata::command_seeds },
    Target { name: "metadata_json", run: metadata::fuzz_json, seeds: metadata::json_seeds },
    Target { name: "pgwire", run: pgwire::fuzz_client_stream, seeds: pgwire::seeds },
    Target { name: "btree", run: tree::fuzz_against_map, seeds: tree::seeds },
    Target { name: "sql", run: sql::fuzz_statements, seeds: sql::seeds },
    Target { name: "xpath", run: xpath::fuzz_paths, seeds: xpath::seeds },
    Target { name: "openpgp", run: openpgp::fuzz_messages, seeds: openpgp::seeds },
    Target { name: "bearer", run: web::fuzz_bearer, seeds: web::bearer_seeds },
    Target { name: "web_request", run: web::fuzz_web_request, seeds: web::web_request_seeds },
    Target { name: "shapes", run: shapes::fuzz_shapes, seeds: shapes::seeds },
];
