//! `sextant region bound`: sets the recovery point objective (RPO), the most data that losing a region may cost.

use std::fmt::{self, Display, Formatter};

use clap::Args;
use serde::Serialize;
use sextant_control::region::set_bound;

use super::CommandError;
use crate::target::Change;

/// The largest allowed lag bound, in milliseconds.
const LONGEST: u64 = 24 * 3600 * 1000;

/// Limit the data lost if this region fails (RPO): commits wait while every follower lags by more than TIME
#[derive(Debug, Args)]
pub(crate) struct Options {
    /// The primary volume
    #[arg(value_name = "VOLUME")]
    volume: String,
    /// Maximum lag, such as 5s, 500ms or 1m. With 0s, a commit waits until a follower has it. none removes the limit, which is the
    /// default
    #[arg(value_name = "TIME", value_parser = parse)]
    bound: Bound,
    #[command(flatten)]
    change: Change,
}

/// The maximum lag in milliseconds; `None` for no limit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Bound(Option<u64>);

fn parse(text: &str) -> Result<Bound, String> {
    let units = [("ms", 1), ("s", 1000), ("m", 60_000), ("h", 3_600_000)];
    let in_unit = |(unit, ms): (&str, u64)| {
        text.strip_suffix(unit)?.trim_end().parse::<u64>().ok()?.checked_mul(ms).filter(|ms| *ms <= LONGEST)
    };
    match text {
        "none" => Ok(Bound(None)),
        _ => units.into_iter().find_map(in_unit).map(|ms| Bound(Some(ms))).ok_or_else(|| {
            format!("\"{text}\" is not a valid lag bound: write 5s, 500ms or 1m, up to 24h, or none")
        }),
    }
}

#[derive(Debug, Serialize)]
struct Set {
    volume: String,
    /// The lag bound in milliseconds, or `None` if there is no bound.
    bound_ms: Option<u64>,
    is_set: bool,
}

impl Display for Set {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Set { volume, bound_ms, is_set } = self;
        let verb = if *is_set { "wait" } else { "would wait" };
        match bound_ms {
            Some(0) => {
                write!(f, "commits to volume \"{volume}\" {verb} until a follower in another region has them")
            }
            Some(ms) => write!(
                f,
                "commits to volume \"{volume}\" {verb} while no follower in another region is within {ms} ms of the writer"
            ),
            None if *is_set => write!(f, "commits to volume \"{volume}\" do not wait for another region"),
            None => write!(f, "commits to volume \"{volume}\" would not wait for another region"),
        }
    }
}

pub(super) async fn run(options: Options) -> Result<(), CommandError> {
    let Options { volume, bound: Bound(rpo_ms), change } = options;
    set_bound(&change.client()?, &volume, rpo_ms, change.dry_run).await?;
    Ok(change.ask.output.print(&Set { volume, bound_ms: rpo_ms, is_set: !change.dry_run })?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bounds_are_read_as_people_write_them() {
        let read = [("5s", 5000), ("500ms", 500), ("1m", 60_000), ("0s", 0), ("24h", LONGEST)];
        for (text, ms) in read {
            assert_eq!(parse(text), Ok(Bound(Some(ms))), "{text}");
        }
        assert_eq!(parse("none"), Ok(Bound(None)));
        for text in ["", "5", "s", "-1s", "25h", "soon", "99999999999999999999s"] {
            assert!(parse(text).is_err_and(|error| error.contains("500ms")), "{text}");
        }
    }
}
