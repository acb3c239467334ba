//! Tests the ways out of lost and old metadata with the manual's commands.

use std::path::PathBuf;

use sextant_meta::MetaClient;
use sextant_testkit::cluster::{Cluster, Process, StandaloneProcess};
use sextant_testkit::faults::copy_folder;
use sextant_testkit::manual::Procedure;
use sextant_testkit::{connect_to, eventually, wait_for_ok, wait_until};

use crate::processes::{registered, start_router, until_registered};

/// A cluster whose metadata members the test restarts itself.
struct Site {
    running: Vec<StandaloneProcess>,
    members: Vec<Process>,
    cluster: Cluster,
}

impl Site {
    async fn start(options: &[&str]) -> Site {
        let mut cluster = Cluster::new();
        cluster.start(&[&["--no-restart", "--pages-per-pg", "256"], options].concat());
        cluster.connect().await.batch_execute("CREATE TABLE t (a int, b text)").await.unwrap();
        wait_until("the archive has its marker", || {
            let mut folders =
                std::fs::read_dir(cluster.data().join("archive")).into_iter().flatten().flatten();
            folders.any(|folder| folder.path().join("marker").exists())
        });
        Site { running: Vec::new(), members: cluster.role("meta"), cluster }
    }

    /// Adds protection groups to the volume.
    async fn grow(&self) {
        let insert = "INSERT INTO t SELECT g, repeat(md5(g::text), 31) FROM generate_series(1, 3000) g";
        self.cluster.connect().await.batch_execute(insert).await.unwrap();
    }

    fn config(&self, at: usize) -> PathBuf {
        let Process { address, http, data, .. } = &self.members[at];
        let peers = self.members.iter().zip(1..).map(|(member, id)| format!("{id}={}", member.address));
        let (id, peers, path) = (at + 1, peers.collect::<Vec<_>>(), data.with_extension("toml"));
        let text =
            format!("id = {id}\nlisten = '{address}'\nhttp = '{http}'\ndata = {data:?}\npeer = {peers:?}");
        std::fs::write(&path, text).unwrap();
        path
    }

    fn start_member(&self, at: usize) -> StandaloneProcess {
        StandaloneProcess::start(
            &["meta", "--config", self.config(at).to_str().unwrap()],
            &self.members[at].log,
        )
    }

    fn start_members(&mut self) {
        self.running = (0..3).map(|at| self.start_member(at)).collect();
    }

    fn lose(&self, at: usize) {
        std::fs::remove_dir_all(&self.members[at].data).unwrap();
    }

    fn rebuild(&self, procedure: Procedure, at: usize) -> String {
        let mut procedure = procedure.on(&self.cluster).set("CONFIG", self.config(at));
        wait_for_ok("all storage nodes report in time", || {
            procedure
                .try_next()
                .inspect_err(|said| assert!(said.contains("--without-silent-nodes"), "{said}"))
        })
    }

    /// Checks that a new writer finds every row and commits.
    async fn assert_whole(&self) {
        let (_engine, port) = self.cluster.engine_for("main", "later", 1, &["--must-exist"]);
        let client = connect_to(port).await;
        client.batch_execute("INSERT INTO t VALUES (0, '')").await.unwrap();
        let row = client.query_one("SELECT count(*), sum(length(b)) FROM t", &[]).await.unwrap();
        assert_eq!((row.get::<_, i64>(0), row.get::<_, i64>(1)), (3001, 3000 * 992));
        wait_for_ok("the invariants hold", || self.cluster.sextant(&["verify"]));
    }
}

