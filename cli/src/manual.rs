//! `sextant completions` and `sextant man`: generate shell completions and man pages from the command definitions.

use std::io::{self, Write};
use std::path::PathBuf;

use clap::{Args, CommandFactory};
use clap_complete::Shell;

use crate::Cli;

/// Print a shell completion script
#[derive(Debug, Args)]
pub(crate) struct Completions {
    /// The shell
    #[arg(value_enum, value_name = "SHELL")]
    shell: Shell,
}

/// Write a man page for each command
#[derive(Debug, Args)]
pub(crate) struct Man {
    /// Folder for the pages, such as /usr/local/share/man/man1; created if missing
    #[arg(value_name = "DIR")]
    dir: PathBuf,
}

/// A failure to write the man pages.
#[derive(Debug, thiserror::Error)]
#[error("cannot write the manual to {dir}: {source}", dir = .dir.display())]
pub(crate) struct ManError {
    dir: PathBuf,
    source: io::Error,
}

/// Prints the completion script.
pub(crate) fn completions(of: &Completions) -> io::Result<()> {
    let mut script = Vec::new();
    clap_complete::generate(of.shell, &mut Cli::command(), "sextant", &mut script);
    io::stdout().write_all(&script)
}

/// Writes the man pages.
pub(crate) fn man(Man { dir }: Man) -> Result<(), ManError> {
    let written = std::fs::create_dir_all(&dir).and_then(|()| clap_mangen::generate_to(Cli::command(), &dir));
    written.map_err(|source| ManError { dir, source })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_has_a_page() {
        let dir = tempfile::tempdir().expect("a folder");
        let pages = dir.path().join("man1");
        man(Man { dir: pages.clone() }).expect("written");
        for (page, says) in [
            ("sextant.1", "sextant\\-segment(1)"),
            ("sextant-engine.1", "cache\\-bytes"),
            ("sextant-segment-replace.1", "protection group"),
        ] {
            let text = std::fs::read_to_string(pages.join(page)).expect(page);
            assert!(text.contains(says), "{page}: {text}");
        }
        let file = dir.path().join("file");
        std::fs::write(&file, "").expect("written");
        let refused = man(Man { dir: file }).expect_err("no folder").to_string();
        assert!(refused.contains("/file"), "{refused}");
    }

    #[test]
    fn every_command_can_be_parsed() {
        Cli::command().debug_assert();
    }

    #[test]
    fn every_shell_has_a_script() {
        for shell in [Shell::Bash, Shell::Zsh, Shell::Fish, Shell::Elvish, Shell::PowerShell] {
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "sextant", &mut script);
            let script = String::from_utf8(script).expect("text");
            assert!(script.contains("--cache-bytes") || script.contains("cache-bytes"), "{shell}");
        }
    }
}
