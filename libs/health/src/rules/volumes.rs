//! Finds what keeps a volume from committing, reading or following another region.

use std::collections::BTreeSet;

use sextant_history::catalog::name_before_set_aside;
use sextant_redo::NodeId;

use crate::finding::GROUP_IN_SUBJECT;
use crate::report::{PgStatus, Unserved, Volume, Writer};
use crate::{Kind, Problem, STALLED_AFTER_S};

/// A region that lags by this many seconds is reported.
const REGION_LAG_MAX_S: u64 = 30;
const INTACT: &str = "Nothing that was acknowledged is lost";

pub(super) fn of_volume(volume: &Volume, stale: &BTreeSet<NodeId>) -> Vec<Problem> {
    let blocked = volume.pgs.iter().filter(|pg| !pg.writable);
    let mut problems: Vec<Problem> = blocked.map(|pg| no_quorum(volume, pg, stale)).collect();
    if let Some(writer) = volume.writer.as_ref().filter(|writer| !writer.is_caretaker) {
        let who = volume.name_of(writer);
        if problems.is_empty() {
            problems.extend(commits_stalled(&who, writer));
        }
        let others = [lease(&who, writer), reads(&who, writer), bound(&who, writer), region(volume, writer)];
        problems.extend(others.into_iter().flatten().chain(follower(&who, writer)));
    }
    problems.extend(no_sql(volume));
    problems.extend(few_zones(volume));
    problems
}

fn no_quorum(volume: &Volume, pg: &PgStatus, stale: &BTreeSet<NodeId>) -> Problem {
    let who = format!("volume \"{}\"{GROUP_IN_SUBJECT}{}", volume.name, pg.pg);
    let what = pg.problem.clone().unwrap_or_else(|| {
        format!("{} of {} copies accept log writes, too few to write", pg.takes_log(), pg.segments.len())
    });
    if !pg.recoverable && name_before_set_aside(&volume.name).is_some() {
        let texts = [
            "Another volume has taken its place, and is not affected",
            "It cannot be opened without its other copies",
            "If you no longer need it, remove it with `sextant volume drop`",
        ];
        return Kind::NO_READ_QUORUM.warning(who, what, texts);
    }
    let todo = quorum_advice(pg, stale);
    if pg.recoverable {
        let writes = "Commits wait until more copies accept log; nothing is lost";
        return Kind::NO_WRITE_QUORUM.critical(who, what, [writes, INTACT, &todo]);
    }
    let texts = [
        "Commits wait, and too few copies respond to determine what is durable",
        "Nothing that was acknowledged is lost while three of the copies still exist on their disks",
        &todo,
    ];
    Kind::NO_READ_QUORUM.critical(who, what, texts)
}

fn quorum_advice(pg: &PgStatus, stale: &BTreeSet<NodeId>) -> String {
    let names = |is_stale: bool| {
        let missing =
            pg.segments.iter().filter(|copy| !copy.takes_log && stale.contains(&copy.node) == is_stale);
        missing.map(|copy| format!("{} in az {}", copy.node, copy.az)).collect::<Vec<_>>().join(", ")
    };
    let (down, old) = (names(false), names(true));
    let accept = format!("run `sextant segment accept-rollback` for each node with an old folder: {old}");
    let otherwise = match (pg.recoverable, pg.replacements.is_empty()) {
        (false, _) if !old.is_empty() => format!("If they are lost for good, {accept}"),
        (false, _) => "If they are lost for good, run `sextant salvage`".to_owned(),
        (true, true) => "If they are lost for good, start empty nodes in their zones".to_owned(),
        (true, false) => "A replacement is under way".to_owned(),
    };
    match (down.is_empty(), old.is_empty()) {
        (false, _) => format!(
            "Start these storage nodes again, with their data folders, or free disk space on them: {down}. \
             {otherwise}"
        ),
        (true, true) => {
            "Look at the engine's log: it cannot reach storage nodes that respond to this command".to_owned()
        }
        (true, false) if pg.recoverable => format!("Wait until these storage nodes have caught up: {old}"),
        (true, false) => format!("Too few copies are intact to repair the others. To go on, {accept}"),
    }
}

