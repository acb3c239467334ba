use proptest::prelude::*;

use super::*;

fn n(s: &str) -> Numeric {
    Numeric::parse(s).unwrap()
}

#[test]
fn a_float_keeps_fifteen_digits() {
    for exponent in -6..17 {
        let power = 10f64.powi(exponent);
        for f in [power, power.next_down(), power.next_up(), power / 3.0, -power / 7.0, power * 2.5] {
            assert_eq!(Numeric::from_f64(f).unwrap(), n(&format!("{f:.14e}")).trim_scale(), "{f}");
        }
    }
    assert_eq!(Numeric::from_f64(1e13 + 0.25).unwrap(), n("10000000000000.2"));
    assert_eq!(Numeric::from_f64(1e13 + 0.75).unwrap(), n("10000000000000.8"));
}

#[test]
fn text_keeps_its_scale() {
    for s in ["0", "1.50", "-0.001", "12345678901234567890.12", "0.00"] {
        assert_eq!(n(s).to_string(), s);
    }
    assert_eq!(n("1.5e3").to_string(), "1500");
    assert_eq!(n("1e-3").to_string(), "0.001");
    assert_eq!(n(" +.5 ").to_string(), "0.5");
    assert!(Numeric::parse("1.2.3").is_err());
    assert!(Numeric::parse("").is_err());
    assert_eq!(Numeric::parse("1e2000000000").unwrap_err().sqlstate, sqlstate::NUMERIC_OUT_OF_RANGE);
}

#[test]
fn quotients_have_the_scale_that_postgresql_shows() {
    assert_eq!(n("10").div(&n("3")).unwrap().to_string(), "3.3333333333333333");
    assert_eq!(n("1").div(&n("3")).unwrap().to_string(), "0.33333333333333333333");
    assert_eq!(n("6").div(&n("2")).unwrap().to_string(), "3.0000000000000000");
    assert_eq!(n("100000").div(&n("3")).unwrap().to_string(), "33333.333333333333");
    assert_eq!(n("1").div(&n("0")).unwrap_err().sqlstate, sqlstate::DIVISION_BY_ZERO);
}

#[test]
fn halves_round_away_from_zero() {
    assert_eq!(n("2.5").round(0).to_string(), "3");
    assert_eq!(n("-2.5").round(0).to_string(), "-3");
    assert_eq!(n("1.005").round(2).to_string(), "1.01");
    assert_eq!(n("1234").round(-2).to_string(), "1200");
    assert_eq!(n("-1.5").floor().to_string(), "-2");
    assert_eq!(n("1.5").ceil().to_string(), "2");
    assert!(n("99.995").apply_typmod(4, 2).is_err());
    assert_eq!(n("9.995").apply_typmod(4, 2).unwrap().to_string(), "10.00");
}

#[test]
fn digits_come_back() {
    for s in ["1", "10000", "0.0001", "12345.678", "100000000", "0.00000012", "-7.10"] {
        let v = n(s);
        let d = v.digits();
        let back = Numeric::from_digits(v.is_negative(), d.weight, &d.groups, v.scale());
        assert_eq!(back, v, "{s}");
    }
}

#[test]
fn order_ignores_the_scale() {
    assert_eq!(n("1.0").compare(&n("1.000")), Ordering::Equal);
    assert_eq!(n("-1").compare(&n("0.5")), Ordering::Less);
    assert_eq!(Numeric::NAN.compare(&n("1e100")), Ordering::Greater);
}

#[test]
fn floats_become_fifteen_digits() {
    assert_eq!(Numeric::from_f64(0.1).unwrap().to_string(), "0.1");
    assert_eq!(Numeric::from_f64(1e20).unwrap().to_string(), "100000000000000000000");
}

proptest::proptest! {
    #[test]
    fn a_number_converts_to_the_same_float_as_its_text(digits in i64::MIN..i64::MAX, shift in 0..64u32, scale in 0..25u32) {
        let number = Numeric::from_parts(i128::from(digits >> shift), scale);
        let parsed: f64 = number.to_string().parse().unwrap();
        proptest::prop_assert_eq!(number.to_f64().to_bits(), parsed.to_bits());
    }
}

/// Generates inline numbers of every length, and favours those at which a result overflows or rounds.
fn small_numbers() -> impl Strategy<Value = Numeric> {
    let unscaled = prop_oneof![
        6 => (any::<i128>(), 0..128u32).prop_map(|(n, cut)| n >> cut),
        3 => (-10..=10i128, 0..38u32, -1..=1i128).prop_map(|(n, zeros, off)| n * 10i128.pow(zeros) + off),
        1 => prop::sample::select(vec![i128::MIN, i128::MAX, i128::from(i64::MIN), -1, 0]),
    ];
    let scale = prop_oneof![4 => 0..5u32, 4 => 0..45u32, 1 => 990..1010u32];
    (unscaled, scale).prop_map(|(unscaled, scale)| Numeric::from_parts(unscaled, scale))
}

/// Returns the same number in the form that makes operations use big integers. Zero has no such form.
fn as_big(number: &Numeric) -> Numeric {
    match number.parts().filter(|_| !number.is_zero()) {
        Some((unscaled, scale)) => Numeric(Repr::Big { unscaled: Arc::new(unscaled.into_owned()), scale }),
        None => number.clone(),
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(10_000))]

    #[test]
    fn small_and_big_arithmetic_agree(a in small_numbers(), b in small_numbers()) {
        let results = |a: &Numeric, b: &Numeric| {
            (a.add(b), a.sub(b), a.mul(b), a.div(b), a.div_trunc(b), a.rem(b), a.compare(b))
        };
        prop_assert_eq!(results(&a, &b), results(&as_big(&a), &as_big(&b)));
    }

    #[test]
    fn small_and_big_rounding_agree(a in small_numbers(), places in -45..45i16, precision in 1..45u16) {
        let results = |a: &Numeric| {
            let rounded = (a.round(places.into()), a.trunc(places.into()), a.floor(), a.ceil(), a.to_i64());
            (rounded, a.neg(), a.clone().trim_scale(), a.has_more_digits_than(precision.into()))
        };
        prop_assert_eq!(results(&a), results(&as_big(&a)));
    }

    #[test]
    fn small_and_big_encodings_agree(a in small_numbers(), exponent in 0..45u32) {
        let forms = |a: &Numeric| {
            let (mut stored, mut key) = (Vec::<u8>::new(), Vec::new());
            crate::binary::encode_numeric(a, &mut stored);
            crate::key::encode_numeric(a, &mut key);
            (stored, key, a.to_string(), a.memory())
        };
        prop_assert_eq!(forms(&a), forms(&as_big(&a)));
        prop_assert_eq!(crate::binary::decode_numeric(&forms(&a).0, crate::SqlType::NUMERIC), Ok(a.clone()));
        prop_assert_eq!(n(&a.to_string()), a.clone());
        let product = as_big(&a).mul(&Numeric::finite(pow10(exponent), 0)).unwrap();
        let text = format!("{a}e{exponent}");
        prop_assert_eq!(n(&text), product.round(a.scale().saturating_sub(exponent) as i32));
    }
}
