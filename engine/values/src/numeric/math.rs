//! Roots, powers and logarithms for numeric. Results are exact to the last displayed digit and have the same scale as in
//! PostgreSQL 15.

use num_bigint::{BigInt, Sign};

use super::{MIN_SIGNIFICANT, Numeric, Rounding, divide_rounded, overflow, pow10, series};
use crate::{SqlError, SqlResult, sqlstate};

/// The maximum scale of a result.
const MAX_RESULT_SCALE: i64 = 1000;
/// The argument magnitude at which exp() overflows, or underflows to zero.
const MAX_EXPONENT: f64 = 6000.0;
const LOG10_E: f64 = std::f64::consts::LOG10_E;

fn refused(code: &'static str, message: &str) -> SqlError {
    SqlError::new(code, message)
}

/// Chooses the scale for a result of about 10^weight: 16 significant digits, and no less than any argument's scale.
fn scale_for(weight: i64, arguments: &[&Numeric]) -> i64 {
    let scales = arguments.iter().map(|n| i64::from(n.scale()));
    scales.fold(MIN_SIGNIFICANT - weight, i64::max).clamp(0, MAX_RESULT_SCALE)
}

/// Returns the number of bits needed for `digits` decimal digits, plus guard bits for rounding errors.
fn bits_for(digits: i64) -> u64 {
    (digits.max(0) as u64 + 10) * 10 / 3 + 64
}

/// Converts a binary fixed-point number to a numeric with the given scale.
fn from_fixed(n: &BigInt, bits: u64, scale: i64) -> Numeric {
    let rounded = divide_rounded(&(n * pow10(scale as u32)), &(BigInt::from(1) << bits));
    Numeric::finite(rounded, scale as u32)
}

impl Numeric {
    fn is_one(&self) -> bool {
        self.compare(&Numeric::from(1i64)).is_eq()
    }

    fn is_integer(&self) -> bool {
        !self.is_infinite() && self.trunc(0).compare(self).is_eq()
    }

    /// Returns the sign as -1, 0 or 1, or NaN for NaN.
    #[must_use]
    pub fn signum(&self) -> Numeric {
        match (self.is_nan(), self.is_zero(), self.is_negative()) {
            (true, ..) => Numeric::NAN,
            (_, true, _) => Numeric::from(0i64),
            (.., negative) => Numeric::from(if negative { -1i64 } else { 1 }),
        }
    }

    /// Returns the quotient truncated to an integer, like SQL's `div`.
    pub fn div_trunc(&self, other: &Numeric) -> SqlResult<Numeric> {
        if !self.is_finite() || !other.is_finite() {
            return self.div(other);
        }
        other.refuse_zero()?;
        self.quotient(other, 0, Rounding::TowardZero).checked()
    }

    pub fn sqrt(&self) -> SqlResult<Numeric> {
        if self.is_negative() {
            return Err(refused("2201F", "cannot take square root of a negative number"));
        }
        let Some((unscaled, scale)) = self.parts() else { return Ok(self.clone()) };
        // Estimate the decimal weight of the root from the base-10000 weight of the argument.
        let weight = (self.leading().0 + 1) * 4 / 2 - 1;
        let result = scale_for(weight, &[self]);
        // Compute one extra digit so that the last digit is rounded correctly.
        let digits = result as u32 + 1;
        if let Some(root) = self.small().and_then(|small| small.sqrt(digits)) {
            return Ok(Numeric::from_small(root).round(result as i32));
        }
        let square = match i64::from(2 * digits) - i64::from(scale) {
            up @ 0.. => &*unscaled * pow10(up as u32),
            down => &*unscaled / pow10(down.unsigned_abs() as u32),
        };
        Ok(Numeric::finite(square.sqrt(), digits).round(result as i32))
    }

    /// Estimates the decimal exponent of the first digit of this number's natural logarithm.
    fn ln_weight(&self) -> i64 {
        let (Some((unscaled, _)), false) = (self.parts(), self.is_negative()) else { return 0 };
        let tenth = |n: i64| Numeric::finite(BigInt::from(n), 1);
        if self.compare(&tenth(9)).is_ge() && self.compare(&tenth(11)).is_le() {
            // Near 1, ln(x) is approximately x - 1.
            let distance = self.sub(&Numeric::from(1i64));
            let digits = distance.digits();
            return digits
                .groups
                .first()
                .map_or(0, |first| i64::from(digits.weight) * 4 + f64::from(*first).log10() as i64);
        }
        if unscaled.sign() == Sign::NoSign {
            return 0;
        }
        self.ln_estimate().abs().log10() as i64
    }

