//! Finds what has held purge back for too long, slots that are behind or lost, and purge that makes no progress.

use sextant_node::units::bytes;

use super::Limits;
use crate::purge_facts::{EnginePurge, Holder, Stall};
use crate::report::{Report, Volume};
use crate::{Kind, Problem};

/// Purge counts as stalled after the limit for transactions, but within these bounds.
const STALLED_AFTER_S_MIN: u64 = 5;
const STALLED_AFTER_S_MAX: u64 = 60;

const SAFE: &str = "Nothing is lost";
const HOLDS_VERSIONS: &str = "Writes continue. It prevents the cleanup of old row versions, so tables grow";
const HOLDS_LOCKS: &str =
    "Statements that need its locks wait. It prevents the cleanup of old row versions, so tables grow";

pub(super) fn find(report: &Report, limits: Limits) -> Vec<Problem> {
    let mut found = Vec::new();
    for volume in &report.volumes {
        let engines: Vec<_> =
            report.observations.purge.iter().filter(|one| one.volume == volume.name).collect();
        let is_old = |holder: &&Holder| holder.age_s >= limits.transaction_s as f64 && holder.kind != "slot";
        let mut named_on_writer = Vec::new();
        for engine in &engines {
            let mut sessions = Vec::new();
            for holder in engine.facts.holders.iter().filter(is_old) {
                // One finding names a session, and the replica's own list has the sessions behind a replica. A statement
                // may have a snapshot that belongs to no session, as for the function of an index.
                let has_session = |other: &&EnginePurge| {
                    Some(&other.instance) == holder.name.as_ref()
                        && other.facts.holders.iter().filter(is_old).any(|one| one.kind != "as_of")
                };
                let is_covered = holder.pid.is_some_and(|pid| sessions.contains(&pid))
                    || holder.kind == "replica" && engines.iter().any(has_session)
                    || holder.kind == "maintenance"
                        && engine.facts.holders.iter().filter(is_old).any(is_running);
                if !is_covered {
                    sessions.extend(holder.pid.filter(|_| holder.kind != "as_of"));
                    found.push(old_holder(volume, engine, holder).lasting(Some(holder.age_s as u64)));
                }
            }
            found.extend(engine.facts.holders.iter().filter_map(|holder| slot(engine, holder)));
            found.extend(engine.facts.stall.as_ref().and_then(|stall| stalled(engine, stall, limits)));
            if engine.is_writer {
                named_on_writer = sessions;
            }
        }
        found.extend(old_transaction(volume, &named_on_writer, limits));
    }
    found
}

fn is_running(holder: &Holder) -> bool {
    holder.state.as_deref() == Some("active")
}

/// Returns `before` and `value`, or nothing without a value.
fn part(before: &str, value: Option<impl std::fmt::Display>) -> String {
    value.map(|value| format!("{before}{value}")).unwrap_or_default()
}

fn quoted(name: Option<&String>) -> String {
    part(" ", name.map(|name| format!("\"{name}\"")))
}

fn locks_text(locks: u64) -> String {
    part(", and holds ", (locks > 0).then(|| format!("{locks} locks")))
}

/// Says where to run a holder's command.
fn run(engine: &EnginePurge, holder: &Holder) -> String {
    let (database, command) =
        (part(", database ", holder.database.as_ref()), part(": ", holder.command.as_ref()));
    format!("run on engine {} at {}{database}{command}", engine.instance, engine.address)
}

