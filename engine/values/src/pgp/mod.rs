//! Password-based OpenPGP encryption (RFC 4880), compatible with pgcrypto's `pgp_sym_encrypt`. Messages use AES and are
//! integrity-protected.
//!
//! | module | purpose |
//! | --- | --- |
//! | `packet` | the framing of packets, which may be nested |
//! | `key` | key derivation from a password |

mod key;
mod packet;

use miniz_oxide::{deflate, inflate};
use sha1::{Digest, Sha1};
use subtle::ConstantTimeEq;

use crate::cipher::{Aes, BLOCK_BYTES, pgcrypto_error};
use crate::{Datum, FormatContext, SqlError, SqlResult, SqlType, decode_binary, sqlstate};

/// The number of random bytes needed to encrypt a message: the salt and one prefix block.
pub const RANDOM_BYTES: usize = key::SALT_BYTES + BLOCK_BYTES;

/// The maximum size of a value, in bytes.
const BYTES_MAX: usize = (1 << 30) - 1;
/// The OpenPGP algorithm ID of AES-128. The next two IDs are AES-192 and AES-256.
const AES128: u8 = 7;
/// The header of the modification detection code (MDC) packet, which ends the encrypted data and holds its hash.
const CODE_HEAD: [u8; 2] = [0xd3, CODE_BYTES as u8];
const CODE_BYTES: usize = 20;

/// The parsed options argument, such as `cipher-algo=aes256, compress-algo=1`.
struct Options {
    cipher: u8,
    /// The compression algorithm: 0 for none, 1 for ZIP, 2 for ZLIB.
    compression: u8,
    level: u8,
    /// The string-to-key (S2K) mode.
    mode: u8,
    /// The ID of the S2K hash algorithm.
    hash: u8,
    /// The S2K count of bytes to hash, in OpenPGP's one-byte encoding.
    count: u8,
    is_unicode: bool,
    has_crlf: bool,
}

impl Options {
    fn read(text: &str, password: &str) -> SqlResult<Options> {
        let mut all = Options {
            cipher: AES128,
            compression: 0,
            level: 6,
            mode: 3,
            hash: key::SHA1,
            count: 120,
            is_unicode: false,
            has_crlf: false,
        };
        let illegal = || pgcrypto_error("Illegal argument to function");
        if password.is_empty() {
            return Err(illegal());
        }
        for option in text.to_ascii_lowercase().split(',').filter(|option| !option.trim().is_empty()) {
            let (name, value) = option.split_once('=').ok_or_else(illegal)?;
            let (name, value) = (name.trim(), value.trim());
            match (name, value, value.parse::<usize>()) {
                ("cipher-algo", "aes" | "aes128", _) => all.cipher = AES128,
                ("cipher-algo", "aes192", _) => all.cipher = AES128 + 1,
                ("cipher-algo", "aes256", _) => all.cipher = AES128 + 2,
                ("cipher-algo", "bf" | "blowfish" | "3des" | "cast5", _)
                | ("sess-key" | "disable-mdc", _, Ok(1..))
                | ("s2k-cipher-algo", ..) => {
                    return Err(
                        SqlError::unsupported(format!("PGP option {name}={value}")).hint("Omit the option.")
                    );
                }
                ("cipher-algo", ..) => return Err(pgcrypto_error("Unsupported cipher algorithm")),
                ("compress-algo", _, Ok(n @ ..=2)) => all.compression = n as u8,
                ("compress-level", _, Ok(n @ ..=9)) => all.level = n as u8,
                ("s2k-mode", _, Ok(n @ (0 | 1 | 3))) => all.mode = n as u8,
                ("s2k-digest-algo", "md5", _) => all.hash = key::MD5,
                ("s2k-digest-algo", "sha1", _) => all.hash = key::SHA1,
                ("s2k-count", _, Ok(n @ 1024..)) => {
                    all.count =
                        (0..=u8::MAX).find(|count| key::bytes_hashed(*count) >= n).ok_or_else(illegal)?;
                }
                ("unicode-mode", _, Ok(n)) => all.is_unicode = n != 0,
                ("convert-crlf", _, Ok(n)) => all.has_crlf = n != 0,
                ("sess-key" | "disable-mdc", _, Ok(0)) => {}
                _ => return Err(illegal()),
            }
        }
        Ok(all)
    }
}

fn corrupt() -> SqlError {
    pgcrypto_error("Wrong key or corrupt data")
}

/// Returns the key length of a cipher in bytes, or `None` if it is not AES.
fn key_bytes(cipher: u8) -> Option<usize> {
    cipher.checked_sub(AES128).filter(|n| *n < 3).map(|n| 16 + 8 * usize::from(n))
}