    /// Estimates the natural logarithm to a few digits, for a value of any magnitude.
    fn ln_estimate(&self) -> f64 {
        let digits = self.digits();
        let head = digits.groups.iter().take(4);
        let first = head.fold(0.0, |n, group| n * 10_000.0 + f64::from(*group));
        let taken = digits.groups.len().min(4) as i64;
        first.ln() + (i64::from(digits.weight) + 1 - taken) as f64 * 4.0 * std::f64::consts::LN_10
    }

    fn check_ln(&self) -> SqlResult<()> {
        match (self.is_zero(), self.is_negative()) {
            (true, _) => Err(refused("2201E", "cannot take logarithm of zero")),
            (_, true) => Err(refused("2201E", "cannot take logarithm of a negative number")),
            _ => Ok(()),
        }
    }

    fn ln_fixed(&self, bits: u64) -> BigInt {
        let (unscaled, scale) =
            self.parts().map_or((BigInt::from(1), 0), |(n, scale)| (n.into_owned(), scale));
        series::ln(&unscaled, &pow10(scale), bits)
    }

    /// Returns the natural logarithm.
    pub fn ln(&self) -> SqlResult<Numeric> {
        self.check_ln()?;
        if !self.is_finite() {
            return Ok(self.clone());
        }
        let scale = scale_for(self.ln_weight(), &[self]);
        let bits = bits_for(scale);
        Ok(from_fixed(&self.ln_fixed(bits), bits, scale))
    }

    /// Returns the logarithm to the given base.
    pub fn log(&self, base: &Numeric) -> SqlResult<Numeric> {
        if self.is_nan() || base.is_nan() {
            return Ok(Numeric::NAN);
        }
        base.check_ln()?;
        self.check_ln()?;
        match (base.is_infinite(), self.is_infinite()) {
            (true, true) => return Ok(Numeric::NAN),
            (true, false) => return Ok(Numeric::from(0i64)),
            (false, true) => return Ok(Numeric::INFINITY),
            (false, false) => {}
        }
        let (of_base, of_number) = (base.ln_weight(), self.ln_weight());
        let scale = scale_for(of_number - of_base, &[self, base]);
        let bits = bits_for(scale + 2 * of_base.abs() + of_number.abs());
        let (number, base) = (self.ln_fixed(bits), base.ln_fixed(bits));
        if base.sign() == Sign::NoSign {
            return Err(SqlError::division_by_zero());
        }
        Ok(Numeric::finite(divide_rounded(&(number * pow10(scale as u32)), &base), scale as u32))
    }

    /// Returns e raised to a binary fixed-point exponent.
    fn exp_fixed(x: &BigInt, bits: u64, scale: i64) -> SqlResult<Numeric> {
        let (mantissa, shift) = series::exp(x, bits);
        let scaled = mantissa * pow10(scale as u32);
        let unscaled = match bits as i64 - shift {
            down @ 0.. => divide_rounded(&scaled, &(BigInt::from(1) << down as u64)),
            up => scaled << up.unsigned_abs(),
        };
        Numeric::finite(unscaled, scale as u32).checked()
    }

    /// Returns e raised to this number.
    pub fn exp(&self) -> SqlResult<Numeric> {
        let Some((unscaled, numerator_scale)) = self.parts() else {
            return Ok(if self.is_negative() { Numeric::from(0i64) } else { self.clone() });
        };
        let estimate = self.to_f64();
        let weight = (estimate * LOG10_E).clamp(-2000.0, 2000.0) as i64;
        let scale = scale_for(weight, &[self]);
        if estimate.abs() >= MAX_EXPONENT {
            return if estimate > 0.0 {
                Err(overflow())
            } else {
                Ok(Numeric::finite(BigInt::from(0), scale as u32))
            };
        }
        let bits = bits_for(scale + (estimate * LOG10_E).max(0.0) as i64);
        let x = (&*unscaled << bits) / pow10(numerator_scale);
        Numeric::exp_fixed(&x, bits, scale)
    }