/// Reports the region that follows a volume, because a dead region cannot report itself.
fn follower(who: &str, writer: &Writer) -> Option<Problem> {
    let texts = [
        "Writes continue, unless a bound on loss is set",
        "The newest commits would be lost with this region",
        "Check the other region with `sextant region status`. If it is gone, run `sextant region forget`",
    ];
    if let Some(lag) = writer.follower_lag_s.filter(|lag| *lag >= REGION_LAG_MAX_S) {
        return Some(Kind::REGION_LAGS.warning(
            who,
            format!("a region that follows it lags by {lag} s"),
            texts,
        ));
    }
    let gone_s = writer.follower_gone_s.filter(|seconds| *seconds >= STALLED_AFTER_S)?;
    let what = "the region that follows it is not yet or no longer connected";
    Some(Kind::REGION_LAGS.warning(who, what, texts).lasting(Some(gone_s)))
}

fn commits_stalled(who: &str, writer: &Writer) -> Option<Problem> {
    let what = "its log does not become durable, although enough copies respond";
    let todo = "Look at the disks of the storage nodes, at their network path to the engine, and at its log";
    (writer.commit_wait_s >= STALLED_AFTER_S).then(|| {
        Kind::COMMITS_STALLED
            .critical(who, what, ["Commits wait", INTACT, todo])
            .lasting(Some(writer.commit_wait_s))
    })
}

fn lease(who: &str, writer: &Writer) -> Option<Problem> {
    let what = "it does not renew its lease";
    if !writer.alive {
        let texts = [
            "No SQL until it is started again, or another engine takes over",
            "Nothing that was acknowledged is lost: an engine keeps no data",
            "Start this engine again, or another one for this volume, on any host",
        ];
        return Some(Kind::NO_SQL.critical(who, what, texts).lasting(writer.silent_s));
    }
    let texts = [
        "Statements are slower, the volume cannot grow, and another engine may take over",
        INTACT,
        "Check the engine's network path to the metadata members",
    ];
    (writer.silent_s >= Some(STALLED_AFTER_S))
        .then(|| Kind::LEASE_NOT_RENEWED.warning(who, what, texts).lasting(writer.silent_s))
}

fn reads(who: &str, writer: &Writer) -> Option<Problem> {
    let texts = [
        "Statements that need such a page fail or wait",
        "Nothing is lost while a storage node or the archive has the page",
        "Start the storage nodes with full copies. For a clone, make its archive available to the engine",
    ];
    Some(Kind::READS_FAIL.critical(
        who,
        format!("a page cannot be read: {}", writer.read_error.as_ref()?),
        texts,
    ))
}

/// Reports that the bound on loss between regions holds commits back, or will hold the next ones back.
fn bound(who: &str, writer: &Writer) -> Option<Problem> {
    let todo = "Bring the other region back, or remove the bound. `sextant region status` shows both";
    if writer.region_wait_s >= STALLED_AFTER_S {
        let what = "no other region is within the volume's bound on loss";
        let problem = Kind::REGION_BOUND.critical(who, what, ["Commits wait", INTACT, todo]);
        return Some(problem.lasting(Some(writer.region_wait_s)));
    }
    let what = "the volume has a bound on loss between regions, but no region follows it";
    let texts = ["Commits wait once the bound is exceeded", INTACT, todo];
    writer.lacks_follower.then(|| Kind::REGION_BOUND.warning(who, what, texts))
}

/// Reports a follower volume whose cross-region replication has stalled or lags.
fn region(volume: &Volume, writer: &Writer) -> Option<Problem> {
    let lag = writer.region_lag_s.filter(|lag| *lag >= REGION_LAG_MAX_S);
    let what = writer.region_problem.clone().or(lag.map(|lag| format!("it lags by {lag} s")))?;
    let texts = [
        "Writes continue in the other region, unless a lag bound is set",
        "Commits acknowledged there in the meantime would be lost if that region failed",
        "`sextant region status` shows the progress. Check the network path to the other region",
    ];
    let who = format!("volume \"{}\", which follows another region", volume.name);
    Some(Kind::REGION_LAGS.warning(who, what, texts))
}

