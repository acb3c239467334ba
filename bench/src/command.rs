//! Runs external programs. A failure reports the command and its output.

use std::io;
use std::process::{Command, Stdio};

/// An error that stopped a benchmark before it finished.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum BenchError {
    /// A program that the benchmark needs is not on this machine.
    #[error("{program} is not installed (Debian package {package}); nothing was measured")]
    Missing {
        program: String,
        /// The Debian package that provides the program.
        package: &'static str,
    },
    /// The options contradict each other.
    #[error("{0}; nothing was measured")]
    Usage(String),
    /// A program failed.
    #[error("`{command}` failed ({status}):\n{output}")]
    Failed {
        /// The command line.
        command: String,
        status: String,
        /// The program's stdout, followed by its stderr.
        output: String,
    },
    /// This machine lacks a capability that one of the measurements needs.
    #[error("{0}")]
    Unable(String),
    /// A system under test failed to start or stopped working.
    #[error("{0}")]
    Peer(String),
    /// A program's output could not be parsed.
    #[error("cannot find {what} in the output of {program}:\n{output}")]
    Unreadable {
        /// The item that is missing from the output.
        what: &'static str,
        /// The program that printed the output.
        program: &'static str,
        /// The complete output.
        output: String,
    },
    /// A file or process operation failed.
    #[error("{what}: {source}")]
    Io {
        /// The operation that failed.
        what: String,
        source: io::Error,
    },
}

impl BenchError {
    /// Returns a closure that wraps an I/O error with a description of the failed operation.
    pub(crate) fn io(what: impl Into<String>) -> impl FnOnce(io::Error) -> BenchError {
        let what = what.into();
        move |source| BenchError::Io { what, source }
    }
}

/// The captured output of a program.
#[derive(Debug, Clone)]
pub(crate) struct Output {
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Output {
    /// Returns an error reporting that `what` is missing from this output.
    pub(crate) fn lacks(&self, what: &'static str, program: &'static str) -> BenchError {
        BenchError::Unreadable { what, program, output: self.stdout.clone() }
    }
}

/// Runs `command` to completion and returns its output.
pub(crate) fn output(command: &mut Command) -> Result<Output, BenchError> {
    let shown = shown(command);
    let output =
        command.stdin(Stdio::null()).output().map_err(BenchError::io(format!("cannot run `{shown}`")))?;
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    let (stdout, stderr) = (text(&output.stdout), text(&output.stderr));
    if output.status.success() {
        return Ok(Output { stdout, stderr });
    }
    Err(BenchError::Failed { command: shown, status: output.status.to_string(), output: stdout + &stderr })
}

fn shown(command: &Command) -> String {
    let words = std::iter::once(command.get_program()).chain(command.get_args());
    words.map(|w| w.to_string_lossy()).collect::<Vec<_>>().join(" ")
}

/// Finds a program in the folder that `POSTGRES_BIN` names, among Debian's versioned PostgreSQL folders or on PATH.
pub(crate) fn find(program: &str, package: &'static str) -> Result<std::path::PathBuf, BenchError> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let debian = ["/usr/lib/postgresql/15/bin", "/usr/lib/postgresql/16/bin", "/usr/lib/postgresql/17/bin"];
    let chosen = std::env::var_os("POSTGRES_BIN").map(std::path::PathBuf::from);
    let folders = chosen.into_iter().chain(debian.map(Into::into)).chain(std::env::split_paths(&path));
    folders
        .map(|folder| folder.join(program))
        .find(|candidate| candidate.is_file())
        .ok_or_else(|| BenchError::Missing { program: program.to_owned(), package })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failing_program_says_what_it_printed() {
        let error =
            output(Command::new("sh").args(["-c", "echo out; echo err >&2; exit 3"])).expect_err("exit 3");
        let text = error.to_string();
        assert!(text.contains("out") && text.contains("err") && text.contains('3'), "{text}");
    }

    #[test]
    fn a_missing_program_names_its_package() {
        let error = find("no-such-program-here", "some-package").expect_err("missing");
        assert!(error.to_string().contains("some-package"));
    }
}
