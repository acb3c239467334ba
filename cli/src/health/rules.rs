//! Finds problems that can exist while every process responds.

use super::Limits;
use crate::status::report::{Disk, Node, Problem, Report, Severity, Volume};
use crate::table::{bytes, printable};

/// Finds nearly full disks, damaged log files, old transactions and broken definitions.
pub(crate) fn find(report: &Report, limits: Limits) -> Vec<Problem> {
    let disks = report.nodes.iter().filter_map(|node| full_disk(node, limits));
    let damage = report.nodes.iter().filter_map(damage);
    let volumes = report.volumes.iter();
    let transactions = volumes.filter_map(|volume| old_transaction(volume, limits));
    let definitions = report.volumes.iter().flat_map(broken_definitions);
    disks.chain(damage).chain(transactions).chain(definitions).collect()
}

pub(super) fn warning(who: String, what: String, [writes, data, todo]: [&str; 3]) -> Problem {
    let (writes, data, todo) = (writes.to_owned(), data.to_owned(), todo.to_owned());
    Problem { severity: Severity::Warning, who, what, for_s: None, writes, data, todo }
}

fn name(node: &Node) -> String {
    format!("storage node {} at {}, az {}", node.id, node.address, node.az)
}

/// Reports low disk space, unless the node already reports a problem itself.
fn full_disk(node: &Node, limits: Limits) -> Option<Problem> {
    let Disk { total_bytes, free_bytes } = node.disk.filter(|_| node.problem.is_none())?;
    let is_low = free_bytes < total_bytes / 100 * u64::from(limits.disk_free_percent);
    is_low.then(|| {
        warning(
            name(node),
            format!("{} of {} are free on its disk", bytes(free_bytes), bytes(total_bytes)),
            [
                "Writes continue. Once the disk is full, this node rejects new log, and writes rely on the other copies",
                "Nothing is lost: a full node keeps and serves what it has",
                "Free disk space, or move the node to another disk: stop it, copy its data folder and start it there",
            ],
        )
    })
}

fn damage(node: &Node) -> Option<Problem> {
    let files = node.damaged_log_files.filter(|files| *files > 0)?;
    Some(warning(
        name(node),
        format!("{files} log files are damaged and cannot be freed yet"),
        [
            "Writes continue",
            "The damaged log is fetched from peers. Until then there is one fewer good copy",
            "Look at this node's log. If the damage recurs, replace the disk: `sextant segment replace`",
        ],
    ))
}

fn broken_definitions(volume: &Volume) -> impl Iterator<Item = Problem> {
    volume.writer.iter().flat_map(|writer| &writer.broken_definitions).map(|broken| {
        warning(
            printable(&format!(
                "volume \"{}\", database {}, {}",
                volume.name, broken.database, broken.object
            )),
            "its stored definition cannot be loaded".to_owned(),
            [
                &broken.effect,
                "No rows are lost, and other objects are not affected",
                "Run `sextant check`: it prints the cause and the statement that repairs it",
            ],
        )
    })
}

/// Reports the writer's oldest transaction if it exceeds the age limit.
fn old_transaction(volume: &Volume, limits: Limits) -> Option<Problem> {
    let oldest = volume.writer.as_ref()?.oldest_transaction.as_ref()?;
    let is_old = oldest.transaction_s >= limits.transaction_s as f64;
    is_old.then(|| {
        let user = oldest.user.as_ref().map(|user| format!(" of user {}", printable(user))).unwrap_or_default();
        let who = format!("volume \"{}\", session {}{user}", volume.name, oldest.pid);
        let from = oldest.client.as_ref().map(|client| format!(" from {client}")).unwrap_or_default();
        let what = match oldest.locks {
            0 => format!("a transaction{from} is still open, now {}", oldest.state),
            locks => {
                format!("a transaction{from} is still open, now {}, and holds {locks} locks", oldest.state)
            }
        };
        let writes =
            "Statements that need its locks wait. It prevents the cleanup of old row versions, so tables grow";
        let todo = format!(
            "End it in its client, or stop the client. `sextant top` shows what it ran last (session {})",
            oldest.pid
        );
        let problem = warning(who, what, [writes, "Nothing is lost", &todo]);
        Problem { for_s: Some(oldest.transaction_s as u64), ..problem }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::status::report::OldestTransaction;
    use crate::status::samples;

    const LIMITS: Limits = Limits { transaction_s: 60, disk_free_percent: 10 };

    #[test]
    fn a_disk_is_named_before_it_is_full() {
        let node =
            |free_bytes| Node { disk: Some(Disk { total_bytes: 100 << 30, free_bytes }), ..samples::node() };
        let found = |node| find(&Report { nodes: vec![node], ..samples::report() }, LIMITS);
        assert_eq!(found(node(11 << 30)), []);
        let problems = found(node(9 << 30));
        assert!(problems[0].what.contains("9216 MiB of 100 GiB are free"), "{problems:?}");
        let full = Node { problem: Some("the device is full".to_owned()), ..node(0) };
        assert_eq!(found(full), [], "it says so itself");
        let damaged = Node { damaged_log_files: Some(2), ..samples::node() };
        assert!(found(damaged)[0].what.starts_with("2 log files are damaged"));
    }

    #[test]
    fn an_old_transaction_is_named_with_its_session() {
        let with = |transaction_s| {
            let mut report = samples::report();
            let writer = report.volumes[0].writer.as_mut().expect("a writer");
            writer.oldest_transaction = Some(OldestTransaction {
                pid: 7,
                user: Some("ann".to_owned()),
                client: Some("10.0.0.9:4000".to_owned()),
                state: "idle in transaction".to_owned(),
                transaction_s,
                locks: 3,
            });
            find(&report, LIMITS)
        };
        assert_eq!(with(59.0), []);
        let problem = with(90.5).remove(0);
        assert_eq!(problem.for_s, Some(90));
        assert!(problem.who.contains("session 7 of user ann"), "{problem:?}");
        assert!(
            problem.what.contains("from 10.0.0.9:4000") && problem.what.contains("3 locks"),
            "{problem:?}"
        );
    }
}
