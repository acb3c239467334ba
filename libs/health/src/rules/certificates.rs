//! Judges [`crate::Facts::certificates`]. Processes report the certificates that they have loaded as conditions.

use crate::report::Observations;
use crate::{Kind, Problem, utc};

/// A certificate is reported if it expires within this many seconds.
const SOON_S: u64 = 14 * 86_400;

pub(super) fn find(observations: &Observations) -> Vec<Problem> {
    let certificates = observations.certificates.iter();
    certificates.filter_map(|(who, ends_s)| ends_soon(who, *ends_s, observations.now_s)).collect()
}

fn ends_soon(who: &str, ends_s: u64, now_s: u64) -> Option<Problem> {
    let left_s = ends_s.saturating_sub(now_s);
    (left_s < SOON_S).then(|| {
        Kind::CERTIFICATE.warning(
            who,
            format!("its certificate expires on {}, in {} days", utc(ends_s, "%Y-%m-%d"), left_s / 86_400),
            [
                "Writes continue. After it expires, other processes reject new connections from this one",
                "Nothing is lost",
                "Make a new one with `sextant certs issue --renew` and put it into the process's tls_dir: it is loaded without a restart",
            ],
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_named_two_weeks_before_it_ends() {
        let now = 1_800_000_000;
        let after = |days: u64| ends_soon("storage node 1", now + days * 86_400, now);
        assert_eq!(after(15), None);
        let problem = after(13).expect("soon");
        assert!(problem.what.ends_with("on 2027-01-28, in 13 days"), "{}", problem.what);
        assert!(problem.todo.contains("sextant certs issue --renew"), "{}", problem.todo);
    }
}
