//! Role password verifiers in PostgreSQL's text format. A verifier does not reveal the password.
//!
//! The format is `SCRAM-SHA-256$4096:SALT$STORED-KEY:SERVER-KEY` (modeled on RFC 5803), or `md5` followed by 32 hexadecimal
//! digits, which PostgreSQL created by default until version 13. The caller supplies the random salt.

use std::fmt::{self, Debug, Display, Formatter};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hmac::{Hmac, KeyInit, Mac};
use md5::Md5;
use sha2::{Digest, Sha256};
use subtle::ConstantTimeEq;
use unicode_normalization::UnicodeNormalization as _;

/// The PBKDF2 iteration count for new verifiers, like PostgreSQL's `scram_iterations`.
pub const ITERATIONS: u32 = 4096;
/// The salt length of new verifiers, in bytes.
pub const SALT_BYTES: usize = 16;
/// The maximum iteration count for checking a cleartext password, so that a role with a self-supplied verifier cannot tie up a
/// CPU.
const ITERATIONS_MAX: u32 = 1_000_000;

const SCRAM: &str = "SCRAM-SHA-256";
const MD5: &str = "md5";

/// A key of SCRAM-SHA-256.
pub type Key = [u8; 32];

/// The stored form of a role's password.
#[derive(Clone, PartialEq, Eq)]
pub enum Verifier {
    /// A SCRAM verifier, used for SCRAM-SHA-256 and cleartext password authentication.
    Scram(Scram),
    /// `md5(password + user)` in hexadecimal, used for `md5` and cleartext password authentication.
    Md5(String),
}

/// The server-side SCRAM-SHA-256 credentials (RFC 5802).
#[derive(Clone, PartialEq, Eq)]
pub struct Scram {
    /// The PBKDF2 iteration count.
    pub iterations: u32,
    pub salt: Vec<u8>,
    /// `H(ClientKey)`, which verifies that the client knows the password.
    pub stored_key: Key,
    /// The key with which the server proves its own identity to the client.
    pub server_key: Key,
}

impl Verifier {
    /// Creates a SCRAM-SHA-256 verifier for a new password.
    #[must_use]
    pub fn new(password: &str, salt: [u8; SALT_BYTES]) -> Verifier {
        Verifier::Scram(Scram::new(password, salt.to_vec(), ITERATIONS))
    }

    /// Parses the text form. Returns `None` if `text` is not a verifier, which means that it is a cleartext password.
    #[must_use]
    pub fn parse(text: &str) -> Option<Verifier> {
        if let Some(digits) = text.strip_prefix(MD5)
            && digits.len() == 32
            && digits.bytes().all(|digit| matches!(digit, b'0'..=b'9' | b'a'..=b'f'))
        {
            return Some(Verifier::Md5(digits.to_owned()));
        }
        let (salted, keys) = text.strip_prefix(SCRAM)?.strip_prefix('$')?.split_once('$')?;
        let ((iterations, salt), (stored_key, server_key)) = (salted.split_once(':')?, keys.split_once(':')?);
        let key = |text| BASE64.decode(text).ok()?.try_into().ok();
        Some(Verifier::Scram(Scram {
            iterations: iterations.parse().ok().filter(|rounds| (1..=i32::MAX as u32).contains(rounds))?,
            salt: BASE64.decode(salt).ok()?,
            stored_key: key(stored_key)?,
            server_key: key(server_key)?,
        }))
    }

    /// Whether `password` is the correct cleartext password for `user`. By design, the check takes milliseconds of CPU time.
    #[must_use]
    pub fn verify_password(&self, user: &str, password: &str) -> bool {
        match self {
            Verifier::Scram(scram) if scram.iterations > ITERATIONS_MAX => false,
            Verifier::Scram(scram) => {
                let given = Scram::new(password, scram.salt.clone(), scram.iterations);
                given.stored_key.ct_eq(&scram.stored_key).into()
            }
            Verifier::Md5(digits) => {
                md5_hex(&[password.as_bytes(), user.as_bytes()]).as_bytes().ct_eq(digits.as_bytes()).into()
            }
        }
    }
}

