//! Isolation tests over real connections: scripts with expected output, histories of many clients that are searched for anomalies
//! (`append`), and random schedules compared with PostgreSQL (`schedules`). `answers` also compares statements that spill to disk
//! with PostgreSQL.
//!
//! Each file in `scripts/` is one scenario: the setup, the steps of its sessions, and the result of every step at each isolation
//! level. `UPDATE_EXPECTED=1` records the results instead of comparing them; review the diff before committing it. A blocked step
//! is detected from the engine's count of waiting transactions, so the tests do not depend on timing.
//!
//! PostgreSQL 15 runs `scripts/` in the same way. `stricter/` has the scenarios in which PostgreSQL corrupts its catalog or needs no lock, and
//! Sextant waits or fails instead. `looser/` has those in which only PostgreSQL waits.

mod answers;
mod append;
mod ddl_matrix;
mod kills;
mod player;
mod postgres;
mod reindex;
mod schedules;
mod script;
mod snapshots;

use std::path::PathBuf;

use player::TestServer;
use script::Script;

/// Returns the path and text of every script in a folder.
fn scripts_in(folder: &str) -> Vec<(PathBuf, String)> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/isolation").join(folder);
    let entries = std::fs::read_dir(folder).expect("the scripts");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    assert!(!paths.is_empty(), "the scripts are there");
    let read = |path: PathBuf| {
        let text = std::fs::read_to_string(&path).expect("a script");
        (path, text)
    };
    paths.into_iter().map(read).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_script_comes_out_as_written() {
    let update = sextant_testkit::updating();
    let mut wrong = Vec::new();
    for (path, text) in ["scripts", "stricter", "looser"].map(scripts_in).concat() {
        let script = Script::parse(&text);
        assert!(script.levels().next().is_some(), "{} names no isolation level", path.display());
        let mut came = script.head();
        for level in script.levels() {
            came.push_str(&player::play(&TestServer::open().await, &script, level).await);
        }
        if update {
            std::fs::write(&path, &came).expect("written");
        } else if came != text {
            wrong.push(format!("{}:\n{came}", path.display()));
        }
    }
    assert!(wrong.is_empty(), "came out differently:\n\n{}", wrong.join("\n"));
}
