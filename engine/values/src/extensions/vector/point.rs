//! Vectors as indexes store and compare them.
//!
//! A stored point is a format byte, a scale (f32), an error (f32), a squared norm (u32) and the elements, all little-endian. Long vectors are
//! rounded to 16-bit multiples of the scale, which halves the bytes that a search reads and makes their products exact integers.
//! For the cosine distance, a vector is normalized first.
//!
//! Invariant: [`Point::distance`] is never greater than the result of the SQL operator, and differs from it by little. A scan computes
//! the exact distance from the row.

use super::dense::Vector;
use super::functions::norm_of;
use super::kernels;
use super::sparse::{SparseVector, sum_over_union};
use crate::Datum;

const FLOATS: u8 = 1;
const SHORTS: u8 = 2;
const SPARSE: u8 = 3;
const BITS: u8 = 4;
const HEADER_BYTES: usize = 13;

/// Vectors up to this length are stored exactly. Their dimensions often have very different magnitudes.
const EXACT_DIMENSIONS_MAX: usize = 64;
/// The norm of a rounded vector, in multiples of its scale. With the rounding of 4,000 elements, its square still fits in 31 bits.
const ROUNDED_NORM: f64 = 46_000.0;
/// The allowance for the relative rounding error of a sum of floats.
const ROUNDING: f32 = 2e-5;

/// A distance function.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Metric {
    L2,
    InnerProduct,
    Cosine,
    L1,
    Hamming,
    Jaccard,
}

impl Metric {
    /// Returns the symbol of the operator.
    #[must_use]
    pub fn operator(self) -> &'static str {
        match self {
            Metric::L2 => "<->",
            Metric::InnerProduct => "<#>",
            Metric::Cosine => "<=>",
            Metric::L1 => "<+>",
            Metric::Hamming => "<~>",
            Metric::Jaccard => "<%>",
        }
    }
}

/// The fields of a stored point before its elements.
#[derive(Debug, Clone, Copy)]
struct Header {
    format: u8,
    scale: f32,
    /// An upper bound of the Euclidean distance from the stored vector to the exact one.
    error: f32,
    /// The sum of the squared multiples of a rounded vector.
    squared_norm: u32,
}

impl Header {
    /// Splits a stored point into its header and elements.
    #[inline]
    fn split(stored: &[u8]) -> Option<(Header, &[u8])> {
        let (header, elements) = stored.split_first_chunk::<HEADER_BYTES>()?;
        let [scale, error, squared_norm] =
            [0, 1, 2].map(|n| u32::from_le_bytes(header[1..].as_chunks().0[n]));
        let (scale, error) = (f32::from_bits(scale), f32::from_bits(error));
        Some((Header { format: header[0], scale, error, squared_norm }, elements))
    }

    fn rounded_norm(self) -> f64 {
        f64::from(self.squared_norm).sqrt() * f64::from(self.scale)
    }
}

#[derive(Debug, Clone)]
enum Elements {
    Floats(Vec<f32>),
    /// Little-endian multiples of the scale.
    Shorts(Vec<[u8; 2]>),
    Sparse(Vec<(u32, f32)>),
    Bits(Vec<u8>),
}

/// A vector that is prepared for computing its distances to stored points.
#[derive(Debug, Clone)]
pub struct Point {
    header: Header,
    elements: Elements,
    metric: Metric,
    /// The Euclidean norm of the elements.
    norm: f32,
}

fn sparse_elements(bytes: &[u8]) -> impl Iterator<Item = (u32, f32)> {
    let pair = |bytes: &[u8; 8]| u64::from_le_bytes(*bytes);
    bytes.as_chunks().0.iter().map(pair).map(|pair| (pair as u32, f32::from_bits((pair >> 32) as u32)))
}

