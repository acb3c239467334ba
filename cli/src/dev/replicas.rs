//! Parses `--replicas`: a fixed number, or a range for autoscaling.

use std::str::FromStr;

use sextant_control::autoscale::{AutoscalePolicy, PolicyFileError};

use super::DevError;
use super::layout::REPLICAS_MAX;

/// The value of `--replicas`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Replicas {
    Always(u16),
    Between { min: u16, max: u16 },
}

impl FromStr for Replicas {
    type Err = String;

    fn from_str(text: &str) -> Result<Replicas, String> {
        let count = |text: &str| text.parse().ok().filter(|count| *count <= REPLICAS_MAX);
        let parsed = match text.split_once("..") {
            None => count(text).map(Replicas::Always),
            Some((min, max)) => match (count(min), count(max)) {
                (Some(min), Some(max)) if min <= max && max > 0 => Some(Replicas::Between { min, max }),
                _ => None,
            },
        };
        parsed.ok_or_else(|| {
            format!("\"{text}\" is neither a number from 0 to {REPLICAS_MAX} nor a range, such as 1..4")
        })
    }
}

/// Returns the autoscaling policy from the options and the stored policy (`before`), or `None` if autoscaling is off.
pub(super) fn autoscale_policy(
    replicas: Option<Replicas>,
    load: Option<u8>,
    before: impl FnOnce() -> Result<Option<AutoscalePolicy>, PolicyFileError>,
) -> Result<Option<AutoscalePolicy>, DevError> {
    match replicas {
        None => Ok(before()?),
        Some(Replicas::Always(_)) if load.is_some() => Err(DevError::LoadOfFixed),
        Some(Replicas::Always(_)) => Ok(None),
        Some(Replicas::Between { min, max }) => {
            // An unreadable policy file is replaced.
            let before = before().ok().flatten().unwrap_or_default();
            Ok(Some(AutoscalePolicy {
                min,
                max,
                load_percent: load.unwrap_or(AutoscalePolicy::default().load_percent),
                ..before
            }))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_or_a_range_is_asked_for() {
        let parsed = |text: &str| text.parse::<Replicas>().ok();
        assert_eq!([parsed("0"), parsed("15")], [0, 15].map(|count| Some(Replicas::Always(count))));
        assert_eq!(parsed("1..4"), Some(Replicas::Between { min: 1, max: 4 }));
        for bad in ["", "16", "-1", "4..1", "0..0", "1..16", "1..", "1...4", "1-4"] {
            assert_eq!(parsed(bad), None, "{bad}");
        }
    }

    #[test]
    fn a_number_ends_what_load_decided_and_nothing_leaves_it() {
        let before =
            || Ok(Some(AutoscalePolicy { min: 1, max: 3, down_after_s: 9, ..AutoscalePolicy::default() }));
        let by_load = |text: Option<&str>, load| {
            let replicas = text.map(|text| text.parse().expect("valid"));
            super::autoscale_policy(replicas, load, before)
                .map(|wish| wish.map(|wish| (wish.max, wish.load_percent)))
        };
        assert_eq!(by_load(None, None).expect("kept"), Some((3, 60)));
        assert_eq!(by_load(Some("2"), None).expect("a number"), None);
        assert_eq!(by_load(Some("1..5"), Some(80)).expect("a range"), Some((5, 80)));
        assert!(by_load(Some("2"), Some(80)).is_err());
    }
}