fn old_holder(volume: &Volume, engine: &EnginePurge, holder: &Holder) -> Problem {
    let (name, user) = (quoted(holder.name.as_ref()), part(" of user ", holder.user.as_ref()));
    let who = |subject: &str| format!("volume \"{}\", {subject}", engine.volume);
    let on = part(" on replica ", (!engine.is_writer).then_some(&engine.instance));
    let session = who(&format!("session{}{user}{on}", part(" ", holder.pid)));
    let (from, state) = (part(" from ", holder.client.as_ref()), part(", now ", holder.state.as_ref()));
    let oldest = volume.writer.as_ref().and_then(|writer| writer.oldest_transaction.as_ref());
    let locks = oldest.filter(|oldest| engine.is_writer && Some(oldest.pid) == holder.pid);
    let locks = locks_text(locks.map_or(0, |oldest| oldest.locks));
    let end_session = format!("End it in its client, or {}", run(engine, holder));
    let effect = if engine.is_writer { HOLDS_LOCKS } else { HOLDS_VERSIONS };
    let command = part(": ", holder.command.as_ref());
    match holder.kind.as_str() {
        kind @ ("transaction" | "cursor") => {
            let what = format!("a {kind}{name}{from} is still open{state}{locks}");
            Kind::OLD_TRANSACTION.warning(session, what, [effect, SAFE, &end_session])
        }
        "exported_snapshot" => {
            let what = format!("it still exports a snapshot{name}{from}{state}{locks}");
            Kind::OLD_SNAPSHOT.warning(session, what, [HOLDS_VERSIONS, SAFE, &end_session])
        }
        "prepared_transaction" => {
            let subject = if name.is_empty() { part(" ", holder.transaction) } else { name };
            let todo = format!(
                "Let its coordinator commit it or roll it back. If the coordinator is gone and has committed it nowhere, {}",
                run(engine, holder)
            );
            let who = who(&format!("prepared transaction{subject}{user}"));
            Kind::OLD_TRANSACTION.warning(who, "it is still prepared", [HOLDS_LOCKS, SAFE, &todo])
        }
        "as_of" => {
            let writes =
                "Writes and purge continue. The past version takes an eighth of the size of the page cache";
            let what = format!("it still has sextant.as_of{name}{from}");
            Kind::OLD_AS_OF.notice(session, what, [writes, SAFE, &end_session])
        }
        "replica" => {
            let todo = format!("Restart the replica if it is silent or lags. Otherwise run on it{command}");
            let what = format!("the writer keeps row versions for it{state}");
            Kind::OLD_SNAPSHOT.warning(who(&format!("replica{name}")), what, [HOLDS_VERSIONS, SAFE, &todo])
        }
        "region" => {
            let todo = format!("Run `sextant health` in that region, or run on its engines{command}");
            let what = format!("the writer keeps row versions for it{state}");
            Kind::OLD_SNAPSHOT.warning(who("the region that follows it"), what, [HOLDS_VERSIONS, SAFE, &todo])
        }
        "awaited_replica" => {
            let texts = [HOLDS_VERSIONS, SAFE, "Nothing: the writer stops waiting after 30 s"];
            Kind::OLD_SNAPSHOT.notice(
                who(&format!("replica{name}")),
                "it has not reported to the new writer",
                texts,
            )
        }
        kind => {
            let todo = format!("If it does not end by itself, restart engine {}", engine.instance);
            let what = format!("{kind} work of the engine keeps an old snapshot or transaction");
            Kind::OLD_SNAPSHOT.warning(
                who(&format!("engine {}", engine.instance)),
                what,
                [HOLDS_VERSIONS, SAFE, &todo],
            )
        }
    }
}

/// Reports a slot that is lost, or has used more than half of its limit.
fn slot(engine: &EnginePurge, holder: &Holder) -> Option<Problem> {
    let (retained, limit) = holder.retained_bytes.zip(holder.limit_bytes)?;
    let who = format!("volume \"{}\", replication slot{}", engine.volume, quoted(holder.name.as_ref()));
    if holder.state.as_deref() == Some("lost") {
        let todo = format!(
            "Let its consumer start again from a new copy. To drop the slot, {}",
            run(engine, holder)
        );
        let texts =
            ["Writes continue", "The tables are intact, but the slot's consumer misses changes", &todo];
        return Some(Kind::SLOT_LOST.warning(who, "it exceeded slot_bytes_max and is lost", texts));
    }
    let what = format!("it retains {} of change log, and is lost at {}", bytes(retained), bytes(limit));
    let todo = format!("Start its consumer. If the slot is not needed, {}", run(engine, holder));
    let problem = Kind::SLOT_BEHIND.warning(who, what, ["Writes continue", "Nothing is lost yet", &todo]);
    (retained > limit / 2).then(|| problem.lasting(Some(holder.age_s as u64)))
}

fn stalled(engine: &EnginePurge, stall: &Stall, limits: Limits) -> Option<Problem> {
    let what = match stall.table_oid.zip(stall.database_oid) {
        Some((table, database)) => {
            format!(
                "purge makes no progress on the table with OID {table} in the database with OID {database}"
            )
        }
        None => "purge does not complete its pass over the undo log".to_owned(),
    };
    let texts = [
        "Writes continue, but dead rows are not removed, so tables grow",
        SAFE,
        "Look for the error in the engine's log, and run `sextant check`. An index build or a rewrite of the table also pauses its purge",
    ];
    let who = format!("volume \"{}\", engine {} at {}", engine.volume, engine.instance, engine.address);
    let limit_s = limits.transaction_s.clamp(STALLED_AFTER_S_MIN, STALLED_AFTER_S_MAX);
    (stall.age_s >= limit_s as f64)
        .then(|| Kind::PURGE_STALLED.warning(who, what, texts).lasting(Some(stall.age_s as u64)))
}

