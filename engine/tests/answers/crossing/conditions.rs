//! The conditions. A new one is an entry of [`CONDITIONS`], with a [`Condition`] if it acts between statements.

use std::collections::BTreeSet;

use libtest_mimic::Failed;
use sextant_sql::StatementKind;

use super::http::OverHttp;
use super::old_snapshot::OldSnapshots;
use super::player::{Facts, Step, difference};
use super::policy::{self, Policies};
use super::stage::{Change, Client, Layout, Stage, connect};
use crate::file::{Answer, Case};

/// What a condition does during one run.
pub(super) trait Condition {
    fn before(&mut self, _: &mut Stage, _: &Step<'_>) -> Result<(), Failed> {
        Ok(())
    }

    /// Adds to an answer what the condition withholds by nature.
    fn complete_answer(&self, _: &Case, _: &mut Answer) {}

    /// Returns whether the statement has really run under the condition.
    fn after(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<bool, Failed>;

    fn end(&mut self, _: &mut Stage) -> Result<(), Failed> {
        Ok(())
    }
}

pub(super) struct Kind {
    pub(super) name: &'static str,
    pub(super) needs: fn(&mut Layout),
    /// Chooses the positions of the cases at which the condition acts.
    pub(super) places: fn(&[Facts]) -> BTreeSet<usize>,
    /// Whether a control run must confirm the places.
    pub(super) has_control: bool,
    pub(super) start: fn() -> Box<dyn Condition>,
    /// A test fails if a smaller share of its statements has run under the condition.
    pub(super) percent_min: usize,
}

/// Before a statement, conditions act in this order. Those that replace the writer come first.
pub(super) static CONDITIONS: [Kind; 11] = [
    Kind {
        name: "restart",
        needs: |_| {},
        places: |facts| spread(facts, 5, |one| one.is_movable),
        has_control: true,
        start: || Box::new(NewWriter(Change::Restart, false)),
        percent_min: 30,
    },
    Kind {
        name: "branch",
        needs: |layout| layout.has_processes = true,
        places: |facts| spread(facts, 2, |one| one.is_movable),
        has_control: true,
        start: || Box::new(NewWriter(Change::Branch, false)),
        percent_min: 20,
    },
    Kind {
        name: "switchover",
        needs: |layout| (layout.has_replica, layout.has_router) = (true, true),
        places: |facts| spread(facts, 2, |one| one.is_movable),
        has_control: true,
        start: || Box::new(NewWriter(Change::Switchover, false)),
        percent_min: 20,
    },
    Kind {
        name: "policy",
        needs: |_| {},
        places: policy::places,
        has_control: true,
        start: || Box::<Policies>::default(),
        percent_min: 5,
    },
    Kind {
        name: "old_snapshot",
        needs: |_| {},
        places: |facts| spread(facts, 4, |one| one.is_idle),
        has_control: false,
        start: || Box::<OldSnapshots>::default(),
        percent_min: 80,
    },
    Kind {
        name: "pool",
        needs: |layout| layout.has_pool = true,
        places: |facts| all(facts, |one| one.is_movable),
        has_control: false,
        start: || Box::<Pool>::default(),
        percent_min: 40,
    },
    Kind {
        name: "replica",
        needs: |layout| layout.has_replica = true,
        places: lone_queries,
        has_control: false,
        start: || Box::<Replica>::default(),
        percent_min: 5,
    },
    Kind {
        name: "routing",
        needs: |layout| (layout.has_replica, layout.has_router, layout.routes_reads) = (true, true, true),
        places: |_| BTreeSet::new(),
        has_control: false,
        start: || Box::new(Routing(0.0)),
        percent_min: 5,
    },
    Kind {
        name: "websocket",
        needs: |layout| (layout.has_router, layout.uses_websocket) = (true, true),
        places: |_| BTreeSet::new(),
        has_control: false,
        start: || Box::new(Always),
        percent_min: 100,
    },
    Kind {
        name: "http",
        needs: |layout| layout.has_router = true,
        places: lone_queries,
        has_control: false,
        start: || Box::new(OverHttp),
        percent_min: 5,
    },
    Kind {
        name: "tiny_cache",
        needs: |layout| layout.has_tiny_cache = true,
        places: |_| BTreeSet::new(),
        has_control: false,
        start: || Box::new(TinyCache(None)),
        percent_min: 10,
    },
];

fn all(facts: &[Facts], is_wanted: fn(&Facts) -> bool) -> BTreeSet<usize> {
    (0..facts.len()).filter(|at| is_wanted(&facts[*at])).collect()
}

fn lone_queries(facts: &[Facts]) -> BTreeSet<usize> {
    all(facts, |one| one.is_idle && matches!(one.kinds[..], [StatementKind::Query]))
}

/// Draws one wanted case from each of `count` equal parts of a workload.
fn spread(facts: &[Facts], count: usize, is_wanted: fn(&Facts) -> bool) -> BTreeSet<usize> {
    let wanted: Vec<usize> = all(facts, is_wanted).into_iter().filter(|at| *at > 0).collect();
    let parts = wanted.chunks(wanted.len().div_ceil(count).max(1));
    parts.map(|part| part[super::draw(&[&format!("{part:?} of {}", facts.len())]) % part.len()]).collect()
}

/// Replaces the writer at each place. The flag tells whether it has done so.
struct NewWriter(Change, bool);

impl Condition for NewWriter {
    fn before(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<(), Failed> {
        self.1 |= step.is_place;
        if step.is_place { stage.replace_writer(self.0) } else { Ok(()) }
    }

    fn after(&mut self, _: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        Ok(self.1)
    }
}

/// A condition that consists only of its layout.
struct Always;

impl Condition for Always {
    fn after(&mut self, _: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        Ok(true)
    }
}

/// Counts the statements that the router has run on the replica. It holds the router's count so far.
struct Routing(f64);

impl Condition for Routing {
    fn after(&mut self, stage: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        let count = stage.processes()?.router_metric("sextant_router_placements_total{engine=\"replica\"");
        Ok(std::mem::replace(&mut self.0, count) < count)
    }
}

/// Counts the statements that miss the cache, or all if the engine is another process. It holds the page reads so far.
struct TinyCache(Option<u64>);

impl Condition for TinyCache {
    fn before(&mut self, stage: &mut Stage, _: &Step<'_>) -> Result<(), Failed> {
        self.0 = stage.page_reads();
        Ok(())
    }

