//! Runs random schedules of two to four sessions on Sextant and PostgreSQL 15, over one table or two with a foreign key. Each step
//! must return the same rows, tags and SQLSTATEs, and must block and resume in the same way.
//!
//! A schedule depends only on its seed. `SEXTANT_SCHEDULES=0..2000` selects other seeds than the default ones. A schedule that
//! differs is printed as a script, which should be minimized and added to `scripts/`.
//!
//! Both servers visit rows in id order (heap scans are disabled on PostgreSQL), because the order decides which lock is waited for
//! first.
//!
//! PostgreSQL is not deterministic: when two sessions wait for the same row, the operating system decides which wakes first. So a
//! schedule that differs is rerun on PostgreSQL several times, and one run must match. See docs/internals/testing.md.

use std::ops::Range;

use sextant_testkit::by_tier;

use crate::isolation::player::{TestServer, play};
use crate::isolation::postgres::{self, Postgres};
use crate::isolation::script::Script;

/// The number of seeds, counted from 0, that reach all expected outcomes.
const COVERING_SEEDS: u64 = 40;
/// The maximum number of times that a schedule is run on PostgreSQL to find a matching result, because
/// PostgreSQL wakes the waiters for a row in varying order. Only a few seeds need more than one run.
const ROUNDS: usize = 20;
const STEPS: usize = 22;

/// The outcomes that a long run must produce at least once, to show that it has enough coverage.
const REACHED: [&str; 7] = ["-> waits", "goes on", "! 23505", "! 25P02", "! 40001", "! 40P01", "! 55P03"];

/// The outcomes that a long run with foreign keys must produce at least once.
const REFERRING_REACHED: [&str; 4] = ["-> waits", "goes on", "! 23503", "! 40001"];

const SETUP: [&str; 2] = [
    "create table t (id int primary key, n int not null)",
    "insert into t values (1, 10), (2, 20), (3, 30), (4, 40)",
];

/// A SplitMix64 random number generator.
struct Random(u64);

impl Random {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (z ^ (z >> 31)) % bound
    }

    fn pick<'a>(&mut self, of: &[&'a str]) -> &'a str {
        of[self.below(of.len() as u64) as usize]
    }
}

fn statement(random: &mut Random) -> String {
    let id = 1 + random.below(5);
    match random.below(24) {
        0..=4 => format!("update t set n = n + 1 where id = {id}"),
        5..=6 => format!("update t set n = n + 5 where id >= {id} and n < 40"),
        7 => format!("update t set id = {} where id = {id}", 1 + random.below(6)),
        8..=9 => format!("delete from t where id = {id}"),
        10..=11 => format!("insert into t values ({id}, {})", 10 * random.below(6)),
        12..=13 => "select * from t order by id".to_owned(),
        14..=17 => {
            let strength = random.pick(&["update", "no key update", "share", "key share"]);
            let waits = random.pick(&["", "", " nowait", " skip locked"]);
            format!("select * from t where id = {id} for {strength}{waits}")
        }
        18 => "savepoint s".to_owned(),
        19 => "rollback to s".to_owned(),
        20 => "release s".to_owned(),
        21 => {
            let mode = random.pick(&["row exclusive", "share", "exclusive"]);
            format!("lock table t in {mode} mode{}", random.pick(&["", " nowait"]))
        }
        22 => "commit".to_owned(),
        _ => "rollback".to_owned(),
    }
}

/// Returns a random statement on two tables with a foreign key, or on a self-referencing table.
fn referring_statement(random: &mut Random) -> String {
    let (id, key) = (1 + random.below(5), 1 + random.below(5));
    match random.below(28) {
        0..=4 => format!("insert into c values ({}, {key})", 1 + random.below(9)),
        5..=6 => format!("update c set p = {key} where id = {id}"),
        7 => format!("update c set p = null where id = {id}"),
        8..=9 => format!("delete from c where id = {id}"),
        10..=12 => format!("delete from p where id = {key}"),
        13..=14 => format!("update p set id = {} where id = {key}", 1 + random.below(6)),
        15 => format!("insert into p values ({key}, 0)"),
        16..=17 => format!("update p set n = n + 1 where id = {key}"),
        18 => "select * from p order by id".to_owned(),
        19 => "select * from c order by id".to_owned(),
        20..=21 => {
            let strength = random.pick(&["update", "no key update", "share", "key share"]);
            let waits = random.pick(&["", "", " nowait", " skip locked"]);
            format!("select * from p where id = {key} for {strength}{waits}")
        }
        22 => random.pick(&["set constraints all deferred", "set constraints all immediate"]).to_owned(),
        23 => "savepoint s".to_owned(),
        24 => "rollback to s".to_owned(),
        25 => "release s".to_owned(),
        26 => "commit".to_owned(),
        _ => "rollback".to_owned(),
    }
}

