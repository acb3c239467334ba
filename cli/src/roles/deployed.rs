//! Tests that the program accepts the unit and configuration files in `deploy/`.

use std::path::PathBuf;

use clap::Parser;

use crate::{Cli, Meta, Segment, Verb, instance};

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("../deploy")
}

/// Parses the command line of a role's systemd unit as it would run on the first host, with the files in `deploy/`.
fn started(role: &str) -> Verb {
    let text = |path: &str| std::fs::read_to_string(folder().join(path)).expect(path);
    let unit = text(&format!("systemd/sextant-{role}.service"));
    let of_unit = |key: &str| unit.lines().find_map(|line| line.strip_prefix(key)).expect(key);
    let host = text(&of_unit("EnvironmentFile=").replace("/etc/sextant/", "etc/"));
    let host: Vec<(&str, &str)> =
        host.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('=')).collect();
    let here = format!("{}/etc/", folder().display());
    // systemd expands each variable to exactly one word.
    let word = |word: &str| {
        let word = word.replace("/etc/sextant/", &here).replace("%H", "db1").replace("%i", "endpoint-7-1");
        host.iter().fold(word, |word, (name, value)| word.replace(&format!("${{{name}}}"), value))
    };
    let command: Vec<String> = of_unit("ExecStart=").split_whitespace().map(word).collect();
    assert!(!command.iter().any(|word| word.contains("${") || word.contains('%')), "{command:?}");
    Cli::try_parse_from(&command).unwrap_or_else(|error| panic!("{command:?}: {error}")).verb
}

#[test]
fn units_and_files_fit_together() {
    let Verb::Meta(Meta { member: meta, verb: None }) = started("meta") else { panic!("another role") };
    let meta = meta.resolve().expect("complete");
    assert_eq!(meta.peers[&meta.id], meta.listen);

    let Verb::Segment(Segment { node, verb: None }) = started("segment") else { panic!("another role") };
    let node = node.resolve().expect("complete");
    assert!(node.meta.contains(&meta.listen) && node.check().is_ok());

    let Verb::Router(router) = started("router") else { panic!("another role") };
    assert_eq!(router.resolve().expect("complete").0.meta, node.meta);

    let Verb::Instance(instance::Verb::Autoscale(_)) = started("autoscale") else { panic!("another verb") };

    let Verb::Controller(controller) = started("controller") else { panic!("another role") };
    let file = super::config_file::from_file(controller.config.path()).expect("a valid file");
    assert_eq!(controller.resolve(&file).expect("complete").http.ip(), meta.listen.ip());

    // The engines' configurations are complete except for the password file, which is not in the repository.
    for unit in ["engine", "endpoint@"] {
        let Verb::Engine(engine) = started(unit) else { panic!("another role") };
        let missing = engine.resolve().expect_err("no password").to_string();
        assert!(missing.contains("/etc/sextant/superuser-password"), "{missing}");
    }
}