/// Rounds a vector with the given norm to multiples of a scale.
fn round(exact: &[f32], norm: f64) -> (Header, Elements) {
    let largest = exact.iter().fold(0.0_f32, |largest, element| largest.max(element.abs()));
    let scale = ((norm / ROUNDED_NORM) as f32).max(largest / f32::from(i16::MAX - 1)).max(f32::MIN_POSITIVE);
    let multiple = |element: &f32| (element / scale + 0.5_f32.copysign(*element)) as i16;
    let multiples: Vec<[u8; 2]> = exact.iter().map(|element| multiple(element).to_le_bytes()).collect();
    let off_by = |(exact, multiple): (&f32, &[u8; 2])| {
        (f64::from(*exact) - f64::from(i16::from_le_bytes(*multiple)) * f64::from(scale)) as f32
    };
    let error = norm_of(exact.iter().zip(&multiples).map(off_by)) as f32;
    let squared_norm = kernels::dot_shorts(&multiples, &multiples).cast_unsigned();
    (Header { format: SHORTS, scale, error, squared_norm }, Elements::Shorts(multiples))
}

impl Elements {
    fn norm(&self) -> f64 {
        match self {
            Elements::Floats(elements) => norm_of(elements.iter().copied()),
            Elements::Sparse(elements) => norm_of(elements.iter().map(|(_, value)| *value)),
            Elements::Shorts(_) | Elements::Bits(_) => 0.0,
        }
    }

    /// Scales exact elements to the length 1. Returns `None` for the zero vector.
    fn normalized(mut self) -> Option<Elements> {
        let norm = Some(self.norm()).filter(|norm| *norm > 0.0)?;
        let scale = |element: &mut f32| *element = (f64::from(*element) / norm) as f32;
        match &mut self {
            Elements::Floats(elements) => elements.iter_mut().for_each(scale),
            Elements::Sparse(elements) => elements.iter_mut().for_each(|(_, value)| scale(value)),
            Elements::Shorts(_) | Elements::Bits(_) => {}
        }
        Some(self)
    }
}

impl Point {
    /// Prepares exact elements, rounding those of a long vector.
    fn new(elements: Elements, metric: Metric) -> Point {
        let (norm, exact) =
            (elements.norm(), |format| Header { format, scale: 1.0, error: 0.0, squared_norm: 0 });
        let (mut header, elements) = match &elements {
            Elements::Floats(exact) if exact.len() > EXACT_DIMENSIONS_MAX => round(exact, norm),
            Elements::Sparse(_) => (exact(SPARSE), elements),
            Elements::Bits(_) => (exact(BITS), elements),
            Elements::Floats(_) | Elements::Shorts(_) => (exact(FLOATS), elements),
        };
        if matches!(metric, Metric::InnerProduct | Metric::Cosine) {
            header.error += ROUNDING * norm as f32;
        }
        Point::with_header(header, elements, metric)
    }

    fn with_header(header: Header, elements: Elements, metric: Metric) -> Point {
        let norm = if header.format == SHORTS { header.rounded_norm() } else { elements.norm() };
        Point { header, elements, metric, norm: norm as f32 }
    }

    /// Prepares a value. Returns `None` if it has no distance to any other: NULL, or the zero vector for the cosine distance.
    #[must_use]
    pub fn from_value(value: &Datum, metric: Metric) -> Option<Point> {
        let elements = match (value, value.downcast::<Vector>()) {
            (Datum::Bits(bits), _) => Elements::Bits(bits.bytes().to_vec()),
            (_, Some(vector)) => Elements::Floats(vector.elements.clone()),
            _ => Elements::Sparse(value.downcast::<SparseVector>()?.elements.clone()),
        };
        Some(Point::new(if metric == Metric::Cosine { elements.normalized()? } else { elements }, metric))
    }

    /// Decodes what [`Point::to_stored`] returned.
    #[must_use]
    pub fn from_stored(stored: &[u8], metric: Metric) -> Option<Point> {
        let (header, bytes) = Header::split(stored)?;
        let elements = match header.format {
            FLOATS => {
                Elements::Floats(bytes.as_chunks().0.iter().map(|bytes| f32::from_le_bytes(*bytes)).collect())
            }
            SHORTS => Elements::Shorts(bytes.as_chunks().0.to_vec()),
            SPARSE => Elements::Sparse(sparse_elements(bytes).collect()),
            BITS => Elements::Bits(bytes.to_vec()),
            _ => return None,
        };
        Some(Point::with_header(header, elements, metric))
    }