/// Returns the setup for a schedule with foreign keys, with random referential actions and deferral.
fn referring_setup(random: &mut Random) -> Vec<String> {
    let actions = ["no action", "restrict", "cascade", "set null", "set default"];
    let (delete, update) = (random.pick(&actions), random.pick(&actions));
    let when = random.pick(&["", " deferrable", " deferrable initially deferred"]);
    vec![
        "create table p (id int primary key, n int not null)".to_owned(),
        format!(
            "create table c (id int primary key, p int default 4 references p \
             on delete {delete} on update {update}{when})"
        ),
        "create index c_p on c (p, id)".to_owned(),
        "insert into p values (1, 10), (2, 20), (3, 30), (4, 40)".to_owned(),
        "insert into c values (1, 1), (2, 2), (3, 2), (4, null)".to_owned(),
    ]
}

/// Returns a statement from [`statement`] or, one time in four, DDL on its table.
fn statement_or_ddl(random: &mut Random) -> String {
    if random.below(4) > 0 {
        return statement(random);
    }
    let all = [
        "alter table t add extra int default 7",
        "alter table t drop extra",
        "alter table t add constraint small check (n < 45)",
        "alter table t drop constraint small",
        "alter table t alter n type numeric(9, 0)",
        "alter table t alter n type numeric(12, 0)",
        "cluster t using t_pkey",
        "truncate t",
    ];
    random.pick(&all).to_owned()
}

const PARTITIONED_SETUP: [&str; 4] = [
    "create table t (id int primary key, n int not null) partition by range (id)",
    "create table low partition of t for values from (1) to (4)",
    "create table high partition of t for values from (4) to (9)",
    "insert into t values (1, 10), (2, 20), (4, 40), (5, 50)",
];

/// Returns a statement from [`statement`] or, one time in four, a key update that moves a row to the other partition.
fn statement_or_move(random: &mut Random) -> String {
    if random.below(4) > 0 {
        return statement(random);
    }
    let (low, high) = (1 + random.below(3), 4 + random.below(3));
    let (from, to) = if random.below(2) == 0 { (low, high) } else { (high, low) };
    format!("update t set id = {to} where id = {from}")
}

/// A family of schedules: its setup and statement generators.
struct Kind {
    setup: fn(&mut Random) -> Vec<String>,
    statement: fn(&mut Random) -> String,
    /// The tables that are read at the end.
    tables: &'static [&'static str],
    /// Whether each transaction first locks so many rows that its further locks are in bitmaps and versions.
    is_large: bool,
}

const PLAIN: Kind =
    Kind { setup: |_| SETUP.map(str::to_owned).to_vec(), statement, tables: &["t"], is_large: false };

const REFERRING: Kind =
    Kind { setup: referring_setup, statement: referring_statement, tables: &["p", "c"], ..PLAIN };

const WITH_DDL: Kind = Kind { statement: statement_or_ddl, ..PLAIN };

const PARTITIONED: Kind =
    Kind { setup: |_| PARTITIONED_SETUP.map(str::to_owned).to_vec(), statement: statement_or_move, ..PLAIN };

/// Generates the script for a seed. Each session starts a new transaction whenever its last one ends. Finally all sessions commit
/// and the tables are read.
fn schedule(kind: &Kind, seed: u64) -> String {
    let mut random = Random(seed);
    let sessions = &['a', 'b', 'c', 'd'][..2 + random.below(3) as usize];
    let level = random.pick(&["read committed", "repeatable read"]);
    let mut text = format!("# Seed {seed}.\n\nsetup\n");
    for sql in (kind.setup)(&mut random) {
        text.push_str(&format!("    {sql}\n"));
    }
    let mut begin = "begin isolation level {level}".to_owned();
    if kind.is_large {
        text.push_str("    create table ballast as select generate_series(1, 130)\n");
        begin.push_str("; select count(*) from (select from ballast for key share) locked");
    }
    text.push_str("steps\n");
    for session in sessions {
        text.push_str(&format!("    {session}: {begin}\n"));
    }
    for _ in 0..STEPS {
        let session = sessions[random.below(sessions.len() as u64) as usize];
        let sql = (kind.statement)(&mut random);
        text.push_str(&format!("    {session}: {sql}\n"));
        if sql == "commit" || sql == "rollback" {
            text.push_str(&format!("    {session}: {begin}\n"));
        }
    }
    // Each round of COMMITs unblocks at least one waiting session, so one round per session ends them all.
    for _ in sessions {
        for session in sessions {
            text.push_str(&format!("    {session}: commit\n"));
        }
    }
    for table in kind.tables {
        text.push_str(&format!("    z: select * from {table} order by id\n"));
    }
    text.push_str(&format!("\n{level}\n"));
    text
}

