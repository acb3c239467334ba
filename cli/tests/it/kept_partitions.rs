//! Tests the kept data folder of format 26. See `kept_data` for how such folders are made.

use crate::kept_data::{check, unpacked};

const ANSWERS: &[(&str, &str)] = &[
    ("select count(*), min(id::text) from later_0", "53|02e74f10-e032-7ad8-68d1-38f2b4fdd6f0"),
    ("select exists (table earlier_0 except table later_0)", "t"),
    // A row routed to the other partition would find no conflict there.
    ("insert into earlier table later on conflict do nothing returning id", ""),
    ("insert into later table earlier on conflict do nothing returning id", ""),
    ("select inhrelid::regclass from pg_inherits where inhdetachpending", "events_1"),
    ("commit prepared 'kept'", ""),
    ("select sum(n), pg_typeof(min(n)) from events", "50|bigint"),
    ("alter table events detach partition events_1 finalize", ""),
    ("select relispartition from pg_class where relname = 'events_1'", "f"),
    ("table events_1", "1|10"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_26_keeps_its_routing_and_its_pending_detach() {
    let mut cluster = unpacked("format-26.tar.gz", 24100);
    cluster.start(&[]);
    check(&cluster.connect().await, ANSWERS).await;
    cluster.sextant(&["check"]).expect("the check finds nothing");
}