    /// Raises this number to the power `exponent`.
    pub fn power(&self, exponent: &Numeric) -> SqlResult<Numeric> {
        let (Some(_), Some((_, exponent_scale))) = (self.parts(), exponent.parts()) else {
            return self.power_of_infinity(exponent);
        };
        if self.is_zero() && exponent.is_negative() {
            return Err(refused("2201F", "zero raised to a negative power is undefined"));
        }
        let whole = exponent.is_integer();
        if self.is_negative() && !whole {
            let message = "a negative number raised to a non-integer power yields a complex result";
            return Err(refused("2201F", message));
        }
        if let Some(n) = exponent.to_i64().filter(|_| whole).and_then(|n| i32::try_from(n).ok()) {
            return self.power_of_integer(n);
        }
        if self.is_zero() {
            return Ok(Numeric::finite(BigInt::from(0), MIN_SIGNIFICANT as u32));
        }
        let magnitude = self.abs();
        let over_one = magnitude.sub(&Numeric::from(1i64));
        let is_odd = || !exponent.rem(&Numeric::from(2i64)).is_ok_and(|rest| rest.is_zero());
        let signed = |power: Numeric| if self.is_negative() && is_odd() { power.neg() } else { power };
        if over_one.is_zero() {
            return Ok(signed(Numeric::from(1i64).round(scale_for(0, &[exponent]) as i32)));
        }
        // A double cannot distinguish the base from 1 here, so approximate ln(x) by x - 1.
        let estimate = match over_one.to_f64() {
            near if near.abs() < 1e-10 => over_one.mul(exponent)?.to_f64(),
            _ => magnitude.ln_estimate() * exponent.to_f64(),
        };
        if estimate.abs() > MAX_EXPONENT * 1.003 {
            return if estimate > 0.0 {
                Err(overflow())
            } else {
                Ok(Numeric::finite(BigInt::from(0), MAX_RESULT_SCALE as u32))
            };
        }
        let scale = scale_for((estimate * LOG10_E) as i64, &[self, exponent]);
        let (unscaled, _) = exponent.parts().ok_or_else(overflow)?;
        let digits = (unscaled.bits() as i64 * 3 / 10 - i64::from(exponent.scale())).max(0);
        let bits = bits_for(scale + (estimate * LOG10_E).max(0.0) as i64 + digits);
        let x = magnitude.ln_fixed(bits) * &*unscaled / pow10(exponent_scale);
        Numeric::exp_fixed(&x, bits, scale).map(signed)
    }

    fn power_of_integer(&self, exponent: i32) -> SqlResult<Numeric> {
        let scale = scale_for(0, &[self]) as i32;
        let rounded = |n: Numeric| n.round(scale);
        match exponent {
            0 => return Ok(rounded(Numeric::from(1i64))),
            1 => return Ok(rounded(self.clone())),
            2 => return self.mul(self).map(rounded),
            _ => {}
        }
        let Some((unscaled, base_scale)) = self.parts().filter(|_| !self.is_zero()) else {
            return Ok(rounded(Numeric::from(0i64)));
        };
        let weight = f64::from(exponent) * self.abs().ln_estimate() * LOG10_E;
        if weight > 4.0 * 32_769.0 {
            return Err(overflow());
        }
        if weight + 1.0 < -f64::from(scale) {
            return Ok(rounded(Numeric::from(0i64)));
        }
        let n = exponent.unsigned_abs();
        // Intermediate products need only as many digits as the result shows, plus guard digits.
        let keep = weight.abs() as i64 + i64::from(scale) + 20;
        let (mut base, mut base_scale) = (unscaled.into_owned(), i64::from(base_scale));
        let (mut power, mut power_scale) = (BigInt::from(1), 0i64);
        let shorten = |n: &mut BigInt, scale: &mut i64| {
            let digits = (n.bits() as i64) * 3 / 10;
            // A division costs more than multiplying a few more words.
            if digits > keep + 100 {
                let drop = digits - keep;
                *n /= pow10(drop as u32);
                *scale -= drop;
            }
        };
        let mut rest = n;
        loop {
            if rest & 1 == 1 {
                power *= &base;
                power_scale += base_scale;
                shorten(&mut power, &mut power_scale);
            }
            rest >>= 1;
            if rest == 0 {
                break;
            }
            base = &base * &base;
            base_scale *= 2;
            shorten(&mut base, &mut base_scale);
        }
        let wanted = i64::from(scale);
        let of_ten = |n: i64| pow10(n.unsigned_abs() as u32);
        let unscaled = if exponent > 0 {
            match wanted - power_scale {
                up @ 0.. => power * of_ten(up),
                down => divide_rounded(&power, &of_ten(down)),
            }
        } else {
            match wanted + power_scale {
                up @ 0.. => divide_rounded(&of_ten(up), &power),
                down => divide_rounded(&BigInt::from(1), &(power * of_ten(down))),
            }
        };
        Numeric::finite(unscaled, scale as u32).checked()
    }

