//! Tests the path from facts to findings.

use serde_json::{Value, from_value, json};
use sextant_meta::managed::{Endpoint, ManagedVolume, Phase};
use sextant_meta::{Origin, VolumeInfo};
use sextant_node::conditions::{self, Condition};
use sextant_redo::wire::{Epochs, SegmentState};
use sextant_redo::{
    BranchCopyMode, ClusterId, FeatureLevel, Geometry, Lsn, MembershipEpoch, NodeId, PgId, SegmentId,
    VolumeEpoch, VolumeId,
};
use sextant_volume::progress::CopyProgress;

use crate::facts::Unanswered;
use crate::{EngineFacts, Facts, Kind, Limits, NodeFacts, Report, samples};

const SEGMENT: SegmentId = SegmentId { volume: VolumeId(9), pg: PgId(0) };
const HEALTHY: [&str; 0] = [];

/// Returns a healthy cluster with one volume, whose six copies have just advanced to LSN 700.
fn cluster() -> Facts {
    let node = |id: u64| {
        let at = "127.0.0.1:1";
        json!({ "id": id, "uuid": "", "az": (id - 1) / 2, "addr": at, "http": at, "alive": true })
    };
    let volume = json!({
        "id": 9, "name": "main", "geometry": Geometry::default(), "geometry_epoch": 1, "epoch": 3,
        "writer": { "instance": "e", "advertise": "e:1", "http": "e:2", "epoch": 3 },
        "pgs": [samples::info(Vec::new())],
    });
    let nodes: Vec<Value> = (1..=6).map(node).collect();
    let view =
        json!({ "cluster": ClusterId(7), "term": 1, "members": [], "nodes": nodes, "volumes": [volume] });
    let mut facts = Facts::new(from_value(view).expect("a view"));
    facts.view.level = FeatureLevel::CURRENT;
    facts.view.writers_silent_ms.insert(SEGMENT.volume, 0);
    facts.engines.insert("e:2".to_owned(), Ok(EngineFacts::read(&json!({ "ok": true }))));
    (1..=6).for_each(|node| set_copy(&mut facts, node, 700, 0));
    facts
}

fn set_copy(facts: &mut Facts, node: u64, scl: u64, unchanged_s: u64) {
    let (scl, epochs) = (Lsn(scl), Epochs { volume: VolumeEpoch(3), membership: MembershipEpoch(1) });
    let (log_start, truncations) = (Lsn::ZERO, Vec::new());
    let state =
        SegmentState { segment: SEGMENT, epochs, scl, highest: scl, vdl: scl, log_start, truncations };
    facts.segments.insert(NodeId(node), Ok(vec![state]));
    let segments = json!([{ "volume": 9, "pg": 0, "advanced_at_s": 1000 - unchanged_s }]);
    let health = json!({ "detail": { "clock_s": 1000, "segments": segments, "archive": {} } });
    facts.nodes.insert(NodeId(node), Ok(NodeFacts::read(&health, "")));
}

fn node(facts: &mut Facts, id: u64) -> &mut NodeFacts {
    facts.nodes.values_mut().flatten().nth(id as usize - 1).expect("a node")
}

fn engine(facts: &mut Facts) -> &mut EngineFacts {
    facts.engines.values_mut().flatten().next().expect("an engine")
}

fn problems(facts: &Facts) -> Vec<&'static str> {
    Report::new(facts, Limits::default()).problems.iter().map(|problem| problem.kind.name).collect()
}

fn notices(facts: &Facts) -> Vec<&'static str> {
    Report::new(facts, Limits::default()).notices.iter().map(|notice| notice.kind.name).collect()
}

#[test]
fn members_that_restart_with_empty_folders_are_no_healthy_cluster() {
    let mut facts = Facts::new(cluster().view);
    facts.view.nodes.clear();
    facts.view.volumes.clear();
    assert_eq!(problems(&facts), ["no_storage"]);
}

