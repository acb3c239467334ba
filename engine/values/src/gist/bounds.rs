//! The bounds of one value or of a set of values.
//!
//! Stored bounds are a flag byte, the length and bytes of the low end and, unless it is the same, those of the high end. The bounds of
//! several columns are concatenated.

/// The kind of bounds, in the lowest bits of the flags. Bounds of no kind contain no value other than NULL or an empty one.
const KIND: u8 = 0b11;
/// The ends are byte strings, truncated to [`END_BYTES_MAX`].
pub(super) const INTERVAL: u8 = 1;
/// The ends have one little-endian double per dimension. Further dimensions are unbounded.
pub(super) const BOX: u8 = 2;
/// The low end has one bit per hashed key, and the high end is the least number of keys (u16, big-endian).
pub(super) const SIGNATURE: u8 = 3;
/// The set includes an empty range or array.
const HAS_EMPTY: u8 = 4;
/// The set includes a value that may satisfy any condition.
const HAS_UNKNOWN: u8 = 8;
const SAME_ENDS: u8 = 16;

const END_BYTES_MAX: usize = 64;
const DIMENSIONS_MAX: usize = 6;

/// The bounds of one value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bounds {
    flags: u8,
    low: Vec<u8>,
    high: Vec<u8>,
    /// Values of different groups are kept apart in the index, because one would widen the other's bounds.
    group: u8,
}

/// Stored bounds.
#[derive(Debug, Clone, Copy)]
pub struct BoundsRef<'b> {
    flags: u8,
    pub(super) low: &'b [u8],
    pub(super) high: &'b [u8],
}

/// Truncates an end of an interval. This preserves `<=`.
pub(super) fn truncated(end: &[u8]) -> Vec<u8> {
    end[..end.len().min(END_BYTES_MAX)].to_vec()
}

fn coordinates(end: &[u8]) -> impl Iterator<Item = f64> {
    end.as_chunks().0.iter().map(|bytes| f64::from_le_bytes(*bytes))
}

/// Maps a number to an integer with the same order.
fn ordered_bits(number: f64) -> u64 {
    let bits = (number + 0.0).to_bits();
    if bits >> 63 == 1 { !bits } else { bits | 1 << 63 }
}

impl Bounds {
    pub const NULL: Bounds = Bounds::with_flags(0);
    pub const EMPTY: Bounds = Bounds::with_flags(HAS_EMPTY);
    pub const UNKNOWN: Bounds = Bounds::with_flags(HAS_UNKNOWN);

    const fn with_flags(flags: u8) -> Bounds {
        Bounds { flags, low: Vec::new(), high: Vec::new(), group: 0 }
    }

    pub(crate) fn interval(low: &[u8], high: &[u8]) -> Bounds {
        Bounds { flags: INTERVAL, low: truncated(low), high: truncated(high), group: 0 }
    }

    /// Creates the bounds of a box, given its low and high coordinate in each dimension.
    pub(crate) fn of_box(extents: &[[f64; 2]]) -> Bounds {
        if extents.as_flattened().iter().any(|coordinate| coordinate.is_nan()) {
            return Bounds::UNKNOWN;
        }
        let end = |side: usize| {
            extents.iter().take(DIMENSIONS_MAX).flat_map(|extent| extent[side].to_le_bytes()).collect()
        };
        Bounds { flags: BOX, low: end(0), high: end(1), group: 0 }
    }

    pub(super) fn signature(bits: Vec<u8>, keys: usize) -> Bounds {
        let count = u16::try_from(keys).unwrap_or(u16::MAX);
        Bounds { flags: SIGNATURE, low: bits, high: count.to_be_bytes().to_vec(), group: 0 }
    }

    pub(super) fn in_group(self, group: u8) -> Bounds {
        Bounds { group, ..self }
    }

    fn as_ref(&self) -> BoundsRef<'_> {
        BoundsRef { flags: self.flags, low: &self.low, high: &self.high }
    }

    /// Appends the stored form.
    pub fn encode(&self, out: &mut Vec<u8>) {
        self.as_ref().encode(out);
    }

    /// Appends bytes by which similar values sort near each other. Boxes are in the Z-order of their centers.
    pub fn encode_position(&self, out: &mut Vec<u8>) {
        out.push(self.flags | self.group << 4);
        match self.flags & KIND {
            INTERVAL => out.extend(self.low.iter().copied().chain([0])),
            BOX => {
                let centers: Vec<u64> =
                    self.as_ref().extents().map(|[low, high]| ordered_bits(low / 2.0 + high / 2.0)).collect();
                if let [only] = centers[..] {
                    return out.extend_from_slice(&only.to_be_bytes());
                }
                // The sign, the exponent and 28 bits of the mantissa.
                let bits = (24..64)
                    .rev()
                    .flat_map(|bit| centers.iter().map(move |center| (center >> bit & 1) as u8));
                let mut byte = 0;
                for (n, bit) in bits.enumerate() {
                    byte = byte << 1 | bit;
                    out.extend((n % 8 == 7).then_some(byte));
                }
            }
            _ => {}
        }
    }
}

