//! `sextant branch-job`, the hidden command in which `sextant-control` runs the SQL of a masked copy, a schema-only copy or a diff.

use std::io::{Write, stdin, stdout};
use std::time::{Duration, Instant};

use sextant_control::managed::WorkerEvent;

/// The shortest time between two reports of progress.
const PAUSE: Duration = Duration::from_millis(100);

fn print(event: &WorkerEvent) -> std::io::Result<()> {
    writeln!(stdout(), "{}", serde_json::to_string(event)?)
}

/// The time of the last report.
struct Reporter(Option<Instant>);

impl sextant_migrate::Progress for Reporter {
    fn report(&mut self, activity: &str) {
        if self.0.is_none_or(|last| last.elapsed() >= PAUSE) {
            self.0 = Some(Instant::now());
            // If the parent has ended, the kernel ends this process too.
            let _ = print(&WorkerEvent::Progress(activity.to_owned()));
        }
    }
}

pub(crate) async fn run() -> std::io::Result<()> {
    let request = std::io::read_to_string(stdin())?;
    let outcome = sextant_migrate::run_branch_job(&request, &mut Reporter(None)).await;
    print(&outcome.map_or_else(|error| WorkerEvent::Failed(error.to_string()), WorkerEvent::Done))
}