#[test]
fn an_unfinished_upgrade_is_a_notice() {
    let mut facts = cluster();
    for level in [FeatureLevel::ENDPOINTS, FeatureLevel(FeatureLevel::CURRENT.0 - 1)] {
        facts.view.level = level;
        assert_eq!((problems(&facts), notices(&facts)), (vec![], vec!["upgrade_unfinished"]));
    }
}

#[test]
fn the_writing_region_reports_a_follower_that_lags_or_is_gone() {
    let with = |left_s: u64, replicas: Value| {
        let (mut facts, detail) = (cluster(), json!({ "region_left_s": left_s, "replicas": replicas }));
        *engine(&mut facts) = EngineFacts::read(&json!({ "ok": true, "detail": detail }));
        facts.followed.insert(SEGMENT.volume);
        problems(&facts)
    };
    assert_eq!(with(60, json!([{ "region": true, "lag_ms": 80.5 }])), HEALTHY);
    assert_eq!(with(60, json!([{ "region": true, "lag_ms": 40_000.5 }])), ["region_lags"]);
    assert_eq!(with(60, json!([{ "lag_ms": 1.0 }])), ["region_lags"]);
    assert_eq!(with(2, json!([])), HEALTHY, "the follower has yet to find a new writer");
    assert_eq!(with(4000, json!([])), ["region_lags"]);
    let mut facts = cluster();
    engine(&mut facts).follower_left_s = Some(60);
    assert_eq!(problems(&facts), HEALTHY, "no region should follow it");
}

#[test]
fn a_replica_that_replies_but_applies_no_log_is_reported() {
    let mut facts = cluster();
    let standby = json!({ "volume": 9, "instance": "r", "advertise": "r:1", "http": "r:2" });
    facts.view.standbys.push(from_value(standby).expect("a standby"));
    for (lag_ms, expected) in [(900, vec![]), (45_000, vec!["replica_lags"])] {
        let replica = EngineFacts::read(&json!({ "detail": { "lag_ms": lag_ms } }));
        facts.engines.insert("r:2".to_owned(), Ok(replica));
        assert_eq!(problems(&facts), expected);
    }
}

#[test]
fn a_writer_that_replies_but_makes_no_progress_is_reported() {
    let with = |change: fn(&mut EngineFacts)| {
        let mut facts = cluster();
        change(engine(&mut facts));
        problems(&facts)
    };
    assert_eq!(with(|engine| engine.progress.commit_wait_s = 5), HEALTHY);
    assert_eq!(with(|engine| engine.progress.commit_wait_s = 20), ["commits_stalled"]);
    assert_eq!(with(|engine| engine.progress.region_wait_s = 20), ["region_bound"]);
    assert_eq!(with(|engine| engine.progress.read_error = Some("no copy".into())), ["reads_fail"]);
    assert_eq!(with(|engine| engine.admission.thread_wait_s = 20), ["sessions_stuck"]);
    assert_eq!(with(|engine| engine.admission.slots_full_s = 20), ["slots_full"]);
    assert_eq!(with(|engine| engine.is_serving = false), ["no_sql"]);
    let mut facts = cluster();
    facts.engines.insert("e:2".to_owned(), Err(Unanswered { why: "refused".into(), is_fault: false }));
    assert_eq!(problems(&facts), ["not_answering"]);
}

#[test]
fn a_copy_is_stalled_only_if_it_lacks_old_log_and_stands_still() {
    let mut facts = cluster();
    set_copy(&mut facts, 6, 500, 600);
    assert_eq!(problems(&facts), HEALTHY, "the first write after an idle time is on its way");
    let copy =
        CopyProgress { pg: PgId(0), node: NodeId(6), awaited: Lsn(600), behind_s: 60, unreachable_s: 0 };
    engine(&mut facts).progress.copies.push(copy);
    assert_eq!(problems(&facts), ["copy_stalled"]);
    set_copy(&mut facts, 6, 550, 1);
    assert_eq!(problems(&facts), HEALTHY, "it is slow, but advances");

    let mut idle = cluster();
    (1..=6).for_each(|node| set_copy(&mut idle, node, 700, 600));
    assert_eq!(problems(&idle), HEALTHY);
    set_copy(&mut idle, 6, 500, 600);
    assert_eq!(problems(&idle), ["copy_stalled"]);
}

