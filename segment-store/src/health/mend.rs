//! The task that repairs whatever any part of the node has found damaged, and tries again until it has succeeded.

use std::rc::Rc;
use std::time::Duration;

use sextant_node::conditions::{self, Kind};

use super::{Health, repair, scrub};
use crate::metrics::METRICS;

/// The first and the longest pause between two rounds.
const PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(5));
/// Health reports damage that has lasted this long.
const REPORT_AFTER: Duration = Duration::from_secs(5);

/// Repairs damage until the node fails.
pub(super) async fn run(health: Rc<Health>) {
    let (host, damage) = (&health.context.host, &health.log.damage);
    while !health.context.has_failed() {
        damage.added.notified().await;
        let (began, mut pause) = (host.now(), PAUSES.0);
        while let Some(what) = remaining(&health).filter(|_| !health.context.has_failed()) {
            if host.now() >= began + REPORT_AFTER {
                conditions::raise(Kind::Damage, "", what);
            }
            repair_listed(&health).await;
            host.sleep(pause).await;
            pause = (pause * 2).min(PAUSES.1);
        }
        conditions::clear(Kind::Damage, "");
    }
}

/// Forgets the files and segments that are gone, and describes the remaining damage.
fn remaining(health: &Health) -> Option<String> {
    let (damage, first) = (&health.log.damage, health.log.hot.borrow().first_file());
    let (mut suspect, mut damaged) = (damage.suspect_files.borrow_mut(), damage.damaged_files.borrow_mut());
    suspect.retain(|number| *number >= first);
    damaged.retain(|number| *number >= first);
    METRICS.damaged_files.set(damaged.len() as i64);
    let mut pages = damage.pages.borrow_mut();
    pages.retain(|(segment, _)| health.segments.borrow().segments().contains_key(segment));
    let (files, pages) = (suspect.union(&damaged).count(), pages.len());
    (files + pages > 0).then(|| format!("{files} of its log files and {pages} of its pages are damaged"))
}

async fn repair_listed(health: &Rc<Health>) {
    let damage = &health.log.damage;
    let files = damage.suspect_files.borrow().clone();
    for number in files {
        if scrub::repair_log_file(health, number).await {
            damage.suspect_files.borrow_mut().remove(&number);
        }
    }
    let pages = damage.pages.borrow().clone();
    for key in pages {
        if let Some(done) = repair::start(health, key) {
            // The repair logs its outcome, and removes the page from the list if it succeeds.
            let _ = done.await;
        }
    }
}