fn has_logged(process: &Process, text: &str) -> bool {
    std::fs::read_to_string(&process.log).unwrap().contains(text)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn one_member_rebuilds_the_group_and_the_others_cannot_return() {
    let mut site = Site::start(&[]).await;
    let router = start_router(&site.cluster, 1, &[]);
    until_registered(&site.cluster, "router", 1);
    site.grow().await;
    site.members.iter().for_each(Process::kill);
    drop(router);
    site.rebuild(Procedure::of("One metadata member survives"), 2);
    let survivor = site.start_member(2);
    for (at, mut old) in [0, 1].map(|at| (at, site.start_member(at))) {
        assert!(
            !old.ended().success() && has_logged(&site.members[at], "start this member with an empty one")
        );
        site.lose(at);
    }
    site.running = vec![survivor, site.start_member(0), site.start_member(1)];
    site.assert_whole().await;
    assert!(site.cluster.sextant(&["audit"]).unwrap().contains("audit trail started"));
    assert_eq!(registered(&site.cluster, "router").len(), 1, "the registry still has the dead router");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_group_is_rebuilt_from_an_encrypted_archive_and_the_segments() {
    let mut site = Site::start(&["--encrypt", "--segments", "full-tail"]).await;
    let list = |folder: PathBuf| std::fs::read_dir(folder).into_iter().flatten().flatten();
    wait_until("the metadata is in the archive", || {
        let mut objects = list(site.cluster.data().join("archive")).flat_map(|cluster| list(cluster.path()));
        objects.any(|object| {
            object.file_name().to_string_lossy().starts_with("metadata-0")
                && std::fs::read(object.path()).is_ok_and(|bytes| bytes.starts_with(b"SXA1"))
        })
    });
    site.grow().await;
    site.cluster.engine().kill();
    site.members.iter().for_each(Process::kill);
    (0..3).for_each(|at| site.lose(at));
    let key = format!("--encryption-key-file={}", site.cluster.data().join("encryption.key").display());
    let restart = |node: &Process| {
        node.kill();
        std::fs::remove_file(node.data.join("metadata-backup")).unwrap();
        site.cluster.start_node(node, &[&key])
    };
    let _nodes: Vec<_> = site.cluster.role("segment").iter().map(restart).collect();
    let said = site.rebuild(Procedure::of("No metadata member survives"), 0);
    assert!(said.contains("the backup in the archive"), "{said}");
    site.start_members();
    site.assert_whole().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn one_old_member_catches_up_and_an_old_group_is_refused_and_rebuilt() {
    let mut site = Site::start(&["--nodes-per-az", "3"]).await;
    let restore = |member: &Process| copy_folder(&member.data.with_extension("old"), &member.data);
    site.members.iter().for_each(Process::kill);
    site.members.iter().for_each(|member| copy_folder(&member.data, &member.data.with_extension("old")));
    site.start_members();
    site.grow().await;
    for at in 0..3 {
        drop(site.running.remove(0));
        restore(&site.members[at]);
        site.running.push(site.start_member(at));
        wait_for_ok("the group commits", || site.cluster.sextant(&["volume", "protect", "main"]));
        let meta = MetaClient::new(site.cluster.meta_addresses());
        eventually("the member has caught up", async || {
            meta.cluster()
                .await
                .ok()?
                .members
                .iter()
                .all(|member| member.lacks.unwrap_or(0) == 0)
                .then_some(())
        })
        .await;
    }

    site.running.clear();
    site.members.iter().for_each(restore);
    site.start_members();
    wait_until("health names the way out", || {
        site.cluster.sextant(&["health"]).is_err_and(|said| said.contains("sextant meta rebuild"))
    });
    site.cluster.connect().await.batch_execute("UPDATE t SET a = -1 WHERE a = 1").await.unwrap();
    site.running.clear();
    let said = site.rebuild(Procedure::of("The metadata is restored from an old copy"), 0);
    assert!(said.contains("the backup on storage node"), "{said}");
    (1..3).for_each(|at| site.lose(at));
    site.start_members();
    site.assert_whole().await;
    assert!(site.cluster.sextant(&["volume", "drop", "main", "--yes"]).unwrap_err().contains("protected"));
    assert!(!site.cluster.role("segment").iter().any(|node| has_logged(node, "dropped this node's segment")));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn members_that_restart_on_empty_disks_are_reported_and_the_writer_goes_on() {
    let mut site = Site::start(&[]).await;
    let client = site.cluster.connect().await;
    site.members.iter().for_each(Process::kill);
    (0..3).for_each(|at| site.lose(at));
    site.start_members();
    wait_until("health names the cause", || {
        site.cluster.sextant(&["health"]).is_err_and(|said| said.contains("has formed a new cluster"))
    });
    client.batch_execute("INSERT INTO t VALUES (0, '')").await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rewind_and_its_undo_keep_the_bound_on_loss() {
    let site = Site::start(&[]).await;
    let meta = MetaClient::new(site.cluster.meta_addresses());
    site.cluster.sextant(&["history", "keep", "main", "--name", "before"]).unwrap();
    for (seconds, target) in [(5, "--restore-point=before"), (7, "--undo")] {
        site.cluster.sextant(&["region", "bound", "main", &format!("{seconds}s")]).unwrap();
        let before = meta.volume("main").await.unwrap().id;
        let said = site.cluster.sextant(&["rewind", "main", target, "--yes"]).unwrap();
        let now = meta.volume("main").await.unwrap();
        assert!(now.id != before && said.contains("keeps its bound"), "{said}");
        assert_eq!(now.region.rpo_ms, Some(seconds * 1000));
    }
}
