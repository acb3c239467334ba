//! Records a workload, then queries each second of it by time travel and compares the result with a model: rows and sums, read by
//! table scan and by index, and which tables existed.
//!
//! The long tier records for ten minutes. `SEXTANT_SECONDS` sets another length.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use sextant_testkit::cluster::Volume;
use sextant_testkit::{DEADLINE, by_tier};
use tokio_postgres::Client;

use crate::replicas::{run, text};

/// The part of each second, in milliseconds, during which changes may start.
const BUSY: (u64, u64) = (0, 700);
/// A change that finishes more than this many milliseconds into a second may belong to the next second.
const LATE: u64 = 970;
const KEPT: &str = "select count(*) || ' ' || coalesce(sum(id), 0) || ' ' || coalesce(sum(v), 0) from t";
const BY_INDEX: &str = "select count(*) from t where v = 7";

/// A seeded pseudo-random number generator.
struct Random(u64);

impl Random {
    fn below(&mut self, end: i64) -> i64 {
        self.0 = self.0.wrapping_mul(0x5851_f42d_4c95_7f2d).wrapping_add(0x1405_7b7e_f767_814f);
        (self.0 >> 33) as i64 % end
    }
}

/// The database's state at the end of a second.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Seen {
    rows: String,
    by_index: String,
    /// Whether the extra table, which the workload repeatedly creates and drops, existed.
    has_other: bool,
}

#[derive(Default)]
struct Model {
    rows: BTreeMap<i64, i64>,
    next: i64,
    has_other: bool,
}

impl Model {
    fn seen(&self) -> Seen {
        let (ids, values): (i64, i64) = (self.rows.keys().sum(), self.rows.values().sum());
        Seen {
            rows: format!("{} {ids} {values}", self.rows.len()),
            by_index: self.rows.values().filter(|v| **v == 7).count().to_string(),
            has_other: self.has_other,
        }
    }

    /// Applies a random change to the model and returns its SQL.
    fn change(&mut self, random: &mut Random) -> String {
        let (part, of) = (random.below(7), 7);
        match random.below(12) {
            0..5 => {
                let (from, to) = (self.next + 1, self.next + 1 + random.below(60));
                self.next = to;
                self.rows.extend((from..=to).map(|id| (id, id % 13)));
                format!("insert into t select n, n % 13 from generate_series({from}, {to}) n")
            }
            5..8 => {
                self.rows
                    .iter_mut()
                    .filter(|(id, _)| **id % of == part)
                    .for_each(|(_, v)| *v = (*v + 3) % 13);
                format!("update t set v = (v + 3) % 13 where id % {of} = {part}")
            }
            8 => {
                self.rows.retain(|id, _| id % of != part);
                format!("delete from t where id % {of} = {part}")
            }
            9 => "begin; delete from t; rollback".to_owned(),
            10 => "vacuum t".to_owned(),
            _ => {
                self.has_other = !self.has_other;
                if self.has_other {
                    "create table other as table t".to_owned()
                } else {
                    "drop table other".to_owned()
                }
            }
        }
    }
}

/// Unix time in milliseconds.
fn now() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).expect("a clock").as_millis() as u64
}

async fn until(at: u64) {
    tokio::time::sleep(Duration::from_millis(at.saturating_sub(now()))).await;
}

/// Changes the table until it has the state at the end of `seconds` seconds that no change overran.
async fn record(client: &Client, seconds: usize) -> BTreeMap<u64, Seen> {
    let (mut model, mut random, mut recorded) = (Model::default(), Random(11), BTreeMap::new());
    let mut second = 0;
    let deadline = now() / 1000 + 2 * seconds as u64 + DEADLINE.as_secs();
    while recorded.len() < seconds {
        assert!(second < deadline, "the machine is too slow: {} seconds", recorded.len());
        second = (now() / 1000).max(second) + 1;
        until(second * 1000 + BUSY.0).await;
        // Some seconds have no changes.
        while random.below(6) > 0 && now() < second * 1000 + BUSY.1 {
            run(client, &model.change(&mut random)).await;
        }
        if now() < second * 1000 + LATE {
            recorded.insert(second, model.seen());
        }
    }
    recorded
}

#[tokio::test(flavor = "multi_thread")]
async fn every_second_is_what_it_was() {
    let seconds =
        std::env::var("SEXTANT_SECONDS").map_or(by_tier(6, 10, 600), |text| text.parse().expect("a number"));
    let mut volume = Volume::started();
    let client = volume.connect().await;
    run(&client, "create table t (id int primary key, v int); create index on t (v)").await;
    let recorded = record(&client, seconds).await;
    until((now() / 1000 + 1) * 1000 + BUSY.0).await;
    run(&client, "drop table t").await;
    volume.sextant(&["history", "keep", volume.name(), "--name", "all of it"]).expect("archived");
    for (second, seen) in &recorded {
        let time = text(&client, &format!("select to_timestamp({})::text", second + 1)).await;
        run(&client, &format!("set sextant.as_of = '{time}'")).await;
        let found = Seen {
            rows: text(&client, KEPT).await,
            by_index: text(&client, BY_INDEX).await,
            has_other: text(&client, "select to_regclass('other') is not null").await == "t",
        };
        assert_eq!(&found, seen, "{time}");
        run(&client, "reset sextant.as_of").await;
    }
    println!("{} seconds are what they were", recorded.len());
    volume.stop();
}
