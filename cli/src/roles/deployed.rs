//! Tests that the program accepts the units of `deploy/` with the files that `sextant deploy plan` writes.

use std::fs::read_to_string;
use std::net::SocketAddr;
use std::path::Path;

use clap::Parser;

use super::Role;
use crate::{Cli, Meta, Segment, Verb, deploy, instance};

/// Parses the command line of a unit, with the files that a host has in `etc`.
fn started(unit: &Path, etc: &Path) -> Verb {
    parse(&command_of(unit, etc))
}

fn parse(command: &[String]) -> Verb {
    Cli::try_parse_from(command).unwrap_or_else(|error| panic!("{command:?}: {error}")).verb
}

fn command_of(unit: &Path, etc: &Path) -> Vec<String> {
    let (unit, etc) = (read_to_string(unit).expect("a unit"), format!("{}/", etc.display()));
    let of_unit = |key: &str| unit.lines().find_map(|line| line.strip_prefix(key)).expect(key);
    let host = read_to_string(of_unit("EnvironmentFile=").replace("/etc/sextant/", &etc)).expect("variables");
    let host: Vec<(&str, &str)> =
        host.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once('=')).collect();
    // systemd expands each variable to exactly one word.
    let word = |word: &str| {
        let word = word.replace("/etc/sextant/", &etc).replace("%i", "endpoint-7-1");
        host.iter().fold(word, |word, (name, value)| word.replace(&format!("${{{name}}}"), value))
    };
    let command: Vec<String> = of_unit("ExecStart=").split_whitespace().map(word).collect();
    assert!(!command.iter().any(|word| word.contains("${") || word.contains('%')), "{command:?}");
    command
}

/// Plans three hosts in `dir`, and makes the first host's files refer to their own folder.
fn plan(dir: &Path, network: &str) {
    let host = |n: u8| {
        format!(
            "[[hosts]]\nname = 'db{n}'\naddress = '{network}{n}'\nzone = {n}\n\
             roles = ['meta', 'segment', 'engine', 'router', 'controller']\n"
        )
    };
    let file = dir.join("cluster.toml");
    std::fs::write(&file, format!("archive = '/srv/sextant-archive'\n{}", [1, 2, 3].map(host).concat()))
        .expect("written");
    let words =
        [Path::new("sextant"), Path::new("deploy"), Path::new("plan"), &file, Path::new("--dir"), dir];
    let Verb::Deploy(verb) = Cli::parse_from(words).verb else { panic!("another verb") };
    deploy::run(verb).expect("planned");
    let etc = dir.join("hosts/db1/etc");
    for name in ["engine.toml", "endpoint.toml"] {
        let text = read_to_string(etc.join(name)).expect(name);
        std::fs::write(etc.join(name), text.replace("/etc/sextant", &etc.to_string_lossy()))
            .expect("written");
    }
}

fn assert_ports(role: Role, listen: &[SocketAddr], http: SocketAddr) {
    let ports: Vec<u16> = listen.iter().map(SocketAddr::port).collect();
    assert_eq!((ports.as_slice(), http.port()), (role.ports(), role.http_port()), "{role}");
}

fn check_units(network: &str) {
    let dir = tempfile::tempdir().expect("a folder");
    plan(dir.path(), network);
    let host = dir.path().join("hosts/db1");
    let started =
        |role: &str| started(&host.join(format!("systemd/sextant-{role}.service")), &host.join("etc"));

    let Verb::Meta(Meta { member: meta, verb: None }) = started("meta") else { panic!("another role") };
    let meta = meta.resolve().expect("complete");
    assert!(meta.peers[&meta.id] == meta.listen && meta.check().is_ok());
    assert_ports(Role::Meta, &[meta.listen], meta.http);

    let Verb::Segment(Segment { node, verb: None }) = started("segment") else { panic!("another role") };
    let node = node.resolve().expect("complete");
    assert!(node.meta.contains(&meta.listen) && node.check().is_ok() && node.archive.is_some());
    assert_ports(Role::Segment, &[node.listen], node.http);

    let Verb::Router(router) = started("router") else { panic!("another role") };
    let (router, features) = router.resolve().expect("complete");
    assert!(router.meta == node.meta && features.tls.is_some() && features.serves_all_volumes);
    assert_ports(Role::Router, &[router.listen, router.listen_reader], router.http);

    let Verb::Controller(controller) = started("controller") else { panic!("another role") };
    let file = super::config_file::from_file(controller.config.path()).expect("a valid file");
    assert_ports(Role::Controller, &[], controller.resolve(&file).expect("complete").http);

    let [engine, endpoint] = ["engine", "endpoint@"].map(|unit| {
        let Verb::Engine(engine) = started(unit) else { panic!("another role") };
        let engine = engine.resolve().expect("complete");
        assert!(
            engine.superuser_password.is_some()
                && engine.ssl_cert_file.is_some()
                && engine.hba_file.is_some()
        );
        engine
    });
    assert_eq!((engine.instance.as_str(), endpoint.listen.ip()), ("db1", meta.listen.ip()));
    assert_ports(Role::Engine, &[engine.listen], engine.http);
}

#[test]
fn units_and_planned_files_fit_together() {
    check_units("192.0.2.");
    check_units("2001:db8::");
}

#[test]
fn a_planned_file_has_the_values_that_its_unit_passes() {
    let dir = tempfile::tempdir().expect("a folder");
    plan(dir.path(), "2001:db8::");
    let host = dir.path().join("hosts/db2");
    for role in Role::ALL {
        let command = command_of(&host.join(format!("systemd/sextant-{role}.service")), &host.join("etc"));
        let [_, _, _, file, flags @ ..] = command.as_slice() else { panic!("{command:?}") };
        let keys: serde_json::Value = sextant_node::config::load(file.as_ref()).expect("a valid file");
        assert!(!flags.is_empty());
        for pair in flags.chunks(2) {
            let value = &keys[pair[0].trim_start_matches('-').replace('-', "_")];
            assert_eq!(sextant_node::settings::format_value(value), pair[1], "{role} {}", pair[0]);
        }
    }
}

#[test]
fn the_autoscaler_accepts_its_unit() {
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy");
    let verb = started(&deploy.join("systemd/sextant-autoscale.service"), &deploy.join("etc"));
    assert!(matches!(verb, Verb::Instance(instance::Verb::Autoscale(_))));
}
