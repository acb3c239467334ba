//! Tests the planner against a simulated cluster with a known load, in one-second steps.

use std::collections::{BTreeMap, BTreeSet};

use super::*;

/// Seconds that a simulated engine takes to start.
const COMES_AFTER: u64 = 20;
/// Seconds that a simulated engine takes to stop.
const LEAVES_AFTER: u64 = 5;

/// Simulated engines that carry out the planner's tasks.
struct World {
    plan: Plan,
    now: u64,
    /// Start and end time of each engine.
    engines: BTreeMap<String, (u64, u64)>,
    /// Read load, in units of fully busy engines.
    reads: f64,
    /// Instances that never come up.
    broken: BTreeSet<String>,
    /// Instances whose commands fail.
    refused: BTreeSet<String>,
    is_silent: bool,
    told: Vec<String>,
}

impl World {
    fn new(min: u16, max: u16) -> World {
        let names = (1..=5).map(|n| format!("r{n}"));
        World {
            plan: Plan::new(AutoscalePolicy { min, max, ..AutoscalePolicy::default() }, names),
            now: 0,
            engines: BTreeMap::new(),
            reads: 0.0,
            broken: BTreeSet::new(),
            refused: BTreeSet::new(),
            is_silent: false,
            told: Vec::new(),
        }
    }

    fn serving(&self) -> Vec<&String> {
        let serves = |(from, until): (u64, u64)| from <= self.now && self.now < until;
        self.engines.iter().filter(|(_, times)| serves(**times)).map(|(name, _)| name).collect()
    }

    fn seen(&self) -> EngineSnapshot {
        let serving = self.serving();
        let share = |of: f64| Some((of * 100.0).min(100.0));
        let (reads, writer) = match serving.len() {
            0 => (0.0, self.reads + 0.1),
            n => (self.reads / n as f64, 0.1),
        };
        let replica = |name: &&String| Engine {
            instance: (*name).clone(),
            serves: true,
            load: share(reads),
            sessions: Some(1),
        };
        EngineSnapshot {
            writer: Some(Engine { instance: "w".to_owned(), load: share(writer), ..Engine::default() }),
            others: serving.iter().map(replica).collect(),
        }
    }

    /// Simulates `seconds` and returns the final number of replicas.
    fn run(&mut self, seconds: u64) -> usize {
        for _ in 0..seconds {
            self.now += 1;
            let seen = self.seen();
            let seen = if self.is_silent { Err("no leader".to_owned()) } else { Ok(&seen) };
            let steps = self.plan.on_poll(Duration::from_secs(self.now), seen);
            for Step { why, tasks } in steps {
                self.told.push(why);
                tasks.into_iter().for_each(|task| self.does(&task));
            }
            assert!(self.serving().len() <= usize::from(self.plan.set_policy.max), "{:?}", self.told);
        }
        self.serving().len()
    }

    fn does(&mut self, task: &Task) {
        let name = &task.instance;
        let outcome = match self.refused.contains(name) {
            true => Err("exit status: 1".to_owned()),
            false => {
                match task.action {
                    Action::Start if self.broken.contains(name) => {}
                    Action::Start => {
                        _ = self.engines.insert(name.clone(), (self.now + COMES_AFTER, u64::MAX))
                    }
                    Action::Stop => {
                        if let Some((_, until)) = self.engines.get_mut(name) {
                            *until = self.now + LEAVES_AFTER;
                        }
                    }
                }
                Ok(())
            }
        };
        self.told.extend(self.plan.on_task_finished(task, outcome).map(|step| step.why));
    }

    fn told(&mut self) -> Vec<String> {
        std::mem::take(&mut self.told)
    }
}

#[test]
fn replicas_come_at_once_and_go_one_by_one() {
    let mut world = World::new(1, 4);
    assert_eq!(world.run(30), 1);
    assert_eq!(world.told(), ["no replica, below the minimum of 1: starting one, r1"]);
    world.reads = 0.83;
    assert_eq!(world.run(3600), 2);
    assert_eq!(world.told(), ["1 replica at 83 %, above the target of 60 %: starting a second, r2"]);
    // The replicas are saturated, so the real demand shows only after more have started.
    world.reads = 2.3;
    assert_eq!(world.run(4 + COMES_AFTER), 4);
    assert_eq!(world.told(), ["2 replicas at 100 %, above the target of 60 %: starting 2 more, r3, r4"]);
    world.reads = 0.08;
    assert_eq!(world.run(310), 3);
    assert_eq!(world.run(300), 2);
    assert_eq!(world.run(3600), 1);
    let told = world.told();
    assert_eq!(told.len(), 3, "{told:?}");
    assert_eq!(told[0], "4 replicas at 2 %, and one fewer is enough for 5 min: stopping r4");
}

#[test]
fn the_writer_counts_where_there_is_no_replica() {
    let mut world = World::new(0, 4);
    world.reads = 0.3;
    assert_eq!(world.run(3600), 0);
    world.reads = 0.55;
    assert_eq!(world.run(60), 1);
    assert_eq!(
        world.told()[0],
        "no replica, and the writer at 65 %, above the target of 60 %: starting one, r1"
    );
    // This load is too high for the writer to absorb, so the last replica stays.
    world.reads = 0.5;
    assert_eq!(world.run(3600), 1);
    world.reads = 0.4;
    assert_eq!(world.run(3600), 0);
}

#[test]
fn a_load_that_swings_changes_nothing() {
    let mut world = World::new(1, 4);
    world.run(60);
    world.told();
    for second in 0..3600 {
        world.reads = if second % 4 < 2 { 0.9 } else { 0.2 };
        assert_eq!(world.run(1), 1);
    }
    // The load drops, but never for long enough to scale down.
    world.reads = 1.0;
    assert_eq!(world.run(60), 2);
    for _ in 0..20 {
        world.reads = 0.1;
        assert_eq!(world.run(290), 2);
        world.reads = 1.0;
        assert_eq!(world.run(2), 2);
    }
    assert_eq!(world.told().len(), 1);
    // The load is below the target but within the margin, so no replica is removed.
    world.reads = 0.58;
    assert_eq!(world.run(7200), 2);
}

