//! Tests what a cluster holds on a large server: its threads, its files, and its memory after the clients have left.

use futures_util::future::join_all;
use sextant_testkit::cluster::{Cluster, Process};
use sextant_testkit::faults::ProcessorCount;
use sextant_testkit::{skip_unsupported, wait_for_ok};

use crate::replicas::{run, text};

const ROWS_PER_SESSION: usize = 200;

/// What a process holds.
#[derive(Debug)]
struct Footprint {
    threads: usize,
    files: usize,
    memory_mib: usize,
}

fn entries(process: &Process, folder: &str) -> impl Iterator<Item = std::fs::DirEntry> {
    let path = format!("/proc/{}/{folder}", process.pid.expect("the process runs"));
    std::fs::read_dir(path).expect("the process exists").flatten()
}

impl Footprint {
    fn of(process: &Process) -> Footprint {
        let path = format!("/proc/{}/status", process.pid.expect("the process runs"));
        let status = std::fs::read_to_string(path).expect("the process exists");
        let memory = status.lines().find_map(|line| line.strip_prefix("RssAnon:")?.strip_suffix("kB"));
        let memory_kib: usize = memory.expect("a resident size").trim().parse().expect("a number");
        Footprint {
            threads: entries(process, "task").count(),
            files: entries(process, "fd").count(),
            memory_mib: memory_kib / 1024,
        }
    }

    /// Returns the most that an idle process may hold. Only an engine grows with the number of processors.
    fn allowed(role: &str, processors: usize) -> Footprint {
        match role {
            "engine" => Footprint {
                threads: 24 + 3 * processors,
                // This is 32 below what `sextant engine` keeps from its sessions.
                files: 144 + 8 * processors,
                memory_mib: 160 + 2 * processors,
            },
            _ => Footprint { threads: 32, files: 128, memory_mib: 160 },
        }
    }

    fn fits(&self, limit: &Footprint) -> bool {
        self.threads <= limit.threads && self.files <= limit.files && self.memory_mib <= limit.memory_mib
    }
}

async fn serve_and_rest(processors: usize) {
    let Some(count) = ProcessorCount::new(processors) else { return };
    let mut cluster = Cluster::new();
    cluster.start_with_env(&["--no-restart"], &count.env());
    let client = cluster.connect().await;
    let name = |thread: std::fs::DirEntry| std::fs::read_to_string(thread.path().join("comm")).ok();
    let engine = cluster.engine();
    let seen = entries(&engine, "task").filter_map(name).filter(|name| name.starts_with("sessions-")).count();
    if seen < processors {
        return skip_unsupported(&format!(
            "the engine counts {seen} processors, probably because of a CPU quota"
        ));
    }

    // Every thread gets a session, which writes rows and runs a parallel aggregation.
    run(&client, "create table t (session int, n int, primary key (session, n))").await;
    let mut sessions = Vec::new();
    for _ in 0..processors {
        sessions.push(cluster.connect().await);
    }
    join_all(sessions.iter().zip(0..).map(async |(session, id)| {
        run(session, &format!("insert into t select {id}, generate_series(1, {ROWS_PER_SESSION})")).await;
        run(session, "set sextant.debug_parallel = force").await;
        let own = text(session, &format!("select count(*) from t where session + 0 = {id}")).await;
        assert_eq!(own, ROWS_PER_SESSION.to_string());
    }))
    .await;
    assert_eq!(text(&client, "select count(*) from t").await, (processors * ROWS_PER_SESSION).to_string());
    drop((client, sessions));

    for process in cluster.file().children {
        let limit = Footprint::allowed(&process.role, processors);
        let held = wait_for_ok(&format!("{} holds at most {limit:?}", process.name), || {
            let held = Footprint::of(&process);
            if held.fits(&limit) { Ok(held) } else { Err(format!("{held:?}")) }
        });
        println!("{} on {processors} processors: {held:?}", process.name);
    }
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long tier"]
async fn an_idle_cluster_is_small_on_32_processors() {
    serve_and_rest(32).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn an_idle_cluster_is_small_on_96_processors() {
    serve_and_rest(96).await;
}