#[test]
fn a_node_that_copies_pages_is_neither_healthy_nor_stalled() {
    for (is_copying, advanced_at_s, copied_at_s, expected, shown) in [
        (true, 999, 999, "copying_pages", ", copying pages"),
        (true, 400, 999, "copying_pages", ", copying pages"),
        (false, 400, 999, "copying_pages", ", copying pages"),
        (true, 400, 900, "copy_stalled", ", STALLED"),
    ] {
        let mut facts = cluster();
        (1..=5).for_each(|node| set_copy(&mut facts, node, 700, 600));
        set_copy(&mut facts, 6, 500, 0);
        let copy = json!({ "volume": 9, "pg": 0, "advanced_at_s": advanced_at_s, "copying": is_copying });
        let detail =
            json!({ "clock_s": 1000, "copied_at_s": copied_at_s, "segments": [copy], "archive": {} });
        *node(&mut facts, 6) = NodeFacts::read(&json!({ "detail": detail }), "");
        assert_eq!(problems(&facts), [expected]);
        let screen = Report::new(&facts, Limits::default()).to_string();
        assert!(screen.contains(shown) && screen.contains("writable, degraded"), "{screen}");
    }
}

#[test]
fn an_idle_volume_on_three_hung_disks_cannot_commit() {
    let mut facts = cluster();
    let hung = Condition { kind: conditions::Kind::DiskHung, what: "it hangs".into(), for_s: 20 };
    (1..=3).for_each(|id| node(&mut facts, id).process.conditions.push(hung.clone()));
    assert_eq!(problems(&facts), ["no_write_quorum", "disk_hung", "disk_hung", "disk_hung"]);
}

#[test]
fn a_volume_that_was_never_opened_depends_on_its_nodes_like_any_other() {
    let with = |lost: usize| {
        let mut facts = cluster();
        let volume = &mut facts.view.volumes[0];
        (volume.writer, volume.epoch) = (None, VolumeEpoch(0));
        volume.pgs[0].members.iter_mut().for_each(|member| member.created = false);
        facts.segments.values_mut().flatten().for_each(Vec::clear);
        facts.view.nodes[..lost].iter_mut().for_each(|node| node.alive = false);
        facts
    };
    assert_eq!(problems(&with(0)), HEALTHY);
    assert_eq!(problems(&with(2)), ["node_silent", "node_silent"]);
    assert_eq!([problems(&with(3))[0], problems(&with(4))[0]], ["no_write_quorum", "no_read_quorum"]);
    let advice = Report::new(&with(1), Limits::default()).problems.remove(0).todo;
    assert!(!advice.contains("node remove"), "that would be refused: {advice}");
}

#[test]
fn a_volume_on_three_full_disks_cannot_grow() {
    let mut facts = cluster();
    (1..=2).for_each(|id| node(&mut facts, id).is_full = true);
    assert_eq!(problems(&facts), HEALTHY);
    node(&mut facts, 3).is_full = true;
    assert_eq!(problems(&facts), ["disk_full"]);
}

#[test]
fn only_a_volume_that_should_have_an_engine_lacks_one() {
    let mut facts = cluster();
    let main = &mut facts.view.volumes[0];
    main.paused = main.writer.take();
    let (archive, copying) = (String::new(), BranchCopyMode::OnWrite);
    let origin = Some(Origin { archive, cluster: ClusterId(7), volume: main.id, lsn: Lsn(1), copying });
    let (id, name) = (VolumeId(10), "test".to_owned());
    let clone = VolumeInfo { id, name, origin, paused: None, pgs: Vec::new(), ..main.clone() };
    facts.view.volumes.push(clone);
    assert_eq!(problems(&facts), HEALTHY, "one is paused, and the other is a clone");
    facts.view.volumes[1].origin.as_mut().expect("an origin").copying = BranchCopyMode::Done;
    assert_eq!((problems(&facts), notices(&facts)), (vec![], vec!["resting"]), "a finished copy or restore");
    facts.engines.clear();
    assert_eq!(problems(&facts), ["no_sql"], "the paused engine has died");
    facts.view.volumes[0].name = "main.before-rewind-test".to_owned();
    assert_eq!(problems(&facts), ["no_sql"], "a user chose that name");
    facts.view.volumes[0].name = "main.before-rewind-1".to_owned();
    assert_eq!(problems(&facts), HEALTHY);
    facts.view.volumes[1].name = "main".to_owned();
    assert_eq!(problems(&facts), ["no_sql"], "a rewound volume is no branch");
}

