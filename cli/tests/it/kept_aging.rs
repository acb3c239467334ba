//! Tests the kept data folder of format 25. See `kept_data` for how such folders are made.

use sextant_testkit::eventually;

use crate::kept_data::{check, unpacked};

const ANSWERS: &[(&str, &str)] = &[
    ("table counter", "8100"),
    ("select count(*) from documents where body = repeat('größe ', 500 * id * id * id) || id", "5"),
    (
        "select length(body), substr(body, 374995), length(plain) from documents where id = 5",
        "375001|größe 5|5000",
    ),
    ("select right(doc ->> 'k1999', 5) from documents where doc ? 'k1999'", "v1999"),
    ("select c1, c450, c900 from wide", "1|450|900"),
    ("select id from long_keys where key = repeat('k', 20000) || 7", "7"),
    ("insert into long_keys values (0, repeat('k', 20000) || 8) on conflict do nothing returning id", ""),
    ("select count(*), sum(id) from sparse where id > 0", "120|181500"),
    ("select count(*), sum(id) from garbage", "10|55"),
    ("select count(*) from (select from long_keys for update skip locked) unlocked", "6"),
    ("select n from counter for update skip locked", ""),
    ("commit prepared 'kept'", ""),
    ("table counter", "8101"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_25_has_its_rows_and_locks_and_loses_its_garbage() {
    let mut cluster = unpacked("format-25.tar.gz", 24000);
    cluster.start(&[]);
    let client = cluster.connect().await;
    check(&client, ANSWERS).await;
    let is_purged = "select pg_total_relation_size('garbage') <= 6 * 8192";
    eventually("the garbage is purged", async || {
        client.query_one(is_purged, &[]).await.expect("the size").get::<_, bool>(0).then_some(())
    })
    .await;
    cluster.sextant(&["check"]).expect("the check finds nothing");
}
