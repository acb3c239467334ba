//! Runs every DDL form (`forms.sql`) against every statement of an application (`traffic.sql`), in both orders, and
//! checks that nothing waits that does not wait in PostgreSQL.
//!
//! `waits.txt` has PostgreSQL's answers, which `UPDATE_EXPECTED=1` records again. Each line is a form with one mark
//! for each line of traffic: `t` if the traffic waits for the DDL, `d` if the DDL waits for the traffic, `#` for
//! both, and `.` for neither. The quick tier runs a fifth of the forms.

mod stage;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use sextant_testkit::{by_tier, updating};
use stage::{Order, Stage};

use crate::isolation::player::TestServer;
use crate::isolation::postgres::Postgres;

/// The middle of a chain of foreign keys, and a parent and a child of each kind of hierarchy.
const TARGETS: [&str; 7] = ["orders", "events", "past", "accounts", "closed", "base", "heir"];

/// The marks, indexed by a set of [`Order`] bits.
const MARKS: &str = ".td#";

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/isolation/ddl_matrix").join(name)
}

fn read(name: &str) -> String {
    std::fs::read_to_string(path(name)).expect(name)
}

fn lines(name: &str) -> Vec<String> {
    read(name).lines().filter(|line| !line.is_empty() && !line.starts_with("--")).map(str::to_owned).collect()
}

fn expand(form: &str) -> Vec<String> {
    let mut all = TARGETS.map(|table| form.replace('@', table)).to_vec();
    all.dedup();
    all
}

async fn record(traffic: &[&str]) {
    let postgres = Postgres::start_if_installed().await.expect("PostgreSQL 15 is installed");
    let stage = Stage::open(&postgres.create_database("matrix", &[]).await, read("schema.sql")).await;
    stage.warm_up_postgres(traffic).await;
    let mut out = String::new();
    for form in lines("forms.sql").iter().flat_map(|form| expand(form)) {
        if !stage.accepts(&form).await {
            continue;
        }
        let first = stage.conflicts(&form, Order::DdlFirst, traffic).await;
        let others: Vec<&str> = traffic.iter().copied().filter(|sql| !first.contains(sql)).collect();
        let mut second = stage.conflicts(&form, Order::TrafficFirst, &first).await;
        second.extend(stage.conflicts(&form, Order::TrafficFirst, &others).await);
        for sql in traffic {
            let bits = usize::from(first.contains(sql)) + 2 * usize::from(second.contains(sql));
            out.push_str(&MARKS[bits..=bits]);
        }
        out.push_str(&format!(" {form}\n"));
    }
    std::fs::write(path("waits.txt"), out).expect("written");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_what_waits_in_postgresql_waits() {
    let traffic = lines("traffic.sql");
    let traffic: Vec<&str> = traffic.iter().map(String::as_str).collect();
    if updating() {
        record(&traffic).await;
    }
    let recorded = lines("waits.txt");
    let recorded: Vec<_> =
        recorded.iter().map(|line| line.split_once(' ').expect("marks and a form")).collect();
    for form in lines("forms.sql") {
        let all = expand(&form);
        assert!(recorded.iter().any(|(_, one)| all.iter().any(|own| own == one)), "not recorded: {form}");
    }
    let server = TestServer::open().await;
    let stage = Stage::open(&server, read("schema.sql")).await;
    let sample: Vec<_> = recorded.into_iter().step_by(by_tier(5, 1, 1)).collect();
    let (mut stricter, mut timeouts) = (BTreeSet::new(), 0);
    for order in [Order::DdlFirst, Order::TrafficFirst] {
        let mut forms_by_traffic: BTreeMap<Vec<&str>, Vec<&str>> = BTreeMap::new();
        for (n, &(marks, form)) in sample.iter().enumerate() {
            assert_eq!(marks.len(), traffic.len(), "the traffic has changed since it was recorded");
            let (mut passing, mut waiting) = (Vec::new(), Vec::new());
            for (mark, sql) in marks.chars().zip(&traffic) {
                match MARKS.find(mark).expect("a mark") & order as usize {
                    0 => passing.push(*sql),
                    _ => waiting.push(*sql),
                }
            }
            forms_by_traffic.entry(passing).or_default().push(form);
            // Most statements wait in the same way, but each form takes its locks in its own.
            let count =
                by_tier(0, 0, traffic.len()) + usize::from(order == Order::TrafficFirst || n % 4 == 0);
            for sql in waiting.iter().cycle().skip(n).take(waiting.len().min(count)) {
                timeouts += usize::from(stage.times_out(form, order, sql).await);
            }
        }
        for (passing, mut forms) in forms_by_traffic {
            if order == Order::TrafficFirst {
                forms = stage.without_passing(&forms, &passing).await;
            }
            for form in forms {
                let found = stage.conflicts(form, order, &passing).await;
                stricter.extend(found.iter().map(|sql| format!("{form} | {sql}")));
            }
        }
    }
    assert!(stricter.is_empty(), "these wait only in Sextant: {stricter:#?}");
    assert!(timeouts > sample.len() / 2, "only {timeouts} statements met a lock");
}
