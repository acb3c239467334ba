//! Functions from PostgreSQL extensions, which are always available here: `pg_trgm`, `fuzzystrmatch`, `unaccent`, and the parts of
//! `pgcrypto` and `uuid-ossp` that need no randomness.

use hmac::{Hmac, KeyInit, Mac};
use md5::Md5;
use sha1::Sha1;
use sha2::{Digest, Sha224, Sha256, Sha384, Sha512};

use super::args::{bytes, int, text};
use super::{Function, ScalarBody, armor, ciphers, citext, hstore};
use crate::trigrams::{self, similarity, word_similarity};
use crate::unaccent::unaccented;
use crate::{Array, Datum, SqlError, SqlResult, SqlType, function, sqlstate};

/// The maximum length of a levenshtein() argument, in characters.
const DISTANCE_MAX: usize = 255;

fn refused(message: impl Into<String>) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Returns the bytes of a text or bytea value.
fn raw(d: &Datum) -> &[u8] {
    match d {
        Datum::Text(text) => text.as_bytes(),
        other => bytes(other),
    }
}

/// Invokes the macro `$with` on the hash algorithm named by `$name`.
macro_rules! hashed {
    ($name:expr, $with:ident) => {
        match &$name.to_ascii_lowercase()[..] {
            "md5" => $with!(Md5),
            "sha1" => $with!(Sha1),
            "sha224" => $with!(Sha224),
            "sha256" => $with!(Sha256),
            "sha384" => $with!(Sha384),
            "sha512" => $with!(Sha512),
            _ => return Err(refused(format!("Cannot use \"{}\": No such hash algorithm", $name))),
        }
    };
}

fn digest(a: &[Datum]) -> SqlResult<Datum> {
    macro_rules! of {
        ($hash:ty) => {
            Datum::Bytea(<$hash>::digest(raw(&a[0])).to_vec().into())
        };
    }
    Ok(hashed!(text(&a[1]), of))
}

fn keyed(a: &[Datum]) -> SqlResult<Datum> {
    macro_rules! of {
        ($hash:ty) => {{
            let mut mac = <Hmac<$hash> as KeyInit>::new_from_slice(raw(&a[1]))
                .map_err(|_| SqlError::internal("HMAC unexpectedly rejected the key length"))?;
            mac.update(raw(&a[0]));
            Datum::Bytea(mac.finalize().into_bytes().to_vec().into())
        }};
    }
    Ok(hashed!(text(&a[2]), of))
}

/// Builds a name-based UUID (version 3 or 5) from the first 16 bytes of a hash.
fn named(hash: &[u8], version: u8) -> Datum {
    let mut id = [0; 16];
    id.copy_from_slice(&hash[..16]);
    id[6] = id[6] & 0x0f | version << 4;
    id[8] = id[8] & 0x3f | 0x80;
    Datum::Uuid(id)
}

fn in_space(a: &[Datum]) -> Vec<u8> {
    let space = if let Datum::Uuid(id) = &a[0] { &id[..] } else { &[] };
    [space, text(&a[1]).as_bytes()].concat()
}

/// Returns one of the RFC 4122 namespace UUIDs, which differ only in the byte `n`.
const fn space(n: u8) -> Datum {
    Datum::Uuid([0x6b, 0xa7, 0xb8, n, 0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0, 0xc0, 0x4f, 0xd4, 0x30, 0xc8])
}

/// Computes the Levenshtein distance, with optional costs for insertion, deletion and substitution.
fn levenshtein(a: &[Datum]) -> SqlResult<i32> {
    let cost = |n: usize| a.get(n).map_or(1, int);
    let (insert, delete, replace) = (cost(2), cost(3), cost(4));
    let (from, to): (Vec<char>, Vec<char>) = (text(&a[0]).chars().collect(), text(&a[1]).chars().collect());
    if from.len().max(to.len()) > DISTANCE_MAX {
        let message = format!("levenshtein argument exceeds maximum length of {DISTANCE_MAX} characters");
        return Err(refused(message));
    }
    let mut above: Vec<i64> = (0..=to.len() as i64).map(|n| n * insert).collect();
    for (n, from) in from.iter().enumerate() {
        let mut row = vec![(n as i64 + 1) * delete];
        for (m, to) in to.iter().enumerate() {
            let replaced = above[m] + if from == to { 0 } else { replace };
            row.push(replaced.min(above[m + 1] + delete).min(row[m] + insert));
        }
        above = row;
    }
    i32::try_from(above.last().copied().unwrap_or_default())
        .map_err(|_| SqlError::out_of_range("levenshtein distance"))
}

/// Returns the Soundex code of a word: its first letter and three digits.
fn soundex(word: &str) -> String {
    let digit = |c: char| b"01230120022455012623010202"[(c as u8 - b'A') as usize];
    let mut letters = word.chars().filter(char::is_ascii_alphabetic).map(|c| c.to_ascii_uppercase());
    let Some(first) = letters.next() else { return String::new() };
    let (mut out, mut last) = (String::from(first), digit(first));
    for letter in letters {
        let next = digit(letter);
        if next != last && next != b'0' {
            out.push(char::from(next));
        }
        last = next;
        if out.len() == 4 {
            break;
        }
    }
    format!("{out:0<4}")
}

fn likeness(n: f32) -> SqlResult<Datum> {
    Ok(Datum::Float4(n))
}

