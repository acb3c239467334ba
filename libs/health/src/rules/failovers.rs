//! Finds volumes with repeated failovers.

use std::collections::BTreeMap;

use sextant_meta::{FAILOVER_ALERT_THRESHOLD, FAILOVER_WINDOW};

use crate::{Kind, Problem};

pub(super) fn find(counts: &BTreeMap<String, usize>) -> Vec<Problem> {
    let problem = |(volume, count)| {
        Kind::FAILOVERS_REPEAT.warning(
            format!("volume \"{volume}\""),
            format!("repeated failovers: {count} in the last {} minutes", FAILOVER_WINDOW.as_secs() / 60),
            [
                "Each failover ends all sessions and open transactions",
                "Nothing that was acknowledged is lost",
                "`sextant events` lists the failovers. To find out why engines die or stall, check their logs, memory and host load. On hosts \
                 that stall, raise lease_ms",
            ],
        )
    };
    counts.iter().filter(|(_, count)| **count >= FAILOVER_ALERT_THRESHOLD).map(problem).collect()
}

#[cfg(test)]
mod tests {
    use sextant_meta::{Event, recent_failover_counts};

    use super::*;

    #[test]
    fn three_lapsed_leases_in_ten_minutes_are_named_and_switchovers_are_not() {
        let event = |(minute, why): (u64, &str)| Event {
            number: minute,
            at_ms: minute * 60_000,
            subject: "last takeover of volume \"main\"".to_owned(),
            was: None,
            now: Some(format!("b replaced a after epoch {minute}: {why}")),
        };
        let events =
            [(1, "lease lapsed"), (2, "switchover"), (5, "lease lapsed"), (9, "lease lapsed")].map(event);
        assert!(
            find(&recent_failover_counts(&events, 10 * 60_000))[0].what.contains("repeated failovers: 3")
        );
        assert!(find(&recent_failover_counts(&events, 12 * 60_000)).is_empty());
    }
}
