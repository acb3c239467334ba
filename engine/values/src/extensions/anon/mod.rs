//! The built-in part of the extension `anon`: it generates made-up values. The extension's script has the functions that users call.
//!
//! | module | purpose |
//! | --- | --- |
//! | here | the functions, and the keyed hash of a pseudonym's seed |
//! | `generator` | turns 256 bits into a value of some kind |
//! | `words` | the word lists |
//!
//! Invariant: a pseudonym depends only on its seed, its salt and the key. With a key file, users expect it to stay the same.

mod generator;
mod words;

use generator::Generator;
use sha2::{Digest, Sha256};

use super::{EMPTY, ExtensionDefinition};
use crate::calling::CallContext;
use crate::calling::args::{float, int, text};
use crate::password::hmac_sha256;
use crate::text::to_text;
use crate::{Datum, SqlResult, SqlType, function, oids};

pub(super) static EXTENSION: ExtensionDefinition = ExtensionDefinition {
    number: 29,
    name: "anon",
    version: "1.0",
    description: "functions for the rules by which masked branches replace personal data",
    first_oid: 9200,
    functions: &[
        function!("_anon_fake", [TEXT, INT4, FLOAT8, FLOAT8] -> TEXT, |_, a| {
            let seed = [float(&a[2]), float(&a[3])].map(f64::to_bits);
            Generator::from_random(seed).generate(text(&a[0]), int(&a[1])).map(Datum::text)
        }),
        function!(stable nullable "_anon_pseudonym", [TEXT, ANYELEMENT, TEXT, TEXT] -> TEXT, pseudonym),
    ],
    ..EMPTY
};

/// Returns a text that equal values share, also across the types that a foreign key can connect.
fn seed_text(seed: &Datum, ty: SqlType, cx: &CallContext<'_>) -> String {
    match seed {
        Datum::Numeric(number) => number.clone().trim_scale().to_string(),
        _ if ty.oid == oids::CITEXT => text(seed).to_lowercase(),
        _ if ty.oid == oids::BPCHAR => text(seed).trim_end_matches(' ').to_owned(),
        _ => to_text(seed, ty, cx),
    }
}

/// The arguments are the kind of value, the seed, the salt and the key.
fn pseudonym(cx: &CallContext<'_>, args: &[Datum]) -> SqlResult<Datum> {
    let [kind, seed, salt, key] = args else { return Ok(Datum::Null) };
    if matches!(seed, Datum::Null) {
        return Ok(Datum::Null);
    }
    let (key, seed) = (Sha256::digest(text(key)).into(), seed_text(seed, cx.types[1], cx));
    // No text contains a zero byte.
    let digest = hmac_sha256(&key, &[text(salt).as_bytes(), &[0], seed.as_bytes()]);
    Generator::from_digest(digest).generate(text(kind), 0).map(Datum::text)
}
