//! Sums over the elements of two vectors, compiled for several instruction sets and chosen at run time.
//!
//! Invariant: every variant adds in the same order and without fused operations, so all machines compute the same bits.

/// The number of independent partial sums: enough to keep four AVX2 registers busy.
const LANES: usize = 32;

#[inline(always)]
fn sum<A: Copy, B: Copy>(a: &[A], b: &[B], term: impl Fn(A, B) -> f32) -> f32 {
    let len = a.len().min(b.len());
    let ((a_blocks, a_rest), (b_blocks, b_rest)) =
        (a[..len].as_chunks::<LANES>(), b[..len].as_chunks::<LANES>());
    let mut lanes = [0.0; LANES];
    for (a, b) in a_blocks.iter().zip(b_blocks) {
        for lane in 0..LANES {
            lanes[lane] += term(a[lane], b[lane]);
        }
    }
    a_rest.iter().zip(b_rest).fold(total(&lanes), |total, (a, b)| total + term(*a, *b))
}

/// Adds up the lanes. It is not inlined, because the compiler would then vectorize the loop in narrower registers.
#[inline(never)]
fn total(lanes: &[f32; LANES]) -> f32 {
    let eight: [f32; 8] =
        std::array::from_fn(|n| (lanes[n] + lanes[n + 8]) + (lanes[n + 16] + lanes[n + 24]));
    ((eight[0] + eight[4]) + (eight[2] + eight[6])) + ((eight[1] + eight[5]) + (eight[3] + eight[7]))
}

macro_rules! kernel {
    ($(#[$doc:meta])* $name:ident($($arg:ident: $ty:ty),*) -> $result:ty = $body:expr) => {
        $(#[$doc])*
        pub(super) fn $name($($arg: $ty),*) -> $result {
            #[cfg(target_arch = "x86_64")]
            if is_x86_feature_detected!("avx2") && is_x86_feature_detected!("popcnt") {
                #[target_feature(enable = "avx2,popcnt")]
                fn with_avx2($($arg: $ty),*) -> $result {
                    $body
                }
                // SAFETY: the processor has the features that the function is compiled for.
                return unsafe { with_avx2($($arg),*) };
            }
            $body
        }
    };
}

#[inline(always)]
fn square(difference: f32) -> f32 {
    difference * difference
}

#[inline(always)]
fn short(bytes: [u8; 2]) -> i32 {
    i16::from_le_bytes(bytes).into()
}

/// Indexing lets the compiler use the instruction that multiplies and adds pairs, which it may not find behind an iterator.
#[inline(always)]
fn sum_of_products(a: &[[u8; 2]], b: &[[u8; 2]]) -> i32 {
    let (len, mut sum, mut n) = (a.len().min(b.len()), 0_i32, 0);
    while n < len {
        sum = sum.wrapping_add(short(a[n]) * short(b[n]));
        n += 1;
    }
    sum
}

/// Counts the bits that `combine` sets.
#[inline(always)]
fn count_bits(a: &[u8], b: &[u8], combine: impl Fn(u64, u64) -> u64) -> u32 {
    let ((a_words, a_rest), (b_words, b_rest)) = (a.as_chunks(), b.as_chunks());
    let words =
        a_words.iter().zip(b_words).map(|(a, b)| combine(u64::from_le_bytes(*a), u64::from_le_bytes(*b)));
    let rest = a_rest.iter().zip(b_rest).map(|(a, b)| combine((*a).into(), (*b).into()));
    words.map(u64::count_ones).sum::<u32>() + rest.map(u64::count_ones).sum::<u32>()
}

kernel!(dot(a: &[f32], b: &[f32]) -> f32 = sum(a, b, |a, b| a * b));
kernel!(squared_l2(a: &[f32], b: &[f32]) -> f32 = sum(a, b, |a, b| square(a - b)));
kernel!(l1(a: &[f32], b: &[f32]) -> f32 = sum(a, b, |a, b| (a - b).abs()));

// In these, the second vector consists of little-endian floats.
kernel!(dot_floats(a: &[f32], b: &[[u8; 4]]) -> f32 = sum(a, b, |a, b| a * f32::from_le_bytes(b)));
kernel!(squared_l2_floats(a: &[f32], b: &[[u8; 4]]) -> f32 = sum(a, b, |a, b| square(a - f32::from_le_bytes(b))));
kernel!(l1_floats(a: &[f32], b: &[[u8; 4]]) -> f32 = sum(a, b, |a, b| (a - f32::from_le_bytes(b)).abs()));

// In these, both consist of little-endian 16-bit multiples of a scale, and their squared norms fit in 31 bits.
kernel!(dot_shorts(a: &[[u8; 2]], b: &[[u8; 2]]) -> i32 = sum_of_products(a, b));
kernel!(l1_shorts(a: &[[u8; 2]], b: &[[u8; 2]], scales: [f32; 2]) -> f32 =
    sum(a, b, |a, b| (short(a) as f32 * scales[0] - short(b) as f32 * scales[1]).abs()));

kernel!(differing_bits(a: &[u8], b: &[u8]) -> u32 = count_bits(a, b, |a, b| a ^ b));
kernel!(common_bits(a: &[u8], b: &[u8]) -> u32 = count_bits(a, b, |a, b| a & b));

/// Returns the Jaccard distance of two bit strings, which is 1 if they share no bit.
pub(super) fn jaccard(a: &[u8], b: &[u8]) -> f64 {
    match f64::from(common_bits(a, b)) {
        0.0 => 1.0,
        common => 1.0 - common / (common + f64::from(differing_bits(a, b))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_chosen_variant_has_the_bits_of_the_portable_one() {
        for len in [1, 31, 32, 33, 384, 1000] {
            let [a, b] =
                [0.37, 1.91].map(|step| (0..len).map(|n| (n as f32 * step).sin()).collect::<Vec<f32>>());
            assert_eq!(dot(&a, &b).to_bits(), sum(&a, &b, |a, b| a * b).to_bits());
            let exact: f64 = a.iter().zip(&b).map(|(a, b)| f64::from(a - b).powi(2)).sum();
            assert!((f64::from(squared_l2(&a, &b)) - exact).abs() <= exact * 1e-6);
        }
    }
}