    /// Returns the center of a cluster of dense or binary points, or `None` if there is none.
    #[must_use]
    pub fn center_of<'p>(points: impl Iterator<Item = &'p Point>, metric: Metric) -> Option<Point> {
        let (mut sums, mut count) = (Vec::<f64>::new(), 0.0);
        for point in points {
            let elements: Vec<f32> = match &point.elements {
                Elements::Floats(elements) => elements.clone(),
                Elements::Shorts(multiples) => multiples
                    .iter()
                    .map(|bytes| f32::from(i16::from_le_bytes(*bytes)) * point.header.scale)
                    .collect(),
                Elements::Bits(bytes) => {
                    bytes.iter().flat_map(|byte| (0..8).map(move |bit| f32::from(byte >> bit & 1))).collect()
                }
                Elements::Sparse(_) => return None,
            };
            sums.resize(elements.len(), 0.0);
            sums.iter_mut().zip(elements).for_each(|(sum, element)| *sum += f64::from(element));
            count += 1.0;
        }
        let means: Vec<f32> = sums.iter().map(|sum| (sum / count) as f32).collect();
        let majority = |eight: &[f32]| eight.iter().rfold(0, |byte, mean| byte << 1 | u8::from(*mean > 0.5));
        let elements = match metric {
            _ if means.is_empty() => return None,
            Metric::Hamming | Metric::Jaccard => Elements::Bits(means.chunks(8).map(majority).collect()),
            // Without normalization, the longest center would have the greatest inner product with most points.
            Metric::Cosine | Metric::InnerProduct => Elements::Floats(means).normalized()?,
            Metric::L2 | Metric::L1 => Elements::Floats(means),
        };
        Some(Point::new(elements, metric))
    }

    /// Returns the length of [`Point::to_stored`].
    #[must_use]
    pub fn stored_len(&self) -> usize {
        HEADER_BYTES
            + match &self.elements {
                Elements::Floats(elements) => size_of_val(&elements[..]),
                Elements::Shorts(multiples) => size_of_val(&multiples[..]),
                Elements::Sparse(elements) => size_of_val(&elements[..]),
                Elements::Bits(bytes) => bytes.len(),
            }
    }

    #[must_use]
    pub fn to_stored(&self) -> Vec<u8> {
        let Header { format, scale, error, squared_norm } = self.header;
        let mut stored = Vec::with_capacity(self.stored_len());
        stored.push(format);
        stored.extend([scale.to_bits(), error.to_bits(), squared_norm].map(u32::to_le_bytes).as_flattened());
        match &self.elements {
            Elements::Floats(elements) => {
                stored.extend(elements.iter().flat_map(|element| element.to_le_bytes()))
            }
            Elements::Shorts(multiples) => stored.extend_from_slice(multiples.as_flattened()),
            Elements::Sparse(elements) => stored.extend(
                elements
                    .iter()
                    .flat_map(|(index, value)| [index.to_le_bytes(), value.to_le_bytes()])
                    .flatten(),
            ),
            Elements::Bits(bytes) => stored.extend_from_slice(bytes),
        }
        stored
    }

    /// Returns the sum from which the distance to a rounded vector follows.
    #[inline]
    fn sum_with_rounded(&self, own: &[[u8; 2]], other: Header, multiples: &[[u8; 2]]) -> f32 {
        if self.metric == Metric::L1 {
            return kernels::l1_shorts(own, multiples, [self.header.scale, other.scale]);
        }
        let [a, b] = [self.header.scale, other.scale].map(f64::from);
        let dot = a * b * f64::from(kernels::dot_shorts(own, multiples));
        match self.metric {
            Metric::L2 => {
                let norms =
                    a * a * f64::from(self.header.squared_norm) + b * b * f64::from(other.squared_norm);
                (norms * (1.0 - 4.0 * f64::EPSILON) - 2.0 * dot).max(0.0) as f32
            }
            _ => dot as f32,
        }
    }

    /// Returns a close lower bound of the distance to a stored point. It is never NaN.
    #[inline]
    #[must_use]
    pub fn distance(&self, stored: &[u8]) -> f32 {
        use Metric::{Hamming, L1, L2};
        let Some((other, bytes)) = Header::split(stored) else { return f32::INFINITY };
        let sum = match (&self.elements, self.metric) {
            (Elements::Shorts(own), _) => self.sum_with_rounded(own, other, bytes.as_chunks().0),
            (Elements::Floats(own), L2) => kernels::squared_l2_floats(own, bytes.as_chunks().0),
            (Elements::Floats(own), L1) => kernels::l1_floats(own, bytes.as_chunks().0),
            (Elements::Floats(own), _) => kernels::dot_floats(own, bytes.as_chunks().0),
            (Elements::Sparse(own), L2) => {
                sum_over_union(own, sparse_elements(bytes), |a, b| (a - b) * (a - b))
            }
            (Elements::Sparse(own), L1) => sum_over_union(own, sparse_elements(bytes), |a, b| (a - b).abs()),
            (Elements::Sparse(own), _) => sum_over_union(own, sparse_elements(bytes), |a, b| a * b),
            (Elements::Bits(own), Hamming) => return kernels::differing_bits(own, bytes) as f32,
            (Elements::Bits(own), _) => kernels::jaccard(own, bytes) as f32,
        };
        let (own_error, errors) = (self.header.error, self.header.error + other.error);
        let distance = match self.metric {
            L2 => sum.sqrt() * (1.0 - ROUNDING) - errors,
            Metric::Cosine => 1.0 - sum - errors * (1.0 + own_error),
            Metric::InnerProduct => {
                -sum - own_error * other.rounded_norm() as f32 - other.error * (self.norm + own_error)
            }
            _ => sum * (1.0 - ROUNDING) - errors * (bytes.len() as f32 / 2.0).sqrt(),
        };
        // `min` replaces the NaN of an overflow.
        distance.min(f32::INFINITY)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::calling::CallContext;
    use crate::{DataType, FormatContext, SqlType};

    fn exact(metric: Metric, a: &Datum, b: &Datum) -> f64 {
        let mut operators = super::super::EXTENSION.operator_functions();
        let (_, function) = operators.find(|(symbol, _)| *symbol == metric.operator()).unwrap();
        let cx = CallContext {
            formatting: FormatContext::default(),
            types: &[],
            result: SqlType::FLOAT8,
            declared: None,
        };
        crate::calling::args::float(&(function.run)(&cx, &[a.clone(), b.clone()]).unwrap())
    }

    proptest! {
        #[test]
        fn the_index_distance_is_a_close_lower_bound(pairs in prop::collection::vec((-50.0_f32..50.0, -50.0_f32..50.0), 1..400)) {
            let (a, b): (Vec<f32>, Vec<f32>) = pairs.into_iter().unzip();
            let [a, b] = [a, b].map(|elements| Vector::new(elements, SqlType::VECTOR).unwrap().into_datum());
            for metric in [Metric::L2, Metric::InnerProduct, Metric::Cosine, Metric::L1] {
                let (Some(query), Some(stored)) = (Point::from_value(&a, metric), Point::from_value(&b, metric)) else { continue };
                let (bound, exact) = (f64::from(query.distance(&stored.to_stored())), exact(metric, &a, &b));
                let scale = if metric == Metric::InnerProduct { f64::from(query.norm * stored.norm) } else { exact + 1.0 };
                prop_assert!(bound <= exact && exact - bound <= 1e-3 * scale, "{metric:?}: {bound} {exact}");
            }
        }
    }
}
