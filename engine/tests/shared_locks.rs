//! The budget of the locks that sessions share, for each transaction. Each acquisition of such a lock moves a cache line between
//! processors, which limits an engine with many of them.
//!
//! The count covers the whole process, so this test has a binary of its own. `--nocapture` prints each lock and its hold time,
//! which includes the counting itself.

#![cfg(debug_assertions)]

#[path = "../sql/tests/sql/prepared.rs"]
mod prepared;

use std::collections::BTreeMap;
use std::time::Duration;

use sextant_engine::server::{Limits, Server};
use sextant_resources::sync::{LockUse, count_locks};
use sextant_sql::Database;
use tokio::net::TcpListener;
use tokio_postgres::{Client, NoTls, Statement};

/// The number of transactions that each of the two sessions runs, before the count and during it.
const TRANSACTIONS: u32 = 200;

const SCHEMA: &str = "
    create table accounts (id int primary key, balance int not null, filler char(84) default '');
    create table history (id int, delta int);
    insert into accounts select n, 0 from generate_series(0, 99999) n;
    analyze";

/// A kind of transaction. A parameter is the ID of an account that only the session uses.
struct Workload {
    name: &'static str,
    statements: &'static [&'static str],
    shared_acquisitions_max: u64,
}

const WORKLOADS: [Workload; 3] = [
    Workload {
        name: "point select",
        statements: &["select balance from accounts where id = $1"],
        shared_acquisitions_max: 0,
    },
    Workload {
        name: "read-only block",
        statements: &["begin", "select balance from accounts where id = $1", "commit"],
        shared_acquisitions_max: 0,
    },
    Workload {
        name: "update and insert",
        statements: &[
            "begin",
            "update accounts set balance = balance + 1 where id = $1",
            "insert into history values ($1, 1)",
            "commit",
        ],
        // Four pages with their shards of the page table, the transaction IDs and the undo space make 14.
        shared_acquisitions_max: 16,
    },
];

async fn connect(port: u16) -> Client {
    let config = format!("host=127.0.0.1 port={port} user=tester dbname=postgres");
    let (client, connection) = tokio_postgres::connect(&config, NoTls).await.expect("connected");
    tokio::spawn(connection);
    client
}

/// Runs the transactions of the sessions by turns, so that none waits for another.
async fn run(sessions: &[(&Client, i32, Vec<Statement>)]) {
    for _ in 0..TRANSACTIONS {
        for (client, account, statements) in sessions {
            for statement in statements {
                let parameters = statement.params().iter().map(|_| account);
                client.execute_raw(statement, parameters).await.expect("the statement runs");
            }
        }
    }
}

/// Returns, for each lock that both sessions' threads take in most transactions, those threads' uses.
fn shared(uses: Vec<LockUse>) -> Vec<Vec<LockUse>> {
    let mut locks = BTreeMap::<usize, Vec<LockUse>>::new();
    for used in uses {
        if used.thread_name.starts_with("sessions-") && used.acquisitions > u64::from(TRANSACTIONS / 2) {
            locks.entry(used.lock).or_default().push(used);
        }
    }
    locks.into_values().filter(|threads| threads.len() > 1).collect()
}

/// Returns the acquisitions of a lock in one transaction, rounded, and a line that names the functions which take it.
fn describe(threads: &[LockUse]) -> (u64, String) {
    let transactions = 2 * TRANSACTIONS;
    let acquisitions: u64 = threads.iter().map(|used| used.acquisitions).sum();
    let each = (acquisitions + u64::from(TRANSACTIONS)) / u64::from(transactions);
    let held = threads.iter().map(|used| used.held).sum::<Duration>() / transactions;
    let stack = threads[0].first.to_string();
    let functions = stack.lines().filter_map(|line| line.split_once(": ")).map(|(_, function)| function);
    let callers = functions.filter(|name| name.contains("sextant_") && !name.contains("sextant_resources"));
    (each, format!("{each} x, held {held:?}: {}\n", callers.take(3).collect::<Vec<_>>().join(" < ")))
}

#[tokio::test]
async fn transactions_keep_to_their_budget_of_shared_locks() {
    if std::thread::available_parallelism().is_ok_and(|processors| processors.get() < 2) {
        return sextant_testkit::skip_unsupported("two sessions need two processors to get a thread each");
    }
    let database = Database::open(prepared::prepared_store(), 64 << 20).await.expect("the volume opens");
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let port = listener.local_addr().expect("an address").port();
    tokio::spawn(Server::new(database, Limits::default()).expect("threads").accept(listener));
    let clients = [connect(port).await, connect(port).await];
    clients[0].batch_execute(SCHEMA).await.expect("the tables");

    let mut over_budget = Vec::new();
    for workload in WORKLOADS {
        let mut sessions = Vec::new();
        for (client, account) in clients.iter().zip([10_000, 90_000]) {
            let mut statements = Vec::new();
            for text in workload.statements {
                statements.push(client.prepare(text).await.expect(text));
            }
            sessions.push((client, account, statements));
        }
        run(&sessions).await;
        let locks = shared(count_locks(run(&sessions)).await);
        let (counts, lines): (Vec<u64>, String) = locks.iter().map(|threads| describe(threads)).unzip();
        let (name, budget) = (workload.name, workload.shared_acquisitions_max);
        let total: u64 = counts.iter().sum();
        println!("{name}: {total} shared acquisitions, of a budget of {budget}\n{lines}");
        assert!(budget == 0 || total > 0, "{name}: the count found no shared lock");
        over_budget.extend((budget < total).then_some(name));
    }
    assert!(over_budget.is_empty(), "over budget: {over_budget:?}");
}
