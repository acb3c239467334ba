//! Arbitrary-precision `ln` and `exp` in binary fixed point, where the integer n represents n / 2^bits.

use std::sync::OnceLock;

use num_bigint::{BigInt, Sign};

/// Computes 2 * artanh(z), which equals ln((1 + z) / (1 - z)), for a small fraction `z`.
fn twice_artanh(z: &BigInt, bits: u64) -> BigInt {
    let square: BigInt = (z * z) >> bits;
    let (mut power, mut sum, mut n) = (z.clone(), z.clone(), 1u64);
    while power.sign() != Sign::NoSign {
        sextant_resources::checkpoint();
        power = (&power * &square) >> bits;
        n += 2;
        sum += &power / n;
        // Stop at -1: the shift rounds toward negative infinity, so a negative term would never reach zero.
        if power == BigInt::from(-1) {
            break;
        }
    }
    sum * 2
}

/// Computes the natural logarithm of 2.
fn ln_2(bits: u64) -> BigInt {
    // This precision is computed once. It suffices for results of about 250 digits.
    const KEPT_BITS: u64 = 1024;
    static KEPT: OnceLock<BigInt> = OnceLock::new();
    let computed = |bits: u64| twice_artanh(&((BigInt::from(1) << bits) / 3), bits);
    match KEPT_BITS.checked_sub(bits) {
        Some(extra) => KEPT.get_or_init(|| computed(KEPT_BITS)) >> extra,
        None => computed(bits),
    }
}

/// Computes the natural logarithm of `n / d`. Both must be positive.
pub(super) fn ln(n: &BigInt, d: &BigInt, bits: u64) -> BigInt {
    // Write the quotient as 2^shift times a factor between 2/3 and 4/3, where the series converges quickly.
    let mut shift = n.bits() as i64 - d.bits() as i64;
    let scaled = |shift: i64| -> BigInt {
        let up = bits as i64 - shift;
        if up >= 0 { (n << up as u64) / d } else { n / (d << up.unsigned_abs()) }
    };
    let one = BigInt::from(1) << bits;
    let mut near_one = scaled(shift);
    if &near_one * 3 > &one * 4 {
        shift += 1;
        near_one = scaled(shift);
    } else if &near_one * 3 < &one * 2 {
        shift -= 1;
        near_one = scaled(shift);
    }
    let z = ((&near_one - &one) << bits) / (&near_one + &one);
    twice_artanh(&z, bits) + ln_2(bits) * shift
}

/// Computes e^x as a fixed-point mantissa between about 0.7 and 1.5, and a binary exponent.
pub(super) fn exp(x: &BigInt, bits: u64) -> (BigInt, i64) {
    const HALVINGS: u64 = 8;
    let ln_2 = ln_2(bits);
    let half: BigInt = &ln_2 >> 1u32;
    let sum: BigInt = x + half;
    let mut shift = &sum / &ln_2;
    if sum.sign() == Sign::Minus {
        shift -= 1;
    }
    let rest: BigInt = (x - &shift * &ln_2) >> HALVINGS;
    let one = BigInt::from(1) << bits;
    let (mut term, mut sum, mut n) = (one.clone(), one, 0u64);
    loop {
        sextant_resources::checkpoint();
        n += 1;
        term = ((&term * &rest) >> bits) / n;
        if term.magnitude().bits() <= 1 {
            break;
        }
        sum += &term;
    }
    for _ in 0..HALVINGS {
        sum = (&sum * &sum) >> bits;
    }
    (sum, i64::try_from(shift).unwrap_or(0))
}
