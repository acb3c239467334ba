//! Derives a cluster's problems, with their duration, their effect on writes and data, and a remedy. `sextant status` prints one
//! line per problem; `sextant health` prints the details.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use sextant_node::units::Since;

use super::report::{Member, Node, PgStatus, Problem, Report, Severity, Volume};

/// Up to this many problems with the same symptom and remedy are listed one by one.
const SAME_PROBLEMS_SHOWN: usize = 8;
/// The text between the volume and the group number in the subject of a protection group's problem.
const GROUP_IN_SUBJECT: &str = ", protection group ";

impl Display for Problem {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Problem { who, what, for_s, writes, .. } = self;
        let since =
            for_s.map(|_| format!(" ({})", Since(*for_s).to_string().trim_start())).unwrap_or_default();
        write!(f, "{who}{since}: {what}. {writes}")
    }
}

impl Report {
    /// Fills in `problems` from the rest of the report.
    pub(crate) fn with_problems(self) -> Report {
        Report { problems: find(&self), ..self }
    }
}

/// Returns all problems, those of volumes first.
pub(crate) fn find(report: &Report) -> Vec<Problem> {
    let volumes = report.volumes.iter().flat_map(of_volume);
    let nodes = report.nodes.iter().filter_map(|node| of_node(node, report));
    let members = report.members.iter().filter_map(|member| of_member(member, report));
    volumes.chain(nodes).chain(members).collect()
}

/// Shortens a list of problems for text output. A problem that many protection groups share, for example because their nodes have
/// failed, is listed once. Processes are always listed one by one.
pub(crate) fn summarise(problems: &[Problem]) -> Vec<Problem> {
    let mut counts = BTreeMap::<_, usize>::new();
    problems.iter().for_each(|problem| *counts.entry((&problem.what, &problem.todo)).or_default() += 1);
    let mut shown = Vec::new();
    for problem in problems {
        let key = (&problem.what, &problem.todo);
        match counts.get(&key).copied() {
            Some(..=SAME_PROBLEMS_SHOWN) => shown.push(problem.clone()),
            Some(_) if !problem.who.contains(GROUP_IN_SUBJECT) => shown.push(problem.clone()),
            Some(count) => {
                shown.push(Problem {
                    who: format!("{} and {} more", problem.who, count - 1),
                    ..problem.clone()
                });
                counts.remove(&key);
            }
            None => {}
        }
    }
    shown
}

fn of_volume(volume: &Volume) -> Vec<Problem> {
    let who = |pg: &PgStatus| format!("volume \"{}\"{GROUP_IN_SUBJECT}{}", volume.name, pg.pg);
    let missing = |pg: &PgStatus| {
        let nodes = pg.segments.iter().filter(|segment| !segment.takes_log);
        nodes.map(|segment| format!("{} in az {}", segment.node, segment.az)).collect::<Vec<_>>().join(", ")
    };
    let blocked = volume.pgs.iter().filter(|pg| !pg.writable).map(|pg| Problem {
        severity: Severity::Critical,
        data: match pg.recoverable {
            true => "Nothing that was acknowledged is lost".to_owned(),
            false => {
                "Nothing that was acknowledged is lost while three of the copies still exist on their disks"
                    .to_owned()
            }
        },
        todo: match missing(pg).as_str() {
            "" => "Look at the engine's log: it cannot reach storage nodes that respond to this command"
                .to_owned(),
            nodes => format!(
                "Start these storage nodes again, with their data folders, or free disk space on them: {nodes}"
            ),
        },
        who: who(pg),
        what: pg.problem.clone().unwrap_or_else(|| {
            format!("{} of {} copies accept log writes, too few to write", pg.takes_log(), pg.segments.len())
        }),
        for_s: None,
        writes: match pg.recoverable {
            true => "Commits wait until more copies accept log; nothing is lost".to_owned(),
            false => "Commits wait, and too few copies respond to determine what is durable".to_owned(),
        },
    });
    let mut problems: Vec<Problem> = blocked.collect();
    if let Some(writer) = volume.writer.as_ref().filter(|writer| !writer.alive) {
        problems.push(Problem {
            severity: Severity::Critical,
            data: "Nothing that was acknowledged is lost: an engine keeps no data".to_owned(),
            todo: "Start this engine again, or another one for this volume, on any host".to_owned(),
            who: format!("volume \"{}\", engine {} at {}", volume.name, writer.instance, writer.address),
            what: "it does not renew its lease".to_owned(),
            for_s: writer.silent_s,
            writes: "No SQL until it is started again, or another engine takes over".to_owned(),
        });
    }
    problems.extend(few_zones(volume));
    problems.extend(region(volume));
    if let Some((writer, open)) = volume.writer.as_ref().and_then(|w| Some((w, w.open_to_all.as_ref()?))) {
        problems.push(Problem {
            severity: Severity::Warning,
            who: format!("volume \"{}\", engine {} at {}", volume.name, writer.instance, writer.address),
            what: open.clone(),
            for_s: None,
            writes: "Writes continue".to_owned(),
            data: "Anyone who can connect can read, change and delete everything".to_owned(),
            todo: "Give the superuser a password (ALTER ROLE postgres PASSWORD '...'), set authentication rules (hba_file), or listen on \
                   127.0.0.1"
                .to_owned(),
        });
    }
    problems
}

