//! Fuzzes OpenPGP messages (RFC 4880) as pgcrypto's functions read them. The first byte of an input says what the rest is.

use sextant_values::{Datum, SqlResult, pgp};
use sha1::{Digest, Sha1};

use crate::builtin::call;
use crate::input::{Input, pseudo_random_bytes};

/// A whole message.
const MESSAGE: u8 = 0;
/// The packets inside the encryption. A changed message never reaches their parser, because its hash is checked first.
const INNER_PACKETS: u8 = 1;
/// The options for an encryption, a zero byte, and the data.
const OPTIONS_AND_DATA: u8 = 2;
const KINDS: u8 = 3;

const PASSWORD: &str = "spring tide";
/// The content of every whole message among the seeds.
const CONTENT: &[u8] = b"High water at 06:40, low water at 12:55.";
const AES_BLOCK_BYTES: usize = 16;

const OPTIONS: [&str; 5] = [
    "s2k-mode=0",
    "s2k-mode=1, cipher-algo=aes192, compress-algo=1",
    "s2k-count=1024, cipher-algo=aes256, s2k-digest-algo=md5",
    "s2k-mode=1, compress-algo=2, compress-level=9",
    "s2k-mode=0, unicode-mode=1, convert-crlf=1, sess-key=0",
];

fn bytea(bytes: &[u8]) -> Datum {
    Datum::Bytea(bytes.into())
}

fn bytes_of(value: &Datum) -> Vec<u8> {
    match value {
        Datum::Bytea(bytes) => bytes.to_vec(),
        text => text.as_str().expect("text or bytea").into(),
    }
}

fn encrypt(data: &[u8], options: &str) -> SqlResult<Vec<u8>> {
    let random = pseudo_random_bytes(1, pgp::RANDOM_BYTES).try_into().expect("enough bytes");
    pgp::encrypt(&bytea(data), PASSWORD, options, &random).map(|message| bytes_of(&message))
}

/// Decrypts a message as bytea. If it can also be read as text, that must have the same bytes.
fn decrypt(message: &[u8]) -> Option<Vec<u8>> {
    let [binary, text] = ["pgp_sym_decrypt_bytea", "pgp_sym_decrypt"].map(|function| {
        call(function, &[bytea(message), Datum::text(PASSWORD)]).ok().map(|value| bytes_of(&value))
    });
    assert!(text.is_none() || text == binary, "{text:?} and {binary:?}");
    binary
}

/// Builds a valid message around any inner packets, with AES-128 and a key that is the password's SHA-1 hash.
fn seal(packets: &[u8]) -> Vec<u8> {
    // The prefix is one block and a repetition of its last two bytes. The hash packet ends the data.
    let mut data = [&[0; AES_BLOCK_BYTES + 2], packets, &[0xd3, 20]].concat();
    data.extend(Sha1::digest(&data));
    let key = bytea(&Sha1::digest(PASSWORD)[..AES_BLOCK_BYTES]);
    let mut feedback = vec![0; AES_BLOCK_BYTES];
    for block in data.chunks_mut(AES_BLOCK_BYTES) {
        let mask = call("encrypt", &[bytea(&feedback), key.clone(), Datum::text("aes-ecb/pad:none")]);
        block.iter_mut().zip(bytes_of(&mask.expect("a block"))).for_each(|(byte, mask)| *byte ^= mask);
        feedback = block.to_vec();
    }
    let key_packet = [0xc3, 4, 4, 7, 0, 2];
    [&key_packet[..], &[0xd2, 0xff], &(data.len() as u32 + 1).to_be_bytes(), &[1], &data].concat()
}

/// Decrypts any message, which must fail or give the content that was encrypted. Any accepted options must round-trip.
pub fn fuzz_messages(data: &[u8]) {
    let mut input = Input::new(data);
    match (input.u8() % KINDS, input.read_remaining()) {
        (MESSAGE, message) => assert!(decrypt(message).is_none_or(|content| content == CONTENT)),
        (INNER_PACKETS, packets) => drop(decrypt(&seal(packets))),
        (_, rest) => {
            let (options, content) = rest.split_at(rest.iter().position(|byte| *byte == 0).unwrap_or(0));
            if let Ok(message) = encrypt(content, &String::from_utf8_lossy(options)) {
                assert_eq!(decrypt(&message).as_deref(), Some(content));
            }
        }
    }
}

/// Returns `CONTENT` as a literal packet in each form of length, and inside each kind of compressed packet.
fn inner_packets() -> Vec<Vec<u8>> {
    let body = [b"t\x04tide\0\0\0\0", CONTENT].concat();
    let length = body.len() as u8;
    let literal = [&[0xcb, length], &body[..]].concat();
    let stored_block = [&[1, length + 2, 0, !(length + 2), 0xff], &literal[..]].concat();
    vec![
        [&[0xcb, 0xff, 0, 0, 0, length], &body[..]].concat(),
        [&[0xcb, 0xe4], &body[..16], &[length - 16], &body[16..]].concat(),
        [&[0xad, 0, length], &body[..]].concat(),
        [&[0xaf], &body[..]].concat(),
        [&[0xa3, 0], &literal[..]].concat(),
        [&[0xa3, 1], &stored_block[..]].concat(),
        literal,
    ]
}

/// Returns valid inputs of each kind.
#[must_use]
pub fn seeds() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for options in OPTIONS {
        seeds.push([&[MESSAGE], &encrypt(CONTENT, options).expect("valid options")[..]].concat());
        seeds.push([&[OPTIONS_AND_DATA], options.as_bytes(), &[0], &CONTENT.repeat(6)].concat());
    }
    for packets in inner_packets() {
        assert_eq!(decrypt(&seal(&packets)).as_deref(), Some(CONTENT), "{packets:?}");
        seeds.push([&[INNER_PACKETS], &packets[..]].concat());
    }
    seeds
}
