//! The kinds of segments in a protection group (P18 section 4.2): either all six store log and pages, or three store log and pages
//! and three store only the log.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// The kind of data that a segment stores.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum SegmentKind {
    /// The segment stores log and pages.
    #[default]
    Full,
    /// The segment stores only the log, and retains each record until every full segment of its group has it.
    Tail,
}

impl SegmentKind {
    /// Whether this is a full segment. That is the default, and is omitted when serializing.
    #[must_use]
    pub fn is_full(&self) -> bool {
        *self == SegmentKind::Full
    }
}

impl fmt::Display for SegmentKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            SegmentKind::Full => "full",
            SegmentKind::Tail => "tail",
        })
    }
}

/// The segment layout of a volume's protection groups, chosen when the volume is created.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SegmentLayout {
    /// Six full segments.
    #[default]
    Full,
    /// Three full and three log-only (tail) segments, with one of each kind in each zone.
    FullTail,
}

impl SegmentLayout {
    /// Whether all six segments are full. That is the default, and is omitted when serializing.
    #[must_use]
    pub fn is_full(&self) -> bool {
        *self == SegmentLayout::Full
    }
}

impl fmt::Display for SegmentLayout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            SegmentLayout::Full => "full",
            SegmentLayout::FullTail => "full-tail",
        })
    }
}

impl FromStr for SegmentLayout {
    type Err = String;

    fn from_str(name: &str) -> Result<SegmentLayout, String> {
        match name {
            "full" => Ok(SegmentLayout::Full),
            "full-tail" => Ok(SegmentLayout::FullTail),
            _ => Err(format!("{name:?} is neither \"full\" nor \"full-tail\"")),
        }
    }
}

// Names that release 0.2.0 exported.
#[deprecated(since = "0.3.0", note = "renamed to `SegmentLayout`")]
pub use self::SegmentLayout as Segments;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_written() {
        for segments in [SegmentLayout::Full, SegmentLayout::FullTail] {
            assert_eq!(segments.to_string().parse(), Ok(segments));
        }
        assert!("tail".parse::<SegmentLayout>().is_err());
    }
}
