//! Reads `exceptions.txt`, which lists the workloads that do not run under some conditions.

use std::path::Path;

use sextant_testkit::Tier;

use super::conditions::CONDITIONS;
use super::workload::Source;

/// The conditions and the workload of each line that applies to the current tier.
pub(super) struct Exceptions(Vec<(Vec<String>, String)>);

impl Exceptions {
    /// Reads the file at run time, so that a change needs no build.
    pub(super) fn read(sources: &[Source]) -> Exceptions {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/answers/crossing/exceptions.txt");
        let text = std::fs::read_to_string(path).expect("the list of exceptions");
        let mut all = Vec::new();
        for line in text.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
            let head = line.split_once(": ").map_or("", |(head, _reason)| head);
            let [cause @ ("nature" | "fault"), choices, workload] = head.split(' ').collect::<Vec<_>>()[..]
            else {
                panic!("an exception has a cause, conditions, a workload and a reason: {line}");
            };
            let is_known =
                workload.starts_with("generated/") || sources.iter().any(|one| one.name == workload);
            assert!(is_known, "no such workload: {line}");
            for choice in choices.split(',') {
                let names: Vec<String> = choice.split('+').map(str::to_owned).collect();
                let exists = |name: &String| CONDITIONS.iter().any(|kind| kind.name == name);
                assert!(names.iter().all(exists), "no such condition: {line}");
                if cause == "nature" || Tier::current() < Tier::Long {
                    all.push((names, workload.to_owned()));
                }
            }
        }
        Exceptions(all)
    }

    pub(super) fn leaves_out(&self, conditions: &[&str], workload: &str) -> bool {
        let applies = |names: &[String]| names.iter().all(|name| conditions.contains(&name.as_str()));
        self.0.iter().any(|(names, own)| own == workload && applies(names))
    }
}
