//! Turns 256 bits into a made-up value. Addresses and numbers come from ranges that are reserved for examples, where such exist.

use super::words::{CITIES, COMPANY_FORMS, COUNTRIES, FIRST_NAMES, LAST_NAMES, NOUNS, REGIONS, STREET_FORMS};
use crate::{SqlError, SqlResult, sqlstate};

/// The most characters, words or paragraphs of one value.
const SIZE_MAX: usize = 100_000;
const DIGITS: &[u8] = b"0123456789";
const LETTERS: &[u8] = b"abcdefghijklmnopqrstuvwxyz";
const BASE_32: &[u8] = b"abcdefghijklmnopqrstuvwxyz234567";

/// A stream of pseudorandom numbers, by the algorithm xoshiro256**.
pub(super) struct Generator([u64; 4]);

impl Generator {
    pub(super) fn from_digest(digest: [u8; 32]) -> Generator {
        let mut generator = Generator(std::array::from_fn(|n| u64::from_le_bytes(digest.as_chunks().0[n])));
        generator.next();
        generator
    }

    /// Spreads two numbers whose high bits hardly vary over the whole state.
    pub(super) fn from_random([a, b]: [u64; 2]) -> Generator {
        let spread = |n: u64| (n ^ n >> 31).wrapping_mul(0x9e37_79b9_7f4a_7c15);
        let mut generator = Generator([spread(a), spread(b), spread(!a), spread(!b)]);
        (0..4).for_each(|_| _ = generator.next());
        generator
    }

    fn next(&mut self) -> u64 {
        let [a, b, c, d] = self.0;
        self.0 = [a ^ b ^ d, a ^ b ^ c, a ^ c ^ b << 17, (b ^ d).rotate_left(45)];
        b.wrapping_mul(5).rotate_left(7).wrapping_mul(9)
    }

    fn below(&mut self, limit: usize) -> usize {
        ((u128::from(self.next()) * limit as u128) >> 64) as usize
    }

    fn pick<T: Copy>(&mut self, list: &[T]) -> T {
        list[self.below(list.len())]
    }

    fn string(&mut self, alphabet: &[u8], length: usize) -> String {
        (0..length).map(|_| char::from(self.pick(alphabet))).collect()
    }

    /// Every value about a person starts with this, so that the pseudonyms of one seed fit together.
    fn person(&mut self) -> (&'static str, &'static str) {
        (self.pick(FIRST_NAMES), self.pick(LAST_NAMES))
    }

    /// The 50 further bits keep the names of many millions of rows distinct.
    fn user_name(&mut self) -> String {
        let (first, last) = self.person();
        format!("{first}.{last}.{}", self.string(BASE_32, 10)).to_lowercase()
    }

    fn capitalized_noun(&mut self) -> String {
        let noun = self.pick(NOUNS);
        noun[..1].to_uppercase() + &noun[1..]
    }

    fn street(&mut self) -> String {
        format!("{} {}", self.capitalized_noun(), self.pick(STREET_FORMS))
    }

    fn joined(&mut self, count: usize, separator: &str, part: fn(&mut Generator) -> String) -> String {
        (0..count).map(|_| part(self)).collect::<Vec<_>>().join(separator)
    }

    fn words(&mut self, count: usize) -> String {
        (0..count).map(|_| self.pick(NOUNS)).collect::<Vec<_>>().join(" ")
    }

    fn characters(&mut self, count: usize) -> String {
        let mut text = String::with_capacity(count);
        while text.len() < count {
            text.extend([self.pick(NOUNS), " "]);
        }
        text.truncate(count);
        text
    }

    fn sentence(&mut self) -> String {
        let count = 4 + self.below(8);
        format!("{} {}.", self.capitalized_noun(), self.words(count))
    }

    /// Returns `prefix` and further digits, of which the last is the check digit by Luhn's formula.
    fn with_check_digit(&mut self, prefix: &str, length: usize) -> String {
        let digits = prefix.to_owned() + &self.string(DIGITS, length - prefix.len() - 1);
        let weighted = |(n, digit): (usize, u8)| {
            let value = usize::from(digit - b'0') * (2 - n % 2);
            value / 10 + value % 10
        };
        let sum: usize = digits.bytes().rev().enumerate().map(weighted).sum();
        format!("{digits}{}", (10 - sum % 10) % 10)
    }

    fn iban(&mut self) -> String {
        let account = self.string(DIGITS, 18);
        // 131400 stands for DE00.
        let digits = account.bytes().chain(*b"131400");
        let remainder = digits.fold(0, |rest, digit| (rest * 10 + u32::from(digit - b'0')) % 97);
        format!("DE{:02}{account}", 98 - remainder)
    }