/// Whether the function belongs to an extension, in which case any schema qualifier is accepted.
#[must_use]
pub fn is_extension_function(name: &str) -> bool {
    // These extension functions need randomness, the clock or a setting, so a higher-level crate declares
    // them.
    const OTHERS: [&str; 11] = [
        "pgp_sym_encrypt",
        "pgp_sym_encrypt_bytea",
        "set_limit",
        "show_limit",
        "crypt",
        "gen_random_bytes",
        "gen_random_uuid",
        "gen_salt",
        "uuid_generate_v1",
        "uuid_generate_v1mc",
        "uuid_generate_v4",
    ];
    let values =
        [ALL, armor::ALL, ciphers::ALL, citext::ALL, hstore::ALL].into_iter().flatten().map(|f| f.name);
    let rows = [armor::ROWS, citext::ROWS, hstore::ROWS].into_iter().flatten().map(|rows| rows.function.name);
    values.chain(rows).chain(OTHERS).any(|known| known == name)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("digest", [TEXT, TEXT] -> BYTEA, |_, a| digest(a)),
    function!("digest", [BYTEA, TEXT] -> BYTEA, |_, a| digest(a)),
    function!("hmac", [TEXT, TEXT, TEXT] -> BYTEA, |_, a| keyed(a)),
    function!("hmac", [BYTEA, BYTEA, TEXT] -> BYTEA, |_, a| keyed(a)),
    function!("uuid_generate_v3", [UUID, TEXT] -> UUID, |_, a| Ok(named(&Md5::digest(in_space(a)), 3))),
    function!("uuid_generate_v5", [UUID, TEXT] -> UUID, |_, a| Ok(named(&Sha1::digest(in_space(a)), 5))),
    function!("uuid_nil", [] -> UUID, |_, _| Ok(Datum::Uuid([0; 16]))),
    function!("uuid_ns_dns", [] -> UUID, |_, _| Ok(space(0x10))),
    function!("uuid_ns_url", [] -> UUID, |_, _| Ok(space(0x11))),
    function!("uuid_ns_oid", [] -> UUID, |_, _| Ok(space(0x12))),
    function!("uuid_ns_x500", [] -> UUID, |_, _| Ok(space(0x14))),
    function!("unaccent", [TEXT] -> TEXT, |_, a| Ok(Datum::text(unaccented(text(&a[0]))))),
    function!("unaccent", [REGDICTIONARY, TEXT] -> TEXT, |cx, a| match super::textsearch::dictionary(cx, &a[0])? {
        crate::textsearch::Dictionary::Unaccent => Ok(Datum::text(unaccented(text(&a[1])))),
        _ => Err(SqlError::unsupported("unaccent() with a dictionary whose template is not \"unaccent\"")),
    }),
    function!("levenshtein", [TEXT, TEXT] -> INT4, |_, a| Ok(Datum::Int4(levenshtein(a)?))),
    function!("levenshtein", [TEXT, TEXT, INT4, INT4, INT4] -> INT4, |_, a| Ok(Datum::Int4(levenshtein(a)?))),
    function!("levenshtein_less_equal", [TEXT, TEXT, INT4] -> INT4, |_, a| {
        // A negative bound means that there is none.
        let above_bound = i32::try_from(int(&a[2]) + 1).ok().filter(|above| *above > 0);
        Ok(Datum::Int4(levenshtein(&a[..2])?.min(above_bound.unwrap_or(i32::MAX))))
    }),
    function!("soundex", [TEXT] -> TEXT, |_, a| Ok(Datum::text(soundex(text(&a[0]))))),
    function!("text_soundex", [TEXT] -> TEXT, |_, a| Ok(Datum::text(soundex(text(&a[0]))))),
    function!("difference", [TEXT, TEXT] -> INT4, |_, a| {
        let (a, b) = (soundex(text(&a[0])), soundex(text(&a[1])));
        Ok(Datum::Int4(a.bytes().zip(b.bytes()).filter(|(a, b)| a == b).count() as i32))
    }),
    function!("show_trgm", [TEXT] -> TEXT_ARRAY, |_, a| {
        let all = trigrams::distinct_trigrams(text(&a[0])).into_iter().map(Datum::text).collect();
        Ok(Datum::array(Array::from_items(SqlType::TEXT, all)))
    }),
    function!("similarity", [TEXT, TEXT] -> FLOAT4, |_, a| likeness(similarity(text(&a[0]), text(&a[1])))),
    function!("word_similarity", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(word_similarity(text(&a[0]), text(&a[1]), false))
    }),
    function!("strict_word_similarity", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(word_similarity(text(&a[0]), text(&a[1]), true))
    }),
    function!("<->", [TEXT, TEXT] -> FLOAT4, |_, a| likeness(1.0 - similarity(text(&a[0]), text(&a[1])))),
    function!("<<->", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(1.0 - word_similarity(text(&a[0]), text(&a[1]), false))
    }),
    function!("<->>", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(1.0 - word_similarity(text(&a[1]), text(&a[0]), false))
    }),
    function!("<<<->", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(1.0 - word_similarity(text(&a[0]), text(&a[1]), true))
    }),
    function!("<->>>", [TEXT, TEXT] -> FLOAT4, |_, a| {
        likeness(1.0 - word_similarity(text(&a[1]), text(&a[0]), true))
    }),
];
