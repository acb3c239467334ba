//! What a search asks of bounds: whether they may contain a match, and how near a value in them can be.

use super::bounds::{BOX, BoundsRef, INTERVAL, SIGNATURE, truncated};
use super::signatures::has_key;
use crate::inverted::KeyCondition;

/// The factor that keeps a computed distance below the operator's, which rounds differently.
const ROUNDING: f64 = 1.0 - 1e-6;

/// A condition that holds for all bounds that contain a matching value.
#[derive(Debug, Clone)]
pub enum BoundsTest {
    Always,
    /// The bounds contain an empty range.
    HasEmpty,
    /// The low end is at most the first, and the high end at least the second.
    Interval(Option<Vec<u8>>, Option<Vec<u8>>),
    /// In each dimension, the low end is at most the first number, and the high end at least the second.
    Box(Vec<[f64; 2]>),
    /// The signature has these keys.
    Keys(KeyCondition),
    /// The distance is at most this number.
    Within(BoundsDistance, f64),
    Any(Vec<BoundsTest>),
}

/// How the gaps in several dimensions add up to a distance.
#[derive(Debug, Clone, Copy)]
pub enum Norm {
    Euclidean,
    Taxicab,
    Chebyshev,
}

/// A lower bound of an operator's results for all values within bounds.
#[derive(Debug, Clone)]
pub enum BoundsDistance {
    /// The distance from a box with these low and high coordinates.
    Box(Vec<[f64; 2]>, Norm),
    /// Any coordinate in one dimension.
    Coordinate { dimension: usize, is_negated: bool },
    /// One minus the similarity to a text with these trigrams: to the whole value, or to a part of it.
    Trigrams { keys: Vec<u64>, is_to_whole: bool },
}

impl BoundsTest {
    pub(crate) fn interval(low_at_most: Option<&[u8]>, high_at_least: Option<&[u8]>) -> BoundsTest {
        BoundsTest::Interval(low_at_most.map(truncated), high_at_least.map(truncated))
    }

    #[must_use]
    pub fn passes(&self, bounds: BoundsRef<'_>) -> bool {
        bounds.has_unknown()
            || match self {
                BoundsTest::Always => true,
                BoundsTest::HasEmpty => bounds.has_empty(),
                BoundsTest::Interval(low, high) => {
                    bounds.kind() == INTERVAL
                        && high.as_deref().is_none_or(|high| bounds.high >= high)
                        && low.as_deref().is_none_or(|low| bounds.low <= low)
                }
                // A limit that is NaN excludes nothing.
                BoundsTest::Box(limits) => {
                    bounds.kind() == BOX
                        && !bounds
                            .extents()
                            .zip(limits)
                            .any(|([low, high], limit)| low > limit[0] || high < limit[1])
                }
                BoundsTest::Keys(keys) => {
                    bounds.kind() == SIGNATURE && keys.fits(&|key| has_key(bounds.low, key))
                }
                BoundsTest::Within(distance, limit) => distance.to(bounds) <= *limit,
                BoundsTest::Any(tests) => tests.iter().any(|test| test.passes(bounds)),
            }
    }
}

impl BoundsDistance {
    /// Returns the lower bound, which is infinite for NULL and never NaN.
    #[must_use]
    pub fn to(&self, bounds: BoundsRef<'_>) -> f64 {
        match self {
            _ if bounds.has_unknown() => f64::NEG_INFINITY,
            _ if bounds.kind() == 0 => f64::INFINITY,
            BoundsDistance::Box(extents, norm) => {
                let gaps =
                    bounds.extents().zip(extents).map(|(a, b)| (b[0] - a[1]).max(a[0] - b[1]).max(0.0));
                let distance = match norm {
                    Norm::Euclidean => gaps.map(|gap| gap * gap).sum::<f64>().min(f64::MAX).sqrt(),
                    Norm::Taxicab => gaps.sum(),
                    Norm::Chebyshev => gaps.fold(0.0, f64::max),
                };
                distance * ROUNDING
            }
            BoundsDistance::Coordinate { dimension, is_negated } => bounds
                .extents()
                .nth(*dimension)
                .map_or(f64::NEG_INFINITY, |[low, high]| if *is_negated { -high } else { low }),
            BoundsDistance::Trigrams { keys, is_to_whole } => {
                let shared = keys.iter().filter(|key| has_key(bounds.low, **key)).count();
                let own =
                    bounds.high.first_chunk().map_or(0, |count| usize::from(u16::from_be_bytes(*count)));
                let all = keys.len() + if *is_to_whole { own.saturating_sub(shared) } else { 0 };
                ROUNDING - shared as f64 / all.max(1) as f64
            }
        }
    }
}