fn no_sql(volume: &Volume) -> Option<Problem> {
    let who = format!("volume \"{}\"", volume.name);
    let (what, todo) = match volume.unserved? {
        Unserved::Resting => {
            let texts = ["No SQL until an engine is started", INTACT, "If clients need it, start an engine"];
            return Some(Kind::RESTING.notice(who, "no engine serves this copy of another volume", texts));
        }
        Unserved::NoEngine => (
            "no engine serves it",
            "Start an engine for it on any host. If it should run only on demand, give it an endpoint",
        ),
        Unserved::NotOpened => {
            ("an engine runs, but does not serve it as the writer", "Look at the engine's log")
        }
        Unserved::EndpointDown => (
            "its endpoint should run, but no engine serves it",
            "Look at the logs of the controller and of the endpoint's engine",
        ),
    };
    let texts = ["No SQL until an engine has opened the volume", INTACT, todo];
    Some(Kind::NO_SQL.critical(who, what, texts))
}

/// Reminds the operator that a volume spans fewer than three zones.
fn few_zones(volume: &Volume) -> Option<Problem> {
    let fewest = volume.pgs.iter().map(PgStatus::zones).min().filter(|zones| *zones < 3)?;
    let what = format!("degraded: the six copies of a protection group lie in {fewest} of 3 zones");
    let texts = [
        "Writes continue. The loss of one zone would stop them",
        "Nothing is lost. Losing one zone may lose acknowledged commits",
        "Add storage nodes in other zones, then clone the volume: a new volume spans three zones",
    ];
    Some(Kind::FEW_ZONES.warning(format!("volume \"{}\"", volume.name), what, texts))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{samples, summarise};

    #[test]
    fn many_groups_with_the_same_problem_are_summarised() {
        let group = |number| PgStatus {
            pg: sextant_redo::PgId(number),
            ..samples::pg(if number < 2 { 2 } else { 3 })
        };
        let volume = Volume { pgs: (0..1000).map(group).collect(), ..samples::volume(samples::pg(6)) };
        let shown = summarise(&of_volume(&volume, &BTreeSet::new()));
        let subjects: Vec<_> =
            shown.iter().filter_map(|problem| problem.who.split("group ").nth(1)).collect();
        assert_eq!(subjects, ["0", "1", "2 and 997 more"]);
    }

    #[test]
    fn the_advice_for_too_few_copies_fits_their_state() {
        let mut volume = samples::volume(samples::pg(2));
        let all: BTreeSet<NodeId> = volume.pgs[0].segments.iter().map(|copy| copy.node).collect();
        assert!(of_volume(&volume, &BTreeSet::new())[0].todo.contains("sextant salvage"));
        assert!(of_volume(&volume, &all)[0].todo.contains("sextant segment accept-rollback"));
        volume.name = "main.before-salvage-1".to_owned();
        assert!(of_volume(&volume, &BTreeSet::new())[0].todo.contains("sextant volume drop"));
    }

    #[test]
    fn copies_in_one_zone_are_named() {
        let mut volume = samples::volume(samples::pg(6));
        assert_eq!(few_zones(&volume), None);
        volume.pgs[0].segments.iter_mut().for_each(|copy| copy.az = sextant_redo::AzId(0));
        assert!(few_zones(&volume).is_some_and(|problem| problem.what.contains("in 1 of 3 zones")));
        assert_eq!(volume.pgs[0].verdict(), "writable, degraded");
    }

    #[test]
    fn a_region_that_stands_still_is_named() {
        let mut volume = samples::volume(samples::pg(6));
        assert_eq!(of_volume(&volume, &BTreeSet::new()), []);
        volume.writer.as_mut().expect("a writer").region_problem = Some("it does not answer".to_owned());
        assert!(of_volume(&volume, &BTreeSet::new())[0].who.contains("follows another region"));
    }
}
