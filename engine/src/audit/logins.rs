//! Aggregates failed logins by client address. The first failure is reported immediately, and later ones as a count once a minute.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::Duration;

use sextant_meta::AuditRecord;

/// The minimum interval between two audit records for one address.
const SUMMED: Duration = Duration::from_secs(60);
/// The maximum number of addresses tracked separately. Further addresses share one counter.
const ADDRESSES_MAX: usize = 100;

/// Failed login counts by client address. Callers pass the current time, measured from any fixed origin.
#[derive(Debug, Default)]
pub(super) struct FailedLogins(BTreeMap<Option<IpAddr>, Sum>);

#[derive(Debug)]
struct Sum {
    /// When the last record for this address was reported.
    told: Duration,
    /// The latest unreported failure. Its `times` field counts all unreported failures.
    last: Option<AuditRecord>,
}

impl FailedLogins {
    /// Counts a failed login. Returns the record if it must be reported immediately.
    pub(super) fn failed(&mut self, mut record: AuditRecord, now: Duration) -> Option<AuditRecord> {
        if self.0.len() >= ADDRESSES_MAX && !self.0.contains_key(&record.address) {
            record.address = None;
        }
        let Some(sum) = self.0.get_mut(&record.address) else {
            self.0.insert(record.address, Sum { told: now, last: None });
            return Some(record);
        };
        record.times += sum.last.as_ref().map_or(0, |last| last.times);
        sum.last = Some(record);
        None
    }

    /// Returns the aggregated records whose interval has elapsed, or all of them if `all` is set. Forgets addresses without new
    /// failures.
    pub(super) fn due(&mut self, now: Duration, all: bool) -> Vec<AuditRecord> {
        let mut due = Vec::new();
        self.0.retain(|_, sum| {
            if !all && now < sum.told + SUMMED {
                return true;
            }
            sum.told = now;
            let last = sum.last.take();
            let is_told = last.is_some();
            due.extend(last);
            is_told
        });
        due
    }
}

#[cfg(test)]
mod tests {
    use sextant_meta::AuditClass;

    use super::*;

    fn failure(address: u32) -> AuditRecord {
        AuditRecord {
            number: 0,
            id: 1,
            at_ms: 1,
            class: AuditClass::Login,
            by: "engine a".to_owned(),
            user: None,
            role: None,
            database: None,
            address: Some(IpAddr::from(address.to_be_bytes())),
            what: "login failed".to_owned(),
            text: String::new(),
            outcome: String::new(),
            times: 1,
        }
    }

    #[test]
    fn a_flood_is_a_record_a_minute() {
        let (mut logins, second) = (FailedLogins::default(), Duration::from_secs(1));
        let told = (0..600).filter_map(|n| logins.failed(failure(7), second * n / 10)).count();
        assert_eq!((told, logins.due(59 * second, false).len()), (1, 0));
        let sums = logins.due(60 * second, false);
        assert_eq!(sums.iter().map(|sum| sum.times).collect::<Vec<_>>(), [599]);
        assert!(logins.due(119 * second, false).is_empty() && logins.0.len() == 1);
        assert!(logins.due(120 * second, false).is_empty() && logins.0.is_empty(), "it is forgotten");
    }

    #[test]
    fn many_addresses_are_summed_as_one() {
        let (mut logins, now) = (FailedLogins::default(), Duration::ZERO);
        let told: Vec<_> = (0..1000).filter_map(|n| logins.failed(failure(n), now)).collect();
        assert_eq!(told.len(), ADDRESSES_MAX + 1);
        assert_eq!(told.last().map(|last| last.address), Some(None));
        let all: u64 = told.into_iter().chain(logins.due(now, true)).map(|record| record.times).sum();
        assert_eq!(all, 1000, "none is lost");
    }
}
