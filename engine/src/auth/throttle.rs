//! Throttles password guessing per client address and user. After a few failures, further failures are answered one at a time with
//! growing delays. If too many are queued, new attempts are rejected without a password check, so disconnecting early does not
//! help an attacker. Other users and addresses are unaffected, and a correct password is accepted without delay.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv6Addr};
use std::time::Duration;

/// The number of failures that cause no delay, to allow for typos.
const FREE: u32 = 3;
/// The first delay. Each further failure doubles it.
const FIRST: Duration = Duration::from_millis(250);
/// The maximum delay. One recorded failure expires per such interval, so an attacker gains nothing by
/// guessing on many connections at once and then waiting.
const LONGEST: Duration = Duration::from_secs(8);
/// An attempt that would have to queue for longer than this is rejected immediately.
const QUEUE: Duration = Duration::from_secs(16);
/// The time after which all failures have expired.
const MEMORY: Duration = Duration::from_secs(24 * 3600);
/// The maximum number of tracked (address, user) pairs. The oldest are evicted first.
const MOST: usize = 10_000;

/// The throttling key: the client's address (its /64 network for IPv6) and the user name.
type Who = (IpAddr, String);

/// The recent login failures by address and user. Callers pass the current time, measured from any fixed origin.
#[derive(Debug, Default)]
pub(super) struct LoginThrottle(BTreeMap<Who, Failures>);

#[derive(Debug, Clone, Copy)]
struct Failures {
    /// When the last failure expires.
    forgotten_at: Duration,
    /// The earliest time at which the next failure may be answered.
    free_at: Duration,
}

impl LoginThrottle {
    /// Returns how long to delay the response if this attempt fails. Returns `None` if too many attempts are queued, in which case
    /// the password must not be checked.
    pub(super) fn wait(&mut self, address: IpAddr, user: &str, now: Duration) -> Option<Duration> {
        let Some(failures) = self.0.get_mut(&who(address, user)) else { return Some(Duration::ZERO) };
        let Some(pause) = failures.pause(now) else { return Some(Duration::ZERO) };
        let at = failures.free_at.max(now);
        let wait = at - now;
        if wait > QUEUE {
            return None;
        }
        failures.free_at = at + pause;
        Some(wait)
    }

    /// Records a failed attempt.
    pub(super) fn failed(&mut self, address: IpAddr, user: &str, now: Duration) {
        let who = who(address, user);
        if self.0.len() >= MOST && !self.0.contains_key(&who) {
            self.forget(now);
        }
        let failures = self.0.entry(who).or_insert(Failures { forgotten_at: now, free_at: now });
        failures.forgotten_at = (failures.forgotten_at.max(now) + LONGEST).min(now + MEMORY);
        if let Some(pause) = failures.pause(now) {
            failures.free_at = failures.free_at.max(now + pause);
        }
    }

    /// Clears the failures after a successful login.
    pub(super) fn succeeded(&mut self, address: IpAddr, user: &str) {
        self.0.remove(&who(address, user));
    }

    /// Evicts expired entries. If there are none, evicts the half that would expire first.
    fn forget(&mut self, now: Duration) {
        self.0.retain(|_, failures| failures.forgotten_at > now);
        if self.0.len() >= MOST {
            let mut ends: Vec<Duration> = self.0.values().map(|failures| failures.forgotten_at).collect();
            let (_, median, _) = ends.select_nth_unstable(MOST / 2);
            let median = *median;
            self.0.retain(|_, failures| failures.forgotten_at > median);
        }
    }
}

impl Failures {
    /// Returns the required interval between attempts, or `None` while there are only a few failures.
    fn pause(&self, now: Duration) -> Option<Duration> {
        let left = self.forgotten_at.saturating_sub(now).as_millis();
        let count = u32::try_from(left.div_ceil(LONGEST.as_millis())).unwrap_or(u32::MAX);
        let doublings = count.checked_sub(FREE)?.min(16);
        Some(FIRST.saturating_mul(1 << doublings).min(LONGEST))
    }
}

fn who(address: IpAddr, user: &str) -> Who {
    let host = match address {
        IpAddr::V4(_) => address,
        // One IPv6 client usually controls at least a /64 network, so treat that network as one address.
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX)).into(),
    };
    (host, user.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn guessing_gets_slow_and_others_do_not_feel_it() {
        let (mut tries, here, start) = (LoginThrottle::default(), ip("10.0.0.1"), Duration::ZERO);
        for _ in 0..FREE {
            assert_eq!(tries.wait(here, "ann", start), Some(Duration::ZERO));
            tries.failed(here, "ann", start);
        }
        assert_eq!(tries.wait(here, "ann", start), Some(FIRST));
        assert_eq!(
            tries.wait(here, "ann", start),
            Some(2 * FIRST),
            "tries at the same time wait for each other"
        );
        assert_eq!(tries.wait(here, "bob", start), Some(Duration::ZERO));
        assert_eq!(tries.wait(ip("10.0.0.2"), "ann", start), Some(Duration::ZERO));
        tries.succeeded(here, "ann");
        assert_eq!(tries.wait(here, "ann", start), Some(Duration::ZERO));
    }

    #[test]
    fn an_hour_allows_few_guesses_and_nobody_waits_for_ever() {
        let (mut tries, here, start) = (LoginThrottle::default(), ip("2001:db8::1"), Duration::ZERO);
        let (mut now, mut guesses) = (start, 0);
        while now < start + Duration::from_secs(3600) {
            let wait =
                tries.wait(ip(&format!("2001:db8::{guesses:x}")), "ann", now).expect("nobody else waits");
            assert!(wait <= LONGEST);
            now += wait;
            tries.failed(here, "ann", now);
            guesses += 1;
        }
        assert!((400..500).contains(&guesses), "{guesses}");
        let waits: Vec<_> = (0..1000).map(|_| tries.wait(here, "ann", now)).collect();
        assert!(waits.iter().flatten().all(|wait| *wait <= QUEUE));
        assert_eq!(waits.last(), Some(&None));
        assert_eq!(tries.wait(here, "ann", now + MEMORY), Some(Duration::ZERO), "it is forgotten");
    }

    #[test]
    fn memory_is_bounded() {
        let mut tries = LoginThrottle::default();
        for n in 0..2 * MOST as u64 {
            tries.failed(ip("10.0.0.1"), &n.to_string(), Duration::from_millis(n));
        }
        assert!(tries.0.len() <= MOST);
        tries = LoginThrottle::default();
        for n in 0..2 * MOST {
            tries.failed(ip("10.0.0.1"), &n.to_string(), Duration::ZERO);
        }
        assert!(tries.0.len() <= MOST, "also when all come at once");
    }
}
