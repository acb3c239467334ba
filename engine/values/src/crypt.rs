//! Password hashing for pgcrypto's `crypt`: Blowfish (`$2a$`) and MD5 (`$1$`).

use base64::Engine;
use base64::alphabet::BCRYPT;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use md5::{Digest, Md5};

use crate::{SqlError, SqlResult, sqlstate};

/// The base-64 alphabet of crypt hashes and salts.
const DIGITS: &[u8; 64] = b"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";

const BCRYPT_BASE64: GeneralPurpose = GeneralPurpose::new(
    &BCRYPT,
    GeneralPurposeConfig::new()
        .with_encode_padding(false)
        .with_decode_padding_mode(DecodePaddingMode::RequireNone)
        .with_decode_allow_trailing_bits(true),
);

/// The maximum bcrypt cost, which is the base-2 logarithm of the number of rounds. A higher cost would take half a minute.
const COST_MAX: u32 = 17;

fn invalid(message: &str) -> SqlError {
    SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message)
}

/// Hashes a password. `salt` is a salt or an existing hash, which starts with its salt. The call can take seconds.
///
/// # Errors
/// 22023 for an invalid salt, 0A000 for a salt of an unsupported algorithm.
pub fn crypt(password: &str, salt: &str) -> SqlResult<String> {
    if let Some(rest) = salt.strip_prefix("$1$") {
        let salt = rest.split('$').next().unwrap_or_default();
        return Ok(md5_crypt(password.as_bytes(), &salt.as_bytes()[..salt.len().min(8)]));
    }
    let Some(rest) = salt.strip_prefix("$2a$").or_else(|| salt.strip_prefix("$2x$")) else {
        return Err(SqlError::unsupported("crypt with a salt type other than bf or md5"));
    };
    let read = || {
        let (cost, rest) = rest.split_once('$')?;
        let salt = BCRYPT_BASE64.decode(rest.get(..22)?).ok()?;
        Some((cost.parse::<u32>().ok()?, salt.try_into().ok()?))
    };
    let (cost, salt): (u32, [u8; 16]) = read().ok_or_else(|| invalid("invalid salt"))?;
    check_cost(cost)?;
    let hash = bcrypt::hash_with_salt(password, cost, salt).map_err(|_| invalid("invalid salt"))?;
    Ok(hash.format_for_version(bcrypt::Version::TwoA))
}

fn check_cost(cost: u32) -> SqlResult<()> {
    match cost {
        4..=COST_MAX => Ok(()),
        18..=31 => Err(SqlError::unsupported(format!("crypt with more than 2^{COST_MAX} rounds"))),
        _ => Err(invalid("gen_salt: Incorrect number of rounds")),
    }
}

/// Builds a salt for `crypt` from random bytes, like `gen_salt`.
///
/// # Errors
/// 22023 for an unknown algorithm or an invalid number of rounds.
pub fn gen_salt(kind: &str, rounds: Option<i64>, random: &[u8; 16]) -> SqlResult<String> {
    match kind {
        "bf" => {
            let cost = rounds.filter(|rounds| *rounds != 0).unwrap_or(6);
            let cost = u32::try_from(cost).unwrap_or(0);
            check_cost(cost)?;
            Ok(format!("$2a${cost:02}${}", BCRYPT_BASE64.encode(random)))
        }
        "md5" if matches!(rounds, None | Some(0 | 1000)) => {
            let digits = random[..8].iter().map(|byte| char::from(DIGITS[usize::from(byte & 63)]));
            Ok(format!("$1${}", digits.collect::<String>()))
        }
        "md5" => Err(invalid("gen_salt: Incorrect number of rounds")),
        "des" | "xdes" => Err(SqlError::unsupported(format!("salt type {kind}")).hint("Use gen_salt('bf').")),
        _ => Err(invalid("gen_salt: Unknown salt algorithm")),
    }
}

/// Computes Poul-Henning Kamp's MD5 crypt: 1,000 rounds over the password, the salt and the previous hash.
fn md5_crypt(password: &[u8], salt: &[u8]) -> String {
    let mut inner = Md5::new();
    [password, salt, password].into_iter().for_each(|part| inner.update(part));
    let inner = inner.finalize();
    let mut first = Md5::new();
    [password, b"$1$", salt].into_iter().for_each(|part| first.update(part));
    first.update(inner.iter().copied().cycle().take(password.len()).collect::<Vec<u8>>());
    let mut len = password.len();
    while len > 0 {
        first.update(if len & 1 != 0 { &[0][..] } else { &password[..1] });
        len >>= 1;
    }
    let mut hash = first.finalize();
    for round in 0..1000 {
        let mut next = Md5::new();
        next.update(if round & 1 != 0 { password } else { &hash[..] });
        if round % 3 != 0 {
            next.update(salt);
        }
        if round % 7 != 0 {
            next.update(password);
        }
        next.update(if round & 1 != 0 { &hash[..] } else { password });
        hash = next.finalize();
    }
    let mut out = format!("$1${}$", String::from_utf8_lossy(salt));
    let mut put = |bits: u32, digits: usize| {
        out.extend((0..digits).map(|n| char::from(DIGITS[(bits >> (6 * n)) as usize & 63])));
    };
    for [a, b, c] in [[0, 6, 12], [1, 7, 13], [2, 8, 14], [3, 9, 15], [4, 10, 5]] {
        put(u32::from(hash[a]) << 16 | u32::from(hash[b]) << 8 | u32::from(hash[c]), 4);
    }
    put(u32::from(hash[11]), 2);
    out
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `gen_salt`")]
pub use self::gen_salt as salt;

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values come from pgcrypto 1.3.
    #[test]
    fn hashes_are_those_of_pgcrypto() {
        assert_eq!(crypt("x", "$1$abcdefgh$").unwrap(), "$1$abcdefgh$znAnv9M.XU2pRYfmSs46h/");
        let hash = "$2a$06$abcdefghijklmnopqrstuu6UU9xzVsCmnpwOtAmb83C8f/bD4EL9K";
        assert_eq!(crypt("x", &hash[..29]).unwrap(), hash);
        assert_eq!(crypt("x", hash).unwrap(), hash);
        assert_ne!(crypt("y", hash).unwrap(), hash);
        assert_eq!(gen_salt("bf", None, &[0; 16]).unwrap(), "$2a$06$......................");
        assert_eq!(
            gen_salt("bf", Some(99), &[0; 16]).unwrap_err().sqlstate,
            sqlstate::INVALID_PARAMETER_VALUE
        );
        assert!(crypt("x", "ab").is_err() && crypt("x", "$2a$06$ab").is_err());
    }
}