impl Display for Verifier {
    /// Writes the text form that [`Verifier::parse`] accepts.
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        match self {
            Verifier::Md5(digits) => write!(f, "{MD5}{digits}"),
            Verifier::Scram(Scram { iterations, salt, stored_key, server_key }) => {
                let [salt, stored, server] =
                    [salt.as_slice(), stored_key, server_key].map(|bytes| BASE64.encode(bytes));
                write!(f, "{SCRAM}${iterations}:{salt}${stored}:{server}")
            }
        }
    }
}

impl Debug for Verifier {
    /// Prints only the variant, because a leaked verifier allows offline password guessing.
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Verifier::Scram(_) => "Verifier::Scram",
            Verifier::Md5(_) => "Verifier::Md5",
        })
    }
}

impl Debug for Scram {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        f.debug_struct("Scram").field("iterations", &self.iterations).finish_non_exhaustive()
    }
}

impl Scram {
    fn new(password: &str, salt: Vec<u8>, iterations: u32) -> Scram {
        let salted = salted_password(password, &salt, iterations);
        let stored_key = hash(&hmac_sha256(&salted, &[b"Client Key"]));
        Scram { iterations, salt, stored_key, server_key: hmac_sha256(&salted, &[b"Server Key"]) }
    }
}

fn salted_password(password: &str, salt: &[u8], iterations: u32) -> Key {
    // As in PostgreSQL, a password that SASLprep rejects is used as raw bytes.
    let prepared = saslprep(password);
    pbkdf2::pbkdf2_hmac_array::<Sha256, 32>(
        prepared.as_deref().unwrap_or(password).as_bytes(),
        salt,
        iterations,
    )
}

/// Derives the SCRAM ClientKey, which takes milliseconds. Returns `None` for an iteration count that would take much longer.
#[must_use]
pub fn client_key(password: &str, salt: &[u8], iterations: u32) -> Option<Key> {
    let derive = || hmac_sha256(&salted_password(password, salt, iterations), &[b"Client Key"]);
    (1..=ITERATIONS_MAX).contains(&iterations).then(derive)
}

/// Applies SASLprep (RFC 4013) as libpq does, or returns `None` if it rejects the password. Unlike the RFC, libpq checks the
/// characters before it normalizes them, and rejects an empty result.
fn saslprep(password: &str) -> Option<String> {
    use stringprep::tables;
    let mapped: String = password
        .chars()
        .map(|c| if tables::non_ascii_space_character(c) { ' ' } else { c })
        .filter(|c| !tables::commonly_mapped_to_nothing(*c))
        .collect();
    let prohibited = [
        tables::ascii_control_character,
        tables::non_ascii_control_character,
        tables::private_use,
        tables::non_character_code_point,
        tables::inappropriate_for_plain_text,
        tables::inappropriate_for_canonical_representation,
        tables::change_display_properties_or_deprecated,
        tables::tagging_character,
        tables::unassigned_code_point,
    ];
    let is_right_to_left = mapped.starts_with(tables::bidi_r_or_al) && mapped.ends_with(tables::bidi_r_or_al);
    let is_rejected = mapped.is_empty()
        || prohibited.iter().any(|table| mapped.contains(table))
        || mapped.contains(tables::bidi_r_or_al) && (!is_right_to_left || mapped.contains(tables::bidi_l));
    (!is_rejected).then(|| mapped.nfkc().collect())
}

/// Computes SHA-256, which derives the SCRAM StoredKey from a ClientKey.
#[must_use]
pub fn hash(key: &Key) -> Key {
    Sha256::digest(key).into()
}

/// Computes HMAC-SHA-256 over the concatenation of `parts`.
#[must_use]
pub fn hmac_sha256(key: &Key, parts: &[&[u8]]) -> Key {
    // HMAC pads the key with zeros to the hash's block size.
    let mut block = [0; 64];
    block[..key.len()].copy_from_slice(key);
    let mut mac = Hmac::<Sha256>::new(&block.into());
    parts.iter().for_each(|part| mac.update(part));
    mac.finalize().into_bytes().into()
}