    fn after(&mut self, stage: &mut Stage, _: &Step<'_>) -> Result<bool, Failed> {
        Ok(self.0.is_none() || stage.page_reads() > self.0)
    }
}

/// Lets a client with other settings use the pool's only connection before each statement.
#[derive(Default)]
struct Pool {
    /// That client, with the generation of its servers.
    neighbour: Option<(usize, Client)>,
}

impl Condition for Pool {
    fn before(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<(), Failed> {
        if !step.is_place {
            return Ok(());
        }
        self.neighbour.take_if(|(generation, _)| *generation != stage.generation);
        let (_, neighbour) = match &mut self.neighbour {
            Some(known) => known,
            none => {
                let mut client = connect(stage.entrance(), &[])?;
                client.run_or_panic(
                    "set timezone = 'Asia/Tokyo'; set search_path = nowhere; set bytea_output = escape",
                );
                none.insert((stage.generation, client))
            }
        };
        let seen =
            neighbour.run("select current_user, current_setting('timezone'), current_setting('search_path')");
        if seen.rows != ["postgres|Asia/Tokyo|nowhere"] {
            stage.faults.push(format!("another client of the pool sees\n{seen}before {}", step.case.sql));
        }
        Ok(())
    }

    fn after(&mut self, _: &mut Stage, step: &Step<'_>) -> Result<bool, Failed> {
        Ok(step.is_place)
    }
}

/// Repeats each query on the replica, if a read-only session on the writer gets the expected answer too. Otherwise the query
/// writes, or needs the state of its session.
#[derive(Default)]
struct Replica {
    /// The sessions on the writer and on the replica, with the generation of their servers.
    readers: Option<(usize, [Client; 2])>,
    /// The number of the client's settings that they have.
    settings: usize,
}

/// The timeout ends a wait for a lock that the client's session holds.
const READER_SETTINGS: [(&str, &str); 3] =
    [("default_transaction_read_only", "on"), ("sextant.read_consistency", "global"), ("lock_timeout", "1s")];

impl Condition for Replica {
    fn after(&mut self, stage: &mut Stage, step: &Step<'_>) -> Result<bool, Failed> {
        if !step.is_place {
            return Ok(false);
        }
        self.readers.take_if(|(generation, _)| *generation != stage.generation);
        let (_, readers) = match &mut self.readers {
            Some(known) => known,
            none => {
                let replica = stage.replica().ok_or("the layout has no replica")?;
                self.settings = 0;
                let readers =
                    [connect(stage.writer(), &READER_SETTINGS)?, connect(replica, &READER_SETTINGS)?];
                none.insert((stage.generation, readers))
            }
        };
        let [on_writer, on_replica] = readers.each_mut().map(|reader| {
            for sql in &stage.settings()[self.settings..] {
                reader.run(sql);
            }
            let answer = reader.run(&step.case.sql);
            reader.run("select pg_advisory_unlock_all()");
            answer
        });
        self.settings = stage.settings().len();
        let applies = step.workload.accepts(step.case, &on_writer);
        if applies && !step.workload.accepts(step.case, &on_replica) {
            stage.faults.push(difference("on the replica: ", step.case, &on_replica));
        }
        Ok(applies)
    }
}
