//! Runs the operator's commands that start, stop or restart processes outside a development cluster.
//!
//! Invariants: no shell is involved unless the command invokes one. The instance name is passed in the environment, never
//! interpolated. A command that hangs is killed together with its children.

use std::io;
use std::os::fd::AsFd;
use std::process::{ExitStatus, Stdio};
use std::str::FromStr;
use std::time::Duration;

use tokio::process::{Child, Command as Process};
use tokio::time::timeout;

use super::plan::Task;

/// Grace period between SIGTERM and SIGKILL.
const LAST_WORDS: Duration = Duration::from_secs(5);

/// A program with its arguments.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Command {
    program: String,
    arguments: Vec<String>,
}

impl FromStr for Command {
    type Err = String;

    /// Splits words by shell quoting rules, without any expansion.
    fn from_str(text: &str) -> Result<Command, String> {
        let words = shlex::split(text)
            .ok_or("the command has an unmatched quotation mark, or ends with a backslash")?;
        let mut words = words.into_iter();
        let program =
            words.next().filter(|program| !program.is_empty()).ok_or("the command names no program")?;
        Ok(Command { program, arguments: words.collect() })
    }
}

impl Command {
    /// Runs the command for an instance, with the timeout `max_wait`. Its output goes to stderr.
    pub(super) async fn run(
        &self,
        task: &Task,
        cluster: &[(&str, String)],
        max_wait: Duration,
    ) -> Result<(), String> {
        let instance =
            [("SEXTANT_INSTANCE", task.instance.clone()), ("SEXTANT_NUMBER", task.number.to_string())];
        self.run_with(&[&instance[..], cluster].concat(), max_wait).await
    }

    /// Runs the command with these environment variables, and kills it after `max_wait`. Its output goes to stderr.
    pub async fn run_with(&self, variables: &[(&str, String)], max_wait: Duration) -> Result<(), String> {
        let mut child = self.start(variables).map_err(|error| format!("{}: {error}", self.program))?;
        match timeout(max_wait, child.wait()).await {
            Ok(Ok(status)) if status.success() => Ok(()),
            Ok(status) => Err(format!("{}: {}", self.program, ended(status))),
            Err(_) => {
                signal(&child, libc::SIGTERM);
                if timeout(LAST_WORDS, child.wait()).await.is_err() {
                    signal(&child, libc::SIGKILL);
                    let _ = child.wait().await;
                }
                Err(format!("{}: it was killed after {} s", self.program, max_wait.as_secs()))
            }
        }
    }

    fn start(&self, variables: &[(&str, String)]) -> io::Result<Child> {
        let out = io::stderr().as_fd().try_clone_to_owned()?;
        Process::new(&self.program)
            .args(&self.arguments)
            .envs(variables.iter().map(|(name, value)| (name, value)))
            .stdin(Stdio::null())
            // Keep stdout for this program's own output, which may be parsed.
            .stdout(out)
            // A separate process group shields the command from terminal signals and lets us signal all its children.
            .process_group(0)
            .spawn()
    }
}

fn ended(status: io::Result<ExitStatus>) -> String {
    status.map_or_else(|error| error.to_string(), |status| status.to_string())
}

fn signal(child: &Child, signal: libc::c_int) {
    let Some(group) = child.id().and_then(|pid| libc::pid_t::try_from(pid).ok()) else { return };
    // SAFETY: kill touches no memory. The child has not been reaped, so its process group ID cannot have been reused.
    unsafe { libc::kill(-group, signal) };
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;
    use crate::autoscale::plan::Action;

    fn task(instance: &str) -> Task {
        Task { action: Action::Start, instance: instance.to_owned(), number: 3 }
    }

    #[test]
    fn words_are_taken_apart_and_nothing_else_is_done() {
        let command = |text: &str| text.parse::<Command>();
        let expected = Command {
            program: "sh".to_owned(),
            arguments: vec!["-c".to_owned(), "start \"$A\" *".to_owned()],
        };
        assert_eq!(command("sh -c 'start \"$A\" *'"), Ok(expected));
        assert_eq!(command("run $HOME;ls").expect("two words").arguments, ["$HOME;ls"]);
        for bad in ["", "  ", "''", "run 'it", "run \\"] {
            assert!(command(bad).is_err(), "{bad}");
        }
    }

    #[tokio::test]
    async fn the_instance_is_told_by_the_environment() {
        let dir = tempfile::tempdir().expect("tempdir");
        let file = dir.path().join("said");
        let text =
            "sh -c 'printf %s:%s:%s \"$SEXTANT_INSTANCE\" $SEXTANT_NUMBER \"$SEXTANT_VOLUME\" > \"$FILE\"'";
        let command: Command = text.parse().expect("a command");
        let cluster = [("SEXTANT_VOLUME", "it's $(main)".to_owned()), ("FILE", file.display().to_string())];
        command.run(&task("a; touch b"), &cluster, Duration::from_secs(10)).await.expect("it runs");
        assert_eq!(std::fs::read_to_string(file).expect("written"), "a; touch b:3:it's $(main)");
    }

    #[tokio::test]
    async fn a_command_that_fails_or_hangs_is_told() {
        let run = async |text: &str| {
            let command: Command = text.parse().expect("a command");
            command.run(&task("a"), &[], Duration::from_millis(200)).await.expect_err(text)
        };
        assert_eq!(run("sh -c 'exit 3'").await, "sh: exit status: 3");
        assert!(run("/no/such/program").await.starts_with("/no/such/program: No such file"));
        let began = Instant::now();
        // The command's children are killed too.
        assert_eq!(run("sh -c 'sleep 60 & wait'").await, "sh: it was killed after 0 s");
        assert!(began.elapsed() < Duration::from_secs(5));
    }
}