#[test]
fn an_endpoint_needs_a_controller_and_an_engine_when_it_is_asked_for() {
    let with = |run, wanted_s, controller_silent_s| {
        let mut facts = cluster();
        facts.view.volumes[0].writer = None;
        let record = json!({
            "id": 1, "created_ms": 0, "phase": Phase::Ready, "is_branch": true, "is_schema_only": false,
            "is_protected": false,
        });
        let endpoint = Some(Endpoint { settings: Default::default(), run });
        let record = ManagedVolume { endpoint, ..from_value(record).expect("a record") };
        facts.managed.by_name.insert("main".to_owned(), record);
        facts.endpoints.wanted_s.insert(5, wanted_s);
        facts.endpoints.controller_silent_s = controller_silent_s;
        problems(&facts)
    };
    assert_eq!([with(None, 60, 0), with(Some(5), 2, 0)], [HEALTHY, HEALTHY]);
    assert_eq!(with(Some(5), 60, 0), ["no_sql"]);
    assert_eq!(with(None, 0, 60), ["no_controller"]);
}

#[test]
fn a_wrong_clock_is_told_from_a_slow_reply_and_from_the_observers_clock() {
    let mut facts = cluster();
    (1..=6).for_each(|id| node(&mut facts, id).process.clock_ahead_ms = Some((90_000, 90_010)));
    node(&mut facts, 1).process.clock_ahead_ms = Some((70_000, 90_010));
    assert_eq!(problems(&facts), HEALTHY);
    node(&mut facts, 1).process.clock_ahead_ms = Some((29_990, 30_000));
    let found = Report::new(&facts, Limits::default()).problems;
    assert!(found.len() == 1 && found[0].what.contains("60 s behind"), "{found:?}");
}

#[test]
fn the_restorable_times_are_shown_and_a_missing_archive_is_a_notice() {
    let mut facts = cluster();
    for (id, from_s, to_s) in [(1, 60, Some(600)), (2, 120, None)] {
        let archive = json!({ "restorable": [{ "volume": 9, "from_s": from_s, "to_s": to_s }] });
        node(&mut facts, id).archive = from_value(archive).ok();
    }
    let screen = Report::new(&facts, Limits::default()).to_string();
    assert!(screen.contains("restorable from 1970-01-01 00:02:01 to 1970-01-01 00:10:00"), "{screen}");
    (1..=6).for_each(|id| node(&mut facts, id).archive = None);
    let report = Report::new(&facts, Limits::default());
    assert_eq!((report.problems.len(), report.notices[0].kind), (0, Kind::NO_BACKUPS));
}

#[test]
fn every_kind_has_a_runbook() {
    let page = include_str!("../../../docs/operations.md");
    let address = |heading: &str| format!("docs/operations.md#{}", heading.to_lowercase().replace(' ', "-"));
    let sections: Vec<String> =
        page.lines().filter_map(|line| line.strip_prefix("### ")).map(address).collect();
    for kind in Kind::ALL {
        assert!(sections.iter().any(|section| section == kind.runbook), "{kind:?}");
    }
}

#[test]
fn a_drive_that_never_registered_is_reported_once_for_its_process() {
    let mut facts = cluster();
    let told =
        NodeFacts::read(&json!({ "detail": { "drives_down": { "10.0.0.1:2": "it is missing" } } }), "");
    (1..=2).for_each(|id| node(&mut facts, id).drives_down.clone_from(&told.drives_down));
    assert_eq!(problems(&facts), ["disk_hung"]);
}
