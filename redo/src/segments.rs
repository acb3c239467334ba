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
    /// The segment stores only the log, until every full segment of its group has it.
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
pub enum Segments {
    /// Six full segments.
    #[default]
    Full,
    /// Three full and three tail segments, with one of each in each zone.
    FullTail,
}

impl Segments {
    /// Whether all six segments are full. That is the default, and is omitted when serializing.
    #[must_use]
    pub fn is_full(&self) -> bool {
        *self == Segments::Full
    }
}

impl fmt::Display for Segments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Segments::Full => "full",
            Segments::FullTail => "full-tail",
        })
    }
}

impl FromStr for Segments {
    type Err = String;

    fn from_str(name: &str) -> Result<Segments, String> {
        match name {
            "full" => Ok(Segments::Full),
            "full-tail" => Ok(Segments::FullTail),
            _ => Err(format!("{name:?} is neither \"full\" nor \"full-tail\"")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_read_as_they_are_written() {
        for segments in [Segments::Full, Segments::FullTail] {
            assert_eq!(segments.to_string().parse(), Ok(segments));
        }
        assert!("tail".parse::<Segments>().is_err());
    }
}
