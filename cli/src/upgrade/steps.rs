//! Chooses the next step of a rolling upgrade from what the processes report. Nothing else is remembered, so a new run resumes.

#![deny(clippy::disallowed_methods, clippy::disallowed_types)]

use std::fmt::{self, Display, Formatter};

use serde::Serialize;
use sextant_redo::{AzId, NodeId};

use crate::roles::Role;

/// What a process runs. Builds between two releases differ in their feature level.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub(super) struct Build {
    version: [u32; 3],
    level: u32,
}

impl Build {
    pub(super) fn parse(version: &str, level: &str) -> Option<Build> {
        let numbers = version.split(['.', '-', '+']).take(3).map(|number| number.parse().ok());
        Some(Build {
            version: numbers.collect::<Option<Vec<_>>>()?.try_into().ok()?,
            level: level.parse().ok()?,
        })
    }

    /// Reads the labels of `sextant_build_info`.
    pub(super) fn of_metrics(text: &str) -> Option<Build> {
        let labels =
            text.lines().find_map(|line| line.strip_prefix("sextant_build_info{"))?.split('}').next()?;
        let label = |name: &str| {
            labels.split(',').find_map(|one| one.strip_prefix(name)?.strip_prefix("=\"")?.strip_suffix('"'))
        };
        Build::parse(label("version")?, label("level").unwrap_or("0"))
    }
}

impl Display for Build {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.version;
        write!(f, "{major}.{minor}.{patch} (level {})", self.level)
    }
}

/// What a process does in the cluster at this moment.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) enum Duty {
    #[default]
    None,
    /// The leader of the metadata group.
    Leader,
    Storage {
        az: AzId,
        nodes: Vec<NodeId>,
    },
    Engine {
        volume: String,
        instance: String,
        is_writer: bool,
    },
}

/// A process that one restart replaces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Process {
    pub(super) role: Role,
    pub(super) host: String,
    pub(super) duty: Duty,
    /// `None` if it does not answer.
    pub(super) build: Option<Build>,
    /// Whether it is a pod whose StatefulSet has changed since its start.
    pub(super) has_old_template: bool,
}

impl Process {
    /// Whether it answers, and needs a restart.
    pub(super) fn is_outdated(&self, target: Build) -> bool {
        self.build.is_some_and(|build| build < target || self.has_old_template)
    }
}

impl Display for Process {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(f, "the {} on {}", self.role, self.host)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// Restarts the process with this index.
    Restart(usize),
    SwitchOver {
        volume: String,
        to: String,
    },
}

/// Routers before this release can break a transaction apart in a switchover.
const SAFE_ROUTERS: [u32; 3] = [0, 4, 0];

/// Returns the next step toward `target`, or `None` if every process that answers runs it.
pub(super) fn next(processes: &[Process], target: Build) -> Option<Step> {
    let rank = |process: &Process| match (process.role, &process.duty) {
        (Role::Router, _) if process.build.is_some_and(|build| build.version < SAFE_ROUTERS) => (0, 0),
        (Role::Meta, duty) => (1, u16::from(*duty == Duty::Leader)),
        (Role::Segment, Duty::Storage { az, .. }) => (2, az.0),
        (Role::Segment, _) => (2, 0),
        (Role::Engine, duty) => (3, u16::from(matches!(duty, Duty::Engine { is_writer: true, .. }))),
        (Role::Controller, _) => (4, 0),
        (Role::Router, _) => (5, 0),
    };
    let outdated = processes.iter().enumerate().filter(|(_, process)| process.is_outdated(target));
    let (index, process) = outdated.min_by_key(|(_, process)| rank(process))?;
    let Duty::Engine { volume, is_writer: true, .. } = &process.duty else {
        return Some(Step::Restart(index));
    };
    let successor = processes.iter().find_map(|other| match &other.duty {
        Duty::Engine { volume: of, instance, is_writer: false }
            if of == volume && other.build.is_some() && !other.is_outdated(target) =>
        {
            Some(instance)
        }
        _ => None,
    });
    Some(
        successor
            .map_or(Step::Restart(index), |to| Step::SwitchOver { volume: volume.clone(), to: to.clone() }),
    )
}

/// Returns all steps, if each has its expected effect.
pub(super) fn all(processes: &[Process], target: Build) -> Vec<Step> {
    let (mut processes, mut steps) = (processes.to_vec(), Vec::new());
    while let Some(step) = next(&processes, target) {
        apply(&mut processes, &step, target);
        steps.push(step);
    }
    steps
}

fn apply(processes: &mut [Process], step: &Step, target: Build) {
    match step {
        Step::Restart(index) => {
            (processes[*index].build, processes[*index].has_old_template) = (Some(target), false)
        }
        Step::SwitchOver { volume, to } => {
            for process in processes {
                if let Duty::Engine { volume: of, instance, is_writer } = &mut process.duty
                    && of == volume
                {
                    *is_writer = instance == to;
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NEW: Build = Build { version: [0, 10, 0], level: 39 };

    fn cluster(version: &str) -> Vec<Process> {
        let engine = |instance: &str| Duty::Engine {
            volume: "main".to_owned(),
            instance: instance.to_owned(),
            is_writer: instance == "a",
        };
        let storage = |az| Duty::Storage { az: AzId(az), nodes: Vec::new() };
        let all = [
            (Role::Router, Duty::None),
            (Role::Engine, engine("a")),
            (Role::Engine, engine("b")),
            (Role::Segment, storage(1)),
            (Role::Segment, storage(0)),
            (Role::Meta, Duty::Leader),
            (Role::Meta, Duty::None),
            (Role::Controller, Duty::None),
        ];
        all.map(|(role, duty)| Process {
            role,
            host: String::new(),
            duty,
            build: Build::parse(version, "38"),
            has_old_template: false,
        })
        .into()
    }

    #[test]
    fn a_new_run_continues_after_any_step() {
        let mut processes = cluster("0.4.0");
        let mut expected = [6, 5, 4, 3, 2, 1, 7, 0].map(Step::Restart).to_vec();
        expected.insert(5, Step::SwitchOver { volume: "main".to_owned(), to: "b".to_owned() });
        for done in 0..expected.len() {
            assert_eq!(all(&processes, NEW), expected[done..]);
            apply(&mut processes, &expected[done], NEW);
        }
        assert_eq!(next(&processes, NEW), None);
    }

    #[test]
    fn old_routers_go_first_and_a_writer_without_a_replica_is_restarted() {
        let mut processes = cluster("0.3.0");
        processes[2].build = None;
        assert_eq!(all(&processes, NEW), [0, 6, 5, 4, 3, 1, 7].map(Step::Restart));
    }

    #[test]
    fn a_changed_template_restarts_its_pods_without_a_new_build() {
        let mut processes = cluster("0.10.0");
        for process in &mut processes {
            (process.build, process.has_old_template) = (Some(NEW), process.role == Role::Engine);
        }
        let switch = Step::SwitchOver { volume: "main".to_owned(), to: "b".to_owned() };
        assert_eq!(all(&processes, NEW), [Step::Restart(2), switch, Step::Restart(1)]);
    }

    #[test]
    fn the_build_is_read_from_the_metrics() {
        let text = "# HELP sextant_build_info x\nsextant_build_info{level=\"39\",role=\"meta\",version=\"0.10.0-rc.1\"} 1\n";
        assert_eq!((Build::of_metrics(text), Build::of_metrics("up 1")), (Some(NEW), None));
    }
}
