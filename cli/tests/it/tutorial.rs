//! Runs the commands of the tutorial in one shell, and compares their output with what the page shows.

use std::path::Path;

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{installed, output, tool_command};

/// The line that the shell prints after each command that succeeds.
const DONE: &str = "-- command done --";

/// Returns each command in the `console` blocks of a page, with the output shown for it.
fn commands(page: &str) -> Vec<(&str, &str)> {
    let blocks = page.split("```console").skip(1).filter_map(|rest| rest.split("```").next());
    let steps = blocks.flat_map(|block| block.split("\n$ ").skip(1));
    steps.map(|step| step.split_once('\n').unwrap_or((step, ""))).collect()
}

/// Compares output, ignoring empty lines and trailing blanks. In `shown`, `...` matches any text.
fn is_as_shown(shown: &str, printed: &str) -> bool {
    fn matches(shown: &str, printed: &str) -> bool {
        let Some((start, more)) = shown.split_once("...") else { return shown == printed };
        let Some(rest) = printed.strip_prefix(start) else { return false };
        (0..=rest.len()).filter_map(|at| rest.get(at..)).any(|tail| matches(more, tail))
    }
    let trimmed = |text: &str| {
        text.lines().map(str::trim_end).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
    };
    matches(&trimmed(shown), &trimmed(printed))
}

#[test]
fn the_commands_print_what_the_page_shows() {
    if !installed("psql") || !installed("jq") {
        return;
    }
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/getting-started/tutorial.md");
    let page = std::fs::read_to_string(path).expect("the tutorial");
    let commands = commands(&page);
    assert_eq!(commands.len(), page.matches("\n$ ").count(), "a command is outside a console block");

    let cluster = Cluster::new();
    let folder = tempfile::tempdir().expect("a folder");
    std::fs::create_dir_all(cluster.data()).expect("the data folder");
    std::os::unix::fs::symlink(cluster.data(), folder.path().join("sextant-data")).expect("a link");

    // The ports are the only change to the page's commands.
    let start = "sextant dev --detach";
    let script: String = commands.iter().map(|(command, _)| format!("{command}\necho '{DONE}'\n")).collect();
    assert!(script.starts_with(start), "{script}");
    let script = script.replace(start, &format!("{start} --base-port {}", cluster.port()));
    let mut shell = tool_command("bash");
    shell.args(["-euo", "pipefail", "-c", &script]).current_dir(&folder);
    shell.env("PSQLRC", "/dev/null").env("LC_ALL", "C");
    let (status, printed) = output(&mut shell);

    let outputs: Vec<&str> = printed.split(DONE).collect();
    assert!(status.success(), "{:?} failed:\n{printed}", commands.get(outputs.len() - 1));
    assert_eq!(outputs.len(), commands.len() + 1, "{printed}");
    for ((command, shown), printed) in commands.iter().zip(outputs) {
        assert!(is_as_shown(shown, printed), "$ {command}{printed}\nThe page shows:\n{shown}");
    }
}

#[test]
fn other_output_is_noticed() {
    assert!(is_as_shown("...\n4/6 copies...", "volume main \n\n4/6 copies, degraded\n"));
    for (shown, printed) in [("COPY 2", "COPY 20"), ("", "ERROR"), ("...a...b", "b a"), ("a...", "ba")] {
        assert!(!is_as_shown(shown, printed), "{shown:?} matches {printed:?}");
    }
}
