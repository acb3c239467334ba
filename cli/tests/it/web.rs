//! Tests SQL over HTTP. The crossing harness covers the WebSocket, and the slice `web-clients` has the real drivers.

use std::io::Write;
use std::net::TcpStream;

use serde_json::{Value, json};
use sextant_testkit::cluster::{Cluster, Volume};
use sextant_testkit::web::{Http, metric};
use sextant_testkit::{by_tier, wait_until};

use crate::replicas::{run, text, until};
use crate::routing::switch_over;

const ANN: &str = "postgresql://ann:a%40b@localhost/postgres?sslmode=require";
const BOB: &str = "postgresql://bob:b@localhost/postgres";

fn batch(queries: &[&str]) -> Value {
    json!({"queries": queries.iter().map(|sql| json!({"query": sql})).collect::<Vec<_>>()})
}

async fn start(options: &[&str]) -> (Volume, tokio_postgres::Client) {
    let mut volume = Volume::with_replicas(1, &[]);
    volume.start_router(
        &[&["--proxy-protocol", &format!("--listen-web={}", volume.address(29))], options].concat(),
    );
    let admin =
        crate::branches::connect(&format!("host=127.0.0.1 port={} user=postgres", volume.port() + 10)).await;
    run(
        &admin,
        "create role ann login password 'a@b'; create role bob login password 'b'; create table t (n int primary key);
        grant all on t to public; alter role postgres password 'admin'",
    )
    .await;
    (volume, admin)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_is_one_transaction_in_a_fresh_session() {
    let (volume, admin) = start(&["--pool-size=1"]).await;
    let mut http = Http::connect(volume.address(29));
    let (status, response) =
        http.sql(ANN, &[], &json!({"query": "select $1::int + 1 as n, null", "params": [41]}));
    assert_eq!(
        (status, &response["rows"], &response["fields"][0]["dataTypeID"]),
        (200, &json!([["42", null]]), &json!(23))
    );
    let (status, error) =
        http.sql(ANN, &[], &batch(&["insert into t values (1)", "insert into t values (1)"]));
    assert_eq!((status, &error["code"], &error["constraint"]), (400, &json!("23505"), &json!("t_pkey")));
    assert_eq!(http.sql(&BOB.replace(":b@", ":guess@"), &[], &batch(&["select"])).1["code"], "28P01");

    let leftovers = [
        "set app.who = 'me'",
        "create temp table mine ()",
        "prepare p as select",
        "select pg_advisory_lock(1)",
        "begin",
    ];
    let state = "select current_user, coalesce(current_setting('app.who', true), ''), to_regclass('mine'),
        (select count(*) from pg_prepared_statements), now() = statement_timestamp() or txid_current_if_assigned() is null";
    for round in 0..by_tier(10, 50, 5000) {
        for (url, user) in [(ANN, "ann"), (BOB, "bob")] {
            assert_eq!(http.sql(url, &[], &json!({"query": leftovers[round % leftovers.len()]})).0, 200);
            assert_eq!(
                http.sql(url, &[], &json!({"query": state})).1["rows"],
                json!([[user, "", null, "0", "t"]])
            );
        }
        if round == 5 {
            switch_over(&volume).await;
        }
    }
    assert_eq!(text(&admin, "select count(*) from t").await, "0");
}

#[tokio::test(flavor = "multi_thread")]
async fn limits_and_disconnects_leave_nothing_behind() {
    let (volume, admin) =
        start(&["--web-body-bytes-max=100000", "--web-origins=https://app.example.com"]).await;
    let send =
        |headers: &[(&str, &str)], body: &Value| Http::connect(volume.address(29)).sql(ANN, headers, body).0;
    let insert = |count| json!({"query": format!("insert into t select generate_series(1, {count}) returning repeat('x', 1000)")});
    assert_eq!(send(&[], &json!({"query": " ".repeat(100_000)})), 413);
    assert_eq!(send(&[], &insert(1000)), 507);
    assert_eq!(send(&[("origin", "https://other.example.com")], &insert(1)), 403);
    for wrong in ["select 1; select 2", "copy t from stdin", "copy t to stdout", "listen news"] {
        assert_eq!(send(&[], &json!({"query": wrong})), 400, "{wrong}");
    }
    assert_eq!(
        send(&[], &batch(&["set client_encoding = latin1", "insert into t values (length('é'))"])),
        400
    );
    assert_eq!(text(&admin, "select count(*) from t").await, "0");
    assert_eq!(send(&[("origin", "https://app.example.com")], &insert(50)), 200);

    assert_eq!(
        send(&[], &json!({"query": "do $$ begin raise notice '%', repeat('x', 1000000); end $$"})),
        200
    );
    let (_, error) = Http::connect(volume.address(29)).sql(
        ANN,
        &[],
        &json!({"query": "select repeat('é', 1000000)::int"}),
    );
    assert!(error["code"] == "22P02" && (1000..100_000).contains(&error["message"].to_string().len()));

    let body = json!({"query": "select pg_sleep(600)"}).to_string();
    let mut leaving = TcpStream::connect(volume.address(29)).expect("a connection");
    let headers = format!("host: a\r\nneon-connection-string: {ANN}\r\nneon-raw-text-output: true");
    write!(leaving, "POST /sql HTTP/1.1\r\n{headers}\r\ncontent-length: {}\r\n\r\n{body}", body.len())
        .expect("sent");
    let running = "select count(*) from pg_stat_activity where usename = 'ann' and state = 'active'";
    until(&admin, running, "1").await;
    drop(leaving);
    until(&admin, running, "0").await;
    wait_until("all memory is returned", || {
        metric(volume.address(30), "sextant_router_web_memory_bytes") == 0.0
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn responses_that_wait_for_a_lock_leave_memory_for_others() {
    let (volume, admin) = start(&[]).await;
    run(&admin, "select pg_advisory_lock(1)").await;
    let (address, large) = (volume.address(29), "select repeat('x', 200000)");
    let send = move |body: Value| std::thread::spawn(move || Http::connect(address).sql(ANN, &[], &body).0);
    let waiting: Vec<_> = (0..20).map(|_| send(batch(&[large, "select pg_advisory_xact_lock(1)"]))).collect();
    until(&admin, "select count(*) from pg_locks where not granted", "20").await;
    assert_eq!(send(batch(&[large])).join().ok(), Some(200));
    run(&admin, "select pg_advisory_unlock(1)").await;
    assert!(waiting.into_iter().all(|one| one.join().ok() == Some(200)));
}

#[test]
fn a_development_cluster_serves_http_without_a_router() {
    let cluster = Cluster::started();
    assert!(cluster.supervisor_output().contains(&format!("http://{}/sql", cluster.address(29))));
    let (_, response) = Http::connect(cluster.address(29)).sql(
        "postgresql://postgres@localhost/postgres",
        &[],
        &batch(&["select 7"]),
    );
    assert_eq!(response["results"][0]["rows"], json!([["7"]]), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_takes_the_place_of_a_pooled_connection_at_a_limit() {
    let (volume, admin) = start(&[]).await;
    run(&admin, "alter role ann connection limit 2").await;
    let address = volume.address(29);
    // Each connection string needs a login of its own.
    let client = |n: usize| {
        std::thread::spawn(move || {
            let (mut http, url) = (Http::connect(address), format!("{ANN}&application_name=client{n}"));
            (0..5)
                .map(|_| http.sql(&url, &[], &batch(&["select pg_sleep(0.02)"])))
                .find(|(status, _)| *status != 200)
        })
    };
    assert_eq!(client(0).join().ok(), Some(None));
    let clients: Vec<_> = (0..6).map(client).collect();
    clients.into_iter().for_each(|one| assert_eq!(one.join().ok(), Some(None)));
}
