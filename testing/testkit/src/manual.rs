//! Runs the commands of the manual's page on disasters, so that the page cannot drift from the product.

use std::collections::VecDeque;
use std::ffi::{OsStr, OsString};
use std::path::Path;
use std::process::Command;

use crate::cluster::{ClusterHandle, StandaloneProcess};
use crate::{output, tool_command};

const PAGE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs/operations/disasters.md");

/// Returns each command block of the page, with the second-level heading that it is under.
pub fn command_blocks() -> Vec<(String, String)> {
    blocks_in(&std::fs::read_to_string(PAGE).expect("the page on disasters"))
}

/// Every fenced block counts as commands, unless it is marked as `text`.
fn blocks_in(page: &str) -> Vec<(String, String)> {
    let (mut blocks, mut heading, mut lines) = (Vec::new(), "", page.lines().map(str::trim));
    while let Some(line) = lines.next() {
        if let Some(title) = line.strip_prefix("## ") {
            heading = title;
        } else if let Some(language) = line.strip_prefix("```") {
            let block: Vec<&str> = lines.by_ref().take_while(|line| *line != "```").collect();
            if language != "text" {
                blocks.push((heading.to_owned(), block.join("\n")));
            }
        }
    }
    blocks
}

/// The command blocks of one section. The test fails if it drops the procedure before all have run.
pub struct Procedure {
    blocks: VecDeque<String>,
    variables: Vec<(String, OsString)>,
}

impl Procedure {
    /// Reads the section with this heading.
    #[track_caller]
    pub fn of(heading: &str) -> Procedure {
        let blocks = command_blocks().into_iter().filter(|(under, _)| under == heading);
        let blocks: VecDeque<String> = blocks.map(|(_, block)| block).collect();
        assert!(!blocks.is_empty(), "the page on disasters has no commands under \"{heading}\"");
        Procedure { blocks, variables: Vec::new() }
    }

    /// Sets a shell variable for the remaining blocks.
    #[must_use]
    pub fn set(mut self, name: &str, value: impl AsRef<OsStr>) -> Procedure {
        self.variables.push((name.to_owned(), value.as_ref().to_owned()));
        self
    }

    /// Sets `META` and `ARCHIVE` to those of a cluster.
    #[must_use]
    pub fn on(self, cluster: &ClusterHandle) -> Procedure {
        self.set("META", cluster.meta_flags().join(" ")).set("ARCHIVE", cluster.data().join("archive"))
    }

    #[track_caller]
    fn shell(&self, prelude: &str) -> Command {
        let block = self.blocks.front().expect("the section has another command block");
        let mut shell = tool_command("bash");
        shell.args(["-euo", "pipefail", "-c", &format!("{prelude}{block}")]);
        shell.envs(self.variables.iter().cloned());
        shell
    }

    /// Runs the next block and returns its output. A block that fails remains the next one.
    #[track_caller]
    pub fn try_next(&mut self) -> Result<String, String> {
        let (status, printed) = output(&mut self.shell(""));
        if !status.success() {
            return Err(printed);
        }
        self.blocks.pop_front();
        Ok(printed)
    }

    /// Runs the next block, which must succeed, and returns its output.
    #[track_caller]
    pub fn run_next(&mut self) -> String {
        self.try_next().unwrap_or_else(|printed| panic!("{}\n{printed}", self.blocks[0]))
    }

    /// Starts the next block, which must be one `sextant` command that runs a server.
    #[track_caller]
    pub fn start_next(&mut self, log: &Path) -> StandaloneProcess {
        let prelude = format!("sextant() {{ exec sextant --supervisor {} \"$@\"; }}\n", std::process::id());
        let process = StandaloneProcess::spawn(self.shell(&prelude), log);
        self.blocks.pop_front();
        process
    }
}

impl Drop for Procedure {
    fn drop(&mut self) {
        let is_done = self.blocks.is_empty() || std::thread::panicking();
        assert!(is_done, "the test has not run these commands of the manual: {:?}", self.blocks);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_belong_to_their_section_and_output_is_no_command() {
        let page = "## A\n```sh\none\n## two\n```\n```text\nout\n```\n## B\n### C\n1. Run:\n   ```\n   three\n   ```\n";
        let expected = [("A", "one\n## two"), ("B", "three")].map(|(a, b)| (a.to_owned(), b.to_owned()));
        assert_eq!(blocks_in(page), expected);
    }
}