/// Reports the writer's oldest transaction unless it is one of the `named` sessions. It may hold nothing but locks, and a writer
/// of an older build lists no holders.
fn old_transaction(volume: &Volume, named: &[i64], limits: Limits) -> Option<Problem> {
    let oldest = volume.writer.as_ref()?.oldest_transaction.as_ref()?;
    let is_old = oldest.transaction_s >= limits.transaction_s as f64;
    (is_old && !named.contains(&oldest.pid)).then(|| {
        let (pid, user) = (oldest.pid, part(" of user ", oldest.user.as_ref()));
        let who = format!("volume \"{}\", session {pid}{user}", volume.name);
        let (from, locks) = (part(" from ", oldest.client.as_ref()), locks_text(oldest.locks));
        let what = format!("a transaction{from} is still open, now {}{locks}", oldest.state);
        let todo = format!("End it in its client, or run on the writer: SELECT pg_terminate_backend({pid})");
        let problem = Kind::OLD_TRANSACTION.warning(who, what, [HOLDS_LOCKS, SAFE, &todo]);
        problem.lasting(Some(oldest.transaction_s as u64))
    })
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::report::OldestTransaction;
    use crate::{PurgeFacts, samples};

    const LIMITS: Limits = Limits { transaction_s: 60, disk_free_percent: 10 };

    fn report(of_writer: Value, of_replica: Value) -> Report {
        let engine = |instance: &str, facts| EnginePurge {
            volume: "main".into(),
            instance: instance.into(),
            address: format!("{instance}:5432"),
            is_writer: instance == "w",
            facts: PurgeFacts::read(&facts),
        };
        let mut report = samples::report();
        report.observations.purge = vec![engine("w", of_writer), engine("r", of_replica)];
        report
    }

    fn kinds(of_writer: Value) -> Vec<&'static str> {
        find(&report(of_writer, Value::Null), LIMITS).iter().map(|problem| problem.kind.name).collect()
    }

    #[test]
    fn an_old_transaction_is_named_once_whether_or_not_the_writer_lists_it() {
        let listed = json!({ "holders": [{
            "kind": "transaction", "pid": 7, "user": "ann", "client": "10.0.0.9:4000", "age_s": 90.5,
            "command": "SELECT pg_terminate_backend(7)",
        }] });
        let with = |transaction_s, facts| {
            let mut report = report(facts, Value::Null);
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
        assert_eq!(with(59.0, Value::Null), []);
        for facts in [Value::Null, listed] {
            let [problem] = &with(90.5, facts)[..] else { panic!("one problem") };
            assert_eq!(problem.for_s, Some(90));
            assert!(problem.who.contains("session 7 of user ann"), "{problem:?}");
            assert!(
                problem.what.contains("from 10.0.0.9:4000") && problem.what.contains("3 locks"),
                "{problem:?}"
            );
            assert!(problem.todo.ends_with("SELECT pg_terminate_backend(7)"), "{problem:?}");
        }
    }

    #[test]
    fn a_replica_is_named_unless_it_names_the_session_itself() {
        let of_writer = || json!({ "holders": [{ "kind": "replica", "name": "r", "age_s": 70 }] });
        let whos = |of_replica| -> Vec<_> {
            find(&report(of_writer(), of_replica), LIMITS).into_iter().map(|problem| problem.who).collect()
        };
        assert_eq!(whos(Value::Null), ["volume \"main\", replica \"r\""]);
        let cursor = json!({ "holders": [{ "kind": "cursor", "pid": 4, "age_s": 71 }] });
        assert_eq!(whos(cursor), ["volume \"main\", session 4 on replica r"]);
    }

    #[test]
    fn maintenance_is_not_blamed_while_an_old_statement_runs() {
        let beside = |state| {
            let session = json!({ "kind": "transaction", "pid": 4, "age_s": 70, "state": state });
            kinds(json!({ "holders": [session, { "kind": "maintenance", "age_s": 70 }] }))
        };
        assert_eq!(beside("active"), ["old_transaction"]);
        assert_eq!(beside("idle in transaction"), ["old_transaction", "old_snapshot"]);
    }

    #[test]
    fn a_slot_is_judged_by_its_bytes_and_not_by_its_age() {
        let slot = |state, retained| {
            let slot = json!({ "kind": "slot", "age_s": 900, "state": state, "retained_bytes": retained, "limit_bytes": 100 });
            kinds(json!({ "holders": [slot] }))
        };
        assert!(slot("inactive", 50).is_empty());
        assert_eq!((slot("active", 51), slot("lost", 0)), (vec!["slot_behind"], vec!["slot_lost"]));
    }

    #[test]
    fn a_stall_and_a_holder_of_a_newer_build_are_reported() {
        assert!(kinds(json!({ "stall": { "age_s": 59 } })).is_empty());
        assert_eq!(kinds(json!({ "stall": { "age_s": 60 } })), ["purge_stalled"]);
        assert_eq!(kinds(json!({ "holders": [{ "kind": "backup", "age_s": 60 }] })), ["old_snapshot"]);
    }
}