#[test]
fn a_lost_replica_is_waited_for_and_then_replaced() {
    let mut world = World::new(2, 4);
    assert_eq!(world.run(60), 2);
    world.told();
    // A service manager restarts the replica.
    world.engines.insert("r1".to_owned(), (world.now + 30, u64::MAX));
    assert_eq!(world.run(300), 2);
    assert_eq!(world.told(), [""; 0]);
    world.engines.remove("r1");
    assert_eq!(world.run(130), 1);
    assert_eq!(world.run(60), 2);
    let told = world.told();
    assert_eq!(told[0], "r1 is not serving reads for 2 min: stopping it, not tried again for 10 s");
    assert_eq!(told[1], "1 replica, below the minimum of 2: starting a second, r3");
}

#[test]
fn what_does_not_come_is_tried_again_more_and_more_seldom() {
    let mut world = World::new(1, 4);
    world.broken.extend((1..=5).map(|n| format!("r{n}")));
    world.refused.insert("r2".to_owned());
    assert_eq!(world.run(7200), 0);
    let told = world.told();
    let refused =
        told.iter().filter(|why| why.starts_with("r2 could not be started: exit status: 1")).count();
    assert!((2..20).contains(&refused), "{told:?}");
    assert!(told.iter().any(|why| why.ends_with("not tried again for 40 s")), "{told:?}");
    assert!(told.len() < 200, "{}", told.len());
    world.broken.clear();
    assert_eq!(world.run(1200), 1);
}

#[test]
fn a_silent_metadata_group_changes_nothing() {
    let mut world = World::new(1, 4);
    world.run(60);
    world.reads = 1.1;
    world.run(60);
    world.told();
    (world.reads, world.is_silent) = (0.1, true);
    assert_eq!(world.run(7200), 2);
    let told = world.told();
    assert_eq!(told.len(), 1, "{told:?}");
    assert_eq!(told[0], "autoscaling is suspended: no leader");
    world.is_silent = false;
    assert_eq!(world.run(290), 2, "what was not seen was not quiet");
    assert_eq!(world.told(), ["replica autoscaling has resumed"]);
    assert_eq!(world.run(30), 1);
}

#[test]
fn others_replicas_are_counted_and_left_alone() {
    let mut world = World::new(0, 5);
    for name in ["mine", "yours", "theirs"] {
        world.engines.insert(name.to_owned(), (0, u64::MAX));
    }
    world.reads = 2.2;
    assert_eq!(world.run(60), 4);
    world.reads = 0.0;
    assert_eq!(world.run(7200), 3);
    let told = world.told();
    assert_eq!(told.len(), 2, "{told:?}");
    assert!(told[1].ends_with("stopping r1"), "{told:?}");
}

#[test]
fn a_replica_that_has_become_the_writer_is_left_alone() {
    let engine = |name: &str, load| Engine {
        instance: name.to_owned(),
        serves: true,
        load: Some(load),
        sessions: None,
    };
    let mut plan = Plan::new(
        AutoscalePolicy { max: 1, down_after_s: 0, ..AutoscalePolicy::default() },
        ["a".to_owned(), "b".to_owned()],
    );
    plan.mark_starting(&["a".to_owned()]);
    let seen = EngineSnapshot { writer: Some(engine("a", 0.0)), others: vec![engine("w", 0.0)] };
    for now in 0..1000 {
        assert_eq!(plan.on_poll(Duration::from_secs(now), Ok(&seen)), []);
    }
    // The former writer is a managed replica again.
    let seen = EngineSnapshot { writer: Some(engine("w", 0.0)), others: vec![engine("a", 0.0)] };
    let steps = plan.on_poll(Duration::from_secs(1000), Ok(&seen));
    assert_eq!(steps[0].why, "1 replica at 0 %, and one fewer is enough: stopping a");
    let task = Task { action: Action::Stop, instance: "a".to_owned(), number: 1 };
    assert_eq!(steps[0].tasks, std::slice::from_ref(&task));
    assert!(plan.on_task_finished(&task, Err("it hangs".to_owned())).is_some());
    assert_eq!(plan.on_poll(Duration::from_secs(1005), Ok(&seen)), []);
    assert_eq!(plan.on_poll(Duration::from_secs(1010), Ok(&seen))[0].tasks, [task], "once more");
}

#[test]
fn loads_that_nobody_tells_decide_nothing() {
    let mut plan =
        Plan::new(AutoscalePolicy { max: 4, ..AutoscalePolicy::default() }, ["a".to_owned(), "b".to_owned()]);
    let engine = |name: &str, load| Engine { instance: name.to_owned(), serves: true, load, sessions: None };
    let seen = EngineSnapshot { writer: Some(engine("w", None)), others: vec![engine("a", None)] };
    let steps = |plan: &mut Plan, from: u64, seen: &EngineSnapshot| -> Vec<Step> {
        (from..from + 1000).flat_map(|now| plan.on_poll(Duration::from_secs(now), Ok(seen))).collect()
    };
    assert_eq!(steps(&mut plan, 0, &seen), []);
    // Replicas that report no load are assumed to have the mean of the others.
    let seen = EngineSnapshot { others: vec![engine("a", None), engine("x", Some(70.0))], ..seen };
    assert_eq!(
        steps(&mut plan, 1000, &seen)[0].why,
        "2 replicas at 70 %, above the target of 60 %: starting a third, b"
    );
}