    /// Computes a power in which an operand is NaN or infinite, following POSIX pow().
    fn power_of_infinity(&self, exponent: &Numeric) -> SqlResult<Numeric> {
        let (zero, one) = (Numeric::from(0i64), Numeric::from(1i64));
        if self.is_nan() || exponent.is_nan() {
            // 1 raised to any power, and anything raised to 0, is 1 even if the other operand is NaN.
            let known = (self.is_one() && !self.is_nan()) || exponent.is_zero();
            return Ok(if known { one } else { Numeric::NAN });
        }
        if self.is_zero() && exponent.is_negative() {
            return Err(refused("2201F", "zero raised to a negative power is undefined"));
        }
        if self.is_negative() && !exponent.is_infinite() && !exponent.is_integer() {
            let message = "a negative number raised to a non-integer power yields a complex result";
            return Err(refused("2201F", message));
        }
        if self.is_one() || exponent.is_zero() {
            return Ok(one);
        }
        if exponent.is_infinite() {
            let size = self.abs().compare(&one);
            return Ok(match (size.is_eq(), size.is_gt() != exponent.is_negative()) {
                (true, _) => one,
                (_, true) => Numeric::INFINITY,
                _ => zero,
            });
        }
        if exponent.is_negative() {
            return Ok(zero);
        }
        let is_odd = !exponent.rem(&Numeric::from(2i64))?.is_zero();
        Ok(if self.is_negative() && is_odd { Numeric::MINUS_INFINITY } else { Numeric::INFINITY })
    }

    /// Returns the smallest scale that represents the value exactly, or `None` for NaN and infinity.
    #[must_use]
    pub fn min_scale(&self) -> Option<u32> {
        self.is_finite().then(|| self.clone().trim_scale().scale())
    }

    /// Returns the greatest common divisor.
    #[must_use]
    pub fn gcd(&self, other: &Numeric) -> Numeric {
        self.aligned(other, |a, b| {
            let (mut a, mut b) = (a.magnitude().clone(), b.magnitude().clone());
            while b.bits() != 0 {
                sextant_resources::checkpoint();
                (a, b) = (b.clone(), a % b);
            }
            BigInt::from(a)
        })
    }

    /// Returns the least common multiple.
    pub fn lcm(&self, other: &Numeric) -> SqlResult<Numeric> {
        if !self.is_finite() || !other.is_finite() {
            return Ok(Numeric::NAN);
        }
        if self.is_zero() || other.is_zero() {
            return Ok(Numeric::finite(BigInt::from(0), self.scale().max(other.scale())));
        }
        let multiple = self.div_trunc(&self.gcd(other))?.mul(other)?.abs();
        Ok(multiple.round(self.scale().max(other.scale()) as i32))
    }

    pub fn factorial(n: i64) -> SqlResult<Numeric> {
        if n < 0 {
            let message = "factorial of a negative number is undefined";
            return Err(refused(sqlstate::NUMERIC_OUT_OF_RANGE, message));
        }
        if n > 32_177 {
            return Err(overflow());
        }
        let times = |product: BigInt, n: i64| {
            sextant_resources::checkpoint_after(product.bits() as usize / 8);
            product * n
        };
        Ok(Numeric::finite((2..=n).fold(BigInt::from(1), times), 0))
    }
}
