//! Finds the routers, engines and controllers that should run and do not.

use sextant_meta::registry::{Process, ProcessStatus, Role};

use crate::report::{Report, Volume};
use crate::{Kind, Problem};

const INTACT: &str = "Nothing is lost";

pub(super) fn find(report: &Report) -> Vec<Problem> {
    let gone = report.observations.registered.iter().filter(|one| one.is_gone);
    gone.filter_map(|one| Some(explain(one, report)?.lasting(one.silent_s))).collect()
}

fn explain(status: &ProcessStatus, report: &Report) -> Option<Problem> {
    let process = &status.process;
    let who = process.to_string();
    let what = if status.has_stopped { "it was stopped, and has not returned" } else { "it is gone" };
    let todo = match status.id {
        Some(id) => format!("Start it again. If it is gone for good, run `sextant process forget {id}`"),
        None => {
            "Look at its log and at the controller's, which starts it. If its endpoint no longer needs it, \
                 lower the replicas with `sextant endpoint set`"
                .to_owned()
        }
    };
    let mut running = report.observations.registered.iter().filter(|one| !one.is_gone && !one.has_stopped);
    let has_stand_in = running.any(|other| other.process.can_stand_in_for(process));
    let texts = |writes| [writes, INTACT, todo.as_str()];
    Some(match process.role {
        Role::Router if !has_stand_in => {
            Kind::NO_ROUTER.critical(who, what, texts("No other router runs, so its clients cannot connect"))
        }
        Role::Router => {
            Kind::PROCESS_GONE.warning(who, what, texts("Clients must connect through the other routers"))
        }
        Role::Engine => {
            let volume =
                report.volumes.iter().find(|volume| Some(&volume.name) == process.volume.as_ref())?;
            let writer = other_writer(volume, process)?;
            let mut standbys = report.standbys.iter().filter(|standby| standby.volume == volume.id);
            if standbys.clone().any(|standby| standby.instance == process.name) {
                // It has returned with a build that sends no reports.
                return None;
            }
            // A paused replica is no standby, but it still reports.
            let mut running =
                report.observations.registered.iter().filter(|one| !one.is_gone && !one.has_stopped);
            let has_replica = standbys.next().is_some()
                || running.any(|one| one.process.can_stand_in_for(process) && one.process.name != writer);
            let alone = "Writes continue, but no engine would take over from the writer";
            match (has_replica, status.has_stopped) {
                (true, true) => return None,
                (true, false) => {
                    Kind::PROCESS_GONE.warning(who, what, texts("Writes continue, with one replica fewer"))
                }
                (false, true) => Kind::NO_REPLICA.notice(who, "the last replica was stopped", texts(alone)),
                (false, false) => Kind::NO_REPLICA.warning(who, "the last replica is gone", texts(alone)),
            }
        }
        Role::Controller => {
            let writes = "Running engines continue. The engines of its endpoints may not start";
            Kind::NO_CONTROLLER.warning(who, what, texts(writes))
        }
        _ => Kind::PROCESS_GONE.warning(who, what, texts("This build does not know the effect")),
    })
}

/// Returns the volume's writer, unless that is `engine` or there is none. Those cases have rules of their own.
fn other_writer<'a>(volume: &'a Volume, engine: &Process) -> Option<&'a str> {
    let writer = volume.writer.as_ref().filter(|writer| !writer.is_caretaker).map(|writer| &writer.instance);
    let writer = writer.or(volume.paused.as_ref().map(|paused| &paused.instance))?;
    (*writer != engine.name).then_some(writer.as_str())
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;
    use crate::samples;

    /// Returns the findings for processes that are given as role, name, volume and state.
    fn found(processes: &[(&str, &str, Option<&str>, &str)]) -> Vec<String> {
        let mut report = samples::report();
        for (id, (role, name, volume, state)) in processes.iter().enumerate() {
            let status = json!({
                "id": id, "role": role, "name": name, "volume": volume, "conditions": [],
                "has_stopped": *state == "stopped", "is_gone": *state != "up",
            });
            report.observations.registered.push(from_value(status).expect("a status"));
        }
        let line = |one: Problem| format!("{} {}", one.severity.name(), one.kind.name);
        find(&report).into_iter().map(line).collect()
    }

    #[test]
    fn a_router_is_critical_unless_another_serves_its_volume() {
        let beside = |volume| found(&[("router", "a", Some("main"), "gone"), ("router", "b", volume, "up")]);
        assert_eq!(beside(Some("other")), ["critical no_router"]);
        assert_eq!([beside(Some("main")), beside(None)], [["warning process_gone"]; 2]);
        assert_eq!(found(&[("router", "a", None, "stopped")]), ["critical no_router"]);
        assert_eq!(found(&[("controller", "a", None, "gone")]), ["warning no_controller"]);
    }

    #[test]
    fn a_replica_is_a_fault_unless_it_was_stopped() {
        let engine = |name, state| ("engine", name, Some("main"), state);
        let writer = engine("engine-1", "up");
        assert_eq!(found(&[writer, engine("b", "gone")]), ["warning no_replica"]);
        assert_eq!(found(&[writer, engine("b", "stopped")]), ["notice no_replica"]);
        assert_eq!(found(&[writer, engine("b", "gone"), engine("c", "up")]), ["warning process_gone"]);
        assert!(found(&[engine("engine-1", "gone")]).is_empty(), "the writer has findings of its own");
    }
}