impl<'b> BoundsRef<'b> {
    /// Splits the bounds of the first column from stored bounds. Damaged bounds are read as unknown.
    #[inline]
    #[must_use]
    pub fn split_first(stored: &'b [u8]) -> (BoundsRef<'b>, &'b [u8]) {
        let end = |bytes: &'b [u8]| {
            bytes.split_first().and_then(|(len, rest)| rest.split_at_checked(usize::from(*len)))
        };
        let parse = || {
            let (&flags, rest) = stored.split_first()?;
            let (low, rest) = end(rest)?;
            let (high, rest) = if flags & SAME_ENDS == 0 { end(rest)? } else { (low, rest) };
            Some((BoundsRef { flags: flags & !SAME_ENDS, low, high }, rest))
        };
        parse().unwrap_or((BoundsRef { flags: HAS_UNKNOWN, low: &[], high: &[] }, &[]))
    }

    /// Returns the bounds of a zero-based column.
    #[inline]
    #[must_use]
    pub fn of_column(stored: &'b [u8], column: usize) -> BoundsRef<'b> {
        BoundsRef::split_first((0..column).fold(stored, |rest, _| BoundsRef::split_first(rest).1)).0
    }

    fn encode(self, out: &mut Vec<u8>) {
        let has_same_ends = self.low == self.high;
        out.push(self.flags | if has_same_ends { SAME_ENDS } else { 0 });
        for end in [self.low, self.high].into_iter().take(if has_same_ends { 1 } else { 2 }) {
            out.push(end.len() as u8);
            out.extend_from_slice(end);
        }
    }

    pub(super) fn kind(self) -> u8 {
        self.flags & KIND
    }

    pub(super) fn has_empty(self) -> bool {
        self.flags & HAS_EMPTY != 0
    }

    pub(super) fn has_unknown(self) -> bool {
        self.flags & HAS_UNKNOWN != 0
    }

    pub(super) fn extents(self) -> impl Iterator<Item = [f64; 2]> {
        coordinates(self.low).zip(coordinates(self.high)).map(Into::into)
    }

    fn encode_union(self, other: BoundsRef<'_>, out: &mut Vec<u8>) {
        let flags = self.flags | other.flags;
        let combined = |a, b, choose: fn(f64, f64) -> f64| -> Vec<u8> {
            coordinates(a).zip(coordinates(b)).flat_map(|(a, b)| choose(a, b).to_le_bytes()).collect()
        };
        match (self.kind(), other.kind()) {
            (_, 0) => BoundsRef { flags, ..self }.encode(out),
            (0, _) => BoundsRef { flags, ..other }.encode(out),
            (BOX, _) => {
                let (low, high) =
                    (combined(self.low, other.low, f64::min), combined(self.high, other.high, f64::max));
                BoundsRef { flags, low: &low, high: &high }.encode(out);
            }
            (SIGNATURE, _) => {
                let bits: Vec<u8> = self.low.iter().zip(other.low).map(|(a, b)| a | b).collect();
                BoundsRef { flags, low: &bits, high: self.high.min(other.high) }.encode(out);
            }
            _ => {
                BoundsRef { flags, low: self.low.min(other.low), high: self.high.max(other.high) }.encode(out)
            }
        }
    }
}

/// Widens the stored bounds `union` to include `other`. No bytes stand for the empty set.
pub fn union_into(union: &mut Vec<u8>, mut other: &[u8]) {
    if union.is_empty() || other.is_empty() {
        return union.extend_from_slice(other);
    }
    let before = std::mem::replace(union, Vec::with_capacity(union.len()));
    let mut rest = &before[..];
    while !rest.is_empty() {
        let (one, another);
        ((one, rest), (another, other)) = (BoundsRef::split_first(rest), BoundsRef::split_first(other));
        one.encode_union(another, union);
    }
}
