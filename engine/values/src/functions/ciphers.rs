//! pgcrypto's `encrypt` and `decrypt` with AES, and the `pgp_sym_...` functions that need no randomness.

use super::args::{bytes, text};
use super::{Function, ScalarBody};
use crate::cipher::{Aes, BLOCK_BYTES, Block, pad_or_truncate, pgcrypto_error, xor_block};
use crate::{Datum, SqlError, SqlResult, function, pgp, sqlstate};

/// The parsed cipher specification, such as `aes-cbc/pad:pkcs`.
struct Method {
    /// True for CBC mode, false for ECB mode.
    is_chained: bool,
    is_padded: bool,
}

impl Method {
    fn named(given: &str) -> SqlResult<Method> {
        let refused = |why: &str| {
            SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, format!("Cannot use \"{given}\": {why}"))
        };
        let name = given.to_ascii_lowercase();
        let mut parts = name.split('/');
        let cipher = parts.next().unwrap_or_default();
        let mut padding = "pkcs";
        for option in parts.filter(|option| !option.is_empty()) {
            padding = match option.split_once(':') {
                Some(("pad", padding)) => padding,
                Some(_) => return Err(refused("Unknown option")),
                None => return Err(refused("Badly formatted type")),
            };
        }
        match (cipher.split_once('-').unwrap_or((cipher, "cbc")), padding) {
            (("aes" | "rijndael", mode @ ("cbc" | "ecb")), "pkcs" | "none") => {
                Ok(Method { is_chained: mode == "cbc", is_padded: padding == "pkcs" })
            }
            (("bf" | "blowfish" | "des" | "3des" | "des3" | "cast5", _), _) => {
                Err(SqlError::unsupported(format!("the cipher \"{cipher}\"")).hint("Use \"aes\"."))
            }
            _ => Err(refused("No such cipher algorithm")),
        }
    }
}

/// Encrypts or decrypts whole blocks in place. Uses CBC mode if `chain` holds an initialization vector, and ECB mode otherwise.
fn run(cipher: &Aes, blocks: &mut [Block], mut chain: Option<Block>, encrypts: bool) {
    for block in blocks {
        let given = *block;
        if encrypts {
            chain.iter().for_each(|before| xor_block(block, before));
            cipher.encrypt(block);
        } else {
            cipher.decrypt(block);
            chain.iter().for_each(|before| xor_block(block, before));
        }
        chain = chain.map(|_| if encrypts { *block } else { given });
    }
}

/// Implements `encrypt`, `decrypt` and their `_iv` variants. The arguments are the data, the key, an optional initialization
/// vector and the cipher specification.
fn crypt(name: &str, a: &[Datum], encrypts: bool) -> SqlResult<Datum> {
    let method = Method::named(text(&a[a.len() - 1]))?;
    let wrong = || {
        pgcrypto_error(format!("{name} error: {} failed", if encrypts { "Encryption" } else { "Decryption" }))
    };
    let (mut data, key) = (bytes(&a[0]).to_vec(), bytes(&a[1]));
    if encrypts && method.is_padded {
        let missing = BLOCK_BYTES - data.len() % BLOCK_BYTES;
        data.resize(data.len() + missing, missing as u8);
    }
    let (blocks, []) = data.as_chunks_mut() else { return Err(wrong()) };
    let chain = method.is_chained.then(|| pad_or_truncate(if a.len() > 3 { bytes(&a[2]) } else { &[] }));
    run(&Aes::new(key), blocks, chain, encrypts);
    if !encrypts && method.is_padded {
        let count =
            data.last().copied().filter(|count| (1..=BLOCK_BYTES as u8).contains(count)).ok_or_else(wrong)?;
        if data.drain(data.len() - usize::from(count)..).any(|byte| byte != count) {
            return Err(wrong());
        }
    }
    Ok(Datum::Bytea(data.into()))
}

/// Implements `pgp_sym_decrypt`. The arguments are the message, the password and, optionally, an options string.
fn opened(a: &[Datum], as_text: bool) -> SqlResult<Datum> {
    pgp::decrypt(bytes(&a[0]), text(&a[1]), a.get(2).map_or("", text), as_text)
}

pub(super) static ALL: &[Function<ScalarBody>] = &[
    function!("encrypt", [BYTEA, BYTEA, TEXT] -> BYTEA, |_, a| crypt("encrypt", a, true)),
    function!("decrypt", [BYTEA, BYTEA, TEXT] -> BYTEA, |_, a| crypt("decrypt", a, false)),
    function!("encrypt_iv", [BYTEA, BYTEA, BYTEA, TEXT] -> BYTEA, |_, a| crypt("encrypt_iv", a, true)),
    function!("decrypt_iv", [BYTEA, BYTEA, BYTEA, TEXT] -> BYTEA, |_, a| crypt("decrypt_iv", a, false)),
    function!("pgp_sym_decrypt", [BYTEA, TEXT] -> TEXT, |_, a| opened(a, true)),
    function!("pgp_sym_decrypt", [BYTEA, TEXT, TEXT] -> TEXT, |_, a| opened(a, true)),
    function!("pgp_sym_decrypt_bytea", [BYTEA, TEXT] -> BYTEA, |_, a| opened(a, false)),
    function!("pgp_sym_decrypt_bytea", [BYTEA, TEXT, TEXT] -> BYTEA, |_, a| opened(a, false)),
];
