//! Tests the kept data folder of format 27. See `kept_data` for how such folders are made.

use crate::kept_data::{check, unpacked};

const ANSWERS: &[(&str, &str)] = &[
    ("set enable_seqscan = off", ""),
    ("select count(*) from notes where words @@ 'note12:*'", "11"),
    ("select idx_tup_read from pg_stat_user_indexes where indexrelname = 'notes_words'", "11"),
    ("select count(*) from notes where words @@ (repeat('long', 20) || 1)::tsquery", "100"),
    ("select count(*) from notes where to_tsvector('russian', body) @@ 'run & note7'", "1"),
    ("select count(*) from notes where written at time zone 'America/Asuncion' = '2025-07-01 09:00'", "200"),
    ("update notes set words = 'note12new' where id = 1", ""),
    ("select count(*) from notes where words @@ 'note12:*'", "12"),
];

#[tokio::test(flavor = "multi_thread")]
async fn a_data_folder_of_format_27_finds_prefixes_through_its_index() {
    let mut cluster = unpacked("format-27.tar.gz", 24200);
    cluster.start(&[]);
    check(&cluster.connect().await, ANSWERS).await;
}