fn seeds() -> Range<u64> {
    let Ok(asked) = std::env::var("SEXTANT_SCHEDULES") else { return 0..by_tier(2, 5, 240) };
    let (from, to) = asked.split_once("..").expect("SEXTANT_SCHEDULES is FROM..TO");
    from.parse().expect("the first seed")..to.parse().expect("the seed behind the last one")
}

/// Runs all seeds of a family on both servers and returns Sextant's results.
async fn compare(kind: &Kind, name: &str) -> Option<String> {
    let postgres = Postgres::start_if_installed().await?;
    let (mut wrong, mut all) = (Vec::new(), String::new());
    for seed in seeds() {
        let script = Script::parse(&schedule(kind, seed));
        let level = script.levels().next().expect("the seed's level").to_owned();
        let ours = postgres::plain(&play(&TestServer::open().await, &script, &level).await);
        let mut theirs = String::new();
        for round in 0..ROUNDS {
            let hall = format!("{name}{seed}_{round}");
            let hall = postgres.create_database(&hall, &["enable_seqscan", "enable_bitmapscan"]).await;
            theirs = postgres::plain(&play(&hall, &script, &level).await);
            if agree(&ours, &theirs) {
                if round > 0 {
                    println!("seed {seed}: PostgreSQL did otherwise in {round} rounds before");
                }
                break;
            }
        }
        if !agree(&ours, &theirs) {
            wrong.push(difference(seed, &script, &ours, &theirs));
        }
        all.push_str(&ours);
    }
    assert!(wrong.is_empty(), "PostgreSQL does otherwise:\n\n{}", wrong.join("\n\n"));
    Some(all)
}

/// Whether two runs are equal, or part at a step that docs/reference/sql-differences.md lists for NOWAIT and SKIP LOCKED.
fn agree(ours: &str, theirs: &str) -> bool {
    let same = ours.lines().zip(theirs.lines()).take_while(|(a, b)| a == b).count();
    let (Some(own), Some(their)) = (ours.lines().nth(same), theirs.lines().nth(same)) else {
        return ours == theirs;
    };
    let has_waited = ours.lines().take(same).any(|line| line.ends_with("-> waits"));
    (has_waited && own.ends_with(" mode nowait -> ok 0") && their.ends_with("-> ! 55P03"))
        || (own.ends_with("for key share skip locked -> no rows") && their.ends_with("-> waits"))
}

fn difference(seed: u64, script: &Script, ours: &str, theirs: &str) -> String {
    let same = ours.lines().zip(theirs.lines()).take_while(|(a, b)| a == b).count();
    let rest = |text: &str| text.lines().skip(same).take(3).collect::<Vec<_>>().join("\n");
    let shared = ours.lines().take(same).collect::<Vec<_>>().join("\n");
    let setup = script.setup.join("\n");
    format!("seed {seed}:\n{setup}{shared}\n  here:\n{}\n  PostgreSQL:\n{}", rest(ours), rest(theirs))
}

fn reaches(all: &str, what: &[&str]) {
    if seeds().start == 0 && seeds().end >= COVERING_SEEDS {
        for what in what {
            assert!(all.contains(what), "no schedule comes to: {what}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn random_schedules_come_out_as_in_postgresql() {
    let Some(all) = compare(&PLAIN, "schedule").await else { return };
    reaches(&all, &REACHED);
}

#[tokio::test(flavor = "multi_thread")]
async fn random_schedules_with_foreign_keys_come_out_as_in_postgresql() {
    let Some(all) = compare(&REFERRING, "referring").await else { return };
    reaches(&all, &REFERRING_REACHED);
}

#[tokio::test(flavor = "multi_thread")]
async fn random_schedules_with_ddl_come_out_as_in_postgresql() {
    let Some(all) = compare(&WITH_DDL, "ddl").await else { return };
    reaches(&all, &["-> waits", "goes on", ",7)"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn random_schedules_with_partitions_come_out_as_in_postgresql() {
    let Some(all) = compare(&PARTITIONED, "partitioned").await else { return };
    reaches(&all, &["-> waits", "goes on -> ! 40001"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn random_schedules_of_large_transactions_come_out_as_in_postgresql() {
    for (kind, name) in [(PLAIN, "large"), (REFERRING, "large_referring"), (PARTITIONED, "large_partitioned")]
    {
        let Some(all) = compare(&Kind { is_large: true, ..kind }, name).await else { return };
        reaches(&all, &["-> waits", "goes on"]);
    }
}
