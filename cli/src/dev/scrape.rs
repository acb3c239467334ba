//! `DIR/prometheus/`: a configuration with which Prometheus scrapes this cluster, and the rules of `dashboards/prometheus`.
//!
//! ```sh
//! prometheus --config.file DIR/prometheus/prometheus.yml
//! ```

use std::fmt::Write;
use std::path::Path;

use super::DevError;
use super::layout::{ChildSpec, Layout};
use crate::cluster_file::Role;

/// File that lists the autoscaled replicas. Prometheus reloads it when it changes.
const REPLICAS: &str = "replicas.yml";

const RULES: [(&str, &str); 2] = [
    ("recording.yml", include_str!("../../../dashboards/prometheus/recording.yml")),
    ("alerts.yml", include_str!("../../../dashboards/prometheus/alerts.yml")),
];

/// Rewrites all Prometheus files for the processes being started. `by_load` means that replicas are autoscaled.
pub(crate) fn write(dir: &Path, layout: &Layout, by_load: bool) -> Result<(), DevError> {
    let folder = dir.join("prometheus");
    let io = |what: &'static str| {
        let path = folder.clone();
        move |source| DevError::Io { what, path, source }
    };
    std::fs::create_dir_all(&folder).map_err(io("create"))?;
    for (name, rules) in RULES {
        std::fs::write(folder.join(name), rules).map_err(io("write"))?;
    }
    let (come_and_go, stay): (Vec<_>, Vec<_>) =
        layout.children.iter().partition(|child| by_load && child.is_replica());
    std::fs::write(folder.join("prometheus.yml"), configuration(&stay)).map_err(io("write"))?;
    write_replicas(dir, come_and_go)
}

/// Writes the list of currently running autoscaled replicas.
pub(crate) fn write_replicas<'a>(
    dir: &Path,
    replicas: impl IntoIterator<Item = &'a ChildSpec>,
) -> Result<(), DevError> {
    let path = dir.join("prometheus").join(REPLICAS);
    let text: String = replicas.into_iter().map(|child| format!("- {}\n", target(child))).collect();
    // Prometheus rejects an empty file, so write an empty list.
    let text = if text.is_empty() { "[]\n".to_owned() } else { text };
    std::fs::write(&path, text).map_err(|source| DevError::Io { what: "write", path, source })
}

fn configuration(children: &[&ChildSpec]) -> String {
    let mut text =
        "# Written by `sextant dev` at each start.\nglobal: {scrape_interval: 1s, evaluation_interval: 1s}\n\
                    rule_files: [recording.yml, alerts.yml]\nscrape_configs:\n"
            .to_owned();
    for role in [Role::Meta, Role::Segment, Role::Engine, Role::Router] {
        let of_role: Vec<_> = children.iter().filter(|child| child.role == role).collect();
        if of_role.is_empty() {
            continue;
        }
        let _ = writeln!(text, "  - job_name: sextant-{}", role.verb());
        if role == Role::Engine {
            let _ = writeln!(text, "    file_sd_configs: [{{files: [{REPLICAS}]}}]");
        }
        text += "    static_configs:\n";
        for child in of_role {
            let _ = writeln!(text, "      - {}", target(child));
        }
    }
    text
}

fn target(child: &ChildSpec) -> String {
    let zone = child.az.map(|az| format!(", zone: \"{az}\"")).unwrap_or_default();
    let (http, name) = (child.http, &child.name);
    format!("{{targets: [\"{http}\"], labels: {{instance: {name}{zone}}}}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_process_is_scraped() {
        let dir = tempfile::tempdir().expect("tempdir");
        let layout = Layout::new(dir.path(), 5440, 2, 1).expect("fits");
        let text =
            |name: &str| std::fs::read_to_string(dir.path().join("prometheus").join(name)).expect("there");
        write(dir.path(), &layout, true).expect("written");
        assert_eq!(text("prometheus.yml").matches("targets").count(), layout.children.len() - 1);
        assert_eq!(text(REPLICAS), "- {targets: [\"127.0.0.1:5491\"], labels: {instance: engine-2}}\n");
        write(dir.path(), &layout, false).expect("written");
        assert_eq!(text(REPLICAS), "[]\n");
        let text = text("prometheus.yml");
        assert_eq!(text.matches("targets").count(), layout.children.len());
        let node = "      - {targets: [\"127.0.0.1:5483\"], labels: {instance: segment-3, zone: \"1\"}}\n";
        assert!(text.contains(node), "{text}");
        assert!(dir.path().join("prometheus/alerts.yml").exists());
    }
}