/// Computes the hexadecimal MD5 of the concatenation of `parts`, as `md5` authentication requires.
#[must_use]
pub fn md5_hex(parts: &[&[u8]]) -> String {
    let mut md5 = Md5::new();
    parts.iter().for_each(|part| md5.update(part));
    md5.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `hmac_sha256`")]
pub use self::hmac_sha256 as keyed_hash;
#[deprecated(since = "0.3.0", note = "renamed to `md5_hex`")]
pub use self::md5_hex as md5_digits;

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// A verifier generated by PostgreSQL 15 for `CREATE ROLE ann PASSWORD 'pencil'`.
    const BY_POSTGRES: &str = "SCRAM-SHA-256$4096:xJD1v2TlYhSimwYgKokXOg==$ihiNo563LE8RfND4ztDRC1j0W7/HZDU0cqkIn/8gnZI=:cDadvpaUcUxK33VNZTttxZ6HTmYUVmtRjZFzhFXbjNw=";

    #[test]
    fn verifiers_of_postgres_admit_their_password() {
        let scram = Verifier::parse(BY_POSTGRES).unwrap();
        assert!(scram.verify_password("ann", "pencil") && !scram.verify_password("ann", "Pencil"));
        assert_eq!(scram.to_string(), BY_POSTGRES);
        // The hash is PostgreSQL's result for `SELECT 'md5' || md5('pencil' || 'ann')`.
        let md5 = Verifier::parse("md528754acffc5400623f44a44d30b50393").unwrap();
        assert!(md5.verify_password("ann", "pencil") && !md5.verify_password("bob", "pencil"));
    }

    #[test]
    fn the_keys_are_those_of_rfc_7677() {
        let salt = BASE64.decode("W22ZaJ0SNY7soEsUEjb6gQ==").unwrap();
        let scram = Scram::new("pencil", salt, 4096);
        // The expected keys are derived from the RFC's example exchange. The engine's authentication tests check that example's
        // server signature, which confirms the server key.
        assert_eq!(BASE64.encode(scram.server_key), "wfPLwcE6nTWhTAmQ7tl2KeoiWGPlZqQxSrmfPwDl2dU=");
        assert_eq!(BASE64.encode(scram.stored_key), "WG5d8oPm3OtcPnkdi4Uo7BkeZkBFzpcXkuLmtbsT4qY=");
    }

    #[test]
    fn a_password_is_prepared_as_clients_do() {
        let verifier = Verifier::new("I\u{ad}X \u{2168}", [7; SALT_BYTES]);
        assert!(
            verifier.verify_password("u", "IX IX"),
            "a soft hyphen is nothing, a Roman numeral is its letters"
        );
        let forbidden = Verifier::new("a\u{7}b", [7; SALT_BYTES]);
        assert!(forbidden.verify_password("u", "a\u{7}b") && !forbidden.verify_password("u", "ab"));
    }

    #[test]
    fn what_is_no_verifier_is_a_password() {
        for text in [
            "",
            "md5",
            "md5 of something",
            "md50123456789ABCDEF0123456789abcdef",
            "SCRAM-SHA-256$4096:c2FsdA==$c2hvcnQ=:c2hvcnQ=",
            &BY_POSTGRES.replace("4096", "0"),
            &BY_POSTGRES.replace("4096", "4294967295"),
            &BY_POSTGRES[..BY_POSTGRES.len() - 2],
        ] {
            assert_eq!(Verifier::parse(text), None, "{text}");
        }
        assert_eq!(format!("{:?}", Verifier::parse(BY_POSTGRES)), "Some(Verifier::Scram)");
    }

    proptest! {
        #[test]
        fn a_verifier_survives_its_text(salt: [u8; SALT_BYTES], stored_key: Key, server_key: Key, iterations in 1..=i32::MAX as u32) {
            let verifier = Verifier::Scram(Scram { iterations, salt: salt.to_vec(), stored_key, server_key });
            prop_assert_eq!(Verifier::parse(&verifier.to_string()), Some(verifier));
        }

        #[test]
        fn no_text_panics(text in "(SCRAM-SHA-256|md5)?[$:0-9a-f=]{0,80}") {
            if let Some(verifier) = Verifier::parse(&text) {
                prop_assert!(!verifier.to_string().is_empty());
            }
        }
    }
}
