//! Tests branches and their endpoints: the commands, the guide, the HTTP API and the console.

use std::io::{Read, Write};
use std::path::Path;

use serde_json::{Value, json};
use sextant_testkit::cluster::Cluster;
use sextant_testkit::{eventually, installed, output, signal, tool_command, wait_gone, wait_until};
use tokio_postgres::{Client, NoTls};

use crate::audit::trail_with;
use crate::browser;
use crate::replicas::{run, text};

/// Runs a command and returns the last line of its result.
#[track_caller]
pub(crate) fn done(cluster: &Cluster, words: &str) -> String {
    let printed = cluster
        .sextant(&words.split(' ').collect::<Vec<_>>())
        .unwrap_or_else(|error| panic!("{words}: {error}"));
    printed.lines().rfind(|line| !line.starts_with("sextant: ")).unwrap_or_default().to_owned()
}

#[track_caller]
pub(crate) fn refused(cluster: &Cluster, words: &str, reason: &str) {
    let printed = cluster.sextant(&words.split(' ').collect::<Vec<_>>()).expect_err(words);
    assert!(printed.contains(reason), "{words}: {printed}");
}

pub(crate) async fn connect(url: &str) -> Client {
    let (client, connection) =
        tokio_postgres::connect(url, NoTls).await.unwrap_or_else(|error| panic!("{url}: {error:?}"));
    tokio::spawn(connection);
    client
}

async fn rows(url: &str) -> String {
    text(&connect(url).await, "select coalesce(string_agg(n::text, ',' order by n), '') from t").await
}

fn list(cluster: &Cluster) -> Vec<Value> {
    serde_json::from_str(&cluster.sextant(&["branch", "list", "--output", "json"]).expect("a list"))
        .expect("JSON")
}

fn names(cluster: &Cluster) -> String {
    list(cluster).iter().map(|one| one["name"].as_str().unwrap_or_default()).collect::<Vec<_>>().join(" ")
}

