//! Tests endpoints, expiry and protection.

use sextant_redo::SegmentLayout;

use super::*;
use crate::branch_jobs::{Job, JobChange, Recipe};
use crate::managed::{Endpoint, EndpointSettings, ManagedVolume, Phase, VolumeChange};

struct Log {
    state: MetaState,
    index: u64,
}

fn record(id: u64) -> ManagedVolume {
    ManagedVolume {
        id,
        created_ms: 0,
        phase: Phase::Creating,
        is_branch: true,
        parent: Some("parent".to_owned()),
        is_schema_only: false,
        expires_ms: Some(100),
        is_protected: false,
        endpoint: Some(Endpoint {
            settings: EndpointSettings { replicas: 1, ..Default::default() },
            run: None,
        }),
    }
}

impl Log {
    /// Returns a cluster with the volume `parent` and the managed volume `child`, whose record has the ID 1.
    fn new() -> Log {
        let (state, index) = cluster(2);
        let mut log = Log { state, index };
        log.change(VolumeChange::Add(record(1))).expect("a free name");
        for name in ["parent", "child"] {
            let (alive, segments) = (log.state.nodes.keys().copied().collect(), SegmentLayout::default());
            let create = Command::CreateVolume { name: name.to_owned(), geometry: GEOMETRY, segments, alive };
            log.apply(&create).expect("a volume");
        }
        log
    }

    fn apply(&mut self, command: &Command) -> Result<()> {
        self.index += 1;
        let before = self.state.clone();
        let applied = self.state.apply(self.index, command).0.map(drop);
        assert!(applied.is_ok() || self.state == before, "a refused command changes nothing");
        applied
    }

    fn change(&mut self, change: VolumeChange) -> Result<()> {
        self.apply(&Command::ManageVolume { name: "child".to_owned(), change })
    }

    fn id(&self, name: &str) -> VolumeId {
        self.state.volume_id_by_name(name).expect("a volume")
    }

    fn drop_volume(&mut self, name: &str) -> Result<()> {
        self.apply(&Command::DropVolume { volume: self.id(name), expected: VolumeEpoch(0) })
    }

    fn engines(&self) -> Vec<String> {
        self.state.managed.wanted_engines().into_iter().map(|engine| engine.name).collect()
    }
}

#[test]
fn engines_run_from_a_start_until_their_writer_pauses() {
    let mut log = Log::new();
    assert!(log.engines().is_empty());
    log.change(VolumeChange::Start).expect("started");
    let first = log.engines();
    log.change(VolumeChange::Start).expect("repeated");
    assert_eq!((first.len(), log.engines()), (2, first.clone()));
    log.change(VolumeChange::SetEndpoint(Some(EndpointSettings::default()))).expect("changed");
    let (second, volume) = (log.engines(), log.id("child"));
    assert!(second.len() == 1 && !first.contains(&second[0]));
    log.apply(&Command::VolumePaused { volume, writer: writer(&first[0]) }).expect("an earlier engine");
    assert_eq!(log.engines(), second);
    log.apply(&Command::VolumePaused { volume, writer: writer(&second[0]) }).expect("the current engine");
    assert!(log.engines().is_empty() && log.state.volumes[&volume].paused.is_none());
    let too_small = EndpointSettings { cache_bytes_max: Some(1), ..Default::default() };
    assert!(log.change(VolumeChange::SetEndpoint(Some(too_small))).is_err());
}

#[test]
fn a_name_is_reserved_once() {
    let mut log = Log::new();
    log.change(VolumeChange::Add(record(1))).expect("a repeated request");
    assert!(log.change(VolumeChange::Add(record(2))).is_err());
    assert!(log.change(VolumeChange::Finish { id: 2 }).is_err());
    let taken = Command::ManageVolume { name: "parent".to_owned(), change: VolumeChange::Add(record(3)) };
    assert!(log.apply(&taken).is_err());
}

#[test]
fn only_the_meant_unprotected_volume_is_deleted() {
    let mut log = Log::new();
    let delete = |id, expired_by_ms| VolumeChange::Delete { id, expired_by_ms };
    log.change(VolumeChange::Finish { id: 1 }).expect("finished");
    log.change(delete(2, None)).expect("an earlier volume of that name");
    log.change(delete(1, Some(99))).expect("not expired");
    log.change(VolumeChange::Protect(true)).expect("protected");
    log.change(delete(1, Some(100))).expect("it does not expire");
    assert!(log.change(delete(1, None)).is_err() && log.drop_volume("child").is_err());
    log.drop_volume("parent").expect("dropped");
    let child = &log.state.managed.by_name["child"];
    assert_eq!((child.phase, &child.parent), (Phase::Ready, &None));
    log.change(VolumeChange::Protect(false)).expect("unprotected");
    log.change(delete(1, Some(100))).expect("expired");
    assert!(log.change(VolumeChange::Protect(true)).is_err() && log.change(VolumeChange::Start).is_err());
    let id = log.id("child");
    log.drop_volume("child").expect("dropped");
    assert!(log.state.managed.by_name.is_empty());
    assert_eq!(log.state.managed.deleted.keys().collect::<Vec<_>>(), [&id]);
    log.change(VolumeChange::Forget(id)).expect("forgotten");
    assert!(log.state.managed.deleted.is_empty());
}

#[test]
fn a_job_ends_when_its_branch_is_finished_or_is_abandoned_without_a_heartbeat() {
    let begin = |record: u64| JobChange::Begin {
        name: "child".to_owned(),
        record,
        job: Job::new(7, "verifier".to_owned()),
        recipe: Some(Recipe::default()),
    };
    for is_finished in [false, true] {
        let mut log = Log::new();
        assert!(log.state.change_job(100, &begin(2)).is_err(), "the name belongs to another record");
        let beat = JobChange::Beat { job: 7, progress: "copying".to_owned() };
        for change in [begin(1), beat, begin(1), JobChange::Abandon { job: 7, beats: 0 }] {
            log.state.change_job(100, &change).expect("applied");
        }
        assert_eq!(log.state.managed.by_name["child"].phase, Phase::Creating);
        if is_finished {
            log.change(VolumeChange::Finish { id: 1 }).expect("finished");
        }
        log.state.change_job(101, &JobChange::Abandon { job: 7, beats: 1 }).expect("applied");
        let state =
            (log.state.managed.by_name["child"].phase, log.state.job_records()["child"].job.is_some());
        assert_eq!(state, if is_finished { (Phase::Ready, false) } else { (Phase::Deleting, true) });
        log.drop_volume("child").expect("dropped");
        assert!(log.state.job_records().is_empty());
    }
}