/// Encrypts a text or bytea value into an OpenPGP message.
///
/// # Errors
/// 39000 for invalid options, 0A000 for unsupported ones.
pub fn encrypt(
    value: &Datum,
    password: &str,
    options: &str,
    chance: &[u8; RANDOM_BYTES],
) -> SqlResult<Datum> {
    let options = Options::read(options, password)?;
    let (salt, first) = chance.split_at(key::SALT_BYTES);
    let mut way = vec![options.mode, options.hash];
    way.extend(salt.iter().filter(|_| options.mode > 0).chain((options.mode == 3).then_some(&options.count)));
    let key = key_bytes(options.cipher)
        .and_then(|bytes| key::derive(&mut &way[..], password, bytes))
        .ok_or_else(corrupt)?;

    let converted = value.as_str().filter(|_| options.has_crlf).map(|text| text.replace('\n', "\r\n"));
    let (kind, data) = match value {
        Datum::Bytea(bytes) => (b'b', &bytes[..]),
        text => {
            let text = converted.as_deref().or(text.as_str()).unwrap_or_default();
            (if options.is_unicode { b'u' } else { b't' }, text.as_bytes())
        }
    };
    let mut literal = Vec::new();
    // The literal packet has an empty file name and a zero timestamp.
    packet::put(packet::LITERAL, &[&[kind, 0, 0, 0, 0, 0], data], &mut literal);
    let mut plain = [first, &first[BLOCK_BYTES - 2..]].concat();
    match options.compression {
        0 => plain.append(&mut literal),
        how => {
            let compress = if how == 1 { deflate::compress_to_vec } else { deflate::compress_to_vec_zlib };
            packet::put(packet::COMPRESSED, &[&[how], &compress(&literal, options.level)], &mut plain);
        }
    }
    plain.extend(CODE_HEAD);
    plain.extend(Sha1::digest(&plain));
    Aes::new(&key).apply_cfb(&mut plain, true);

    let mut out = Vec::new();
    packet::put(packet::PASSWORD, &[&[4, options.cipher], &way], &mut out);
    packet::put(packet::PROTECTED, &[&[1], &plain], &mut out);
    if out.len() > BYTES_MAX {
        return Err(SqlError::new(sqlstate::PROGRAM_LIMIT, "requested length too large"));
    }
    Ok(Datum::Bytea(out.into()))
}

/// Derives the cipher from the password and the message's session key packet.
fn cipher_of(body: &[u8], password: &str) -> SqlResult<Aes> {
    let [4, cipher, rest @ ..] = body else { return Err(corrupt()) };
    let other = || {
        SqlError::unsupported("a PGP message encrypted with a cipher other than AES")
            .hint("Re-encrypt the data with cipher-algo=aes256.")
    };
    let mut rest = rest;
    let key = key::derive(&mut rest, password, key_bytes(*cipher).ok_or_else(other)?).ok_or_else(corrupt)?;
    // Any remaining bytes are an encrypted session key.
    let mut own = rest.to_vec();
    Aes::new(&key).apply_cfb(&mut own, false);
    match own.split_first() {
        None => Ok(Aes::new(&key)),
        Some((cipher, own)) if key_bytes(*cipher) == Some(own.len()) => Ok(Aes::new(own)),
        Some(_) => Err(corrupt()),
    }
}

/// Decrypts a message, verifies its integrity, and returns the tag and body of the inner packet.
fn decrypt_and_verify(mut message: &[u8], password: &str) -> SqlResult<(u8, Vec<u8>)> {
    let mut cipher = None;
    loop {
        match (packet::take(&mut message).ok_or_else(corrupt)?, &cipher) {
            ((packet::MARKER, _), _) => {}
            ((packet::PASSWORD, body), None) => cipher = Some(cipher_of(&body, password)?),
            ((packet::PUBLIC_KEY, _), _) => {
                return Err(SqlError::unsupported("a public-key encrypted PGP message"));
            }
            ((packet::UNPROTECTED, _), Some(_)) => {
                return Err(SqlError::unsupported(
                    "a PGP message without integrity protection (disable-mdc=1)",
                ));
            }
            ((packet::PROTECTED, mut body), Some(cipher)) if message.is_empty() => {
                let [1, data @ ..] = &mut body[..] else { return Err(corrupt()) };
                cipher.apply_cfb(data, false);
                let (hashed, code) = data.split_last_chunk::<CODE_BYTES>().ok_or_else(corrupt)?;
                let is_whole = bool::from(Sha1::digest(hashed)[..].ct_eq(code));
                let within = hashed.strip_suffix(&CODE_HEAD).and_then(|all| all.get(BLOCK_BYTES + 2..));
                return within
                    .filter(|_| is_whole)
                    .and_then(|mut within| packet::take(&mut within))
                    .ok_or_else(corrupt);
            }
            _ => return Err(corrupt()),
        }
    }
}

/// Decrypts a message into text or bytea.
pub(crate) fn decrypt(message: &[u8], password: &str, options: &str, as_text: bool) -> SqlResult<Datum> {
    let options = Options::read(options, password)?;
    let (mut tag, mut body) = decrypt_and_verify(message, password)?;
    if tag == packet::COMPRESSED {
        let plain = match body.split_first() {
            Some((0, plain)) => Ok(plain.to_vec()),
            Some((1, packed)) => inflate::decompress_to_vec_with_limit(packed, BYTES_MAX),
            Some((2, packed)) => inflate::decompress_to_vec_zlib_with_limit(packed, BYTES_MAX),
            _ => return Err(pgcrypto_error("Unsupported compression algorithm")),
        };
        (tag, body) = plain.ok().and_then(|plain| packet::take(&mut &plain[..])).ok_or_else(corrupt)?;
    }
    let (packet::LITERAL, [kind, name_bytes, rest @ ..]) = (tag, &body[..]) else { return Err(corrupt()) };
    let data = rest.get(usize::from(*name_bytes) + 4..).ok_or_else(corrupt)?;
    if !as_text {
        return Ok(Datum::Bytea(data.into()));
    }
    if !matches!(kind, b't' | b'u') {
        return Err(pgcrypto_error("Not text data"));
    }
    let text = decode_binary(data, SqlType::TEXT, &FormatContext::default())?;
    Ok(text
        .as_str()
        .filter(|_| options.has_crlf)
        .map(|text| Datum::text(text.replace("\r\n", "\n")))
        .unwrap_or(text))
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `RANDOM_BYTES`")]
pub use self::RANDOM_BYTES as CHANCE_BYTES;
