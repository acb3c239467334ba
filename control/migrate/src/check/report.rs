//! The findings of a check.

use serde::Serialize;

use crate::error::{Result, refused};

#[derive(Debug, Serialize)]
pub struct Finding {
    /// A code for scripts, such as `no_replica_identity`.
    pub kind: &'static str,
    pub object: String,
    pub problem: String,
    /// Whether `start` refuses to run, given the flags of this command.
    pub is_obstacle: bool,
}

#[derive(Debug, Default, Serialize)]
pub struct CheckReport {
    pub is_ready: bool,
    pub findings: Vec<Finding>,
}

impl CheckReport {
    pub(crate) fn ready() -> CheckReport {
        CheckReport { is_ready: true, findings: Vec::new() }
    }

    pub(crate) fn add(
        &mut self,
        is_obstacle: bool,
        kind: &'static str,
        object: impl Into<String>,
        problem: impl Into<String>,
    ) {
        self.is_ready &= !is_obstacle;
        self.findings.push(Finding { kind, object: object.into(), problem: problem.into(), is_obstacle });
    }

    /// Adds the findings about a later step, which do not stop `start`.
    pub(super) fn add_as_notes(&mut self, later: CheckReport) {
        self.findings.extend(later.findings.into_iter().map(|one| Finding { is_obstacle: false, ..one }));
    }

    /// Fails with all obstacles, if there are any.
    pub(crate) fn require_ready(&self) -> Result<()> {
        let obstacles = self.findings.iter().filter(|one| one.is_obstacle);
        let causes: Vec<String> = obstacles.map(|one| format!("{}: {}", one.object, one.problem)).collect();
        if causes.is_empty() { Ok(()) } else { refused(causes.join(". ")) }
    }
}