/// Returns the processes of the cluster's endpoints.
fn engines(cluster: &Cluster) -> Vec<u32> {
    let supervisor = format!("--supervisor\0{}\0", cluster.file().supervisor_pid.unwrap_or_default());
    let is_engine = |pid: &u32| {
        let line = std::fs::read_to_string(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        line.contains(&supervisor) && line.contains("\0--endpoint\0")
    };
    let all = std::fs::read_dir("/proc").expect("processes").flatten();
    all.filter_map(|entry| entry.file_name().to_str()?.parse().ok()).filter(is_engine).collect()
}

/// Returns the number of volumes that have a folder in the archive.
fn archived_volumes(cluster: &Cluster) -> usize {
    let folders = |path: &Path| {
        std::fs::read_dir(path).expect("a folder").flatten().filter(|entry| entry.path().is_dir())
    };
    let all = folders(&cluster.data().join("archive")).flat_map(|of_cluster| folders(&of_cluster.path()));
    all.filter(|folder| folder.file_name() != "metadata-key").count()
}

async fn with_table(options: &[&str]) -> (Cluster, Client) {
    let mut cluster = Cluster::new();
    cluster.start(options);
    let main = cluster.connect().await;
    run(&main, "create table t (n int primary key); insert into t values (1)").await;
    (cluster, main)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn a_branch_has_engines_only_while_it_is_used_and_leaves_nothing_behind() {
    let (mut cluster, main) = with_table(&["--encrypt"]).await;
    assert_eq!(rows(&done(&cluster, "branch url main")).await, "1");
    let url = done(&cluster, "branch create one --idle 1s");
    assert!(engines(&cluster).is_empty());
    let session = connect(&url).await;
    run(&session, "insert into t values (2)").await;
    let [engine] = engines(&cluster)[..] else { panic!("one engine") };
    signal(engine, libc::SIGKILL);
    wait_gone(engine);
    assert_eq!(rows(&url).await, "1,2");
    drop(session);
    wait_until("the engine stops", || engines(&cluster).is_empty());
    let child = done(&cluster, "branch create child --from one --idle 1s --replicas 1");
    run(&main, "insert into t values (3)").await;
    cluster.stop();
    cluster.start(&[]);
    assert_eq!((rows(&url).await, done(&cluster, "branch url one")), ("1,2".to_owned(), url.clone()));

    for (words, reason) in [
        ("branch create one", "already exists"),
        ("branch create main", "already exists"),
        ("branch create a/b", "not a valid name"),
        ("branch create other --from missing", "there is no volume"),
        ("branch create other --at 2001-01-01", "does not cover that time"),
        ("branch create other --replicas 16", "at most 15"),
        ("branch delete main", "is not a branch"),
        ("branch expire main --after 1s", "is not a branch"),
    ] {
        refused(&cluster, words, reason);
    }
    done(&cluster, "volume protect one");
    for words in ["branch delete one", "branch reset one", "volume drop one --yes"] {
        refused(&cluster, words, "is protected");
    }
    done(&cluster, "volume unprotect one");
    assert_eq!(done(&cluster, "branch reset one"), url);
    assert_eq!((rows(&url).await, names(&cluster)), ("1,3".to_owned(), "main one child".to_owned()));

    // The child reads its pages from the archive of a volume that is gone.
    let session = connect(&url).await;
    done(&cluster, "branch delete one");
    assert!(tokio_postgres::connect(&url, NoTls).await.is_err());
    assert_eq!(rows(&done(&cluster, "branch create one --expires 1h")).await, "1,3");
    assert!(
        session.batch_execute("select 1").await.is_err(),
        "a session does not continue on another volume"
    );
    assert!(list(&cluster).iter().any(|branch| branch["name"] == "one" && branch["expires"].is_string()));
    done(&cluster, "branch expire one --after 1s");
    wait_until("the branch expires", || names(&cluster) == "main child");
    wait_until("only the child's origin stays", || archived_volumes(&cluster) == 3);
    assert_eq!(rows(&child).await, "1,2");
    wait_until("the writer and the replica stop", || engines(&cluster).is_empty());
    refused(&cluster, "branch reset child", "has no parent");
    done(&cluster, "branch delete child");
    wait_until("the archive is given back", || archived_volumes(&cluster) == 1);
    assert!(!cluster.sextant(&["history", "kept"]).expect("a list").contains("beginning of"));
    done(&cluster, "history verify");
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn every_way_to_make_a_volume_ends_with_a_url() {
    let (mut cluster, main) = with_table(&[]).await;
    let before =
        text(&main, "select to_char(clock_timestamp() at time zone 'UTC', 'YYYY-MM-DD\"T\"HH24:MI:SS.US')")
            .await;
    run(
        &main,
        "insert into t values (2); create role app login; create table later (); alter table t owner to app",
    )
    .await;
    run(&main, "create database second").await;
    assert_eq!(rows(&done(&cluster, "clone main --to copy")).await, "1,2");
    assert_eq!(rows(&done(&cluster, &format!("restore main --to old --at {before}"))).await, "1");
    assert_eq!(rows(&done(&cluster, &format!("branch create past --at {before}"))).await, "1");
    let tables = "select coalesce(string_agg(tablename || ':' || tableowner, ' ' order by 1), '') from pg_tables where tablename in ('t', 'later')";
    assert_eq!(text(&connect(&done(&cluster, "volume create empty")).await, tables).await, "");
    if installed("pg_dumpall") {
        let url = done(&cluster, "branch create schema --schema-only");
        let session = connect(&url).await;
        assert!(text(&session, tables).await.contains("t:app") && rows(&url).await.is_empty());
        assert_eq!(text(&session, "select count(*) from pg_database where datname = 'second'").await, "1");
        run(&session, "insert into t values (9)").await;
        done(&cluster, &format!("branch reset schema --at {before}"));
        assert_eq!(
            (text(&connect(&url).await, tables).await, rows(&url).await),
            ("t:postgres".to_owned(), String::new())
        );
    }
    assert_eq!(rows(&done(&cluster, &format!("rewind main --to {before} --yes"))).await, "1");
    assert_eq!(rows(&done(&cluster, "rewind main --undo --yes")).await, "1,2");
    cluster.stop();
}

/// Runs the shell commands in some sections of a guide, and returns what they print.
pub(crate) fn run_guide(cluster: &Cluster, page: &str, headings: &[&str]) -> String {
    let page =
        std::fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/guides").join(page))
            .expect("the page");
    let section = |heading: &&str| {
        page.split("\n## ").find(|section| section.starts_with(*heading)).expect("the section")
    };
    let blocks = headings.iter().map(section).flat_map(|section| section.split("```sh\n").skip(1));
    let script: String = blocks.filter_map(|block| block.split("```").next()).collect();
    let folder = tempfile::tempdir().expect("a folder");
    std::os::unix::fs::symlink(cluster.data(), folder.path().join("sextant-data")).expect("a link");
    let mut shell = tool_command("sh");
    shell.args(["-ec", &script]).current_dir(&folder).env("PSQLRC", "/dev/null");
    let (status, printed) = output(&mut shell);
    assert!(status.success(), "{printed}");
    printed
}

#[test]
fn the_guide_for_pull_requests_works() {
    if !installed("psql") {
        return;
    }
    let mut cluster = Cluster::started();
    let printed = run_guide(&cluster, "branches.md", &["A branch for each pull request"]);
    assert_eq!(printed.matches("the test passed").count(), 2, "{printed}");
    assert_eq!(names(&cluster), "main");
    cluster.stop();
}

#[test]
#[ignore = "ci tier"]
fn the_guide_for_a_dropped_table_works() {
    if !installed("psql") || !installed("pg_dump") {
        return;
    }
    let mut cluster = Cluster::started();
    let printed = run_guide(&cluster, "branches.md", &["Restoring a dropped table"]);
    assert!(printed.contains("COPY 1"), "{printed}");
    assert_eq!(names(&cluster), "main");
    cluster.stop();
}

/// Sends a request to the controller, and returns the status and the JSON of the response.
fn call(cluster: &Cluster, request: &str, header: &str, body: &Value) -> (u16, Value) {
    let (address, body) = (
        format!("127.0.0.1:{}", cluster.port() + 40),
        if body.is_null() { String::new() } else { body.to_string() },
    );
    let mut stream = std::net::TcpStream::connect(&address).expect("the controller listens");
    let (method, path) = request.split_once(' ').expect("a method and a path");
    let head = format!(
        "{method} /api/v1{path} HTTP/1.0\r\nHost: {address}\r\nContent-Type: application/json\r\n{header}"
    );
    write!(stream, "{head}Content-Length: {}\r\n\r\n{body}", body.len()).expect("sent");
    let mut response = String::new();
    stream.read_to_string(&mut response).expect("a response");
    let json = response.split_once("\r\n\r\n").and_then(|(_, body)| serde_json::from_str(body).ok());
    (response[9..12].parse().expect("a status"), json.unwrap_or_else(|| panic!("{request}: {response}")))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_api_does_what_its_document_says_and_the_console_uses_it() {
    let (mut cluster, main) = with_table(&[]).await;
    let statement = "select count(*) as \"<i>rows</i>\" from t";
    run(&main, statement).await;
    let document = call(&cluster, "GET /openapi.json", "", &Value::Null).1;
    let mut exercised = Vec::new();
    let mut ask = |request: &str, body: Value, expected: u16| {
        let (status, answer) = call(&cluster, &request.replace("{name}", "api"), "", &body);
        assert_eq!(status, expected, "{request} {body}: {answer}");
        exercised.push(request.to_lowercase());
        answer
    };
    let created =
        ask("POST /branches", json!({"name": "api", "expires": "7d", "endpoint": {"idle_s": 60}}), 201);
    let keys = |object: &Value| {
        object.as_object().expect("an object").keys().cloned().collect::<std::collections::BTreeSet<_>>()
    };
    for (answer, schema) in [(&created, "Branch"), (&created["endpoint"], "Endpoint")] {
        assert_eq!(keys(answer), keys(&document["components"]["schemas"][schema]["properties"]));
    }
    ask("PATCH /branches/{name}/limits", json!({"size_bytes": 1}), 400);
    ask("PATCH /branches/{name}/limits", json!({"size_bytes": 1 << 30, "write_bytes_per_s": 1 << 24}), 200);
    ask("PATCH /branches/{name}/limits", json!({"write_bytes_per_s": null}), 200);
    let limits = ask("GET /branches/{name}/limits", Value::Null, 200);
    assert_eq!(limits, json!({"size_bytes": 1 << 30, "write_bytes_per_s": null}));
    let url = created["url"].as_str().expect("a URL");
    // A commit that is already durable when its session looks has waited no time, so one commit is not enough.
    let client = connect(url).await;
    for n in 2..52 {
        run(&client, &format!("insert into t values ({n})")).await;
    }
    let top = ask("GET /branches/{name}/statements", Value::Null, 200);
    assert!(
        top["statements"].to_string().contains("insert into t values ($1)")
            && top["waits_s"]["commits"].as_f64() > Some(0.0),
        "{top}"
    );
    run(&client, "comment on table t is '<i>changed</i>'").await;
    let diff = ask("POST /branches/{name}/diff", json!({}), 200);
    assert_eq!((&diff["base"], &diff["changes"][0]["object"]), (&json!("main"), &json!("TABLE public.t")));
    ask("POST /branches/{name}/diff", json!({"base": "missing"}), 404);
    let changed = ask(
        "PATCH /branches/{name}",
        json!({"protected": true, "expires": null, "endpoint": {"cache_bytes_max": 8 << 20}}),
        200,
    );
    assert_eq!((&changed["expires"], &changed["endpoint"]["idle_s"]), (&Value::Null, &json!(60)));
    assert_eq!(text(&connect(url).await, "select count(*) from t").await, "51");
    ask("DELETE /branches/{name}", Value::Null, 409);
    ask("POST /branches/{name}/reset", json!({}), 409);
    ask("PATCH /branches/{name}", json!({"protected": false}), 200);
    ask("POST /branches/{name}/reset", json!({}), 200);
    assert_eq!(rows(url).await, "1");
    ask("POST /branches/{name}/stop", json!({}), 200);
    assert_eq!(ask("GET /branches", Value::Null, 200)[1]["parent"], "main");
    for wrong in [
        json!({"name": "x", "form": "main"}),
        json!({"name": "x", "at": "soon"}),
        json!({"name": "x", "key": "not masked"}),
        json!({"name": "x", "dry_run": true}),
        json!({"name": "x", "masked": true, "from": null}),
        json!({"name": "x", "masked": true, "keep_passwords": true}),
        json!({"name": "x", "endpoint": {"size": 1}}),
    ] {
        ask("POST /branches", wrong, 400);
    }
    assert_eq!(
        call(&cluster, "DELETE /branches/api", "Origin: http://other.example\r\n", &Value::Null).0,
        403
    );
    ask("DELETE /branches/{name}", Value::Null, 200);
    ask("GET /branches/{name}", Value::Null, 404);
    let point = ask("POST /branches", json!({"name": "api"}), 201);
    let url = point["url"].as_str().expect("a URL");
    run(&connect(url).await, "insert into t values (2)").await;
    let at = text(&connect(url).await, "select clock_timestamp()").await;
    run(&connect(url).await, "delete from t").await;
    ask("POST /branches/{name}/rewind", json!({}), 400);
    ask("POST /branches/{name}/rewind", json!({"undo": true}), 409);
    assert_eq!(
        ask("POST /branches/{name}/rewind", json!({"at": at, "dry_run": true}), 200)["id"],
        Value::Null
    );
    let restored = ask("POST /branches/{name}/restore", json!({"to": "restored", "at": at}), 200);
    assert_eq!(
        (rows(restored["url"].as_str().expect("a URL")).await, rows(url).await),
        ("1,2".into(), "".into())
    );
    ask("POST /branches/{name}/rewind", json!({"at": at}), 200);
    assert_eq!(rows(url).await, "1,2");
    ask("POST /branches/{name}/rewind", json!({"undo": true}), 200);
    assert_eq!(rows(url).await, "");
    for (path, methods) in document["paths"].as_object().expect("paths") {
        for method in keys(methods).into_iter().filter(|method| method != "parameters") {
            assert!(exercised.contains(&format!("{method} {path}")), "{method} {path} is not tested");
        }
    }
    trail_with(&cluster, "the deletion", |record| {
        record["what"] == "delete branch" && record["user"] == "API client 127.0.0.1"
    })
    .await;
    trail_with(&cluster, "the refusal", |record| record["what"] == "API request refused").await;
    trail_with(&cluster, "the failed reset", |record| {
        record["text"] == "POST /api/v1/branches/api/reset"
            && record["outcome"].to_string().contains("is protected")
    })
    .await;
    browser::manages_branches(&format!("http://127.0.0.1:{}/", cluster.port() + 40), statement).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_api_and_the_console_mask_and_compare() {
    if !installed("pg_dump") {
        return;
    }
    let (mut cluster, main) = with_table(&[]).await;
    run(&main, "alter table t add \"<i>name</i>\" text default 'x'; alter role postgres password 'parent'")
        .await;
    let ask = |request: &str, body: Value| call(&cluster, request, "", &body);
    let schemas = ask("GET /openapi.json", Value::Null).1["components"]["schemas"].take();
    let (status, plan) = ask("POST /branches", json!({"name": "api", "masked": true, "dry_run": true}));
    assert_eq!((status, &plan["columns"][1]["fate"]), (200, &json!("unlabelled")));
    let keys = |object: &Value| {
        object.as_object().expect("an object").keys().cloned().collect::<std::collections::BTreeSet<_>>()
    };
    assert_eq!(keys(&plan), keys(&schemas["CopyReport"]["properties"]));
    assert_eq!(ask("POST /branches", json!({"name": "api", "masked": true})).0, 409);
    let (status, created) =
        ask("POST /branches", json!({"name": "api", "masked": true, "keep_unlabelled": true, "key": "k"}));
    assert_eq!(
        (status, &created["masked"], &created["report"]["rows"]),
        (201, &json!(true), &json!(1)),
        "{created}"
    );
    assert_eq!(
        (
            ask("POST /branches/api/reset", json!({})).0,
            ask("POST /branches/api/reset", json!({"key": "k"})).0
        ),
        (400, 200)
    );
    assert_eq!(rows(created["url"].as_str().expect("a URL")).await, "1");
    let label = async || {
        run(&main, "security label for anon on column t.\"<i>name</i>\" is 'MASKED WITH VALUE NULL'").await
    };
    browser::masks_and_compares(&format!("http://127.0.0.1:{}/", cluster.port() + 40), label).await;
    cluster.stop();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "ci tier"]
async fn the_chart_leads_from_a_past_pile_up_to_its_cause() {
    let (mut cluster, main) = with_table(&[]).await;
    let url = done(&cluster, "branch url main");
    let (holder, waiter) = (connect(&url).await, connect(&url).await);
    run(&holder, "begin; lock table t /* <b>nightly</b> report */").await;
    tokio::join!(run(&waiter, "select max(n) from t"), async {
        let sampled = "select count(*) >= 3 from sextant_load_history where wait_event = 'relation'";
        eventually("the wait is sampled", async || (text(&main, sampled).await == "t").then_some(())).await;
        run(&holder, "commit").await;
    });
    let blocker = ["idle in transaction", "lock table t /* <b>nightly</b> report */"];
    browser::finds_the_blocker(&format!("http://127.0.0.1:{}/", cluster.port() + 40), &blocker).await;
    cluster.stop();
}