    fn uuid(&mut self) -> String {
        let (a, b) = (self.next(), self.next());
        let (version, variant) = (a & 0x0fff | 0x4000, b >> 48 & 0x3fff | 0x8000);
        format!(
            "{:08x}-{:04x}-{version:04x}-{variant:04x}-{:012x}",
            a >> 32,
            a >> 16 & 0xffff,
            b & 0xffff_ffff_ffff
        )
    }

    /// Returns a value of the named kind. Some kinds have a size.
    pub(super) fn generate(&mut self, kind: &str, size: i64) -> SqlResult<String> {
        let invalid = |message: String| SqlError::new(sqlstate::INVALID_PARAMETER_VALUE, message);
        let size = usize::try_from(size).ok().filter(|size| *size <= SIZE_MAX);
        let size =
            size.ok_or_else(|| invalid(format!("the number of {kind} must be between 0 and {SIZE_MAX}")))?;
        Ok(match kind {
            "first name" => self.person().0.to_owned(),
            "last name" => self.person().1.to_owned(),
            "name" => <[&str; 2]>::from(self.person()).join(" "),
            "user name" => self.user_name(),
            "email" => format!("{}@example.{}", self.user_name(), self.pick(&["com", "net", "org"])),
            "city" => self.pick(CITIES).to_owned(),
            "region" => self.pick(REGIONS).to_owned(),
            "country" => self.pick(COUNTRIES).1.to_owned(),
            "country code" => self.pick(COUNTRIES).0.to_owned(),
            "street" => self.street(),
            "building" => (1 + self.below(299)).to_string(),
            "address" => format!("{} {}, {}", 1 + self.below(299), self.street(), self.pick(CITIES)),
            "postcode" => self.string(DIGITS, 5),
            "company" => {
                format!("{} {} {}", self.pick(LAST_NAMES), self.capitalized_noun(), self.pick(COMPANY_FORMS))
            }
            "phone" => format!("{}-555-01{:02}", 200 + self.below(800), self.below(100)),
            "iban" => self.iban(),
            "siret" => self.with_check_digit("", 14),
            "card" => self.with_check_digit("9", 16),
            "ipv4" => format!("198.{}.{}.{}", 18 + self.below(2), self.below(256), self.below(256)),
            "ipv6" => {
                format!("2001:db8:{}", self.joined(6, ":", |one| format!("{:x}", 1 + one.below(0xffff))))
            }
            "mac" => format!("02:{}", self.joined(5, ":", |one| format!("{:02x}", one.below(256)))),
            "uuid" => self.uuid(),
            "password" => self.string(BASE_32, 16),
            "hash" => self.0.map(|word| format!("{word:016x}")).concat(),
            // Adding this to a key, or flipping its bits, keeps most keys within the type integer.
            "offset" => ((1 << 28) + self.below(1 << 28)).to_string(),
            "digits" => self.string(DIGITS, size),
            "letters" => self.string(LETTERS, size),
            "characters" => self.characters(size),
            "words" => self.words(size),
            "paragraphs" => self.joined(size, "\n\n", |one| one.joined(4, " ", Generator::sentence)),
            _ => return Err(invalid(format!("\"{kind}\" is not a kind of value"))),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    fn generated(kind: &str, n: u32, size: i64) -> String {
        let seed = [f64::from(n) / 1e9, 0.5].map(f64::to_bits);
        Generator::from_random(seed).generate(kind, size).unwrap()
    }

    #[test]
    fn addresses_are_distinct_and_fit_into_fifty_characters() {
        let all: HashSet<String> = (0..100_000).map(|n| generated("email", n, 0)).collect();
        assert_eq!(all.len(), 100_000);
        assert!(all.iter().all(|email| email.len() <= 50 && email.is_ascii()));
    }

    #[test]
    fn check_digits_are_valid() {
        for n in 0..100 {
            let iban = generated("iban", n, 0);
            assert_eq!(format!("{}1314{}", &iban[4..], &iban[2..4]).parse::<u128>().unwrap() % 97, 1);
            let card = generated("card", n, 0);
            let value = |(n, digit): (usize, u8)| {
                [b"0246813579", b"0123456789"][n % 2][usize::from(digit - b'0')] - b'0'
            };
            assert_eq!(card.bytes().enumerate().map(value).sum::<u8>() % 10, 0, "{card}");
        }
    }

    #[test]
    fn sizes_are_exact_and_limited() {
        assert!((0..200).all(|size| generated("characters", 1, size).len() == size as usize));
        assert!(
            [-1, 100_001].iter().all(|size| Generator::from_random([1, 2]).generate("words", *size).is_err())
        );
    }
}