/// Reports a follower volume whose cross-region replication has stalled.
fn region(volume: &Volume) -> Option<Problem> {
    let what = volume.writer.as_ref()?.region_problem.clone()?;
    Some(Problem {
        severity: Severity::Warning,
        who: format!("volume \"{}\", which follows another region", volume.name),
        what,
        for_s: None,
        writes: "Writes continue in the other region, unless a lag bound is set".to_owned(),
        data: "Commits acknowledged there in the meantime would be lost if that region failed".to_owned(),
        todo: "`sextant region status` shows the progress. Check the network path to the other region"
            .to_owned(),
    })
}

/// Reminds the operator that a volume spans fewer than three zones.
fn few_zones(volume: &Volume) -> Option<Problem> {
    let fewest = volume.pgs.iter().map(PgStatus::zones).min().filter(|zones| *zones < 3)?;
    Some(Problem {
        severity: Severity::Warning,
        who: format!("volume \"{}\"", volume.name),
        what: format!("degraded: the six copies of a protection group lie in {fewest} of 3 zones"),
        for_s: None,
        writes: "Writes continue. The loss of one zone would stop them".to_owned(),
        data: "Nothing is lost. Losing one zone may lose acknowledged commits".to_owned(),
        todo: "Add storage nodes in other zones, then clone the volume: a new volume spans three zones"
            .to_owned(),
    })
}

fn of_node(node: &Node, report: &Report) -> Option<Problem> {
    let (what, for_s) = match (node.alive, &node.problem) {
        (false, _) => ("silent", node.silent_s),
        (true, Some(problem)) => (problem.as_str(), node.problem_s),
        (true, None) => return None,
    };
    let pgs = || report.volumes.iter().flat_map(|volume| &volume.pgs);
    let of_this = |pg: &&PgStatus| pg.segments.iter().any(|segment| segment.node == node.id);
    let (copies, blocked) =
        (pgs().filter(of_this).count(), pgs().filter(of_this).filter(|pg| !pg.writable).count());
    let writes = match (copies, blocked) {
        (0, _) => "It holds no copy: writes continue".to_owned(),
        (_, 0) => "Writes continue with the other copies".to_owned(),
        (_, blocked) => format!("Commits to {blocked} of its {copies} protection groups wait"),
    };
    let who = format!("storage node {} at {}, az {}", node.id, node.address, node.az);
    let fewest = pgs().filter(of_this).map(|pg| (pg.up, pg.segments.len())).min();
    let data = match fewest {
        None => "It holds no data".to_owned(),
        Some((up, all)) => {
            format!(
                "Nothing is lost: each of its protection groups has at least {up} of {all} copies responding"
            )
        }
    };
    let todo = match (node.alive, copies) {
        (false, 0) => "No action is needed: start it again if it is still wanted".to_owned(),
        (false, _) if node.maintenance_s.is_some() => format!(
            "It is under maintenance{}: start it again by then, or its copies move to a spare node in az {}",
            Since(node.maintenance_s),
            node.az
        ),
        (false, _) => format!(
            "Start it again with its data folder. If the folder is lost, the node's copies move to a spare node in az {} automatically",
            node.az
        ),
        // The node's own problem text contains the specific advice.
        (true, _) => "Look at this node's device and log".to_owned(),
    };
    let severity = if blocked > 0 { Severity::Critical } else { Severity::Warning };
    Some(Problem { severity, who, what: what.to_owned(), for_s, writes, data, todo })
}

fn of_member(member: &Member, report: &Report) -> Option<Problem> {
    let what = match (member.alive, &member.problem) {
        (false, _) => "silent".to_owned(),
        (true, Some(problem)) => problem.clone(),
        (true, None) => return None,
    };
    let voters = || report.members.iter().filter(|member| !member.joining);
    let (all, alive) = (voters().count(), voters().filter(|member| member.alive).count());
    let spare = alive.saturating_sub(all / 2 + 1);
    let writes = match spare {
        0 => format!("Writes continue; if one more of the {all} members fails, no engine can open a volume"),
        _ => format!("Writes continue; {spare} more of the {all} members may fail"),
    };
    let who = format!("metadata member {} at {}", member.id, member.address);
    Some(Problem {
        severity: Severity::Warning,
        who,
        what,
        for_s: member.silent_s,
        writes,
        data: "Nothing is lost: a majority of the members has the metadata".to_owned(),
        todo: "Start it again, with its data folder".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::samples;

    #[test]
    fn many_groups_with_the_same_problem_are_summarised() {
        let group = |number| PgStatus {
            pg: sextant_redo::PgId(number),
            ..samples::pg(if number < 2 { 2 } else { 3 })
        };
        let volume = Volume { pgs: (0..1000).map(group).collect(), ..samples::volume(samples::pg(6)) };
        let shown = summarise(&of_volume(&volume));
        let subjects: Vec<_> =
            shown.iter().filter_map(|problem| problem.who.split("group ").nth(1)).collect();
        assert_eq!(subjects, ["0", "1", "2 and 997 more"]);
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
        assert_eq!(of_volume(&volume), []);
        volume.writer.as_mut().expect("a writer").region_problem = Some("it does not answer".to_owned());
        assert!(of_volume(&volume)[0].who.contains("follows another region"));
    }

    #[test]
    fn missing_authentication_is_reported_with_a_remedy() {
        let with = |open: Option<&str>| {
            let mut volume = samples::volume(samples::pg(6));
            volume.writer.as_mut().expect("a writer").open_to_all = open.map(str::to_owned);
            of_volume(&volume)
        };
        assert_eq!(with(None), []);
        let [problem] =
            &with(Some("anyone who can reach 0.0.0.0:5432 can connect without authentication"))[..]
        else {
            panic!("one problem")
        };
        assert_eq!(problem.severity, Severity::Warning);
        assert!(problem.todo.contains("ALTER ROLE postgres PASSWORD"), "{problem:?}");
    }
}
