//! Ends jobs at every stage, while clients try to connect.

use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

use sextant_testkit::cluster::Cluster;
use sextant_testkit::{by_tier, program, signal, tool_command, wait, wait_until};
use tokio_postgres::NoTls;

use super::{labels, volumes, with_parent};
use crate::branches::{done, refused};
use crate::replicas::{run, text};

const TABLES: &str = "create table users (id int primary key, email text unique);
    create table orders (id int primary key, buyer int references users);
    insert into users select n, 'secret' || n from generate_series(1, 30000) n; insert into orders select id, id from users;
    create materialized view totals as select count(*) from orders;";

fn start(cluster: &Cluster, name: &str, kind: &str) -> Child {
    let mut command = tool_command(program());
    command.args(["branch", "create", name, kind, "--data"]).arg(cluster.data());
    command.stdout(Stdio::null()).stderr(Stdio::null()).spawn().expect("started")
}

/// Tries to connect for `time`, or until that succeeds, which it must only once the branch is complete. Returns whether it did, and
/// whether the gate has refused an attempt.
async fn try_to_connect(url: &str, time: Duration) -> (bool, bool) {
    let (until, mut was_refused) = (Instant::now() + time, false);
    while let Ok(outcome) = tokio::time::timeout_at(until.into(), tokio_postgres::connect(url, NoTls)).await {
        match outcome {
            Ok((client, connection)) => {
                tokio::spawn(connection);
                assert_eq!(
                    text(
                        &client,
                        "select count(*) from pg_matviews where ispopulated or not exists (table users)"
                    )
                    .await,
                    "1"
                );
                return (true, was_refused);
            }
            Err(error) => was_refused |= error.code().is_some_and(|code| code.code() == "55000"),
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    (false, was_refused)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn nobody_connects_to_an_unfinished_branch_and_a_killed_job_leaves_nothing() {
    let sql = TABLES.to_owned() + &labels("users.email MASKED WITH FUNCTION anon.pseudo_email(email)");
    let Some((mut cluster, main)) = with_parent(&[], &sql).await else { return };
    let any = done(&cluster, "volume create NAME");
    done(&cluster, "branch delete NAME");
    let mut whole = Duration::ZERO;
    for kind in ["--schema-only", "--masked"] {
        let (began, mut job) = (Instant::now(), start(&cluster, "whole", kind));
        assert_eq!(
            try_to_connect(&any.replace("NAME", "whole"), Duration::from_secs(300)).await,
            (true, true),
            "{kind}"
        );
        whole = began.elapsed();
        assert!(wait(&mut job).success());
        done(&cluster, "branch delete whole");
    }

    let steps = by_tier(4, 6, 24);
    for step in 1..steps {
        let name = format!("killed-{step}");
        let (url, mut job) = (any.replace("NAME", &name), start(&cluster, &name, "--masked"));
        try_to_connect(&url, whole * step / steps).await;
        signal(job.id(), if step % 3 == 2 { libc::SIGINT } else { libc::SIGKILL });
        wait(&mut job);
        // A fast job may have finished.
        if cluster.sextant(&["branch", "url", &name]).is_ok() {
            assert!(try_to_connect(&url, Duration::from_secs(60)).await.0);
            done(&cluster, &format!("branch delete {name}"));
        } else {
            assert!(!try_to_connect(&url, Duration::from_millis(300)).await.0);
        }
    }
    // A repeated command waits until the name is free.
    done(&cluster, &format!("branch create killed-{} --masked", steps / 2));
    done(&cluster, &format!("branch delete killed-{}", steps / 2));
    wait_until("only main is left", || volumes(&cluster) == "main");
    assert_eq!(cluster.json(&["branch", "list"]).as_array().map(Vec::len), Some(1));

    run(&main, &labels("users.email MASKED WITH FUNCTION left(email, 3)")).await;
    refused(&cluster, "branch create clash --masked", "cannot copy CONSTRAINT public.users users_email_key");
    assert_eq!(volumes(&cluster), "main");
    let archived = || {
        let clusters = std::fs::read_dir(cluster.data().join("archive")).expect("the archive").flatten();
        let folders = clusters.filter_map(|one| std::fs::read_dir(one.path()).ok()).flatten().flatten();
        folders.filter(|one| one.path().is_dir()).count()
    };
    wait_until("only the archive of main is left", || archived() == 1);
    cluster.stop();
}
